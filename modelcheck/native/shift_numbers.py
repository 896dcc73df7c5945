"""Generate the C code that normalizes epochs, by shifting each group of related numbers so that its minimum is 0.

`modelcheck.analysis.shiftable_numbers` determines the groups.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import prod

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch
from oneleader.modelcheck.native.property_switch import emit_property_switch
from oneleader.modelcheck.native.rows import get, put
from oneleader.modelcheck.native.state_layout import Block, Layout
from oneleader.spec.environment import may_be_down


def emit_rebase(layout: Layout, by_property: Sequence[tuple[Epoch, ...]], *, optional: bool) -> str:
    """Return the C function `rebase(rows)`, given the epochs of each property of the program.

    If it is `optional`, `model_rebasing` switches it on and off at run time.
    """
    bodies = [
        "\n".join(_emit_epoch_shift(layout, epoch, number, optional=optional) for number, epoch in enumerate(epochs))
        for epochs in by_property
    ]
    body = emit_property_switch(bodies)
    inline = "" if body else "inline "
    guard = "    if (!model_rebasing)\n        return;\n" if optional else ""
    return f"static {inline}void rebase(uint64_t *rows)\n{{\n    (void)rows;\n{guard}{body}\n}}"


def _emit_epoch_shift(layout: Layout, epoch: Epoch, number: int, *, optional: bool) -> str:
    """Return C code that shifts one epoch.

    Process variables are scanned before messages, because usually one is 0 and nothing needs to be done. When
    `model_levelling` is set, a crashed process is left out of the minimum and its variable is set to 0.
    """
    least, shift = [], []
    for kind, variable in epoch.variables:
        index = layout.model.kind_index[kind]
        row = f"(rows + {layout.offsets[index]} + i * {layout.rows[index].words})"
        block = layout.rows[index].blocks[f"var_{variable}"]
        loop = f"    for (int i = 0; i < {layout.model.sizes[index]}; i++) {{"
        if optional and may_be_down(layout.model.faults, kind):
            loop += f" if (model_levelling && !{kind}___up({row})) {{ {put(block, row, '0')} continue; }}"
        least.append(f"{loop} const uint64_t v = {get(block, row)}; if (v < least) least = v; }}")
        if block.width:
            shift.append(f"{loop} {row}[{block.word}] -= least << {block.shift}; }}")
    in_flight = list(
        _emit_set_shifts(layout, epoch) if layout.model.network.is_growing_set else _emit_link_shifts(layout, epoch)
    )
    least.append("    if (!least) goto done;")
    if optional and layout.model.network.is_growing_set:
        least += ["    if (model_rebasing == REBASE_DROPPING_STALE) {", *_drop_stale(layout, epoch), "    }"]
    least += [
        *(find_min for find_min, _ in in_flight),
        "    if (!least || least == UINT64_MAX) goto done;",
    ]
    shift += [apply_shift for _, apply_shift in in_flight] + [f"    SHIFTED({number});"]
    opening = "    {\n    __label__ done;\n    uint64_t least = UINT64_MAX;"
    return "\n".join([opening, *least, *shift, "done: __attribute__((unused));\n    }"])


def _strides(layout: Layout, message: str, epoch: Epoch, inner: int) -> list[tuple[int, int]]:
    """Return, for each message argument in the epoch, its stride in the message index and its number of values."""
    declared = layout.model.protocol.message(message)
    sizes = [layout.argument_size(declared, position) for position in range(len(declared.parameters))]
    return [
        (prod(sizes[position + 1 :]) * inner, size)
        for position, size in enumerate(sizes)
        if (message, position) in epoch.arguments
    ]


def _emit_min_update(number: str, strides: list[tuple[int, int]]) -> str:
    return " ".join(
        f"{{ const uint64_t v = {number} / {stride} % {size}; if (v < least) least = v; }}" for stride, size in strides
    )


def _emit_set_shifts(layout: Layout, epoch: Epoch) -> Iterator[tuple[str, str]]:
    """Yield, for each message type in a monotonic set, C code that updates the minimum and C code that shifts."""
    for sending in layout.sendings:
        message = sending.message
        receivers = 1 if sending.broadcast_only else layout.model.size(message.receiver)
        strides = _strides(layout, message.name, epoch, receivers)
        index = layout.model.kind_index[message.sender]
        block = layout.rows[index].blocks[f"sent_{message.name}"]
        if not strides or not block.width:
            continue
        distance = sum(stride for stride, _ in strides)
        loop = (
            f"    for (int i = 0; i < {layout.model.sizes[index]}; i++) {{\n"
            f"    uint64_t *const row = rows + {layout.offsets[index]} + i * {layout.rows[index].words}; (void)row;\n"
        )
        yield (
            loop + "\n".join(_emit_cell_loops(block, f"        {_emit_min_update('cell', strides)}")) + "\n    }",
            loop + "\n".join(_emit_cell_loops(block, _emit_move_bit(block, distance))) + "\n    }",
        )


def _drop_stale(layout: Layout, epoch: Epoch) -> Iterator[str]:
    """Yield C code that removes each message that carries a number below `least`."""
    for sending in layout.sendings:
        message = sending.message
        receivers = 1 if sending.broadcast_only else layout.model.size(message.receiver)
        strides = _strides(layout, message.name, epoch, receivers)
        index = layout.model.kind_index[message.sender]
        block = layout.rows[index].blocks[f"sent_{message.name}"]
        if not strides or not block.width:
            continue
        is_stale = " || ".join(f"cell / {stride} % {size} < least" for stride, size in strides)
        word, bit = f"{block.word} + cell / {block.per_word}", f"{block.shift} + cell % {block.per_word}"
        yield f"    for (int i = 0; i < {layout.model.sizes[index]}; i++) {{"
        yield f"    uint64_t *const row = rows + {layout.offsets[index]} + i * {layout.rows[index].words};"
        yield from _emit_cell_loops(block, f"        if ({is_stale}) row[{word}] &= ~(UINT64_C(1) << ({bit}));")
        yield "    }"


def _emit_cell_loops(block: Block, body: str) -> Iterator[str]:
    """Yield C loops over the set cells of a block, in ascending order."""
    for word in range((block.count + block.per_word - 1) // block.per_word):
        cells = min(block.per_word, block.count - word * block.per_word)
        mask = hex((1 << cells) - 1)
        yield (
            f"    for (uint64_t bits = row[{block.word + word}] >> {block.shift} & UINT64_C({mask}); bits; "
            f"bits &= bits - 1) {{\n        const uint64_t cell = (uint64_t)__builtin_ctzll(bits) + "
            f"{word * block.per_word};\n{body}\n    }}"
        )


def _emit_move_bit(block: Block, distance: int) -> str:
    """Return C code that moves a set bit down. All bits move in ascending order, so the target is already free."""
    place = f"row[{block.word} + {{}} / {block.per_word}]"
    bit = f"UINT64_C(1) << ({block.shift} + {{}} % {block.per_word})"
    return (
        f"        const uint64_t to = cell - least * {distance};\n"
        f"        {place.format('cell')} &= ~({bit.format('cell')});\n"
        f"        {place.format('to')} |= {bit.format('to')};"
    )


def _emit_link_shifts(layout: Layout, epoch: Epoch) -> Iterator[tuple[str, str]]:
    """Yield the same pairs as `_emit_set_shifts`, for messages on links.

    A sorted link stays sorted, because all codes of one message type shift by the same amount.
    """
    model = layout.model
    for index, kind in enumerate(model.protocol.kinds):
        for receiver in model.protocol.kinds:
            block = layout.rows[index].blocks.get(f"link_{receiver.name}")
            if block is None:
                continue
            least, shift = "", ""
            for message, first, count in layout.code_ranges(kind.name, receiver.name):
                strides = _strides(layout, message.name, epoch, 1)
                if strides:
                    within = f"if (code >= {first} && code < {first + count})"
                    distance = sum(stride for stride, _ in strides)
                    least += (
                        f"        {within} {{ const uint64_t n = code - {first}; {_emit_min_update('n', strides)} }}\n"
                    )
                    shift += f"        {within} code_after -= least * {distance};\n"
            if not least:
                continue
            mask = hex((1 << block.width) - 1)
            word = f"row[{block.word} + cell / {block.per_word}]"
            at = f"({block.shift} + cell % {block.per_word} * {block.width})"
            loop = (
                f"    for (int i = 0; i < {model.sizes[index]}; i++)\n"
                f"    for (uint64_t cell = 0; cell < {block.count}; cell++) {{\n"
                f"        uint64_t *const row = rows + {layout.offsets[index]} + i * {layout.rows[index].words};\n"
                f"        const uint64_t code = {word} >> {at} & UINT64_C({mask});\n"
            )
            yield (
                f"{loop}{least}    }}",
                (
                    f"{loop}        uint64_t code_after = code;\n{shift}"
                    f"        {word} = ({word} & ~(UINT64_C({mask}) << {at})) | code_after << {at};\n    }}"
                ),
            )
