"""Compile a model whose initial state is flooded. See `analysis.flooding`."""

from collections.abc import Collection
from dataclasses import replace
from operator import or_

from oneleader.modelcheck.analysis.flooding import can_flood, keep_only_safety
from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.native.compilation.precompile import find_reductions
from oneleader.modelcheck.native.generation.emit import ModelSource, emit
from oneleader.modelcheck.native.generation.rows import block_masks, merge_masks
from oneleader.modelcheck.native.states.packing import pack_rows
from oneleader.modelcheck.semantics.model import Model

FLOODED_MACRO = "#define IS_FLOODED 1\n"


def emit_floodable(model: Model, run: RunContext) -> ModelSource:
    """Translate the safety properties of a model. One build serves every choice of types and all constants.

    Raises UnsupportedModelError, or like `run.check`.
    """
    assert can_flood(model)
    safety = keep_only_safety(model)
    reductions = find_reductions(safety, ALL, 0.0, run, prefers_guards=True)
    source = emit(safety, replace(reductions, partial_order=True))
    return replace(
        source, program=replace(source.program, macros=FLOODED_MACRO + source.program.macros, loads_start=True)
    )


def flood(source: ModelSource, types: Collection[str]) -> ModelSource:
    """Add every message of some types to the initial state."""
    layout, rows = source.layout, []
    names = {f"sent_{name}" for name in types}
    for row, size in zip(layout.rows, (*layout.model.sizes, 1), strict=True):
        bits = merge_masks(block_masks(block) for name, block in row.blocks.items() if name in names)
        rows += [bits.get(word, 0) for word in range(row.words)] * size
    start = tuple(map(or_, source.program.start, pack_rows(layout, rows)))
    return replace(source, program=replace(source.program, start=start))
