"""Generate the C code that symmetry reduction needs: exchanges of two processes, and their signatures.

A signature is invariant under renaming. `canonical.py` uses both to map each state to the representative of its orbit.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import combinations
from math import prod

from oneleader.modelcheck.native.c_syntax import emit_bits, emit_each, emit_if, emit_table
from oneleader.modelcheck.native.generation.rows import emit_cell_position, emit_mask_loop, emit_row_address, get
from oneleader.modelcheck.native.generation.values import kind_name
from oneleader.modelcheck.native.states.state_layout import (
    Block,
    Dim,
    Layout,
    Members,
    MessageCode,
    PlainValue,
    ProcessCode,
    Row,
)
from oneleader.spec.types import OptionType, ProcessType, SetType


def symmetric_kinds(layout: Layout) -> tuple[int, ...]:
    """Return the indices of the process types that are unordered and have more than one process."""
    model = layout.model
    return tuple(i for i, kind in enumerate(model.protocol.kinds) if not kind.ordered and model.sizes[i] > 1)


def has_process_arguments(layout: Layout, content: MessageCode) -> bool:
    return any(
        _is_process(type_)
        for message, _, _ in layout.code_ranges(content.sender, content.receiver)
        for _, type_ in message.parameters
    )


def _is_process(type_: object) -> bool:
    match type_:
        case ProcessType() | SetType() | OptionType(ProcessType()):
            return True
        case _:
            return False


# Swapping two processes ------------------------------------------------------------------------------------------


@dataclass
class _SwapPlan:
    """The bit moves that swap two processes a < b in a row, for each pair (a, b).

    `within` holds delta swaps inside a word, as a mask of the lower bits and a distance. `across` holds fields that
    trade places between words.
    """

    within: dict[tuple[int, str], dict[tuple[int, int], tuple[int, int]]] = field(default_factory=dict)
    across: dict[tuple[int, int], list[tuple[int, int, int, int, int]]] = field(default_factory=dict)

    def add_swap(
        self, pair: tuple[int, int], tag: str, one: tuple[int, int], other: tuple[int, int], width: int
    ) -> None:
        (word, low), (other_word, high) = sorted((one, other))
        if word != other_word:
            self.across.setdefault(pair, []).append((word, low, other_word, high, width))
            return
        places = self.within.setdefault((word, tag), {})
        mask, distance = places.get(pair, (0, high - low))
        assert distance == high - low
        places[pair] = (mask | ((1 << width) - 1) << low, distance)


def _plan_swap(layout: Layout, row: Row, kind: str) -> list[_SwapPlan]:
    """Return the swap plans for a row, to be applied in sequence.

    Swaps that stay within a word commute, and share one plan. A block that spans words needs a plan for each axis.
    """
    shared = _SwapPlan()
    plans = [shared]
    size = layout.model.size(kind)
    for block in row.blocks.values():
        if block.width == 0 or block.count == 0:
            continue
        for axis, dim in enumerate(block.dims):
            if dim.kind == kind:
                exchange = shared
                if block.count > block.per_word:
                    exchange = _SwapPlan()
                    plans.append(exchange)
                _plan_axis_swap(block, axis, size, exchange)
        if isinstance(block.content, Members) and block.content.kind == kind:
            for a, b in combinations(range(size), 2):
                for cell in range(block.count):
                    word, shift = block.place(cell)
                    shared.add_swap((a, b), "stride 1", (word, shift + a), (word, shift + b), 1)
    return plans


def _plan_axis_swap(block: Block, axis: int, size: int, exchange: _SwapPlan) -> None:
    dim = block.dims[axis]
    stride = block.width * prod(later.size for later in block.dims[axis + 1 :])
    tag = f"{block.name} {axis}" if dim.subset else f"stride {stride}"
    for a, b in combinations(range(size), 2):
        for cell, indices in block.cells():
            moved = _swap_index(indices[axis], dim, a, b)
            if moved > indices[axis]:
                other = block.cell((*indices[:axis], moved, *indices[axis + 1 :]))
                exchange.add_swap((a, b), tag, block.place(cell), block.place(other), block.width)


def _swap_index(index: int, dim: Dim, a: int, b: int) -> int:
    """Return the image of an axis index when processes a and b are swapped."""
    if dim.subset:
        bits = (index >> a & 1, index >> b & 1)
        return index if bits[0] == bits[1] else index ^ (1 << a | 1 << b)
    process = index - dim.first
    if process == a:
        return b + dim.first
    return a + dim.first if process == b else index


def pair_number(a: int, b: int) -> int:
    """Return the index of the pair a < b among all pairs. It does not depend on the number of processes."""
    return b * (b - 1) // 2 + a


def emit_exchanges(layout: Layout) -> Iterator[str]:
    """Yield the C functions `exchange_KIND(rows, a, b)`, which swap processes a < b throughout a state."""
    model = layout.model
    for index in symmetric_kinds(layout):
        kind = model.protocol.kinds[index].name
        size = model.sizes[index]
        pairs = sorted(combinations(range(size), 2), key=lambda pair: pair_number(*pair))
        body = [f"static inline void exchange_{kind_name(kind)}(uint64_t *rows, uint32_t a, uint32_t b)", "{"]
        body += ["    const uint32_t pair = b * (b - 1) / 2 + a;", "    (void)pair;"]
        for other, row in enumerate(layout.rows[:-1]):
            body.append(f"    for (int64_t process = 0; process < {model.sizes[other]}; process++) {{")
            body.append(
                f"        uint64_t *const row = {emit_row_address(layout, other, 'process', 'rows')}; (void)row;"
            )
            body += [*_emit_row_swap(layout, row, kind, pairs), "    }"]
        one, other_row = (emit_row_address(layout, index, process, "rows") for process in "ab")
        body.append(f"    for (int i = 0; i < {layout.rows[index].words}; i++) {{")
        body.append(f"        const uint64_t saved = {one}[i];\n        {one}[i] = {other_row}[i];")
        body.append(f"        {other_row}[i] = saved;\n    }}")
        yield "\n".join([*body, "}"])


def _emit_swap_plan(plan: _SwapPlan, pairs: list[tuple[int, int]]) -> str:
    def emit_delta_swap(key: tuple[int, str]) -> str:
        masks, distances = zip(*(plan.within.get(key, {}).get(pair, (0, 0)) for pair in pairs), strict=True)
        word = f"row[{key[0]}]"
        return (
            f"const uint64_t d = {emit_table(distances, 8)}[pair], "
            f"x = ({word} >> d ^ {word}) & {emit_table(masks)}[pair]; {word} ^= x ^ x << d;"
        )

    max_trades = max(map(len, plan.across.values()), default=0)
    fields: list[int] = []
    for pair in pairs:
        trades = plan.across.get(pair, [])
        fields += [value for trade in trades + [(0, 0, 0, 0, 0)] * (max_trades - len(trades)) for value in trade]
    count = max_trades
    table = f"(const struct trade *){emit_table(fields, 16)}"
    across = f"for (int i = 0; i < {count}; i++) trade_fields(row, {table} + pair * {count} + i);"
    return emit_each(map(emit_delta_swap, sorted(plan.within))) + emit_if(max_trades > 0, across)


def _emit_row_swap(layout: Layout, row: Row, kind: str, pairs: list[tuple[int, int]]) -> Iterator[str]:
    yield emit_each(_emit_swap_plan(plan, pairs) for plan in _plan_swap(layout, row, kind))
    for block in row.blocks.values():
        match block.content:
            case ProcessCode(type_, first) if type_ == kind and block.width:
                for cell in range(block.count):
                    word, shift = emit_cell_position(block, cell)
                    yield (
                        f"row[{word}] = exchange_code(row[{word}], {shift}, UINT64_C({hex((1 << block.width) - 1)}), "
                        f"a + {first}, b + {first});"
                    )
            case MessageCode() if has_process_arguments(layout, block.content):
                yield from _emit_recode(layout, block, _emit_recoding_table(layout, block.content, kind, pairs))
            case _:
                pass


def _emit_recoding_table(layout: Layout, content: MessageCode, kind: str, pairs: list[tuple[int, int]]) -> str:
    """Return a C table that maps each message code to its image under the swap with the index `pair`."""
    codes = []
    for a, b in pairs:
        codes.append(0)
        for message, first, count in layout.code_ranges(content.sender, content.receiver):
            for index in range(count):
                arguments = []
                for code, (_, type_) in zip(layout.argument_codes(message, index), message.parameters, strict=True):
                    match type_:
                        case ProcessType(other) if other == kind:
                            code = _swap_index(code, Dim(0, kind), a, b)
                        case OptionType(ProcessType(other)) if other == kind:
                            code = _swap_index(code, Dim(0, kind, 1), a, b)
                        case SetType(ProcessType(other)) if other == kind:
                            code = _swap_index(code, Dim(0, kind, 0, True), a, b)
                        case _:
                            pass
                    arguments.append(code)
                codes.append(first + layout.message_index(message, tuple(arguments)))
    return f"({emit_table(codes, 16)} + pair * {layout.codes(content.sender, content.receiver)})"


def _emit_recode(layout: Layout, block: Block, table: str) -> Iterator[str]:
    assert isinstance(block.content, MessageCode)
    receiver = block.content.receiver
    link = f"{kind_name(block.content.sender)}___{receiver}"
    channel = layout.model.channel
    yield f"for (int to = 0; to < {layout.model.size(receiver)}; to++) {{"
    yield f"    for (int i = 0; i < {channel}; i++) put_cell_{link}(row, to, i, {table}[cell_{link}(row, to, i)]);"
    if layout.model.network.reordering:
        yield f"    sort_link_{link}(row, to);"
    yield "}"


# Signatures ------------------------------------------------------------------------------------------------------


def _invariant_masks(layout: Layout, row: Row) -> list[int]:
    """Return the masks, by word, of the row bits that are invariant under renaming."""
    names = {layout.model.protocol.kinds[index].name for index in symmetric_kinds(layout)}
    masks = [0] * row.words
    for block in row.blocks.values():
        if block.name == "side" or any(dim.kind in names for dim in block.dims):
            continue
        match block.content:
            case ProcessCode(kind, _) | Members(kind) if kind in names:
                continue
            case MessageCode() if has_process_arguments(layout, block.content):
                continue
            case _:
                pass
        for cell in range(block.count):
            word, shift = block.place(cell)
            masks[word] |= ((1 << block.width) - 1) << shift
    return masks


def _emit_references(layout: Layout, row: Row, kind: str) -> list[str]:
    """Return C statements that hash what `row` stores about process `i`, whatever the other processes are named."""
    parts: list[str] = []
    gathered: dict[tuple[int, int], int] = {}
    size = layout.model.size(kind)
    names = {layout.model.protocol.kinds[index].name for index in symmetric_kinds(layout)}
    for block in row.blocks.values():
        if block.width == 0 or block.count == 0:
            continue
        axes = [axis for axis, dim in enumerate(block.dims) if dim.kind in names]
        own = [axis for axis in axes if block.dims[axis].kind == kind]
        content = block.content
        about = content.kind if isinstance(content, ProcessCode | Members) and content.kind in names else None
        plain = isinstance(content, PlainValue) or (
            isinstance(content, MessageCode) and not has_process_arguments(layout, content)
        )
        if not axes and about == kind and isinstance(content, Members):
            for cell in range(block.count):
                word, shift = block.place(cell)
                gathered[word, 1] = gathered.get((word, 1), 0) | 1 << shift
        elif not axes and about == kind and isinstance(content, ProcessCode):
            for cell in range(block.count):
                value = get(block, "row", cell)
                parts.append(_emit_hash_update(f"{value} == i + {content.first}"))
                if content.first:
                    parts.append(_emit_hash_update(f"{value} == 0"))
        elif len(axes) == 1 and own and plain and not block.dims[own[0]].subset:
            if block.count > block.per_word:
                parts += _emit_reference_counts(block, own, content, kind, size)
                continue
            axis = own[0]
            stride = block.width
            for later in block.dims[axis + 1 :]:
                stride *= later.size
            for cell, indices in block.cells():
                if indices[axis] == block.dims[axis].first:
                    word, shift = block.place(cell)
                    gathered[word, stride] = gathered.get((word, stride), 0) | ((1 << block.width) - 1) << shift
        else:
            parts += _emit_reference_counts(block, own, content, kind, size)

    def emit_gathered(key: tuple[int, int]) -> str:
        word, stride = key
        return _emit_hash_update(f"row[{word}] >> i * {stride} & {emit_bits(gathered.get(key, 0))}")

    return [*parts, emit_each(map(emit_gathered, sorted(gathered)))]


def _emit_hash_update(value: str) -> str:
    return f"    h = h * UINT64_C(0x9e3779b97f4a7c15) + (uint64_t)({value});\n"


def _emit_count_update(item: tuple[int, list[int]]) -> str:
    word, masks = item
    return f"count += __builtin_popcountll(row[{word}] & {emit_table(masks)}[i]);"


def _emit_reference_counts(block: Block, own: list[int], content: object, kind: str, size: int) -> Iterator[str]:
    """Yield C statements that count the references to process `i` in a block that involves several processes."""
    for axis in own:
        dim = block.dims[axis]
        masks: dict[int, list[int]] = {}
        for cell, indices in block.cells():
            word, shift = block.place(cell)
            for i in range(size):
                about = indices[axis] >> i & 1 if dim.subset else indices[axis] == i + dim.first
                if about:
                    masks.setdefault(word, [0] * size)[i] |= ((1 << block.width) - 1) << shift
        if isinstance(content, PlainValue | Members):
            # Sum over all words, because renaming a process can move its bits to another word.
            counts = emit_each(map(_emit_count_update, masks.items()))
            yield f"    {{ int count = 0; {counts} {_emit_hash_update('count')} }}"
    if isinstance(content, ProcessCode) and content.kind == kind:
        cells = " + ".join(f"({get(block, 'row', cell)} == i + {content.first})" for cell in range(block.count))
        yield _emit_hash_update(cells)
    if isinstance(content, Members) and content.kind == kind:
        cells = " + ".join(f"({get(block, 'row', cell)} >> i & 1)" for cell in range(block.count))
        yield _emit_hash_update(cells)


def emit_signatures(layout: Layout) -> Iterator[str]:
    """Yield the C hash functions that signatures are built from.

    `own_signature_KIND(row, i)` hashes the state of process `i`. `about_ROW___KIND(row, i)` hashes what a row of type
    ROW stores about process `i`.
    """
    kinds = layout.model.protocol.kinds
    for index, row in enumerate(layout.rows[:-1]):
        for other in symmetric_kinds(layout):
            parts = _emit_references(layout, row, kinds[other].name)
            yield (
                f"static inline uint64_t about_{kind_name(kinds[index].name)}___{kind_name(kinds[other].name)}"
                "(const uint64_t *row, uint64_t i)\n{\n    uint64_t h = 0;\n"
                + "".join(parts)
                + "    (void)row; (void)i;\n    return h;\n}"
            )
    for index, row in enumerate(layout.rows[:-1]):
        name = kind_name(kinds[index].name)
        lines = [f"    uint64_t h = {'i + 1' if index not in symmetric_kinds(layout) else '0'};"]
        lines.append(
            emit_mask_loop(
                dict(enumerate(_invariant_masks(layout, row))),
                lambda word, mask: (
                    f"h = multiply_mix(h + (row[{word}] & {mask}), UINT64_C(0xe7037ed1a0b428db) + {word});"
                ),
            )
        )
        if index in symmetric_kinds(layout):
            lines.append(f"    h = multiply_mix(h + about_{name}___{name}(row, i), UINT64_C(0x8ebc6af09c88c6e3));")
        for block in row.blocks.values():
            if isinstance(block.content, Members) and block.width:
                lines += [
                    f"    h += (uint64_t)__builtin_popcountll({get(block, 'row', cell)}) << {8 * (cell % 4)};"
                    for cell in (range(block.count) if not block.dims else ())
                ]
        yield (
            f"static inline uint64_t own_signature_{name}(const uint64_t *row, uint64_t i)\n"
            "{\n" + "\n".join(lines) + "\n    (void)row; (void)i;\n    return h;\n}"
        )
