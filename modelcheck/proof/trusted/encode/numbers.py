"""Manipulate linear terms of the form `factor * unknown + offset`."""

from collections.abc import Callable, Iterable, Iterator

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.logic import (
    NUMBER,
    TRUE,
    Term,
    apply,
    arithmetic,
    at_most,
    choice,
    number,
)

PREDECESSOR = f"{NUMBER}/predecessor"
OTHERS = "number-of-others/"
"""The name prefix of one less than the number of processes of a type. Nothing else is known about that number."""
MAX_OFFSET = 300
"""The largest constant that can be added in the total order, where each unit is a nested application."""


def check_offset(offset: int) -> None:
    """Raise UnprovableError if a constant is too large to be added or subtracted in the total order."""
    if abs(offset) > MAX_OFFSET:
        raise UnprovableError(f"adding or subtracting more than {MAX_OFFSET}, for any number of processes")


def scale_term(base: Term | None, factor: int) -> Term | None:
    """Multiply an unknown by a constant. None stands for zero. Raises UnprovableError if the factor is negative."""
    if base is None or factor == 0:
        return None
    if factor < 0:
        raise UnprovableError("multiplying a variable by a negative number")
    unknown, times = split_factor(base)
    assert unknown is not None
    return unknown if factor * times == 1 else arithmetic("*", unknown, number(factor * times, unknown.sort))


def split_factor(base: Term | None) -> tuple[Term | None, int]:
    if base is not None and base.operator == "*":
        return base.arguments[0], base.arguments[1].value
    return base, 1


def is_product(term: Term) -> bool:
    """Return whether `term` is a product that involves an unknown."""
    return term.operator == "*" and any(map(_is_unknown, term.arguments))


def _is_unknown(term: Term) -> bool:
    if term.operator in ("apply", "variable"):
        return True
    parts = term.arguments[1:] if term.operator == "ite" else term.arguments
    return any(_is_unknown(part) for part in parts)


def replace_differences(term: Term) -> Term:
    """Express a number with predecessors instead of subtractions. The result is arbitrary if the number is negative."""
    if term.operator == "ite":
        condition, *cases = term.arguments
        return choice(condition, *map(replace_differences, cases))
    offset = 0
    while has_difference(term) and term.operator != "ite":
        if term.operator == "number":
            return number(max(term.value + offset, 0))
        base, constant = term.arguments
        if constant.operator != "number":
            raise UnprovableError("subtracting a variable, for any number of processes")
        term, offset = base, offset + (constant.value if term.operator == "+" else -constant.value)
    if has_difference(term):  # A case may be negative before the offset is added.
        condition, *cases = term.arguments
        shifted = (arithmetic("+" if offset >= 0 else "-", case, number(abs(offset))) for case in cases)
        return choice(condition, *map(replace_differences, shifted))
    check_offset(offset)
    for _ in range(-offset):
        term = apply(PREDECESSOR, NUMBER, term)
    return arithmetic("+", term, number(max(offset, 0)))


def list_number_symbols(terms: Iterable[Term]) -> tuple[str, ...]:
    """Return the symbols among `terms` that only some proofs declare. Subterms are not searched."""
    names = {term.name for term in terms if term.operator == "apply"}
    return tuple(sorted(name for name in names if name == PREDECESSOR or name.startswith(OTHERS)))


def has_difference(term: Term) -> bool:
    """Return whether a number may be the result of a subtraction, as a negative literal is."""
    return any(part.operator == "-" or part.value < 0 for part in _iter_cases(term, set()))


def _iter_cases(term: Term, seen: set[Term]) -> Iterator[Term]:
    if term not in seen:
        seen.add(term)
        yield term
        for part in {"ite": term.arguments[1:], "+": term.arguments}.get(term.operator, ()):
            yield from _iter_cases(part, seen)


def encode_is_natural(term: Term) -> Term:
    """Return the formula that a term of the total order is not negative.

    The order has no negative element, but a term that is being computed can. Printing such a term is an error, which
    does not replace this check, because a value that no property depends on is never printed.
    """
    if has_difference(term):
        return at_most(number(0), term)
    formulas: dict[Term, Term] = {}

    def encode(part: Term) -> Term:
        if part not in formulas:
            if part.operator == "ite":
                formulas[part] = choice(part.arguments[0], *map(encode, part.arguments[1:]))
            else:
                has_natural_operands = all(encode(item) is TRUE for item in part.arguments if item.sort == NUMBER)
                is_natural = has_natural_operands and part.operator not in ("-", "number")
                formulas[part] = TRUE if is_natural else at_most(number(0), part)
        return formulas[part]

    return encode(term)


def compare_without_differences(
    compare: Callable[[Term, Term], Term], left: Term, right: Term, offset: int = 0
) -> Term:
    """Compare `left + offset` with `right`, adding each subtracted constant to the other side.

    A total order with a least element cannot represent a difference, which may be negative.

    Raises:
        UnprovableError: A difference has another form.
    """
    if not has_difference(left) and not has_difference(right):
        return compare(
            arithmetic("+", left, number(max(offset, 0), left.sort)),
            arithmetic("+", right, number(max(-offset, 0), right.sort)),
        )
    if not has_difference(left):
        return compare_without_differences(lambda first, second: compare(second, first), right, left, -offset)
    if left.operator == "ite":
        condition, *cases = left.arguments
        yes, no = (compare_without_differences(compare, case, right, offset) for case in cases)
        return choice(condition, yes, no)
    if left.operator == "number":
        return compare_without_differences(compare, number(0, left.sort), right, offset + left.value)
    base, constant = left.arguments
    if constant.operator != "number":
        raise UnprovableError("subtracting a variable, for any number of processes")
    shift = constant.value if left.operator == "+" else -constant.value
    return compare_without_differences(compare, base, right, offset + shift)


def find_ballot_owner(ballot: tuple[Term | None, int], everyone: tuple[Term, ...]) -> Term | None:
    """Return the process whose rank is `base + offset` modulo the number of processes, or None if it is unknown."""
    base, offset = ballot
    return everyone[offset % len(everyone)] if base is None or split_factor(base)[1] % len(everyone) == 0 else None


def close_difference_bounds(spoken_of: set[int], factors: set[int]) -> set[int]:
    """Close a set of difference bounds under negation and under division by `factors`."""
    bounds = spoken_of
    while True:
        derived = {limit // factor for limit in bounds for factor in factors} | {-limit - 1 for limit in bounds}
        if derived <= bounds:
            return bounds
        bounds = bounds | derived


def are_comparable(left: Term | None, right: Term | None) -> bool:
    """Return whether two terms have the same sort. None, the base of a literal, matches every sort."""
    return left is None or right is None or left.sort == right.sort


_sort_keys: dict[Term | None, str] = {None: ""}


def term_sort_key(term: Term | None) -> str:
    key = _sort_keys.get(term)
    if key is None:
        key = _sort_keys[term] = repr(term)
    return key


def format_offset_term(base: Term | None, offset: int) -> str:
    if base is None:
        return str(offset)
    if offset == 0:
        return repr(base)
    return f"{base!r} + {offset}" if offset > 0 else f"{base!r} - {-offset}"


def format_application(name: str, arguments: Iterable[object]) -> str:
    inside = " ".join(str(argument) if isinstance(argument, str) else repr(argument) for argument in arguments)
    return f"({name} {inside})" if inside else name
