"""Sample reachable states of small instances by random walks, to refute candidate invariants."""

import random
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.semantics.initial_states import sample_given_values
from oneleader.modelcheck.semantics.likely_arguments import draw_arguments
from oneleader.modelcheck.semantics.model import Model, State, Step, StepKind
from oneleader.modelcheck.semantics.reference import CandidateStep, iter_candidate_steps, take_initial_step

MAX_WALK_STEPS = 40
"""The maximum number of steps in one walk."""
UNIFORM_STEP_PROBABILITY = 0.1
"""The probability of choosing uniformly among all steps, so that rare steps also occur."""
MAX_INITIAL_MODELS = 10
"""The maximum number of assignments of the `given` constants to sample per size."""


def sample_initial_models(setting: Setting) -> tuple[Model, ...]:
    """Return the model for several assignments of its `given` constants.

    Raises:
        UnprovableError: A constant has too few possible values for this size.
    """
    setting.require_enough_values()
    assignments = sample_given_values(setting.protocol, setting.model.sizes, MAX_INITIAL_MODELS)
    return tuple(replace(setting.model, given=values) for values in assignments)


def sample_reachable_states(model: Model, wanted: int, seed: int = 0) -> tuple[State, ...]:
    """Return about `wanted` distinct states from random walks that start in the initial state.

    Numbers are not bounded. The same seed gives the same states.
    """
    rng = random.Random(seed)
    start = take_initial_step(model).state
    if start is None:
        return ()
    visited: dict[State, None] = {start: None}
    tried = 0
    while len(visited) < wanted and tried < wanted * 2:
        state, delivering = start, rng.random() * 0.9
        for _ in range(MAX_WALK_STEPS):
            tried += 1
            offers = iter_candidate_steps(model, state, partial(draw_arguments, model, state, rng))
            after = _choose_successor(list(offers), state, delivering, rng)
            if after is None:
                break
            state = after
            visited[state] = None
            if len(visited) >= wanted:
                break
    return tuple(visited)


def _choose_successor(
    offered: list[CandidateStep], state: State, delivering: float, rng: random.Random
) -> State | None:
    """Return a random successor, or None. Steps that fail or change nothing are skipped.

    Deliveries are tried first with probability `delivering`, which varies between walks.
    """
    deliveries = [candidate for candidate in offered if _is_delivery(candidate.step)]
    others = [candidate for candidate in offered if not _is_delivery(candidate.step)]
    if rng.random() < UNIFORM_STEP_PROBABILITY:
        deliveries = others = offered
    first, second = (deliveries, others) if rng.random() < delivering else (others, deliveries)
    for among in (first, second):
        for candidate in rng.sample(among, len(among)):
            after = candidate.taken().state
            if after is not None and after != state:
                return after
    return None


def _is_delivery(step: Step) -> bool:
    return step.kind in (StepKind.DELIVER, StepKind.DELIVER_AND_KEEP)
