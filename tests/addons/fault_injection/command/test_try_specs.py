"""What the specs of released electors say is what these do, before real servers."""

import os
import subprocess
import sys

import pytest

from bench.support.servers import Server, SlowEtcdServer, ZooKeeperServer
from tests.addons.fault_injection.command.try_kubernetes_support import read_documented_pattern
from tests.addons.fault_injection.command.try_libraries_support import clean, run_try, server
from tests.addons.fault_injection.command.try_support import ELECTORS
from tests.runtime.coordination.servers import ConsulServer
from tests.support.tools import GO_SOURCES, JARS

pytestmark = pytest.mark.slow

__all__ = ["server"]

CURATOR = (
    "curator-client",
    "curator-framework",
    "curator-recipes",
    "zookeeper",
    "zookeeper-jute",
    "slf4j-simple",
    "guava",
)


@pytest.fixture(scope="module")
def etcd_election(tmp_path_factory: pytest.TempPathFactory) -> str:
    built = tmp_path_factory.mktemp("go") / "etcd_election"
    environment = {**os.environ, "GO111MODULE": "off", "GOPATH": str(GO_SOURCES), "GOFLAGS": ""}
    subprocess.run(["go", "build", "-o", built, ELECTORS / "etcd_election.go"], env=environment, check=True)
    return str(built)


@pytest.fixture(scope="module")
def curator_election(tmp_path_factory: pytest.TempPathFactory) -> list[str]:
    jars = [JARS / f"{name}.jar" for name in CURATOR]
    built = tmp_path_factory.mktemp("java")
    path = ":".join(map(str, [built, *jars, *JARS.glob("netty-*.jar")]))
    subprocess.run(["javac", "-d", built, "-cp", path, ELECTORS / "CuratorElection.java"], check=True)
    return ["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", path, "CuratorElection", "{server}"]


@pytest.mark.external("etcd", "etcd-go-client")
@pytest.mark.parametrize("server", [SlowEtcdServer], indirect=True, ids=["etcd"])
def test_late_response_causes_split_brain_in_etcd_election(server: Server, etcd_election: str) -> None:
    """Where it is only cut off, there is up to a second for it."""
    options = ["--lease", "4s", "--schedule", "counterexample"]
    (found,) = run_try(f"tcp://{server.hosts}", options, [etcd_election, "{server}", "4"])
    assert "in the spec etcd_election with a lease of 4 s, this causes split brain" in found["note"]
    assert found["two_at_once"] and found["ended_by_itself"]


@pytest.mark.external("zookeeper", "curator")
@pytest.mark.parametrize("server", [ZooKeeperServer], indirect=True, ids=["zookeeper"])
@pytest.mark.parametrize(("kind", "alone"), [("latch", True), ("selector", True), ("stubborn", False)])
def test_curator_has_split_brain_when_interrupt_is_ignored(
    server: Server, curator_election: list[str], kind: str, alone: bool
) -> None:
    options = ["--lease", "4s", "--schedule", "cut-off@0-2"]
    assert clean(run_try(f"tcp://{server.hosts}", options, [*curator_election, "4000", kind])) is alone


@pytest.mark.external("consul")
@pytest.mark.parametrize("server", [ConsulServer], indirect=True, ids=["consul"])
def test_consul_lock_holder_is_not_notified_of_expiry(server: Server) -> None:
    """Until two TTLs and a lock-delay have passed, nobody else gets it."""
    work = "while echo at work >> $ONELEADER_WORK; do sleep 0.1; done"
    options = ["--lease", "15s", "--schedule", "counterexample"]
    (found,) = run_try(f"tcp://{server.hosts}", options, ["consul", "lock", "-http-addr={server}", "job", work])
    assert "in the spec consul_lock with " in found["note"]
    assert found["two_at_once"][0]["begin"] - found["went_wrong"]["begin"] > 44_000


@pytest.mark.external("consul")
@pytest.mark.parametrize("server", [ConsulServer], indirect=True, ids=["consul"])
def test_own_consul_client_passes(server: Server) -> None:
    options = ["--lease", "10s", "--schedule", "cut-off@0-2", "--schedule", "unanswered"]
    found = run_try(
        f"tcp://{server.hosts}", options, [sys.executable, str(ELECTORS / "right.py"), "consul://{server}/job"]
    )
    assert clean(found)
    assert all(len({work["copy"] for work in one["work"]}) == 2 for one in found)


@pytest.mark.external("kubernetes")
@pytest.mark.parametrize(
    ("program", "renew", "retry", "alone"), [("controller_manager", 4, "1s", True), ("scheduler", 5, "200ms", False)]
)
def test_client_go_stops_work_late_when_releasing_lease(program: str, renew: int, retry: str, alone: bool) -> None:
    """It asks for half of RenewDeadline more, after that is over. kube-scheduler has it so."""
    # Jitter delays the successor by up to 4.4 retry periods, so the overlap is certain only if they are short.
    command = ["sh", str(ELECTORS / f"kube_{program}.sh"), "6s", f"{renew}s", retry]
    options = ["--schedule", "cut-off@0-2", "--work-from", read_documented_pattern()]
    found = run_try("kubernetes", options, command)
    assert clean(found) is alone
    assert {work["copy"] for work in found[0]["work"]} == {1, 2}
