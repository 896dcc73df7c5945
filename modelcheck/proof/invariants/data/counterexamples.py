"""Read a counterexample to induction (CTI) from the solver, and find out which of its values matter."""

from collections.abc import Iterable, Sequence
from itertools import chain

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.proof.invariants.data.clause import Part
from oneleader.modelcheck.proof.invariants.data.engine import Engine
from oneleader.modelcheck.proof.invariants.data.instances import Instances
from oneleader.modelcheck.proof.invariants.data.queries import Queries
from oneleader.modelcheck.proof.invariants.data.samples import Samples
from oneleader.modelcheck.proof.invariants.data.world.cluster import LED, LINKS
from oneleader.modelcheck.proof.invariants.data.world.solver import Leaves

FIRST_LANE = np.uint64(1)
ALL_LANES = 2**64 - 1

type Variables = NDArray[np.intp]


class CtiReader:
    """Reads the CTIs of one cluster."""

    def __init__(self, engine: Engine, instances: Instances, queries: Queries, samples: Samples) -> None:
        self._engine = engine
        self._instances = instances
        self._queries = queries
        self._samples = samples
        cluster = instances.cluster
        self._circuit = cluster.circuit
        self._is_valid = cluster.circuit.all(cluster.valid)
        groups = {
            place: np.array(bits, np.intp) >> 1 for place, bits in cluster.group_bits(cluster.before).items() if bits
        }
        self._values = list(groups.values())
        self._relations = [bits for place, bits in groups.items() if place.name in (LINKS, LED)]
        owners = dict.fromkeys((place.owner, place.number) for place in groups if place.is_process)
        self._processes = [
            np.concatenate(
                [bits for place, bits in groups.items() if place.is_process and (place.owner, place.number) == owner]
            )
            for owner in owners
        ]

    def read(self, goal: Part, index: int, parts: Iterable[Part]) -> Leaves:
        """Return the last model, which breaks a goal in a step although some parts hold.

        Its first lane has as many initial values as possible. The other lanes have random values wherever those do not
        affect the violation.
        """
        leaves = self._queries.solver.read_model()
        violation = [*self._queries.list_conditions(goal, index), *self._find_breach(goal, leaves)]
        self._simplify(leaves, [*violation, self._is_valid, *(self._instances.negate(part) ^ 1 for part in parts)])
        self._add_noise(leaves, violation)
        return leaves

    def _find_breach(self, goal: Part, leaves: Leaves) -> Sequence[int]:
        cubes = self._queries.list_breaches(goal)
        truths = self._engine.read(self._circuit, list(chain(*cubes)), leaves)
        return cubes[truths.reshape(len(cubes), -1).all(axis=1).argmax()]

    def _simplify(self, leaves: Leaves, required: Sequence[int]) -> None:
        program = self._engine.compile(self._circuit, required)
        initial = -(self._samples.draw_leaves(self._samples.initial) & FIRST_LANE)
        for bits in (*self._relations, *self._list_rows(leaves), *self._processes, *self._values):
            old = leaves[bits]
            if (old != initial[bits]).any():
                leaves[bits] = initial[bits]
                if not self._engine.find_lanes(program, leaves):
                    leaves[bits] = old

    def _add_noise(self, leaves: Leaves, required: Sequence[int]) -> None:
        program = self._engine.compile(self._circuit, required)
        noise = self._samples.draw_leaves()
        rows = self._list_rows(leaves)
        for row in rows:
            noise[row] = 0
        for bits in (*rows, *self._values):
            old = leaves[bits]
            leaves[bits] = noise[bits] & ~FIRST_LANE | old & FIRST_LANE
            if self._engine.find_lanes(program, leaves) != ALL_LANES:
                leaves[bits] = old

    def _list_rows(self, leaves: Leaves) -> list[Variables]:
        """Return each message and each past leader that is present."""
        return [bit[None] for bits in self._relations for bit in bits[leaves[bits] != 0]]
