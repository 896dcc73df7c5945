"""Desugar comparisons of optional ordered processes, and encode (number, process) pairs as numbers."""

from collections.abc import Callable
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.source import Span
from oneleader.spec.syntax import Word
from oneleader.spec.types import NAT, OptionType, ProcessType, SetType, Type

type LocalFactory = Callable[[Word, Type], ir.Local]
"""A function that creates a variable with an unused identity."""


def process_in(type_: Type) -> ProcessType | None:
    """Return the process type of a process or an optional process, or None for any other type."""
    inner = type_.of if isinstance(type_, OptionType) else type_
    return inner if isinstance(inner, ProcessType) else None


def compare_processes(
    comparison: ir.Comparison, left: ir.Expression, right: ir.Expression, span: Span, create_local: LocalFactory
) -> ir.Expression:
    """Build a comparison of two processes, either of which may be optional. `none` sorts before every process."""
    if not isinstance(left.type, OptionType) and not isinstance(right.type, OptionType):
        return ir.Compare(comparison, left, right, span)
    match comparison:
        case ir.Comparison.LESS:
            return _build_less_than(left, right, span, create_local)
        case ir.Comparison.GREATER:
            return _build_less_than(right, left, span, create_local)
        case ir.Comparison.LESS_EQUAL:
            return ir.Not(_build_less_than(right, left, span, create_local), span)
        case ir.Comparison.GREATER_EQUAL:
            return ir.Not(_build_less_than(left, right, span, create_local), span)
        case ir.Comparison.EQUAL | ir.Comparison.DIFFERENT:
            return ir.Compare(comparison, left, right, span)
        case _:
            assert_never(comparison)


def _build_less_than(
    left: ir.Expression, right: ir.Expression, span: Span, create_local: LocalFactory
) -> ir.Expression:
    """Build `left < right`, which holds if `right` is a process and `left` is `none` or an earlier process."""
    if isinstance(right.type, OptionType):
        local, everyone = _new_quantified_process(right.type, span, create_local)
        equality = ir.Compare(ir.Comparison.EQUAL, local, right, span)
        earlier = ir.Logical(ir.Connective.AND, equality, _build_less_than(left, local, span, create_local), span)
        return ir.Quantification(ir.Quantifier.EXISTS, local, everyone, earlier, span)
    if isinstance(left.type, OptionType):
        local, everyone = _new_quantified_process(left.type, span, create_local)
        equality = ir.Compare(ir.Comparison.EQUAL, local, left, span)
        earlier = ir.Logical(ir.Connective.IMPLIES, equality, ir.Compare(ir.Comparison.LESS, local, right, span), span)
        return ir.Quantification(ir.Quantifier.FORALL, local, everyone, earlier, span)
    return ir.Compare(ir.Comparison.LESS, left, right, span)


def encode_pair(number: ir.Expression, process: ir.Expression, span: Span, create_local: LocalFactory) -> ir.Expression:
    """Encode a pair as `number * process count + rank of process`, which is injective and preserves its order."""
    local, everyone = _new_quantified_process(process.type, span, create_local)
    before = ir.Comprehension(
        local, everyone, ir.Compare(ir.Comparison.LESS, local, process, span), everyone.type, span
    )
    rounds = ir.Arithmetic(ir.Operator.TIMES, number, ir.Size(everyone, NAT, span), NAT, span)
    return ir.Arithmetic(ir.Operator.PLUS, rounds, ir.Size(before, NAT, span), NAT, span)


def decode_pair(tree: object) -> tuple[ir.Expression, ir.Expression] | None:
    """Return the number and the process that `encode_pair` has encoded, or None for any other tree."""
    match tree:
        case ir.Arithmetic(
            ir.Operator.PLUS,
            ir.Arithmetic(ir.Operator.TIMES, number, ir.Size(ir.Everyone())),
            ir.Size(ir.Comprehension(_, ir.Everyone(), ir.Compare(ir.Comparison.LESS, _, process))),
        ):
            return number, process
    return None


def compare_pairs(
    comparison: ir.Comparison, left: tuple[ir.Expression, ir.Expression], right: tuple[ir.Expression, ir.Expression]
) -> ir.Expression:
    """Build the lexicographic comparison of two pairs."""
    is_tie = ir.Compare(ir.Comparison.EQUAL, left[0], right[0])
    by_first = ir.Logical(ir.Connective.AND, ir.Not(is_tie), ir.Compare(comparison, left[0], right[0]))
    return ir.Logical(
        ir.Connective.OR, by_first, ir.Logical(ir.Connective.AND, is_tie, ir.Compare(comparison, left[1], right[1]))
    )


def compare_token_with_pair(
    comparison: ir.Comparison,
    token: ir.Expression,
    pair: tuple[ir.Expression, ir.Expression],
    span: Span,
    create_local: LocalFactory,
    *,
    is_token_left: bool,
) -> ir.Expression:
    """Compare an encoded token with a number and a process. If the process is optional, `none` sorts first."""
    number, process = pair

    def compare(operator: ir.Comparison, owner: ir.Expression) -> ir.Expression:
        encoded = encode_pair(number, owner, span, create_local)
        return (
            ir.Compare(operator, token, encoded, span) if is_token_left else ir.Compare(operator, encoded, token, span)
        )

    if not isinstance(process.type, OptionType):
        return compare(comparison, process)
    local, everyone = _new_quantified_process(process.type, span, create_local, "owning")
    is_owner = ir.Compare(ir.Comparison.EQUAL, local, process, span)
    is_none = ir.Compare(ir.Comparison.EQUAL, process, ir.Constant(None, process.type, span), span)
    lower, higher = (ir.Comparison.LESS, ir.Comparison.LESS_EQUAL), (ir.Comparison.GREATER, ir.Comparison.GREATER_EQUAL)
    token_below, token_above = (lower, higher) if is_token_left else (higher, lower)
    # A token is below `(number, none)` if it is below every `(number, process)`, and above it otherwise.
    if comparison in (*token_below, ir.Comparison.DIFFERENT):
        quantifier, guard, join, for_none = (
            ir.Quantifier.FORALL,
            ir.Connective.IMPLIES,
            ir.Connective.AND,
            token_below[0],
        )
    else:
        quantifier, guard, join, for_none = ir.Quantifier.EXISTS, ir.Connective.AND, ir.Connective.OR, token_above[1]
    body = ir.Logical(guard, is_owner, compare(comparison, local), span)
    if comparison in (*lower, *higher):
        body = ir.Logical(join, body, ir.Logical(guard, is_none, compare(for_none, local), span), span)
    return ir.Quantification(quantifier, local, everyone, body, span)


def _new_quantified_process(
    type_: Type, span: Span, create_local: LocalFactory, prefix: str = "some"
) -> tuple[ir.Local, ir.Everyone]:
    kind = process_in(type_)
    assert kind is not None
    return create_local(Word(f"{prefix}_{kind}", span), kind), ir.Everyone(SetType(kind), span)
