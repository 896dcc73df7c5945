"""Generalize counterexamples to induction (CTIs) to clauses, and try to refute those clauses with samples."""

from collections.abc import Collection, Iterable, Sequence
from functools import cached_property, partial
from typing import NamedTuple

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.data.clause import DataClause, DataFrame, Part
from oneleader.modelcheck.proof.invariants.data.counterexamples import CtiReader
from oneleader.modelcheck.proof.invariants.data.engine import ClauseFinder, Engine, Program
from oneleader.modelcheck.proof.invariants.data.facts import Facts
from oneleader.modelcheck.proof.invariants.data.frames import build_frames
from oneleader.modelcheck.proof.invariants.data.instances import Instances
from oneleader.modelcheck.proof.invariants.data.queries import Queries
from oneleader.modelcheck.proof.invariants.data.samples import Columns, Samples, spread
from oneleader.modelcheck.proof.invariants.data.tables import Tables, list_views
from oneleader.modelcheck.proof.invariants.data.world.cluster import Cluster
from oneleader.modelcheck.proof.invariants.data.world.solver import Leaves
from oneleader.modelcheck.proof.invariants.data.world.state import Shapes
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError

FIRST_WALKS = {3: 60, 5: 40}
FEWER_FIRST_WALKS = 15
FURTHER_WALKS = 20
"""The blocks of walks for each size at first, those for any other size, and those of each further exploration."""
SCAN_WORK = 1_000_000
"""What it costs to try the result of a generalization on all samples, in the units of its `Effort`."""


class Effort(NamedTuple):
    """The highest cost of a clause, and the work to find one."""

    max_cost: int
    work: int


class World:
    """One cluster with its samples and its solver. `index` is its position among the worlds of a search."""

    def __init__(
        self,
        index: int,
        instances: Instances,
        frames: Sequence[DataFrame],
        engine: Engine,
        finder: ClauseFinder,
        run: RunContext,
    ) -> None:
        self.index = index
        self.instances = instances
        self.cluster = instances.cluster
        self.engine = engine
        self.samples = Samples(engine, self.cluster, list_views(frames, instances), run)
        self.samples.explore(FIRST_WALKS.get(self.cluster.size, FEWER_FIRST_WALKS))
        self.queries = Queries(instances, run)
        self.reader = CtiReader(engine, instances, self.queries, self.samples)
        self._build_tables = partial(Tables, engine, finder, index, frames, instances, self.samples, run)

    @cached_property
    def tables(self) -> Tables:
        """They take long to build, and a larger world often has no CTI."""
        return self._build_tables()

    def compile_violation(self, part: Part, omitted: int | None = None) -> Program:
        return self.engine.compile(self.cluster.circuit, [self.instances.negate(part, omitted)])

    def list_violated(self, parts: Sequence[Part], leaves: Leaves) -> list[Part]:
        truths = self.engine.read(self.cluster.circuit, list(map(self.instances.negate, parts)), leaves)
        return [part for part, is_violated in zip(parts, truths, strict=True) if is_violated]

    def find_violated(self) -> str | None:
        """Return a property that is false in a sample. That may be due to a message that was never sent."""
        names = (name for name in self.instances.holds if name not in self.instances.origins)
        return next((name for name in names if self.samples.find(self.compile_violation(name)).size), None)


