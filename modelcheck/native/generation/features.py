"""Generate the C functions that extract the features of a state, which guide random walks.

`walk.c` uses `model_features` to tell rare states from common ones, and `model_amounts` to classify steps.

There is one feature per process, which hashes its local state without its identity, such as "a leader with two votes".
There is also one per pair of processes, which hashes both local states, their references to each other, and the
messages on the links between them. A pair of different types also includes its messages to a third type, such as a
client and its lock service with a write in flight. A monotonic message set is ignored, because it only grows.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import assert_never

from oneleader.modelcheck.native.generation.rows import get
from oneleader.modelcheck.native.states.state_layout import Block, Layout, Members, MessageCode, PlainValue, ProcessCode

LEFT_OUT = ("sent_", "led")


def emit_features(layout: Layout) -> str:
    model = layout.model
    kinds = model.protocol.kinds
    total = sum(model.sizes)
    own = [
        f"    for (int64_t i = 0; i < {size}; i++)\n"
        f"        *out++ = *look++ = look_{index}({_row(layout, index, 'i')}, i);"
        for index, size in enumerate(model.sizes)
    ]
    pairs = []
    firsts = [sum(model.sizes[:index]) for index in range(len(kinds))]
    for a in range(len(kinds)):
        for b in range(a, len(kinds)):
            towards = f"noted_{a}_{b}({_row(layout, a, 'i')}, j)"
            back = f"noted_{b}_{a}({_row(layout, b, 'j')}, i)"
            pairs.append(
                f"    for (int64_t i = 0; i < {model.sizes[a]}; i++)\n"
                f"        for (int64_t j = {'i + 1' if a == b else '0'}; j < {model.sizes[b]}; j++)\n"
                f"            *out++ = multiply_mix(looks[{firsts[a]} + i] ^ {towards}, UINT64_C(0xa0761d6478bd642f))\n"
                f"                + multiply_mix(looks[{firsts[b]} + j] ^ {back}, UINT64_C(0xa0761d6478bd642f));"
            )
    return "\n\n".join(
        [
            f"#define MODEL_FEATURES {total + total * (total - 1) // 2}",
            _emit_amounts(layout),
            *(_emit_process_hash(layout, index) for index in range(len(kinds))),
            *(_emit_pair_hash(layout, a, b) for a in range(len(kinds)) for b in range(len(kinds))),
            "static void model_features(const uint64_t *state, uint64_t *out)\n{\n"
            f"    uint64_t rows[ROW_WORDS], looks[{total}], *look = looks;\n    unpack(state, rows);\n"
            + "\n".join([*own, *pairs])
            + "\n}",
        ]
    )


def _row(layout: Layout, index: int, number: str) -> str:
    return f"rows + {layout.offsets[index]} + {number} * {layout.rows[index].words}"


def _iter_feature_blocks(layout: Layout, index: int) -> Iterator[Block]:
    for block in layout.rows[index].blocks.values():
        if block.width and not block.name.startswith(LEFT_OUT):
            yield block


def _emit_amounts(layout: Layout) -> str:
    """Return the C function `model_amounts`, which sums each variable, clock and link type over all processes."""
    lines = []
    for index, size in enumerate(layout.model.sizes):
        for block in _iter_feature_blocks(layout, index):
            value = get(block, f"({_row(layout, index, 'i')})", "key")
            match block.content:
                case PlainValue():
                    pass
                case ProcessCode(_, first) if not first:
                    continue  # It is never `none`, so the count is constant.
                case ProcessCode() | MessageCode():
                    value = f"{value} != 0"
                case Members():
                    value = f"(uint64_t)__builtin_popcountll({value})"
                case _:
                    assert_never(block.content)
            lines.append(
                f"    sum = 0;\n    for (int64_t i = 0; i < {size}; i++)\n"
                f"        for (uint64_t key = 0; key < {block.count}; key++)\n            sum += {value};\n"
                "    *out++ = sum;"
            )
    return (
        f"#define MODEL_AMOUNTS {len(lines)}\n"
        "static void model_amounts(const uint64_t *state, uint64_t *out)\n{\n"
        "    uint64_t rows[ROW_WORDS], sum;\n    unpack(state, rows);\n    (void)out; (void)sum;\n"
        + "\n".join(lines)
        + "\n}"
    )


def _emit_process_hash(layout: Layout, index: int) -> str:
    """Return a C function that hashes the local state of a process, ignoring process identities."""
    kind = layout.model.protocol.kinds[index].name
    lines = []
    for block in _iter_feature_blocks(layout, index):
        if isinstance(block.content, MessageCode):
            continue
        value = get(block, "row", "key")
        match block.content:
            case PlainValue():
                pass
            case ProcessCode(type_, first):
                me = f"x == (uint64_t)me + {first} ? 1 : 2" if type_ == kind else "2"
                value = f"({{ const uint64_t x = {value}; {'x == 0 ? 0 : ' if first else ''}{me}; }})"
            case Members(type_):
                me = " << 1 | (x >> me & 1)" if type_ == kind else ""
                value = f"({{ const uint64_t x = {value}; (uint64_t)__builtin_popcountll(x){me}; }})"
            case _:
                assert_never(block.content)
        lines.append(
            f"    sum = 0;\n    for (uint64_t key = 0; key < {block.count}; key++)\n"
            f"        sum += multiply_mix({value} + 1, UINT64_C(0x8ebc6af09c88c6e3));\n"
            "    h = multiply_mix(h ^ sum, UINT64_C(0xe7037ed1a0b428db));"
        )
    return (
        f"static uint64_t look_{index}(const uint64_t *row, int64_t me)\n{{\n"
        f"    uint64_t sum, h = UINT64_C({index + 1}) * UINT64_C(0x589965cc75374cc3);\n"
        "    (void)row; (void)me; (void)sum;\n" + "\n".join(lines) + "\n    return h;\n}"
    )


def _emit_pair_hash(layout: Layout, a: int, b: int) -> str:
    """Return a C function that hashes what a process of type `a` stores about a process of type `b`."""
    kinds = layout.model.protocol.kinds
    lines = []
    for block in _iter_feature_blocks(layout, a):
        if isinstance(block.content, MessageCode):
            if a != b and block.content.receiver not in (kinds[a].name, kinds[b].name):
                lines.append(
                    f"    for (uint64_t key = 0; key < {block.count}; key++)\n"
                    f"        h += multiply_mix({get(block, 'row', 'key')}, UINT64_C(0x8ebc6af09c88c6e3));"
                )
            if block.content.receiver == kinds[b].name:
                cells = (f"other * {layout.model.channel} + {place}" for place in range(layout.model.channel))
                lines += [f"    h = h * 1009 + {get(block, 'row', cell)};" for cell in cells]
        elif block.dims and block.dims[0].kind == kinds[b].name:
            lines.append(f"    h = h * 31 + {get(block, 'row', 'other')};")
        elif block.dims:
            continue
        elif isinstance(block.content, ProcessCode) and block.content.kind == kinds[b].name:
            lines.append(f"    h = h * 2 + ({get(block, 'row')} == (uint64_t)other + {block.content.first});")
        elif isinstance(block.content, Members) and block.content.kind == kinds[b].name:
            lines.append(f"    h = h * 2 + ({get(block, 'row')} >> other & 1);")
    return (
        f"static inline uint64_t noted_{a}_{b}(const uint64_t *row, int64_t other)\n{{\n"
        "    uint64_t h = 1;\n    (void)row; (void)other;\n" + "\n".join(lines) + "\n    return h;\n}"
    )
