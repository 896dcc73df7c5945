"""Find the vote counters of a spec, and the places that change or test them."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise, takewhile

from oneleader.modelcheck.proof.trusted.rewrites.countdowns import Countdown, match_countdown, match_decrement
from oneleader.modelcheck.proof.trusted.rewrites.named_counts import inline_counts
from oneleader.modelcheck.proof.trusted.set_sizes import match_peers
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import (
    find_nodes,
    inline_definitions,
    iter_subexpressions,
    list_operands,
    list_statements,
    walk_expression,
    walk_with_callees,
)
from oneleader.spec.types import BOOL, NAT, EnumType, IntType, NatType, OptionType, in_range, kind_of


@immutable
class Phase:
    """The states in which a boolean or an enumeration `variable` has some `value`."""

    variable: str
    value: bool | str

    @property
    def text(self) -> str:
        if isinstance(self.value, bool):
            return self.variable if self.value else f"not {self.variable}"
        return f"{self.variable} == {self.value}"


@immutable
class VoteCounter:
    """A `variable` of the process type `kind` that counts processes of the type `voters`, upwards or as a `countdown`.

    If it has a `phase`, its value is relied on only in that phase.
    """

    kind: str
    variable: str
    voters: str
    countdown: Countdown | None = None
    phase: Phase | None = None

    @property
    def name(self) -> str:
        return f"{self.kind}.{self.variable}" + (f" if {self.phase.text}" if self.phase else "")

    @property
    def text(self) -> str:
        return f"`{self.variable}`" + (f" while `{self.phase.text}`" if self.phase else "")

    def is_read_by(self, node: object) -> bool:
        return isinstance(node, ir.Read) and (kind_of(node.process.type), node.variable) == (self.kind, self.variable)


def find_counters(protocol: Protocol) -> tuple[VoteCounter, ...]:
    """Return the variables that count down from a number of processes, or that are compared with it."""
    expressions = _list_expressions(inline_counts(protocol)) + ([protocol.leader.condition] if protocol.leader else [])
    tests = (test for item in expressions for test in walk_expression(inline_definitions(item, protocol)))
    compared = filter(None, (_match_test(protocol, test) for test in tests))
    return tuple({(item.kind, item.variable): item for item in (*compared, *_iter_countdowns(protocol))}.values())


def _iter_countdowns(protocol: Protocol) -> Iterator[VoteCounter]:
    for kind in protocol.kinds:
        routines = tuple(routine for routine in protocol.routines if routine.kind == kind.name)
        assignments = list(find_nodes(routines, ir.Assign))
        receivers = tuple(
            item for item in routines if isinstance(item, ir.Handler) and isinstance(item.event, ir.OnMessage)
        )
        for variable in kind.variables:
            own = [item for item in assignments if item.variable == variable.name]
            if variable.type == NAT and not variable.part and (countdown := match_countdown(kind.name, own)):
                counter = VoteCounter(kind.name, variable.name, countdown.voters, countdown)
                if increments(protocol, counter, receivers):
                    yield counter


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


def is_test(protocol: Protocol, counter: VoteCounter, test: ir.Expression) -> bool:
    """Return whether an expression compares a counter with the number of voters, or a countdown with a constant."""
    if counter.countdown is not None and isinstance(test, ir.Compare | ir.OneOf):
        operands = {item for side in iter_subexpressions(test) for item in _iter_variable_operands(side)}
        if len(operands) == 1:
            return counter.is_read_by(operands.pop())
    return _match_test(protocol, test) == replace(counter, countdown=None, phase=None)


def _iter_variable_operands(number: ir.Expression) -> Iterator[ir.Expression]:
    if isinstance(number, ir.Arithmetic):
        yield from _iter_variable_operands(number.left)
        yield from _iter_variable_operands(number.right)
    elif isinstance(number, ir.Size) and (peers := match_peers(number.set)):
        yield replace(number, set=ir.Everyone(peers))
    elif not isinstance(number, ir.Constant):
        yield number


# Assignments ---------------------------------------------------------------------------------------------------------


def is_increment(counter: VoteCounter, assignment: ir.Assign) -> bool:
    """Return whether an assignment to a counter counts one more process."""
    if counter.countdown is not None:
        return match_decrement(assignment) is not None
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
    """Return whether some code of the counter's process type may count a process in it."""
    return any(is_increment(counter, assignment) for assignment in list_assignments(protocol, counter, code))


def can_be_set(protocol: Protocol, counter: VoteCounter) -> bool:
    """Return whether a counter starts at 0, and is only ever incremented or reset to 0 or 1, or else is a countdown."""
    declared = protocol.kind(counter.kind).variable(counter.variable)
    resets = (0, 1) if in_range(1, declared.type) else (0,)
    return declared.initial == 0 and all(
        counter.countdown is not None
        or is_increment(counter, item)
        or (isinstance(item.value, ir.Constant) and item.value.value in resets)
        for item in list_assignments(protocol, counter, list_routines(protocol, counter))
    )


