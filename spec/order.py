"""Desugar comparisons of optional ordered processes, and encode (number, process) pairs as numbers."""

from __future__ import annotations

from collections.abc import Callable
from typing import assert_never

from oneleader.spec.protocol import (
    Arithmetic,
    Compare,
    Comparison,
    Comprehension,
    Connective,
    Constant,
    Everyone,
    Expression,
    Local,
    Logical,
    Not,
    Operator,
    Quantification,
    Quantifier,
    Size,
)
from oneleader.spec.source import Span
from oneleader.spec.syntax import Word
from oneleader.spec.types import NAT, OptionType, ProcessType, SetType, Type

LocalFactory = Callable[[Word, Type], Local]
"""A function that creates a variable with an unused identity."""


def process_in(of: Type) -> ProcessType | None:
    """Return the process type of a process or an optional process, or None for any other type."""
    inner = of.of if isinstance(of, OptionType) else of
    return inner if isinstance(inner, ProcessType) else None


def compare_processes(
    comparison: Comparison, left: Expression, right: Expression, span: Span, create_local: LocalFactory
) -> Expression:
    """Build a comparison of two processes, either of which may be optional. `none` sorts before every process."""
    if not isinstance(left.type, OptionType) and not isinstance(right.type, OptionType):
        return Compare(comparison, left, right, span)
    match comparison:
        case Comparison.LESS:
            return _build_less_than(left, right, span, create_local)
        case Comparison.GREATER:
            return _build_less_than(right, left, span, create_local)
        case Comparison.LESS_EQUAL:
            return Not(_build_less_than(right, left, span, create_local), span)
        case Comparison.GREATER_EQUAL:
            return Not(_build_less_than(left, right, span, create_local), span)
        case Comparison.EQUAL | Comparison.DIFFERENT:
            return Compare(comparison, left, right, span)
        case _:
            assert_never(comparison)


def _build_less_than(left: Expression, right: Expression, span: Span, create_local: LocalFactory) -> Expression:
    """Build `left < right`, which holds if `right` is a process and `left` is `none` or an earlier process."""
    if isinstance(right.type, OptionType):
        local, everyone = _new_quantified_process(right.type, span, create_local)
        equality = Compare(Comparison.EQUAL, local, right, span)
        earlier = Logical(Connective.AND, equality, _build_less_than(left, local, span, create_local), span)
        return Quantification(Quantifier.EXISTS, local, everyone, earlier, span)
    if isinstance(left.type, OptionType):
        local, everyone = _new_quantified_process(left.type, span, create_local)
        equality = Compare(Comparison.EQUAL, local, left, span)
        earlier = Logical(Connective.IMPLIES, equality, Compare(Comparison.LESS, local, right, span), span)
        return Quantification(Quantifier.FORALL, local, everyone, earlier, span)
    return Compare(Comparison.LESS, left, right, span)


def encode_pair(number: Expression, process: Expression, span: Span, create_local: LocalFactory) -> Expression:
    """Encode a pair as `number * process count + rank of process`, which is injective and preserves its order."""
    local, everyone = _new_quantified_process(process.type, span, create_local)
    before = Comprehension(local, everyone, Compare(Comparison.LESS, local, process, span), everyone.type, span)
    rounds = Arithmetic(Operator.TIMES, number, Size(everyone, NAT, span), NAT, span)
    return Arithmetic(Operator.PLUS, rounds, Size(before, NAT, span), NAT, span)


def decode_pair(tree: object) -> tuple[Expression, Expression] | None:
    """Return the number and the process that `encode_pair` has encoded, or None for any other tree."""
    match tree:
        case Arithmetic(
            Operator.PLUS,
            Arithmetic(Operator.TIMES, number, Size(Everyone())),
            Size(Comprehension(_, Everyone(), Compare(Comparison.LESS, _, process))),
        ):
            return number, process
    return None


def compare_pairs(
    comparison: Comparison, left: tuple[Expression, Expression], right: tuple[Expression, Expression]
) -> Expression:
    """Build the lexicographic comparison of two pairs."""
    is_tie = Compare(Comparison.EQUAL, left[0], right[0])
    by_first = Logical(Connective.AND, Not(is_tie), Compare(comparison, left[0], right[0]))
    return Logical(Connective.OR, by_first, Logical(Connective.AND, is_tie, Compare(comparison, left[1], right[1])))


def compare_token_with_pair(
    comparison: Comparison,
    token: Expression,
    pair: tuple[Expression, Expression],
    span: Span,
    create_local: LocalFactory,
    *,
    is_token_left: bool,
) -> Expression:
    """Compare an encoded token with a number and a process. If the process is optional, `none` sorts first."""
    number, process = pair

    def compare(operator: Comparison, owner: Expression) -> Expression:
        encoded = encode_pair(number, owner, span, create_local)
        return Compare(operator, token, encoded, span) if is_token_left else Compare(operator, encoded, token, span)

    if not isinstance(process.type, OptionType):
        return compare(comparison, process)
    local, everyone = _new_quantified_process(process.type, span, create_local, "owning")
    is_owner = Compare(Comparison.EQUAL, local, process, span)
    is_none = Compare(Comparison.EQUAL, process, Constant(None, process.type, span), span)
    lower, higher = (Comparison.LESS, Comparison.LESS_EQUAL), (Comparison.GREATER, Comparison.GREATER_EQUAL)
    token_below, token_above = (lower, higher) if is_token_left else (higher, lower)
    # A token is below `(number, none)` if it is below every `(number, process)`, and above it otherwise.
    if comparison in (*token_below, Comparison.DIFFERENT):
        quantifier, guard, join, for_none = Quantifier.FORALL, Connective.IMPLIES, Connective.AND, token_below[0]
    else:
        quantifier, guard, join, for_none = Quantifier.EXISTS, Connective.AND, Connective.OR, token_above[1]
    body = Logical(guard, is_owner, compare(comparison, local), span)
    if comparison in (*lower, *higher):
        body = Logical(join, body, Logical(guard, is_none, compare(for_none, local), span), span)
    return Quantification(quantifier, local, everyone, body, span)


def _new_quantified_process(
    of: Type, span: Span, create_local: LocalFactory, prefix: str = "some"
) -> tuple[Local, Everyone]:
    kind = process_in(of)
    assert kind is not None
    return create_local(Word(f"{prefix}_{kind}", span), kind), Everyone(SetType(kind), span)
