"""Find recovery schedules by counterexample-guided inductive synthesis (CEGIS)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import product

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.liveness.reference.recovers import holds
from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import Raw, decode_state
from oneleader.modelcheck.proof.trusted.recovery.obligation import GREATEST_TOKEN, RecoveryObligation
from oneleader.modelcheck.proof.trusted.recovery.schedule import Event, Round, Schedule, Strategy, list_events
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, z3_values
from oneleader.modelcheck.semantics import handlers, reference
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.modelcheck.semantics.initial_states import read_given_values
from oneleader.modelcheck.semantics.model import Model, Packet, ProcessState, State
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.protocol import OnAction, OnTimeout

MAX_ROUNDS = 12
MAX_STATES = 5_000
"""The number of states after which the search for one schedule gives up."""
MAX_SCHEDULES = 12
MAX_REPEATS = 3
"""The limit on repeating a round. It keeps the search from chasing a gap between terms that can be arbitrarily
large."""

Processes = tuple[ProcessState, ...]
Mail = frozenset[tuple[tuple[str, int, int], Packet]]
"""The newest undelivered message for each message type, sender and receiver."""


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


def is_proved(
    obligation: RecoveryObligation, strategy: Strategy, seconds: float, run: RunContext = DEFAULT_RUN
) -> bool:
    return z3_values(obligation.write(strategy), seconds, run)[0] == UNSAT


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
    while len(strategy.schedules) <= MAX_SCHEDULES:
        answer, texts = z3_values(obligation.write(strategy, (GREATEST_TOKEN, *terms)), seconds, run)
        if answer != "sat":
            return strategy if answer == UNSAT else None
        greatest_token, *values = map(_parse_value, texts)
        state = _build_state(obligation, dict(zip(cells, values, strict=True)))
        is_goal = _build_goal(obligation, state, int(greatest_token))
        model = setting.model
        if find_constant_quorum(setting.protocol) is not None:  # The solver has chosen the constants too.
            model = replace(model, given=read_given_values(model, state))
        schedule = find_schedule(model, state, side, obligation.list_coordinators(strategy), is_goal)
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
    model: Model, state: State, side: Sequence[int], coordinators: Sequence[int], is_goal: Callable[[Processes], bool]
) -> Schedule | None:
    """Return a shortest schedule that reaches a goal in the reference semantics, or None if the limits allow none."""
    rounds = ConcreteRounds(model, side)
    queue: list[tuple[tuple[Processes, Mail, int], Schedule]]
    queue = [((state.processes[0], frozenset(), coordinator), ()) for coordinator in coordinators]
    seen = {node for node, _ in queue}
    for (processes, mail, coordinator), schedule in queue:
        if is_goal(processes):
            return schedule
        if len(schedule) >= MAX_ROUNDS or len(seen) >= MAX_STATES:
            continue
        for round_ in rounds.list_rounds(mail, coordinator):
            if schedule.count(round_) < MAX_REPEATS:
                successor = (*rounds.run(processes, mail, round_, coordinator), coordinator)
                if successor not in seen:
                    seen.add(successor)
                    queue.append((successor, (*schedule, round_)))
    return None


class ConcreteRounds:
    """The counterpart of `SymbolicRounds` in the reference semantics."""

    def __init__(self, model: Model, side: Sequence[int]) -> None:
        self.model = model
        self.side = side
        self.events = list_events(model.protocol)
        self._handle = cache(self._handle_uncached)

    def list_rounds(self, mail: Mail, coordinator: int) -> Iterator[Round]:
        """Yield the rounds that can have an effect, with deliveries first."""
        for message, to_coordinator in sorted({(message, to == coordinator) for (message, _, to), _ in mail}):
            if ("deliver", message) in self.events:
                yield Round("deliver", message, "coordinator" if to_coordinator else "others")
        for kind, name in self.events:
            if kind != "deliver":
                yield from (Round(kind, name, "others"), Round(kind, name, "coordinator"))

    def run(self, processes: Processes, mail: Mail, round_: Round, coordinator: int) -> tuple[Processes, Mail]:
        states = list(processes)
        waiting = dict(mail)
        if round_.at == "others":
            steps = [(actor, coordinator) for actor in self.side if actor != coordinator]
        else:
            steps = [(coordinator, sender) for sender in (self.side if round_.kind == "deliver" else (coordinator,))]
        for actor, sender in steps:
            packet = waiting.pop((round_.name, sender, actor), None) if round_.kind == "deliver" else None
            result = self._handle(round_.event, actor, states[actor], packet)
            if result is None or result.process is None:
                continue
            states[actor] = result.process
            for sent in result.sent:
                if sent.receiver.number in self.side and coordinator in (actor, sent.receiver.number):
                    waiting[sent.message, actor, sent.receiver.number] = sent
        return tuple(states), frozenset(waiting.items())

    def _handle_uncached(
        self, event: Event, actor: int, state: ProcessState, packet: Packet | None
    ) -> handlers.EventEffect | None:
        (kind, name), process = event, self.model.names[0][actor]
        if kind == "timeout":
            # A schedule skips a timeout that no handler accepts. A handler that does nothing still disarms the timer.
            scope = handlers.HandlerExecution(self.model, process, state).scope
            guards = (handler.guard for handler, _ in handlers.match_handlers(self.model, process, OnTimeout(name)))
            is_handled = any(guard is None or evaluate(guard, scope) for guard in guards)
            return handlers.on_timeout(self.model, process, state, name) if is_handled else None
        if kind == "action":
            return handlers.on_request(self.model, process, state, OnAction(name), ())
        return None if packet is None else handlers.on_packet(self.model, state, packet)
