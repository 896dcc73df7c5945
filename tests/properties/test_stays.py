"""The native check of `stays` agrees with the reference semantics on random protocols."""

from dataclasses import replace
from unittest.mock import patch

import pytest
from hypothesis import HealthCheck, assume, event, given, settings
from hypothesis import Phase as Stage
from hypothesis import strategies as st

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.graphs.packed_graph import SearchStoppedError
from oneleader.modelcheck.liveness.models.bounded_response_model import build_bounded_response_model
from oneleader.modelcheck.liveness.models.model_preparation import is_channel_bound, prepare_model, reads_leader_history
from oneleader.modelcheck.liveness.models.stays_model import (
    BOUND_INCREMENTS,
    build_stays_model,
    iter_protected_quorums,
    leave_room,
)
from oneleader.modelcheck.liveness.reference.stays import (
    check_stays_with_quorum,
    check_stays_without_quorum,
    select_worst,
)
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches import stays
from oneleader.modelcheck.liveness.searches.stabilization import check_stabilization
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import LeaderQuantification, MessageQuantification, PropertyKind
from oneleader.spec.traversal import walk_with_callees
from tests.compiler import needs_compiler
from tests.properties.protocols import Explored, models, timed_models
from tests.support.profiles import examples

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.filter_too_much)
drawn = settings(
    max_examples=examples(10),
    deadline=None,
    suppress_health_check=SLOW,
    phases=[one for one in Stage if one is not Stage.shrink],
)
pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
LIMIT, FEWER = 20_000, 3_000
"""States that the reference looks at."""


@drawn
@given(timed_models(300))
def test_native_stays_check_matches_reference(found: Explored) -> None:
    count = 0

    def watched() -> None:
        nonlocal count
        count += 1
        if count > LIMIT:
            raise SearchStoppedError(Status.TIME)

    written = found.model.protocol.written
    assert written is not None
    of_processes = [p for p in written.properties if p.about is not None and p.kind is PropertyKind.SAFETY]
    # The language does not allow `led` in a `stays`.
    for claim in [p for p in of_processes if not reads_leader_history(written, p)][:2]:
        asked = replace(claim, kind=PropertyKind.STAYS, quorum_of=claim.about, within=written.timing.tick)
        expected = []
        try:
            for spared in iter_protected_quorums(found.model, asked):
                model = leave_room(build_stays_model(found.model, asked, spared), BOUND_INCREMENTS[0])
                expected.append(check_stays_with_quorum(model, model.protocol.properties[0], watched).reason)
                if expected[-1].holds is False:
                    break
        except SearchStoppedError, SpecError:
            event("too much")
            assume(False)
        with (
            patch.object(stays, "BOUND_INCREMENTS", BOUND_INCREMENTS[:1] * 2),
            patch.object(budgets, "STAYS_RETRY_STATES", 1),
        ):
            native = stays.check_stays(found.model, asked, Limits())
        assert native.engine == "native"
        event(str(native.reason))
        assume(not native.omits_input_states)
        assert native.reason is select_worst((*expected, Reason.NO_QUORUM))
        if native.trace is not None:
            assert is_behaviour(native.trace)
            claim = native.trace.model.protocol.properties[0]
            assert confirm_violation(native.trace, claim) == native.trace.violation


@drawn
@given(st.one_of(timed_models(200), models(200)), st.data())
def test_native_stabilization_check_matches_reference(found: Explored, data: st.DataObject) -> None:
    count = 0

    def watched() -> None:
        nonlocal count
        count += 1
        if count > FEWER:
            raise SearchStoppedError(Status.TIME)

    whole = found.model.protocol
    written = whole.written or whole
    goals = [
        claim
        for claim in written.properties
        if claim.kind in (PropertyKind.SAFETY, PropertyKind.REACHABLE, PropertyKind.INVARIANT)
        and not any(
            isinstance(part, MessageQuantification | LeaderQuantification) for part in walk_with_callees(written, claim)
        )
    ]
    assume(goals)
    claim = replace(data.draw(st.sampled_from(goals)), kind=PropertyKind.STAYS)
    asked = replace(written, properties=(claim,))
    model = replace(found.model, protocol=asked if whole.written is None else replace(whole, written=asked))
    expected = Reason.STEADY_STATE_BEYOND_BOUNDS
    try:
        for more in (2, 6) if whole.timed else (1, 2):
            of = build_bounded_response_model(model, claim, more) if whole.timed else prepare_model(model, claim, more)
            expected, fills_link = check_stays_without_quorum(of, of.protocol.properties[0], watched)
            if expected is not Reason.STEADY_STATE_BEYOND_BOUNDS or not model.caps.declared:
                break
    except SearchStoppedError, SpecError:
        event("too much")
        assume(False)
    said = check_stabilization(model, claim, Limits())
    assert said.engine == "native"
    event(f"{said.reason}, with time: {whole.timed}")
    assert said.reason is expected
    if all(map(is_channel_bound, said.bounds)):
        assert fills_link or not said.full_link
    if said.trace is not None:
        assert is_behaviour(said.trace)
        assert confirm_violation(said.trace, claim) == said.trace.violation
