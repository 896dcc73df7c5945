"""Generate the C functions that read and write the fields of rows, and that pack rows into states."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import NamedTuple

from oneleader.modelcheck.native.c_syntax import emit_bits, emit_each, emit_if
from oneleader.modelcheck.native.generation.values import c_type, field_name, from_code, kind_name, to_code
from oneleader.modelcheck.native.states.state_layout import WORD_BITS, Block, Layout
from oneleader.spec.types import MapType, Type


def emit_mask(bits: int) -> str:
    return emit_bits((1 << bits) - 1)


def emit_row_address(layout: Layout, index: int, process: str, rows: str) -> str:
    """Return a C expression for the row of a process, given the index of its type."""
    offset = f" + {layout.offsets[index]}" if index else ""
    return f"({rows}{offset} + ({process}) * {layout.rows[index].words})"


def emit_cell_position(block: Block, cell: str | int) -> tuple[str, str]:
    """Return C expressions for the word and the shift of a cell, which is a C expression or a known index."""
    first_word, first_shift = block.place(cell if isinstance(cell, int) else 0)
    # A block without bits can start at the end of a full word, and C does not define a shift by that much.
    word, shift = str(first_word), str(first_shift % WORD_BITS)
    if isinstance(cell, int):
        return word, shift
    spans_words, per_word = int(block.count > block.per_word), block.per_word
    index = f"(uint64_t)({cell})"
    width = block.width
    return (
        f"{word} + ({spans_words} ? {index} / {per_word} : 0)",
        f"({shift} + ({spans_words} ? {index} % {per_word} : {index}) * {width})",
    )


def get(block: Block, row: str, cell: str | int = 0) -> str:
    """Return a C expression for the content of a cell."""
    word, shift = emit_cell_position(block, cell)
    return f"({row}[{word}] >> {shift} & {emit_mask(block.width)})"


def put(block: Block, row: str, value: str, cell: str | int = 0) -> str:
    """Return a C statement that sets a cell. The value must fit the cell's width."""
    word, shift = emit_cell_position(block, cell)
    return f"PUT_BITS({row}[{word}], {shift}, {emit_mask(block.width)}, {value});"


def emit_set_bit(block: Block, row: str, cell: str) -> str:
    """Return a C statement that sets a one-bit cell to 1."""
    word, shift = emit_cell_position(block, "bit")
    return f"{{ const uint64_t bit = {cell}; {row}[{word}] |= UINT64_C(1) << {shift}; }}"


def emit_word_loop(block: Block, row: str, body: str) -> str:
    """Return C code that runs `body` for each word of a block of one-bit cells.

    It binds `bits` to the cells in that word, and `first_cell` to the index of the lowest of them.
    """

    def emit_word(first: int) -> str:
        word, shift = emit_cell_position(block, first)
        return (
            f"uint64_t bits = {row}[{word}] >> {shift} & {emit_mask(min(block.per_word, block.count - first))};\n"
            f"    const int64_t first_cell = {first};\n    {body}"
        )

    return emit_each(map(emit_word, range(0, block.count, block.per_word)))


def emit_mask_loop(masks: Mapping[int, int], emit_body: Callable[[str, str], str]) -> str:
    """Return C code for each non-zero mask. `emit_body` receives C expressions for the word and for its mask."""
    return emit_each(emit_body(str(word), emit_bits(bits)) for word, bits in masks.items() if bits)


def emit_clear_masks(row: str, masks: Mapping[int, int]) -> str:
    return emit_mask_loop(masks, lambda word, bits: f"{row}[{word}] &= ~{bits};")


def merge_masks(parts: Iterable[Mapping[int, int]]) -> dict[int, int]:
    """Return the union of masks, by word."""
    masks: dict[int, int] = {}
    for part in parts:
        for word, bits in part.items():
            masks[word] = masks.get(word, 0) | bits
    return masks


def block_masks(block: Block) -> dict[int, int]:
    """Return the masks of a block's bits, by word of the row."""
    masks: dict[int, int] = {}
    for cell in range(block.count if block.width else 0):
        word, shift = block.place(cell)
        masks[word] = masks.get(word, 0) | ((1 << block.width) - 1) << shift
    return masks


