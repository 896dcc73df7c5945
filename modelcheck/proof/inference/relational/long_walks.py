"""Sample states late in a run, after several rounds have made progress, on a monotonic message set.

A uniform choice from that set rarely picks an undelivered message, so the walk tracks those separately.
"""

from __future__ import annotations

import random
from collections.abc import Iterator

from oneleader.modelcheck.semantics.model import Model, Packet, State, StepKind, packet_order
from oneleader.modelcheck.semantics.reference import (
    CandidateStep,
    advance_clocks,
    iter_candidate_steps,
    take_initial_step,
)

MAX_WALK_STEPS, MAX_TIMED_WALK_STEPS = 80, 160
"""The maximum number of steps in one walk, without and with clocks."""
SAMPLE_STRIDE = 4
"""Only every Nth state is sampled, because consecutive states are similar."""
REDELIVERY_PROBABILITY = 0.05
"""The probability of delivering any sent message, including one that was already delivered."""
RECENT_MESSAGE_COUNT = 6
"""A walk that favours recent messages chooses among this many of the newest."""
RARE_STEPS = frozenset((StepKind.RESTART, StepKind.CRASH, StepKind.DISK_LOSS, StepKind.PAUSE, StepKind.PARTITION))
TIMED_FAULT_PROBABILITY = 0.3
"""The probability that a timed walk considers faults. Frequent restarts would keep timers from ever expiring."""
LEAP_PROBABILITY = 0.25
"""The probability that a local step of a timed walk first lets several ticks pass."""


def sample_long_walks(model: Model, steps: int) -> Iterator[State]:
    """Yield a deterministic sample of the states that random walks visit in about `steps` steps."""
    rng = random.Random(0)
    start = take_initial_step(model).state
    while start is not None and steps > 0:
        visited = list(_walk(model, start, rng))
        steps -= len(visited)
        yield from visited[::-SAMPLE_STRIDE]


def _walk(model: Model, state: State, rng: random.Random) -> Iterator[State]:
    local_step_rate = rng.uniform(0.1, 0.5)
    recency_bias = rng.random()
    undelivered = sorted(state.packets, key=packet_order)
    yield state
    for _ in range(MAX_WALK_STEPS if model.protocol.clocks is None else MAX_TIMED_WALK_STEPS):
        arriving: list[Packet] = []
        if state.packets and rng.random() < REDELIVERY_PROBABILITY:
            arriving = [rng.choice(sorted(state.packets, key=packet_order))]
        elif undelivered and rng.random() > local_step_rate:
            first = max(len(undelivered) - RECENT_MESSAGE_COUNT, 0) if rng.random() < recency_bias else 0
            arriving = [undelivered.pop(rng.randrange(first, len(undelivered)))]
        elif model.protocol.clocks is not None and rng.random() < LEAP_PROBABILITY:
            state = _let_time_pass(model, state, rng)
        narrowed = state._replace(packets=frozenset(arriving))
        offered = []
        for offer in iter_candidate_steps(model, narrowed):
            if arriving and offer.step.packet is None:
                break
            offered.append(offer)
        for offer in _shuffle_steps(model, offered, rng):
            taken = offer.taken()
            if taken.state is not None and taken.state != narrowed:
                undelivered += [packet for packet in taken.sent if packet not in state.packets]
                state = taken.state._replace(packets=state.packets | taken.state.packets)
                yield state
                break
        else:
            if not undelivered and not arriving:
                return


def _shuffle_steps(model: Model, offered: list[CandidateStep], rng: random.Random) -> list[CandidateStep]:
    shuffled = rng.sample(offered, len(offered))
    if model.protocol.clocks is not None and rng.random() > TIMED_FAULT_PROBABILITY:
        is_due = rng.random() < 0.5
        shuffled.sort(
            key=lambda item: (item.step.kind in RARE_STEPS, is_due and item.step.kind is not StepKind.TIMEOUT)
        )
    return shuffled


def _let_time_pass(model: Model, state: State, rng: random.Random) -> State:
    """Advance the clocks by up to the duration of some timer, or until a timer must fire."""
    clocks = model.protocol.clocks
    assert clocks is not None
    for _ in range(rng.randint(1, rng.choice([clock.longest for clock in clocks.timers] or [1]))):
        state = advance_clocks(model, state, clocks) or state
    return state
