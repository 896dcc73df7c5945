"""Sample the reachable states of a model that is too large to search, and look for a goal from single states.

A goal counts as reachable only if a run to it was found, and as unreachable only if the search from that state was
complete. The answer for each sample is therefore exact or open, and only the choice of samples is random. All limits
count steps or states, and the seed is fixed, so the results are the same on every machine.

The samples are states in which every process is up and connected. A dead end in which a process is down remains one
after its restart, so that hides none. See `modelcheck/native/c/samples.c`.
"""

import ctypes
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from ctypes import POINTER, byref, c_int, c_uint8, c_uint32, c_uint64
from enum import Enum
from functools import cache, partial

from oneleader.modelcheck.analysis.reductions import compute_reductions
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import POLL_INTERVAL_SECONDS, RunContext
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
    SearchStoppedError,
    build_process_mask,
    open_graph,
)
from oneleader.modelcheck.liveness.models.model_preparation import reads_messages
from oneleader.modelcheck.liveness.models.needs import Aids
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.native.bindings.engine import NumberOverflowError
from oneleader.modelcheck.native.generation.emit_context import Goals
from oneleader.modelcheck.native.source import declare_functions
from oneleader.modelcheck.native.states.labels import list_actions
from oneleader.modelcheck.native.states.state_layout import Layout, UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.modelcheck.source_check.result import SourceMismatchError

HEADROOMS = (8, 4, 2)
"""The amounts by which to raise the bounds. A packed state needs some bound, so the first that fits is used."""
MAX_STATE_WORDS = 128
DRAFT_WORDS = 2**16
"""The room for the unfinished steps of one state. If they do not fit, all successors are computed."""

type Gone = tuple[Name, ...]
"""The processes that are permanently down."""


class Reach(Enum):
    """What a search from one state has found. The values match `graph_search_future`."""

    DEAD_END = 0
    GOAL = 1
    OPEN = 2


class _Drafts(ctypes.Structure):
    _fields_ = [("bytes", POINTER(c_uint64)), ("room", c_uint64), ("used", c_uint64), ("count", c_uint64)]


class _Sampler(ctypes.Structure):
    _fields_ = [
        ("actors", POINTER(c_uint8)),
        ("delivered", POINTER(c_uint32)),
        ("turn", c_uint32),
        ("keeps_messages", c_int),
        ("may_drop", c_int),
        ("drafts", _Drafts),
        ("completed", c_uint64),
        ("has_mismatch", c_int),
    ]


