"""Sample reachable states with the native walker, and try to refute clauses with further walks.

The walker is the one that looks for bugs before a proof, so it is usually compiled already. All seeds are fixed.
"""

from __future__ import annotations

import random
from array import array
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, cycle, islice

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Limits, raise_if_interrupted
from oneleader.modelcheck.native.bindings.engine import Explorer
from oneleader.modelcheck.native.bindings.random_walk import MEMORY_BYTES, branch_from, compile_walker, walk
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.invariants.data.engine import Cube, Engine
from oneleader.modelcheck.proof.invariants.data.packed_states import Packing
from oneleader.modelcheck.proof.invariants.data.schema import MAX_PROCESSES, Rows, Schema
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, plan_walks
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Fault

WALK_COUNTS = (3000, 1200)
"""The first walks in the smallest cluster, and in the largest."""
ATLAS_SEED_STATES = 500
"""The states of those walks from which the further ones start."""
ROUND_WALKS, WALK_LENGTHS = 32, (8, 16, 32)
"""The further walks between two choices of their starts, and their possible lengths."""
QUICK_COUNT = 3000
"""The samples on which every candidate is tried. Only a clause that a proof uses is tried on all."""
ATTACK_WALKS, ATTACK_STEPS = 60, 16
"""The walks for each literal of a clause, from states that satisfy its other literals."""
NEAR_SAMPLES = 4000
"""The samples among which such states are sought."""
TRIAL_WALKS, TRIAL_STEPS = 200, 30
"""The walks that look for a violation after a counterexample to induction."""
SPREAD_WALKS, SPREAD_STRIDE = 30, 8
"""The walks from a state that has refuted a clause, and how many of their states give one quick sample."""


@dataclass(frozen=True, eq=False)
class _Walker:
    explorer: Explorer
    packing: Packing
    atlas: array[int]
    """The situations of its model that `explore` has found."""

    @property
    def words(self) -> int:
        return self.explorer.emitted.layout.words


