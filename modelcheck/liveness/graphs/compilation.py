"""Compile a model for its state graphs, and request the check of that compilation."""

from functools import partial

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.compilation_check.requests import request_check
from oneleader.modelcheck.liveness.graphs.comparison import GraphComparison
from oneleader.modelcheck.liveness.graphs.packed_graph import CompiledModel
from oneleader.modelcheck.native.bindings.engine import (
    Explorer,
)
from oneleader.modelcheck.native.compilation.build import QUICKLY_COMPILED
from oneleader.modelcheck.native.compilation.tiers import load_tiered
from oneleader.modelcheck.native.generation.emit import ModelSource, emit
from oneleader.modelcheck.native.generation.emit_context import Goals
from oneleader.modelcheck.native.source import declare_functions
from oneleader.modelcheck.semantics.model import Model


def compile_with_goals(
    model: Model,
    goals: Goals,
    reductions: Reductions,
    run: RunContext = DEFAULT_RUN,
    *,
    is_long: bool = False,
) -> CompiledModel:
    """Compile a prepared model. Raises NativeUnavailableError."""

    def compile_with(chosen: Reductions, context: RunContext) -> Explorer:
        return _load(emit(model, chosen, goals), context, is_long=is_long)

    explorer = compile_with(reductions, run)
    request_check(explorer, partial(GraphComparison, goals=goals), compile_with, run)
    return CompiledModel(explorer)


def _load(emitted: ModelSource, run: RunContext, *, is_long: bool) -> Explorer:
    library, optimizer = load_tiered(
        emitted.program, run.limit_optimization(QUICKLY_COMPILED), expect_long_search=is_long
    )
    declare_functions(library, "engine.h")
    declare_functions(library, "search.c")
    declare_functions(library, "liveness.c")
    return Explorer(emitted, library, optimizer)
