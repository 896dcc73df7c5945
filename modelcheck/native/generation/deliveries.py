"""Generate the C code that delivers, duplicates or loses in-flight messages."""

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.native.c_syntax import emit_bits, emit_each, emit_table
from oneleader.modelcheck.native.generation.checks import find_observed_messages
from oneleader.modelcheck.native.generation.emit_context import EmitContext
from oneleader.modelcheck.native.generation.enabled_messages import (
    MessageFilter,
    build_message_filter,
    emit_mask_tables,
)
from oneleader.modelcheck.native.generation.flags import emit_connectivity_test, is_able
from oneleader.modelcheck.native.generation.handler_calls import fault_label, run
from oneleader.modelcheck.native.generation.network import emit_decode_arguments
from oneleader.modelcheck.native.generation.rows import emit_mask
from oneleader.modelcheck.native.generation.values import kind_name
from oneleader.modelcheck.native.states.state_layout import WORD_BITS, SentMessageType
from oneleader.spec.environment import MessageStep, steps_of_messages
from oneleader.spec.protocol import Message, ProcessKind


def _emit_arguments(context: EmitContext, message: Message, index: str) -> tuple[str, tuple[str, ...]]:
    """Return C declarations that decode a message's arguments from its index, and the declared names."""
    names = tuple(f"x{position}" for position in range(len(message.parameters)))
    return emit_decode_arguments(context.layout, message, index, names), names


# Monotonic message set: one bit per message --------------------------------------------------------------------------


def from_set(context: EmitContext, index: int, kind: ProcessKind) -> Iterator[str]:
    """Yield C code that delivers to process `me` each sent message that may have an effect.

    The surrounding code must have checked that `me` is able to act.
    """
    for sending in context.layout.sendings:
        message = sending.message
        function = context.function(kind.name, f"message_{message.name}")
        if message.receiver != kind.name or function is None:
            continue
        sender = context.model.kind_index[message.sender]
        block = context.layout.rows[sender].blocks[f"sent_{message.name}"]
        enabled = build_message_filter(function.handlers, block, replace(context.context("from"), kind=kind.name))
        words = (block.count + block.per_word - 1) // block.per_word
        yield emit_each(_emit_word_deliveries(context, index, sending, enabled, word) for word in range(words))


def _emit_word_deliveries(
    context: EmitContext, index: int, sending: SentMessageType, enabled: MessageFilter | None, word: int
) -> str:
    """Return C code that delivers the messages in one word of a block.

    The bits of all senders are first gathered into one word if they fit, because one loop has better branch prediction
    than a loop per sender.
    """
    message = sending.message
    sender = context.model.kind_index[message.sender]
    senders = context.model.sizes[sender]
    block = context.layout.rows[sender].blocks[f"sent_{message.name}"]
    receivers = 1 if sending.broadcast_only else context.model.size(message.receiver)
    first = word * block.per_word
    cells = min(block.per_word, block.count - first)
    cell_mask = emit_mask(cells)
    if receivers > 1:
        by_receiver = (sum(1 << c for c in range(cells) if (first + c) % receivers == to) for to in range(receivers))
        cell_mask = f"{emit_table(by_receiver)}[me]"
    prelude = "".join(f"    {line}\n" for line in emit_mask_tables(block, enabled.positions, word)) if enabled else ""
    may = enabled.may if enabled else ""
    if enabled and not enabled.by_sender:
        prelude += f"    const uint64_t may = {may} & {cell_mask};\n"
        cell_mask, may = "may", ""
    sender_row = context.row(sender, "j", "from")
    bits = f"{sender_row}[{block.word + word}] >> {block.shift} & {cell_mask}"
    declarations, names = _emit_arguments(context, message, "index")
    to_self = "if (j == me) continue;" if sending.broadcast_only and message.sender == message.receiver else ""
    group_size, stride = (senders, cells) if cells * senders <= WORD_BITS else (1, WORD_BITS)
    return f"""
{prelude}    for (int64_t group = 0; group < {senders}; group += {group_size}) {{
        uint64_t all = 0;
        UNROLL
        for (int64_t member = 0; member < {group_size}; member++) {{
            const int64_t j = group + member;
            {to_self}
            if (!({emit_connectivity_test(context, sender, index)})) continue;
            all |= ({bits}{may and " & " + may}) << member * {stride};
        }}
        for (uint64_t bits = all; bits; bits &= bits - 1) {{
            const uint32_t found = (uint32_t)__builtin_ctzll(bits), member = found / (uint32_t){stride};
            const int64_t j = group + member;
            const uint64_t index = (uint64_t)({first} + found - member * {stride}) / {receivers};
            (void)index;
            {declarations}
            {context.copy_row(index)} {run(context, index, f"message_{message.name}", "from", ("j", *names))}
        }}
    }}"""


