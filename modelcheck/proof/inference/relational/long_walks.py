"""Sample states late in a run, after several rounds have made progress, on a monotonic message set.

A uniform choice from that set rarely picks an undelivered message, so the walk tracks those separately.
"""

from __future__ import annotations

import random
from collections.abc import Iterator

from oneleader.modelcheck.semantics.model import Model, Packet, State, packet_order
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step

MAX_WALK_STEPS = 80
"""The maximum number of steps in one walk."""
SAMPLE_STRIDE = 4
"""Only every Nth state is sampled, because consecutive states are similar."""
REDELIVERY_PROBABILITY = 0.05
"""The probability of delivering any sent message, including one that was already delivered."""
RECENT_MESSAGE_COUNT = 6
"""A walk that favours recent messages chooses among this many of the newest."""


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
    for _ in range(MAX_WALK_STEPS):
        arriving: list[Packet] = []
        if state.packets and rng.random() < REDELIVERY_PROBABILITY:
            arriving = [rng.choice(sorted(state.packets, key=packet_order))]
        elif undelivered and rng.random() > local_step_rate:
            first = max(len(undelivered) - RECENT_MESSAGE_COUNT, 0) if rng.random() < recency_bias else 0
            arriving = [undelivered.pop(rng.randrange(first, len(undelivered)))]
        narrowed = state._replace(packets=frozenset(arriving))
        offered = []
        for offer in iter_candidate_steps(model, narrowed):
            if arriving and offer.step.packet is None:
                break
            offered.append(offer)
        for offer in rng.sample(offered, len(offered)):
            taken = offer.taken()
            if taken.state is not None and taken.state != narrowed:
                undelivered += [packet for packet in taken.sent if packet not in state.packets]
                state = taken.state._replace(packets=state.packets | taken.state.packets)
                yield state
                break
        else:
            if not undelivered and not arriving:
                return
