"""Generate the model-specific tables and macros that the C files of the partial-order reduction need."""

from collections.abc import Iterable, Iterator
from itertools import accumulate

from oneleader.modelcheck.analysis.property_visibility import Places, compute_read_set
from oneleader.modelcheck.native.generation.checks import find_observed_messages, is_found, read_masks
from oneleader.modelcheck.native.generation.emit_context import EmitContext
from oneleader.modelcheck.native.generation.reduce import emit_needed_by
from oneleader.modelcheck.native.generation.rows import block_masks
from oneleader.modelcheck.native.generation.steps import emit_process_range_steps
from oneleader.modelcheck.native.source import read_c_source
from oneleader.modelcheck.semantics.properties import CheckedProperty
from oneleader.spec.environment import StateLoss, find_state_losses
from oneleader.spec.types import NatType

TOO_MUCH = CheckedProperty("a reduced state represents too many states", is_violation=True, in_step=True)
"""A pseudo-property, checked last, that signals an abandoned reduction. Only the search's other hits are then valid."""


def emit_definitions(context: EmitContext) -> str:
    """Return the definitions that must precede `search.h`, because they declare per-thread state."""
    layout = context.layout
    return (
        f"#define MODEL_PARTIAL_ORDER\n#define PROCESSES {sum(context.model.sizes)}\n"
        f"#define LOCAL_WORDS {_max_words(context)}\n"
        f"#define WORLD_AT {layout.offsets[-1]}\n#define WORLD_WORDS {layout.rows[-1].words}\n"
        + read_c_source("partial_order/thread_state.h")
    )


def expand(context: EmitContext) -> str:
    """Return the C function `model_expand` and everything that it calls."""
    layout = context.layout
    kinds = len(context.model.sizes)
    processes = [(index, number) for index, size in enumerate(context.model.sizes) for number in range(size)]
    looks_at_steps = any(checked.in_step and checked.declared is not None for checked in context.properties)
    files = ("follow", "check_properties", "cycles", "subsuming_paths", "expand")
    parts = "\n".join(read_c_source(f"partial_order/{name}.c") for name in files)
    masks = f"[{kinds}][LOCAL_WORDS]"
    cases = "\n".join(
        f"    case {number}: return {is_found(context, checked)};"
        for number, checked in enumerate(context.properties[1:-1], 1)
    )
    return f"""
{_emit_lookup("KIND_OF", [index for index, _ in processes])}
{_emit_lookup("WORDS_OF", [layout.rows[index].words for index, _ in processes])}
{_emit_lookup("ROW_OF", [layout.offsets[index] + number * layout.rows[index].words for index, number in processes])}
#define LOOKS_AT_STEPS {int(looks_at_steps)}
#define LOOKS_AT_MESSAGES {int(bool(find_observed_messages(context)))}
static const uint64_t sent_bits{masks} = {_emit_mask_table(context, _iter_block_masks(context, "sent_"))};
static const uint64_t led_bits{masks} = {_emit_mask_table(context, _iter_block_masks(context, "led"))};
static const uint64_t lasting_bits{masks} = {_emit_mask_table(context, _iter_lasting_masks(context))};

/* A property is evaluated for each process in [`first`, `last`), or for no process, and on a step only if the step
 * changes something that it reads. It sees the `own` fields of that process and of `named` further processes. Of the
 * remaining processes it sees only the `others` fields, or nothing if `is_alone` is set. */
static const struct read_set {{
    uint32_t in_step, is_alone, named, first, last;
    uint64_t own{masks}, others{masks};
}} read_sets[] = {{{", ".join(_emit_visibility(context, checked) for checked in context.properties)}}};

static inline int is_found(uint32_t property, const uint64_t *from, const uint64_t *rows, int64_t me)
{{
    switch (property) {{
{cases}
    }}
    return 0;
}}
{emit_process_range_steps(context)}
{emit_needed_by(layout, context.reductions.messages)}

{parts}"""


def _max_words(context: EmitContext) -> int:
    return max(1, *(row.words for row in context.layout.rows[:-1]))


def _emit_lookup(name: str, values: list[int]) -> str:
    """Return a macro that maps a process index to a value.

    Evenly spaced values become arithmetic that the compiler can fold.
    """
    first = values[0]
    step = values[1] - values[0] if len(values) > 1 else 0
    if values == [first + step * number for number in range(len(values))]:
        return f"#define {name}(p) ({first} + {step} * (int)(p))"
    return f"static const int all_{name}[] = {{{', '.join(map(str, values))}}};\n#define {name}(p) all_{name}[p]"


type Bits = Iterable[tuple[int, dict[int, int]]]
"""Pairs of a process type's index and masks by row word."""


def _emit_mask_table(context: EmitContext, bits: Bits) -> str:
    rows = [[0] * _max_words(context) for _ in context.model.sizes]
    for index, masks in bits:
        for word, mask in masks.items():
            rows[index][word] |= mask
    return "{" + ", ".join("{" + ", ".join(f"UINT64_C({hex(mask)})" for mask in row) + "}" for row in rows) + "}"


def _iter_block_masks(context: EmitContext, prefix: str) -> Iterator[tuple[int, dict[int, int]]]:
    for index, row in enumerate(context.layout.rows[:-1]):
        yield from ((index, block_masks(block)) for name, block in row.blocks.items() if name.startswith(prefix))


def _iter_lasting_masks(context: EmitContext) -> Iterator[tuple[int, dict[int, int]]]:
    """Yield the masks of the variables that are likely to change permanently. This heuristic affects only performance.

    They are the durable variables and `nat`s that no unbounded fault can reset.
    """
    for index, kind in context.kinds():
        forgets = find_state_losses([fault for fault in context.model.faults if fault.up_to is None], kind.name)
        for variable in kind.variables:
            is_lasting = variable.durable or (StateLoss.MEMORY not in forgets and isinstance(variable.type, NatType))
            if is_lasting and StateLoss.DISK not in forgets:
                yield index, read_masks(context, kind.name, variable.name)


def _emit_visibility(context: EmitContext, checked: CheckedProperty) -> str:
    read_set = compute_read_set(context.model.protocol, checked)
    offsets = [0, *accumulate(context.model.sizes)]
    index = None if read_set.about is None else context.model.kind_index[read_set.about]
    first, last = (offsets[-1], offsets[-1] + 1) if index is None else offsets[index : index + 2]

    def read(places: Places) -> list[tuple[int, dict[int, int]]]:
        return [(context.model.kind_index[kind], read_masks(context, kind, name)) for kind, name in places]

    tables = read(read_set.own), read(read_set.others)
    numbers = f"{int(checked.in_step)}, {int(read_set.is_alone)}, {read_set.named}, {first}, {last}"
    return f"\n    {{{numbers}, {', '.join(_emit_mask_table(context, bits) for bits in tables)}}}"
