"""Find the vote counters of a spec, and the places that change or test them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import (
    inline_definitions,
    iter_subexpressions,
    list_operands,
    list_statements,
    walk_expression,
    walk_with_callees,
)
from oneleader.spec.types import BOOL, IntType, NatType, kind_of


@immutable
class VoteCounter:
    """A `variable` of the process type `kind` that is compared with the number of processes of the type `voters`."""

    kind: str
    variable: str
    voters: str

    @property
    def name(self) -> str:
        return f"{self.kind}.{self.variable}"

    def is_read_by(self, node: object) -> bool:
        return isinstance(node, ir.Read) and (kind_of(node.process.type), node.variable) == (self.kind, self.variable)


def find_counters(protocol: Protocol) -> tuple[VoteCounter, ...]:
    """Return the variables that a handler or the leader condition compares with a number of processes."""
    expressions = [*_list_expressions(protocol), *([protocol.leader.condition] if protocol.leader else [])]
    tests = (test for item in expressions for test in walk_expression(inline_definitions(item, protocol)))
    return tuple(dict.fromkeys(filter(None, (_match_test(protocol, test) for test in tests))))


def _list_expressions(protocol: Protocol) -> list[ir.Expression]:
    guards = [handler.guard for handler in protocol.handlers if handler.guard is not None]
    return [*guards, *(item for routine in protocol.routines for item in _list_body_expressions(routine.body))]


def _list_body_expressions(body: tuple[ir.Statement, ...]) -> list[ir.Expression]:
    return [operand for statement in list_statements(body) for operand in list_operands(statement)]


def _match_test(protocol: Protocol, test: ir.Expression) -> VoteCounter | None:
    """Return the counter in a comparison that has no other operands than constants and one number of processes."""
    if not isinstance(test, ir.Compare | ir.OneOf):
        return None
    operands = {item for side in iter_subexpressions(test) for item in _iter_variable_operands(side)}
    reads = [item for item in operands if isinstance(item, ir.Read)]
    everyone = [item.set for item in operands if isinstance(item, ir.Size) and isinstance(item.set, ir.Everyone)]
    if (len(operands), len(reads), len(everyone)) != (2, 1, 1):
        return None
    kind = kind_of(reads[0].process.type)
    declared = protocol.kind(kind).variable(reads[0].variable)
    if declared.given or declared.part or not isinstance(declared.type, NatType | IntType):
        return None
    return VoteCounter(kind, declared.name, everyone[0].type.of.kind)


def _iter_variable_operands(number: ir.Expression) -> Iterator[ir.Expression]:
    if isinstance(number, ir.Arithmetic):
        yield from _iter_variable_operands(number.left)
        yield from _iter_variable_operands(number.right)
    elif not isinstance(number, ir.Constant):
        yield number


# Assignments ---------------------------------------------------------------------------------------------------------


def is_increment(counter: VoteCounter, assignment: ir.Assign) -> bool:
    """Return whether an assignment to a counter adds one to it."""
    value = assignment.value
    if not isinstance(value, ir.Arithmetic) or value.operator is not ir.Operator.PLUS:
        return False
    orders = (value.left, value.right), (value.right, value.left)
    return any(counter.is_read_by(old) and isinstance(added, ir.Constant) and added.value == 1 for old, added in orders)


def list_assignments(protocol: Protocol, counter: VoteCounter, code: object) -> list[ir.Assign]:
    """Return the assignments to a counter in some code of its process type, and in the procedures that it calls."""
    nodes = walk_with_callees(protocol, code)
    return [node for node in nodes if isinstance(node, ir.Assign) and node.variable == counter.variable]


def list_routines(protocol: Protocol, counter: VoteCounter) -> tuple[ir.Handler | ir.Procedure, ...]:
    return tuple(routine for routine in protocol.routines if routine.kind == counter.kind)


def increments(protocol: Protocol, counter: VoteCounter, code: object) -> bool:
    """Return whether some code of the counter's process type may add one to it."""
    return any(is_increment(counter, assignment) for assignment in list_assignments(protocol, counter, code))


def can_be_set(protocol: Protocol, counter: VoteCounter) -> bool:
    """Return whether a counter starts at 0, and is only ever incremented or reset to 0 or 1."""
    return protocol.kind(counter.kind).variable(counter.variable).initial == 0 and all(
        is_increment(counter, item) or (isinstance(item.value, ir.Constant) and item.value.value in (0, 1))
        for item in list_assignments(protocol, counter, list_routines(protocol, counter))
    )


# Tests ---------------------------------------------------------------------------------------------------------------


def list_tests(protocol: Protocol, counter: VoteCounter) -> list[ir.Expression]:
    """Return the smallest conditions in handlers and procedures that contain a test of the counter."""
    return [test for item in _list_expressions(protocol) for test in _list_tests_in(protocol, counter, item)]


def _list_tests_in(protocol: Protocol, counter: VoteCounter, expression: ir.Expression) -> list[ir.Expression]:
    inlined = walk_expression(inline_definitions(expression, protocol))
    if not any(_match_test(protocol, part) == counter for part in inlined):
        return []
    # The body of a quantifier is evaluated several times, so the quantifier counts as one test.
    repeats = isinstance(expression, ir.Quantification | ir.Comprehension)
    inner = [] if repeats else [_list_tests_in(protocol, counter, part) for part in iter_subexpressions(expression)]
    return [test for tests in inner for test in tests] or ([expression] if expression.type == BOOL else [])


def can_be_ignored(protocol: Protocol, counter: VoteCounter) -> bool:
    """Return whether one boolean, which an input sets before each step, can stand for every test of a counter.

    No step may evaluate two tests, and there is no input before a process starts.
    """
    if not list_tests(protocol, counter):
        return False
    guard_tests: Counter[object] = Counter()
    for handler in protocol.handlers:
        event = handler.event
        trigger = handler.kind, (event.message if isinstance(event, ir.OnMessage) else event)
        guard_tests[trigger] += len(_list_tests_in(protocol, counter, handler.guard)) if handler.guard else 0
        tests = guard_tests[trigger] + _count_tests(protocol, counter, handler.body)
        if tests > (0 if isinstance(event, ir.OnStart) else 1):
            return False
    return True


def _count_tests(protocol: Protocol, counter: VoteCounter, body: Sequence[ir.Statement]) -> int:
    """Return how often a body may test a counter, where 2 also stands for any larger number."""
    total = 0
    for statement in body:
        total += sum(len(_list_tests_in(protocol, counter, operand)) for operand in list_operands(statement))
        if isinstance(statement, ir.If):
            total += max(_count_tests(protocol, counter, arm.body) for arm in statement.arms)
        elif isinstance(statement, ir.For):
            total += 2 * _count_tests(protocol, counter, statement.body)
        elif isinstance(statement, ir.Call):
            total += _count_tests(protocol, counter, protocol.procedure(statement.procedure).body)
    return total