# Links: queues or sorted multisets of message codes ------------------------------------------------------------------


def from_links(context: EmitContext, index: int, kind: ProcessKind) -> Iterator[str]:
    """Yield C code for the message steps on all links to the processes of one type."""
    steps = steps_of_messages(context.model.network)
    for sender, sending_kind in enumerate(context.model.protocol.kinds):
        if not context.layout.code_ranges(sending_kind.name, kind.name):
            continue
        link = f"{kind_name(sending_kind.name)}___{kind.name}"
        row = context.row(sender, "j", "from")
        is_duplicate = f"i > 0 && cell_{link}({row}, me, i - 1) == code" if context.model.network.reordering else "0"
        first = "1" if context.model.network.reordering else "i == 0"
        may_fail = f"model_phase == FAULTY{_emit_not_spared(context, sending_kind.name, kind.name)}"
        if context.model.has_intact_links:  # Such a model has no pauses, so a receiver is able unless it is down.
            may_fail += f" && !({is_able(context, kind, context.row(index, 'me', 'from'))})"
        lost = "\n".join(_emit_loss(context, may_fail) for step in steps if not step.arrives)
        arriving = "\n".join(_emit_delivery(context, sender, index, step, may_fail) for step in steps if step.arrives)
        is_connected = emit_connectivity_test(context, sender, index)
        can_receive = f"{is_able(context, kind, context.row(index, 'me', 'from'))} && {is_connected}"
        yield context.emit_process_loop(
            index,
            f"""
    for (int64_t j = 0; j < {context.model.sizes[sender]}; j++)
    for (int64_t i = 0; i < {context.model.channel}; i++) {{
        const uint64_t code = cell_{link}({row}, me, i);
        if (!code) break;
        if ({is_duplicate}) continue; /* equal messages give the same step */
        memcpy(base, from, ROW_BYTES);
        take_{link}({context.row(sender, "j", "base")}, me, i);
{lost}
        if (!({first} && {can_receive})) continue;
{arriving}
    }}""",
        )


def _emit_not_spared(context: EmitContext, sender: str, receiver: str) -> str:
    """Return an extra C conjunct that excludes the fault-free links from `j` to `me`, or an empty string."""
    spared = [
        f"(j == {j.number} && me == {me.number})"
        for j in context.model.spared
        for me in context.model.spared
        if (j.kind, me.kind) == (sender, receiver) and context.model.is_spared(j, me)
    ]
    return f" && !({' || '.join(spared)})" if spared else ""


def _emit_loss(context: EmitContext, may_fail: str) -> str:
    """Return C code for the loss of a message, which has already been removed from `base`."""
    seen = int(bool(find_observed_messages(context)))
    return f"""
        if ({may_fail}) {{
            uint64_t rows[ROW_WORDS];
            memcpy(rows, base, ROW_BYTES);
            {fault_label(context)}
            finish(w, from, rows, STEP, {seen});
        }}"""


def _emit_delivery(context: EmitContext, sender: int, index: int, step: MessageStep, may_fail: str) -> str:
    """Return C code that delivers message `code` to process `me`. Duplication is possible only while faults occur."""
    base = "from" if step.stays else "base"
    kinds = context.model.protocol.kinds
    branches = []
    for message, first, count in context.layout.code_ranges(kinds[sender].name, kinds[index].name):
        declarations, names = _emit_arguments(context, message, "index")
        start, end = emit_bits(first), emit_bits(first + count)
        branches.append(f"""
        if (code >= {start} && code < {end}{f" && {may_fail}" if step.stays else ""}) {{
            const uint64_t index = code - {start}; (void)index;
            {declarations}
            {context.copy_row(index, base)} {run(context, index, f"message_{message.name}", base, ("j", *names))}
        }}""")
    return "".join(branches)
