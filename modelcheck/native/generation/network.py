"""Generate the C helpers for messages, links and network partitions."""

from collections.abc import Iterator

from oneleader.modelcheck.native.c_syntax import emit_if
from oneleader.modelcheck.native.generation.rows import emit_row_address, get, put
from oneleader.modelcheck.native.generation.values import c_type, from_code, kind_name
from oneleader.modelcheck.native.source import read_c_source
from oneleader.modelcheck.native.states.state_layout import Layout
from oneleader.spec.protocol import Message


def emit_decode_arguments(layout: Layout, message: Message, index: str, names: tuple[str, ...]) -> str:
    """Return C declarations that decode a message's arguments from its mixed-radix `index`."""
    lines = []
    rest = index
    for position in reversed(range(len(message.parameters))):
        type_ = message.parameters[position][1]
        size = layout.argument_size(message, position)
        code = f"{rest} % {size}" if position else rest
        lines.append(f"const {c_type(type_)} {names[position]} = {from_code(type_, code)};")
        rest = f"{rest} / {size}"
    return " ".join(reversed(lines))


def emit_partition_helpers(layout: Layout) -> Iterator[str]:
    """Yield the C helpers for partitions, which are stored as the set of processes cut off from the first process."""
    if not layout.has_sides:
        return
    names = [kind_name(kind.name) for kind in layout.model.protocol.kinds]
    kind_rows = [
        (name, emit_row_address(layout, i, "k", "rows"), layout.model.sizes[i]) for i, name in enumerate(names)
    ]
    yield (
        "static void normalise_sides(uint64_t *rows)\n{\n"
        f"    if (!{names[0]}___side(rows))\n        return;\n"
        + "\n".join(
            f"    for (int k = 0; k < {size}; k++)\n        set_{name}___side({row}, !{name}___side({row}));"
            for name, row, size in kind_rows
        )
        + "\n}"
    )
    yield (
        "static inline uint64_t side_signature(const uint64_t *rows, int64_t side)\n{\n    uint64_t same = 0;\n"
        + "\n".join(
            f"    for (int k = 0; k < {size}; k++)\n        same += {name}___side({row}) == side;"
            for name, row, size in kind_rows
        )
        + "\n    return same << 56;\n}"
    )


def emit_link_helpers(layout: Layout) -> Iterator[str]:
    """Yield the C helpers for links.

    For each receiver, the sender's row has `channel` cells. They hold message codes, followed by zeros.
    """
    model = layout.model
    for kind, row in zip(model.protocol.kinds, layout.rows, strict=False):
        for receiver in model.protocol.kinds:
            block = row.blocks.get(f"link_{receiver.name}")
            if block is None:
                continue
            name = f"{kind_name(kind.name)}___{receiver.name}"
            channel = model.channel
            cell = f"to * {channel} + i"
            yield (
                f"static inline uint64_t cell_{name}(const uint64_t *row, int64_t to, int64_t i)\n"
                f"{{ return {get(block, 'row', cell)}; }}\n"
                f"static inline void put_cell_{name}(uint64_t *row, int64_t to, int64_t i, uint64_t code)\n"
                f"{{ {put(block, 'row', 'code', cell)} }}"
            )
            lower = f"LIMIT({model.lower_channel or model.channel}, {channel})"
            words = {"LINK": name, "CHANNEL": channel, "FULL": lower, "REORDERS": int(model.network.reordering)}
            yield read_c_source("link.c", words)


def emit_drop_undeliverable(layout: Layout) -> str:
    """Return the C function `drop_what_goes_nowhere(rows)`, which drops the messages to crashed processes.

    It is used in phases in which crashed processes do not recover.
    """
    model = layout.model
    lines = []
    for index, kind in enumerate(model.protocol.kinds):
        for other, receiver in enumerate(model.protocol.kinds):
            block = layout.rows[index].blocks.get(f"link_{receiver.name}")
            if block is None:
                continue
            to, row = emit_row_address(layout, other, "to", "rows"), emit_row_address(layout, index, "j", "rows")
            lines.append(
                f"    for (int64_t to = 0; to < {model.sizes[other]}; to++)\n"
                f"        if (!{kind_name(receiver.name)}___up({to}))\n"
                f"            for (int64_t j = 0; j < {model.sizes[index]}; j++)\n"
                f"                for (int64_t i = 0; i < {model.channel}; i++)\n"
                f"                    put_cell_{kind_name(kind.name)}___{receiver.name}({row}, to, i, 0);"
            )
    body = emit_if(layout.has_crash, "\n".join(lines))
    return (
        f"static __attribute__((unused)) void drop_what_goes_nowhere(uint64_t *rows)\n{{\n    (void)rows;\n{body}\n}}"
    )