class Samples:
    """The states that are taken to be reachable. Creating it takes the first walks.

    Attributes:
        violated: A property that one of these walks has violated.

    Raises:
        UnprovableError: No model can be walked. It also raises the errors of `compile_walker`.
    """

    def __init__(self, engine: Engine, schema: Schema, settings: Sequence[Setting], run: RunContext) -> None:
        self._engine, self._random, self._run = engine, random.Random(0), run
        self._walkers: list[_Walker] = []
        self._packed: list[tuple[_Walker, array[int]] | None] = []
        self.violated: str | None = None
        for count, models in zip(WALK_COUNTS, _iter_models(settings, run), strict=False):
            for model in models:
                explorer = compile_walker(model, Reductions(), run, is_brief=True)
                self._walkers.append(
                    walker := _Walker(explorer, Packing(schema, explorer.emitted.layout), engine.create_atlas())
                )
                states, limits = array("Q"), Limits(1, MEMORY_BYTES, run=run)
                outcome = walk(explorer, limits, 1, count // len(models), visited=states).outcome
                run.check()
                raise_if_interrupted(outcome.status)
                self.violated = self.violated or next((hit.checked.name for hit in outcome.violations), None)
                engine.make_quick(self._add(walker, states))
                self._add_novel(walker, states[: ATLAS_SEED_STATES * walker.words])
        if not self._walkers:
            raise UnprovableError("a spec without a check of a small cluster")
        for sample in self._random.sample(range(len(self._packed)), min(QUICK_COUNT, len(self._packed))):
            engine.make_quick(sample)

    def explore(self, rounds: int, *, is_large: bool) -> None:
        """Add samples by walks from rare situations, in the smallest cluster or in the largest.

        The first walks tell states apart by their numbers, so they mostly continue from those that have used up the
        bounds. A situation keeps only the order of the numbers, and is continued from its smallest state.
        """
        engine, first = self._engine, len(self._packed)
        sizes = self._walkers[-1 if is_large else 0].explorer.model.sizes
        for walker in islice(cycle(item for item in self._walkers if item.explorer.model.sizes == sizes), rounds):
            self._run.check()
            chosen = (self._packed[engine.choose_start(walker.atlas, self._draw_seed())] for _ in range(ROUND_WALKS))
            starts = array("Q", chain.from_iterable(state for _, state in filter(None, chosen)))
            states = branch_from(walker.explorer, starts, self._random.choice(WALK_LENGTHS), self._draw_seed())
            self._add_novel(walker, states or array("Q"))
        added = range(first, len(self._packed))
        for sample in self._random.sample(added, min(QUICK_COUNT // 2, len(added))):
            engine.make_quick(sample)

    def find(self, cube: Cube, first: int) -> bool:
        """Return whether a sample from `first` on satisfies a cube."""
        for sample in self._engine.find_samples(cube, first):
            self._spread_from(sample)
            return True
        return False

    def attack(self, cube: Cube) -> bool:
        """Return whether a walk reaches a cube from a sample that nearly satisfies it."""
        engine, (frame, literals) = self._engine, cube
        for omitted in literals:
            rest = frame, tuple(literal for literal in literals if literal != omitted)
            found = engine.find_quick_samples(rest, ATTACK_WALKS // 2)
            found += engine.find_samples(rest, limit=NEAR_SAMPLES, count=ATTACK_WALKS // 2)
            near = [self._packed[sample] for sample in found]
            starts: defaultdict[_Walker, array[int]] = defaultdict(lambda: array("Q"))
            for walker, state in filter(None, self._random.choices(near, k=ATTACK_WALKS) if near else ()):
                starts[walker] += state
            if any(self._walk_towards(cube, walker, states) for walker, states in starts.items()):
                return True
        return False

    def is_harmless(self, state: Rows) -> bool:
        """Return whether no short walk from a state violates a property."""
        trials = (
            branch_from(walker.explorer, packed * TRIAL_WALKS, TRIAL_STEPS, self._draw_seed())
            for walker, packed in self._pack(state)
        )
        return None not in trials

    def admit(self, before: Rows, after: Rows) -> None:
        """Take a step to be reachable, and the states that follow it."""
        for walker, packed in self._pack(after):
            self._spread_from(self._add(walker, packed))
        for rows in (before, after):
            self._engine.add_sample(rows)
            self._engine.make_quick(len(self._packed))
            self._packed.append(None)

    def _pack(self, state: Rows) -> list[tuple[_Walker, array[int]]]:
        """Return the first walker whose model contains a state, with the packed state, or else nothing."""
        return [(walker, packed) for walker in self._walkers if (packed := walker.packing.pack(state)) is not None][:1]

    def _walk_towards(self, cube: Cube, walker: _Walker, starts: array[int]) -> bool:
        states = branch_from(walker.explorer, starts, ATTACK_STEPS, self._draw_seed()) or array("Q")
        first = len(self._packed)
        self._engine.add_packed(walker.packing.plan, states, walker.words)
        found = self._engine.find_samples(cube, first)
        self._engine.truncate(first)
        for offset in ((sample - first) * walker.words for sample in found):
            self._spread_from(self._add(walker, states[offset : offset + walker.words]))
        return bool(found)

    def _spread_from(self, sample: int) -> None:
        """Make a rare sample a quick one, with some of its successors. They probably refute similar clauses."""
        if (packed := self._packed[sample]) is not None:
            walker, state = packed
            states = branch_from(walker.explorer, state * SPREAD_WALKS, ATTACK_STEPS, self._draw_seed()) or array("Q")
            for successor in range(self._add(walker, states), len(self._packed), SPREAD_STRIDE):
                self._engine.make_quick(successor)
        self._engine.make_quick(sample)

    def _add(self, walker: _Walker, states: array[int]) -> int:
        """Add samples, and return the number of the first."""
        first, words = len(self._packed), walker.words
        self._engine.add_packed(walker.packing.plan, states, words)
        self._packed += ((walker, states[offset : offset + words]) for offset in range(0, len(states), words))
        return first

    def _add_novel(self, walker: _Walker, states: array[int]) -> None:
        added, words = self._engine.add_novel(walker.atlas, walker.packing.plan, states, walker.words), walker.words
        self._packed += ((walker, states[at * words : (at + 1) * words]) for at in added)

    def _draw_seed(self) -> int:
        return self._random.getrandbits(63)


def _iter_models(settings: Sequence[Setting], run: RunContext) -> Iterator[list[Model]]:
    """Yield the models with the highest bounds for the smallest cluster, and then for the largest."""
    first = settings[0]
    clusters = tuple(setting.model.sizes for setting in settings if max(setting.model.sizes) >= FIRST_SIZE)
    options = Options(Limits(run=run), network=first.network, faults=_get_other_faults(first))
    by_size: defaultdict[tuple[int, ...], list[tuple[bool, Model]]] = defaultdict(list)
    for target in (
        plan_walks(first.protocol, first.protocol.checks, WalkScope(clusters), options) if first.protocol.checks else ()
    ):
        if max(target.model.sizes) <= MAX_PROCESSES:
            by_size[target.model.sizes].append((target.row != target.declared, target.model))
    for targets in by_size.values():
        yield [model for is_raised, model in targets if is_raised] or [model for _, model in targets]


def _get_other_faults(setting: Setting) -> tuple[Fault, ...] | None:
    """Return the faults if they are not the spec's own. Otherwise the models equal those of the earlier walks."""
    return None if set(setting.faults) >= set(setting.protocol.faults) else setting.faults
