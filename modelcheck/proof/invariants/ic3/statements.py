"""Execute handlers symbolically, and collect their effects with the conditions under which they happen."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple, assert_never

from oneleader.modelcheck.proof.invariants.ic3.atoms import ARMED_PREFIX
from oneleader.modelcheck.proof.invariants.ic3.domains import FIRST_FIELD, Domain, Place
from oneleader.modelcheck.proof.invariants.ic3.expressions import Scope, Variables, decide, evaluate, iter_bindings
from oneleader.modelcheck.proof.invariants.ic3.gates import FALSE, TRUE
from oneleader.modelcheck.proof.invariants.ic3.values import Symbolic, make_known
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec import protocol as ir
from oneleader.spec import types


class RowChange(NamedTuple):
    """Rows that are added to a table or taken from it. The column of a broadcast's receiver holds a set."""

    table: str
    condition: int
    columns: Sequence[Symbolic]


@dataclass
class Effects:
    """The effects of all events of which at most one happens, at the process `me` of type `kind`.

    Attributes:
        writes: The assignments to each variable and key, in order, with their conditions.
        errors: The conditions of the runtime errors.
        obstacles: The conditions under which the event cannot happen.
        handled: The condition under which each handler runs, by its coverage point.
    """

    kind: str
    me: Symbolic
    writes: dict[tuple[str, Name | None], list[tuple[int, Symbolic]]] = field(default_factory=dict)
    sent: list[RowChange] = field(default_factory=list)
    taken: list[RowChange] = field(default_factory=list)
    errors: list[int] = field(default_factory=list)
    obstacles: list[int] = field(default_factory=list)
    handled: dict[int, int] = field(default_factory=dict)


class Execution:
    """One event, which happens if `active` holds and which starts with the variables in `scope.own`."""

    def __init__(self, scope: Scope, places: Mapping[Place, Domain], effects: Effects, active: int) -> None:
        self._own: Variables = dict(scope.own or {})
        self._scope = replace(scope, own=self._own)
        self._algebra, self._gates = scope.algebra, scope.algebra.gates
        self._places, self._effects, self._active = places, effects, active

    def require(self, condition: int) -> None:
        self._effects.obstacles.append(self._gates.conjoin(self._active, -condition))

    def write(self, variable: str, key: Name | None, value: Symbolic, path: int = TRUE) -> None:
        """Assign to a variable if the condition `path` holds."""
        value = self._fit(value, (self._effects.kind, variable), path)
        self._own[variable, key] = self._algebra.select(path, value, self._own[variable, key])
        self._effects.writes.setdefault((variable, key), []).append((self._gates.conjoin(self._active, path), value))

    def dispatch(self, handlers: Sequence[ir.Handler], arguments: Sequence[Symbolic] = ()) -> None:
        """Run the first handler whose guard holds. The arguments of a message start with its sender."""
        remaining = self._active
        for handler in handlers:
            scope = self._scope.bind(dict(zip(list_event_locals(handler.event), arguments, strict=True)))
            guard = TRUE if handler.guard is None else decide(handler.guard, scope)
            runs = self._effects.handled[handler.point] = self._gates.conjoin(remaining, guard)
            body = Execution(scope, self._places, self._effects, runs)
            body._run(handler.body, body._scope, TRUE)
            remaining = self._gates.conjoin(remaining, -guard)

    def _run(self, body: Sequence[ir.Statement], scope: Scope, path: int) -> None:
        for statement in body if path != FALSE else ():
            match statement:
                case ir.Assign():
                    self._assign(statement, scope, path)
                case ir.If():
                    self._branch(statement, scope, path)
                case ir.Send() | ir.Broadcast():
                    self._send(statement, scope, path)
                case ir.Reset():
                    if statement.since is not None:
                        self._fail(path, self._own[ARMED_PREFIX + statement.since, None].get(False))
                    self.write(ARMED_PREFIX + statement.timer, None, make_known(True), path)
                case ir.Stop():
                    self.write(ARMED_PREFIX + statement.timer, None, make_known(False), path)
                case ir.Let():
                    scope = scope.bind({statement.local: evaluate(statement.value, scope)})
                case ir.For():
                    for exists, inner in iter_bindings(statement, scope):
                        self._run(statement.body, inner, self._gates.conjoin(path, exists))
                case ir.Call():
                    self._call(statement, scope, path)
                case ir.Assert():
                    self._fail(path, -decide(statement.condition, scope))
                case ir.Unreachable():
                    self._fail(path, TRUE)
                case ir.Choose():
                    chosen = self._algebra.choose(scope.domains.processes[types.kind_of(statement.local.type)])
                    self.require(self._algebra.overlap(chosen, evaluate(statement.domain, scope)))
                    scope = scope.bind({statement.local: chosen})
                case ir.Pass() | ir.Wait():
                    pass
                case _:
                    assert_never(statement)

    def _assign(self, statement: ir.Assign, scope: Scope, path: int) -> None:
        value = evaluate(statement.value, scope)
        index = None if statement.key is None else evaluate(statement.key, scope)
        for key in [key for variable, key in self._own if variable == statement.variable]:
            chosen = self._gates.conjoin(path, TRUE if index is None else index.get(key))
            self.write(statement.variable, key, value if key is None else value.entries.get(key, value), chosen)

    def _branch(self, statement: ir.If, scope: Scope, path: int) -> None:
        tests = [TRUE if arm.condition is None else decide(arm.condition, scope) for arm in statement.arms]
        for arm, test in zip(statement.arms, tests, strict=True):
            self._run(arm.body, scope, self._gates.conjoin(path, test))
            path = self._gates.conjoin(path, -test)

    def _call(self, statement: ir.Call, scope: Scope, path: int) -> None:
        procedure = scope.domains.protocol.procedure(statement.procedure)
        values = dict(zip(procedure.parameters, (evaluate(item, scope) for item in statement.arguments), strict=True))
        for parameter, value in values.items():
            for part in (value, *value.entries.values()):
                self._fail(path, self._algebra.exceed(part, parameter.type))
        self._run(procedure.body, scope.bind(values), path)

    def _send(self, statement: ir.Send | ir.Broadcast, scope: Scope, path: int) -> None:
        me, table = self._effects.me, statement.message
        if isinstance(statement, ir.Send):
            receiver = evaluate(statement.receiver, scope)
        else:
            receiver = Symbolic({name: -me.get(name) for name in self._places[table, 1].cells})
        path = self._gates.conjoin(path, -receiver.get(None))
        numbered = enumerate(statement.arguments, FIRST_FIELD)
        values = [self._fit(evaluate(argument, scope), (table, column), path) for column, argument in numbered]
        self._effects.sent.append(RowChange(table, self._gates.conjoin(self._active, path), (me, receiver, *values)))

    def _fit(self, value: Symbolic, place: Place, path: int) -> Symbolic:
        self._fail(path, self._algebra.exceed(value, self._places[place].type))
        return self._algebra.fit(value, self._places[place])

    def _fail(self, path: int, condition: int) -> None:
        self._effects.errors.append(self._gates.conjoin(self._active, path, condition))


def list_event_locals(event: ir.Event) -> tuple[ir.Local, ...]:
    match event:
        case ir.OnMessage():
            return event.sender, *event.parameters
        case ir.OnInput():
            return event.parameters
        case ir.OnStart() | ir.OnTimeout() | ir.OnAction():
            return ()
        case _:
            assert_never(event)
