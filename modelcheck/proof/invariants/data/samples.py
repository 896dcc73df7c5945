"""Sample the reachable states of a cluster by running its circuit."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.data.engine import LANES, WORDS, Engine, Program, Words
from oneleader.modelcheck.proof.invariants.data.world.cluster import Cluster
from oneleader.modelcheck.proof.invariants.data.world.gates import MAX_LEAVES, Number
from oneleader.modelcheck.proof.invariants.data.world.solver import Leaves
from oneleader.modelcheck.proof.invariants.data.world.state import State
from oneleader.modelcheck.proof.invariants.data.world.step import Pace, Step
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError

MAX_BLOCKS = 2500
STARTS = 8 * WORDS
"""The different states from which the walks of one block start."""
MAX_INITIAL_TRIES = 200
FREE_MESSAGE_WEIGHT = 3
"""A message that arrives with random fields rarely passes its guard, so it gets more turns."""

type Columns = NDArray[np.uint64]
"""Single states, with a row for each bit and a column of 0s and 1s for each state."""
type View = Sequence[Sequence[int]]
"""For each of some pairs of processes, the literals that tell their situations apart."""


class _Atlas(NamedTuple):
    """The situations that the samples have had under one view."""

    memory: NDArray[np.uint8]
    program: Program
    pairs: int
    atoms: int


class Samples:
    """The states of a cluster that are taken to be reachable. They are the first `count` blocks of `pool`.

    A node must time out before the others move on, so a plain sorted walk rarely reaches a second leader with data.
    Further walks therefore start from the smallest state of each rare situation.

    Raises:
        UnprovableError: Random constants do not satisfy the assumptions.
    """

    def __init__(self, engine: Engine, cluster: Cluster, views: Iterable[View], run: RunContext) -> None:
        self._engine = engine
        self._cluster = cluster
        self._run = run
        self._bits = cluster.bit_count
        self._layout = self._list_bits(cluster.before)
        self._lent: list[NDArray[Any]] = []
        self._moves = np.array(list(self._iter_moves()), np.int64)
        self._atlases = list(map(self._create_atlas, views))
        self._noted = 0
        self.pool: Words = np.empty((MAX_BLOCKS, self._bits, WORDS), np.uint64)
        self.count = 0
        self.initial = self._create_initial_block()
        self.add(self.initial[None])
        self.add(self.walk(self.initial, rounds=60, snapshots=16))

    def add(self, blocks: Words) -> None:
        blocks = blocks[: MAX_BLOCKS - self.count]
        self.pool[self.count : self.count + len(blocks)] = blocks
        self.count += len(blocks)

    def walk(self, start: Words, *, rounds: int, snapshots: int) -> Words:
        """Return blocks along walks from a block. In a round, each process gets one turn for each step on average."""
        self._run.check()
        blocks = np.empty((snapshots, self._bits, WORDS), np.uint64)
        interval = max(1, rounds * len(self._moves) // snapshots)
        self._engine.call("walk", self._moves, len(self._moves), start.copy(), self._bits, interval, snapshots, blocks)
        return blocks

    def explore(self, count: int) -> None:
        """Add that many blocks of walks from states in which two processes are in a rare situation."""
        engine = self._engine
        chosen = np.empty((len(self._atlases), STARTS // len(self._atlases)), np.int64)
        for _ in range(count):
            for starts, (memory, program, pairs, atoms) in zip(chosen, self._atlases, strict=True):
                engine.call("note", memory, program.code, pairs, atoms, self.pool, self._bits, self._noted, self.count)
                engine.call("choose_starts", memory, starts, len(starts))
            self._noted = self.count
            rounds = int(engine.random.choice((8, 16, 32)))
            self.add(self.walk(spread(_fetch(self.pool, chosen.ravel())), rounds=rounds, snapshots=6))

    def find(self, program: Program, *, first: int = 0, room: int = 1, among: Words | None = None) -> Columns:
        """Return up to `room` states that satisfy a program, from the block `first` on."""
        blocks = self.pool[: self.count] if among is None else among
        found = np.empty(room, np.int64)
        count = self._engine.call("scan", program.code, blocks, self._bits, first, len(blocks), found, room)
        return _fetch(blocks, found[:count])

    def attack(self, violation: Program, near_misses: Iterable[Program]) -> Columns | None:
        """Return a violation of a clause that walks reach from states which nearly violate it, if there is one."""
        for near_miss in near_misses:
            if (starts := self.find(near_miss, room=STARTS)).size:
                found = self.find(violation, among=self.walk(spread(starts), rounds=16, snapshots=16))
                if found.size:
                    return found
        return None

    def draw_leaves(self, block: Words | None = None) -> Leaves:
        """Return 64 states of a block, or of a random one."""
        random = self._engine.random
        leaves = np.zeros(MAX_LEAVES, np.uint64)
        leaves[: self._bits] = (self.pool[random.integers(self.count)] if block is None else block)[
            :, random.integers(WORDS)
        ]
        return leaves

    def take_step(self, leaves: Leaves, step: Step) -> Columns | None:
        """Return the state after a step from the first lane, or None if its messages do not fit."""
        after, fits = self._cluster.take(step)
        values = self._engine.read(self._cluster.circuit, [fits, *self._list_bits(after)], leaves)
        column = np.zeros((self._bits, 1), np.uint64)
        column[self._layout >> 1, 0] = values[1:]
        return column if values[0] else None

    def _list_bits(self, state: State, swap: tuple[str, int] | None = None) -> NDArray[np.int32]:
        return np.array(list(chain(*self._cluster.group_bits(state, swap).values())), np.int32)

    def _iter_moves(self) -> Iterator[tuple[int, ...]]:
        """Yield a row of `struct move` for each step and each process."""
        cluster = self._cluster
        permutations: dict[tuple[str, int], int] = {}
        for process in ((kind, number) for kind, size in cluster.domain.sizes.items() for number in range(size)):
            permutation = np.zeros(self._bits, np.int32)
            permutation[self._layout >> 1] = self._list_bits(cluster.before, process) >> 1
            permutations[process] = self._lend(permutation)
        for index, step in enumerate(cluster.steps):
            after, fits = cluster.take(step)
            new = self._list_bits(after)
            changed = new != self._layout
            is_enabled = cluster.circuit.both(cluster.may_walk(step), fits)
            code = self._lend(self._engine.compile(cluster.circuit, [is_enabled, *new[changed]]).code)
            targets = self._lend(np.array([0, *self._layout[changed] >> 1], np.int32))
            is_free = step.pace is Pace.DELIVERY and step.name not in cluster.sorting.kept
            for number, ((kind, _), address) in enumerate(permutations.items()):
                if kind == step.kind and changed.any():
                    yield from [(code, targets, address, index, number, step.pace)] * (
                        FREE_MESSAGE_WEIGHT if is_free else 1
                    )

    def _lend(self, array: NDArray[Any]) -> int:
        """Return the address of an array, and keep it alive."""
        self._lent.append(array)
        return array.ctypes.data

    def _create_atlas(self, view: View) -> _Atlas:
        values = (value for row in chain(*self._cluster.before.cells.values()) for value in row.values())
        numbers = [bit for value in values if isinstance(value, Number) for bit in value.bits]
        program = self._engine.compile(self._cluster.circuit, [*chain(*view), *numbers])
        return _Atlas(np.zeros(self._engine.core.lanes_measure_atlas(), np.uint8), program, len(view), len(view[0]))

    def _create_initial_block(self) -> Words:
        cluster = self._cluster
        program = self._engine.compile(cluster.circuit, [cluster.is_initial, *self._list_bits(cluster.initial)])
        block = np.zeros((self._bits, WORDS), np.uint64)
        is_filled = np.zeros(WORDS, np.uint64)
        for _ in range(MAX_INITIAL_TRIES):
            values = self._engine.run(program, np.zeros_like(block))
            outputs = values[program.outputs >> 1] ^ -(program.outputs[:, None] & 1).astype(np.uint64)
            block[self._layout >> 1] |= outputs[1:] & outputs[0] & ~is_filled
            is_filled |= outputs[0]
            if not (~is_filled).any():
                return block
        if not len(lanes := np.flatnonzero(np.unpackbits(is_filled.view(np.uint8), bitorder="little"))):
            raise UnprovableError("constants that few assignments satisfy")
        return spread(_fetch(block[None], lanes))


def spread(columns: Columns) -> Words:
    """Return a block with copies of some states, in eight lanes each."""
    chosen = columns[:, np.arange(STARTS) % columns.shape[1]]
    return np.ascontiguousarray(-chosen.astype(np.uint8)).view(np.uint64)


def _fetch(blocks: Words, numbers: NDArray[np.int64]) -> Columns:
    return blocks[numbers // LANES, :, numbers // 64 % WORDS].T >> (numbers % 64).astype(np.uint64) & np.uint64(1)
