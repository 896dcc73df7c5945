"""Generate the C code that resets dead variables to their initial values and drops dead messages."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import product

from oneleader.modelcheck.analysis.dead_messages import DeadMessages
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.native.property_switch import emit_property_switch
from oneleader.modelcheck.native.rows import block_masks, get
from oneleader.modelcheck.native.state_layout import Block, Layout, SentMessageType, encode
from oneleader.modelcheck.semantics.model import Name, Packet
from oneleader.spec.protocol import ProcessKind
from oneleader.spec.types import EnumType, MapType


def emit_reductions(layout: Layout, by_property: Sequence[Reductions]) -> Iterator[str]:
    """Yield the C functions that apply the reductions. A program for safety has a single entry in `by_property`.

    `settle_KIND(row)` resets the dead variables of a process, `forget(rows)` drops dead messages, and
    `settle_all(rows)` does both for a whole state.
    """
    kinds = layout.model.protocol.kinds
    for index, kind in enumerate(kinds):
        resets = emit_property_switch([_emit_settle(layout, index, kind, active) for active in by_property])
        yield f"static inline void settle_{kind.name}(uint64_t *row)\n{{\n    (void)row;\n{resets}\n}}"
    drops = emit_property_switch(["\n".join(_emit_forget(layout, active.messages)) for active in by_property])
    yield f"static {'' if drops else 'inline '}void forget(uint64_t *rows)\n{{\n    (void)rows;\n{drops}\n}}"
    lines = []
    for index, kind in enumerate(kinds):
        row = f"rows + {layout.offsets[index]} + i * {layout.rows[index].words}"
        lines.append(f"    for (int i = 0; i < {layout.model.sizes[index]}; i++)\n        settle_{kind.name}({row});")
    yield "static void settle_all(uint64_t *rows)\n{\n" + "\n".join(lines) + "\n    forget(rows);\n}"


def _emit_settle(layout: Layout, index: int, kind: ProcessKind, active: Reductions) -> str:
    """Return C statements that reset dead variables. They evaluate all conditions before they change anything."""
    row = layout.rows[index]
    tests: list[str] = []
    actions: list[str] = []
    for rule in active.variables:
        if rule.kind != kind.name:
            continue
        control = kind.variable(rule.control)
        codes = sorted(encode(control.type, value) for value in rule.values)
        width = len(control.type.values) if isinstance(control.type, EnumType) else 2
        value = get(row.blocks[f"var_{rule.control}"], "row")
        name = f"dead{len(tests)}"
        if len(codes) == width:
            tests.append(f"    const int {name} = 1;")
        else:
            tests.append(f"    const int {name} = {hex(sum(1 << code for code in codes))} >> {value} & 1;")
        for word, mask, initial in _initial_bits(layout, row.blocks[f"var_{rule.variable}"], kind, rule.variable):
            bits = f"row[{word}] = (row[{word}] & ~UINT64_C({hex(mask)})) | UINT64_C({hex(initial)});"
            actions.append(f"    if ({name}) {bits}")
    return "\n".join([*tests, *actions])


def _initial_bits(layout: Layout, block: Block, kind: ProcessKind, variable: str) -> list[tuple[int, int, int]]:
    """Return (word, mask, bits) for each word of a variable's initial value."""
    declared = kind.variable(variable)
    of = declared.type.value if isinstance(declared.type, MapType) else declared.type
    words: dict[int, tuple[int, int]] = {}
    for cell in range(block.count if block.width else 0):
        word, shift = block.place(cell)
        mask, bits = words.get(word, (0, 0))
        mask |= ((1 << block.width) - 1) << shift
        words[word] = (mask, bits | encode(of, declared.initial) << shift)
    return [(word, mask, bits) for word, (mask, bits) in sorted(words.items())]


# Messages --------------------------------------------------------------------------------------------------------


