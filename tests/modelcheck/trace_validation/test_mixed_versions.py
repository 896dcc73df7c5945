"""Runs in which members, or the specs of nodes, change."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from oneleader.codegen.python.package import generate_package
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import write_trace
from oneleader.modelcheck.trace_validation.mixed_versions import merge_versions
from oneleader.modelcheck.trace_validation.monitor import PropertyViolatedError
from oneleader.modelcheck.trace_validation.shrink import build_violation_trace
from oneleader.modelcheck.trace_validation.trace_file import InvalidTraceError, read_traces
from oneleader.modelcheck.trace_validation.validate import ValidationResult, validate
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.modelcheck.upgrades.mixed_cluster import build_unchecked_cluster
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import TakenStep
from oneleader.runtime.simulation.cluster import cluster_of
from oneleader.runtime.simulation.record import Recorder
from oneleader.spec.analysis.upgrade import compare_for_upgrade, parse_initializers
from oneleader.spec.protocol import Protocol
from oneleader.tools.simulate.runs import Run, load_processes, open_upgrade_setup, run
from oneleader.tools.simulate.world import OldVersion, World, schedule_of
from tests.modelcheck.trace_validation.monitor_support import world
from tests.modelcheck.trace_validation.runs import Files, edit_line, hand_made, lines_of
from tests.modelcheck.upgrades.specs import CHOICES, VOTES, protocol
from tests.successor import SPEC, successor

pytestmark = pytest.mark.slow

OLD, NEW = protocol(VOTES), protocol(CHOICES)
BEGIN = ("choice = voted_for", "voted_for = choice")
NODE = Name("node", 0)


def files_of(new: Protocol, old: Protocol | None = None, begin: tuple[str, ...] = ()) -> dict[str, str]:
    follows = None if old is None else (compare_for_upgrade(old, new, parse_initializers(begin, old, new)), True)
    return {one.name: one.text for one in generate_package(new, follows=follows)}


def record_upgrade() -> Files:
    """A node votes, changes to the new spec, and back."""
    with load_processes(OLD, files_of(OLD, NEW, BEGIN)) as old, load_processes(NEW, files_of(NEW, OLD, BEGIN)) as new:
        running = dict.fromkeys(range(3), old)
        recorder = Recorder(processes := dict(old), {"node": 3})

        def seen(name: Name, took: TakenStep) -> None:
            processes.update(running[name.number])
            recorder(name, took)

        cluster = cluster_of(old, {"node": 3}, 1, seen=seen, others=new)
        for running[0] in (old, new, old):
            if cluster.loop.time():
                cluster.change(NODE)
            cluster.start(NODE)
            cluster.run(1)
    return recorder.files()


def validate_mixed_files(files: Files, begin: tuple[str, ...] = BEGIN) -> ValidationResult:
    both = build_unchecked_cluster(OLD, NEW, parse_initializers(begin, OLD, NEW))
    return validate(both.protocol, merge_versions(both, read_traces(files.items(), NEW, OLD)))


def test_mixed_version_traces_validate_against_mixed_cluster() -> None:
    files = record_upgrade()
    found = validate_mixed_files(files)
    assert (found.refusal, found.lost) == (None, ())
    assert [line["protocol"] for line in lines_of(files)["node1.ndjson"] if "protocol" in line][-2:] == [
        "choices",
        "votes",
    ]
    with pytest.raises(InvalidTraceError, match="this is a trace of votes, not of choices"):
        read_traces(files.items(), NEW)


def test_wrong_state_migration_is_rejected() -> None:
    files = record_upgrade()
    refusal = validate_mixed_files(files, begin=()).refusal
    assert refusal is not None
    lines = lines_of(files)["node1.ndjson"]
    assert lines[refusal.place.line - 1]["event"] == "start"
    forgot = edit_line(files, "node1.ndjson", refusal.place.line, lambda line: line["state"].update(term=0))
    assert validate_mixed_files(forgot).refusal is not None


@contextmanager
def runs(new: Protocol, of: World, files: dict[str, str]) -> Iterator[Iterator[Run]]:
    with load_processes(new, files) as processes, open_upgrade_setup(of, new) as upgrade:
        both = upgrade and upgrade.both
        yield (run(new, processes, of, n, schedule_of(new, of, n, both), None, upgrade) for n in range(200))


def test_simulation_finds_vote_lost_in_upgrade() -> None:
    def fast(begin: tuple[str, ...]) -> World:
        of = replace(world(NEW, 2.0, ("upgrade",)), every=0.004, lasting=0.001, timers={"election": (0.01, 0.02)})
        return replace(
            of, link=replace(of.link, longest=0.01), before=OldVersion(OLD.source, files_of(OLD, NEW, begin), begin)
        )

    with runs(NEW, fast(()), files_of(NEW, OLD)) as some:
        wrong = next(one for one in some if one.problem is not None)
    assert isinstance(wrong.problem, PropertyViolatedError)
    trace = build_violation_trace(wrong.monitor.replay, wrong.problem)
    assert trace is not None
    assert is_behaviour(trace)
    with runs(NEW, fast(BEGIN), files_of(NEW, OLD, BEGIN)) as some:
        assert [next(some).problem for _ in range(wrong.statistics.seed + 2)] == [None] * (wrong.statistics.seed + 2)


def test_simulation_combines_membership_change_and_upgrade(tmp_path: Path) -> None:
    old, new = (protocol(path.read_text(encoding="utf-8")) for path in (SPEC, successor(tmp_path)))
    of = world(new, faults=("members", "upgrade", "kill", "power"))
    of = replace(of, sizes=(5,), founders=3, asks=1000.0, before=OldVersion(old.source, files_of(old, new)))
    with runs(new, of, files_of(new, old)) as some:
        done = [next(some) for _ in range(4)]
    assert [one.problem for one in done] == [None] * 4
    assert min(sum(one.statistics.changed for one in done), sum(one.statistics.upgraded for one in done)) > 3


def test_simulation_finds_quorum_that_counts_non_members() -> None:
    text = SPEC.read_text(encoding="utf-8").replace("2 * size(s & members)", "2 * size(s)")
    broken = protocol(text)
    of = replace(world(broken, faults=("members", "partition")), sizes=(6,), founders=3, lasting=1.5, every=0.5)
    with runs(broken, of, files_of(broken)) as some:
        wrong = next(one for one in some if one.problem is not None)
    assert isinstance(wrong.problem, PropertyViolatedError)
    trace = build_violation_trace(wrong.monitor.replay, wrong.problem)
    assert trace is not None
    assert read_trace(write_trace(trace), broken).model.protocol == trace.model.protocol  # with its founders


CALLS = """protocol calls

