"""Define how a process reacts to an event."""

from collections.abc import Iterator, Mapping, Sequence
from enum import Enum
from typing import NamedTuple, assert_never

from oneleader.modelcheck.source_check.text.expressions import Evaluator, Scope
from oneleader.modelcheck.source_check.text.values import (
    Map,
    MeaninglessError,
    Message,
    Process,
    ProcessState,
    SpecRuntimeError,
    Value,
    World,
    name_timer,
)
from oneleader.spec import syntax


class NoEffect(Enum):
    """The ways in which an event can end without a new state."""

    FAILS = "a runtime error"
    WAITS = "the message waits"


class Reaction(NamedTuple):
    """One way in which a process can react. `handler` is None if no guard is true, which changes nothing."""

    handler: syntax.HandlerItem | None
    chosen: tuple[Process, ...]
    result: ProcessState | NoEffect
    sent: tuple[Message, ...] = ()


def list_bound_names(handler: syntax.HandlerItem) -> list[str]:
    """Return a handler's names for the arguments of its event."""
    names = [str(item if isinstance(item, syntax.Word) else item.name) for item in handler.parameters]
    return [*names, handler.sender.text] if handler.sender else names


def list_reactions(
    evaluator: Evaluator,
    handlers: Sequence[syntax.HandlerItem],
    me: Process,
    state: ProcessState,
    arguments: Sequence[Value],
    peers: Mapping[Process, ProcessState] | None = None,
) -> list[Reaction]:
    """Run the first handler of an event whose guard is true, once for each choice that it can make.

    `arguments` holds the arguments of an input, the fields and the sender of a message, or the index of a timer.
    `peers` is as in `World`.
    """
    for handler in handlers:
        scope = Scope(World({me: state}, peers=peers), me, dict(zip(list_bound_names(handler), arguments, strict=True)))
        try:
            if handler.guard is not None and not evaluator.test(handler.guard, scope):
                continue
        except SpecRuntimeError:
            return [Reaction(handler, (), NoEffect.FAILS)]
        return list(_iter_choices(evaluator, handler, me, (), scope))
    return [Reaction(None, (), state)]


def _iter_choices(
    evaluator: Evaluator, handler: syntax.HandlerItem, me: Process, chosen: tuple[Process, ...], scope: Scope
) -> Iterator[Reaction]:
    body = handler.body[len(chosen) :]
    try:
        if body and isinstance(choice := body[0], syntax.ChooseStatement):
            for process in sorted(evaluator.evaluate(choice.domain, scope)):
                inner = scope.bind({choice.name.text: process})
                yield from _iter_choices(evaluator, handler, me, (*chosen, process), inner)
        elif body and isinstance(body[0], syntax.WaitStatement):
            yield Reaction(handler, chosen, NoEffect.WAITS)
        else:
            execution = _Execution(evaluator, me, scope.get_state(me))
            execution.run(body, Scope(World({me: execution.state}, peers=scope.world.peers), me, scope.locals))
            yield Reaction(handler, chosen, execution.state, tuple(execution.sent))
    except SpecRuntimeError:
        yield Reaction(handler, chosen, NoEffect.FAILS)


class _Execution:
    """One run of a handler's body. It changes a copy of the process's state, and collects the messages."""

    def __init__(self, evaluator: Evaluator, me: Process, state: ProcessState) -> None:
        self._evaluator = evaluator
        self._cluster = evaluator.cluster
        self._me = me
        self.state = ProcessState(dict(state.variables), dict(state.timers))
        self.sent: list[Message] = []

    def run(self, block: Sequence[syntax.Statement], scope: Scope) -> None:
        """Execute a block. Raises SpecRuntimeError and MeaninglessError."""
        evaluate, test = self._evaluator.evaluate, self._evaluator.test
        for statement in block:
            match statement:
                case syntax.AssignStatement():
                    self._assign(statement, scope)
                case syntax.IfStatement(arms):
                    taken = (arm.body for arm in arms if arm.condition is None or test(arm.condition, scope))
                    self.run(next(taken, ()), scope)
                case syntax.SendStatement(message, arguments, receiver):
                    if (process := evaluate(receiver, scope)) is not None:
                        self._send(message.text, arguments, process, scope)
                case syntax.BroadcastStatement(message, arguments):
                    for process in self._cluster.processes[self._cluster.endpoints[message.text][1]]:
                        if process != self._me:
                            self._send(message.text, arguments, process, scope)
                case syntax.TimerStatement(verb, timer, _, since, key):
                    element = name_timer(timer.text, None if key is None else evaluate(key, scope))
                    if verb == "stop":
                        self.state.timers.pop(element, None)
                    elif since is not None and since.text not in self.state.timers:
                        raise SpecRuntimeError
                    else:
                        self.state.timers[element] = 0 if since is None else self.state.timers[since.text]
                case syntax.LetStatement(name, value):
                    scope = scope.bind({name.text: evaluate(value, scope)})
                case syntax.ForStatement(variable, domain, body):
                    # Any order must do. The reference semantics counts upwards, so a loop that depends on it differs.
                    for process in sorted(evaluate(domain, scope), reverse=True):
                        self.run(body, scope.bind({variable.text: process}))
                case syntax.CallStatement(name, arguments):
                    procedure = self._cluster.spec.procedures[name.text]
                    values = [evaluate(argument, scope) for argument in arguments]
                    self.run(
                        procedure.body, scope._replace(locals=self._evaluator.pass_values(values, procedure.parameters))
                    )
                case syntax.PassStatement():
                    pass
                case syntax.AssertStatement(condition):
                    if not test(condition, scope):
                        raise SpecRuntimeError
                case syntax.UnreachableStatement():
                    raise SpecRuntimeError
                case syntax.WaitStatement() | syntax.ChooseStatement() | syntax.WhileStatement():
                    raise MeaninglessError("a statement is not allowed where it stands")
                case _:
                    assert_never(statement)

    def _assign(self, statement: syntax.AssignStatement, scope: Scope) -> None:
        """Evaluate the key and the whole value, and only then change the variable."""
        spec, name = self._cluster.spec, statement.target.text
        types = {variable: member.type for variable, member in spec.variables[self._me.kind].items()}
        value = self._evaluator.evaluate(statement.value, scope)
        if statement.key is not None:
            entries = self._evaluator.read(self._me, name, scope)
            key = self._evaluator.evaluate(statement.key, scope)
            if key not in entries:
                raise MeaninglessError("it assigns a key that the map does not have")
            value = Map({**entries, key: value}.items(), entries.type)
        if name in types:
            self.state.variables[name] = self._cluster.fit(value, types[name])
        elif (part := spec.find_part(name, types)) is not None:
            whole, position = part
            value = self._cluster.fit(value, spec.list_parts(types[whole])[position][1])
            self.state.variables[whole] = spec.replace_part(self.state.variables[whole], position, value)
        else:
            raise MeaninglessError(f"a `{self._me.kind}` has no variable `{name}`")

    def _send(self, name: str, arguments: Sequence[syntax.Expression], receiver: Process, scope: Scope) -> None:
        values = [self._evaluator.evaluate(argument, scope) for argument in arguments]
        fields = self._evaluator.pass_values(values, self._cluster.spec.messages[name].parameters)
        self.sent.append(Message(name, self._me, receiver, tuple(fields.values())))