def _emit_forget(layout: Layout, messages: tuple[DeadMessages, ...]) -> Iterator[str]:
    """Yield the tables and the statements of the C function `forget(rows)`.

    A message is dropped only if it is dead for all its receivers, according to every entry in `messages` for their
    process type. For each receiver, a table maps its local state to the masks of the messages that it still needs.
    """
    model = layout.model
    if not any(of.dead for of in messages):
        return
    senders = [
        (name, word)
        for index, names in enumerate(model.names)
        for name in names
        for word in range(layout.rows[index].words)
        if _sent_bits(layout, index)[word]
    ]
    slots = {(name, word): number for number, (name, word) in enumerate(senders)}
    lines = [f"    uint64_t needed[{len(senders)}] = {{0}};"]
    masks: dict[tuple[int, ...], int] = {}
    for index, kind in enumerate(model.protocol.kinds):
        of_kind: list[DeadMessages | None] = [entry for entry in messages if entry.kind == kind.name]
        for receiver, (part, of) in product(model.names[index], enumerate(of_kind or [None])):
            row = f"(rows + {layout.offsets[index] + receiver.number * layout.rows[index].words})"
            table = _build_needs_table(layout, receiver, of, slots, masks)
            if of is None or len(set(table)) == 1:
                masks_at = str(table[0])
            else:
                needs = f"needs_{kind.name}_{receiver.number}" + (f"_{part}" if part else "")
                yield f"    static const uint16_t {needs}[] = {{{', '.join(map(str, table))}}};"
                masks_at = f"{needs}[{_emit_local_state_index(layout, index, of, row)}]"
            lines.append(
                f"    {{ const uint64_t *m = still_needed[{masks_at}]; "
                f"for (int i = 0; i < {len(senders)}; i++) needed[i] |= m[i]; }}"
            )
    rows = ", ".join("{" + ", ".join(f"UINT64_C({hex(m)})" for m in mask) + "}" for mask in masks)
    yield f"    static const uint64_t still_needed[][{len(senders)}] = {{{rows}}};"
    for number, (sender, word) in enumerate(senders):
        index = model.kind_index[sender.kind]
        position = layout.offsets[index] + sender.number * layout.rows[index].words + word
        bits = _sent_bits(layout, index)[word]
        lines.append(f"    rows[{position}] &= ~UINT64_C({hex(bits)}) | needed[{number}];")
    yield from lines


def emit_needed_by(layout: Layout, messages: tuple[DeadMessages, ...]) -> str:
    """Return the C function `needed_by(p, rows, bits)`, which adds the live messages to process `p` to `bits`.

    `bits` has the layout of `rows`, and `p` is an index over the processes of all types.
    """
    model = layout.model
    slots = {
        (name, word): layout.offsets[index] + name.number * layout.rows[index].words + word
        for index, names in enumerate(model.names)
        for name in names
        for word in range(layout.rows[index].words)
    }
    masks: dict[tuple[int, ...], int] = {}
    tables, cases = [], []
    for number, receiver in enumerate(name for names in model.names for name in names):
        index = model.kind_index[receiver.kind]
        of = next((entry for entry in messages if entry.kind == receiver.kind and entry.dead), None)
        table = _build_needs_table(layout, receiver, of, slots, masks)
        row = f"(rows + {layout.offsets[index] + receiver.number * layout.rows[index].words})"
        tables.append(f"static const uint16_t needs_of_{number}[] = {{{', '.join(map(str, table))}}};")
        local = "0" if of is None else _emit_local_state_index(layout, index, of, row)
        cases.append(f"    case {number}: at = needs_of_{number}[{local}]; break;")
    rows = ", ".join("{" + (", ".join(f"UINT64_C({hex(m)})" for m in mask) or "0") + "}" for mask in masks)
    return "\n".join(
        [
            *tables,
            f"static const uint64_t needed_bits[][ROW_WORDS] = {{{rows}}};",
            "static inline void needed_by(uint32_t p, const uint64_t *rows, uint64_t *bits)\n{",
            "    uint32_t at = 0;\n    switch (p) {",
            *cases,
            "    }\n    for (int i = 0; i < ROW_WORDS; i++)\n        bits[i] |= needed_bits[at][i];\n}",
        ]
    )


def compute_dead_message_masks(layout: Layout, reductions: Reductions, index: int) -> list[int]:
    """Return the masks, by word, of the row bits that determine which messages are dead. Empty if none ever is."""
    if not any(of.dead for of in reductions.messages):
        return []
    masks = _sent_bits(layout, index)
    kind = layout.model.protocol.kinds[index].name
    for of in reductions.messages:
        for variable in of.variables if of.kind == kind else ():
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


def _emit_local_state_index(layout: Layout, index: int, of: DeadMessages, row: str) -> str:
    """Return a C expression for the index of a receiver's local state in its table."""
    number = "0"
    for variable, domain in zip(of.variables, of.domains, strict=True):
        value = get(layout.rows[index].blocks[f"var_{variable}"], row)
        number = value if number == "0" else f"({number}) * {len(domain)} + {value}"
    return number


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
