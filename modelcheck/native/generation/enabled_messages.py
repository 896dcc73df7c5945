"""Generate a C bitmask that over-approximates which of a sender's messages can affect their receiver.

The mask filters all messages at once, before any handler runs. Each message is one bit of a block; see `state_layout`.
A comparison of an argument with a message-independent value becomes a table lookup, and `and`, `or` and `not` become
bitwise operations. Any other condition is assumed to be possibly true. That is sound, because the handler evaluates its
conditions again.
"""

from collections.abc import Iterator, Mapping
from typing import assert_never

from oneleader.modelcheck.native.c_syntax import emit_table
from oneleader.modelcheck.native.generation.expressions import Context, emit_expression
from oneleader.modelcheck.native.states.state_layout import Block
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.conditions import MIRRORED
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import list_free_locals

ALL = "~UINT64_C(0)"


@immutable
class MessageFilter:
    """The filter for one message type.

    `may` is a C expression for a mask that includes every message that may have an effect. It reads a table `below_N`
    for each N in `positions`, and the sender `j` if `by_sender` is true.
    """

    may: str
    positions: tuple[int, ...]
    by_sender: bool


@immutable
class _Mask:
    """A C mask expression. It is `exact` if it has only the bits for which the condition holds."""

    text: str
    exact: bool


@immutable
class _HandlerScope:
    """The meaning of the names in a handler's conditions, before the handler has changed anything."""

    context: Context
    arguments: Mapping[int, int]
    """The position of each argument, by the identity of its local."""
    sender: ir.Local
    block: Block


def build_message_filter(handlers: tuple[ir.Handler, ...], block: Block, context: Context) -> MessageFilter | None:
    """Return the filter for the handlers of a message, or None if no message can be ruled out.

    The C expression refers to the receiver as `me`, and reads the state before the step.
    """
    masks: list[str] = []
    by_sender = False
    used: set[int] = set()
    for handler in handlers:
        event = handler.event
        assert isinstance(event, ir.OnMessage)
        arguments = {local.identity: position for position, local in enumerate(event.parameters)}
        scope = _HandlerScope(context, arguments, event.sender, block)
        conditions = list(_iter_enabling_conditions(handler.body))
        body = _union([_mask(part, scope) if part is not None else None for part in conditions])
        guard = _mask(handler.guard, scope) if handler.guard is not None else None
        handler_mask = _intersect(guard, body)
        if handler_mask is None:
            return None
        text = handler_mask.text
        read = {local for part in (handler.guard, *conditions) if part is not None for local in _free_locals(part)}
        used |= {position for local, position in arguments.items() if local in read}
        if event.sender.identity in read:
            by_sender = True
            text = f"({{ const int64_t l{event.sender.identity} = j; {text}; }})"
        masks.append(text)
    return MessageFilter(f"({' | '.join(masks)})", tuple(sorted(used)), by_sender)


def emit_mask_tables(block: Block, positions: tuple[int, ...], word: int) -> Iterator[str]:
    """Yield the C tables `below_N`, whose entry c masks the cells of one word with argument N encoded below c."""
    first = word * block.per_word
    for position in positions:
        rows = []
        for code in range(block.dims[position].size + 1):
            bits = 0
            for cell, indices in block.cells():
                if first <= cell < first + block.per_word and indices[position] < code:
                    bits |= 1 << (cell - first)
            rows.append(bits)
        yield f"const uint64_t *const below_{position} = {emit_table(rows)};"


def _iter_enabling_conditions(body: tuple[ir.Statement, ...]) -> Iterator[ir.Expression | None]:
    """Yield conditions of which one must hold initially for `body` to have an effect. None means always.

    This is sound for consecutive `if` statements, because the variables are unchanged until an arm is taken.
    """
    for statement in body:
        if isinstance(statement, ir.If):
            for arm in statement.arms:
                yield arm.condition
        else:
            yield None


def _union(masks: list[_Mask | None]) -> _Mask | None:
    known = [mask for mask in masks if mask is not None]
    if len(known) < len(masks):
        return None
    return _Mask(f"({' | '.join(mask.text for mask in known) or '0'})", all(mask.exact for mask in known))


def _intersect(left: _Mask | None, right: _Mask | None) -> _Mask | None:
    if left is None or right is None:
        known = left or right
        return known and _Mask(known.text, False)
    return _Mask(f"({left.text} & {right.text})", left.exact and right.exact)


def _complement(mask: _Mask | None) -> _Mask | None:
    return _Mask(f"~{mask.text}", True) if mask is not None and mask.exact else None


def _mask(part: ir.Expression, scope: _HandlerScope) -> _Mask | None:
    """Return a mask of the messages for which a condition may hold, or None if that is unknown."""
    if _is_message_independent(part, scope):
        return _Mask(f"({emit_expression(part, scope.context)} ? {ALL} : 0)", True)
    match part:
        case ir.Not():
            return _complement(_mask(part.operand, scope))
        case ir.Logical(ir.Connective.AND):
            return _intersect(_mask(part.left, scope), _mask(part.right, scope))
        case ir.Logical(ir.Connective.OR):
            return _union([_mask(part.left, scope), _mask(part.right, scope)])
        case ir.Logical(ir.Connective.IMPLIES):
            return _union([_complement(_mask(part.left, scope)), _mask(part.right, scope)])
        case ir.OneOf():
            equal = (ir.Compare(ir.Comparison.EQUAL, part.value, other) for other in part.alternatives)
            return _union([_mask(comparison, scope) for comparison in equal])
        case ir.Compare():
            return _comparison_mask(part, scope)
        case _:
            return None


def _free_locals(part: ir.Expression) -> set[int]:
    return {local.identity for local in list_free_locals(part)}


def _is_message_independent(part: ir.Expression, scope: _HandlerScope) -> bool:
    """Return whether an expression has the same value for all messages of one sender."""
    return _free_locals(part) <= {scope.sender.identity}


def _comparison_mask(part: ir.Compare, scope: _HandlerScope) -> _Mask | None:
    """Return the mask for a comparison of an argument with a message-independent value, or None for any other."""
    argument, other, comparison = part.left, part.right, part.comparison
    if not (isinstance(argument, ir.Local) and argument.identity in scope.arguments):
        argument, other, comparison = other, argument, MIRRORED[comparison]
    if not (
        isinstance(argument, ir.Local)
        and argument.identity in scope.arguments
        and _is_message_independent(other, scope)
    ):
        return None
    match argument.type:
        case types.IntType(low, _):
            pass
        case types.NatType() | types.BoolType() | types.EnumType() | types.ProcessType():
            low = 0
        case types.NumberType() | types.OptionType() | types.SetType() | types.MapType():
            return None
        case _:
            assert_never(argument.type)
    position = scope.arguments[argument.identity]
    size = scope.block.dims[position].size
    value = emit_expression(other, scope.context)
    less = f"below_{position}[code_between({value}, {low}, {size})]"
    less_equal = f"below_{position}[code_between({value} + 1, {low}, {size})]"
    texts = {
        ir.Comparison.LESS: less,
        ir.Comparison.LESS_EQUAL: less_equal,
        ir.Comparison.GREATER: f"~{less_equal}",
        ir.Comparison.GREATER_EQUAL: f"~{less}",
        ir.Comparison.EQUAL: f"({less_equal} & ~{less})",
        ir.Comparison.DIFFERENT: f"~({less_equal} & ~{less})",
    }
    return _Mask(texts[comparison], True)
