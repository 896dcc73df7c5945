"""Choose and prepare the engine that searches a model.

The native engine compiles the model to C and supports reductions. The Python engine is the fallback.
"""

import math
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import field, replace
from typing import TYPE_CHECKING, Literal

from oneleader.modelcheck.analysis.reductions import SYMMETRY, Reductions
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.compilation_check.requests import (
    request_safety_check,
    request_search_check,
)
from oneleader.modelcheck.evidence.outcome import Hit, Limits, Outcome, RunningSearch, Watch
from oneleader.modelcheck.native.bindings.checkpoint import (
    RESTARTED_REMARK,
    CheckpointedSearch,
    CheckpointError,
    add_checkpointing,
    compile_with_checkpoints,
    get_checkpoint_path,
)
from oneleader.modelcheck.native.bindings.engine import NativeSearch, NumberOverflowError, compile_model, compile_tiered
from oneleader.modelcheck.native.bindings.shard import add_sharding
from oneleader.modelcheck.native.bindings.trace_reconstruction import EngineMismatchError, reconstruct_trace
from oneleader.modelcheck.native.compilation.precompile import find_reductions
from oneleader.modelcheck.native.errors import BuildError, NativeUnavailableError
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.native.partial_order.expand_trace import as_asked, expand_trace
from oneleader.modelcheck.native.states.fingerprints import bound_collision_probability
from oneleader.modelcheck.native.states.state_layout import Layout
from oneleader.modelcheck.search import no_compiler
from oneleader.modelcheck.search.options import EngineKind, EngineOptions, Options
from oneleader.modelcheck.search.safety.memoizing_engine import MemoizingSearch, can_memoize
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable

if TYPE_CHECKING:
    from oneleader.modelcheck.sharded.search import ShardedSearch

type SearchFactory = Callable[[Limits], AbstractContextManager[RunningSearch]]


@immutable
class Engine:
    """An engine prepared for one model.

    `symmetry` describes the symmetry reduction, or why it is off. `reductions` names the other active reductions, and
    `remarks` are notes for the user.
    """

    name: Literal["native", "python"]
    symmetric: bool
    symmetry: str
    reductions: tuple[str, ...]
    remarks: tuple[str, ...]
    search: SearchFactory = field(repr=False)
    is_limited: bool = False
    """Whether the limits of `no_compiler` apply."""
    has_abandoned_messages: bool = False
    """Whether the analysis of dead messages gave up."""
    analysis: Reductions | None = None
    """The reductions of an exhaustive native search, with which `compile_search` builds variants of it."""
    analysis_seconds: float = 0.0


class EngineUnavailableError(Exception):
    """The requested engine cannot search this model."""


def prepare_engine(model: Model, options: Options) -> Engine:
    """Prepare the native engine for a model, or fall back to the Python engine if the options allow that.

    Raises:
        EngineUnavailableError: The native engine is unavailable, but was requested or is needed by an option.
    """
    option = find_native_option(options)
    if option is None and options.choice.engine is EngineKind.PYTHON:
        return prepare_python_engine(model)
    try:
        return prepare_native_engine(model, options)
    except NativeUnavailableError as problem:
        if option is not None:
            raise EngineUnavailableError(f"{option} needs the native engine: {problem}") from problem
        if options.choice.engine is EngineKind.NATIVE:
            raise EngineUnavailableError(str(problem)) from problem
        if not isinstance(problem, BuildError):
            return prepare_python_engine(model, (f"using the slower Python engine: {problem}",))
        state_limit = math.inf if options.limits.seconds else no_compiler.compute_state_limit(options.python_states)
        return prepare_python_engine(model, (no_compiler.describe_fallback(problem),), state_limit=state_limit)


def find_native_option(options: Options) -> str | None:
    """Return a command-line option in use that only the native engine supports."""
    if options.choice.fingerprints is not None:
        return "--hash-compaction"
    if options.distribution is not None:
        return "--on" if options.distribution.pool.where else "--disk"
    return None if options.checkpoint_directory is None else "--resume"


def prepare_python_engine(model: Model, remarks: tuple[str, ...] = (), *, state_limit: float = math.inf) -> Engine:
    @contextmanager
    def search(limits: Limits) -> Iterator[RunningSearch]:
        # Without a limit, the engine stays as simple as possible, because it is the oracle for the native engine.
        is_memoized = state_limit < math.inf and can_memoize(model)
        yield (MemoizingSearch if is_memoized else PythonSearch)(model, limits, state_limit)

    return Engine(
        "python", False, "off: not supported by the Python engine", (), remarks, search, state_limit < math.inf
    )


def prepare_native_engine(model: Model, options: Options, *, is_long: bool = False) -> Engine:
    """Prepare the native engine. The time spent on finding reductions counts against the time limit.

    A search that `is_long` starts with an optimized build.

    Raises:
        CompilerNotFoundError: No C compiler was found.
        CompilationError: The generated code did not compile.
        UnsupportedModelError: The native engine cannot represent the model.
    """
    choice = options.choice
    start = time.monotonic()
    # Under a time limit, the analysis might find different reductions than a checkpoint uses.
    seconds = options.limits.seconds if options.checkpoint_directory is None else 0.0
    reductions = find_reductions(_drop_unselected_properties(model), choice.reductions, seconds, options.run)
    spent = time.monotonic() - start
    if Layout(model, reductions.armed).words > 1:  # A one-word state is no larger than its fingerprint.
        reductions = replace(reductions, fingerprints=choice.fingerprints)
    active_reductions = tuple(sorted(reductions.names - {SYMMETRY}))
    return Engine(
        "native",
        reductions.symmetry,
        describe_symmetry(model, choice),
        active_reductions,
        reductions.left_out,
        compile_search(model, reductions, options, is_long=is_long),
        has_abandoned_messages=reductions.has_abandoned_messages,
        analysis=reductions,
        analysis_seconds=spent,
    )


