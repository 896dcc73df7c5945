"""Nodes whose votes depend on data rejoin only with confirmed values."""

import contextlib
from dataclasses import replace

import msgspec
import pytest

from oneleader import Election
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cluster.rejoin.abstention import Abstainer
from oneleader.runtime.cluster.rejoin.restored_values import parse_values
from oneleader.runtime.hosting.http import _check_health, _check_readiness
from oneleader.runtime.protocol.process import Name, Rejoining
from oneleader.runtime.simulation import guard
from oneleader.runtime.simulation.cluster import LeaseSettings, cluster_of
from oneleader.runtime.simulation.schedule import Fault, generate_faults, play
from oneleader.runtime.simulation.world import Link
from oneleader.spec.typechecking.typecheck import load
from oneleader.testing import Cluster
from oneleader.tools.simulate.runs import load_processes
from tests.modelcheck.proof.trusted.runtime_models.edits_support import NEAR_MISSES, UP_TO_DATE
from tests.paths import ROOT
from tests.runtime.cluster.rejoin.test_nodes import read_files, replace_files
from tests.runtime.cluster.runbook_support import follow, generate_files, wait_for

pytestmark = pytest.mark.slow

FIRST, SECOND, STALE = NAMES = [Name("node", number) for number in range(3)]


@pytest.fixture(scope="module")
def processes():
    with load_processes(*generate_files(UP_TO_DATE, None)) as loaded:
        yield loaded


def create(processes, seed, link=Link(), **options):
    lease = LeaseSettings(runs_blocks=True)
    return cluster_of(processes, {"node": 3}, seed, link, lease=lease, bootstrap="all", **options)


def lose_second_copy(processes, seed):
    """Return a cluster in which two nodes have stored an entry, and one of them has then lost its disk."""
    cluster = create(processes, seed)
    cluster.run(2)
    for name in (FIRST, SECOND):
        cluster.ask(name, "store")
    assert cluster.wipe(SECOND)
    cluster.start(SECOND)
    return cluster


@pytest.mark.parametrize(("confirmed", "winners"), [(1, {SECOND}), (0, {SECOND, STALE})])
def test_stale_node_wins_only_after_a_false_confirmation(processes, confirmed, winners, monkeypatch):
    monkeypatch.setattr(guard, "RESTORE_PROBABILITY", 0)
    elected = set()
    for seed in range(10):
        cluster = lose_second_copy(processes, seed)
        cluster.run(2)
        member = cluster.members[SECOND]
        assert not member.replica.counts.steps
        assert member.guard.parts.admission.confirm_restored({"last_index": confirmed})
        assert cluster.run(5, lambda member=member: member.guard.parts.admission.rejoiner.completed)
        cluster.close()
        for name in (SECOND, STALE):
            cluster.start(name)
        assert cluster.run(60, cluster.confirmed_leaders)
        elected |= cluster.confirmed_leaders().keys()
    assert elected == winners


@pytest.mark.parametrize("omits_values", [False, True])
def test_crash_after_any_write_keeps_the_node_out_or_keeps_its_values(processes, omits_values, monkeypatch):
    monkeypatch.setattr(guard, "RESTORE_PROBABILITY", 0)
    if omits_values:
        abstain = Abstainer.abstain
        monkeypatch.setattr(Abstainer, "abstain", lambda self, term, _: abstain(self, term))

    def crash_after(write_count):
        """Return the index with which the node takes part after the crash, or None if it waits."""
        cluster = lose_second_copy(processes, 0)
        member, store, writes = cluster.members[SECOND], type(cluster.members[SECOND].disk).store, []
        cluster.run(1)

        def store_and_crash(disk, changed):
            store(disk, changed)
            if disk is member.disk:
                writes.append(changed)
                if len(writes) == write_count:
                    raise SystemExit

        with monkeypatch.context() as patch, contextlib.suppress(SystemExit):
            patch.setattr(type(member.disk), "store", store_and_crash)
            member.guard.parts.admission.confirm_restored({"last_index": 1})
            cluster.run(2)
        cluster.kill(SECOND)
        cluster.start(SECOND)
        cluster.run(1)
        if member.replica.counts.steps:
            return member.replica.state.last_index
        assert member.guard.parts.admission.confirm_restored({"last_index": 1})
        assert cluster.run(5, lambda: member.guard.parts.admission.rejoiner.completed)
        return None

    assert set(map(crash_after, range(1, 16))) == ({None, 0} if omits_values else {None, 1})


def test_random_losses_keep_one_leader_and_the_data(processes):
    faults = (Fault.WIPE, Fault.SEPARATE, Fault.AFTER_STORE, Fault.BEFORE_STORE, Fault.KILL)
    steps = []
    for seed in range(5):
        cluster = create(processes, seed, Link(0.0005, 0.02, loss=0.05), seen=lambda _, took: steps.append(took))
        cluster.run(3)
        for name in NAMES:
            cluster.ask(name, "store")
        first = len(steps)
        schedule = [replace(event, at=event.at + 3) for event in generate_faults(seed, NAMES, 12, 0.7, faults, 1.0)]
        assert play(cluster, schedule, 15) is None
        assert {took.after.last_index for took in steps[first:]} == {1}
    assert any(took.name == "rejoin" for took in steps)


