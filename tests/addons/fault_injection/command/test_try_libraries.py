"""`oneleader try` with released libraries, used as their documentation says, and with our own client, which comes out
clean; before real servers."""

import subprocess
import sys

import pytest

from bench.support.servers import RedisServer, Server, SlowEtcdServer, ZooKeeperServer
from tests.addons.fault_injection.command.try_libraries_support import clean, run_try, server
from tests.addons.fault_injection.command.try_support import ELECTORS

pytestmark = pytest.mark.slow

__all__ = ["server"]  # a fixture


@pytest.fixture(scope="module")
def python(tmp_path_factory: pytest.TempPathFactory) -> str:
    """An interpreter that has the libraries."""
    folder = tmp_path_factory.mktemp("libraries")
    subprocess.run([sys.executable, "-m", "venv", str(folder)], check=True)
    own = str(folder / "bin" / "python")
    install = [own, "-m", "pip", "install", "--quiet", "--requirement", str(ELECTORS / "requirements.txt")]
    subprocess.run(install, check=True)
    return own


@pytest.mark.external("etcd", "redis", "zookeeper")
@pytest.mark.parametrize(
    ("server", "lock"),
    [
        (SlowEtcdServer, "etcd://{server}/job"),
        (RedisServer, "redis://{server}/job"),
        (ZooKeeperServer, "zookeeper://{server}/job?tick=0.1"),
    ],
    indirect=["server"],
    ids=["etcd", "redis", "zookeeper"],
)
def test_own_lock_client_passes_all_scenarios(server: Server, lock: str) -> None:
    command = [sys.executable, str(ELECTORS / "right.py"), lock]
    found = run_try(f"tcp://{server.hosts}", ["--lease", "2s"], command)
    assert len(found) == 13
    assert clean(found), [one["schedule"] for one in found if not clean([one])]


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
def test_own_kubernetes_client_passes_all_scenarios_and_counterexample() -> None:
    found = run_try("kubernetes", [], [sys.executable, str(ELECTORS / "right.py")])
    assert len(found) == 13
    assert clean(found), [one["schedule"] for one in found if not clean([one])]
    assert found[-1]["note"].startswith("replayed: ")


@pytest.mark.external("zookeeper", "package-index")
@pytest.mark.parametrize("server", [ZooKeeperServer], indirect=True, ids=["zookeeper"])
@pytest.mark.parametrize("listens", [True, False], ids=["listens", "does-not"])
def test_kazoo_has_split_brain_without_connection_listener(server: Server, python: str, listens: bool) -> None:
    """As kazoo's documentation says."""
    command = [python, str(ELECTORS / "kazoo_election.py"), "{server}", "4", *(["listens"] if listens else [])]
    found = run_try(f"tcp://{server.hosts}", ["--lease", "4s", "--schedule", "cut-off"], command)
    assert clean(found) is listens
    assert {work["copy"] for work in found[0]["work"]} == {1, 2}


@pytest.mark.external("redis", "package-index")
@pytest.mark.parametrize("server", [RedisServer], indirect=True, ids=["redis"])
def test_redis_lock_fails_over_after_holder_crash(server: Server, python: str) -> None:
    command = [python, str(ELECTORS / "lock_in_redis.py"), "{port}", "4"]
    found = run_try(f"tcp://{server.hosts}", ["--lease", "4s", "--schedule", "crashed"], command)
    assert clean(found)
    assert {work["copy"] for work in found[0]["work"]} == {1, 2}


@pytest.mark.external("redis", "package-index")
@pytest.mark.parametrize("server", [RedisServer], indirect=True, ids=["redis"])
@pytest.mark.parametrize(("elector", "is_notified"), [("lock_of_redis_py", True), ("lock_in_redis", False)])
def test_redis_lock_has_split_brain_without_loss_notification(
    server: Server, python: str, elector: str, is_notified: bool
) -> None:
    command = [python, str(ELECTORS / f"{elector}.py"), "{port}", "4"]
    assert clean(run_try(f"tcp://{server.hosts}", ["--schedule", "cut-off@0-2"], command)) is is_notified


@pytest.mark.external("package-index")
def test_kubernetes_lease_fails_over_after_holder_crash(python: str) -> None:
    command = [python, str(ELECTORS / "kubernetes_election.py"), "6", "4", "1"]
    found = run_try("kubernetes", ["--schedule", "crashed", "--schedule", "calm"], command)
    assert clean(found)
    assert len({(work["copy"], work["start"]) for work in found[1]["work"]}) > 1
