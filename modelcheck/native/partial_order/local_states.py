"""List the reachable combinations of local states, from a search with partial-order reduction.

Every reachable state is covered by one with the same processes, and no state is invented. The list is therefore exact,
up to symmetry, dead variables and the fault counters. It is much shorter than the list of states, which also differ in
their messages.
"""

import sys
from array import array
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from ctypes import c_uint64
from dataclasses import replace
from functools import cache
from itertools import chain, islice, product
from math import ceil

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Limits, Status, raise_if_interrupted
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch, Words
from oneleader.modelcheck.native.source import declare_functions

MAX_STORED_STATES = 400_000
COST_OF_STORED_STATE = 100
"""A state of the reduced search takes about as long as this many states of a graph."""
MAX_COMBINATIONS = 30_000_000
RENAMINGS_PER_STATE = 4
"""About this many combinations become one state of a graph, which reduces them by symmetry."""
BYTES_PER_COMBINATION = 128
"""The memory for a combination in Python, apart from its words."""

type Choices = tuple[frozenset[int], ...]
"""The local states of each process, as the bits that they set in a packed state."""


def list_states_without_messages(explorer: Explorer, limits: Limits) -> array[int] | None:
    """Return the words of a packed state for each combination, or None if there are too many or a step fails.

    The explorer must use partial-order reduction. Raises like `limits.run.check`.
    """
    max_states = ceil(limits.max_graph_states / COST_OF_STORED_STATE) or MAX_STORED_STATES
    with NativeSearch(explorer, replace(limits, max_states=max_states)) as search:
        status = search.run().status
        raise_if_interrupted(status)
        if status is not Status.EXHAUSTED:
            return None
        stored = search.states()
    choices = _collect_choices(explorer, stored, limits.run)
    if choices is None:
        return None
    width = explorer.emitted.layout.words * 8
    affordable = limits.memory_bytes // (BYTES_PER_COMBINATION + 2 * width) if limits.memory_bytes else MAX_COMBINATIONS
    limit = min(MAX_COMBINATIONS, affordable, RENAMINGS_PER_STATE * limits.max_graph_states or MAX_COMBINATIONS)
    combinations = list(islice(iter_combinations(choices, limits.run), limit + 1))
    if len(combinations) > limit:
        return None
    return array("Q", b"".join(bits.to_bytes(width, sys.byteorder) for bits in sorted(combinations)))


def iter_combinations(choices: Iterable[Choices], run: RunContext) -> Iterator[int]:
    """Yield each sum of one local state per process that some element of `choices` allows, without repetitions.

    The choices overlap heavily, so they are first split into disjoint ones, as in a decision diagram.
    """

    @cache
    def split(overlapping: frozenset[Choices]) -> list[tuple[list[int], frozenset[Choices]]]:
        """Group the local states of the first process by what they allow for the others."""
        run.check()
        rests_by_set: dict[frozenset[int], set[Choices]] = defaultdict(set)
        for sets in overlapping:
            rests_by_set[sets[0]].add(sets[1:])
        rests_by_state: dict[int, set[Choices]] = defaultdict(set)
        for first, rests in rests_by_set.items():
            for bits in first:
                rests_by_state[bits] |= rests
        groups: dict[frozenset[Choices], list[int]] = defaultdict(list)
        for bits, rests in rests_by_state.items():
            groups[frozenset(rests)].append(bits)
        return [(states, rests) for rests, states in groups.items()]

    def iter_disjoint(chosen: tuple[list[int], ...], rest: frozenset[Choices]) -> Iterator[tuple[list[int], ...]]:
        if () in rest:
            yield chosen
            return
        for states, later in split(rest):
            yield from iter_disjoint((*chosen, states), later)

    # The rows occupy disjoint bits.
    return chain.from_iterable(map(sum, product(*sets)) for sets in iter_disjoint((), frozenset(choices)))


def _collect_choices(explorer: Explorer, stored: Iterable[Words], run: RunContext) -> set[Choices] | None:
    """Return the distinct choices of the stored states, or None if one has too many."""
    choices: set[Choices] = set()
    with open_choice_reader(explorer) as read_choices:
        for state in stored:
            run.check()
            if (own := read_choices(state)) is None:
                return None
            choices.add(own)
    return choices


@contextmanager
def open_choice_reader(explorer: Explorer) -> Iterator[Callable[[Words], Choices | None]]:
    """Provide a function that returns the choices of a stored state, or None if it has too many.

    They omit `OCCUPIED`, which canonicalization sets again.
    """
    library, words = explorer.core, explorer.emitted.layout.words
    declare_functions(library, "partial_order/local_states.c")
    records = (c_uint64 * (library.search_most_local_states() * (1 + words)))()
    record_bytes, view = 8 * (1 + words), memoryview(records).cast("B")
    occupied = int.from_bytes(array("Q", [1 << 63] + [0] * (words - 1)).tobytes(), sys.byteorder)
    if not (scratch := library.search_scratch_new()):
        raise MemoryError

    def read_choices(state: Words) -> Choices | None:
        count = library.search_local_states(scratch, (c_uint64 * words)(*state), records)
        by_owner: dict[int, list[int]] = defaultdict(list)
        for start in range(0, count * record_bytes, record_bytes):
            bits = int.from_bytes(view[start + 8 : start + record_bytes], sys.byteorder)
            by_owner[records[start // 8]].append(bits ^ occupied)
        return tuple(frozenset(by_owner[owner]) for owner in sorted(by_owner)) or None

    try:
        yield read_choices
    finally:
        library.search_scratch_free(scratch)
