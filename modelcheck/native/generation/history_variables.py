"""Translate quantifiers over in-flight messages and over the leadership history to C. Only properties use them.

Both become loops over the rows of a state that exit as soon as the result is known.
"""

from collections.abc import Callable

from oneleader.modelcheck.native.c_syntax import emit_bits
from oneleader.modelcheck.native.generation.network import emit_decode_arguments
from oneleader.modelcheck.native.generation.rows import emit_mask, emit_row_address
from oneleader.modelcheck.native.generation.values import fresh_name, kind_name, local_name
from oneleader.modelcheck.native.states.state_layout import Block, Layout, SentMessageType
from oneleader.spec.protocol import LeaderQuantification, Local, Message, MessageQuantification, Quantifier
from oneleader.spec.types import kind_of


def quantify_messages(part: MessageQuantification, body: str, layout: Layout, rows: str) -> str:
    """Return a C expression that quantifies the C condition `body` over the in-flight messages in `rows`."""
    loop = _QuantifierLoop(part.quantifier, body)
    if layout.model.network.is_growing_set:
        sending = layout.sending(part.message)
        sent = None if sending is None or part.later is not None else sending
        return loop.nothing if sent is None else loop.wrap(_emit_set_loops(part, sent, loop, layout, rows))
    message = layout.model.protocol.message(part.message)
    codes = {m.name: (first, count) for m, first, count in layout.code_ranges(message.sender, message.receiver)}
    needed = [part.message] if part.later is None else [part.message, part.later[0]]
    ordered = part.later is None or part.is_beside or not layout.model.network.reordering
    if not ordered or any(name not in codes for name in needed):
        return loop.nothing
    return loop.wrap(_emit_link_loops(part, message, codes, loop, layout, rows))


def quantify_leaders(part: LeaderQuantification, body: str, layout: Layout, rows: str) -> str:
    """Return a C expression that quantifies `body` over all past and present leaders and their tokens."""
    loop = _QuantifierLoop(part.quantifier, body)
    index = layout.model.kind_index[kind_of(part.process.type)]
    token = f"            const int64_t {local_name(part.token)} = (int64_t)cell;\n            {loop.test}\n"
    bits = _emit_bit_loop(layout.rows[index].get_block("led"), loop, token)
    return loop.wrap(_emit_row_loop(layout, index, rows, part.process, loop, bits))


class _QuantifierLoop:
    """The C fragments that evaluate a quantifier, using one variable for the result so far."""

    def __init__(self, quantifier: Quantifier, body: str) -> None:
        self.exists = quantifier is Quantifier.EXISTS
        self.found = fresh_name("q")
        self.goes_on = f"!{self.found}" if self.exists else self.found
        self.test = f"if ({body}) {self.found} = 1;" if self.exists else f"if (!({body})) {self.found} = 0;"

    @property
    def nothing(self) -> str:
        """The value of the quantifier over an empty domain."""
        return f"INT64_C({int(not self.exists)})"

    def wrap(self, loops: str) -> str:
        return f"({{ int64_t {self.found} = {int(not self.exists)};\n{loops}    {self.found}; }})"


def _emit_row_loop(layout: Layout, index: int, rows: str, process: Local, loop: _QuantifierLoop, inner: str) -> str:
    """Return a C loop over the processes of one type, which binds `row` to the row of each."""
    name = local_name(process)
    return (
        f"    for (int64_t {name} = 0; {name} < {layout.model.sizes[index]} && {loop.goes_on}; {name}++) {{\n"
        f"        const uint64_t *row = {emit_row_address(layout, index, name, rows)};\n"
        f"{inner}    }}\n"
    )


