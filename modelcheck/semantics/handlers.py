"""Run the handlers of one process: the part of the reference semantics that needs no global state.

`modelcheck.semantics.reference` builds the transition relation from these local effects.
"""

from collections.abc import Callable
from typing import NamedTuple, assert_never

from oneleader.modelcheck.semantics.evaluate import Scope, evaluate, make_reader
from oneleader.modelcheck.semantics.model import (
    Failure,
    Model,
    Name,
    Packet,
    ProcessState,
    State,
)
from oneleader.spec import protocol as ir
from oneleader.spec.source import Span
from oneleader.spec.types import (
    MapType,
    Type,
    Value,
    in_range,
)

UNREACHABLE_REACHED = "an `unreachable` statement was reached"


class StepError(Exception):
    """A runtime error during a step. It is caught and reported as a `Failure`."""

    def __init__(self, reason: str, span: Span) -> None:
        super().__init__(reason)
        self.failure = Failure(reason, span)


class HandlerExecution:
    """The mutable state of one handler execution: the process's variables, and the effects so far.

    `quorum` can read the constants of other processes. They come from `cluster`, in which a reduction may have renamed
    the processes, or from the model if there is no such state.
    """

    def __init__(self, model: Model, me: Name, state: ProcessState, cluster: State | None = None) -> None:
        self.model = model
        self.me = me
        self.kind = model.kinds[me.kind]
        self.values = list(state.values)
        self.armed = list(state.armed)
        self.locals: dict[int, Value] = {}
        self.sent: list[Packet] = []
        self.taken: set[int] = set()
        self.resets: set[str] = set()
        self.scope = Scope(model, _make_local_reader(model, me, self.values, cluster), me, self.locals)

    def result(self) -> ProcessState:
        return ProcessState(tuple(self.values), tuple(self.armed), True)


def _make_local_reader(
    model: Model, me: Name, values: list[Value], cluster: State | None
) -> Callable[[Name, str], Value]:
    """Return a function that reads the current variables of a running process.

    A bound method of `HandlerExecution` would form a reference cycle and leave every `HandlerExecution` to the garbage
    collector.
    """
    index = model.variable_index

    def read(process: Name, variable: str) -> Value:
        if process == me:
            return values[index[process.kind, variable]]
        assert model.kinds[process.kind].variable(variable).given, "a handler reads only constants of other processes"
        if cluster is None:
            return model.given_to(process.kind, process.number, variable)
        return make_reader(model, cluster)(process, variable)

    return read


def execute(statements: tuple[ir.Statement, ...], run: HandlerExecution, point: int) -> None:
    """Execute statements that belong to the coverage point `point`."""
    for statement in statements:
        match statement:
            case ir.If():
                for arm in statement.arms:
                    if arm.condition is None or evaluate(arm.condition, run.scope):
                        # Entering an arm also covers the block that contains the `if`.
                        run.taken |= {point, arm.point}
                        execute(arm.body, run, arm.point)
                        break
                continue
            case ir.Assign():
                _assign(statement, run)
            case ir.Send():
                receiver = evaluate(statement.receiver, run.scope)
                if receiver is not None:
                    _send(statement.message, receiver, statement.arguments, run)
            case ir.Broadcast():
                kind = run.model.messages[statement.message].receiver
                for receiver in run.model.names[run.model.kind_index[kind]]:
                    if receiver != run.me:
                        _send(statement.message, receiver.number, statement.arguments, run)
            case ir.Reset():
                if statement.since is not None and not run.armed[run.model.timer_index[run.me.kind, statement.since]]:
                    raise StepError(f"{statement.since} is not armed", statement.span)
                run.armed[run.model.timer_index[run.me.kind, statement.timer]] = True
                run.resets.add(statement.timer)
            case ir.Stop():
                run.armed[run.model.timer_index[run.me.kind, statement.timer]] = False
            case ir.Let():
                run.locals[statement.local.identity] = evaluate(statement.value, run.scope)
                continue
            case ir.For():
                for element in sorted(evaluate(statement.domain, run.scope)):
                    run.locals[statement.variable.identity] = element
                    execute(statement.body, run, point)
                continue
            case ir.Call():
                procedure = run.model.procedures[statement.procedure]
                arguments = [evaluate(argument, run.scope) for argument in statement.arguments]
                for parameter, argument in zip(procedure.parameters, arguments, strict=True):
                    if not in_range(argument, parameter.type):
                        raise StepError(
                            f"{parameter.name} = {argument} is outside the range of {parameter.type}", statement.span
                        )
                    run.locals[parameter.identity] = argument
                execute(procedure.body, run, point)
                continue
            case ir.Pass():
                pass
            case ir.Assert():
                if not evaluate(statement.condition, run.scope):
                    raise StepError(statement.says, statement.span)
            case ir.Unreachable():
                raise StepError(UNREACHABLE_REACHED, statement.span)
            case ir.Wait():
                raise TypeError("what waits is no step")
            case ir.Choose():
                continue  # The choice is part of the step and is already bound.
            case _:
                assert_never(statement)
        run.taken.add(point)


