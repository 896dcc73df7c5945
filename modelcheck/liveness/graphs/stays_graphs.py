"""The settling graph and the graphs of groups, which `models.stays_abstraction` defines. This binds `stays.c`."""

import ctypes
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from ctypes import POINTER, byref, c_int64, c_uint64, c_void_p, pointer
from dataclasses import replace
from itertools import chain, product
from typing import NamedTuple

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.graphs.packed_graph import NO_STATE, CompiledModel, Graph, open_graph
from oneleader.modelcheck.liveness.graphs.steady_states import continue_without_inputs
from oneleader.modelcheck.liveness.models.needs import list_inputs
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.stays_abstraction import list_clocks
from oneleader.modelcheck.native.bindings.engine import Words
from oneleader.modelcheck.native.source import declare_functions
from oneleader.modelcheck.native.states.state_layout import OCCUPIED, WORD_BITS, Block
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec.lowering.clock_limits import NOT_ARMED

HAS_SUBJECT, HAS_UNKNOWN, HAS_MESSAGES, IS_STALLED, IS_EXPANDED = 1, 2, 4, 8, 16
"""The flags of a state in the settling graph."""
NO_PAUSE = 2**63


class _Fields(ctypes.Structure):
    _fields_ = [
        *((name, POINTER(c_uint64)) for name in ("clocks", "cells", "message_mask")),
        *((name, c_uint64) for name in ("clock_count", "link_count", "capacity")),
    ]


class _Pool(ctypes.Structure):
    _fields_ = [("entries", POINTER(c_uint64)), ("contains", POINTER(c_uint64)), ("count", c_uint64)]


class _Projection(ctypes.Structure):
    _fields_ = [
        *((name, POINTER(c_uint64)) for name in ("kept_mask", "background", "sent_mask", "is_incoming")),
        *((name, c_int64) for name in ("is_timed", "phase", "has_edges", "subject", "is_false", "delivered")),
    ]


class _Group(ctypes.Structure):
    _fields_ = [
        ("graph", c_void_p),
        ("fields", POINTER(_Fields)),
        ("projection", POINTER(_Projection)),
        ("pool", POINTER(_Pool)),
    ]


class _Field(NamedTuple):
    position: int
    width: int


def _to_array(values: Iterable[int]) -> ctypes.Array[c_uint64]:
    items = tuple(values)
    return (c_uint64 * len(items))(*items)


def _build_mask(fields: Iterable[_Field]) -> int:
    """Return the bits of disjoint fields in a packed state."""
    bits = sum(((1 << width) - 1) << position for position, width in fields)
    return bits % OCCUPIED | bits // OCCUPIED << WORD_BITS


class Group(NamedTuple):
    """The graph of some processes. It is valid only inside `StaysGraphs.open_groups`."""

    members: tuple[Name, ...]
    graph: Graph
    native: _Group

    @property
    def is_condition_lost(self) -> bool:
        """Whether the group is the timed one, and the condition is false of its first member in an expanded state."""
        return bool(self.native.projection.contents.is_false)

    @property
    def pool_size(self) -> int:
        return int(self.native.pool.contents.count)

    def add(self, words: Words) -> None:
        """Add the projection of a state, and pool the messages from the members."""
        self.graph.compiled.core.group_add(byref(self.native), _to_array(self.graph.canonicalise(words)), NO_STATE, 0)

    def expand(self, pause: int = NO_PAUSE) -> int:
        """Expand the states before the index `pause` with the current pool, and return a status for `Graph.run`."""
        return int(self.graph.compiled.core.group_explore(byref(self.native), pause))


