"""Encode ballot numbers, such as `round * size(node) + rank`, for any number of processes.

In that encoding, numbers are a total order without sums or products. The function `ballot(r, p)` stands for r times the
number of processes plus the zero-based rank of p. It increases with the round, and within a round with the process. The
number of processes is `ballot(1, first)`, and the rank of p is `ballot(0, p)`.
"""

from collections.abc import Iterable, Iterator

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, fresh_variable
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.values import Members

BALLOT = "ballot/"
FIRST = "first/"
OWNER = "owner/"


def ballot(kind: str, round_: logic.Term, process: logic.Term) -> logic.Term:
    """Return the term for `round_` times the number of processes plus the rank of `process`."""
    if process is first_process(kind) and round_ is logic.number(0):
        return round_
    return logic.apply(BALLOT + kind, logic.NUMBER, round_, process)


def first_process(kind: str) -> logic.Term:
    """Return the first process of an ordered process type."""
    return logic.apply(FIRST + kind, process_sort(kind))


def owns_ballot(kind: str, value: logic.Term, process: logic.Term) -> logic.Term:
    """Return the formula that `value` is a ballot of `process` in some round, so that its remainder is the rank."""
    return logic.apply(OWNER + kind, logic.BOOL, value, process)


def encode_set_size(setting: Setting, counted: Members) -> logic.Term | None:
    """Encode the size of the set of all processes, or of those before some process. Return None for other sets."""
    kind = counted.kind
    if not setting.kinds[kind].ordered:
        return None
    process = fresh_variable("p", process_sort(kind))
    membership = counted.has(process)
    if membership is logic.TRUE or membership is logic.FALSE:
        return ballot(kind, logic.number(1), first_process(kind)) if membership is logic.TRUE else logic.number(0)
    is_strict = membership.operator == "not"
    order = membership.arguments[0] if is_strict else membership
    if order.operator != "apply" or order.name != f"order/{kind}":
        return None
    # The processes before q are those p for which q <= p is false. Including q itself adds one.
    boundary, other = order.arguments if is_strict else order.arguments[::-1]
    if other is not process or process in set(logic.subterms(boundary)):
        return None
    rank = ballot(kind, logic.number(0), boundary)
    return rank if is_strict else logic.arithmetic("+", rank, logic.number(1))


def add_ballots(left: logic.Term, right: logic.Term) -> logic.Term | None:
    """Return the sum of two ballot terms, or None if it is not known to be a ballot plus a constant."""
    (base, offset), (other_base, other_offset) = _split_offset(left), _split_offset(right)
    if base.name != other_base.name or not base.name.startswith(BALLOT):
        return None
    kind = base.name.removeprefix(BALLOT)
    if base.arguments[1] is not first_process(kind):
        base, other_base = other_base, base
    rounds = base.arguments[0], other_base.arguments[0]
    if base.arguments[1] is not first_process(kind) or not any(round_.operator == "number" for round_ in rounds):
        return None
    return logic.arithmetic(
        "+", ballot(kind, logic.arithmetic("+", *rounds), other_base.arguments[1]), logic.number(offset + other_offset)
    )


def multiply_ballots(left: logic.Term, right: logic.Term) -> logic.Term | None:
    """Return the product of a number and the number of processes, or None for other products."""
    for factor, other in ((left, right), (right, left)):
        kind = other.name.removeprefix(BALLOT)
        if other.name.startswith(BALLOT) and other.arguments[1] is first_process(kind):
            if other.arguments[0] is logic.number(1):
                return ballot(kind, factor, first_process(kind))
            if factor.operator == other.arguments[0].operator == "number":
                return ballot(kind, logic.arithmetic("*", factor, other.arguments[0]), first_process(kind))
    return None


def _split_offset(term: logic.Term) -> tuple[logic.Term, int]:
    """Split a term into a base and the constant that is added to it."""
    if term.operator == "+" and term.arguments[1].operator == "number":
        return term.arguments[0], term.arguments[1].value
    return term, 0


def kinds_with_ballots(terms: Iterable[logic.Term]) -> tuple[str, ...]:
    """Return the process types whose ballots are among `terms`. Subterms are not searched."""
    return tuple(sorted({term.name.partition("/")[2] for term in terms if is_ballot_symbol(term)}))


def is_ballot_symbol(term: logic.Term) -> bool:
    """Return whether a term applies one of this module's symbols.

    The flags of a process type named `owner`, such as `owner/up`, have the same prefix but exactly one argument.
    """
    return term.operator == "apply" and term.name.startswith((BALLOT, FIRST, OWNER)) and len(term.arguments) != 1


def iter_ballot_axioms(kind: str) -> Iterator[logic.Term]:
    """Yield the axioms of ballots. They hold for the integers, because division with remainder is unique."""
    r, s = fresh_variable("r", logic.NUMBER), fresh_variable("s", logic.NUMBER)
    p, q = fresh_variable("p", process_sort(kind)), fresh_variable("q", process_sort(kind))

    def in_order(left: logic.Term, right: logic.Term) -> logic.Term:
        return logic.apply(f"order/{kind}", logic.BOOL, left, right)

    yield logic.for_all((p,), in_order(first_process(kind), p))
    yield logic.equal(logic.apply(BALLOT + kind, logic.NUMBER, logic.number(0), first_process(kind)), logic.number(0))
    lower = logic.disjunction((logic.less(r, s), logic.conjunction((logic.equal(r, s), in_order(p, q)))))
    yield logic.for_all((r, p, q), logic.equal(owns_ballot(kind, ballot(kind, r, p), q), logic.equal(p, q)))
    yield logic.for_all(
        (r, p, q),
        logic.implication(logic.conjunction((owns_ballot(kind, r, p), owns_ballot(kind, r, q))), logic.equal(p, q)),
    )
    yield logic.for_all((r, p, s, q), logic.equal(logic.at_most(ballot(kind, r, p), ballot(kind, s, q)), lower))
