"""Find short runs with an election, a failover and the application's inputs.

The searches go over rounds of the reference semantics. In a round, one process acts or time passes, and then all
messages arrive in the order in which they were sent. Their budgets count steps, so the result is reproducible.
"""

from collections import Counter, deque
from collections.abc import Collection, Iterator, Sequence
from functools import cache
from heapq import heappop, heappush
from typing import NamedTuple

from oneleader.modelcheck.native.generation.features import choose_views
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import CheckedProperty, is_hit_in_state
from oneleader.modelcheck.semantics.reference import (
    CandidateStep,
    get_leader_token,
    iter_candidate_steps,
    iter_deliveries,
    process_state,
    take_initial_step,
)
from oneleader.modelcheck.traces.step_text import describe_packet
from oneleader.spec.protocol import Assign, OnInput, Property
from oneleader.spec.traversal import find_nodes

MAX_STEPS = 6_000
"""The number of steps that the search for a leader may evaluate."""
MAX_ELECTION_LENGTH = 400
"""A lone survivor never stops campaigning, and its messages pile up, so each step costs more than the last."""
MAX_STEPS_PER_ROUND = 60
LOCAL_STEPS = (StepKind.TIMEOUT, StepKind.ACTION, StepKind.INPUT)
MAX_GOAL_STEPS, MAX_GOAL_LENGTH = 12_000, 90
"""The steps that the search for a `reachable` property may evaluate, and those of its run."""


class Purpose(NamedTuple):
    """The author's `reachable` property, if there is one, and the names of the author's inputs."""

    goal: Property | None
    inputs: frozenset[str]


class Run(NamedTuple):
    """The steps so far, the state after them, and the messages that have not arrived, oldest first."""

    steps: tuple[Successor, ...]
    state: State
    pending: tuple[Packet, ...]

    def extend(self, successor: Successor, pending: tuple[Packet, ...] | None = None) -> Run:
        assert successor.state is not None
        pending = self.pending if pending is None else pending
        return Run((*self.steps, successor), successor.state, (*pending, *successor.sent))


def list_names(model: Model) -> list[Name]:
    return [name for names in model.names for name in names]


def list_leaders(model: Model, current: State) -> list[Name]:
    return [name for name in list_names(model) if get_leader_token(model, current, name) is not None]


def find_runs(model: Model, inputs: frozenset[str] = frozenset()) -> Iterator[Run]:
    """Yield a run that elects a leader, and then its extension in which that leader crashes and another takes over.

    In between, the application calls each of the `inputs` that has an effect and keeps the leader.
    """
    start = take_initial_step(model)
    if start.state is None or (elected := _find_leader(model, Run((start,), start.state, start.sent))) is None:
        return
    for name in sorted(inputs):
        elected = _call_input(model, elected, name)
    yield elected
    leader = list_leaders(model, elected.state)[0]
    crash = next(offer for offer in _list_offers(model, elected, StepKind.CRASH) if offer.step.process == leader)
    if (replaced := _find_leader(model, elected.extend(crash.taken()))) is not None:
        yield replaced


def _call_input(model: Model, run: Run, name: str) -> Run:
    for extended in _iter_rounds(model, run):
        step = extended.steps[len(run.steps)].step
        if (step.kind, step.name) == (StepKind.INPUT, name) and list_leaders(model, extended.state):
            return extended
    return run