def _drop_unselected_properties(model: Model) -> Model:
    """Remove the properties that are not selected, so that they keep no variable or message live."""
    if model.only is None:
        return model
    selected = tuple(claim for claim in model.protocol.properties if claim.name in model.only)
    return replace(model, protocol=replace(model.protocol, properties=selected))


def compile_search(model: Model, reductions: Reductions, options: Options, *, is_long: bool = False) -> SearchFactory:
    """Compile a model and return a factory for its search.

    Raises NativeUnavailableError.
    """
    checkpoint_directory, distribution, run = options.checkpoint_directory, options.distribution, options.run
    emitted = emit(model, reductions)
    if distribution is not None:
        native = compile_model(add_sharding(emitted), run=run)
    elif checkpoint_directory is not None:
        native = compile_with_checkpoints(emitted, run)
    else:
        # A model that supports a proof has few reductions and a short time limit.
        native = compile_tiered(emitted, run, expect_long_search=is_long or model.for_proofs)
    other_variant = add_sharding(emitted) if distribution is None else add_checkpointing(emitted)

    def open_search(limits: Limits) -> NativeSearch | ShardedSearch:
        if distribution is not None:
            from oneleader.modelcheck.sharded.search import ShardedSearch  # slow to import, and rarely needed

            return ShardedSearch(native, limits, distribution, checkpoint_directory)
        return (
            NativeSearch(native, limits)
            if checkpoint_directory is None
            else CheckpointedSearch(native, limits, checkpoint_directory)
        )

    @contextmanager
    def search(limits: Limits) -> Iterator[RunningSearch]:
        is_restarted = (
            checkpoint_directory is not None
            and get_checkpoint_path(other_variant, checkpoint_directory).exists()
            and not get_checkpoint_path(native.emitted, checkpoint_directory).exists()
        )
        try:
            with open_search(limits) as running:
                yield _NativeSearchAdapter(running, run, is_restarted=is_restarted)
        except CheckpointError as problem:
            raise EngineUnavailableError(f"--resume: {problem}") from problem

    return search


class _NativeSearchAdapter:
    """An adapter that converts the traces of a native search into traces of the reference semantics."""

    def __init__(self, search: NativeSearch | ShardedSearch, run: RunContext, *, is_restarted: bool) -> None:
        self._run = run
        self._search = search
        self._explorer = search.explorer
        self.resume_remarks = (RESTARTED_REMARK,) if is_restarted else search.resume_remarks
        self._raw_hits: dict[Hit, Hit] = {}
        """Maps each hit as reported to the caller to the hit that the POR search found."""

    @property
    def remarks(self) -> tuple[str, ...]:
        return self._search.remarks

    def run(self, watch: Watch | None = None) -> Outcome:
        try:
            outcome = self._search.run(watch)
        except NumberOverflowError as problem:
            raise EngineUnavailableError(f"{problem}; use --engine python, which has unbounded integers") from problem
        except BuildError as problem:
            raise EngineUnavailableError(f"a worker cannot compile the model: {problem}") from problem
        request_search_check(self._explorer, outcome, self._run)
        if self._explorer.reductions.partial_order:
            self._raw_hits = {as_asked(self._explorer, hit): hit for hit in outcome.hits}
            outcome = replace(outcome, hits=tuple(self._raw_hits))
        if self._explorer.reductions.fingerprints is not None:
            outcome = replace(outcome, omission=bound_collision_probability(outcome.states))
        return outcome

    def trace(self, hit: Hit) -> Trace | None:
        raw_hit = self._raw_hits.get(hit, hit)
        path = self._search.trace(raw_hit)
        if path is None:
            return None
        replay = expand_trace if self._explorer.reductions.partial_order else reconstruct_trace
        try:
            return replay(self._explorer, path, raw_hit)
        except EngineMismatchError:
            request_safety_check(self._explorer, self._run)  # Its report would name the cause.
            raise


def describe_symmetry(model: Model, choice: EngineOptions) -> str:
    """Describe which process types symmetry reduction applies to, or why it is off."""
    if SYMMETRY not in choice.reductions:
        return "off: disabled by --without"
    replicated = [kind for kind, size in zip(model.protocol.kinds, model.sizes, strict=True) if size > 1]
    symmetric = [kind.name for kind in replicated if not kind.ordered]
    ordered = [kind.name for kind in replicated if kind.ordered]
    if not replicated:
        return "off: there is only one process of each type"
    if not symmetric:
        return f"off: {' and '.join(ordered)} is ordered"
    over = f"over {' and '.join(symmetric)}"
    return f"{over}; not over {' and '.join(ordered)}, which is ordered" if ordered else over
