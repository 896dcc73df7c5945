"""Find recovery schedules by counterexample-guided inductive synthesis (CEGIS)."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import cache
from heapq import heappop, heappush
from itertools import product

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.liveness.reference.recovers import holds
from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import Raw, decode_state
from oneleader.modelcheck.proof.trusted.recovery.concrete_rounds import ConcreteRounds, Mail, Processes
from oneleader.modelcheck.proof.trusted.recovery.confirmation import is_proved, solve_strategy
from oneleader.modelcheck.proof.trusted.recovery.obligation import GREATEST_TOKEN, RecoveryObligation
from oneleader.modelcheck.proof.trusted.recovery.schedule import Schedule, Strategy
from oneleader.modelcheck.proof.trusted.solvers import UNSAT
from oneleader.modelcheck.semantics import reference
from oneleader.modelcheck.semantics.initial_states import read_given_values
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.protocol import Arithmetic, Assign, Protocol
from oneleader.spec.traversal import contains_node, find_nodes
from oneleader.spec.types import IntType

MAX_ROUNDS = 16
MAX_STATES = 5_000
"""The number of states after which the search for one schedule gives up."""
MAX_SCHEDULES = 24
MAX_REPEATS = 3
"""The limit on repeating a round. It keeps the search from chasing a gap between terms that can be arbitrarily
large."""
MAX_COUNTDOWN = 16
"""The most by which the spec's counters can raise these limits."""

type Position = tuple[Processes, Mail, int]
"""The state of a search for a schedule, with the number of its coordinator."""


def synthesize(
    obligation: RecoveryObligation, hints: Iterable[Schedule], seconds: float, run: RunContext = DEFAULT_RUN
) -> Strategy | None:
    """Return a strategy that the solver has proved for a fixed size, or None if none was found.

    Args:
        obligation: The goal and the survivors.
        hints: Schedules to try first, such as those of another cluster size.
        seconds: The time limit for each solver query.
        run: The run that can stop the solver.
    """
    first = Strategy(tuple(hints) or ((),))  # the empty schedule excludes states that already satisfy the goal
    second = replace(first, any_coordinator=True)
    is_different = obligation.list_coordinators(first) != obligation.list_coordinators(second)
    return _extend(obligation, first, seconds, run) or (
        _extend(obligation, second, seconds, run) if is_different else None
    )


def _extend(obligation: RecoveryObligation, strategy: Strategy, seconds: float, run: RunContext) -> Strategy | None:
    """Add a schedule for each counterexample until there are no more counterexamples."""
    setting, side = obligation.rounds.setting, obligation.side
    assert side is not None
    processes = setting.processes[obligation.rounds.kind]
    cells = [
        (symbol, numbers)
        for symbol in obligation.rounds.process_symbols
        for numbers in product(range(len(processes)), repeat=len(setting.symbols[symbol].arguments))
    ]
    terms = [obligation.rounds.start(symbol, tuple(processes[n] for n in numbers)) for symbol, numbers in cells]
    # Each value of a counter can need its own schedule, with and without a round at the other nodes.
    while len(strategy.schedules) <= MAX_SCHEDULES + 2 * _measure_countdown(setting.protocol):
        answer, texts = solve_strategy(obligation, strategy, seconds, run, (GREATEST_TOKEN, *terms))
        if answer != "sat":
            return strategy if answer == UNSAT else None
        greatest_token, *values = map(_parse_value, texts)
        state = _build_state(obligation, dict(zip(cells, values, strict=True)))
        is_goal = _build_goal(obligation, state, int(greatest_token))
        model = setting.model
        if find_constant_quorum(setting.protocol) is not None:  # The solver has chosen the constants too.
            model = replace(model, given=read_given_values(model, state))
        schedule = find_schedule(model, state, side, obligation.list_coordinators(strategy), is_goal, obligation.inputs)
        if schedule is None:
            return None
        if schedule in strategy.schedules:
            raise AssertionError(f"the encoding and the reference semantics disagree about the schedule {schedule}")
        strategy = replace(strategy, schedules=(*strategy.schedules, schedule))
    return None


