"""Find what a step of a trace reads and writes, and what an event that did not happen would have written."""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, NamedTuple

from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.modelcheck.semantics.handlers import (
    Candidate,
    HandlerExecution,
    StepError,
    execute,
    match_handlers,
    match_receivers,
    run_handlers,
)
from oneleader.modelcheck.semantics.model import Model, Name, ProcessState, State, Step, StepKind
from oneleader.modelcheck.semantics.reference import process_state, resolve_choices
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.spec import protocol as ir
from oneleader.spec.lowering.clock_limits import name_clock_variable
from oneleader.spec.types import Value

MAX_IMAGINED_EVENTS = 12
"""How far the consequences of an event that did not happen are followed. This covers two rounds with three nodes."""


class Location(NamedTuple):
    """A variable or a timer of one process. A timer includes its clock and all its elements."""

    process: Name
    name: str


def list_slots(model: Model, name: Name) -> list[Location]:
    """Return the location of each of a process's values, followed by that of each of its timers."""
    kind = model.kinds[name.kind]
    timers = {name_clock_variable(timer.name): timer.name for timer in kind.timers}
    labels = (*(item.arms or timers.get(item.name, item.name) for item in kind.variables), *timers.values())
    return [Location(name, label) for label in labels]


def find_writes(model: Model, name: Name, old: ProcessState, new: ProcessState) -> set[Location]:
    """Return the locations whose values differ. An assignment of the same value does not count."""
    slots = zip(list_slots(model, name), (*old.values, *old.armed), (*new.values, *new.armed), strict=True)
    return {location for location, was, now in slots if was != now}


class _WatchedValues(tuple[Any, ...]):
    """A process's values or armed flags, which report the position of each read."""

    on_read: Callable[[int], None]

    def __getitem__(self, position: Any) -> Any:
        self.on_read(position)
        return super().__getitem__(position)


def watch_state(model: Model, state: State, reads: set[Location]) -> State:
    """Return an equal state that adds each location that is read from it to `reads`."""

    def watch(values: tuple[Any, ...], slots: list[Location]) -> _WatchedValues:
        watched = _WatchedValues(values)
        watched.on_read = lambda position: reads.add(slots[position])
        return watched

    def watch_process(name: Name) -> ProcessState:
        process, slots = process_state(model, state, name), list_slots(model, name)
        return ProcessState(
            watch(process.values, slots), watch(process.armed, slots[len(process.values) :]), process.up
        )

    return state._replace(processes=tuple(tuple(map(watch_process, names)) for names in model.names))


def match_step(model: Model, step: Step) -> list[Candidate]:
    """Return the handlers that a step tries, in order."""
    if step.process is None:
        return []
    if step.packet is not None:
        return match_receivers(model, step.packet)
    if step.kind is StepKind.TIMEOUT:
        return match_handlers(model, step.process, ir.OnTimeout(step.name))
    if step.kind is StepKind.ACTION:
        return match_handlers(model, step.process, ir.OnAction(step.name))
    if step.kind is StepKind.INPUT:
        return match_handlers(model, step.process, model.get_input(step.process.kind, step.name), step.given)
    return []


def find_step_reads(model: Model, state: State, step: Step) -> set[Location]:
    """Run a step's handlers again, and return what their guards, conditions and expressions read."""
    if (name := step.process) is None:
        return set()
    process, slots = process_state(model, state, name), list_slots(model, name)
    reads = {Location(name, step.name)} if step.kind is StepKind.TIMEOUT else set()
    run = HandlerExecution(model, name, process, state)
    read = run.scope.read

    def record(owner: Name, variable: str) -> Value:
        value, position = read(owner, variable), model.variable_index[owner.kind, variable]
        if owner == name and value == process.values[position]:  # Otherwise, the step reads its own write.
            reads.add(slots[position])
        return value

    run.scope.read = record
    candidates = match_step(model, step)
    bound = dict(resolve_choices(model, name, process, candidates, state)).get(step.chosen, ())
    with suppress(StepError):
        for handler, arguments in candidates:
            run.locals.update(arguments)
            if handler.guard is None or evaluate(handler.guard, run.scope):
                for _, chosen in bound if handler.choices else ((handler, arguments),):
                    run.locals.update(chosen)
                    execute(handler.body, run, handler.point)
                break
    return reads


def imagine_writes(model: Model, state: State, step: Step) -> set[Location]:
    """Return what a delivery or a timeout would change in `state`.

    In a timed model, this includes the messages that follow from it. Without time, nothing makes them arrive.
    """
    processes: dict[Name, ProcessState] = {}
    writes: set[Location] = set()
    pending = deque([step])
    for _ in range(1 if model.protocol.clocks is None else MAX_IMAGINED_EVENTS):
        if not pending:
            break
        event = pending.popleft()
        assert event.process is not None
        name = event.process
        old = processes.get(name) or process_state(model, state, name)
        choice = next(resolve_choices(model, name, old, match_step(model, event), state), None)
        if not old.up or choice is None:
            continue
        effect = run_handlers(model, name, old, choice[1], state)
        if effect.process is not None:
            processes[name] = effect.process
            pending += (Step(StepKind.DELIVER, packet.receiver, packet=packet) for packet in effect.sent)
    for name, new in processes.items():
        writes |= find_writes(model, name, process_state(model, state, name), new)
    return writes


def iter_running_timers(model: Model, state: State, name: Name) -> Iterator[tuple[Location, int, int]]:
    """Yield each timer of a process that must fire by a deadline, with its elapsed and its remaining ticks."""
    process = process_state(model, state, name)
    for timer in list_timers(model, name.kind):
        if (clock := timer.clock) is not None and (elapsed := timer.count_ticks(process)) >= 0:
            yield Location(name, clock.timer), elapsed, clock.longest - elapsed
