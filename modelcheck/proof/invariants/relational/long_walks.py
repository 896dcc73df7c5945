"""Sample states late in a run, after several rounds have made progress, on a monotonic message set.

A uniform choice from that set rarely picks an undelivered message, so the walk tracks those separately.
"""

import random
from collections import Counter
from collections.abc import Iterator
from functools import partial
from itertools import product
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.encode.message_ages import TimedMessage, list_timed_messages
from oneleader.modelcheck.semantics.evaluate import make_reader
from oneleader.modelcheck.semantics.likely_arguments import draw_arguments
from oneleader.modelcheck.semantics.model import Model, Packet, State, StepKind, packet_order
from oneleader.modelcheck.semantics.reference import (
    CandidateStep,
    advance_clocks,
    iter_candidate_steps,
    take_initial_step,
)
from oneleader.spec.environment import (
    FAULTS,
)
from oneleader.spec.types import BoolType, EnumType, NatType

MAX_WALK_STEPS = 80
"""The maximum number of steps in one walk."""
MAX_BRANCH_STEPS = 24
"""The maximum number of steps in a walk that continues from a rare state."""
MAX_BRANCH_MESSAGES = 12
"""The most messages per process in a state from which a walk continues. More would make the samples slow to use."""
SAMPLE_STRIDE = 4
"""Only every Nth state is sampled, because consecutive states are similar."""
REDELIVERY_PROBABILITY = 0.05
"""The probability of delivering any sent message, including one that was already delivered."""
RECENT_MESSAGE_COUNT = 6
"""A walk that favours recent messages chooses among this many of the newest."""
RARE_STEPS = frozenset(StepKind(step.name) for step in FAULTS.values())
TIMED_FAULT_PROBABILITY = 0.3
"""The probability that a timed walk considers faults. Frequent restarts would keep timers from ever expiring."""
LEAP_PROBABILITY = 0.25
"""The probability that a local step of a timed walk first lets several ticks pass."""


class _Position(NamedTuple):
    state: State
    undelivered: tuple[Packet, ...]


def sample_long_walks(model: Model, steps: int) -> Iterator[State]:
    """Yield a deterministic sample of the states that random walks visit in about `steps` steps."""
    rng = random.Random(0)
    start = take_initial_step(model).state
    while start is not None and steps > 0:
        visited = [position.state for position in _walk(model, _begin_at(start), MAX_WALK_STEPS, rng)]
        steps -= len(visited)
        yield from visited[::-SAMPLE_STRIDE]


def sample_branching_walks(model: Model, steps: int) -> Iterator[State]:
    """Yield a deterministic sample like `sample_long_walks`, but continue each walk from a rarely seen situation.

    A walk from the initial state seldom gets as far as a second election after a round has confirmed the first leader.
    """
    rng = random.Random(0)
    start = take_initial_step(model).state
    if start is None:
        return
    visits: Counter[object] = Counter()
    positions: dict[object, _Position] = {None: _begin_at(start)}
    while steps > 0:
        (chosen,) = rng.choices(list(positions), [1 / (1 + visits[situation]) ** 2 for situation in positions])
        visits[chosen] += 1
        for at, position in enumerate(_walk(model, positions[chosen], MAX_BRANCH_STEPS, rng)):
            steps -= 1
            situations = dict.fromkeys(_iter_situations(model, position.state), position)
            if at % SAMPLE_STRIDE == SAMPLE_STRIDE - 1 or not situations.keys() <= visits.keys():
                yield position.state
            visits.update(situations.keys())
            if len(position.state.packets) <= MAX_BRANCH_MESSAGES * sum(model.sizes):
                positions |= {situation: position for situation in situations if situation not in positions}


def _iter_situations(model: Model, state: State) -> Iterator[object]:
    """Yield the flags and roles of each pair of processes, with the order of their numbers."""
    for kind, processes in zip(model.protocol.kinds, state.processes, strict=True):
        modes = [at for at, variable in enumerate(kind.variables) if isinstance(variable.type, BoolType | EnumType)]
        numbers = [at for at, variable in enumerate(kind.variables) if isinstance(variable.type, NatType)]
        for first, second in product((process.values for process in processes), repeat=2):
            order = tuple((first[at] > second[at]) - (first[at] < second[at]) for at in numbers)
            yield kind.name, tuple((first[at], second[at]) for at in modes), order


def _begin_at(state: State) -> _Position:
    return _Position(state, tuple(sorted(state.packets, key=packet_order)))


def _walk(model: Model, start: _Position, steps: int, rng: random.Random) -> Iterator[_Position]:
    local_step_rate = rng.uniform(0.1, 0.5)
    recency_bias = rng.random()
    state, undelivered = start.state, list(start.undelivered)
    timed_messages = list_timed_messages(model.protocol, model.faults)
    yield start
    for _ in range(steps):
        arriving: list[Packet] = []
        if state.packets and rng.random() < REDELIVERY_PROBABILITY:
            arriving = [rng.choice(sorted(state.packets, key=packet_order))]
        elif undelivered and rng.random() > local_step_rate:
            first = max(len(undelivered) - RECENT_MESSAGE_COUNT, 0) if rng.random() < recency_bias else 0
            arriving = [undelivered.pop(rng.randrange(first, len(undelivered)))]
        elif model.protocol.clocks is not None and rng.random() < LEAP_PROBABILITY:
            state = _drop_overdue(model, timed_messages, _let_time_pass(model, state, rng))
        arriving = [packet for packet in arriving if packet in state.packets]
        narrowed = state._replace(packets=frozenset(arriving))
        offered = []
        for offer in iter_candidate_steps(model, narrowed, partial(draw_arguments, model, state, rng)):
            if arriving and offer.step.packet is None:
                break
            offered.append(offer)
        for offer in _shuffle_steps(model, offered, rng):
            taken = offer.taken()
            if taken.state is not None and taken.state != narrowed:
                undelivered += [packet for packet in taken.sent if packet not in state.packets]
                state = _drop_overdue(
                    model, timed_messages, taken.state._replace(packets=state.packets | taken.state.packets)
                )
                yield _Position(state, tuple(undelivered))
                break
        else:
            if not undelivered and not arriving:
                return


def _drop_overdue(model: Model, timed_messages: tuple[TimedMessage, ...], state: State) -> State:
    """Remove the messages that a clock of their sender shows to be older than the spec's `delay`."""
    for timed in timed_messages:
        read = make_reader(model, state)
        sent = (packet for packet in state.packets if packet.message == timed.message.name)
        overdue = {packet for packet in sent if read(packet.sender, timed.clock.variable) > timed.delay}
        state = state._replace(packets=state.packets - overdue)
    return state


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
