"""Number the local states and the events of a model, and compute each effect once with the reference semantics.

A run then consists of small integers, and a step costs a look-up instead of the evaluation of a handler.
"""

import math
from collections.abc import Container, Iterable
from itertools import chain
from typing import NamedTuple

from oneleader.modelcheck.analysis.compared_constants import find_related_numbers
from oneleader.modelcheck.semantics import handlers, reference
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState, State, Step, StepKind
from oneleader.modelcheck.semantics.timers import SingleTimer, list_timers
from oneleader.spec import protocol as ir

EVALUATION_COST = 12
"""The number of known steps that take about as long as evaluating a handler or a property."""
STARTS = (StepKind.RESTART, StepKind.DISK_LOSS)

type Locals = tuple[int, ...]
"""The number of each process's local state."""


class UndecidedRunError(Exception):
    """A run says nothing about liveness, because it is too long or has a runtime error, which other searches report."""


class Timer(NamedTuple):
    """A timer of one process, with its duration in milliseconds.

    Attributes:
        single: The timer, or the element of an indexed timer, that it stands for.
        clock: The index of the variable that counts its ticks. It has none unless the model enforces its duration.
    """

    process: int
    single: SingleTimer
    event: int
    shortest: int
    longest: int
    clock: int | None


class Effect(NamedTuple):
    """One result of an event.

    Attributes:
        local: The next local state of the process.
        deliveries: The events that deliver the sent messages.
        resets: The timers that start again.
        stops: The timers that are no longer armed.
        chosen: The processes that the handler has chosen.
        is_handled: Whether any guard has accepted the event.
        is_beyond: Whether it exceeds a bound on a number.
    """

    local: int
    deliveries: tuple[int, ...]
    resets: tuple[int, ...]
    stops: tuple[int, ...]
    chosen: tuple[Name, ...]
    is_handled: bool
    is_beyond: bool


