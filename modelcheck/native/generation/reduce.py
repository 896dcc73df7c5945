"""Generate the C code that resets dead variables to their initial values and drops dead messages."""

from collections.abc import Iterator
from itertools import product
from operator import or_
from typing import NamedTuple

from oneleader.modelcheck.analysis.dead_messages import DeadMessages
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.native.c_syntax import emit_bits, emit_each, emit_if, emit_table
from oneleader.modelcheck.native.generation.rows import block_masks, emit_row_address, get
from oneleader.modelcheck.native.generation.values import kind_name
from oneleader.modelcheck.native.states.state_layout import Block, Layout, SentMessageType, encode
from oneleader.modelcheck.semantics.model import Name, Packet
from oneleader.spec.analysis.constants import find_constant_quorum, list_constants_read
from oneleader.spec.protocol import ProcessKind
from oneleader.spec.types import MapType


def emit_reductions(layout: Layout, reductions: Reductions) -> Iterator[str]:
    """Yield the C functions that apply the reductions.

    `settle_KIND(row)` resets the dead variables of a process, `forget(rows)` drops dead messages, and
    `settle_all(rows)` does both for a whole state.
    """
    kinds = layout.model.protocol.kinds
    for index, kind in enumerate(kinds):
        resets = _emit_settle(layout, index, kind, reductions)
        yield f"static inline void settle_{kind_name(kind.name)}(uint64_t *row)\n{{\n    (void)row;\n{resets}\n}}"
    yield f"static void forget(uint64_t *rows)\n{{\n    (void)rows;\n{_emit_forget(layout, reductions.messages)}\n}}"
    lines = []
    for index, kind in enumerate(kinds):
        row = emit_row_address(layout, index, "i", "rows")
        lines.append(
            f"    for (int i = 0; i < {layout.model.sizes[index]}; i++)\n        settle_{kind_name(kind.name)}({row});"
        )
    yield "static void settle_all(uint64_t *rows)\n{\n" + "\n".join(lines) + "\n    forget(rows);\n}"


class _Reset(NamedTuple):
    """One word of a variable, which is dead if the entry of `is_dead` for the value of `control` is 1."""

    control: Block
    is_dead: list[int]
    word: int
    mask: int
    initial: int


def _emit_settle(layout: Layout, index: int, kind: ProcessKind, reductions: Reductions) -> str:
    """Return C statements that reset dead variables. They evaluate all conditions in the unchanged row."""
    row = layout.rows[index]
    resets = []
    for rule in reductions.variables:
        if rule.kind != kind.name:
            continue
        control = row.blocks[f"var_{rule.control}"]
        codes = {encode(kind.variable(rule.control).type, value) for value in rule.values}
        is_dead = [int(code in codes) for code in range(1 << control.width)]
        words = _initial_bits(layout, row.blocks[f"var_{rule.variable}"], kind, rule.variable)
        resets += [_Reset(control, is_dead, *word) for word in words]
    copy = f"uint64_t before[{max(row.words, 1)}]; copy_words(before, row, {row.words});\n"
    return emit_if(bool(resets), copy + emit_each(map(_emit_reset, resets)))


def _emit_reset(reset: _Reset) -> str:
    word = f"row[{reset.word}]"
    return (
        f"if ({emit_table(reset.is_dead, 8)}[{get(reset.control, 'before')}]) "
        f"{word} = ({word} & ~{emit_bits(reset.mask)}) | {emit_bits(reset.initial)};"
    )


def _initial_bits(layout: Layout, block: Block, kind: ProcessKind, variable: str) -> list[tuple[int, int, int]]:
    """Return (word, mask, bits) for each word of a variable's initial value."""
    declared = kind.variable(variable)
    type_ = declared.type.value if isinstance(declared.type, MapType) else declared.type
    words: dict[int, tuple[int, int]] = {}
    for cell in range(block.count if block.width else 0):
        word, shift = block.place(cell)
        mask, bits = words.get(word, (0, 0))
        mask |= ((1 << block.width) - 1) << shift
        words[word] = (mask, bits | encode(type_, declared.initial) << shift)
    return [(word, mask, bits) for word, (mask, bits) in sorted(words.items())]


# Messages --------------------------------------------------------------------------------------------------------


