"""Evaluate expressions in a symbolic state."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, assert_never

from oneleader.modelcheck.proof.invariants.ic3.atoms import ARMED_PREFIX, LED, UP, Slot
from oneleader.modelcheck.proof.invariants.ic3.domains import Domains
from oneleader.modelcheck.proof.invariants.ic3.gates import FALSE, TRUE
from oneleader.modelcheck.proof.invariants.ic3.intervals import make_exact
from oneleader.modelcheck.proof.invariants.ic3.values import Algebra, Symbolic, make_boolean, make_known
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.semantics.evaluate import compare
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.typechecking.order import compare_pairs, decode_pair

Row = tuple[Any, ...]
type Variables = dict[tuple[str, Name | None], Symbolic]
"""The values of one process, by variable and key."""
Binder = ir.Quantification | ir.MessageQuantification | ir.LeaderQuantification


@dataclass
class SymbolicState:
    """The value of each slot, and for each table the conditions that it has a row at least once and at least twice."""

    slots: dict[Slot, Symbolic] = field(default_factory=dict)
    rows: dict[str, dict[Row, int]] = field(default_factory=dict)
    doubles: dict[str, dict[Row, int]] = field(default_factory=dict)


@dataclass(frozen=True)
class Scope:
    """What an expression can read. In a handler, `own` holds the current variables of the process `me`."""

    algebra: Algebra
    domains: Domains
    state: SymbolicState
    after: SymbolicState | None = None
    me: Symbolic | None = None
    own: Variables | None = None
    locals: Mapping[int, Symbolic] = field(default_factory=dict)

    def bind(self, values: Mapping[ir.Local, Symbolic]) -> Scope:
        return replace(self, locals={**self.locals, **{local.identity: value for local, value in values.items()}})

    def read(self, process: Symbolic, variable: str, key: Name | None = None) -> Symbolic:
        if self.own is not None and process is self.me:
            return self.own[variable, key]
        return self.algebra.look_up(process, lambda name: self.state.slots[Slot(name, variable, key)])


def decide(condition: ir.Expression, scope: Scope, default: int = 0) -> int:
    """Return the literal of a condition. Raises UnprovableError.

    If `default` is TRUE or FALSE, undecided comparisons favour that result, which saves their free variables.
    """
    gates = scope.algebra.gates
    if isinstance(condition, ir.Not):
        return -decide(condition.operand, scope, -default)
    if isinstance(condition, ir.Logical):
        sign, left_sign = _express_as_conjunction(condition.connective)
        left = left_sign * decide(condition.left, scope, default * sign * left_sign)
        return sign * (FALSE if left == FALSE else gates.conjoin(left, sign * decide(condition.right, scope, default)))
    if isinstance(condition, Binder):
        sign = 1 if condition.quantifier is ir.Quantifier.EXISTS else -1
        bindings = iter_bindings(condition, scope)
        found = (gates.conjoin(exists, sign * decide(condition.body, inner, default)) for exists, inner in bindings)
        return sign * gates.disjoin(*found)
    if isinstance(condition, ir.Compare):
        return _decide_comparison(condition, scope, default)
    return evaluate(condition, scope).get(True)


def _express_as_conjunction(connective: ir.Connective) -> tuple[int, int]:
    """Return the sign of both the result and the right operand, and the sign of the left operand."""
    match connective:
        case ir.Connective.AND:
            return 1, 1
        case ir.Connective.OR:
            return -1, -1
        case ir.Connective.IMPLIES:
            return -1, 1
        case _:
            assert_never(connective)


def _decide_comparison(test: ir.Compare, scope: Scope, default: int) -> int:
    if (first := decode_pair(test.left)) and (second := decode_pair(test.right)):
        return decide(compare_pairs(test.comparison, first, second), scope, default)
    algebra, left, right = scope.algebra, evaluate(test.left, scope), evaluate(test.right, scope)
    accepted = [sign for sign in (-1, 0, 1) if compare(test.comparison, sign, 0)]
    if default and types.is_number(test.left.type):
        combine = any if default == TRUE else all
        options = algebra.iter_signs(left, right)
        return algebra.gates.disjoin(*(holds for signs, holds in options if combine(s in accepted for s in signs)))
    if test.comparison in (ir.Comparison.EQUAL, ir.Comparison.DIFFERENT):
        return algebra.equate(left, right, test.left.type) * (1 if 0 in accepted else -1)
    return algebra.gates.disjoin(*map(algebra.compare(left, right).get, accepted))


def list_row_locals(binder: ir.MessageQuantification | ir.LeaderQuantification) -> tuple[str, tuple[ir.Local, ...]]:
    """Return the table over which a quantifier ranges, and its variable for each column."""
    if isinstance(binder, ir.LeaderQuantification):
        return LED, (binder.process, binder.token)
    if binder.later is not None:
        raise UnprovableError("a property about two messages on one link", binder.span)
    return binder.message, (binder.sender, binder.receiver, *binder.parameters)


def iter_bindings(binder: Binder | ir.Comprehension | ir.For, scope: Scope) -> Iterator[tuple[int, Scope]]:
    """Yield each choice of the bound variables, with the condition that it exists."""
    scope.algebra.gates.run.check()
    if isinstance(binder, ir.MessageQuantification | ir.LeaderQuantification):
        table, variables = list_row_locals(binder)
        for row, exists in scope.state.rows[table].items():
            yield exists, scope.bind(dict(zip(variables, map(make_known, row), strict=True)))
    else:
        for name, exists in evaluate(binder.domain, scope).cases.items():
            yield exists, scope.bind({binder.variable: make_known(name)})


def evaluate(expression: ir.Expression, scope: Scope) -> Symbolic:
    """Return the value of an expression. Raises UnprovableError."""
    algebra, gates, value_of = scope.algebra, scope.algebra.gates, partial(evaluate, scope=scope)
    match expression:
        case ir.Constant():
            return algebra.make_constant(expression.value)
        case ir.Local():
            return scope.locals[expression.identity]
        case ir.Self():
            assert scope.me is not None
            return scope.me
        case ir.Read():
            return _read_variable(expression, scope)
        case ir.Entry():
            entries = value_of(expression.map).entries
            return algebra.look_up(value_of(expression.key), entries.__getitem__)
        case (
            ir.Not()
            | ir.Logical()
            | ir.Compare()
            | ir.Quantification()
            | ir.MessageQuantification()
            | ir.LeaderQuantification()
        ):
            return make_boolean(decide(expression, scope))
        case ir.Arithmetic():
            return algebra.calculate(expression.operator, value_of(expression.left), value_of(expression.right))
        case ir.OneOf():
            tests = (ir.Compare(ir.Comparison.EQUAL, expression.value, item) for item in expression.alternatives)
            return make_boolean(gates.disjoin(*(decide(test, scope) for test in tests)))
        case ir.Member():
            return make_boolean(algebra.overlap(value_of(expression.element), value_of(expression.set)))
        case ir.Subset():
            rest = _combine_sets(ir.SetOperator.DIFFERENCE, expression, scope)
            return make_boolean(-gates.disjoin(*rest.cases.values()))
        case ir.SetOf():
            cases = (case for element in expression.elements for case in value_of(element).cases.items())
            return algebra.gather(case for case in cases if case[0] is not None)
        case ir.Everyone():
            return make_known(frozenset(scope.domains.processes[expression.type.of.kind]))
        case ir.Comprehension():
            return algebra.gather(
                (name, gates.conjoin(exists, decide(expression.condition, inner)))
                for exists, inner in iter_bindings(expression, scope)
                for name in inner.locals[expression.variable.identity].cases
            )
        case ir.SetOperation():
            return _combine_sets(expression.operator, expression, scope)
        case ir.Size():
            return algebra.count(value_of(expression.set).cases.values())
        case ir.Conditional():
            return algebra.select(
                decide(expression.condition, scope), value_of(expression.yes), value_of(expression.no)
            )
        case ir.Neighbour():
            return algebra.look_up(value_of(expression.process), partial(_find_neighbour, expression.offset, scope))
        case ir.Apply():
            definition = scope.domains.protocol.definition(expression.definition)
            me = scope.me if expression.process is None else value_of(expression.process)
            inner = scope.bind(dict(zip(definition.parameters, map(value_of, expression.arguments), strict=True)))
            return evaluate(definition.body, inner if me is scope.me else replace(inner, me=me, own=None))
        case ir.IsArmed():
            return scope.read(value_of(expression.process), ARMED_PREFIX + expression.timer)
        case ir.IsUp():
            return scope.read(value_of(expression.process), UP)
        case ir.Next():
            assert scope.after is not None
            return evaluate(expression.operand, replace(scope, state=scope.after))
        case ir.ElapsedTicks() | ir.IsPaused():
            raise UnprovableError("clocks", expression.span)
        case _:
            assert_never(expression)


def _read_variable(read: ir.Read, scope: Scope) -> Symbolic:
    process = evaluate(read.process, scope)
    if not isinstance(read.type, types.MapType):
        return scope.read(process, read.variable)
    keys = scope.domains.processes[read.type.key.kind]
    return Symbolic({}, {key: scope.read(process, read.variable, key) for key in keys})


def _combine_sets(operator: ir.SetOperator, pair: ir.SetOperation | ir.Subset, scope: Scope) -> Symbolic:
    algebra, left, right = scope.algebra, evaluate(pair.left, scope), evaluate(pair.right, scope)
    match operator:
        case ir.SetOperator.UNION:
            return algebra.gather((*left.cases.items(), *right.cases.items()))
        case ir.SetOperator.DIFFERENCE:
            sign = -1
        case ir.SetOperator.INTERSECTION:
            sign = 1
        case _:
            assert_never(operator)
    return algebra.gather(
        (name, algebra.gates.conjoin(has, sign * right.get(name))) for name, has in left.cases.items()
    )


def _find_neighbour(offset: int, scope: Scope, process: Name) -> Symbolic:
    algebra, names = scope.algebra, scope.domains.processes[process.kind]
    ranks = {name: algebra.count(algebra.precedes[other, name] for other in names if other != name) for name in names}
    wanted = Symbolic({make_exact((rank.low + offset) % len(names)): c for rank, c in ranks[process].cases.items()})
    return algebra.gather((name, algebra.overlap(rank, wanted)) for name, rank in ranks.items())
