"""Build the atoms without quantifiers: tests of one value, and comparisons of two."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import combinations, product

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality, is_narrow
from oneleader.modelcheck.proof.invariants.data.clause import PLAIN_COST, DataAtom, Role, Sign
from oneleader.modelcheck.proof.invariants.data.columns import Column, Entity, Key, NumberUses
from oneleader.spec import protocol as ir
from oneleader.spec import types


def less(left: Sequence[ir.Expression], right: Sequence[ir.Expression]) -> ir.Expression:
    """Build the condition that some numbers are lexicographically less than others."""
    first = ir.Compare(ir.Comparison.LESS, left[0], right[0])
    if len(left) == 1:
        return first
    tie = conjoin_expressions([equality(left[0], right[0]), less(left[1:], right[1:])])
    return ir.Logical(ir.Connective.OR, first, tie)


def at_most(left: Sequence[ir.Expression], right: Sequence[ir.Expression]) -> ir.Expression:
    if len(left) == 1:
        return ir.Compare(ir.Comparison.LESS_EQUAL, left[0], right[0])
    tie = conjoin_expressions([equality(left[0], right[0]), at_most(left[1:], right[1:])])
    return ir.Logical(ir.Connective.OR, less(left[:1], right[:1]), tie)


def add_offset(number: ir.Expression, offset: int) -> ir.Expression:
    return ir.Arithmetic(ir.Operator.PLUS, number, ir.Constant(offset, types.NAT), types.NUMBER)


def list_values(key: Key) -> list[ir.Expression]:
    return [column.expression for column in key]


def _make_alternatives(cases: Iterable[tuple[ir.Expression, int]], role: Role = Role.PLAIN) -> list[DataAtom]:
    """Return atoms of which exactly one holds. The search only asserts them, and weakens the clauses that it finds."""
    atoms: list[DataAtom] = []
    atoms += [DataAtom(case, cost, Sign.TRUE, role, alternatives=atoms) for case, cost in cases]
    return atoms


def _compare(
    left: Sequence[ir.Expression], right: Sequence[ir.Expression], role: Role, cost: int = PLAIN_COST, tie_cost: int = 0
) -> list[DataAtom]:
    same = conjoin_expressions(list(map(equality, left, right)))
    return _make_alternatives([(less(left, right), cost), (less(right, left), cost), (same, tie_cost or cost)], role)


def iter_value_tests(entity: Entity, uses: NumberUses, *, is_alone: bool) -> Iterator[DataAtom]:
    """Yield the comparisons of each value with constants. The entity `is_alone` if its frame has one fact."""
    if is_alone:
        yield from (DataAtom(value.test_padding(), signs=Sign.FALSE) for value in entity.lists)
    for column in entity.columns:
        value, type_ = column.expression, column.expression.type
        if isinstance(type_, types.OptionType):
            yield DataAtom(equality(value, ir.Constant(None, type_)))
            type_ = type_.of
        if type_ == types.BOOL:
            yield DataAtom(value if value.type == type_ else equality(value, ir.Constant(True, type_)))
        elif isinstance(type_, types.EnumType):
            cases = ((equality(value, ir.Constant(name, type_)), PLAIN_COST) for name in type_.values)
            yield from _make_alternatives(cases)
        elif isinstance(type_, types.SetType):
            yield DataAtom(equality(value, ir.Constant(frozenset(), type_)))
        elif types.is_number(type_):
            yield from _iter_number_tests(column, type_, uses, is_alone=is_alone)


def _iter_number_tests(column: Column, type_: types.Type, uses: NumberUses, *, is_alone: bool) -> Iterator[DataAtom]:
    low, high = (type_.low, type_.high) if isinstance(type_, types.IntType) else (0, types.MAX_NUMBER)
    numbers = {low, *uses.constants[column.family], *(range(low, high + 1) if is_narrow(type_) else ())}
    for number in sorted(number for number in numbers if low <= number <= high):
        value, constant = column.expression, ir.Constant(number, type_)
        if number == high or not uses.is_ordered(column) or high - low == 1:
            yield DataAtom(equality(value, constant))
        elif number == low:  # Beside another fact, the least value is usually a special case of a better premise.
            yield DataAtom(ir.Compare(ir.Comparison.GREATER, value, constant), signs=Sign.TRUE)
            yield DataAtom(equality(value, constant), PLAIN_COST * (1 if is_alone else 2), Sign.TRUE)
        else:
            yield from _compare([value], [constant], Role.PLAIN)


def iter_process_tests(entity: Entity, process: ir.Local) -> Iterator[DataAtom]:
    """Yield the atoms that a value is a process, or contains it."""
    for value in list_values(entity.columns):
        if value.type in (process.type, types.OptionType(types.ProcessType(types.kind_of(process.type)))):
            yield DataAtom(equality(value, process))
        elif isinstance(value.type, types.SetType) and value.type.of == process.type:
            yield DataAtom(ir.Member(process, value))


def iter_comparisons(first: Entity, second: Entity, uses: NumberUses) -> Iterator[DataAtom]:
    """Yield the comparisons between the values of two entities, or among those of one."""

    def pair_up(own: Iterable[Key], other: Iterable[Key]) -> Iterable[tuple[Key, Key]]:
        return combinations(own, 2) if first is second else product(own, other)

    for left, right in pair_up(uses.list_pairs(first.columns), uses.list_pairs(second.columns)):
        if [item.family for item in left] == [item.family for item in right] and set(left).isdisjoint(right):
            yield from _compare(list_values(left), list_values(right), Role.COMPARISON)
    # The second number of a pair means little without the first.
    minors = {minor for entity in (first, second) if not entity.lists for _, minor in uses.list_pairs(entity.columns)}
    for (one,), (other,) in pair_up(zip(first.columns), zip(second.columns)):
        if uses.is_ordered(one) and uses.is_ordered(other) and one.family == other.family:
            yield from _iter_orders(one, other, uses, PLAIN_COST + minors.issuperset((one, other)))
        elif one.family == other.family and _may_equal(one, other, uses, is_one_entity=first is second):
            yield from _iter_equations(one.expression, other.expression)
    yield from _iter_list_comparisons(first, second)


def _iter_list_comparisons(first: Entity, second: Entity) -> Iterator[DataAtom]:
    """Yield the atoms that one list is a prefix of another, or that both agree up to an index such as a commit."""
    columns = dict.fromkeys((*first.columns, *second.columns))
    families = {column.expression: column.family for column in columns if column.is_in_list}
    for one, other in combinations(first.lists, 2) if first is second else product(first.lists, second.lists):
        yield from (DataAtom(test, role=Role.COMPARISON) for test in (one.test_prefix(other), other.test_prefix(one)))
        for column in columns:
            if (
                column.family == families[one.size]
                and not column.is_in_list
                and types.is_number(column.expression.type)
            ):
                yield DataAtom(one.test_agreement(other, column.expression), PLAIN_COST + 1, role=Role.COMPARISON)


def _iter_orders(one: Column, other: Column, uses: NumberUses, cost: int) -> Iterator[DataAtom]:
    sides = one.expression, other.expression
    yield from _compare(sides[:1], sides[1:], Role.COMPARISON, cost)
    for offset, (low, high) in product(sorted(uses.offsets[one.family]), (sides, sides[::-1])):
        yield from _compare([add_offset(low, offset)], [high], Role.COMPARISON, PLAIN_COST + 2, PLAIN_COST + 1)


def _may_equal(one: Column, other: Column, uses: NumberUses, *, is_one_entity: bool) -> bool:
    """Return whether an equation is worth an atom. One between volatile sets, for example, often only says `a == b`."""
    left = one.expression
    right = other.expression
    type_ = _strip_option(left.type)
    if one.family is not None or type_ != _strip_option(right.type):
        return one.family is not None
    if isinstance(left, ir.Local) or isinstance(right, ir.Local):
        return True
    is_data = not uses.is_elective(one) and not uses.is_elective(other)
    is_lasting = (one.is_durable and other.is_durable) or (is_one_entity and (one.is_durable or other.is_durable))
    is_same = isinstance(left, ir.Read) and isinstance(right, ir.Read) and left.variable == right.variable
    match type_:
        case types.SetType():
            return is_lasting
        case types.ProcessType():
            return is_data or (is_lasting and is_same)
        case _:
            return is_data and type_ != types.BOOL


def _iter_equations(left: ir.Expression, right: ir.Expression) -> Iterator[DataAtom]:
    is_stored = not isinstance(left, ir.Local) and not isinstance(right, ir.Local)
    is_about_processes = is_stored and isinstance(_strip_option(left.type), types.ProcessType)
    yield DataAtom(equality(left, right), PLAIN_COST + is_about_processes, role=Role.COMPARISON)
    if isinstance(left.type, types.SetType):
        subsets = (ir.Subset(left, right), ir.Subset(right, left))
        yield from (DataAtom(subset, PLAIN_COST + 1, role=Role.COMPARISON) for subset in subsets)


def _strip_option(type_: types.Type) -> types.Type:
    return type_.of if isinstance(type_, types.OptionType) else type_
