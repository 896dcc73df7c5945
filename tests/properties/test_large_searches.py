"""The shortcuts of large searches agree with the reference semantics on random protocols."""

from __future__ import annotations

from dataclasses import replace
from unittest.mock import patch

import pytest
from hypothesis import assume, event, given
from hypothesis import strategies as st

from oneleader.modelcheck.analysis.abstraction import SLICED, find_abstraction
from oneleader.modelcheck.analysis.reductions import ALL, compute_reductions, steps_commute
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.liveness import recovers, reference_recovers
from oneleader.modelcheck.liveness.model_preparation import prepare_model
from oneleader.modelcheck.liveness.packed_graph import compile_with_goals, open_graph
from oneleader.modelcheck.liveness.phases import Phase
from oneleader.modelcheck.native.emit_context import goals_of
from oneleader.modelcheck.native.partial_order.local_states import list_states_without_messages
from oneleader.modelcheck.search.checks import Options, explore
from oneleader.modelcheck.search.options import Choice, EngineKind
from oneleader.modelcheck.semantics.model import State
from tests.compiler import needs_compiler
from tests.properties.liveness_support import drawn
from tests.properties.protocols import Explored, lossy_models, models, timed_models
from tests.properties.test_liveness import claims, is_small
from tests.properties.test_partial_order import commuting_models

pytestmark = [needs_compiler, pytest.mark.usefixtures("quickly_compiled")]


@drawn
@given(commuting_models(), st.data())
def test_local_states_are_those_of_the_reachable_states(found: Explored, data: st.DataObject) -> None:
    assume(claims(found) and steps_commute(found.model))
    claim = data.draw(st.sampled_from(claims(found)))
    assume(not recovers._reads_messages(found.model, claim))
    model = prepare_model(found.model, claim, 1)
    reductions = compute_reductions(model, ALL, covers=False)
    words = list_states_without_messages(model, reductions, Limits())
    assume(words is not None)
    compiled = compile_with_goals(model, goals_of(claim), reductions)

    def project(state: State) -> tuple[int, ...]:
        emptied = state._replace(packets=frozenset(), spent=(0,) * len(state.spent))
        return compiled.explorer.canonicalise(compiled.explorer.encode(emptied))

    with open_graph(compiled, Limits()) as graph:
        graph.add(words)
        listed = {project(compiled.explorer.decode(graph.words(number))) for number in range(len(graph))}
    assert listed == set(map(project, reference_recovers.find_reachable_states(model)))


@drawn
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


@drawn
@given(st.one_of(timed_models(), lossy_models()))
def test_abstraction_changes_only_the_statistics(found: Explored) -> None:
    reference = Options(choice=Choice(EngineKind.PYTHON))
    searched = explore(found.model, reference.with_limits(stop_at_violation=False)).outcome
    violated = {hit.checked.name for hit in searched.violations}
    names = {claim.name for claim in found.model.protocol.properties}
    eligible = {name for name in names if find_abstraction(replace(found.model, only=frozenset({name}))) is not None}
    for only in (eligible, eligible - violated, sorted(eligible - violated)[:1]):
        model = replace(found.model, only=frozenset(only))
        expected, actual = explore(model, reference), explore(model, Options(choice=Choice(reduced_after=1)))
        event(f"{actual.answer}, {actual.outcome.abstractions}")
        assert (actual.answer, actual.properties) == (expected.answer, expected.properties)
        if actual.outcome.abstractions:
            required = {number for number, point in enumerate(model.protocol.points) if not point.unreachable}
            assert actual.outcome.covered & required == expected.outcome.covered & required
            if SLICED in actual.outcome.abstractions:
                assert set() < actual.outcome.reached <= expected.outcome.reached
            else:
                assert actual.outcome.reached == expected.outcome.reached