class Learner:
    """The clauses of a spec, and the worlds whose samples they must satisfy. Creating it takes the first walks.

    Attributes:
        worlds: The `wanted` sizes in whose samples every property holds. The other `sizes` only refute clauses.
        violated: A property that is false in the samples of the first size. There are then no worlds.

    Raises:
        UnprovableError: The spec is not supported. It also raises the errors of `Engine`, and like `run.check`.
    """

    def __init__(self, facts: Facts, sizes: Iterable[int], wanted: Collection[int], seed: int, run: RunContext) -> None:
        self._run = run
        shapes = Shapes()
        frames = build_frames(facts)
        engine = Engine(seed, run)
        self._finder = ClauseFinder(engine, frames)
        self._sampled: list[World] = []
        self.violated: str | None = None
        for index, size in enumerate(sizes):
            try:
                instances = Instances(facts, Cluster(facts.protocol, size, facts.sorting, shapes))
                world = World(index, instances, frames, engine, self._finder, run)
            except UnprovableError:
                if size in wanted:
                    raise
                continue
            if (violated := world.find_violated()) is None:
                self._sampled.append(world)
            elif index == 0:
                self.violated = violated
                break
        self.worlds = [world for world in self._sampled if world.cluster.size in wanted]
        self.refuted: set[DataClause] = set()
        self._checked: dict[tuple[DataClause, int], int] = {}
        """For each clause and each world, the number of blocks in which it is known to hold."""
        self._attacked: set[DataClause] = set()

    def generalize(self, world: World, leaves: Leaves, effort: Effort) -> list[DataClause]:
        """Return some of the cheapest clauses that exclude a CTI, and hold in all samples."""
        work_left = effort.work
        while work_left > 0:
            self._run.check()
            found, spent = self._finder.generalize(
                world.index, world.tables.atoms, leaves, effort.max_cost, effort.work
            )
            confirmed = list(filter(self.holds, map(self._weaken, found)))
            if confirmed or not found:
                return confirmed
            work_left -= spent + SCAN_WORK
        return []

    def holds(self, clause: DataClause) -> bool:
        """Try a clause on the samples that it has not met yet."""
        for world in self._sampled if clause not in self.refuted else ():
            first = self._checked.get((clause, world.index), 0)
            if first < world.samples.count:
                if (found := world.samples.find(world.compile_violation(clause), first=first)).size:
                    self._refute(clause, world, found)
                    break
                self._checked[clause, world.index] = world.samples.count
        return clause not in self.refuted

    def survives_attack(self, clause: DataClause) -> bool:
        """Return whether a clause also holds on walks from the samples that nearly violate it."""
        if not self.holds(clause):
            return False
        for world in self._sampled if clause not in self._attacked else ():
            near_misses = (world.compile_violation(clause, 1 + at) for at in range(len(clause.literals)))
            if (found := world.samples.attack(world.compile_violation(clause), near_misses)) is not None:
                self._refute(clause, world, found)
                return False
        self._attacked.add(clause)
        return True

    def explore(self) -> None:
        for world in self._sampled[:2]:
            world.samples.explore(FURTHER_WALKS)

    def ban(self, clause: DataClause) -> None:
        """Never offer a clause again."""
        self._finder.ban(clause)

    def admit(self, world: World, leaves: Leaves, index: int, parts: Iterable[Part]) -> None:
        """Take the end of a CTI to be reachable, unless a short walk from there violates one of some parts."""
        column = world.samples.take_step(leaves, world.cluster.steps[index])
        if column is None:
            return
        circuit = world.cluster.circuit
        violation = world.engine.compile(circuit, [circuit.any(map(world.instances.negate, parts))])
        if not world.samples.find(violation, among=world.samples.walk(spread(column), rounds=40, snapshots=20)).size:
            world.tables.remember(column)

    def _refute(self, clause: DataClause, world: World, column: Columns) -> None:
        self.refuted.add(clause)
        world.tables.remember(column)
        if not self._finder.is_excluded(clause):
            self._finder.ban(clause)

    def _weaken(self, clause: DataClause) -> DataClause:
        """Replace each asserted alternative by the denial of another, as long as the clause then holds on the pages."""
        for literal in clause.literals:
            atom, _ = clause.frame.atoms[literal // 2]
            first = literal // 2 - (atom.alternatives.index(atom) if atom.alternatives else 0)
            for denial in (2 * at for at, other in enumerate(atom.alternatives, first) if other is not atom):
                literals = {denial if item == literal else item for item in clause.literals}
                trial = DataClause(clause.frame, tuple(sorted(literals)))
                if not self._finder.is_excluded(trial):
                    clause = trial
                    break
        return clause
