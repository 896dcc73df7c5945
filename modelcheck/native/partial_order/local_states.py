"""List the reachable combinations of local states, from a search with partial-order reduction.

Every reachable state is covered by one with the same processes, and no state is invented. The list is therefore exact,
up to symmetry, dead variables and the fault counters. It is much shorter than the list of states, which also differ in
their messages.
"""

from __future__ import annotations

import sys
from array import array
from collections import defaultdict
from collections.abc import Iterable
from ctypes import c_uint64
from dataclasses import replace
from itertools import product
from math import prod

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch, Words, compile_tiered
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.native.source import declare_functions
from oneleader.modelcheck.semantics.model import Model

MAX_STORED_STATES = 400_000
MAX_COMBINATIONS = 100_000_000
"""The limit on combinations including repeated ones. Enumerating them takes a few seconds."""
BYTES_PER_COMBINATION = 128
"""The memory for a distinct combination in a Python set, apart from its words."""

Choices = tuple[frozenset[int], ...]
"""The local states of each process, as the bits that they set in a packed state."""


def list_states_without_messages(model: Model, reductions: Reductions, limits: Limits) -> array[int] | None:
    """Return the words of a packed state for each combination, or None if there are too many or a step fails.

    Raises like `limits.run.check`, and like `build_explorer`.
    """
    explorer = compile_tiered(emit(model, replace(reductions, partial_order=True)), limits.run)
    with NativeSearch(explorer, replace(limits, max_states=MAX_STORED_STATES)) as search:
        status = search.run().status
        if status is Status.CANCELLED:
            raise KeyboardInterrupt
        if status is not Status.EXHAUSTED:
            return None
        stored = search.states()
    choices = _collect_choices(explorer, stored, limits.run)
    if choices is None or sum(prod(map(len, sets)) for sets in choices) > MAX_COMBINATIONS:
        return None
    width = explorer.emitted.layout.words * 8
    combinations: set[int] = set()
    for sets in choices:
        limits.run.check()
        needed_bytes = (len(combinations) + prod(map(len, sets))) * (BYTES_PER_COMBINATION + 2 * width)
        if 0 < limits.memory_bytes < needed_bytes:
            return None
        combinations.update(map(sum, product(*sets)))  # The rows occupy disjoint bits.
    return array("Q", b"".join(bits.to_bytes(width, sys.byteorder) for bits in sorted(combinations)))


def _collect_choices(explorer: Explorer, stored: Iterable[Words], run: RunContext) -> set[Choices] | None:
    """Return the distinct choices of the stored states. They omit `OCCUPIED`, which canonicalization sets again."""
    library, words = explorer.core, explorer.emitted.layout.words
    declare_functions(library, "partial_order/local_states.c")
    records = (c_uint64 * (library.search_most_local_states() * (1 + words)))()
    record_bytes, view = 8 * (1 + words), memoryview(records).cast("B")
    occupied = int.from_bytes(array("Q", [1 << 63] + [0] * (words - 1)).tobytes(), sys.byteorder)
    if not (scratch := library.search_scratch_new()):
        raise MemoryError
    try:
        choices: set[Choices] = set()
        for state in stored:
            run.check()
            if not (count := library.search_local_states(scratch, (c_uint64 * words)(*state), records)):
                return None
            by_owner: dict[int, list[int]] = defaultdict(list)
            for start in range(0, count * record_bytes, record_bytes):
                bits = int.from_bytes(view[start + 8 : start + record_bytes], sys.byteorder)
                by_owner[records[start // 8]].append(bits ^ occupied)
            choices.add(tuple(map(frozenset, by_owner.values())))
        return choices
    finally:
        library.search_scratch_free(scratch)
