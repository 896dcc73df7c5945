"""A handler may choose: each choice is a step of its own."""

import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.replay.run import replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import write_trace
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

TEXT = """protocol gossip
process node:
    told: set of node = {}
    heard: int 0..2 = 0
    timer round: 1 s
message rumour(hops: int 0..2)
network: reordering
on start:
    reset round
on timeout round:
    choose peer in node - {self} - told
    told := told + {peer}
    send rumour(0) to peer
    reset round
on rumour(h) from sender if h < 2:
    choose one in node - {self}
    choose other in node - {self, one}
    heard := max(heard, h)
    send rumour(h + 1) to one
    send rumour(h + 1) to other
on rumour(h) from sender: heard := h
reachable far: exists n in node: n.heard == 2
check small: 3 nodes, channel <= 1
"""


def protocol(text: str = TEXT) -> Protocol:
    return check(Source("gossip.elect", text))[0]


def verdict(text: str, engine: EngineKind) -> Verdict:
    found = protocol(text)
    return run_check(found, found.checks[0], Options(choice=EngineOptions(engine=engine, reductions=frozenset())))


def test_each_choice_is_a_step() -> None:
    model = build_models(protocol(), protocol().checks[0], Options())[0]
    start = take_initial_step(model).state
    assert start is not None
    said = [describe_step(model, one.step) for one in list_successors(model, start)]
    assert said[:2] == ["node1: timeout round, choosing node2", "node1: timeout round, choosing node3"]
    assert len(said) == 6


def test_empty_choice_disables_step() -> None:
    model = build_models(protocol(), protocol().checks[0], Options())[0]
    state = take_initial_step(model).state
    for _ in range(2):
        assert state is not None
        state = next(
            one.state
            for one in list_successors(model, state)
            if one.step.name == "round" and one.step.process == ("node", 0)
        )
    assert state is not None
    assert not [
        one for one in list_successors(model, state) if one.step.name == "round" and one.step.process == ("node", 0)
    ]


@pytest.mark.exhaustive_cases("reliable", "reordering")
@pytest.mark.parametrize("network", ["reliable", "reordering", "loss, duplication, reordering"])
def test_engines_count_same_states_and_steps(network: str) -> None:
    counts = []
    for engine in (EngineKind.NATIVE, EngineKind.PYTHON):
        outcome = (
            verdict(TEXT.replace("reordering", network).replace("0..2", "0..1").replace("h < 2", "h < 1"), engine)
            .explorations[0]
            .outcome
        )
        assert outcome is not None
        counts.append((outcome.states, outcome.steps))
    assert counts[0] == counts[1]


def test_trace_with_choices_replays() -> None:
    found = protocol(f"{TEXT}safety near: forall n in node: n.heard < 2\n")
    trace = run_check(found, found.checks[0], Options()).explorations[-1].trace
    assert trace is not None
    assert any(one.step.chosen for one in trace.steps)
    assert replay(read_trace(write_trace(trace), found)).steps == trace.steps


def test_spec_with_choices_holds() -> None:
    assert verdict(TEXT, EngineKind.AUTO).answer is Answer.HOLDS


@pytest.mark.parametrize(
    "wrong",
    [
        "action a:\n    heard := 1\n    choose n in node",
        "action a:\n    if heard == 1:\n        choose n in node",
        "procedure p(): choose n in node",
    ],
)
def test_choose_must_come_first_in_handler(wrong: str) -> None:
    with pytest.raises(SpecError, match="`choose` must come first in its handler"):
        protocol(f"{TEXT}{wrong}\n")
