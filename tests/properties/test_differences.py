"""The native search for differences between a random protocol and its mutant agrees with the reference semantics, which
in turn agrees with an enumeration of runs.
"""

from collections.abc import Iterator
from random import Random

import pytest
from hypothesis import assume, event, given, settings
from hypothesis import strategies as st

from oneleader.addons.diff import reference
from oneleader.addons.diff.alignment import align_models, find_shared_variables
from oneleader.addons.diff.result import DivergentRun
from oneleader.addons.diff.search import search_natively
from oneleader.addons.diff.trace_inclusion import InclusionProblem, StatePair, build_initial_event
from oneleader.addons.mutate.operators import SourceText, iter_edits
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model, State, Step
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.properties.differences_support import drawn, searched
from tests.properties.protocols import Explored, models, timed_models
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]


def with_a_mistake(protocol: Protocol, chance: Random) -> Protocol | None:
    """A mistake that the checker takes; None where it takes none of a few."""
    text = protocol.source.text
    possible = list(iter_edits(parse(protocol.source), SourceText(text)))
    for slip in chance.sample(possible, min(4, len(possible))):
        try:
            return check(Source("changed.elect", text[: slip.start] + slip.instead + text[slip.end :]))[0]
        except SpecError:
            continue
    return None


def two_of(found: Explored, chance: Random) -> InclusionProblem:
    """The protocol and one with a mistake, in either order, of which some variables are seen."""
    old = found.model.protocol.written or found.model.protocol
    new = with_a_mistake(old, chance)
    assume(new is not None)
    assert new is not None
    row = old.checks[0].rows[0]
    known = find_shared_variables(old, new)
    seen = tuple(one for one in known if chance.random() < chance.choice((0, 0.5, 1)))
    try:
        two = align_models(old, new, row, row.sizes[0], Options(), seen)
    except SpecError:
        assume(False)
    for model in (two.subject, two.other):
        start = take_initial_step(model)
        assume(start.state is not None and start.beyond is None)
    return two if chance.random() < 0.5 else two.reversed


def confirmed(run: DivergentRun) -> None:
    """The run is one of its protocol, and the other does something else when the same happens to it."""
    trace = run.trace
    assert trace is not None
    assert is_behaviour(trace)
    assert run.events is not None
    assert len(trace) == run.length == len(run.events)
    for happened in run.events[:-1]:
        assert happened.both is not None
        assert run.problem.is_indistinguishable(happened.both)
    if run.events:
        mine, other = run.events[-1].subject.state, run.events[-1].other
        parted = mine is None or other is None or other.state is None
        assert parted or not run.problem.is_indistinguishable(StatePair(mine, other.state))  # type: ignore[arg-type, union-attr]


@needs_compiler
@drawn
@given(models(600), st.randoms(use_true_random=False))
def test_native_diff_matches_reference(found: Explored, chance: Random) -> None:
    the_same(two_of(found, chance))


@needs_compiler
@drawn
@given(timed_models(300), st.randoms(use_true_random=False))
def test_native_diff_matches_reference_on_timed_specs(found: Explored, chance: Random) -> None:
    the_same(two_of(found, chance))


def the_same(two: InclusionProblem) -> None:
    expected = searched(two)
    if build_initial_event(two).both is None:
        event("the initial states differ")
        return
    quick = search_natively(two, Limits())
    event(f"a difference: {expected.run is not None}")
    assert (quick.run and quick.run.length) == (expected.run and expected.run.length)
    assert quick.status is expected.status
    if expected.run is None:
        assert quick.is_complete == expected.is_complete
        assert quick.reached == expected.reached
        if not quick.symmetric:
            assert quick.states == expected.states
    for run in (quick.run, expected.run):
        if run is not None:
            confirmed(run)


@drawn
@given(models(300))
def test_spec_does_not_differ_from_itself(found: Explored) -> None:
    """Beside itself, whatever is seen."""
    protocol = found.model.protocol
    row = protocol.checks[0].rows[0]
    two = align_models(protocol, protocol, row, row.sizes[0], Options(), find_shared_variables(protocol, protocol))
    assert searched(two).run is None


# One run after another -----------------------------------------------------------------------------------------------

DEEPEST = 3


def taken_alone(model: Model, state: State, step: Step) -> list[State]:
    """What a step leads to in one protocol; the state itself where it is none."""
    found = [one for one in list_successors(model, state) if one.step == step]
    return [one.state for one in found if one.state is not None and one.beyond is None] or [state]


def parting(two: InclusionProblem, mine: State, other: State, deep: int) -> Iterator[int]:
    """After how many steps of `mine` the two look different, for each of its runs in which they do."""
    if not two.is_indistinguishable(StatePair(mine, other)):
        yield 0
        return
    if deep == 0:
        return
    for step in dict.fromkeys(one.step for one in list_successors(two.subject, mine)):
        for after in taken_alone(two.subject, mine, step):
            for then in taken_alone(two.other, other, step):
                yield from (1 + more for more in parting(two, after, then, deep - 1))


@settings(drawn, max_examples=examples(15))
@given(models(60), st.randoms(use_true_random=False))
def test_reference_diff_matches_run_enumeration(found: Explored, chance: Random) -> None:
    """Without bounds, failures and counted faults, which end runs in ways of their own."""
    two = two_of(found, chance)
    for model in (two.subject, two.other):
        assume(not model.bounded_faults and model.protocol.clocks is None)
    start = take_initial_step(two.subject).state, take_initial_step(two.other).state
    assert None not in start
    searched = reference.search(two, Limits(max_depth=DEEPEST))
    assume(not searched.reached)
    shown = min(parting(two, *start, DEEPEST), default=None)  # type: ignore[arg-type]
    event(f"a difference: {shown}")
    assert (searched.run and searched.run.length) == shown
