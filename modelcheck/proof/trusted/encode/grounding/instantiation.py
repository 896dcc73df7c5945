"""Eliminate quantifiers over numbers by instantiating them with the ground terms of a query."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.logic import (
    NUMERIC,
    POSITION,
    Term,
    collect_variables,
    conjunction,
    disjunction,
    has_quantifier,
    negation,
    substitute,
    subterms,
)
from oneleader.modelcheck.proof.trusted.encode.setting import is_link_end_symbol

type Numbers = Mapping[str, tuple[Term, ...]]
"""The terms to instantiate quantifiers with, for each numeric sort."""


def instantiate_numbers(term: Term, numbers: Numbers, skolem: Callable[[str, int], Term], positive: bool) -> Term:
    """Eliminate the numeric quantifiers of `term`, or of its negation if `positive` is false.

    Universal quantifiers are instantiated with `numbers`. Existential ones get the Skolem constant `skolem(sort,
    index)`. The branches of a disjunction may share Skolem constants.
    """
    return _instantiate(term, numbers, skolem, positive, 0)[0]


def _instantiate(
    part: Term, numbers: Numbers, skolem: Callable[[str, int], Term], asserted: bool, used: int
) -> tuple[Term, int]:
    """Return the quantifier-free formula and the new number of Skolem constants. `used` is the number so far."""

    def visit(item: Term, polarity: bool, skolem_count: int) -> tuple[Term, int]:
        return _instantiate(item, numbers, skolem, polarity, skolem_count)

    def all_of(parts: Iterable[tuple[Term, bool]]) -> tuple[Term, int]:
        result, skolem_count = [], used
        for item, polarity in parts:
            converted, skolem_count = visit(item, polarity, skolem_count)
            result.append(converted)
        return conjunction(result), skolem_count

    def some_of(parts: Iterable[tuple[Term, bool]]) -> tuple[Term, int]:
        converted = [visit(item, polarity, used) for item, polarity in parts]
        return disjunction(item for item, _ in converted), max(
            (skolem_count for _, skolem_count in converted), default=used
        )

    if not has_quantifier(part):
        return (part if asserted else negation(part)), used
    match part.operator:
        case "not":
            return visit(part.arguments[0], not asserted, used)
        case "and" | "or":
            join = all_of if (part.operator == "and") is asserted else some_of
            return join((argument, asserted) for argument in part.arguments)
        case "=>":
            condition, consequence = part.arguments
            return (some_of if asserted else all_of)(((condition, not asserted), (consequence, asserted)))
        case "=" | "ite":
            condition, yes = part.arguments[0], part.arguments[1]
            first, item = all_of(((condition, True), (yes, asserted)))
            rest = part.arguments[2] if part.operator == "ite" else negation(yes)
            second, other = all_of(((condition, False), (rest, asserted)))
            return disjunction((first, second)), max(item, other)
        case "forall" | "exists":
            *bound, body = part.arguments
            if (part.operator == "forall") is asserted:
                ranges = [
                    (variable, _select_relevant_numbers(variable, body, numbers[variable.sort])) for variable in bound
                ]
                return all_of((item, asserted) for item in _iter_instances(body, ranges))
            chosen = {variable: skolem(variable.sort, used + i) for i, variable in enumerate(bound)}
            return visit(substitute(body, chosen), asserted, used + len(bound))
    raise UnprovableError(f"a quantifier within `{part.operator}`")


def _iter_instances(body: Term, ranges: Sequence[tuple[Term, tuple[Term, ...]]]) -> Iterator[Term]:
    """Yield every instance of `body`. Variables are substituted in turn, because the first often simplifies a lot."""
    if not ranges:
        yield body
        return
    (variable, values), *others = ranges
    for value in values if variable in collect_variables(body) else values[:1]:
        yield from _iter_instances(substitute(body, {variable: value}), others)


def _select_relevant_numbers(variable: Term, body: Term, numbers: tuple[Term, ...]) -> tuple[Term, ...]:
    """Select the terms for `variable`. For a position, skip the ends of links that `body` does not mention."""
    if variable.sort != POSITION:
        return numbers
    links = {part.arguments[:2] for part in subterms(body) if part.operator == "apply" and variable in part.arguments}
    return tuple(number for number in numbers if not is_link_end_symbol(number.name) or number.arguments in links)


def collect_ground_numbers(terms: Iterable[Term]) -> dict[str, tuple[Term, ...]]:
    """Collect the numeric subterms that contain no bound variable or if-then-else, in a deterministic order."""
    result: dict[str, dict[Term, None]] = {sort: {} for sort in NUMERIC}
    seen: set[Term] = set()
    for term in terms:
        for part in subterms(term, seen):
            if part.sort in NUMERIC and part.operator in ("apply", "+", "*", "number") and _is_ground(part):
                result[part.sort][part] = None
    return {sort: tuple(numbers) for sort, numbers in result.items()}


def _is_ground(term: Term) -> bool:
    return all(part.operator not in ("variable", "ite") for part in subterms(term))
