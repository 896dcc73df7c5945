"""The PostgreSQL example is proved, its broken variants lose a commit, and its demo loses none on real servers."""

import contextlib
import importlib
import subprocess
import sys

import pytest

from tests.paths import ROOT
from tests.runtime.application.package_support import write_package
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

EXAMPLE = ROOT / "docs/examples/postgresql"


def begin_epoch(cluster, primary, *replicas):
    """Elect and promote a server, attach the replicas, and return the position at which it was promoted."""
    term = cluster.elect(str(primary.settings.me))
    outputs = primary.snapshot().outputs
    assert primary.inputs.promote(term) and all(replica.inputs.follow(term) for replica in replicas)
    return outputs.data_epoch, outputs.data_lsn


def commit(lsn, *majority):
    assert all(server.inputs.acknowledged(lsn) for server in majority)
    return majority[0].snapshot().outputs.data_epoch, lsn


def any_replica_wins(cluster, one, two, three):
    begin_epoch(cluster, one, two, three)
    committed = commit(10, one, two)
    cluster.crash("node1")
    assert two.inputs.detached(10) and three.inputs.detached(0)
    return begin_epoch(cluster, three), committed


def votes_while_attached(cluster, one, two, three):
    begin_epoch(cluster, one, two, three)
    cluster.pause("node1")
    assert three.inputs.detached(0)
    return begin_epoch(cluster, three), commit(10, one, two)


def ignores_the_epoch(cluster, one, two, three):
    begin_epoch(cluster, one)
    cluster.isolate("node1")
    assert one.inputs.detached(99)
    begin_epoch(cluster, two, three)
    committed = commit(10, two, three)
    cluster.crash("node2")
    assert three.inputs.detached(10)
    cluster.heal()
    return begin_epoch(cluster, one), committed


def read_code(spec):
    return [line for line in spec.read_text().splitlines() if not line.startswith(("#", "define may_support"))]


@pytest.mark.parametrize("scenario", [any_replica_wins, votes_while_attached, ignores_the_epoch])
def test_only_the_broken_variant_promotes_a_server_without_a_commit(scenario, tmp_path, monkeypatch):
    def run(spec):
        write_package(spec, tmp_path / (name := f"postgresql_{spec.stem}"))
        monkeypatch.syspath_prepend(tmp_path)
        package, testing = importlib.import_module(name), importlib.import_module(f"{name}.testing")
        with testing.Cluster(timeout=0) as cluster, contextlib.ExitStack() as stack:
            return scenario(cluster, *(stack.enter_context(package.Election(cluster.config(n))) for n in cluster.names))

    broken, correct = EXAMPLE / f"broken/{scenario.__name__}.elect", EXAMPLE / "failover.elect"
    assert read_code(broken) == read_code(correct)
    promoted_at, committed = run(broken)
    assert promoted_at < committed
    with pytest.raises(TimeoutError, match="to lead"):
        run(correct)


def test_spec_is_proved():
    arguments = EXAMPLE / "failover.elect", "--clauses", EXAMPLE / "failover.invariant", "--no-search", "--nodes", 3
    assert run_cli("prove", *map(str, arguments)).returncode == 0


@pytest.mark.external("postgresql")
@pytest.mark.timeout(900)
def test_demo_loses_no_row():
    subprocess.run([sys.executable, "-B", EXAMPLE / "demo.py", "--failovers", "4"], check=True)
