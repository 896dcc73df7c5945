"""A search uses an abstraction only where it gives the results of the model itself."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.analysis.abstraction import SLICED, UNTIMED, find_abstraction
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.safety import adaptive_abstraction
from oneleader.modelcheck.search.safety.searcher import SearchResult
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler

pytestmark = pytest.mark.slow

SPEC = """
protocol timers

process node:
    first: bool = false
    second: bool = false
    count: nat = 0
    noted: nat = 0
    small: int 0..1 = 0
    timer early: 1 s
    timer late: 3 s

message note(count: nat)

timed: tick 1 s
network: loss
faults: none

on start:
    reset early
    reset late

on timeout early:
    first := true

on timeout late:
    second := true

input bump():
    count := count + 1
    broadcast note(count)

on note(c) from peer:
    noted := c

check quick: 2 nodes, count <= 2, channel <= 1
"""


def build(text):
    protocol, _ = check(Source("timers.elect", text))
    return build_models(protocol, protocol.checks[0], Options())[0]


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
@pytest.mark.parametrize(
    ("claim", "answer", "abstractions"),
    [
        ("safety p: count <= 2", Answer.HOLDS, (UNTIMED, SLICED)),
        ("safety p: elapsed(late) <= 3", Answer.HOLDS, (SLICED,)),
        ("safety p: second implies first", Answer.HOLDS, ()),  # Only the abstraction violates it.
        ("reachable p: second and not first", Answer.HOLDS, ()),  # Only the abstraction reaches it.
        ("safety p: noted < 2", Answer.VIOLATED, ()),
    ],
)
def test_results_match_the_reference(claim, answer, abstractions, monkeypatch):
    model = build(SPEC + claim + "\n")
    expected = explore(model, Options(choice=EngineOptions(EngineKind.PYTHON)))
    actual = explore(model, Options(choice=EngineOptions(reduced_after=1)))
    assert (actual.answer, actual.outcome.abstractions) == (answer, abstractions)
    assert actual.properties == expected.properties
    monkeypatch.setattr(adaptive_abstraction, "FIRST_TURN_STATES", 2)
    in_turns = explore(model, Options(choice=EngineOptions(reduced_after=1)))
    assert (in_turns.answer, in_turns.properties) == (answer, expected.properties)


@pytest.mark.parametrize(
    ("plain_states", "plain_status", "abstract_states", "abstractions"),
    [
        (10**8, Status.EXHAUSTED, 10**12, ()),
        (10**12, Status.EXHAUSTED, 10**8, (UNTIMED, SLICED)),
        (10**7, Status.MEMORY, 10**8, (UNTIMED, SLICED)),
    ],
)
def test_smaller_model_decides(plain_states, plain_status, abstract_states, abstractions):
    model = build(SPEC.replace("count <= 2", "count <= 1"))
    complete = explore(model, Options(choice=EngineOptions(EngineKind.PYTHON))).outcome
    searched = []

    def make_search(total, status):
        def start(max_states):
            searched.append(states := min(max_states or total, total))
            return SearchResult(replace(complete, states=states, status=status if states == total else Status.DEPTH))

        return start

    plain, abstract = make_search(plain_states, plain_status), make_search(abstract_states, Status.EXHAUSTED)
    outcome = adaptive_abstraction.search_in_turns(find_abstraction(model), plain(1), plain, abstract).outcome
    assert (outcome.status, outcome.abstractions) == (Status.EXHAUSTED, abstractions)
    assert sum(searched) < 10**9


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("noted := c", "small := c"),
        ("noted := c", "assert c < 2"),
        ("noted := c", "count := c"),
        ("noted := c", "reset early"),
        ("note(count)\n", "note(count - 2)\n"),
        ("check quick", "safety p: forall note(c) from a to b: c > 0\ncheck quick"),
    ],
)
def test_message_that_can_matter_is_not_omitted(old, new):
    assert SLICED not in find_abstraction(build(SPEC.replace(old, new))).names


@pytest.mark.parametrize(
    ("statement", "is_omitted"),
    [("seen[peer] := 1", True), ("seen := 0", True), ("seen[peer] := small", True), ("seen[peer] := c", False)],
)
def test_assignment_to_a_map_is_judged_by_the_type_of_its_entries(statement, is_omitted):
    text = SPEC.replace("    timer early", "    seen: map from node to int 0..1 = 0\n    timer early")
    assert (SLICED in find_abstraction(build(text.replace("noted := c", statement))).names) == is_omitted