def _emit_bit_loop(block: Block, loop: _QuantifierLoop, inner: str) -> str:
    """Return a C loop over the set bits of a block of `row`, which binds `cell` to the index of each."""
    # `emit_word_loop` would unroll the loop, so the code would grow exponentially with nested quantifiers.
    words = (block.count + block.per_word - 1) // block.per_word
    full, last = emit_mask(block.per_word), emit_mask(block.count - (words - 1) * block.per_word)
    count, first, shift, per_word = words, block.word, block.shift, block.per_word
    bits = f"row[{first} + word] >> {shift} & (word + 1 == {count} ? {last} : {full})"
    return (
        f"        for (int64_t word = 0; word < {count}; word++)\n"
        f"        for (uint64_t bits = {bits}; bits && {loop.goes_on}; bits &= bits - 1) {{\n"
        f"            const uint64_t cell = word * {per_word} + (uint64_t)__builtin_ctzll(bits); (void)cell;\n"
        f"{inner}        }}\n"
    )


def _emit_set_loops(
    part: MessageQuantification, sending: SentMessageType, loop: _QuantifierLoop, layout: Layout, rows: str
) -> str:
    message = sending.message
    index = layout.model.kind_index[message.sender]
    receivers = layout.model.size(message.receiver)
    sender, receiver = local_name(part.sender), local_name(part.receiver)
    number = "cell" if sending.broadcast_only else f"(cell / {receivers})"
    arguments = emit_decode_arguments(layout, message, number, tuple(local_name(p) for p in part.parameters))
    if sending.broadcast_only:
        others = f"if ({receiver} != {sender}) " if message.sender == message.receiver else ""
        ends = f"for (int64_t {receiver} = 0; {receiver} < {receivers} && {loop.goes_on}; {receiver}++) {others}"
    else:
        ends = f"const int64_t {receiver} = (int64_t)(cell % {receivers});\n            "
    inner = f"            {arguments}\n            {ends}{{ {loop.test} }}\n"
    bits = _emit_bit_loop(layout.rows[index].blocks[f"sent_{message.name}"], loop, inner)
    return _emit_row_loop(layout, index, rows, part.sender, loop, bits)


def _emit_link_loops(
    part: MessageQuantification,
    message: Message,
    codes: dict[str, tuple[int, int]],
    loop: _QuantifierLoop,
    layout: Layout,
    rows: str,
) -> str:
    index = layout.model.kind_index[message.sender]
    link = f"{kind_name(message.sender)}___{message.receiver}"
    receiver = local_name(part.receiver)
    receivers = layout.model.size(message.receiver)

    def emit_positions(
        of: str, parameters: tuple[Local, ...], first: str, inner: Callable[[str], str], excluded: str | None = None
    ) -> str:
        """Return a C loop over the messages named `of` on a link, from position `first`, skipping `excluded`.

        Empty cells have code 0, which matches no message.
        """
        low, count = map(emit_bits, codes[of])
        channel = layout.model.channel
        at, code = fresh_name("i"), fresh_name("c")
        same = f" || {at} == {excluded}" if excluded else ""
        names = tuple(local_name(parameter) for parameter in parameters)
        return (
            f"        for (int64_t {at} = {first}; {at} < {channel} && {loop.goes_on}; {at}++) {{\n"
            f"            const uint64_t {code} = cell_{link}(row, {receiver}, {at});\n"
            f"            if ({code} < {low} || {code} >= {low} + {count}{same}) continue;\n"
            "            "
            f"{emit_decode_arguments(layout, layout.model.protocol.message(of), f'({code} - {low})', names)}\n"
            f"{inner(at)}        }}\n"
        )

    def test(_: str) -> str:
        return f"            {loop.test}\n"

    def emit_second(at: str) -> str:
        assert part.later is not None
        return (
            emit_positions(*part.later, "0", test, at)
            if part.is_beside
            else emit_positions(*part.later, f"{at} + 1", test)
        )

    loops = emit_positions(part.message, part.parameters, "0", test if part.later is None else emit_second)
    each = f"        for (int64_t {receiver} = 0; {receiver} < {receivers} && {loop.goes_on}; {receiver}++) {{\n"
    return _emit_row_loop(layout, index, rows, part.sender, loop, f"{each}{loops}        }}\n")
