"""Show the atoms of one cluster to the search for clauses: the tables of their literals, and the pages of samples."""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.data.clause import PLAIN_COST, DataFrame, Group, Role, Subject
from oneleader.modelcheck.proof.invariants.data.engine import WORDS, ClauseFinder, Engine, Words
from oneleader.modelcheck.proof.invariants.data.instances import Choice, Instances
from oneleader.modelcheck.proof.invariants.data.samples import Columns, Samples, View, spread
from oneleader.modelcheck.proof.invariants.data.world.gates import TRUE
from oneleader.modelcheck.proof.invariants.relational.fact import Form

RANDOM_PAGES = 4
RARE_PAGES = 12
"""The pages for random samples, and for those that have refuted a clause."""

type Table = NDArray[np.int32]


class Tables:
    """The tables and the pages of the cluster with the index `world`. `atoms` computes the literals of all tables."""

    def __init__(
        self,
        engine: Engine,
        finder: ClauseFinder,
        world: int,
        frames: Sequence[DataFrame],
        instances: Instances,
        samples: Samples,
        run: RunContext,
    ) -> None:
        self._engine = engine
        self._finder = finder
        self._world = world
        self._instances = instances
        self._samples = samples
        self._vectors: dict[tuple[object, ...], Table] = {}
        self._families: dict[int, dict[frozenset[int | str], list[int]]] = {}
        self._pages: list[tuple[Words, Words]] = []
        self._rare_count = 0
        tables = []
        for frame in frames:
            run.check()
            tables.append(self._build_table(frame))
        circuit = instances.cluster.circuit
        names = np.zeros(len(circuit.gates), np.int32)
        for table in tables:
            names[table] = 1
        roots = np.flatnonzero(names).astype(np.int32)
        self.atoms = engine.compile(circuit, roots)
        names[roots] = self.atoms.outputs
        for index, table in enumerate(tables):
            finder.set_table(index, world, np.ascontiguousarray(names[table]))
        for _ in range(RANDOM_PAGES):
            blocks = engine.random.integers(samples.count, size=WORDS)
            self._add_page(np.ascontiguousarray(samples.pool[blocks, :, np.arange(WORDS)].T))

    def remember(self, column: Columns) -> None:
        """Add a rare state and its successors to the samples and to a page. They probably refute similar clauses."""
        blocks = self._samples.walk(spread(column), rounds=12, snapshots=4)
        blocks[0, :, 0] = blocks[0, :, 0] & ~np.uint64(1) | column[:, 0]
        self._samples.add(blocks)
        page, word = divmod(2 * self._rare_count % (WORDS * RARE_PAGES), WORDS)
        self._rare_count += 1
        if RANDOM_PAGES + page == len(self._pages):
            self._add_page(blocks[0].copy())
        block, values = self._pages[RANDOM_PAGES + page]
        block[:, word] = blocks[0, :, 0]
        block[:, word + 1] = blocks[-1, :, 1]
        self._engine.run(self.atoms, block, values)

    def _add_page(self, block: Words) -> None:
        values = self._engine.run(self.atoms, block)
        self._pages.append((block, values))
        self._finder.add_page(self._world, values)

    def _build_table(self, frame: DataFrame) -> Table:
        choices = self._instances.list_choices(frame, self._instances.cluster.before)
        parts = [np.array([(choice.is_present, choice.is_distinct) for choice in choices], np.int32)]
        parts += (
            np.array([self._encode(frame, group, choice) for choice in choices], np.int32) for group in frame.groups
        )
        return np.hstack(parts)

    def _encode(self, frame: DataFrame, group: Group, choice: Choice) -> Table:
        """Return the literals of a group. The atoms that have the same free variables are looked up together."""
        key = (id(group.atoms), *(choice.members[member] for member in group.members))
        if key not in self._vectors:
            state = self._instances.cluster.before
            bound = self._instances.bind(frame, group.members, choice)
            vector = np.empty(len(group.atoms), np.int32)
            for free, places in self._list_families(group).items():
                inner = (id(places), *map(bound.get, free))
                if inner not in self._vectors:
                    literals = [state.evaluate(group.atoms[at].expression, bound) for at in places]
                    self._vectors[inner] = np.array(literals, np.int32)
                vector[places] = self._vectors[inner]
            self._vectors[key] = vector
        return self._vectors[key]

    def _list_families(self, group: Group) -> dict[frozenset[int | str], list[int]]:
        if id(group.atoms) not in self._families:
            families = self._families.setdefault(id(group.atoms), {})
            describe = self._instances.cluster.before.shapes.describe
            for at, atom in enumerate(group.atoms):
                families.setdefault(frozenset(describe(atom.expression).free), []).append(at)
        return self._families[id(group.atoms)]


def list_views(frames: Sequence[DataFrame], instances: Instances) -> list[View]:
    """Return two views of the pairs of possible leaders: without most tests of a single value, and with them."""
    state = instances.cluster.before
    frame = next(item for item in frames if item.facts == (Subject(Form.PROCESS, state.domain.leader.kind),) * 2)
    choices = instances.list_choices(frame, state)
    pairs = [choice for choice in choices if choice.members[0] > choice.members[1]] or choices
    plain = [(atom, group) for atom, group in frame.atoms if atom.role < Role.EXISTENCE and atom.cost <= PLAIN_COST]
    coarse = [(atom, group) for atom, group in plain if atom.role is Role.COMPARISON or atom.cost < PLAIN_COST]
    return [
        [
            [
                *(state.evaluate(atom.expression, instances.bind(frame, group, pair)) for atom, group in atoms),
                *(state.leads(process.index(TRUE)) for (process,) in pair.members),
            ]
            for pair in pairs[:: 2 if len(pairs) > 3 else 1]
        ]
        for atoms in (coarse, plain)
    ]
