"""Graphs of packed states, built by the compiled model. See `modelcheck/native/c/liveness.c`."""

import ctypes
from array import array
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from ctypes import byref, c_uint32, c_uint64, c_void_p
from dataclasses import field
from functools import cached_property, partial

from oneleader.modelcheck.analysis.reductions import SYMMETRY, Reductions
from oneleader.modelcheck.analysis.shiftable_numbers import Epoch
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs.checkpoint import get_tape
from oneleader.modelcheck.liveness.models.model_preparation import (
    is_channel_bound,
)
from oneleader.modelcheck.liveness.models.needs import OLD_MESSAGES, Aids
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.reference.recovers import with_faulty_phase_bounds
from oneleader.modelcheck.native.bindings.engine import (
    Explorer,
    NumberOverflowError,
    SearchOptions,
    Words,
    run_cancellable,
)
from oneleader.modelcheck.native.bindings.trace_reconstruction import follow_path
from oneleader.modelcheck.native.compilation.precompile import find_reductions
from oneleader.modelcheck.native.states.labels import Action, ActionKind, list_actions
from oneleader.modelcheck.semantics.model import Model, Name, State, Successor
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import OnInput, PropertyKind

NO_STATE = 2**32 - 1
APART, PROMPT = 1, 2
"""What waits for messages in flight: only timers, or time as well. The values match `liveness.c`."""
REBASE_DROPPING_STALE = 2
"""As in `model.h`."""


class _Recovery(ctypes.Structure):
    _fields_ = [
        ("good", c_uint64),
        ("lost", c_uint64),
        ("cut", c_uint64),
        ("first_lost", c_uint32),
        ("first_cut", c_uint32),
    ]


@immutable
class Recovery:
    """The result of `Graph.recover`.

    Attributes:
        recoverable: The number of states from which a goal is reachable.
        dead_ends: The number of states from which it is not.
        blocked: The number of states from which none was found, but a bound blocked a step.
        first_dead_end: The index of the first lost state.
        first_blocked: The index of the first cut state.
    """

    recoverable: int
    dead_ends: int
    blocked: int
    first_dead_end: int | None
    first_blocked: int | None


class SearchStoppedError(Exception):
    """The search reached a limit or was interrupted, so it has no result."""

    def __init__(self, status: Status) -> None:
        super().__init__(status.name)
        self.status = status


@immutable
class CompiledModel:
    """A prepared model, compiled with the goals of a property."""

    explorer: Explorer

    @property
    def model(self) -> Model:
        return self.explorer.model

    @property
    def core(self) -> ctypes.CDLL:
        return self.explorer.core

    @property
    def epochs(self) -> tuple[Epoch, ...]:
        return self.explorer.reductions.epochs

    @cached_property
    def actions(self) -> Sequence[Action]:
        """The actions, in the order of the indices that label edges."""
        return list_actions(self.explorer.emitted.layout)

    def list_input_actions(self, names: Aids) -> list[int]:
        """Return the indices of the actions that call these inputs."""
        inputs = {
            (handler.kind, handler.event.name)
            for handler in self.model.protocol.handlers
            if isinstance(handler.event, OnInput) and handler.event.name in names
        }
        return [
            number
            for number, action in enumerate(self.actions if inputs else ())
            if action.sort is ActionKind.REQUEST and action.process and (action.process.kind, action.name) in inputs
        ]

    @property
    def channel_bounds(self) -> int:
        """The bit mask of the bounds on channels."""
        return sum(
            1 << index for index, name in enumerate(self.explorer.emitted.bounds.names) if is_channel_bound(name)
        )

    def bounds(self, flags: int) -> frozenset[str]:
        return frozenset(name for i, name in enumerate(self.explorer.emitted.bounds.names) if flags >> i & 1)


def compute_liveness_reductions(prepared: Model, requested: frozenset[str], limits: Limits) -> Reductions:
    """Return those of the requested reductions that can be computed within the time limit.

    A checkpoint is valid for only one program, so with a checkpoint the reductions do not depend on time."""
    needs_survivors = any(
        item.kind is PropertyKind.RECOVERS and item.quorum_of for item in prepared.protocol.properties
    )
    if needs_survivors and find_constant_quorum(prepared.protocol) is not None:
        requested -= {SYMMETRY}  # The survivors are chosen by name, and a renamed quorum need not be a quorum.
    return find_reductions(prepared, requested, 0.0 if get_tape(limits) else limits.seconds, limits.run, covers=False)


