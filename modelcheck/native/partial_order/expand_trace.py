"""Expand a path of stored states from a search with partial-order reduction into a trace of single steps."""

from ctypes import c_uint64
from dataclasses import replace

from oneleader.modelcheck.evidence.outcome import Hit
from oneleader.modelcheck.native.bindings.engine import Explorer, Words
from oneleader.modelcheck.native.bindings.trace_reconstruction import reconstruct_trace, without_loops
from oneleader.modelcheck.native.generation.partial_order import TOO_MUCH
from oneleader.modelcheck.native.source import declare_functions
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.modelcheck.traces.trace import Trace


def as_asked(explorer: Explorer, hit: Hit) -> Hit:
    """Map a hit of the reduced search, which treats every property as a step property, to the original property."""
    original = (*list_checked_properties(explorer.model), TOO_MUCH)[explorer.emitted.checked.index(hit.checked)]
    return replace(hit, checked=original, is_shortest=False)


def expand_trace(explorer: Explorer, path: tuple[Words, ...], hit: Hit) -> Trace:
    """Return a trace through the stored states in `path` to a hit in the last one. Raises EngineMismatchError."""
    width, unfold = explorer.emitted.layout.words, explorer.core.search_unfolded
    declare_functions(explorer.core, "partial_order/unfold.c")
    stored = (c_uint64 * (len(path) * width))(*(word for state in path for word in state))
    number = explorer.emitted.checked.index(hit.checked)
    count = unfold(stored, len(path), number, None, 0)
    out = (c_uint64 * (count * width))()
    if not count or unfold(stored, len(path), number, out, count) != count:
        raise MemoryError
    full_path = without_loops([tuple(out[i * width : (i + 1) * width]) for i in range(count)])
    return reconstruct_trace(explorer, full_path, as_asked(explorer, hit))
