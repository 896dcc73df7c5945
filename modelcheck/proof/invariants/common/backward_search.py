"""Search backwards from the properties through clauses and lemmas, in the style of IC3.

If a step violates a goal, the simplest clauses that exclude the pre-state of this counterexample to induction (CTI)
become hypotheses, and those in the unsat core become goals in turn. If no clause excludes it, the post-state is treated
as reachable: it refutes clauses, and weaker ones replace them.

Many clauses hold only because the properties do, and pursuing them derails the search. The short clauses of frames may
therefore depend only on each other and on shallow lemmas. All other goals are deep, and may depend on anything.
"""

import math
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from itertools import product

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.invariants.common.clause_source import ClauseSource, InvariantPart, Rank
from oneleader.modelcheck.proof.invariants.common.queries import Goal, ProofGoal, WorldQueries
from oneleader.modelcheck.proof.invariants.common.small_world import Truths
from oneleader.modelcheck.proof.invariants.relational.frames import Clause
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.spec.immutable import immutable

MAX_CLAUSES_PER_CTI = 20
"""The maximum number of clauses added to exclude one CTI."""
CTIS_PER_REPORT = 50
"""The number of CTIs between progress reports."""


class StalledError(OutOfTimeError):
    """The search has run out of patience."""


def _is_deep(aim: ProofGoal) -> bool:
    if isinstance(aim, Clause):
        return aim.is_generalized
    return not isinstance(aim, Lemma) or aim.is_deep


def _is_last_resort(part: InvariantPart) -> bool:
    return isinstance(part, Lemma) and part.is_last_resort


def _is_detour(aim: ProofGoal, part: InvariantPart) -> bool:
    """Return whether a proof of `aim` should avoid `part`. SMT solvers often miss such an indirect argument."""
    if isinstance(aim, Clause) and not _is_deep(aim) and not isinstance(part, Clause):
        return not isinstance(part, Lemma) or part.is_last_resort or part.is_deep
    return False


@immutable
class WorldStep:
    """The indices of a world and of one of its steps, and the step's name."""

    world: int
    step: int
    name: str


@immutable
class Checkpoint:
    """A checkpoint of the search, including what its source has `learned`. `exempt` has an entry for each world."""

    exempt: list[frozenset[ProofGoal]]
    tried: dict[InvariantPart, int]
    used: dict[ProofGoal, dict[WorldStep, tuple[InvariantPart, ...]]]
    proved: set[ProofGoal]
    states: int
    numbered: int
    learned: object


