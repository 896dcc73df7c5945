"""Arrange the literals of a clause as a readable implication.

A clause is a disjunction, but people read implications more easily: in-flight messages and past leaders come first,
then the other premises, then one conclusion. A literal may go on either side, negated if it is a premise. It is placed
where it reads as a positive statement.
"""

from collections.abc import Iterator

from oneleader.modelcheck.proof.invariants.common.atom import Atom
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.types import EnumType, OptionType, ProcessType, is_number

type Pair = tuple[ir.Local, ir.Local]
"""Two variables that stand for distinct processes."""


@immutable
class ArrangedClause:
    """A clause in the form of an implication.

    Attributes:
        used: The variables of the clause.
        opened: The universally quantified in-flight messages and past leaders.
        apart: The pairs of processes that are assumed to be distinct.
        given: Number variables, each with the expression that it abbreviates.
        supposed: The other premises.
        concluded: The disjuncts of the conclusion.
        same: If `concluded` is empty, two processes that the clause concludes are equal. If this is None too, the
            clause states that the last item of `opened` cannot exist.
    """

    used: tuple[ir.Local, ...]
    opened: tuple[Atom, ...]
    apart: tuple[Pair, ...]
    given: tuple[tuple[ir.Local, ir.Expression], ...]
    supposed: tuple[ir.Expression, ...]
    concluded: tuple[ir.Expression, ...]
    same: Pair | None


def arrange_clause(candidate: Candidate) -> ArrangedClause:
    atoms = [atom for atom, sign in candidate.parts if not sign]
    opened = [
        atom for atom in atoms if atom.carried is not None or isinstance(atom.expression, ir.LeaderQuantification)
    ]
    opened.sort(key=lambda atom: atom.carried is None)
    parts = [
        atom.expression if sign else negate_condition(atom.expression)
        for atom, sign in candidate.parts
        if sign or (atom.carried is None and not isinstance(atom.expression, ir.LeaderQuantification))
    ]
    bound = {local for atom in opened for local in atom.variables}
    given: dict[ir.Local, ir.Expression] = {}
    rest = []
    for part in parts:
        if (equation := _match_abbreviation(part, {*bound, *given})) is None:
            rest.append(part)
        else:
            given[equation[0]] = equation[1]
    concluded, others = _split_sides(_merge_comparisons(rest))
    supposed = sorted(map(negate_condition, others), key=_score_negativity)
    pairs = list(_iter_process_pairs(candidate.used))
    same = None if concluded or not pairs else _choose_equal_pair(pairs, opened)
    pairs = [pair for pair in pairs if pair is not same]
    pairs, supposed, concluded = _omit_implied_distinctness(pairs, supposed, concluded)
    numbers = tuple(given.items())
    return ArrangedClause(candidate.used, tuple(opened), tuple(pairs), numbers, tuple(supposed), tuple(concluded), same)


def negate_condition(expression: ir.Expression) -> ir.Expression:
    """Negate an expression, in positive form where possible."""
    match expression:
        case ir.Compare(
            ir.Comparison.EQUAL | ir.Comparison.DIFFERENT as comparison, left, ir.Constant(value, EnumType(values))
        ) if len(values) == 2:
            other = next(name for name in values if name != value)
            return ir.Compare(comparison, left, ir.Constant(other, EnumType(values)))
        case ir.Compare(ir.Comparison.EQUAL, left, right):
            return ir.Compare(ir.Comparison.DIFFERENT, left, right)
        case ir.Compare(ir.Comparison.DIFFERENT, left, right):
            return ir.Compare(ir.Comparison.EQUAL, left, right)
        case ir.Compare(ir.Comparison.LESS, left, right):
            return ir.Compare(ir.Comparison.LESS_EQUAL, right, left)
        case ir.Compare(ir.Comparison.LESS_EQUAL, left, right):
            return ir.Compare(ir.Comparison.LESS, right, left)
        case ir.Not(operand):
            return operand
        case _:
            return ir.Not(expression)


def _merge_comparisons(parts: list[ir.Expression]) -> list[ir.Expression]:
    """Merge comparisons in a disjunction, such as `a < b or a == b` into `a <= b`."""
    merged: list[ir.Expression] = []
    for part in parts:
        for index, other in enumerate(merged):
            if (both := _merge_pair(other, part)) is not None:
                merged[index] = both
                break
        else:
            merged.append(part)
    return merged


