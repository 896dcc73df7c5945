"""Find out whether a spec lets two processes lead at once, which no standard property of an untimed spec forbids.

The result is only advice, so both questions are answered by sampling in the reference semantics, without a compiler.
Random states show whether a property forbids two leaders, and random walks look for a run that has two.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from enum import Enum, auto
from itertools import islice
from random import Random

from oneleader.modelcheck.semantics.model import Model, Name, ProcessState, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import (
    CheckedProperty,
    is_hit_in_state,
    iter_leaders,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.random_runs import draw_value, walk
from oneleader.modelcheck.semantics.reference import (
    CandidateStep,
    get_leader_token,
    iter_candidate_steps,
    take_initial_step,
)
from oneleader.spec.protocol import IN_EVERY_STATE, Constant, Leader
from oneleader.spec.traversal import find_reads, walk_with_callees
from oneleader.spec.types import IntType

PREFERRED_SIZE = 3
"""The smallest cluster in which a majority can depose a leader without its knowledge."""
SAMPLED_STATES = 300
MIN_EVIDENCE = 15
"""A property forbids two leaders if it allows each alone, but never both, in at least this many pairs of states."""
LARGEST_NUMBER = 3
CANDIDATE_STEPS = 12_000
"""The budget of all walks together, which takes less than a second."""
WALK_LENGTH = 120
RARE, FREQUENT = 0.001, 10.0
CHOICES_OF_WEIGHT = {
    StepKind.DELIVER: (FREQUENT,),
    StepKind.TICK: (1.0, FREQUENT),
    StepKind.TIMEOUT: (0.1, 1.0),
    StepKind.ACTION: (0.1, 1.0),
    StepKind.INPUT: (RARE, 0.1),
}
"""Each walk draws one weight for each kind of step. All other kinds are rare."""


class Overlap(Enum):
    """What is known about two leaders at once, if no property forbids them."""

    POSSIBLE = auto()
    NOT_DETERMINED = auto()


def find_overlap(models: Sequence[Model]) -> Overlap | None:
    """Return None if a property seems to forbid two leaders at once, or if none of the models could have two."""
    leader = models[0].protocol.leader if models else None
    if leader is None:
        return None
    candidates = [model for model in models if model.size(leader.kind) > 1]
    complete = (model for model in candidates if model.only is None)
    main = min(complete, key=lambda model: abs(model.size(leader.kind) - PREFERRED_SIZE), default=None)
    if main is None or (start := take_initial_step(main).state) is None:
        return None
    # The properties that exclude some faults have their own models.
    alike = {model.only: model for model in reversed(candidates) if model.sizes == main.sizes}
    answers = [_forbids_overlap(model, leader) for model in alike.values()]
    if any(answers):
        return None
    with suppress(KeyboardInterrupt):  # The verdict matters more than this advice.
        if any(len(list(iter_leaders(main, state))) > 1 for state in _iter_walked_states(main, start)):
            return Overlap.POSSIBLE
    return None if None in answers else Overlap.NOT_DETERMINED


def _forbids_overlap(model: Model, leader: Leader) -> bool | None:
    """Return None if a property reads what makes a leader, but no random state has one."""
    if (start := take_initial_step(model).state) is None:
        return False
    rng = Random(1)
    constants = (
        node.value for node in walk_with_callees(model.protocol, leader.condition) if isinstance(node, Constant)
    )
    numbers = [number for value in constants if type(value) is int for number in (value, value + 1)]
    states = [_draw_state(model, start, numbers, rng) for _ in range(SAMPLED_STATES)]
    first, second, *_ = names = model.names[model.kind_index[leader.kind]]
    tokens = {name: [get_leader_token(model, state, name) for state in states] for name in names}
    drawn_tokens = [token for token in (*tokens[first], *tokens[second]) if token is not None]
    has_one_token = len(drawn_tokens) >= MIN_EVIDENCE and len(set(drawn_tokens)) == 1
    if has_one_token or isinstance(leader.token, Constant):
        return True  # Two leaders would share their token.

    kind = model.kind_index[leader.kind]
    pools = {
        (name, leads): [
            state.processes[kind][name.number]
            for state, token in zip(states, tokens[name], strict=True)
            if (token is not None) == leads
        ]
        for name in names
        for leads in (False, True)
    }
    reads = find_reads(model.protocol, leader.condition)
    relevant = [
        checked
        for checked in list_checked_properties(model)
        if checked.declared is not None and checked.declared.kind in IN_EVERY_STATE
        if reads & find_reads(model.protocol, checked.declared.expression)
    ]
    if not all(pools.values()):
        return None if relevant else False

    def place(state: State, processes: Iterable[ProcessState]) -> State:
        return state._replace(processes=(*state.processes[:kind], tuple(processes), *state.processes[kind + 1 :]))

    def list_states_led_by(only: Name, checked: CheckedProperty) -> list[State]:
        drawn = (place(state, (rng.choice(pools[name, name == only]) for name in names)) for state in states)
        return [state for state in drawn if not is_hit_in_state(model, checked, state)]

    def is_falsified_by_rival(checked: CheckedProperty) -> bool:
        pairs = list(zip(list_states_led_by(first, checked), list_states_led_by(second, checked), strict=False))
        merged = (
            place(one, (one.processes[kind][0], other.processes[kind][1], *one.processes[kind][2:]))
            for one, other in pairs
        )
        return len(pairs) >= MIN_EVIDENCE and all(is_hit_in_state(model, checked, state) for state in merged)

    return any(map(is_falsified_by_rival, relevant))


def _draw_state(model: Model, start: State, numbers: Sequence[int], rng: Random) -> State:
    """Return a random state. About half of its numbers are among `numbers`, as far as their types allow."""

    def draw_number(limits: IntType | None) -> int:
        if numbers and rng.random() < 0.5:
            number = rng.choice(numbers)
            return max(number, 0) if limits is None else min(max(number, limits.low), limits.high)
        return rng.randint(0, LARGEST_NUMBER) if limits is None else rng.randint(limits.low, limits.high)

    def draw_process(name: Name) -> ProcessState:
        kind = model.kinds[name.kind]
        values = tuple(draw_value(model, variable.type, rng, draw_number, 0.2) for variable in kind.variables)
        return ProcessState(values, tuple(rng.random() < 0.5 for _ in kind.timers), True)

    return start._replace(processes=tuple(tuple(map(draw_process, names)) for names in model.names))


def _iter_walked_states(model: Model, start: State) -> Iterator[State]:
    """Yield the states of walks with few faults, in which a leader is cut off as far as the model allows."""
    rng = Random(1)
    weights: dict[StepKind, float] = {}
    budget = CANDIDATE_STEPS

    def propose(state: State) -> Iterator[Successor]:
        nonlocal budget
        leaders = {name for name, _ in iter_leaders(model, state)}

        def draw_delay(offer: CandidateStep) -> float:
            kind, packet = offer.step.kind, offer.step.packet
            if leaders.isdisjoint((packet.sender, packet.receiver) if packet else (offer.step.process,)):
                return rng.expovariate(weights[kind])
            return rng.expovariate(FREQUENT if kind in (StepKind.LOSE, StepKind.PAUSE) else RARE)

        offers = sorted(iter_candidate_steps(model, state), key=draw_delay) if budget > 0 else []
        budget -= len(offers) + 1
        return (offer.taken() for offer in offers)

    while budget > 0:
        weights = {kind: rng.choice(CHOICES_OF_WEIGHT.get(kind, (RARE,))) for kind in StepKind}
        yield from islice(walk(start, propose), WALK_LENGTH)
