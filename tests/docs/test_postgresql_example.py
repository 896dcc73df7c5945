"""The PostgreSQL example is proved, its broken variants lose a commit, and its demo loses none on real servers."""

import contextlib
import importlib
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches.sampled_recovers import sample_recovers
from oneleader.modelcheck.proof.search.recovery.bounded import prove_recovers
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.runtime.node.application.package_support import write_package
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
    may_differ = "#", "define may_support", "check "
    return [line for line in spec.read_text().splitlines() if not line.startswith(may_differ)]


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


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_spec_is_proved():
    arguments = EXAMPLE / "failover.elect", "--clauses", EXAMPLE / "failover.invariant", "--no-search", "--nodes", 3
    assert run_cli("prove", *map(str, arguments)).returncode == 0


def load_recovery(text):
    protocol = api.parse(text)
    (model,) = build_models(protocol, protocol.checks[0], Options())
    return model, next(claim for claim in protocol.properties if claim.name == "a_live_server_is_elected")


def test_recovery_follows_from_the_safety_properties():
    """Without this proof, `check` would have to search many millions of states."""
    assert prove_recovers(*load_recovery((EXAMPLE / "failover.elect").read_text()))


@needs_compiler
def test_waiting_for_the_pre_vote_of_a_dead_server_is_a_dead_end():
    text = (EXAMPLE / "failover.elect").read_text().replace("data.lsn <= 1", "data.lsn <= 0")
    broken = text.replace("if quorum(backers):\n        term :=", "if backers == node:\n        term :=")
    assert sample_recovers(*load_recovery(broken), DEFAULT_RUN).reason is Reason.DEAD_END


@pytest.mark.external("postgresql")
@pytest.mark.timeout(900)
def test_demo_loses_no_row():
    subprocess.run([sys.executable, "-B", EXAMPLE / "demo.py", "--failovers", "4"], check=True)


@pytest.fixture
def demo(monkeypatch):
    monkeypatch.syspath_prepend(EXAMPLE)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    for name in ("PATH", "PGPASSWORD"):  # The demo changes both.
        monkeypatch.setenv(name, os.environ.get(name, ""))
    yield importlib.import_module("demo")
    del sys.modules["demo"], sys.modules["server"]


@pytest.mark.usefixtures("demo")
def test_command_ends_when_it_is_no_longer_wanted():
    with pytest.raises(subprocess.SubprocessError, match="cancelled"):
        sys.modules["server"].run("sleep", 3600, is_wanted=iter([True, False]).__next__)


@pytest.mark.external("postgresql")
@pytest.mark.timeout(900)
def test_replica_replaces_a_primary_that_dies_for_good_with_many_open_savepoints(demo):
    demo.find_postgresql()
    with tempfile.TemporaryDirectory() as directory, contextlib.closing(demo.Cluster(Path(directory))) as cluster:
        write_package(EXAMPLE / "failover.elect", cluster.directory / "elector")
        for name in demo.NAMES:
            cluster.start(name)
        (old,) = cluster.ask_primary("CREATE TABLE IF NOT EXISTS numbers AS SELECT 1 AS number")
        replicas = [name for name in demo.NAMES if name != old]

        def ask(names, sql):
            for name in names:
                with contextlib.suppress(subprocess.SubprocessError):
                    return cluster.query(name, sql)
            return None

        command, pipe = ["psql", "-XAtq", demo.format_conninfo(cluster.ports[old])], subprocess.PIPE
        with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True) as client:
            savepoints = "SAVEPOINT s; INSERT INTO numbers VALUES (0); RELEASE s;" * 70
            print(f"BEGIN; {savepoints} CHECKPOINT; SELECT pg_current_wal_flush_lsn();", file=client.stdin, flush=True)
            replayed = f"SELECT 1 WHERE pg_last_wal_replay_lsn() >= '{client.stdout.readline().strip()}'"
            for name in replicas:
                cluster.wait_for(lambda name=name: ask([name], replayed), 0.2)
                cluster.query(name, "CHECKPOINT")
            data = Path(cluster.query(old, "SHOW data_directory"))
            (data / "postgresql.auto.conf").write_text("no_such_setting = 1\n")
            os.kill(int((data / "postmaster.pid").read_text().split()[0]), signal.SIGQUIT)
            assert cluster.wait_for(lambda: ask(replicas, "UPDATE numbers SET number = number RETURNING *"), 0.5) == "1"


@pytest.fixture
def servers(demo):
    """Yield a cluster without agents, the primary of term 1, and a server that has no data yet."""
    demo.find_postgresql()
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        cluster = demo.Cluster(Path(directory))
        one, two = (sys.modules["server"].Server(n, cluster.directory / n, cluster.ports) for n in demo.NAMES[:2])
        stack.callback(one.stop)
        stack.callback(two.stop)
        one.initialize()
        (one.locate(0) / "postgresql.auto.conf").write_text("max_connections = 5\nsynchronous_commit = local\n")
        one.link(1, one.locate(0))
        one.promote(1, lambda: True)
        yield cluster, one, two


@pytest.mark.external("postgresql")
@pytest.mark.timeout(900)
def test_copy_can_be_promoted_before_it_has_followed(servers, monkeypatch):
    cluster, one, two = servers
    module = sys.modules["server"]
    spawn = module.spawn

    def spawn_and_write(*command):
        """Give the copy WAL that takes a while to replay."""
        process = spawn(*command)
        if command[0] == "pg_basebackup":
            while not (two.home / "data.1/backup_label").exists():
                assert process.poll() is None
            process.send_signal(signal.SIGSTOP)
            cluster.query(one.name, "CREATE TABLE numbers AS SELECT generate_series(1, 500000)")
            process.send_signal(signal.SIGCONT)
        return process

    monkeypatch.setattr(module, "spawn", spawn_and_write)
    assert two.copy(one.name, 1, lambda: True)
    one.stop()
    two.detach(1)
    two.link(2, two.locate(1))
    two.promote(2, lambda: True)
    assert cluster.query(two.name, "SELECT count(*) FROM numbers") == "500000"


@pytest.mark.external("postgresql")
@pytest.mark.timeout(900)
def test_primary_can_be_copied_while_clients_hold_every_connection(demo, servers):
    cluster, one, two = servers
    command, pipe = ["psql", "-XAtq", demo.format_conninfo(cluster.ports[one.name])], subprocess.PIPE
    with contextlib.ExitStack() as stack:
        for _ in range(5):
            client = stack.enter_context(subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True))
            print("SELECT 1;", file=client.stdin, flush=True)
            assert client.stdout.readline() == "1\n"
        assert two.copy(one.name, 1, lambda: True)
