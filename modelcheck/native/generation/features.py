"""Generate the C functions that extract the features of a state, which guide random walks.

`walk.c` uses `model_features` to tell rare states from common ones.

There is one feature per process, which hashes its local state without its identity, such as "a leader with two votes".
There is also one per pair of processes, which hashes both local states, their references to each other, and the
messages on the links between them. A pair of different types also includes its messages to a third type, such as a
client and its lock service with a write in flight. A monotonic message set is ignored, because it only grows.

Most of these features differ only in the progress of an election. Coarser views therefore describe each process and
each pair by fewer variables, so that a new combination of application data stands out.
"""

from collections.abc import Iterable, Iterator
from typing import assert_never

from oneleader.modelcheck.native.generation.rows import get
from oneleader.modelcheck.native.states.state_layout import Block, Layout, Members, MessageCode, PlainValue, ProcessCode
from oneleader.spec.protocol import PropertyKind, Protocol
from oneleader.spec.traversal import find_reads
from oneleader.spec.types import SetType

LEFT_OUT = ("sent_", "led")


def emit_features(layout: Layout) -> str:
    model = layout.model
    kinds = model.protocol.kinds
    views = [*choose_views(model.protocol), None]
    functions = [_emit_pair_hash(layout, a, b) for a in range(len(kinds)) for b in range(len(kinds))]
    lines = []
    for number, view in enumerate(views):
        for index, kind in enumerate(kinds):
            names = {f"var_{name}" for owner, name in view or () if owner == kind.name}
            blocks = (block for block in _iter_feature_blocks(layout, index) if view is None or block.name in names)
            function = f"look_{number}_{index}"
            functions.append(_emit_process_hash(layout, index, function, blocks))
            lines.append(
                f"    for (int64_t i = 0; i < {model.sizes[index]}; i++)\n"
                f"        {_look(layout, index, 'i')} = {function}({_row(layout, index, 'i')}, i) + {number};"
            )
        lines += _emit_pairs(layout, has_links=view is None)
    return "\n\n".join(
        [
            f"#define MODEL_PROCESSES {sum(model.sizes)}\n#define MODEL_VIEWS {len(views)}",
            *functions,
            "static uint64_t model_features(const uint64_t *state, uint64_t *out)\n{\n"
            "    uint64_t rows[ROW_WORDS], looks[MODEL_PROCESSES], cost = 0;\n    unpack(state, rows);\n"
            + "\n".join([*lines, *_emit_cost(layout)])
            + "\n    return cost;\n}",
        ]
    )


def choose_views(protocol: Protocol) -> list[frozenset[tuple[str, str]]]:
    """Return the variables of the coarse views: the data without the state of the election, and then with it.

    Data is whatever is durable or matters to a safety property, except for volatile sets, which usually count replies.
    """
    read = find_reads(protocol, tuple(item for item in protocol.properties if item.kind is PropertyKind.SAFETY))
    data = frozenset(
        (kind.name, item.name)
        for kind in protocol.kinds
        for item in kind.variables
        if not item.given and (item.durable or ((kind.name, item.name) in read and not isinstance(item.type, SetType)))
    )
    election = find_reads(protocol, protocol.leader) if protocol.leader else set()
    return list(dict.fromkeys(view for view in (data - election, data | election) if view))


def _emit_pairs(layout: Layout, *, has_links: bool) -> Iterator[str]:
    """Yield C code that stores the feature of each process, followed by those of its pairs with later processes."""

    def emit_half(a: int, b: int, own: str, other: str) -> str:
        link = f" ^ noted_{a}_{b}({_row(layout, a, own)}, {other})" if has_links else ""
        return f"multiply_mix({_look(layout, a, own)}{link}, UINT64_C(0xa0761d6478bd642f))"

    sizes = layout.model.sizes
    for a, size in enumerate(sizes):
        yield f"    for (int64_t i = 0; i < {size}; i++) {{\n        *out++ = {_look(layout, a, 'i')};"
        for b in range(a, len(sizes)):
            yield f"        for (int64_t j = {'i + 1' if a == b else '0'}; j < {sizes[b]}; j++)"
            yield f"            *out++ = {emit_half(a, b, 'i', 'j')} + {emit_half(b, a, 'j', 'i')};"
        yield "    }"


def _emit_cost(layout: Layout) -> Iterator[str]:
    """Yield C code that adds the greatest value of each bounded variable to `cost`."""
    for owner, name in sorted(layout.model.caps.declared):
        index = layout.model.kind_index[owner]
        block = layout.rows[index].blocks.get(f"var_{name}")
        if block is not None and block.width and block.count == 1:
            value = get(block, f"({_row(layout, index, 'i')})")
            yield "    {\n        uint64_t most = 0;"
            yield f"        for (int64_t i = 0; i < {layout.model.sizes[index]}; i++)"
            yield f"            if ({value} > most) most = {value};\n        cost += most;\n    }}"


def _look(layout: Layout, index: int, number: str) -> str:
    return f"looks[{sum(layout.model.sizes[:index])} + {number}]"


def _row(layout: Layout, index: int, number: str) -> str:
    return f"rows + {layout.offsets[index]} + {number} * {layout.rows[index].words}"


def _iter_feature_blocks(layout: Layout, index: int) -> Iterator[Block]:
    for block in layout.rows[index].blocks.values():
        if block.width and not block.name.startswith(LEFT_OUT):
            yield block


def _emit_process_hash(layout: Layout, index: int, name: str, blocks: Iterable[Block]) -> str:
    """Return a C function that hashes some blocks of a process, ignoring process identities."""
    kind = layout.model.protocol.kinds[index].name
    lines = []
    for block in blocks:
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
        f"static uint64_t {name}(const uint64_t *row, int64_t me)\n{{\n"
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
