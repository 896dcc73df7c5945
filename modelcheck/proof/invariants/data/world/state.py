"""Evaluate the expressions of a spec in a state that consists of literals."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from enum import Enum
from functools import reduce
from itertools import zip_longest
from typing import NamedTuple, assert_never

from oneleader.modelcheck.proof.invariants.data.world.domain import ARMED, UP, Domain
from oneleader.modelcheck.proof.invariants.data.world.gates import FALSE, TRUE, Bits, Number
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import iter_subexpressions, list_bound_locals
from oneleader.spec.types import kind_of

SELF = "self"
_LABELS = ("value", "variable", "comparison", "connective", "operator", "quantifier", "definition", "message", "timer")

type Locals = Mapping[int | str, Bits]
"""The value of each local by its identity, and that of `self`."""
type Row = tuple[tuple[Bits, ...], int]
"""The values of the variables of a quantifier, and the literal that it ranges over them."""
type Link = tuple[int, int | None]
"""The numbers of a sender and of a receiver. A message that is only ever broadcast has no receiver."""


class Slot(NamedTuple):
    """The messages of one type that have the same payload."""

    payload: tuple[Bits, ...]
    links: Mapping[Link, int]


class Shape(NamedTuple):
    """A number that expressions share if only their variables differ, and the identities of the free variables."""

    number: int
    free: tuple[int | str, ...]
    expression: ir.Expression
    """It is kept alive, so that no other expression gets its `id`."""


class Shapes:
    """The shapes of expressions. Hashing an expression would take as long as evaluating it."""

    def __init__(self) -> None:
        self.known: dict[int, Shape] = {}
        self._numbers: dict[tuple[object, ...], int] = {}

    def describe(self, expression: ir.Expression) -> Shape:
        if (known := self.known.get(id(expression))) is not None:
            return known
        key: tuple[object, ...] = (expression.type,)
        free: tuple[int | str, ...] = (expression.identity if isinstance(expression, ir.Local) else SELF,)
        if not isinstance(expression, ir.Local | ir.Self):
            bound = [local.identity for local in list_bound_locals(expression)]
            parts = list(map(self.describe, iter_subexpressions(expression)))
            free = tuple(dict.fromkeys(item for part in parts for item in part.free if item not in bound))
            places = (*free, *bound)
            labels = (
                value for name in _LABELS if isinstance(value := getattr(expression, name, None), str | int | Enum)
            )
            key += (type(expression), *labels, *((part.number, *map(places.index, part.free)) for part in parts))
        shape = Shape(self._numbers.setdefault(key, len(self._numbers)), free, expression)
        self.known[id(expression)] = shape
        return shape


class State:
    """A state of a cluster.

    Attributes:
        cells: For each process type, the variables, timers and flags of each process.
        slots: The messages of each type that the state holds.
        led: For each process that can lead, whether it has led with each token.
        next: The state that `next` reads.
    """

    def __init__(
        self,
        domain: Domain,
        shapes: Shapes,
        cells: Mapping[str, Sequence[Mapping[str, Bits]]],
        slots: Mapping[str, Sequence[Slot]],
        led: Sequence[tuple[int, ...]],
    ) -> None:
        self.domain = domain
        self.shapes = shapes
        self.cells = cells
        self.slots = slots
        self.led = led
        self.next: State | None = None
        self._values: dict[tuple[object, ...], Bits] = {}

    def with_process(self, kind: str, number: int, own: Mapping[str, Bits]) -> State:
        rows = [own if at == number else row for at, row in enumerate(self.cells[kind])]
        return State(self.domain, self.shapes, {**self.cells, kind: rows}, self.slots, self.led)

    def with_network(self, slots: Mapping[str, Sequence[Slot]], led: Sequence[tuple[int, ...]]) -> State:
        return State(self.domain, self.shapes, self.cells, slots, led)

    def evaluate(self, expression: ir.Expression, bound: Locals) -> Bits:
        """Return the value of an expression. Raises UnprovableError."""
        shape = self.shapes.known.get(id(expression)) or self.shapes.describe(expression)
        key = (shape.number, *map(bound.get, shape.free))
        value = self._values.get(key)
        if value is None:
            value = self._compute(expression, bound)
            self._values[key] = value
        return value

    def leads(self, number: int) -> int:
        leader = self.domain.leader
        holds = self.evaluate(leader.condition, {SELF: self.domain.processes[leader.kind][number]})
        return self.domain.circuit.both(self.cells[leader.kind][number].get(UP, TRUE), holds)

    def read_token(self, number: int) -> Number:
        leader = self.domain.leader
        token: Number = self.evaluate(leader.token, {SELF: self.domain.processes[leader.kind][number]})
        return token

    def list_tokens(self, number: int) -> list[int]:
        """Return for each token the literal that a process now leads with it."""
        circuit = self.domain.circuit
        tests = (circuit.equal(self.read_token(number), Number(token)) for token in range(self.domain.numbers))
        return [circuit.both(self.leads(number), test) for test in tests]

    def iter_leaders(self) -> Iterator[Row]:
        for process, bits in zip(self.domain.processes[self.domain.leader.kind], self.led, strict=True):
            yield from (((process, Number(token)), bit) for token, bit in enumerate(bits))

    def iter_messages(self, name: str, *, names_receivers: bool) -> Iterator[Row]:
        """Yield the sender, the receiver and the fields of each message. A broadcast may have `none` as receiver."""
        message = self.domain.protocol.message(name)
        processes = self.domain.processes
        if name not in self.slots:
            raise UnprovableError(f"a property about `{name}`, which has no place in the order of terms")
        for payload, links in self.slots[name]:
            for (source, target), bit in links.items():
                sender = processes[message.sender][source]
                receivers: list[Bits] = [()] if target is None else [processes[message.receiver][target]]
                if target is None and names_receivers:
                    receivers = [item for item in processes[message.receiver] if item is not sender]
                yield from (((sender, receiver, *payload), bit) for receiver in receivers if bit != FALSE)

    def _compute(self, expression: ir.Expression, bound: Locals) -> Bits:
        domain = self.domain
        circuit = domain.circuit
        evaluate = self.evaluate
        match expression:
            case ir.Local():
                return bound[expression.identity]
            case ir.Read():
                return self._read(expression.process, expression.variable, bound)
            case ir.Compare():
                return self._compare(expression, bound)
            case ir.Logical(connective, left, right):
                if connective is ir.Connective.AND:
                    return circuit.both(evaluate(left, bound), evaluate(right, bound))
                join = circuit.either if connective is ir.Connective.OR else circuit.implies
                return join(evaluate(left, bound), evaluate(right, bound))
            case ir.Not(operand):
                return evaluate(operand, bound) ^ 1
            case ir.Constant(value, type_):
                return domain.encode_constant(value, type_)
            case ir.Self():
                return bound[SELF]
            case ir.Entry(entries, key):
                return self._select(evaluate(key, bound), evaluate(entries, bound).__getitem__)
            case ir.Conditional(condition, yes, no):
                return circuit.choose(evaluate(condition, bound), evaluate(yes, bound), evaluate(no, bound))
            case ir.Arithmetic(operator, left, right):
                return self._get_operation(operator)(evaluate(left, bound), evaluate(right, bound))
            case ir.OneOf(value, alternatives):
                return circuit.any(
                    circuit.equal(evaluate(value, bound), evaluate(item, bound)) for item in alternatives
                )
            case ir.Member(element, members):
                return circuit.any(map(circuit.both, evaluate(element, bound), evaluate(members, bound)))
            case ir.Subset(left, right):
                return circuit.all(self._pair_up(circuit.implies, left, right, bound))
            case ir.SetOf(elements):
                singletons = (evaluate(element, bound) for element in elements)
                return tuple(map(circuit.any, zip_longest(*singletons, fillvalue=FALSE)))
            case ir.Everyone(type_):
                return (TRUE,) * domain.sizes[type_.of.kind]
            case ir.SetOperation(operator, left, right):
                if operator is ir.SetOperator.DIFFERENCE:
                    return tuple(bit ^ 1 for bit in self._pair_up(circuit.implies, left, right, bound))
                return self._pair_up(
                    circuit.either if operator is ir.SetOperator.UNION else circuit.both, left, right, bound
                )
            case ir.Size(members):
                ones = (Number(bit) if bit <= TRUE else Number(0, (bit,)) for bit in evaluate(members, bound))
                return reduce(circuit.add, ones, Number(0))
            case ir.Comprehension(variable, members, condition):
                return tuple(
                    circuit.both(bit, evaluate(condition, {**bound, variable.identity: member}))
                    for (member,), bit in self._iter_members(variable, members, bound)
                )
            case ir.Quantification(quantifier, variable, members, body):
                return self._quantify(
                    quantifier, (variable,), self._iter_members(variable, members, bound), body, bound
                )
            case ir.LeaderQuantification(quantifier, process, token, body):
                return self._quantify(quantifier, (process, token), self.iter_leaders(), body, bound)
            case ir.MessageQuantification(quantifier, message, parameters, sender, receiver, body, None):
                rows = self.iter_messages(message, names_receivers=True)
                return self._quantify(quantifier, (sender, receiver, *parameters), rows, body, bound)
            case ir.Apply(name, process, arguments):
                definition = domain.definitions[name]
                pairs = zip(definition.parameters, arguments, strict=True)
                inner: dict[int | str, Bits] = {local.identity: evaluate(item, bound) for local, item in pairs}
                return evaluate(definition.body, inner if process is None else inner | {SELF: evaluate(process, bound)})
            case ir.IsArmed(process, timer):
                return self._read(process, ARMED + timer, bound)
            case ir.IsUp(process):
                return self._read(process, UP, bound)
            case ir.Next(operand):
                assert self.next is not None
                return self.next.evaluate(operand, bound)
            case ir.MessageQuantification() | ir.Neighbour() | ir.ElapsedTicks() | ir.IsPaused():
                raise UnprovableError("rings, time or a property about two messages on one link", expression.span)
            case _:
                assert_never(expression)

    def _select(self, process: Sequence[int], get: Callable[[int], Bits]) -> Bits:
        if TRUE in process:
            return get(process.index(TRUE))
        choose = self.domain.circuit.choose
        return reduce(lambda other, at: choose(process[at], get(at), other), range(len(process)), get(0))

    def _read(self, process: ir.Expression, name: str, bound: Locals) -> Bits:
        rows = self.cells[kind_of(process.type)]
        return self._select(self.evaluate(process, bound), lambda at: rows[at].get(name, TRUE))

    def _compare(self, test: ir.Compare, bound: Locals) -> int:
        circuit = self.domain.circuit
        left = self.evaluate(test.left, bound)
        right = self.evaluate(test.right, bound)
        match test.comparison:
            case ir.Comparison.EQUAL | ir.Comparison.DIFFERENT:
                return circuit.equal(left, right) ^ (test.comparison is ir.Comparison.DIFFERENT)
            case ir.Comparison.LESS | ir.Comparison.GREATER_EQUAL:
                return circuit.less(left, right) ^ (test.comparison is ir.Comparison.GREATER_EQUAL)
            case ir.Comparison.GREATER | ir.Comparison.LESS_EQUAL:
                return circuit.less(right, left) ^ (test.comparison is ir.Comparison.LESS_EQUAL)
            case _:
                assert_never(test.comparison)

    def _get_operation(self, operator: ir.Operator) -> Callable[[Number, Number], Number]:
        circuit = self.domain.circuit
        match operator:
            case ir.Operator.PLUS:
                return circuit.add
            case ir.Operator.MINUS:
                return circuit.subtract
            case ir.Operator.TIMES:
                return circuit.multiply
            case ir.Operator.MINIMUM:
                return circuit.minimum
            case ir.Operator.MAXIMUM:
                return circuit.maximum
            case _:
                assert_never(operator)

    def _pair_up(
        self, join: Callable[[int, int], int], left: ir.Expression, right: ir.Expression, bound: Locals
    ) -> tuple[int, ...]:
        pairs = zip_longest(self.evaluate(left, bound), self.evaluate(right, bound), fillvalue=FALSE)
        return tuple([join(one, other) for one, other in pairs])

    def _iter_members(self, variable: ir.Local, members: ir.Expression, bound: Locals) -> Iterator[Row]:
        everyone = self.domain.processes[kind_of(variable.type)]
        return zip(zip(everyone), self.evaluate(members, bound), strict=False)

    def _quantify(
        self,
        quantifier: ir.Quantifier,
        variables: Sequence[ir.Local],
        rows: Iterable[Row],
        body: ir.Expression,
        bound: Locals,
    ) -> int:
        circuit = self.domain.circuit
        flip = quantifier is ir.Quantifier.FORALL
        names = [local.identity for local in variables]
        cases = (
            circuit.both(bit, self.evaluate(body, {**bound, **dict(zip(names, values, strict=True))}) ^ flip)
            for values, bit in rows
            if bit != FALSE
        )
        return circuit.any(cases) ^ flip