def flat_cell(block: Block, indices: list[str]) -> str:
    cell = "0"
    for index, dim in zip(indices, block.dims, strict=True):
        cell = index if cell == "0" else f"({cell}) * {dim.size} + ({index})"
    return cell


def emit_accessors(layout: Layout) -> Iterator[str]:
    """Yield the C getters and setters of all fields.

    They are named `KIND_var_NAME` and `set_KIND_var_NAME`, and take a key for maps. Flags use `KIND___FLAG`.
    """
    for kind, row in zip(layout.model.protocol.kinds, layout.rows, strict=False):
        for variable in kind.variables:
            type_: Type = variable.type
            key = ""
            cell: str | int = 0
            if isinstance(type_, MapType):
                type_ = type_.value
                key, cell = ", int64_t key", "key"
            block = row.blocks[f"var_{variable.name}"]
            name = field_name(kind.name, variable.name)
            yield (
                f"static inline {c_type(type_)} {name}(const uint64_t *row{key})\n"
                f"{{ return {from_code(type_, get(block, 'row', cell))}; }}"
            )
            yield (
                f"static inline void set_{name}(uint64_t *row{key}, {c_type(type_)} value)\n"
                f"{{ {put(block, 'row', to_code(type_, 'value'), cell)} }}"
            )
        # These are the values of flags without a bit. Such a timer is armed whenever its process is up.
        is_up = f"{kind_name(kind.name)}___up(row)"
        defaults = {"up": "1", "side": "0"} | {f"armed_{timer.name}": is_up for timer in kind.timers}
        for flag, default in defaults.items():
            block = row.get_block(flag)
            has_bit = flag in row.blocks
            read = emit_if(has_bit, f"return (int64_t){get(block, 'row')};")
            yield (
                f"static inline int64_t {kind_name(kind.name)}___{flag}(const uint64_t *row)\n"
                f"{{ (void)row; {read} return {default}; }}"
            )
            yield (
                f"static inline void set_{kind_name(kind.name)}___{flag}(uint64_t *row, int64_t value)\n"
                f"{{ (void)row; (void)value; {emit_if(has_bit, put(block, 'row', 'value'))} }}"
            )


class _Chunk(NamedTuple):
    """A range of bits that is copied between a row and a state."""

    row_word: int
    row_bit: int
    state_word: int
    state_bit: int
    length: int


def _iter_chunks(layout: Layout) -> Iterator[_Chunk]:
    """Yield the bit ranges that packing copies, as (row word, row bit, state word, state bit, length)."""
    offset = 0
    for index, used in enumerate(layout.used):
        done = 0
        while done < used:
            position = offset if offset < WORD_BITS - 1 else offset + 1
            word, bit = divmod(position, WORD_BITS)
            free_bits = (WORD_BITS - 1 if word == 0 else WORD_BITS) - bit
            bits = min(free_bits, used - done)
            yield _Chunk(index, done, word, bit, bits)
            done += bits
            offset += bits


def emit_pack_functions(layout: Layout) -> str:
    """Return the C functions `pack(rows, state)` and `unpack(state, rows)`."""

    def emit_pack(chunk: _Chunk) -> str:
        row_word, row_bit, word, bit, _ = chunk
        # The unused bits of a row are 0, so its last chunk needs no mask.
        is_last = chunk.row_bit + chunk.length == layout.used[chunk.row_word]
        value = f"(rows[{row_word}] >> {row_bit} & {emit_mask(WORD_BITS if is_last else chunk.length)}) << {bit}"
        return f"state[{word}] = bits = ({bit} ? bits : 0) | {value};"

    def emit_unpack(chunk: _Chunk) -> str:
        row_word, row_bit, word, bit, _ = chunk
        return f"rows[{row_word}] |= (state[{word}] >> {bit} & {emit_mask(chunk.length)}) << {row_bit};"

    chunks = list(_iter_chunks(layout))
    return f"""
static inline void pack(const uint64_t *restrict rows, uint64_t *restrict state)
{{
    register uint64_t bits = 0;
    state[0] = bits;
    {emit_each(map(emit_pack, chunks))}
    state[0] |= OCCUPIED;
    (void)rows;
}}
static inline void unpack(const uint64_t *restrict state, uint64_t *restrict rows)
{{
    memset(rows, 0, ROW_BYTES);
    {emit_each(map(emit_unpack, chunks))}
    (void)state;
}}"""