class StaysGraphs:
    """The source of the graphs of a compiled model from `build_abstract_model`. They have the raised bounds."""

    def __init__(self, compiled: CompiledModel) -> None:
        declare_functions(compiled.core, "stays.c")
        self.compiled = compiled
        self._layout, model = compiled.explorer.emitted.layout, compiled.model
        self._names = list(chain(*model.names))
        clocks = [
            (self._locate(name, self._get_blocks(name)[f"var_{clock.variable}"], 0), clock.top + 1 - NOT_ARMED)
            for clock in list_clocks(model)
            for name in model.names[model.kind_index[clock.kind]]
        ]
        links = {
            (sender, to): [self._locate(sender, block, to.number * model.channel + i) for i in range(model.channel)]
            for sender, to in product(self._names, repeat=2)
            if (block := self._get_blocks(sender).get(f"link_{to.kind}")) is not None
        }
        self._link_masks = {ends: _build_mask(cells) for ends, cells in links.items()}
        self._clock_mask = _build_mask(field for field, _ in clocks)
        self._process_masks = {name: _build_mask(self._iter_own_fields(name)) for name in self._names}
        self._pool_capacity = len(links) << max((cells[0].width for cells in links.values()), default=0)
        self._fields = _Fields(
            _to_array(number for field, unknown in clocks for number in (*field, unknown)),
            _to_array(number for cells in links.values() for cell in cells for number in cell),
            self._split(sum(self._link_masks.values())),
            len(clocks),
            len(links),
            model.channel,
        )

    @contextmanager
    def open_settling(self, start: Words, limits: Limits, *, symmetric: bool = True) -> Iterator[Graph]:
        """Provide a settling graph with one state."""
        with open_graph(self.compiled, limits, symmetric=symmetric, rebasing=False) as graph:
            graph.withhold(list_inputs(self.compiled.model.protocol))
            self.add_settling(graph, start)
            yield graph

    def add_settling(self, graph: Graph, start: Words) -> None:
        self.compiled.core.settling_add(graph.handle, byref(self._fields), _to_array(start), NO_STATE, 0)

    def expand_settling(self, graph: Graph, pause: int = NO_PAUSE) -> int:
        """Expand the states before the index `pause` without inputs, and return a status for `Graph.run`."""
        return int(self.compiled.core.settling_explore(graph.handle, byref(self._fields), pause))

    def call_inputs(self, graph: Graph, first: int, end: int, pause: int) -> int:
        """Add what inputs lead to from a range of states, and return a status. Only `pause` states are expanded."""
        return int(self.compiled.core.settling_call_inputs(graph.handle, byref(self._fields), first, end, pause))

    @contextmanager
    def open_groups(self, start: Words, spared: tuple[Name, ...], limits: Limits) -> Iterator[list[Group]]:
        """Provide the graphs of all groups, each with its part of a state.

        If some processes are `spared`, the others have faults, and no input is called. Otherwise, there are inputs but
        no faults, and the edges are stored.
        """
        pool = _Pool((c_uint64 * self._pool_capacity)(), (c_uint64 * self._pool_capacity)())
        groups = []
        with ExitStack() as stack:
            for members in filter(None, (*((name,) for name in self._names if name not in spared), spared)):
                graph = stack.enter_context(open_graph(self.compiled, limits, symmetric=False, rebasing=False))
                if spared:
                    continue_without_inputs(graph)
                projection = self._build_projection(graph.canonicalise(start), members, spared)
                native = _Group(graph.handle, pointer(self._fields), pointer(projection), pointer(pool))
                groups.append(Group(members, graph, native))
                groups[-1].add(start)
            yield groups

    def _build_projection(self, start: Words, members: tuple[Name, ...], spared: tuple[Name, ...]) -> _Projection:
        is_reliable, is_timed = replace(self.compiled.model, spared=spared).is_spared, members == spared
        outgoing = {ends: mask for ends, mask in self._link_masks.items() if ends[0] in members}
        reliable = sum(mask for ends, mask in outgoing.items() if is_reliable(*ends))
        # The other processes keep their constants. Their clocks are stopped, so that they never block a tick.
        others = sum(mask for name, mask in self._process_masks.items() if name not in members) & ~self._clock_mask
        return _Projection(
            kept_mask=self._split(OCCUPIED | reliable | sum(self._process_masks[name] for name in members)),
            background=_to_array(word & mask for word, mask in zip(start, self._split(others), strict=True)),
            sent_mask=self._split(sum(outgoing.values()) - reliable),
            is_incoming=_to_array(ends[1] in members and not is_reliable(*ends) for ends in self._link_masks),
            is_timed=is_timed,
            phase=Phase.FAULTY if spared and not is_timed else Phase.CALM,
            has_edges=not spared,
            subject=members[0].number if is_timed else -1,
        )

    def _get_blocks(self, name: Name) -> dict[str, Block]:
        return self._layout.rows[self._layout.model.kind_index[name.kind]].blocks

    def _iter_own_fields(self, name: Name) -> Iterator[_Field]:
        for block in self._get_blocks(name).values():
            if not block.name.startswith("link_"):
                yield from (self._locate(name, block, cell) for cell in range(block.count))

    def _locate(self, name: Name, block: Block, cell: int) -> _Field:
        layout = self._layout
        kind = layout.model.kind_index[name.kind]
        word, shift = block.place(cell)
        word += layout.offsets[kind] + name.number * layout.rows[kind].words
        return _Field(sum(layout.used[:word]) + shift, block.width)

    def _split(self, bits: int) -> ctypes.Array[c_uint64]:
        return _to_array((bits >> WORD_BITS * index) % (1 << WORD_BITS) for index in range(self._layout.words))


def explore_groups(groups: Sequence[Group]) -> bool:
    """Explore until the pool stops growing, and return whether the condition stays true. Raises like `Graph.run`."""
    known = -1
    while known < groups[0].pool_size:
        known = groups[0].pool_size
        for group in groups:
            group.graph.run(group.expand)
            if group.is_condition_lost:
                return False
    return True