class Cluster:
    """The processes of a model, numbered across all types. `cost` counts the work so far, in known steps.

    Attributes:
        states: The local state with each number.
        steps: The step of each event, without the choices of its handler.
        actors: The process that takes each event.
        links: The sender and the receiver of each event that is a delivery, and otherwise its process twice.
        failed_step: The latest step with a runtime error, if any.
        requests: For each of the `actions` and `inputs`, its events, grouped by their type of process and arguments.
    """

    def __init__(self, model: Model) -> None:
        self.model = model
        self.cost = 0
        self.names = tuple(chain(*model.names))
        self.numbers = {name: number for number, name in enumerate(self.names)}
        self.states: list[ProcessState] = []
        self.owners: list[Name] = []
        self.steps: list[Step] = []
        self.actors: list[int] = []
        self.links: list[tuple[int, int]] = []
        self.failed_step: Step | None = None
        self._state_numbers: dict[tuple[Name, ProcessState], int] = {}
        self._event_numbers: dict[Step, int] = {}
        self._deliveries: dict[Packet, int] = {}
        self._candidates: dict[int, list[handlers.Candidate]] = {}
        self._effects: dict[tuple[int, int], tuple[Effect, ...] | Step] = {}
        self._later: dict[tuple[int, int], int] = {}
        self._crashed: dict[int, int] = {}
        self.timers = tuple(self._iter_timers())
        self._own_timers = [
            [(number, timer.single) for number, timer in enumerate(self.timers) if timer.process == process]
            for process in range(len(self.names))
        ]
        clocks = model.protocol.clocks
        self.tick = 0 if clocks is None else clocks.timing.tick
        self.may_lose = model.network.loss or model.fault(ir.FaultKind.CUT) is not None
        self.related_numbers = find_related_numbers(model.protocol, model.given)
        self._untried: dict[tuple[int, str], list[tuple[int, int]]] = {}
        self.requests: dict[str, list[list[int]]] = {}
        for key, events in self._iter_requests():
            self.requests.setdefault(key, []).append(events)
        self.actions = tuple(name for name, calls in self.requests.items() if self._is_action(calls))
        self.inputs = tuple(name for name in self.requests if name not in self.actions)

    def number_state(self, name: Name, state: ProcessState) -> int:
        number = self._state_numbers.setdefault((name, state), len(self.states))
        if number == len(self.states):
            self.states.append(state)
            self.owners.append(name)
        return number

    def number_event(self, step: Step) -> int:
        assert step.process is not None
        number = self._event_numbers.setdefault(step, len(self.steps))
        if number == len(self.steps):
            actor = self.numbers[step.process]
            self.steps.append(step)
            self.actors.append(actor)
            self.links.append((actor if step.packet is None else self.numbers[step.packet.sender], actor))
        return number

    def number_deliveries(self, packets: Iterable[Packet]) -> tuple[int, ...]:
        known, events = self._deliveries, []
        for packet in packets:
            if (event := known.get(packet)) is None:
                event = known[packet] = self.number_event(Step(StepKind.DELIVER, packet.receiver, packet=packet))
            events.append(event)
        return tuple(events)

    def number_processes(self, state: State) -> Locals:
        return tuple(map(self.number_state, self.names, chain(*state.processes)))

    def build_state(self, locals_: Iterable[int]) -> State:
        """Return a global state with nothing but these local states."""
        states = iter([self.states[local] for local in locals_])
        processes = tuple(tuple(next(states) for _ in names) for names in self.model.names)
        return State(processes, frozenset(), frozenset(), (), (), frozenset())

    def list_effects(self, local: int, event: int) -> tuple[Effect, ...]:
        """Return an effect for each choice of the handler, or none if it waits. Raises UndecidedRunError."""
        try:
            effects = self._effects[local, event]
        except KeyError:
            effects = self._effects[local, event] = self._compute_effects(local, event)
        if isinstance(effects, Step):
            self.failed_step = effects
            raise UndecidedRunError
        return effects

    def list_untried_arguments(self, local: int, event: int) -> list[tuple[int, int]]:
        """Return some numbers that an input may react to but the model's bounds exclude, each after its position."""
        model, name = self.model, self.steps[event].name
        if not (model.caps.inputs and self.steps[event].arguments):
            return []
        if (local, name) not in self._untried:
            kind = self.owners[local].kind
            declared = next(item for item in model.spontaneous[kind] if item.name == name)
            assert isinstance(declared, ir.OnInput)
            entries = (value if isinstance(value, tuple) else (value,) for value in self.states[local].values)
            held = {
                entry
                for variable, own in zip(model.kinds[kind].variables, entries, strict=True)
                for entry in own
                if type(entry) is int and (kind, variable.name) in model.caps.variables
            }
            self._untried[local, name] = [
                (position, number + offset)
                for position, parameter in enumerate(declared.parameters)
                for number in sorted(held | self.related_numbers[parameter.identity])
                for offset in (0, 1)
                if number + offset > model.caps.inputs.get((kind, declared.qualify(parameter)), math.inf)
            ]
        return self._untried[local, name]

    def replace_argument(self, event: int, position: int, number: int) -> int:
        step = self.steps[event]
        arguments = (*step.arguments[:position], number, *step.arguments[position + 1 :])
        return self.number_event(step._replace(arguments=arguments))

    def crash(self, local: int) -> int:
        if local not in self._crashed:
            name = self.owners[local]
            state = reference.crash_process(
                self.model, self.model.kinds[name.kind], self.states[local], disk=False, up=False
            )
            self._crashed[local] = self.number_state(name, state)
        return self._crashed[local]

    def drop_messages(self, events: Iterable[int], down: Container[int]) -> tuple[int, ...]:
        """Return the deliveries that remain after some processes have crashed permanently."""
        # As in the search for a dead end, only a timed model delivers the messages of a crashed process.
        senders = () if self.tick else down
        return tuple(e for e in events if self.actors[e] not in down and self.links[e][0] not in senders)

    def advance_clocks(self, local: int, ticks: int) -> int:
        """Return a local state of a timed model after some ticks."""
        if (local, ticks) not in self._later:
            name, state, clocks = self.owners[local], self.states[local], self.model.protocol.clocks
            assert clocks is not None
            values = list(state.values)
            for clock in (clock for clock in clocks.timers if clock.kind == name.kind):
                position = self.model.variable_index[name.kind, clock.variable]
                values[position] = reference.add_ticks(values[position], ticks, clock.top)
            self.cost += EVALUATION_COST // 4
            self._later[local, ticks] = self.number_state(name, state._replace(values=tuple(values)))
        return self._later[local, ticks]

    def measure_age(self, local: int, timer: Timer) -> int:
        """Return for how many milliseconds an armed timer has run, as far as the state records that."""
        return 0 if timer.clock is None else timer.single.count_ticks(self.states[local]) * self.tick

    def match_handlers(self, step: Step) -> list[handlers.Candidate]:
        """Return the handlers that may accept an event, in the order in which their guards are tried."""
        model, name = self.model, step.process
        assert name is not None
        if step.packet is not None:
            return handlers.match_receivers(model, step.packet)
        if step.kind is StepKind.TIMEOUT:
            return handlers.match_handlers(model, name, ir.OnTimeout(step.name))
        if step.kind in STARTS:
            return handlers.match_handlers(model, name, ir.OnStart())
        event = next(event for event in model.spontaneous[name.kind] if event.name == step.name)
        return handlers.match_handlers(model, name, event, step.arguments)

    def _compute_effects(self, local: int, event: int) -> tuple[Effect, ...] | Step:
        """Return the effects, or else the step with the choices for which it has a runtime error."""
        model, step, before = self.model, self.steps[event], self.states[local]
        name, process = self.owners[local], before
        self.cost += EVALUATION_COST
        if step.kind in STARTS:
            is_lost = step.kind is StepKind.DISK_LOSS
            process = reference.crash_process(model, model.kinds[name.kind], process, disk=is_lost, up=True)
        if step.kind is StepKind.TIMEOUT:
            fired = model.timer_index[name.kind, step.name]
            process = process._replace(armed=(*process.armed[:fired], False, *process.armed[fired + 1 :]))
        if (candidates := self._candidates.get(event)) is None:
            candidates = self._candidates[event] = self.match_handlers(step)
        if any(handler.waits for handler, _ in candidates) and self._defers(name, process, candidates):
            return ()
        has_choices = any(handler.choices for handler, _ in candidates)
        choices = reference.resolve_choices(model, name, process, candidates) if has_choices else [((), candidates)]
        effects = []
        if index := step.chosen:  # The event of an indexed timer already names its element.
            choices = [((), bound) for chosen, bound in choices if chosen == index]
        for chosen, bound in choices:
            after, sent, taken, _, resets = handlers.run_handlers(model, name, process, bound)
            if after is None:
                return step._replace(arguments=(*step.arguments, *chosen))
            if not taken and step.kind is not StepKind.TIMEOUT and step.kind not in STARTS:
                return (Effect(local, (), (), (), (), is_handled=False, is_beyond=False),)
            timers = self._own_timers[self.actors[event]]
            effects.append(
                Effect(
                    self.number_state(name, after),
                    self.number_deliveries(sent),
                    tuple(number for number, timer in timers if timer.label in resets and timer.is_armed(after)),
                    tuple(number for number, timer in timers if timer.is_armed(before) > timer.is_armed(after)),
                    chosen,
                    bool(taken),
                    bool(taken) and reference.find_exceeded_number(model, name, after, sent) is not None,
                )
            )
        return tuple(effects)

    def _defers(self, name: Name, process: ProcessState, candidates: list[handlers.Candidate]) -> bool:
        execution = handlers.HandlerExecution(self.model, name, process)
        for handler, arguments in candidates:
            execution.locals.update(arguments)
            if handler.guard is None or evaluate(handler.guard, execution.scope):
                return handler.waits
        return False

    def _iter_timers(self) -> Iterable[Timer]:
        protocol = self.model.protocol
        for process, name in enumerate(self.names):
            for single in list_timers(self.model, name.kind):
                timer = single.declared
                paced = self.model.pace.get_duration(timer.name, (timer.low, timer.high))
                duration = paced if protocol.timing is None else protocol.timing.duration(timer)
                yield Timer(process, single, self.number_event(single.make_timeout(name)), *duration, single.counter)

    def _iter_requests(self) -> Iterable[tuple[str, list[int]]]:
        model = self.model
        for kind, names in zip(model.protocol.kinds, model.names, strict=True):
            if names:
                for event in model.spontaneous[kind.name]:
                    if isinstance(event, ir.OnInput):
                        for arguments in reference.enumerate_arguments(model, event):
                            steps = (Step(StepKind.INPUT, name, event.name, arguments) for name in names)
                            yield event.name, list(map(self.number_event, steps))
                    else:  # Another type of process may have an input with this name.
                        steps = (Step(StepKind.ACTION, name, event.name) for name in names)
                        yield f"action {event.name}", list(map(self.number_event, steps))

    def _is_action(self, calls: list[list[int]]) -> bool:
        return self.steps[calls[0][0]].kind is StepKind.ACTION