process node:
    durable members: set of node = founders
    durable called: bool = false

message call()

network: loss, duplication, reordering
faults: restart

action ring if self in members:
    called := true
    broadcast call()

on call() from other:
    called := true
"""


@pytest.mark.parametrize(("letter", "is_one"), [(10, True), (11, True), (12, False)])
def test_unlogged_step_sends_only_to_known_peers(letter: int, is_one: bool) -> None:
    """To node3 it has sent its first letter if it did not know node2, and else its second."""

    def line(event: str, called: bool, **more: Any) -> dict[str, Any]:
        return {"event": event, "state": {"members": [0, 1, 2], "called": called, "armed": []}, **more}

    spec, start = protocol(CALLS), line("start", False, letter=10)
    received = line("receive", True, letter=letter, message=["call"], **{"from": ["node", 0]})
    files = hand_made(spec, "node", {"node": 3}, {0: [start], 2: [start, received]})
    assert (validate(spec, read_traces(files.items(), spec)).refusal is None) == is_one


def test_send_to_never_started_joiner_is_accepted() -> None:
    state = {"members": [0, 1], "called": False, "armed": []}
    rung = {
        "event": "ring",
        "state": {**state, "called": True},
        "sent": [["node", 1, 10, ["call"]], ["node", 4, 11, ["call"]]],
    }
    spec = protocol(CALLS)
    files = hand_made(spec, "node", {"node": 2}, {0: [{"event": "start", "state": state, "letter": 10}, rung]})
    files = edit_line(files, "node1.ndjson", 1, lambda header: header.update(founders=[0, 1]))
    assert validate(spec, read_traces(files.items(), spec)).refusal is None