def _emit_forget(layout: Layout, messages: tuple[DeadMessages, ...]) -> str:
    """Return the statements of the C function `forget(rows)`.

    A message is dropped only if it is dead for all its receivers, according to every entry in `messages` for their
    process type. For each receiver, a table maps its local state to the masks of the messages that it still needs.
    """
    model = layout.model
    if not model.network.is_growing_set:
        return ""
    sent_bits = {
        (name, word): bits
        for index, names in enumerate(model.names)
        for name, (word, bits) in product(names, enumerate(_sent_bits(layout, index)))
        if bits
    }
    slots = {place: number for number, place in enumerate(sent_bits)}
    count = len(slots)
    masks: dict[tuple[int, ...], int] = {}
    lookups = []
    for kind, names in zip(model.protocol.kinds, model.names, strict=True):
        entries: list[DeadMessages | None] = [entry for entry in messages if entry.kind == kind.name]
        for receiver, entry in product(names, entries or [None]) if any(dead.dead for dead in messages) else ():
            lookups.append((receiver, entry, _build_needs_table(layout, receiver, entry, slots, masks)))

    def emit_lookup(lookup: tuple[Name, DeadMessages | None, list[int]]) -> str:
        return (
            f"register const uint64_t *const masks = still_needed + {_emit_needs_lookup(layout, *lookup)} * {count};\n"
            f"    for (register int64_t i = 0; i < {count}; i++) needed[i] |= masks[i];"
        )

    def emit_drop(drop: tuple[int, int, int]) -> str:
        word, bits, slot = drop
        return f"rows[{word}] &= ~{emit_bits(bits)} | needed[{slot}];"

    drops = [(_find_row(layout, name) + word, bits, slots[name, word]) for (name, word), bits in sent_bits.items()]
    body = f"""
    const uint64_t *const still_needed = {emit_table(bits for mask in masks for bits in mask)};
    uint64_t needed[{max(len(slots), 1)}];
    memset(needed, 0, {count} * sizeof *needed);
    {emit_each(map(emit_lookup, lookups))}
    {emit_each(map(emit_drop, drops))}"""
    return emit_if(bool(lookups), body)


def _find_row(layout: Layout, process: Name) -> int:
    """Return the index of the first word of a process's row."""
    index = layout.model.kind_index[process.kind]
    return layout.offsets[index] + process.number * layout.rows[index].words


def emit_needed_by(layout: Layout, messages: tuple[DeadMessages, ...]) -> str:
    """Return the C function `needed_by(p, rows, bits)`, which adds the live messages to process `p` to `bits`.

    `bits` has the layout of `rows`, and `p` is an index over the processes of all types. The function also adds the
    constants that `quorum` reads, which are all that a step needs of the other processes.
    """
    model = layout.model
    slots = {
        (name, word): _find_row(layout, name) + word
        for index, names in enumerate(model.names)
        for name in names
        for word in range(layout.rows[index].words)
    }
    masks: dict[tuple[int, ...], int] = {}
    cases = []
    for number, receiver in enumerate(name for names in model.names for name in names):
        dead = next((entry for entry in messages if entry.kind == receiver.kind and entry.dead), None)
        table = _build_needs_table(layout, receiver, dead, slots, masks)
        cases.append(f"    case {number}: at = {_emit_needs_lookup(layout, receiver, dead, table)}; break;")
    constants = [0] * len(slots)
    quorum = find_constant_quorum(model.protocol)
    for kind, constant in list_constants_read(model.protocol, quorum or ()):
        block = layout.rows[model.kind_index[kind]].blocks[f"var_{constant}"]
        for name, (word, bits) in product(model.names[model.kind_index[kind]], block_masks(block).items()):
            constants[slots[name, word]] |= bits
    needed = (map(or_, mask, constants) for mask in masks)
    rows = ", ".join("{" + (", ".join(f"UINT64_C({hex(m)})" for m in mask) or "0") + "}" for mask in needed)
    return "\n".join(
        [
            f"static const uint64_t needed_bits[][ROW_WORDS] = {{{rows}}};",
            "static inline void needed_by(uint32_t p, const uint64_t *rows, uint64_t *bits)\n{",
            "    uint32_t at = 0;\n    switch (p) {",
            *cases,
            "    }\n    for (int i = 0; i < ROW_WORDS; i++)\n        bits[i] |= needed_bits[at][i];\n}",
        ]
    )