def _assign(statement: ir.Assign, run: HandlerExecution) -> None:
    index = run.model.variable_index[run.me.kind, statement.variable]
    variable = run.kind.variables[index]
    value = evaluate(statement.value, run.scope)
    stored: Type = variable.type
    if isinstance(stored, MapType) and not (statement.key is None and isinstance(statement.value.type, MapType)):
        stored = stored.value
    if not in_range(value, stored):
        raise StepError(f"{variable.name} = {value} is outside the range of {stored}", statement.span)
    if isinstance(variable.type, MapType) and stored != variable.type:
        if statement.key is None:
            value = (value,) * run.model.size(variable.type.key.kind)
        else:
            key = evaluate(statement.key, run.scope)
            entries = run.values[index]
            if variable.arms is not None and value:
                run.resets.add(f"{variable.arms}[{Name(variable.type.key.kind, key)}]")
            value = (*entries[:key], value, *entries[key + 1 :])
    run.values[index] = value


def _send(message: str, receiver: int, arguments: tuple[ir.Expression, ...], run: HandlerExecution) -> None:
    declared = run.model.messages[message]
    values = tuple(evaluate(argument, run.scope) for argument in arguments)
    for value, (name, of) in zip(values, declared.parameters, strict=True):
        if not in_range(value, of):
            raise StepError(f"{message}'s {name} = {value} is outside the range of {of}", declared.span)
    run.sent.append(Packet(message, run.me, Name(declared.receiver, receiver), values))


type Candidate = tuple[ir.Handler, dict[int, Value]]
"""A handler of an event, with the event's arguments keyed by the identity of the locals that they bind."""


def match_handlers(model: Model, name: Name, event: ir.Event, arguments: tuple[Value, ...] = ()) -> list[Candidate]:
    """Return the candidate handlers of a start, timeout, action or input."""
    parameters = event.parameters if isinstance(event, ir.OnInput) else ()
    bound = {parameter.identity: argument for parameter, argument in zip(parameters, arguments, strict=True)}
    return [(handler, bound) for handler in model.handlers.get((name.kind, event), ())]


def match_receivers(model: Model, packet: Packet) -> list[Candidate]:
    candidates: list[Candidate] = []
    for handler, event in model.receivers[packet.message]:
        bound = {p.identity: a for p, a in zip(event.parameters, packet.arguments, strict=True)}
        candidates.append((handler, {**bound, event.sender.identity: packet.sender.number}))
    return candidates


class EventEffect(NamedTuple):
    """The effect of an event on the process that handles it. `process` is None if the step fails."""

    process: ProcessState | None
    sent: tuple[Packet, ...]
    taken: frozenset[int]
    failure: Failure | None = None
    resets: frozenset[str] = frozenset()
    """The labels of the timers that were reset, even if they were armed already or have been cancelled since."""


def run_handlers(
    model: Model, name: Name, process: ProcessState, candidates: list[Candidate], cluster: State | None = None
) -> EventEffect:
    """Run the first candidate whose guard holds. The process is unchanged if there is none."""
    for handler, arguments in candidates:
        run = HandlerExecution(model, name, process, cluster)
        run.locals.update(arguments)
        try:
            if handler.guard is None or evaluate(handler.guard, run.scope):
                if handler.waits:
                    return EventEffect(process, (), frozenset())
                execute(handler.body, run, handler.point)
                return EventEffect(run.result(), tuple(run.sent), frozenset(run.taken), resets=frozenset(run.resets))
        except StepError as failed:
            return EventEffect(None, tuple(run.sent), frozenset(run.taken), failed.failure)
    return EventEffect(process, (), frozenset())


def on_start(model: Model, name: Name, process: ProcessState) -> EventEffect:
    """Run `on start`, the first step of a process after it is created or restarted."""
    return run_handlers(model, name, process, match_handlers(model, name, ir.OnStart()))


def on_packet(model: Model, process: ProcessState, packet: Packet) -> EventEffect:
    """Deliver a packet to its receiver."""
    return run_handlers(model, packet.receiver, process, match_receivers(model, packet))


def on_timeout(
    model: Model, name: Name, process: ProcessState, timer: str, index: tuple[Name, ...] = ()
) -> EventEffect | None:
    """Disarm a timer, or its element for `index`, and run its handler. Return None if that is not armed."""
    position = model.timer_index[name.kind, timer]
    if not process.armed[position]:
        return None
    disarmed = (*process.armed[:position], False, *process.armed[position + 1 :])
    candidates = match_handlers(model, name, ir.OnTimeout(timer))
    if model.kinds[name.kind].timers[position].index is not None:
        ((handler, _),), (key,) = candidates, index
        (choice,) = handler.choices
        if key.number not in evaluate(choice.domain, HandlerExecution(model, name, process).scope):
            return None
        candidates = [(handler, {choice.local.identity: key.number})]
    return run_handlers(model, name, process._replace(armed=disarmed), candidates)


def on_request(
    model: Model, name: Name, process: ProcessState, event: ir.OnAction | ir.OnInput, arguments: tuple[Value, ...]
) -> EventEffect:
    """Run the handler of an action or an input."""
    return run_handlers(model, name, process, match_handlers(model, name, event, arguments))