@immutable
class Graph:
    """A state graph whose states are indexed in order of discovery. It is valid only inside `open_graph`."""

    compiled: CompiledModel
    handle: c_void_p = field(repr=False)
    context: RunContext = field(repr=False)

    def __len__(self) -> int:
        return int(self.compiled.core.graph_count(self.handle))

    @property
    def steps(self) -> int:
        return int(self.compiled.core.graph_steps(self.handle))

    @property
    def bytes(self) -> int:
        return int(self.compiled.core.graph_bytes(self.handle))

    @property
    def bounds(self) -> frozenset[str]:
        """The bounds that blocked steps."""
        return self.compiled.bounds(self.compiled.core.graph_bounds(self.handle))

    @property
    def has_failed(self) -> bool:
        """Whether a step that is not withheld had a runtime error. The graph has no edge for such a step."""
        return bool(self.compiled.core.graph_has_failed(self.handle))

    def words(self, number: int) -> Words:
        out = (c_uint64 * self.compiled.explorer.emitted.layout.words)()
        self.compiled.core.graph_state(self.handle, number, out)
        return tuple(out)

    def parent(self, number: int) -> int | None:
        """Return the state from which a state was first reached. For a seed, it is a state of the other graph."""
        parent = int(self.compiled.core.graph_parent(self.handle, number))
        return None if parent == NO_STATE else parent

    def find(self, words: Words) -> int | None:
        """Return the index of a canonical state, or None if the graph does not contain it."""
        number = int(self.compiled.core.graph_find(self.handle, (c_uint64 * len(words))(*words)))
        return None if number == NO_STATE else number

    def path(self, number: int) -> tuple[int, ...]:
        """Return the path to a state by following parent pointers."""
        states = [number]
        while (parent := self.parent(states[-1])) is not None:
            states.append(parent)
        return tuple(reversed(states))

    def add_reachable_states(self, pause: int = 2**63) -> bool:
        """Add the states that are reachable with faults enabled, and return whether the graph has all of them.

        An empty graph starts from the initial state. The search pauses before it expands the state with the index
        `pause`, and the next call resumes there. This can raise `SearchStoppedError` or `NumberOverflowError`.
        """
        self.run(lambda: self.compiled.core.graph_reach(self.handle, pause))
        return pause >= len(self)

    def seed(self, others: Graph, groups: Sequence[Sequence[Name]] = ((),), phase: Phase = Phase.CALM) -> None:
        """Add each state of another graph, once for each group of permanently down processes.

        This can raise `SearchStoppedError`.
        """
        masks = [build_process_mask(self.compiled.model, group) for group in groups]
        buffer = (c_uint64 * len(masks))(*masks)
        self.run(lambda: self.compiled.core.graph_seed(self.handle, others.handle, buffer, len(masks), int(phase)))

    def add(self, words: Sequence[int]) -> None:
        """Add one state, or several whose words follow each other. This can raise `SearchStoppedError`."""
        states = array("Q", words)
        count = len(states) // self.compiled.explorer.emitted.layout.words
        self.run(lambda: self.compiled.core.graph_add(self.handle, states.buffer_info()[0], count))

    def recover(self, phase: Phase, *, one_is_enough: bool = False) -> Recovery:
        """Determine from which of the current states a goal is reachable.

        With `one_is_enough`, the search may stop at a dead end and count no other state.
        This can raise `SearchStoppedError` or `NumberOverflowError`.
        """
        out = _Recovery()
        self.run(lambda: self.compiled.core.graph_recover(self.handle, int(phase), int(one_is_enough), byref(out)))
        first = [None if number == NO_STATE else int(number) for number in (out.first_lost, out.first_cut)]
        return Recovery(out.good, out.lost, out.cut, *first)

    def count_reachable(self, number: int, phase: Phase) -> int:
        """Count the states reachable from a state that `recover` found lost or cut, including that state.

        This can raise `SearchStoppedError`, but not because of the time limit.
        """
        count = c_uint64()
        self.run(lambda: self.compiled.core.graph_future(self.handle, number, int(phase), byref(count)))
        return count.value

    def explore(
        self, phase: Phase, *, apart: bool = False, prompt: bool = False, until: bool = False, pause: int = 2**63
    ) -> bool:
        """Add all reachable states, record every edge, and return whether the graph is complete.

        This can raise `SearchStoppedError` or `NumberOverflowError`.

        Args:
            phase: The steps that are allowed.
            apart: Whether timers wait for messages in flight.
            prompt: Whether time waits for them too.
            until: Whether to stop at the states in which the second goal holds.
            pause: The index of the state before which to pause. The next call resumes there.
        """
        steps_of_all = self.compiled.core.graph_steps_of_all
        if prompt:
            waiting = PROMPT
        elif apart:
            waiting = APART
        else:
            waiting = 0
        self.run(lambda: steps_of_all(self.handle, int(phase), waiting, int(until), pause))
        return pause >= len(self)

    def explore_in_stages(self, phase: Phase, pause: int, *, apart: bool = False, until: bool = False) -> Iterator[int]:
        """Explore, and yield the number of expanded states at `pause`, whenever it quadruples, and at the end.

        A counterexample may exist long before the graph is complete.
        """
        while not self.explore(phase, apart=apart, until=until, pause=pause):
            yield pause
            pause *= 4
        yield len(self)

    def withhold(self, aids: Aids) -> None:
        """Leave out the steps of the inputs among `aids`. This can raise `MemoryError`.

        If old messages are among them, later calls of `seed` empty the monotonic message set of each state.
        """
        core = self.compiled.core
        if OLD_MESSAGES in aids:
            core.graph_lose_messages(self.handle)
        for number in self.compiled.list_input_actions(aids):
            if not core.graph_withhold(self.handle, number):
                raise MemoryError

    def ignore_links(self) -> None:
        """Treat link bounds as irrelevant when they block a step."""
        self.compiled.core.graph_ignore(self.handle, self.compiled.channel_bounds)

    def canonicalise(self, words: Words) -> Words:
        """Return the canonical form of a state, whether or not the graph contains it."""
        buffer = c_uint64 * len(words)
        out = buffer()
        self.compiled.core.graph_canonical(self.handle, buffer(*words), out)
        return tuple(out)

    def matcher(self, words: Words) -> Callable[[State], bool]:
        """Return a test of whether a state of the reference semantics has the canonical form `words`."""
        return lambda state: self.canonicalise(self.compiled.explorer.encode(state)) == words

    def reconstruct_run(self, number: int) -> tuple[list[Successor], State]:
        """Return the steps of the reference semantics to a state that `add_reachable_states` found, and their end."""
        path = [self.matcher(self.words(index)) for index in self.path(number)]
        return follow_path(with_faulty_phase_bounds(self.compiled.model), path)

    def run(self, call: Callable[[], int]) -> None:
        """Run a long, interruptible call of the native library.

        This can raise `SearchStoppedError` or `NumberOverflowError`.
        """

        def report() -> None:
            self.context.report(f"{len(self):,} states, {self.bytes / 2**20:,.0f} MiB")

        cancel = partial(self.compiled.core.graph_cancel, self.handle)
        code = run_cancellable(call, cancel, self.context, self.compiled.explorer.optimizer, report)
        status = Status.from_native(code, self.context)
        if self.compiled.core.search_too_large():
            raise NumberOverflowError("a computation in this spec overflows 64 bits")
        if status is not Status.EXHAUSTED:
            raise SearchStoppedError(status)