class Samples:
    """Random reachable states, which are valid only inside `open_samples`.

    Its methods raise like `RunContext.check`, and can raise `SearchStoppedError` or `NumberOverflowError`.

    Attributes:
        walks: The graph of all states on the walks, with a path to each.
        numbers: The indices of the samples in `walks`. They start with the initial state, and those nearest to it.
    """

    def __init__(self, compiled: CompiledModel, phase: Phase, run: RunContext, cleanup: ExitStack) -> None:
        self.model = compiled.model
        self._compiled, self._core, self._phase, self._run, self._cleanup = compiled, compiled.core, phase, run, cleanup
        self._sampler = _build_sampler(compiled)
        self._start = (c_uint64 * compiled.explorer.emitted.layout.words)()
        self._get_mask = cache(partial(build_process_mask, self.model))
        self._graphs: dict[Aids, Graph] = {}
        self._polled_at = time.monotonic()
        run.report("sampling random states")
        self.walks = self._open_graph()
        numbers, count = (c_uint32 * budgets.SAMPLE_COUNT)(), c_uint32(budgets.SAMPLE_COUNT)
        self.walks.run(lambda: self._core.graph_sample(self.walks.handle, byref(self._sampler), numbers, byref(count)))
        self._check_drafts()
        self.numbers: Sequence[int] = sorted(
            numbers[: count.value], key=partial(self._core.graph_depth, self.walks.handle)
        )

    def add(self, state: State) -> int:
        """Return an index for a reachable state that another search has found. It may have no path in `walks`."""
        words = self.walks.canonicalise(self._compiled.explorer.encode(state))
        self.walks.add(words)
        number = self.walks.find(words)
        assert number is not None
        return number

    def is_covered(self, number: int, gone: Gone, withheld: Aids) -> bool:
        """Return whether the property applies to a sample. The other methods require that it does."""
        return self._load_start(number, gone, withheld) is not None

    def read_start(self, number: int, gone: Gone, withheld: Aids) -> State:
        """Return the state that a sample becomes when faults stop."""
        self._require_start(number, gone, withheld)
        return self._compiled.explorer.decode(tuple(self._start))

    def satisfies(self, number: int, gone: Gone, withheld: Aids, goal: int) -> bool:
        """Return whether the goal with this index is true as soon as faults stop."""
        graph = self._require_start(number, gone, withheld)
        return bool(self._core.graph_goal_holds(graph.handle, self._start, goal))

    def try_runs(self, number: int, gone: Gone, withheld: Aids, runs: int = budgets.QUICK_SAMPLE_RUNS) -> bool:
        """Return whether one of a few random runs reaches the goal."""
        graph = self._require_start(number, gone, withheld)
        is_found = self._core.graph_try_runs(graph.handle, byref(self._sampler), self._start, self._phase, runs)
        self._poll(graph)
        return bool(is_found)

    def search(self, number: int, gone: Gone, withheld: Aids, is_hopeless: Callable[[State], bool]) -> Reach:
        """Look for the goal with all means. `is_hopeless` may show that it is unreachable even beyond the bounds."""
        if self.try_runs(number, gone, withheld, budgets.THOROUGH_SAMPLE_RUNS):
            return Reach.GOAL
        graph = self._graphs[withheld]
        reach = Reach(
            self._core.graph_search_future(graph.handle, self._start, self._phase, budgets.SAMPLE_SEARCH_STATES)
        )
        self._poll(graph)
        return Reach.DEAD_END if reach is Reach.OPEN and is_hopeless(self.read_start(number, gone, withheld)) else reach

    def _open_graph(self) -> Graph:
        return self._cleanup.enter_context(open_graph(self._compiled, Limits(run=self._run), symmetric=False))

    def _load_start(self, number: int, gone: Gone, withheld: Aids) -> Graph | None:
        """Compute the start state, and return the graph that remembers which states lead to the goal."""
        if withheld not in self._graphs:
            self._graphs[withheld] = self._open_graph()
            self._graphs[withheld].withhold(withheld | self.model.withheld)
        graph, mask = self._graphs[withheld], self._get_mask(gone)
        is_covered = self._core.graph_seed_of(graph.handle, self.walks.handle, number, mask, self._phase, self._start)
        return graph if is_covered else None

    def _require_start(self, number: int, gone: Gone, withheld: Aids) -> Graph:
        graph = self._load_start(number, gone, withheld)
        assert graph is not None
        return graph

    def _check_drafts(self) -> None:
        if self._sampler.has_mismatch:
            raise SourceMismatchError(
                f"{self.model.protocol.source.name}: no verdict, because a random step differs from that of a search\n"
                "This is a bug in Oneleader. Please report it, with the spec and this message."
            )

    def _poll(self, graph: Graph) -> None:
        """Do what `Graph.run` does around a long call. Its thread would cost more than most of these calls."""
        self._check_drafts()
        if self._core.search_too_large():
            raise NumberOverflowError("a computation in this spec overflows 64 bits")
        if status := self._core.graph_status(graph.handle):
            raise SearchStoppedError(Status(status))
        if (elapsed := time.monotonic() - self._polled_at) > POLL_INTERVAL_SECONDS:
            self._run.check()
            self._compiled.explorer.optimizer.record(elapsed)
            self._compiled.explorer.optimizer.poll()
            self._polled_at = time.monotonic()


def _build_sampler(compiled: CompiledModel) -> _Sampler:
    model = compiled.model
    everyone = (name for names in model.names for name in names)
    numbers: dict[Name | None, int] = {name: number % 64 for number, name in enumerate(everyone)}
    actors = [numbers.get(action.process, 0) for action in compiled.actions]
    is_set = model.network.is_growing_set
    may_drop = is_set and not any(reads_messages(model.protocol, claim) for claim in model.protocol.properties)
    buffer = (c_uint64 * DRAFT_WORDS)()
    drafts = _Drafts(buffer, ctypes.sizeof(buffer))
    return _Sampler((c_uint8 * len(actors))(*actors), (c_uint32 * len(actors))(), 0, is_set, may_drop, drafts)


def choose_headroom(prepare: Callable[[int], Model]) -> int:
    """Return the largest amount by which `prepare` can raise the bounds without making the packed states too large."""
    for headroom in HEADROOMS[:-1]:
        with suppress(UnsupportedModelError):
            layout = Layout(prepare(headroom), frozenset())
            if layout.words <= MAX_STATE_WORDS and list_actions(layout):
                return headroom
    return HEADROOMS[-1]


@contextmanager
def open_samples(prepared: Model, goals: Goals, phase: Phase, run: RunContext) -> Iterator[Samples]:
    """Sample a prepared model. Raises like `compile_with_goals`, and like the methods of `Samples`."""
    # The analyses of the reductions are slow with high bounds.
    compiled = compile_with_goals(prepared, goals, compute_reductions(prepared, frozenset()), run)
    declare_functions(compiled.core, "samples.c")
    with ExitStack() as cleanup:
        yield Samples(compiled, phase, run, cleanup)