def minimize(
    obligation: RecoveryObligation, strategy: Strategy, seconds: float, run: RunContext = DEFAULT_RUN
) -> Strategy:
    """Remove the schedules that a proved strategy does not need."""
    for schedule in strategy.schedules[:-1]:
        smaller = replace(strategy, schedules=tuple(other for other in strategy.schedules if other != schedule))
        if is_proved(obligation, smaller, seconds, run):
            strategy = smaller
    return strategy


def _measure_countdown(protocol: Protocol) -> int:
    """Return how many more rounds the spec's finite counters may need, such as the timeouts that a back-off skips."""
    stepped = {item.variable for item in find_nodes(protocol.routines, Assign) if contains_node(item.value, Arithmetic)}
    types = (variable.type for variable in protocol.kinds[0].variables if variable.name in stepped)
    return min(sum(type_.high - type_.low for type_ in types if isinstance(type_, IntType)), MAX_COUNTDOWN)


def _parse_value(text: str) -> Raw:
    if text in ("true", "false"):
        return text == "true"
    if text.startswith("value/"):
        return text.removeprefix("value/")
    if "." in text:  # a process, such as `node.1`
        return int(text.rpartition(".")[2]) - 1
    return int(text.strip("()").replace(" ", ""))


def _build_state(obligation: RecoveryObligation, values: dict[tuple[str, tuple[int, ...]], Raw]) -> State:
    return decode_state(obligation.rounds.setting, lambda symbol, numbers: values[symbol, numbers])


def _build_goal(obligation: RecoveryObligation, state: State, greatest_token: int) -> Callable[[Processes], bool]:
    model, claim = obligation.rounds.setting.model, obligation.claim

    @cache
    def is_goal(processes: Processes) -> bool:
        current = state._replace(processes=(processes,))
        if claim is not None:
            return holds(model, claim, claim.expression, current)
        tokens = (reference.get_leader_token(model, current, name) for name in model.names[0])
        return any(token is not None and token > greatest_token for token in tokens)

    return is_goal


def find_schedule(
    model: Model,
    state: State,
    side: Sequence[int],
    coordinators: Sequence[int],
    is_goal: Callable[[Processes], bool],
    inputs: Sequence[str] = (),
) -> Schedule | None:
    """Return a schedule that reaches a goal in the reference semantics, or None if the limits allow none.

    A shortest schedule makes the cheapest query, so it is preferred. One with the fewest events besides deliveries is
    found among far fewer states, which puts two elections in a row within reach.
    """
    rounds = ConcreteRounds(model, side, inputs)
    starts: list[Position] = [(state.processes[0], frozenset(), coordinator) for coordinator in coordinators]
    shortest = _search(rounds, starts, is_goal, event_cost=1)
    return _search(rounds, starts, is_goal, event_cost=MAX_ROUNDS) if shortest is None else shortest


def _search(
    rounds: ConcreteRounds, starts: Sequence[Position], is_goal: Callable[[Processes], bool], *, event_cost: int
) -> Schedule | None:
    """Try the cheapest schedules first. A delivery costs 1, and any other round costs `event_cost`."""
    countdown = _measure_countdown(rounds.model.protocol)
    queue: list[tuple[int, int, Position, Schedule]] = [(0, order, start, ()) for order, start in enumerate(starts)]
    seen = set(starts)
    while queue:
        cost, _, (processes, mail, coordinator), schedule = heappop(queue)
        if is_goal(processes):
            return schedule
        if len(schedule) >= MAX_ROUNDS + countdown or len(seen) >= MAX_STATES:
            continue
        for round_ in rounds.list_rounds(mail, coordinator):
            if schedule.count(round_) < MAX_REPEATS + countdown:
                successor = (*rounds.run(processes, mail, round_, coordinator), coordinator)
                if successor not in seen:
                    total = cost + (1 if round_.kind == "deliver" else event_cost)
                    heappush(queue, (total, len(seen), successor, (*schedule, round_)))
                    seen.add(successor)
    return None
