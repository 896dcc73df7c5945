"""The native search for response times agrees with the reference semantics on random protocols."""

from dataclasses import replace

import pytest
from hypothesis import HealthCheck, assume, event, given, settings
from hypothesis import Phase as Stage
from hypothesis import strategies as st

from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.graphs.packed_graph import SearchStoppedError
from oneleader.modelcheck.liveness.models.bounded_response_model import build_bounded_response_model
from oneleader.modelcheck.liveness.models.survivors import list_crash_groups
from oneleader.modelcheck.liveness.reference.bounded_response import compute_worst_case_delay
from oneleader.modelcheck.liveness.searches.bounded_response import check_bounded_response
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import LeaderQuantification, MessageQuantification, PropertyKind
from oneleader.spec.traversal import walk_with_callees
from tests.compiler import needs_compiler
from tests.properties.protocols import Explored, timed_models
from tests.support.profiles import examples

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.filter_too_much)
drawn = settings(
    max_examples=examples(12),
    deadline=None,
    suppress_health_check=SLOW,
    phases=[one for one in Stage if one is not Stage.shrink],
)
pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
LIMIT = 20_000
"""States that the reference looks at."""


@drawn
@given(timed_models(300), st.data())
def test_native_bounded_response_matches_reference(found: Explored, data: st.DataObject) -> None:
    count = 0

    def watched() -> None:
        nonlocal count
        count += 1
        if count > LIMIT:
            raise SearchStoppedError(Status.TIME)

    written = found.model.protocol.written
    assert written is not None and written.timing is not None
    kinds = (PropertyKind.SAFETY, PropertyKind.REACHABLE, PropertyKind.INVARIANT)
    goals = [
        claim
        for claim in written.properties
        if claim.kind in kinds
        and not any(
            isinstance(part, MessageQuantification | LeaderQuantification) for part in walk_with_callees(written, claim)
        )
    ]
    assume(goals)
    goal = data.draw(st.sampled_from(goals))
    left = data.draw(st.sampled_from((None, None, *(kind.name for kind in written.kinds))))
    claim = replace(goal, kind=PropertyKind.RECOVERS, quorum_of=left, one_is_enough=left is not None, within=1)
    others = tuple(one for one in written.properties if one is not goal)
    protocol = replace(found.model.protocol, written=replace(written, properties=(claim, *others)))
    model = replace(found.model, protocol=protocol)
    try:
        whole = build_bounded_response_model(model, claim)
        expected = compute_worst_case_delay(
            whole, whole.protocol.properties[0], list_crash_groups(model, claim)[0], watched
        )
    except SearchStoppedError, SpecError:
        event("too much")
        assume(False)
    said = check_bounded_response(model, claim, Limits())
    assert said.engine == "native"
    event(f"never: {expected.ticks is None}, at once: {expected.ticks == 0}, cut: {expected.blocked_states > 0}")
    assert said.latest == (None if expected.ticks is None else expected.ticks * written.timing.tick)
    assert [
        bool(n) for n in (said.waiting_states, said.failing_states, said.blocked_states, said.timelocked_states)
    ] == [
        bool(n)
        for n in (expected.waiting_states, expected.failing_states, expected.blocked_states, expected.timelocked_states)
    ]
    if said.is_violated:
        assert said.trace is not None and is_behaviour(said.trace)
        assert confirm_violation(said.trace, claim) == said.trace.violation
