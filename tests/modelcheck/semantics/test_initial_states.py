"""Constants that processes are given: each way to begin is explored by itself."""

import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.replay.run import replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import TraceError, write_trace
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.semantics.initial_states import enumerate_given_values
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

RING = """protocol ring
process node ordered:
    given id: distinct int 1..3
    sent: bool = false
    won: bool = false
message candidate(id: int 1..3)
network: reliable
faults: disk loss up to 1
action stand if not sent:
    sent := true
    send candidate(id) to successor(self)
on candidate(i) from before:
    if i == id:
        won := true
    elif i > id:
        send candidate(i) to successor(self)
safety the_greatest_wins: forall a, b in node: a.won implies a.id >= b.id
reachable someone_wins: exists n in node: n.won
check small: 3 nodes, channel <= 3
"""


def protocol(text: str) -> Protocol:
    return check(Source("ring.elect", text))[0]


def list_given_values(text: str, *sizes: int) -> list[tuple[object, ...]]:
    caps = Caps({("node", "id"): 3}, {}, 0)
    return [tuple(values for _, values in one) for one in enumerate_given_values(protocol(text), sizes, caps)]


def test_ordered_processes_are_given_distinct_values_in_every_order() -> None:
    assert len(list_given_values(RING, 3)) == 6
    assert list_given_values(RING, 2)[0] == ((1, 2),)


def test_given_nat_ranges_up_to_check_bound() -> None:
    boundless = RING.replace("int 1..3", "nat")
    assert len(list_given_values(boundless, 3)) == 24
    ring = protocol(boundless.replace("check small: 3 nodes", "check small: 3 nodes, id <= 3"))
    verdict = run_check(ring, ring.checks[0], Options())
    assert verdict.answer is Answer.HOLDS, verdict.reason
    assert len(verdict.explorations) == 6  # One for each order, because the values are only compared.
    assert all(one.outcome is not None and "id <= 3" in one.outcome.reached for one in verdict.explorations)
    with pytest.raises(SpecError, match="`id` can be any number, and the check `small` does not bound it"):
        build_models(protocol(boundless), protocol(boundless).checks[0], Options())


def test_given_values_are_enumerated_up_to_symmetry() -> None:
    text = "protocol p\nprocess node:\n    given witness: bool\n    given weight: int 1..2\n"
    assert len(list_given_values(text, 2)) == 10
    assert list_given_values(text.replace("int 1..2", "distinct int 1..2"), 2) == [
        ((False, False), (1, 2)),
        ((False, True), (1, 2)),
        ((False, True), (2, 1)),
        ((True, True), (1, 2)),
    ]


@pytest.mark.parametrize("engine", [EngineKind.NATIVE, EngineKind.PYTHON])
def test_every_initial_state_is_explored(engine: EngineKind) -> None:
    ring = protocol(RING)
    verdict = run_check(ring, ring.checks[0], Options(choice=EngineOptions(engine=engine)))
    assert verdict.answer is Answer.HOLDS, verdict.reason
    assert len(verdict.explorations) == 6


def test_the_engines_count_the_same_states() -> None:
    ring = protocol(RING)
    counts = [
        [
            one.outcome.states if one.outcome is not None else None
            for one in run_check(ring, ring.checks[0], Options(choice=EngineOptions(engine=engine))).explorations
        ]
        for engine in (EngineKind.NATIVE, EngineKind.PYTHON)
    ]
    assert counts[0] == counts[1]


def test_trace_records_given_values_and_replays() -> None:
    wrong = protocol(RING.replace("a.id >= b.id", "a.id <= b.id"))
    trace = run_check(wrong, wrong.checks[0], Options()).explorations[-1].trace
    assert trace is not None
    saved = read_trace(write_trace(trace), wrong)
    assert saved.model.given == trace.model.given
    assert replay(saved).steps == trace.steps


def test_read_trace_rejects_duplicate_distinct_values() -> None:
    ring = protocol(RING)
    model = build_models(ring, ring.checks[0], Options())[0]
    assert dict(model.given)["node", "id"] == (1, 2, 3)
    wrong = protocol(RING.replace("a.id >= b.id", "a.id <= b.id"))
    trace = run_check(wrong, wrong.checks[0], Options()).explorations[-1].trace
    assert trace is not None
    with pytest.raises(TraceError, match="`id` must be distinct, but two nodes have the same value"):
        read_trace(write_trace(trace).replace('"id": 2', '"id": 1'), wrong)


def test_too_few_distinct_values_are_rejected() -> None:
    with pytest.raises(SpecError, match=r"`int 1\.\.3` has too few values for 4 nodes to have distinct ones"):
        list_given_values(RING, 4)