def is_reset(counter: VoteCounter, statement: ir.Statement) -> bool:
    """Return whether a statement of the counter's process type starts a new count."""
    is_assigned = isinstance(statement, ir.Assign) and statement.variable == counter.variable
    return isinstance(statement, ir.Assign) and is_assigned and not is_increment(counter, statement)


def _list_blocks(protocol: Protocol, counter: VoteCounter) -> list[tuple[ir.Statement, ...]]:
    routines = list_routines(protocol, counter)
    return [item.body for item in (*routines, *find_nodes(routines, ir.Arm), *find_nodes(routines, ir.For))]


def list_conditions_after_increment(protocol: Protocol, counter: VoteCounter) -> list[ir.Expression]:
    """Return the conditions of each `if` that directly follows an increment."""
    return [
        condition
        for block in _list_blocks(protocol, counter)
        for first, second in pairwise(block)
        if isinstance(first, ir.Assign) and first.variable == counter.variable and is_increment(counter, first)
        if isinstance(second, ir.If)
        for condition in list_operands(second)
    ]


# Phases --------------------------------------------------------------------------------------------------------------


def list_phased(protocol: Protocol, counter: VoteCounter) -> list[VoteCounter]:
    """Return the counter with each phase that always begins with a new count, as the vote after a pre-vote does."""
    kind = protocol.kind(counter.kind)
    declared = kind.variable(counter.variable)
    # An overflow in another phase would be lost, and a restart may enter the phase without resetting a durable counter.
    if counter.countdown or declared.type != NAT or declared.durable:
        return []
    if not is_only_tested(protocol, counter) or not can_be_ignored(protocol, counter):
        return []
    variables = [item for item in kind.variables if not item.given and not item.part]
    phases = [Phase(item.name, value) for item in variables if item.type == BOOL for value in (True, False)]
    # The text of a phase would compare the variable with a local that shadows the value.
    shadowing = {(local.name, local.type) for local in find_nodes(protocol.routines, ir.Local)}
    phases += [
        Phase(item.name, value)
        for item in variables
        if isinstance(item.type, EnumType)
        for value in item.type.values
        if shadowing.isdisjoint({(value, item.type), (value, OptionType(item.type))})
    ]
    return [replace(counter, phase=phase) for phase in phases if _begins_with_reset(protocol, counter, phase)]


def _begins_with_reset(protocol: Protocol, counter: VoteCounter, phase: Phase) -> bool:
    def is_unrelated(statement: ir.Statement) -> bool:
        is_simple = isinstance(statement, ir.Assign | ir.Send | ir.Broadcast)
        return is_simple and not any(map(counter.is_read_by, find_nodes(statement, ir.Read)))

    neighbours = [
        (*takewhile(is_unrelated, block[index:]), *takewhile(is_unrelated, block[index::-1]))
        for block in _list_blocks(protocol, counter)
        for index, statement in enumerate(block)
        if isinstance(statement, ir.Assign) and statement.variable == phase.variable
        if not isinstance(statement.value, ir.Constant) or statement.value.value == phase.value
    ]
    return bool(neighbours) and all(any(is_reset(counter, item) for item in items) for items in neighbours)


# Tests ---------------------------------------------------------------------------------------------------------------


def list_tests(protocol: Protocol, counter: VoteCounter) -> list[ir.Expression]:
    """Return the smallest conditions in handlers and procedures that contain a test of the counter."""
    return [test for item in _list_expressions(protocol) for test in _list_tests_in(protocol, counter, item)]


def _list_tests_in(protocol: Protocol, counter: VoteCounter, expression: ir.Expression) -> list[ir.Expression]:
    inlined = walk_expression(inline_definitions(expression, protocol))
    if not any(is_test(protocol, counter, part) for part in inlined):
        return []
    # The body of a quantifier is evaluated several times, so the quantifier counts as one test.
    repeats = isinstance(expression, ir.Quantification | ir.Comprehension)
    inner = [] if repeats else [_list_tests_in(protocol, counter, part) for part in iter_subexpressions(expression)]
    return [test for tests in inner for test in tests] or ([expression] if expression.type == BOOL else [])


def is_only_tested(protocol: Protocol, counter: VoteCounter) -> bool:
    """Return whether a counter is read only within the text of its tests and of its increments."""
    assignments = list_assignments(protocol, counter, list_routines(protocol, counter))
    uses = (*list_tests(protocol, counter), *(item for item in assignments if is_increment(counter, item)))
    allowed = {read.span for read in find_nodes(uses, ir.Read)}
    return all(read.span in allowed for read in find_nodes(protocol, ir.Read) if counter.is_read_by(read))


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
