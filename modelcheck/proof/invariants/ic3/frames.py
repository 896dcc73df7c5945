"""Run IC3 with symmetry: each lemma is learned together with its images under permutations of the processes."""

import heapq
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import chain, count
from typing import NamedTuple

from oneleader.modelcheck.proof.invariants.ic3.gates import GateSolver
from oneleader.modelcheck.proof.invariants.ic3.vocabulary import Cube, Vocabulary

QUERIES_PER_SOLVER = 2000
"""A solver is replaced after this many queries, because each leaves gates and a variable behind."""


class Path(NamedTuple):
    """States that lead to a violation. `model` has one of them and its step, which continues with `rest`."""

    cube: Cube
    model: Sequence[int]
    rest: Path | None


class Frames:
    """The search for lemmas that exclude the literal `bad`.

    Args:
        vocabulary: The literals of the system.
        facts: Literals that hold in every reachable state.
        proved: Lemmas that are inductive.
        bad: The condition on a state and its step that must never hold.

    Attributes:
        invariant: Once the search has succeeded, the further lemmas.
        path: Once it has failed, a run of the abstraction. Its first model is only an initial state.
    """

    def __init__(self, vocabulary: Vocabulary, facts: Sequence[int], proved: Sequence[Cube], bad: int) -> None:
        self._vocabulary, self._system = vocabulary, vocabulary.system
        self._facts, self._proved, self._bad = facts, proved, bad
        self._levels: list[list[Cube]] = [[], []]
        """At index k, the lemmas that are known to hold for k steps, but not for more."""
        self._solvers: dict[int, GateSolver] = {}
        self._initial = GateSolver(self._system.gates, (self._system.initial, self._system.assumed))
        self._lifter = GateSolver(self._system.gates)
        self._activity: dict[int, float] = defaultdict(float)
        self.query_count = 0
        self.invariant: list[Cube] | None = None
        self.path: Path | None = None

    def search(self, seeds: Sequence[Cube]) -> Iterator[None]:
        """Search until there is a result, and yield often so that other searches can take turns."""
        for seed in seeds:
            if not self._is_initial(seed) and self._block(seed, 1) is not None:
                self._store(seed, 1)
        while self.invariant is None:
            while (solver := self._get_solver(len(self._levels) - 1)).solve([self._bad]):
                yield from self._exclude(self._lift(solver.read_model(), [self._bad], None))
                if self.path is not None:
                    return
            self._propagate()
            yield

    def _get_solver(self, level: int) -> GateSolver:
        self.query_count += 1
        if level not in self._solvers or self._solvers[level].query_count > QUERIES_PER_SOLVER:
            system = self._system
            facts = self._facts if level else [system.initial]
            self._solvers[level] = GateSolver(system.gates, (system.enabled, system.assumed, *facts))
            for lemma in chain(self._proved, *self._levels[level:]) if level else ():
                add_lemma(self._solvers[level], self._vocabulary, lemma)
        return self._solvers[level]

    def _is_initial(self, cube: Cube) -> bool:
        return self._initial.solve(self._sort(cube))

    def _sort(self, literals: Iterable[int]) -> list[int]:
        """Put the literals first that most lemmas have used, so that cores prefer them."""
        return sorted(literals, key=self._activity.__getitem__, reverse=True)

    def _block(self, cube: Cube, level: int) -> Cube | None:
        """Return a part of a cube that no step from the previous level enters, or None if one enters the cube."""
        solver, after = self._get_solver(level - 1), self._vocabulary.next
        if solver.solve([after[literal] for literal in self._sort(cube)], [-literal for literal in cube]):
            return None
        needed = solver.read_core()
        core = frozenset(literal for literal in cube if after[literal] in needed)
        if core != cube and self._is_initial(core):
            self._initial.solve([*core, *self._sort(cube - core)])
            return core | self._initial.read_core()
        return core

    def _lift(self, model: Sequence[int], targets: Sequence[int], rest: Path | None) -> Path:
        """Keep only the part of a model's state with which its step makes all `targets` true."""
        if self._lifter.query_count > QUERIES_PER_SOLVER // 10:
            self._lifter = GateSolver(self._system.gates)
        about_state, absences = self._vocabulary.next, self._vocabulary.absences
        step = [literal for literal in model if literal not in about_state]
        state = self._sort(literal for literal in model if literal in about_state and literal not in absences)
        missed = [-literal for literal in (*targets, self._system.enabled)]
        if is_undecided := self._lifter.solve(step + state, missed):
            state += [literal for literal in model if literal in absences]
            is_undecided = self._lifter.solve(step + state, missed)
        return Path(frozenset(state if is_undecided else self._lifter.read_core().intersection(state)), model, rest)

    def _exclude(self, violation: Path) -> Iterator[None]:
        top, order = len(self._levels) - 1, count(0, -1)
        queue = [(top, next(order), violation)]
        while queue:
            yield
            level, age, path = queue[0]
            if self._is_initial(path.cube):
                self.path = Path(path.cube, self._initial.read_model(), path)
                return
            if self._get_solver(level).solve(list(path.cube)):
                if (core := self._block(path.cube, level)) is None:
                    targets = [self._vocabulary.next[literal] for literal in path.cube]
                    earlier = self._lift(self._solvers[level - 1].read_model(), targets, path)
                    heapq.heappush(queue, (level - 1, next(order), earlier))
                    continue
                level = self._learn(core, level)
            heapq.heappop(queue)
            if level < top:
                heapq.heappush(queue, (level + 1, age, path))

    def _learn(self, cube: Cube, level: int) -> int:
        """Store a generalization of a blocked cube at the highest level at which it holds, and return that level."""
        for literal in reversed(self._sort(cube)):
            if literal in cube:
                cube = self._try_lemma(cube - {literal}, level) or cube
        level = self._find_highest_level(cube, level)
        for literal in reversed(self._sort(cube)):
            cube = self._weaken(cube, literal, level, set())
        level = self._find_highest_level(cube, level)
        self._store(cube, level)
        images = self._vocabulary.list_images(cube)
        for literal in chain(*images):
            self._activity[literal] += 1 / len(images)
        return level

    def _find_highest_level(self, cube: Cube, level: int) -> int:
        while level < len(self._levels) - 1 and self._block(cube, level + 1) is not None:
            level += 1
        return level

    def _weaken(self, cube: Cube, literal: int, level: int, tried: set[Hashable]) -> Cube:
        for key, weaker in self._vocabulary.iter_weaker(literal) if literal in cube else ():
            if key not in tried:
                tried.add(key)
                if wider := self._try_lemma(cube - {literal} | {weaker}, level):
                    return self._weaken(wider, weaker, level, tried)
        return cube

    def _try_lemma(self, cube: Cube, level: int) -> Cube | None:
        return None if self._is_initial(cube) else self._block(cube, level)

    def _store(self, cube: Cube, level: int, lowest: int = 1) -> None:
        images = self._vocabulary.list_images(cube)
        for index in range(lowest, level + 1):
            self._levels[index] = [old for old in self._levels[index] if not any(map(old.issuperset, images))]
            if index in self._solvers:
                add_lemma(self._solvers[index], self._vocabulary, cube)
        self._levels[level].append(cube)

    def _propagate(self) -> None:
        """Add a level, and move each lemma up if it can. A level that becomes empty shows an invariant."""
        self._levels.append([])
        for level in range(1, len(self._levels) - 1):
            for cube in sorted(self._levels[level], key=len):
                if self._block(cube, level + 1) is not None:
                    self._levels[level].remove(cube)
                    self._store(cube, level + 1, lowest=level + 1)
            if not self._levels[level]:
                self.invariant = self._strengthen(list(chain(*self._levels[level:])))
                return

    def _strengthen(self, invariant: list[Cube]) -> list[Cube]:
        """Generalize each lemma again, now that all others are known. Far fewer of them are then needed."""
        self._levels, self._solvers = [[], [], []], {}
        self._proved = [*self._proved, *invariant]
        covered = GateSolver(self._system.gates)
        for lemma in sorted(invariant, key=len):
            if covered.solve(list(lemma)):
                self._learn(lemma, 2)
                add_lemma(covered, self._vocabulary, self._levels[2][-1])
        return self._levels[2]


def add_lemma(solver: GateSolver, vocabulary: Vocabulary, lemma: Cube, *conditions: int) -> None:
    """Exclude all images of a cube, if the `conditions` hold."""
    for image in vocabulary.list_images(lemma):
        solver.add_clause([-literal for literal in (*conditions, *image)])
