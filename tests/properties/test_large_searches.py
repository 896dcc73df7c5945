"""The shortcuts of large searches agree with the reference semantics on random protocols."""

from dataclasses import replace
from unittest.mock import patch

import pytest
from hypothesis import assume, event, given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.analysis.abstraction import SLICED, find_abstraction
from oneleader.modelcheck.analysis.reductions import ALL, compute_reductions, steps_commute
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.graphs.packed_graph import open_graph
from oneleader.modelcheck.liveness.models.model_preparation import prepare_model, reads_messages
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.reference import recovers as reference_recovers
from oneleader.modelcheck.liveness.searches import recovers
from oneleader.modelcheck.native.bindings.engine import build_explorer
from oneleader.modelcheck.native.generation.emit_context import goals_of
from oneleader.modelcheck.native.partial_order.local_states import list_states_without_messages
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.spec.protocol import Assign, Constant, Handler, OnMessage, Pass
from tests.compiler import needs_compiler
from tests.properties.liveness_support import drawn
from tests.properties.protocols import Explored, lossy_models, models, timed_models
from tests.properties.test_liveness import claims, is_small
from tests.properties.test_partial_order import commuting_models
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]


@drawn
@given(commuting_models(), st.data())
def test_local_states_are_those_of_the_reachable_states(found: Explored, data: st.DataObject) -> None:
    assume(claims(found) and steps_commute(found.model))
    claim = data.draw(st.sampled_from(claims(found)))
    assume(not reads_messages(found.model.protocol, claim))
    model = prepare_model(found.model, claim, 1)
    reductions = compute_reductions(model, ALL, covers=False)
    words = list_states_without_messages(build_explorer(model, replace(reductions, partial_order=True)), Limits())
    assume(words is not None)
    compiled = compile_with_goals(model, goals_of(claim), reductions)

    def project(state: State) -> tuple[int, ...]:
        emptied = state._replace(packets=frozenset(), spent=(0,) * len(state.spent))
        return compiled.explorer.canonicalise(compiled.explorer.encode(emptied))

    with open_graph(compiled, Limits()) as graph:
        graph.add(words)
        listed = {project(compiled.explorer.decode(graph.words(number))) for number in range(len(graph))}
    assert listed == set(map(project, reference_recovers.find_reachable_states(model)))


@settings(drawn, max_examples=examples(30))
@given(st.one_of(commuting_models(), models(limit=300)), st.data())
def test_staged_and_reduced_recovers_matches_reference(found: Explored, data: st.DataObject) -> None:
    assume(claims(found))
    claim = data.draw(st.sampled_from(claims(found)))
    assume(explore(replace(found.model, only=frozenset()), Options()).trace is None)  # no runtime error
    assume(is_small(prepare_model(found.model, claim, 2), Phase.CALM))
    expected = recovers.check_recovers(found.model, claim, Limits(), native=False)
    whole = recovers.check_recovers(found.model, claim, Limits())
    with patch.object(recovers, "FIRST_STAGE_STATES", 1):
        staged = recovers.check_recovers(found.model, claim, Limits(), may_reduce=True)
    event(f"{staged.reason}, partial: {staged.is_partial}, without messages: {staged.ignores_messages}")
    assert (staged.reason, staged.trace) == (whole.reason, whole.trace)
    if staged.holds or staged.is_partial:
        assert staged.reason is expected.reason
    if staged.ignores_messages:
        assert expected.needs_old_messages is False


def _strip_handlers(found: Explored, choice: int) -> Model:
    """Keep at most the assignments in the handlers of one message, because random messages are rarely irrelevant."""
    protocol = found.model.protocol
    if not protocol.messages:
        return found.model
    name = protocol.messages[choice // 2 % len(protocol.messages)].name

    def strip(handler: Handler) -> Handler:
        if not isinstance(handler.event, OnMessage) or handler.event.message != name:
            return handler
        kept = (part for part in handler.body if isinstance(part, Assign) and isinstance(part.value, Constant))
        return replace(handler, body=(*(kept if choice % 2 else ()), Pass()))

    return replace(found.model, protocol=replace(protocol, handlers=tuple(map(strip, protocol.handlers))))


@settings(drawn, max_examples=examples(30))
@given(
    st.one_of(
        timed_models().map(lambda found: found.model),
        st.builds(_strip_handlers, st.one_of(timed_models(), lossy_models()), st.integers(0, 9)),
    )
)
def test_abstraction_changes_only_the_statistics(whole: Model) -> None:
    reference = Options(choice=EngineOptions(EngineKind.PYTHON))
    searched = explore(whole, reference.with_limits(stop_at_violation=False, max_states=3000)).outcome
    assume(searched is not None and searched.status is not Status.DEPTH)
    violated = {hit.checked.name for hit in searched.violations}
    names = {claim.name for claim in whole.protocol.properties}
    eligible = {name for name in names if find_abstraction(replace(whole, only=frozenset({name}))) is not None}
    for only in (eligible, eligible - violated, sorted(eligible - violated)[:1]):
        model = replace(whole, only=frozenset(only))
        expected, actual = explore(model, reference), explore(model, Options(choice=EngineOptions(reduced_after=1)))
        event(f"{actual.answer}, {actual.outcome.abstractions}")
        assert (actual.answer, actual.properties) == (expected.answer, expected.properties)
        if actual.outcome.abstractions:
            required = {number for number, point in enumerate(model.protocol.points) if not point.unreachable}
            assert actual.outcome.covered & required == expected.outcome.covered & required
            if SLICED in actual.outcome.abstractions:
                assert set() < actual.outcome.reached <= expected.outcome.reached
            else:
                assert actual.outcome.reached == expected.outcome.reached


@settings(drawn, max_examples=examples(60))
@given(st.builds(_strip_handlers, st.one_of(timed_models(400), lossy_models()), st.integers(0, 9)), st.data())
def test_abstraction_reaches_all_that_the_model_does(whole: Model, data: st.DataObject) -> None:
    name = data.draw(st.sampled_from([item.name for item in list_checked_properties(whole)]))
    model = replace(whole, only=frozenset({name}))
    abstraction = find_abstraction(model)
    assume(abstraction is not None)
    options = Options(Limits(stop_at_violation=False, max_states=3000), EngineOptions(EngineKind.PYTHON))
    concrete, abstract = (explore(searched, options).outcome for searched in (model, abstraction.model))
    assume(abstract is not None and abstract.status is not Status.DEPTH)
    event(str(abstraction.names))
    assert {hit.checked.name for hit in concrete.hits} <= {hit.checked.name for hit in abstract.hits}
    assert concrete.covered <= abstract.covered | abstraction.omitted_points