def compute_dead_message_masks(layout: Layout, reductions: Reductions, index: int) -> list[int]:
    """Return the masks, by word, of the row bits that determine which messages are dead. Empty if none ever is."""
    if not any(dead.dead for dead in reductions.messages):
        return []
    masks = _sent_bits(layout, index)
    kind = layout.model.protocol.kinds[index].name
    for dead in reductions.messages:
        for variable in dead.variables if dead.kind == kind else ():
            for word, bits in block_masks(layout.rows[index].blocks[f"var_{variable}"]).items():
                masks[word] |= bits
    return masks


def _sent_bits(layout: Layout, index: int) -> list[int]:
    """Return the masks, by word, of the row bits that represent sent messages."""
    masks = [0] * layout.rows[index].words
    for block in layout.rows[index].blocks.values():
        if block.name.startswith("sent_"):
            for word, bits in block_masks(block).items():
                masks[word] |= bits
    return masks


def _emit_needs_lookup(layout: Layout, receiver: Name, entry: DeadMessages | None, table: list[int]) -> str:
    """Return a C expression for the element of `table` that belongs to the receiver's local state."""
    blocks = layout.rows[layout.model.kind_index[receiver.kind]].blocks
    variables = [] if entry is None else list(zip(entry.variables, entry.domains, strict=True))
    if len(set(table)) == 1:
        variables, table = [], table[:1]

    digits = emit_each(
        f"local = local * {len(domain)} + {get(blocks[f'var_{name}'], 'row')};" for name, domain in variables
    )
    row = f"const uint64_t *const row = rows + {_find_row(layout, receiver)}; (void)row;"
    return f"({{ {row} register uint64_t local = 0;\n    {digits} {emit_table(table, 16)}[local]; }})"


def _build_needs_table(
    layout: Layout,
    receiver: Name,
    of: DeadMessages | None,
    slots: dict[tuple[Name, int], int],
    masks: dict[tuple[int, ...], int],
) -> list[int]:
    """Return, for each local state of a receiver, the index in `masks` of the messages that it still needs."""
    addressed = [
        (slots[name, word], 1 << shift, packet) for (name, word, shift), packet in _messages_to(layout, receiver)
    ]
    cache: dict[frozenset[Packet], int] = {}

    def mask_index(dead: frozenset[Packet]) -> int:
        if dead not in cache:
            needed = [0] * len(slots)
            for slot, bit, packet in addressed:
                if packet not in dead:
                    needed[slot] |= bit
            cache[dead] = masks.setdefault(tuple(needed), len(masks))
        return cache[dead]

    table = [mask_index(frozenset())]
    if of is not None:
        kind = layout.model.protocol.kind(receiver.kind)
        types = [kind.variable(name).type for name in of.variables]
        size = 1
        for domain in of.domains:
            size *= len(domain)
        table *= size
        entries: list[tuple[int, frozenset[Packet]]] = []
        for (which, values), dead in of.dead.items():
            if which == receiver.number:
                position = 0
                for value, domain, type_ in zip(values, of.domains, types, strict=True):
                    position = position * len(domain) + encode(type_, value)
                entries.append((position, dead))
        # Sort, so that the same model always gives the same C source and hits the compilation cache.
        for position, dead in sorted(entries, key=lambda entry: entry[0]):
            table[position] = mask_index(dead)
    return table


def _messages_to(layout: Layout, receiver: Name) -> list[tuple[tuple[Name, int, int], Packet]]:
    """Return each bit that represents a message to `receiver`, including broadcasts, together with that message."""
    addressed = []
    for sending in layout.sendings:
        if sending.message.receiver != receiver.kind:
            continue
        sender_kind = layout.model.kind_index[sending.message.sender]
        block = layout.rows[sender_kind].blocks[f"sent_{sending.message.name}"]
        for sender in layout.model.names[sender_kind]:
            addressed += [
                ((sender, *place), packet)
                for place, packet in _iter_message_bits(layout, sending, block, sender, receiver)
            ]
    return addressed


def _iter_message_bits(
    layout: Layout, sending: SentMessageType, block: Block, sender: Name, receiver: Name
) -> Iterator[tuple[tuple[int, int], Packet]]:
    for cell, indices in block.cells():
        if sending.broadcast_only:
            if sender == receiver:
                continue
            codes = indices
        else:
            if indices[-1] != receiver.number:
                continue
            codes = indices[:-1]
        yield (
            block.place(cell),
            Packet(sending.message.name, sender, receiver, layout.arguments(sending.message, codes)),
        )