def find_goal(model: Model, goal: Property) -> Run | None:
    """Return a run that reaches a `reachable` property.

    It continues first from the runs whose combination of application data is rare.
    """
    start, checked = take_initial_step(model), CheckedProperty(goal.name, False, False, goal)
    if start.state is None:
        return None
    first = _deliver_all(model, Run((start,), start.state, start.sent))
    queue, seen, budget = [(0, 0, 0, _find_leader(model, first) or first)], {first.state.processes}, MAX_GOAL_STEPS
    counts: Counter[object] = Counter()
    inputs = tuple(handler for handler in model.protocol.handlers if isinstance(handler.event, OnInput))
    given = {(handler.kind, item.variable) for handler in inputs for item in find_nodes(handler.body, Assign)}
    data = [*choose_views(model.protocol)[:1], given]
    while queue and budget > 0:
        run = heappop(queue)[-1]
        for extended in _iter_rounds(model, run):
            for end in range(len(run.steps), len(extended.steps) + 1):
                if (state := extended.steps[end - 1].state) and is_hit_in_state(model, checked, state):
                    return Run(extended.steps[:end], state, ())
            budget -= len(extended.steps) - len(run.steps)
            is_within_bounds = all(step.beyond is None for step in extended.steps)
            if is_within_bounds and len(extended.steps) <= MAX_GOAL_LENGTH and extended.state.processes not in seen:
                seen.add(extended.state.processes)
                counts[key := _project(model, extended.state, data)] += 1
                heappush(queue, (counts[key], len(extended.steps), len(seen), extended))
    return None


def _project(model: Model, current: State, views: Sequence[Collection[tuple[str, str]]]) -> object:
    """Return which values of the variables in `views` occur among the leaders, and which among the others."""

    def select(name: Name) -> Iterator[object]:
        pairs = zip(model.kinds[name.kind].variables, process_state(model, current, name).values, strict=True)
        return (value for variable, value in pairs if any((name.kind, variable.name) in view for view in views))

    return frozenset((get_leader_token(model, current, name), *select(name)) for name in list_names(model))


def _find_leader(model: Model, start: Run) -> Run | None:
    """Extend a run by as few rounds as possible until a process leads."""
    first = _deliver_all(model, start)
    if list_leaders(model, first.state):
        return first
    queue, seen, budget = deque([first]), {first.state.processes}, MAX_STEPS
    while queue and budget > 0:
        run = queue.popleft()
        for extended in _iter_rounds(model, run):
            if list_leaders(model, extended.state):
                return extended
            budget -= len(extended.steps) - len(run.steps)
            if extended.state.processes not in seen and len(extended.steps) <= len(start.steps) + MAX_ELECTION_LENGTH:
                seen.add(extended.state.processes)
                queue.append(extended)
    return None


def _iter_rounds(model: Model, run: Run) -> Iterator[Run]:
    for kind in LOCAL_STEPS:
        for offer in _list_offers(model, run, kind):
            if (successor := offer.taken()).state not in (None, run.state):
                yield _deliver_all(model, run.extend(successor))
    if (later := _wait_for_timer(model, run)) is not run:
        yield later


def _list_offers(model: Model, run: Run, kind: StepKind) -> list[CandidateStep]:
    return [offer for offer in iter_candidate_steps(model, run.state) if offer.step.kind is kind]


def _wait_for_timer(model: Model, run: Run) -> Run:
    """Let time pass until another timer can fire, or one has to."""
    ready = len(_list_offers(model, run, StepKind.TIMEOUT))
    for _ in range(MAX_STEPS_PER_ROUND):
        ticks = _list_offers(model, run, StepKind.TICK)
        if not ticks or len(_list_offers(model, run, StepKind.TIMEOUT)) > ready:
            break
        if (successor := ticks[0].taken()).state == run.state:
            break
        run = run.extend(successor)
    return run


def _deliver_all(model: Model, run: Run) -> Run:
    @cache
    def identify(packet: Packet) -> tuple[Name, Name, str]:
        return packet.sender, packet.receiver, describe_packet(model, packet)  # This ignores the age of a message.

    for _ in range(MAX_STEPS_PER_ROUND):
        if not (pending := [*map(identify, run.pending)]):
            break
        names = {packet.message for packet in run.pending}
        offers = [
            (pending.index(key), offer)
            for offer in iter_deliveries(model, run.state)
            if offer.step.kind is StepKind.DELIVER and offer.step.packet is not None
            if offer.step.packet.message in names and (key := identify(offer.step.packet)) in pending
        ]
        if not offers:
            break
        index, offer = min(offers, key=lambda entry: entry[0])
        if (successor := offer.taken()).state is None:
            break
        run = run.extend(successor, (*run.pending[:index], *run.pending[index + 1 :]))
    return run