@dataclass
class BackwardSearch:
    """The state of the backward search.

    `tried` holds the available hypotheses, numbered from oldest to newest. `used` records, for each goal and step, the
    hypotheses that prove that the step preserves the goal. A part among the `goals` is pursued until it is dropped.
    """

    source: ClauseSource
    tried: dict[InvariantPart, int]
    goals: list[ProofGoal]
    run: RunContext
    worlds: list[WorldQueries] = field(default_factory=list)
    exempt: list[frozenset[ProofGoal]] = field(default_factory=list)
    """For each world, the goals that need no proof in it."""
    used: dict[ProofGoal, dict[WorldStep, tuple[InvariantPart, ...]]] = field(default_factory=dict)
    proved: set[ProofGoal] = field(default_factory=set)
    states: int = 0
    numbered: int = 0
    """The number of clauses added as hypotheses so far."""
    settled: list[InvariantPart] = field(default_factory=list)
    """The parts that were inductive before the last world was added."""
    patience: float = math.inf
    """The CPU seconds for which it examines CTIs although no further part becomes inductive."""
    _progress: tuple[int, int] = (0, 0)
    _progressed_at: float = 0.0

    def set_patience(self, seconds: float) -> None:
        """Set `patience`, which counts from now."""
        self.patience, self._progressed_at = seconds, time.process_time()

    def make_checkpoint(self) -> Checkpoint:
        used = {aim: dict(places) for aim, places in self.used.items()}
        counts = (self.states, self.numbered)
        return Checkpoint(list(self.exempt), dict(self.tried), used, set(self.proved), *counts, self.source.save())

    def restore_checkpoint(self, before: Checkpoint) -> None:
        """Restore a checkpoint. The search must already have the same number of worlds."""
        self.exempt = list(before.exempt)
        self.tried = before.tried
        self.used = before.used
        self.proved = before.proved
        self.states, self.numbered = before.states, before.numbered
        self.source.restore(before.learned)

    def list_needed_goals(self) -> list[ProofGoal]:
        """Return the goals and everything that they transitively depend on."""
        aims = [aim for aim in self.goals if isinstance(aim, Goal) or aim in self.tried]
        seen = set(aims)
        for aim in aims:
            for parts in self.used.get(aim, {}).values():
                aims += [hypothesis for hypothesis in parts if hypothesis not in seen]
                seen.update(parts)
        return aims

    def list_inductive_parts(self) -> list[InvariantPart]:
        """Return the proved parts that depend on no unproved one. While a further world is open, add earlier ones."""
        parts = {part: self.used.get(part, {}) for part in self.tried if part in self.proved}
        while unfounded := [
            part for part, used in parts.items() if any(item not in parts for group in used.values() for item in group)
        ]:
            parts = {part: used for part, used in parts.items() if part not in unfounded}
        is_open = not self.proved.issuperset(self.list_needed_goals())
        return list(dict.fromkeys((*parts, *(part for part in self.settled if is_open and part in self.tried))))

    def add(self, world: WorldQueries, exempt: frozenset[ProofGoal]) -> None:
        """Add a world in which every goal except the `exempt` ones must also be proved."""
        for part in self.tried:
            if isinstance(part, Lemma | str):
                self.run.check()
                world.broken(part)
        self.settled = self.list_inductive_parts()
        self.worlds.append(world)
        self.exempt.append(exempt)
        self.proved.clear()

    def prove_goals(self, reached: Callable[[], None]) -> Goal | None:
        """Prove all goals and their dependencies, and return the first goal that cannot be proved, or None.

        `reached` is called at each point where a checkpoint may be taken.

        Raises:
            OutOfTimeError: The deadline has passed.
        """
        while aim := self._choose_goal():
            reached()
            if not self._show(aim) and isinstance(aim, Goal):
                return aim
        reached()
        return None

    def _choose_goal(self) -> ProofGoal | None:
        return next((aim for aim in self.list_needed_goals() if aim not in self.proved), None)

    def minimize_hypotheses(self) -> None:
        """Minimize the hypotheses of each step, because many hypotheses slow down the SMT solver.

        Raises:
            OutOfTimeError: The deadline has passed.
        """
        done: set[ProofGoal] = set()
        while aim := next((hypothesis for hypothesis in self.list_needed_goals() if hypothesis not in done), None):
            done.add(aim)
            used = self.used[aim]
            for world, place, violation in self._iter_queries(aim):
                self.run.check()
                before = (parts for at, parts in used.items() if at.step == place.step and at.world < place.world)
                sure = [hypothesis for parts in before for hypothesis in parts]
                if set(used[place]) <= set(sure):
                    continue
                others = sorted(
                    used[place], key=lambda hypothesis: (hypothesis not in done, self.source.weigh(hypothesis))
                )
                core = minimize_core(
                    world,
                    violation,
                    sure,
                    [hypothesis for hypothesis in others if hypothesis not in sure],
                    {*sure, *others},
                )
                used[place] = tuple(hypothesis for hypothesis in dict.fromkeys((*sure, *others)) if hypothesis in core)

    def drop_redundant_parts(self) -> None:
        """Remove each part whose uses can be proved from the other parts, most complex first.

        Several quorum lemmas are replaced by a single one if possible, because SMT solvers often fail to chain them.
        Failing that, the same is tried for those from which a property follows.

        Raises:
            OutOfTimeError: The deadline has passed.
        """
        parts = [aim for aim in self.list_needed_goals() if not isinstance(aim, Goal)]
        for part in sorted(parts, key=self.source.weigh, reverse=True):
            self._replace_parts({part}, ())
        lemmas = [part for part in self.tried if _is_last_resort(part)]
        needed = set(lemmas).intersection(self.list_needed_goals())
        proofs = (parts for goal in self.goals if isinstance(goal, Goal) for parts in self.used[goal].values())
        chained = [
            {part} for parts in proofs if len(needed.intersection(parts)) > 1 for part in parts if part in needed
        ]
        swaps = product([needed, *chained], (lemma for lemma in lemmas if lemma not in needed))
        if len(needed) > 1 and any(self._replace_parts(old, (lemma,)) for old, lemma in swaps):
            self.drop_redundant_parts()

    def avoid_quorum_lemmas(self, goals: Iterable[Goal], summary: Lemma) -> bool:
        """Prove `goals` from a `summary` of the argument about quorums, instead of repeating that argument for each.

        SMT solvers intersect quorums reliably only if the goal names their owners. A property may reach them through a
        variable or a message instead. Return whether any goal has a new proof, and all goals are proved again.

        Raises:
            OutOfTimeError: The deadline has passed.
        """
        in_use = [aim for aim in self.list_needed_goals() if not isinstance(aim, Goal) and not _is_last_resort(aim)]
        lemmas = [part for part in self.tried if isinstance(part, Lemma) and not (part.is_last_resort or part.is_deep)]
        others = [summary, *sorted(dict.fromkeys((*in_use, *lemmas)), key=lambda part: part not in in_use)]
        replacements = {}
        for goal in goals:
            for world, place, violation in self._iter_queries(goal):
                self.run.check()
                if any(map(_is_last_resort, self.used[goal][place])) and (core := world.core(violation, others)):
                    minimal = minimize_core(world, violation, [], others, core)
                    replacements[goal, place] = tuple(part for part in others if part in minimal)
        if not any(summary in parts for parts in replacements.values()):
            return False
        before = self.make_checkpoint()
        self.tried[summary] = min(self.tried.values()) - 1
        for world in self.worlds:
            world.broken(summary)
        for (goal, place), parts in replacements.items():
            self.used[goal][place] = parts
        if self.prove_goals(lambda: None) is None:
            return True
        self.restore_checkpoint(before)
        return False

    def _replace_parts(self, old: set[InvariantPart], new: tuple[InvariantPart, ...]) -> bool:
        """Replace the `old` parts by the `new` ones if the invariant stays inductive, and return whether it does."""
        needed_goals = [*(aim for aim in self.list_needed_goals() if aim not in old), *new]
        others = sorted((aim for aim in needed_goals if not isinstance(aim, Goal)), key=self.source.weigh)
        replacements = []
        queries = ((aim, query) for aim in needed_goals for query in self._iter_queries(aim))
        for aim, (world, place, violation) in queries:
            if aim in new or not old.isdisjoint(self.used[aim][place]):
                self.run.check()
                allowed = (*new, *self.used.get(aim, {}).get(place, ()))
                usable = [part for part in others if part in allowed or not _is_detour(aim, part)]
                if new and isinstance(aim, Goal):
                    usable = [part for part in usable if part in new or not _is_last_resort(part)]
                core = world.core(violation, usable)
                if core is None:
                    return False
                replacements.append((aim, world, place, violation, core))
        for aim, world, place, violation, core in replacements:
            minimal = minimize_core(world, violation, [], others, core)
            self.used.setdefault(aim, {})[place] = tuple(part for part in others if part in minimal)
        return True

    def _iter_queries(self, aim: ProofGoal) -> Iterator[tuple[WorldQueries, WorldStep, list[int]]]:
        for at, world in enumerate(self.worlds):
            for step, name, violation in () if aim in self.exempt[at] else world.iter_violations(aim):
                yield world, WorldStep(at, step, name), violation

    def _show(self, aim: ProofGoal) -> bool:
        used = self.used.setdefault(aim, {})
        for world, place, violation in self._iter_queries(aim):
            if place not in used:
                elsewhere = [hypothesis for at, parts in used.items() if at.step == place.step for hypothesis in parts]
                core = world.core(violation, elsewhere) if place.world else None
                core = self._find_support(world, aim, violation) if core is None else core
                if core is None:
                    return False
                used[place] = tuple(hypothesis for hypothesis in self.tried if hypothesis in core)
        self.proved.add(aim)
        return True

    def _find_support(self, world: WorldQueries, aim: ProofGoal, violation: list[int]) -> set[InvariantPart] | None:
        """Return hypotheses that rule out a violation. If there are none, drop the violated clauses and return None."""

        def may_help(part: InvariantPart, rank: Rank) -> bool:
            if rank < Rank.LONG and _is_detour(aim, part):
                return False
            return part == aim or (self.source.weigh(part)[0] <= rank and (_is_deep(aim) or not _is_deep(part)))

        in_use = {hypothesis: None for hypothesis in self.list_needed_goals() if not isinstance(hypothesis, Goal)}
        if (
            core := world.core(violation, (hypothesis for hypothesis in in_use if may_help(hypothesis, Rank.NEAR)))
        ) is not None:
            return core
        ranks = self.source.ranks
        if not _is_deep(aim):
            assert not isinstance(aim, Goal)
            ranks = Rank.NEAR, Rank.JOINED, max(Rank.LONG, self.source.weigh(aim)[0])
        for rank in ranks:
            known = [hypothesis for hypothesis in in_use if may_help(hypothesis, rank)]
            while True:
                self.run.check()
                others = [
                    hypothesis for hypothesis in self.tried if hypothesis not in in_use and may_help(hypothesis, rank)
                ]
                others.sort(key=lambda hypothesis: (self.source.weigh(hypothesis), self.tried[hypothesis]))
                if (core := world.core(violation, [*known, *others])) is not None:
                    return minimize_core(world, violation, known, others, core)
                if not self._block_cti(world, world.world.model(), rank):
                    break
        if not isinstance(aim, Goal):
            self._drop_violated(world, world.world.model(), aim)
        return None

    def _block_cti(self, world: WorldQueries, model: Truths, rank: Rank) -> bool:
        """Add hypotheses that exclude the pre-state of a CTI, and return whether there were any."""
        self._count_cti()
        excluding = [
            item for item in self.source.find_excluding_clauses(world.before, model, rank) if item not in self.tried
        ]
        new = sorted(excluding, key=self.source.weigh)[:MAX_CLAUSES_PER_CTI]
        self.tried |= {hypothesis: number for number, hypothesis in enumerate(new, self.numbered)}
        self.numbered += len(new)
        return bool(excluding)

    def _count_cti(self) -> None:
        self._require_progress()
        self.states += 1
        if self.states % CTIS_PER_REPORT == 0:
            needed_goals = self.list_needed_goals()
            left = sum(hypothesis not in self.proved for hypothesis in needed_goals)
            self.run.report(
                f"examined {self.states} counterexamples to induction; {left} of {len(needed_goals)} clauses remain"
            )

    def _require_progress(self) -> None:
        if self.patience == math.inf:
            return
        if (progress := (len(self.worlds), len(self.list_inductive_parts()))) > self._progress:
            self._progress, self._progressed_at = progress, time.process_time()
        elif time.process_time() - self._progressed_at > self.patience:
            self.run.report("this search has stopped making progress")
            raise StalledError

    def _drop_violated(self, world: WorldQueries, model: Truths, aim: InvariantPart) -> None:
        """Drop the clauses that the post-state of a CTI violates, and reopen the proofs that used them."""
        self.source.learn(world.after, model, is_deep=_is_deep(aim))

        def is_refuted(part: InvariantPart) -> bool:
            if not isinstance(part, Lemma | str):
                return not self.source.holds(part)
            if isinstance(part, Lemma) and part.is_assumed:
                return False
            return (_is_deep(aim) or not _is_deep(part)) and world.is_broken(part, model)

        self._drop_parts({aim, *filter(is_refuted, self.tried)})

    def _drop_parts(self, dropped: set[InvariantPart]) -> None:
        self.tried = {item: number for item, number in self.tried.items() if item not in dropped}
        for other, used in self.used.items():
            for place in [place for place, parts in used.items() if not dropped.isdisjoint(parts)]:
                del used[place]
                self.proved.discard(other)


def minimize_core(
    world: WorldQueries,
    violation: list[int],
    known: list[InvariantPart],
    others: list[InvariantPart],
    core: set[InvariantPart],
) -> set[InvariantPart]:
    """Remove the redundant members of `others` from an unsat core, starting with the last."""
    for hypothesis in reversed(others):
        if hypothesis in core:
            smaller = world.core(
                violation, [*known, *(other for other in others if other in core and other != hypothesis)]
            )
            core = core if smaller is None else smaller
    return core
