"""Flow-sensitive type narrowing: an optional process that is known not to be `none` can be used as a process.

A `Protocol` has no expression for unwrapping an option, so narrowing is desugared into a quantifier, which all back
ends support. Where `promised_to` is known to hold a process, `promised_to > self` becomes `exists p in node: p ==
promised_to and p > self`.

The quantifier encloses the nearest condition. In `(if boss != none then beats[boss] else 0) == 0`, that condition is
also evaluated while `boss` is `none`. It does not use the process then, so any process may stand in for it.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.source import Span
from oneleader.spec.syntax import Word
from oneleader.spec.typechecking.names import Context, Names
from oneleader.spec.typechecking.order import process_in
from oneleader.spec.typechecking.type_rules import report_mismatch
from oneleader.spec.types import OptionType, ProcessType, SetType

type NarrowedOptions = frozenset[ir.Expression]
"""A set of optional expressions that are known not to be `none`."""

NOTHING: NarrowedOptions = frozenset()


def find_narrowed_options(condition: ir.Expression, holds: bool) -> NarrowedOptions:
    """Return the options that cannot be `none` when `condition` evaluates to `holds`."""
    match condition:
        case ir.Not(operand):
            return find_narrowed_options(operand, not holds)
        case ir.Logical(connective, left, right):
            if connective is ir.Connective.IMPLIES:
                known = find_narrowed_options(left, not holds)
                known_right = find_narrowed_options(right, holds)
                both_apply = not holds
            else:
                known = find_narrowed_options(left, holds)
                known_right = find_narrowed_options(right, holds)
                both_apply = holds is (connective is ir.Connective.AND)
            return known | known_right if both_apply else known & known_right
        case ir.Compare(ir.Comparison.EQUAL | ir.Comparison.DIFFERENT as comparison, left, right):
            equal = holds is (comparison is ir.Comparison.EQUAL)
            return _narrow_by_comparison(left, right, equal) | _narrow_by_comparison(right, left, equal)
        case ir.Member(element, _) if holds:
            return _narrow_option(element)
        case ir.OneOf(value, alternatives) if holds and not any(
            isinstance(known.type, OptionType) for known in alternatives
        ):
            return _narrow_option(value)
        case _:
            return NOTHING


def _narrow_by_comparison(option: ir.Expression, other: ir.Expression, equal: bool) -> NarrowedOptions:
    is_none = isinstance(other, ir.Constant) and other.value is None
    is_never_none = not isinstance(other.type, OptionType)
    return _narrow_option(option) if (equal and is_never_none) or (not equal and is_none) else NOTHING


def _narrow_option(expression: ir.Expression) -> NarrowedOptions:
    """Return `{expression}` if it is an optional local or variable, and the empty set otherwise.

    A condition describes a single state, so other expressions, whose value may have changed since, are not tracked.
    """
    is_named = isinstance(expression, ir.Local | ir.Read)
    return frozenset((expression,)) if is_named and isinstance(expression.type, OptionType) else NOTHING


def keep_unchanged_options(known: NarrowedOptions, statement: ir.Statement) -> NarrowedOptions:
    """Return the options in `known` that `statement` cannot have changed."""
    match statement:
        case ir.Assign(variable, _, _):
            return frozenset(
                option for option in known if not (isinstance(option, ir.Read) and option.variable == variable)
            )
        case ir.If(arms):
            for arm in arms:
                for inner in arm.body:
                    known = keep_unchanged_options(known, inner)
            return known
        case ir.For(_, _, body):
            for inner in body:
                known = keep_unchanged_options(known, inner)
            return known
        case ir.Call():
            return frozenset(
                option for option in known if not (isinstance(option, ir.Read) and isinstance(option.process, ir.Self))
            )
        case (ir.Send() | ir.Broadcast() | ir.Reset() | ir.Stop() | ir.Let() | ir.Pass()) | (
            ir.Assert() | ir.Unreachable() | ir.Wait() | ir.Choose()
        ):
            return known
        case _:
            assert_never(statement)


# Unwrapping narrowed options -----------------------------------------------------------------------------------------


def expect_process(expression: ir.Expression, span: Span, context: Context, names: Names) -> ir.Expression:
    """Return a process, unwrapping an option that is known not to be `none`. Report any other expression."""
    kind = process_in(expression.type)
    if isinstance(expression.type, OptionType) and kind is not None and expression in context.narrowed:
        return unwrap_option(expression, kind, names)
    if not isinstance(expression.type, ProcessType):
        help = "this may be `none`; check `!= none` first" if isinstance(expression.type, OptionType) else ""
        raise report_mismatch(expression.type, "a process", span, names, help)
    return expression


def unwrap_option(option: ir.Expression, kind: ProcessType, names: Names) -> ir.Local:
    """Return a local that stands for the process in a narrowed option.

    `bind_unwrapped_options` later binds it with a quantifier.
    """
    for local, other in names.pending_unwraps:
        if other == option:
            return local
    local = names.create_local(Word(f"held_{kind}", option.span), kind)
    names.pending_unwraps.append((local, option))
    return local


def bind_unwrapped_options(
    condition: ir.Expression, before: int, known: NarrowedOptions, names: Names
) -> ir.Expression:
    """Wrap `condition` in an `exists` for each local that `unwrap_option` has added from index `before` onwards.

    `known` holds the options that cannot be `none` where the whole condition is evaluated.
    """
    for local, option in reversed(names.pending_unwraps[before:]):
        stands_in: ir.Expression = ir.Compare(ir.Comparison.EQUAL, local, option, condition.span)
        if option not in known:
            is_none = ir.Compare(ir.Comparison.EQUAL, option, ir.Constant(None, option.type), condition.span)
            stands_in = ir.Logical(ir.Connective.OR, stands_in, is_none, condition.span)
        body = ir.Logical(ir.Connective.AND, stands_in, condition, condition.span)
        assert isinstance(local.type, ProcessType)
        everyone = ir.Everyone(SetType(local.type), condition.span)
        condition = ir.Quantification(ir.Quantifier.EXISTS, local, everyone, body, condition.span)
    del names.pending_unwraps[before:]
    return condition


@contextmanager
def isolate_unwraps(names: Names) -> Iterator[None]:
    """Hide the unbound locals of the enclosing expression from code that has another state or another `self`."""
    outer, names.pending_unwraps = names.pending_unwraps, []
    try:
        yield
    finally:
        names.pending_unwraps = outer


def to_singleton_set(option: ir.Expression, kind: ProcessType, names: Names) -> ir.Expression:
    """Return an expression for the set that contains the option's process, which is empty for `none`."""
    local = names.create_local(Word(f"held_{kind}", option.span), kind)
    equality = ir.Compare(ir.Comparison.EQUAL, local, option, option.span)
    return ir.Comprehension(local, ir.Everyone(SetType(kind), option.span), equality, SetType(kind), option.span)


def reject_unbound_options(names: Names) -> None:
    """Report an error and raise `AlreadyReportedError` if an option was unwrapped outside any condition that could bind
    it.
    """
    if not names.pending_unwraps:
        return
    local, option = names.pending_unwraps[0]
    names.pending_unwraps.clear()
    hint = (
        "after `!= none`, an option counts as a process only in conditions and sets; compare it, or declare the "
        f"field or parameter that receives it as `{option.type}`"
    )
    raise names.report("E0304", f"unexpected type `{option.type}`", option.span, f"expected `{local.type}`", hint)