def _merge_pair(first: ir.Expression, other: ir.Expression) -> ir.Expression | None:
    match first, other:
        case ir.Compare(ir.Comparison.LESS, a, b), ir.Compare(ir.Comparison.EQUAL, c, d) if (c, d) in ((a, b), (b, a)):
            return ir.Compare(ir.Comparison.LESS_EQUAL, a, b)
        case ir.Compare(ir.Comparison.EQUAL), ir.Compare(ir.Comparison.LESS):
            return _merge_pair(other, first)
        case ir.Compare(ir.Comparison.LESS, a, b), ir.Compare(ir.Comparison.LESS, c, d) if (c, d) == (b, a):
            return ir.Compare(ir.Comparison.DIFFERENT, a, b)
    return None


def _split_sides(parts: list[ir.Expression]) -> tuple[list[ir.Expression], list[ir.Expression]]:
    """Split literals into conclusions and negated premises. Existential literals are always conclusions."""
    following: list[ir.Expression] = [
        part for part in parts if isinstance(part, ir.MessageQuantification | ir.LeaderQuantification)
    ]
    others = [part for part in parts if part not in following]
    if following or not others:
        return following, others

    def cost(part: ir.Expression) -> tuple[int, int]:
        left = sum(_score_negativity(negate_condition(literal)) for literal in others if literal is not part)
        return left + _score_negativity(part), _rank_conclusion(part)

    best = min(others, key=cost)
    return [best], [part for part in others if part is not best]


def _score_negativity(expression: ir.Expression) -> int:
    """Score how negative a condition reads. Lower scores read better."""
    match expression:
        case ir.Compare(ir.Comparison.DIFFERENT, _, ir.Constant(None, _)):
            return 0
        case ir.Compare(ir.Comparison.DIFFERENT, _, ir.Constant(_, EnumType())):
            return 1
        case ir.Compare(ir.Comparison.DIFFERENT) | ir.Not():
            return 2
        case _:
            return 0


def _rank_conclusion(expression: ir.Expression) -> int:
    """Rank a condition as a conclusion. Lower ranks read better."""
    match expression:
        case ir.Compare(_, left, right) if is_number(left.type) or is_number(right.type):
            return 0
        case ir.Compare(_, left, _) if isinstance(left.type, OptionType | ProcessType):
            return 1
        case ir.Member() | ir.Not(ir.Member()):
            return 2
        case _:
            return 3


def _iter_process_pairs(used: tuple[ir.Local, ...]) -> Iterator[Pair]:
    for index, first in enumerate(used):
        for other in used[index + 1 :]:
            if isinstance(first.type, ProcessType) and first.type == other.type:
                yield first, other


def _choose_equal_pair(pairs: list[Pair], opened: list[Atom]) -> Pair | None:
    """Choose the pair of processes whose equality is the clearest conclusion.

    The two ends of a message are chosen only if it is the only opened item. A pair that involves a process introduced
    by the last opened item is preferred.
    """
    ends = [{a.carried.sender, a.carried.receiver} for a in opened if a.carried is not None]
    telling = [pair for pair in pairs if set(pair) not in ends]
    if not telling:
        return pairs[0] if len(opened) == 1 else None
    before = {local for atom in opened[:-1] for local in atom.variables}
    return min(telling, key=lambda pair: (pair[0] not in before) + (pair[1] in before))


def _omit_implied_distinctness(
    pairs: list[Pair], supposed: list[ir.Expression], concluded: list[ir.Expression]
) -> tuple[list[Pair], list[ir.Expression], list[ir.Expression]]:
    """Omit the premise that two processes differ if a premise `a < b` or a conclusion `a <= b` makes it redundant."""
    remaining = []
    for pair in pairs:
        is_redundant = False
        for index, premise in enumerate(supposed):
            if isinstance(premise, ir.Compare) and _orders_pair(premise, pair):
                supposed[index] = ir.Compare(ir.Comparison.LESS, premise.left, premise.right)
                is_redundant = True
        for index, follows in enumerate(concluded):
            if isinstance(follows, ir.Compare) and _orders_pair(follows, pair) and len(concluded) == 1:
                concluded[index] = ir.Compare(ir.Comparison.LESS_EQUAL, follows.left, follows.right)
                is_redundant = True
        if not is_redundant:
            remaining.append(pair)
    return remaining, supposed, concluded


def _orders_pair(compare: ir.Compare, pair: Pair) -> bool:
    """Return whether `compare` orders exactly the processes in `pair`."""
    ordered = compare.comparison in (ir.Comparison.LESS, ir.Comparison.LESS_EQUAL)
    return ordered and {compare.left, compare.right} == set(pair)


def _match_abbreviation(part: ir.Expression, bound: set[ir.Local]) -> tuple[ir.Local, ir.Expression] | None:
    """Return the unbound number and its value if `part` has the form `number != value`, or else None."""
    match part:
        case ir.Compare(ir.Comparison.DIFFERENT, ir.Local() as number, expression) if (
            is_number(number.type) and number not in bound
        ):
            return number, expression
    return None