@contextmanager
def open_graph(
    compiled: CompiledModel,
    limits: Limits,
    *,
    symmetric: bool = True,
    rebasing: bool = True,
    leaving: bool = False,
    levelling: bool = False,
    drop_stale: bool = False,
) -> Iterator[Graph]:
    """Yield an empty graph, and free it afterwards.

    Args:
        compiled: The compiled model.
        limits: The time and memory limits.
        symmetric: Whether to apply symmetry reduction, if the model was compiled with it.
        rebasing: Whether to normalize counters, if the model was compiled with that.
        leaving: Whether links to processes that are down are kept empty.
        levelling: Whether normalization ignores the counters of those processes.
        drop_stale: Whether to remove a message once its term is below that of every process. This under-approximates
            the model.

    Raises:
        MemoryError: The graph cannot be allocated.
    """
    options = SearchOptions(
        memory_bytes=limits.memory_bytes, seconds=limits.seconds, threads=1, max_states=limits.max_graph_states
    )
    mode = REBASE_DROPPING_STALE if drop_stale else int(rebasing)
    handle = c_void_p(compiled.core.graph_new(byref(options), int(symmetric), mode))
    if handle.value is None:
        raise MemoryError("not enough memory to start the search")
    try:
        if (tape := get_tape(limits)) is not None:
            tape.attach(compiled.explorer, handle)
        if leaving:
            compiled.core.graph_leave(handle, int(levelling))
        with compiled.explorer.optimizer.activate():
            yield Graph(compiled, handle, limits.run)
    finally:
        compiled.core.graph_free(handle)


def build_process_mask(model: Model, names: Sequence[Name]) -> int:
    """Return a bit mask for the processes, which are numbered consecutively across all types."""
    everyone = [name for of_kind in model.names for name in of_kind]
    return sum(1 << everyone.index(name) for name in names)