def test_operator_confirms_after_a_lost_disk_and_after_an_old_copy(tmp_path_factory):
    async def procedure(hosts):
        leader, lost, _ = await hosts.found()

        async def restart_with(files):
            await hosts.stop(lost)
            before = read_files(hosts.directory, lost)
            replace_files(hosts.directory, lost, files)
            await hosts.start(lost)
            return before

        assert await hosts.run("confirm-restored", lost, "last_index=1") == 2
        original = await restart_with({})
        status = hosts.nodes[lost].status()
        assert (bool(status.failure), status.unrestored, status.sent) == (True, ("last_index",), {})
        assert not any(status.connected.values())
        await restart_with(original)  # The disk was only unmounted.
        await hosts.settle()
        assert hosts.nodes[lost].status().failure is None

        for files in ({}, original):
            await restart_with(files)
            await wait_for(lambda: hosts.nodes[lost].status().unrestored)
            assert await hosts.run("confirm-restored", lost, "last_index=2") == 2
            assert await hosts.run("confirm-restored", lost, "last_index=1") == 0
            assert await hosts.settle() == leader
            status = hosts.nodes[lost].status()
            assert (status.failure, status.unrestored, status.state["last_index"]) == (None, (), 1)
        await hosts.stop(leader)
        assert await hosts.settle() == lost

    follow(procedure, tmp_path_factory, UP_TO_DATE)


@pytest.mark.parametrize("edits", [UP_TO_DATE, NEAR_MISSES["stored copy"]], ids=["data", "no rejoining"])
def test_starting_over_keeps_the_tokens_rising(edits, tmp_path_factory):
    async def procedure(hosts):
        hosts.config["tokens-above"] = 0
        await hosts.wipe(*await hosts.found())
        hosts.config["tokens-above"] = 1000
        leader, *_ = await hosts.found()
        assert hosts.nodes[leader].token() > 1000

    follow(procedure, tmp_path_factory, edits)


class State(msgspec.Struct):
    position: int
    holder: int | None
    holders: frozenset[int]
    levels: tuple[int, ...]


RANGES = {"position": range(2**63), "holder": None, "holders": None, "levels": range(3)}
TYPED = replace(
    PROCESS,
    state_type=State,
    names={"holder": "node", "holders": "node", "levels": ("node", None)},
    rejoining=Rejoining("term", "voted_for", restored=RANGES),
)
VALUES = {"position": 2**63 - 1, "holder": None, "holders": ["node2"], "levels": {"node2": 2, "node1": 1}}


def test_values_have_the_form_of_the_status():
    assert State(**parse_values(TYPED, NAMES[:2], VALUES)) == State(2**63 - 1, None, frozenset({1}), (1, 2))
    with pytest.raises(ValueError, match="position"):
        parse_values(TYPED, NAMES[:2], {})


@pytest.mark.parametrize(
    ("name", "value"),
    [
        *(("position", value) for value in (-1, 2**63, True, 1.5, "1", None)),
        *(("holder", value) for value in (0, "node3", ["node1"])),
        *(("holders", value) for value in ("node1", [None], None)),
        *(("levels", value) for value in ({"node1": 1}, {"node1": 1, "node2": 3}, [1, 2])),
        ("term", 1),
    ],
)
def test_value_outside_its_type_is_rejected(name, value):
    with pytest.raises(ValueError, match=name):
        parse_values(TYPED, NAMES[:2], VALUES | {name: value})


@pytest.mark.parametrize("extra", [{}, {"promoted_at_lsn": 7}], ids=["omitted", "given"])
def test_waiting_node_is_alive_and_needs_no_variable_that_only_properties_read(extra):
    protocol = load(ROOT / "docs/examples/postgresql/failover.elect")[0]
    restored = tuple(item.whole or item.name for item in protocol.kinds[0].variables if item.durable)
    modules = generate_package(protocol, support=RuntimeSupport("", rejoining=("term", "voted_for"), restored=restored))
    with load_processes(protocol, {module.name: module.text for module in modules}) as loaded:
        cluster_type, election_type = (type("Edited", (base,), {"processes": loaded}) for base in (Cluster, Election))
        with cluster_type(timeout=0) as cluster, election_type(cluster.config("node2")) as election:
            cluster.elect("node1")
            cluster.lose_disk("node2")
            cluster.restart("node2")
            node = election.call(lambda node: node)
            values = {name: node.status().state[name] for name in cluster.wait_until(lambda: node.status().unrestored)}
            assert (_check_health(node)[0], _check_readiness(node)[0]) == (200, 503)
            assert "data_lsn" in values and "promoted_at_lsn" not in values
            for invalid in ({}, values | {"promoted_at_lsn": -1}):
                with pytest.raises(ValueError, match="_lsn"):
                    node.confirm_restored(**invalid)
            assert node.confirm_restored(**values, **extra)
            cluster.wait_until(lambda: node.assess_readiness().ready)
            assert node.status().state["promoted_at_lsn"] == extra.get("promoted_at_lsn", 0)
