"""Observe a compiled model in single states. See `probe.c`."""

from ctypes import byref, c_uint8, c_uint32, c_uint64
from typing import NamedTuple, Self

from oneleader.modelcheck.native.bindings.engine import Explorer, SearchOptions, Words
from oneleader.modelcheck.native.source import declare_functions

HIT_FLAGS = (1, 2, 4, 8)
"""The flags of `probe.c`, in the order of the fields of `Observation`."""


class Observation(NamedTuple):
    """What the compiled code finds when it checks and expands one state.

    Attributes:
        state_hits: The properties that the state violates or witnesses.
        step_hits: Those that are hit while it is expanded.
        changing: Those that have another value in a successor.
        overlooked: Those that have another value in a successor in which a search would not evaluate them.
        covered: The coverage points of the steps.
        is_cut: Whether a step exceeds a bound.
    """

    state_hits: set[str]
    step_hits: set[str]
    changing: set[str]
    overlooked: set[str]
    covered: set[int]
    is_cut: bool
    successors: list[Words]


class Probe:
    """One worker of a search, which keeps its caches between states. Use it as a context manager."""

    def __init__(self, explorer: Explorer) -> None:
        self._emitted, self._core = explorer.emitted, explorer.core
        self._capacity = 256
        declare_functions(self._core, "probe.c")
        self._search = self._core.search_new(byref(SearchOptions(threads=1, memory_bytes=1)))
        if not self._search:
            raise MemoryError

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._core.search_free(self._search)

    def observe(self, words: Words) -> Observation:
        """Check and expand a canonical state."""
        width, checked = len(words), self._emitted.checked
        flags = (c_uint8 * len(checked))()
        out, steps = (c_uint64 * (self._capacity * width))(), (c_uint32 * self._capacity)()
        count = self._core.probe_state(self._search, (c_uint64 * width)(*words), flags, out, steps, self._capacity)
        if count > self._capacity:
            self._capacity = count
            return self.observe(words)
        points = len(self._emitted.layout.model.protocol.points)
        covered = (c_uint64 * (points // 64 + 1))()
        self._core.search_covered(self._search, covered)
        bits = sum(word << 64 * index for index, word in enumerate(covered))
        hits = [(item.name, flag) for item, flag in zip(checked, bytes(flags), strict=True) if flag]
        here, in_step, changing, overlooked = ({name for name, flag in hits if flag & bit} for bit in HIT_FLAGS)
        return Observation(
            here,
            in_step,
            changing,
            overlooked,
            {point for point in range(points) if bits >> point & 1},
            bool(self._core.search_bounds(self._search)),
            list(zip(*[iter(out[: count * width])] * width, strict=True)),
        )
