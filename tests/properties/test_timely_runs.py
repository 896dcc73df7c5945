"""The walks and the findings of the timely runs agree with the reference semantics on random protocols."""

from dataclasses import replace
from random import Random

import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.errors import RefutedCounterexampleError, UnverifiableCounterexampleError
from oneleader.modelcheck.liveness.models.model_preparation import reads_leader_history, reads_messages
from oneleader.modelcheck.liveness.timely.cluster import Cluster
from oneleader.modelcheck.liveness.timely.stalls import find_stalls
from oneleader.modelcheck.liveness.timely.walks import read_state, take_walk
from oneleader.modelcheck.semantics.reference import attempt_step, take_initial_step
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.protocol import Not, PropertyKind
from tests.properties.protocols import models, timed_models, waiting_models

pytestmark = pytest.mark.slow

MODELS = st.one_of(models(300), waiting_models(300), timed_models(300)).map(lambda found: found.model)


@given(MODELS, st.integers(0, 100))
def test_walk_is_a_run_of_the_reference_semantics(model, seed):
    cluster, start = Cluster(model), take_initial_step(model).state
    states, count = {start}, 0
    for position in take_walk(cluster, start, Random(seed)):
        for step in position.steps[count:]:
            # The loss of a message that a queue holds twice has several results.
            results = [result for state in states for result in attempt_step(model, state, step)]
            states = {result.state for result in results if result.beyond is None} - {None}
            assert states, step
        count, actual = len(position.steps), position.get_start()
        expected = [read_state(cluster, state) for state in states]
        assert (actual.locals, sorted(actual.in_flight)) in [(item.locals, sorted(item.in_flight)) for item in expected]


@given(MODELS)
def test_finding_is_a_dead_end_exactly_if_the_reference_agrees(model):
    kinds = (PropertyKind.SAFETY, PropertyKind.REACHABLE, PropertyKind.INVARIANT)
    goals = [replace(claim, kind=PropertyKind.RECOVERS) for claim in model.protocol.properties if claim.kind in kinds]
    goals = [
        claim
        for claim in goals
        if not (reads_messages(model.protocol, claim) or reads_leader_history(model.protocol, claim))
    ]
    goals = goals[-1:]
    claims = (*goals, *(replace(claim, name=f"not_{claim.name}", expression=Not(claim.expression)) for claim in goals))
    model = replace(model, protocol=replace(model.protocol, properties=claims))
    for result in find_stalls(model, claims, 1_500, lambda: None):
        if result.trace is None:
            continue
        assert is_behaviour(result.trace)
        event("stall" if result.is_stall else "dead end")
        if result.has_untimely_escape:
            with pytest.raises((RefutedCounterexampleError, UnverifiableCounterexampleError)):
                confirm_violation(result.trace, result.claim)
        elif not result.is_stall:
            assert confirm_violation(result.trace, result.claim).property == result.claim.name
