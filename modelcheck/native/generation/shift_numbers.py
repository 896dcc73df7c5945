"""Generate the C code that normalizes epochs, by shifting each group of related numbers so that its minimum is 0.

`modelcheck.analysis.shiftable_numbers` determines the groups.
"""

from collections.abc import Callable, Iterator
from math import prod
from typing import NamedTuple

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch
from oneleader.modelcheck.native.c_syntax import emit_each
from oneleader.modelcheck.native.generation.rows import emit_word_loop, get, put
from oneleader.modelcheck.native.states.state_layout import Block, Layout
from oneleader.spec.environment import may_be_down
from oneleader.spec.protocol import Message


class _ShiftedMessages(NamedTuple):
    """The in-flight messages of one type that carry numbers of an epoch.

    Attributes:
        sender: The index of the process type in whose rows they are stored.
        strides: For each such number, its stride in the message's index and its number of values.
        codes: The codes of the messages, if they are stored on links.
    """

    sender: int
    block: Block
    strides: list[tuple[int, int]]
    codes: range = range(0)

    @property
    def distance(self) -> int:
        """The amount by which a message's index decreases if the epoch is shifted by 1."""
        return sum(stride for stride, _ in self.strides)


def emit_rebase(layout: Layout, epochs: tuple[Epoch, ...]) -> str:
    """Return the C function `rebase(rows)`. A liveness search can switch it off with `model_rebasing`."""
    body = emit_each(_emit_epoch_shift(layout, number, epoch) for number, epoch in enumerate(epochs))
    return f"static inline void rebase(uint64_t *rows)\n{{\n    (void)rows;\n{body}\n}}"


def _emit_epoch_shift(layout: Layout, number: int, epoch: Epoch) -> str:
    """Return C code that shifts one epoch.

    Process variables are scanned before messages, because usually one is 0 and nothing needs to be done.
    """
    messages = [shifted_messages for shifted_messages in _iter_messages(layout, epoch) if shifted_messages.strides]

    def emit_message_loops(emit_body: Callable[[_ShiftedMessages], str]) -> str:
        return emit_each(_emit_message_loop(layout, shifted, emit_body(shifted)) for shifted in messages)

    lower_least = "if (value < least) least = value;"
    if layout.model.network.is_growing_set:
        drop = emit_message_loops(
            lambda shifted_messages: _emit_values(
                shifted_messages, f"if (value < least) {_emit_clear(shifted_messages)}"
            )
        )
        drop_stale = f"if (model_rebasing == REBASE_DROPPING_STALE) {{ {drop} }}"
        shift_messages = emit_message_loops(_emit_move_bit)
    else:
        drop_stale = ""
        shift_messages = emit_message_loops(_emit_lower_code)
    return f"""
    if (!model_rebasing) return;
    uint64_t least = UINT64_MAX;
    {_emit_variable_loops(layout, epoch, lambda _: lower_least)}
    if (!least) continue;
    {drop_stale}
    {emit_message_loops(lambda shifted_messages: _emit_values(shifted_messages, lower_least))}
    if (!least || least == UINT64_MAX) continue;
    {_emit_variable_loops(layout, epoch, lambda block: put(block, "row", "value - least"))}
    {shift_messages}
    SHIFTED({number});"""


def _emit_row_loop(layout: Layout, index: int, body: str) -> str:
    size, offset, words = layout.model.sizes[index], layout.offsets[index], layout.rows[index].words
    return (
        f"for (int64_t i = 0; i < {size}; i++) {{\n    uint64_t *const row = rows + {offset} + i * {words};\n{body} }}"
    )


def _emit_variable_loops(layout: Layout, epoch: Epoch, emit_body: Callable[[Block], str]) -> str:
    """Return C loops that bind `value` to each variable of an epoch in each process.

    When `model_levelling` is set, they skip a crashed process and set its variable to 0.
    """
    model = layout.model

    def emit_loop(variable: tuple[str, str]) -> str:
        kind, name = variable
        row = layout.rows[model.kind_index[kind]]
        block = row.get_block(f"var_{name}")
        is_down = f"{int(may_be_down(model.faults, kind))} && !{get(row.get_block('up'), 'row')}"
        body = (
            f"    if (model_levelling && {is_down}) {{ {put(block, 'row', '0')} continue; }}\n"
            f"    const uint64_t value = {get(block, 'row')};\n    {emit_body(block)}"
        )
        return _emit_row_loop(layout, model.kind_index[kind], body)

    return emit_each(map(emit_loop, epoch.variables))


def _iter_messages(layout: Layout, epoch: Epoch) -> Iterator[_ShiftedMessages]:
    model = layout.model
    for sending in layout.sendings:
        message = sending.message
        sender = model.kind_index[message.sender]
        blocks = layout.rows[sender].blocks
        if model.network.is_growing_set:
            receivers = 1 if sending.broadcast_only else model.size(message.receiver)
            strides = _list_strides(layout, message, epoch, receivers)
            yield _ShiftedMessages(sender, blocks[f"sent_{message.name}"], strides)
        else:
            ranges = layout.code_ranges(message.sender, message.receiver)
            codes = next(range(first, first + count) for other, first, count in ranges if other == message)
            strides = _list_strides(layout, message, epoch, 1)
            yield _ShiftedMessages(sender, blocks[f"link_{message.receiver}"], strides, codes)


def _list_strides(layout: Layout, message: Message, epoch: Epoch, inner: int) -> list[tuple[int, int]]:
    sizes = [layout.argument_size(message, position) for position in range(len(message.parameters))]
    return [
        (prod(sizes[position + 1 :]) * inner, size)
        for position, size in enumerate(sizes)
        if (message.name, position) in epoch.arguments
    ]


def _emit_message_loop(layout: Layout, messages: _ShiftedMessages, body: str) -> str:
    """Return a C loop that binds `cell` and `index` for each message, in ascending order of cells."""
    block = messages.block
    if layout.model.network.is_growing_set:
        declarations = "const uint64_t cell = first_cell + (uint64_t)__builtin_ctzll(bits), index = cell;"
        loop = emit_word_loop(block, "row", f"for (; bits; bits &= bits - 1) {{\n    {declarations}\n    {body} }}")
    else:
        loop = f"""
    for (int64_t cell = 0; cell < {block.count}; cell++) {{
        const int64_t code = (int64_t){get(block, "row", "cell")}, index = code - {messages.codes.start};
        if (index < 0 || index >= {len(messages.codes)}) continue;
        {body}
    }}"""
    return _emit_row_loop(layout, messages.sender, loop)


def _emit_values(messages: _ShiftedMessages, body: str) -> str:
    """Return C code that binds `value` to each shifted argument of the message at `index`."""

    def emit_argument(argument: tuple[int, int]) -> str:
        stride, size = argument
        return f"const uint64_t value = (uint32_t)index / (uint32_t){stride} % (uint32_t){size}; {body}"

    return emit_each(map(emit_argument, messages.strides))


def _emit_clear(messages: _ShiftedMessages) -> str:
    return put(messages.block, "row", "0", "cell")


def _emit_move_bit(messages: _ShiftedMessages) -> str:
    """Return C code that moves a set bit down. All bits move in ascending order, so the target is already free."""
    target = f"const uint64_t target = cell - least * {messages.distance};"
    return f"{target} {_emit_clear(messages)} {put(messages.block, 'row', '1', 'target')}"


def _emit_lower_code(messages: _ShiftedMessages) -> str:
    """Return C code that shifts a message on a link.

    A sorted link stays sorted, because all codes of one message type shift by the same amount.
    """
    return put(messages.block, "row", f"code - least * {messages.distance}", "cell")
