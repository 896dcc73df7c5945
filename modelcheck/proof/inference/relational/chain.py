"""Search backwards from the properties through frame clauses and lemmas, in the style of IC3.

If a step violates a goal, the simplest clauses that exclude the pre-state of this counterexample to induction (CTI)
become hypotheses, and those in the unsat core become goals in turn. If no clause excludes it, the post-state is treated
as reachable: it refutes clauses, and weaker ones replace them.

Many clauses hold only because the properties do, and pursuing them derails the search. Clauses may therefore depend
only on other clauses and shallow lemmas. Only deep lemmas and properties may depend on deep lemmas and properties.
If a deep goal cannot be proved that way, its CTIs are generalized to longer clauses, which count as deep themselves.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import IntEnum
from functools import cached_property

from oneleader.modelcheck.proof.inference.deadline import Deadline
from oneleader.modelcheck.proof.inference.relational.fact import Form, Tables
from oneleader.modelcheck.proof.inference.relational.frames import Clause, Frame, Truths
from oneleader.modelcheck.proof.inference.relational.generalization import GeneralizedClause, Generalizer
from oneleader.modelcheck.proof.inference.relational.lemmas import Lemma
from oneleader.modelcheck.proof.inference.relational.minimal_clauses import MinimalClauses
from oneleader.modelcheck.proof.inference.relational.queries import Goal, InvariantPart, ProofGoal, WorldQueries

ProgressCallback = Callable[[str], None]
MAX_CLAUSES_PER_CTI, MAX_CLAUSES_PER_FRAME = 20, 4
"""The maximum number of clauses added to exclude one CTI, in total and per frame."""
MAX_GENERALIZED_CTIS = 300
"""The search gives up after generalizing this many CTIs. Each yields clauses that may hold only in the samples."""
CTIS_PER_REPORT = 50
"""The number of CTIs between progress reports."""


class Rank(IntEnum):
    """The cost class of a hypothesis. A higher rank is used only if the lower ones do not suffice."""

    NEAR = 0
    JOINED = 1
    ORIGIN = 2
    LONG = 3
    FAR = 4
    PROPERTY = 5
    GENERALIZED = 6


def weight(part: InvariantPart) -> tuple[Rank, int, int, int]:
    """Return a sort key: the rank, then the counts of literals, of facts other than processes, and of values."""
    if isinstance(part, str):
        return Rank.PROPERTY, 0, 0, 0
    if isinstance(part, Lemma):
        return Rank.ORIGIN if part.has_origin else Rank.NEAR, 2, 3, 0
    length, facts = len(part.literals), part.frame.facts
    if isinstance(part, GeneralizedClause):
        rank = Rank.GENERALIZED
    elif len(facts) == 1:
        rank = Rank.NEAR if length < 3 else Rank.JOINED
    else:
        rank = Rank.FAR if part.frame.joined is None else (Rank.NEAR, Rank.JOINED, Rank.LONG)[length - 1]
    return rank, length, sum(fact.form is not Form.PROCESS for fact in facts), len(part.spoken)


def _is_deep(aim: ProofGoal) -> bool:
    return isinstance(aim, Goal | str | GeneralizedClause) or (isinstance(aim, Lemma) and aim.is_deep)


def _is_detour(aim: ProofGoal, part: InvariantPart) -> bool:
    """Return whether a proof of `aim` should avoid `part`. SMT solvers often miss such an indirect argument."""
    if isinstance(aim, Clause) and not _is_deep(aim) and not isinstance(part, Clause):
        return isinstance(part, str) or part.is_last_resort or part.is_deep
    return False


@dataclass(frozen=True)
class WorldStep:
    """The indices of a world and of one of its steps, and the step's name."""

    world: int
    step: int
    name: str


@dataclass(frozen=True)
class RelationalCheckpoint:
    """A checkpoint of the search, including what each frame has `learned`. `exempt` has an entry for each world."""

    exempt: list[frozenset[ProofGoal]]
    tried: dict[InvariantPart, int]
    used: dict[ProofGoal, dict[WorldStep, tuple[InvariantPart, ...]]]
    shown: set[ProofGoal]
    states: int
    numbered: int
    learned: list[bytes]
    generalized: int
    assumed_reachable: list[Tables]


@dataclass
class BackwardSearch:
    """The state of the backward search.

    `tried` holds the available hypotheses, numbered from oldest to newest. `used` records, for each goal and step, the
    hypotheses that prove that the step preserves the goal. `reachable` holds the sampled states, followed by the states
    that no clause could exclude.
    """

    smallest: Mapping[Frame, MinimalClauses]
    reachable: list[Tables]
    tried: dict[InvariantPart, int]
    goals: Sequence[Goal]
    until: Deadline
    tell: ProgressCallback
    worlds: list[WorldQueries] = field(default_factory=list)
    exempt: list[frozenset[ProofGoal]] = field(default_factory=list)
    """For each world, the goals that need no proof in it."""
    used: dict[ProofGoal, dict[WorldStep, tuple[InvariantPart, ...]]] = field(default_factory=dict)
    shown: set[ProofGoal] = field(default_factory=set)
    states: int = 0
    numbered: int = 0
    """The number of clauses added as hypotheses so far."""
    generalized: int = 0
    """The number of CTIs that were generalized so far."""

    @cached_property
    def _generalizers(self) -> dict[Frame, Generalizer]:
        return {frame: Generalizer(frame, self.reachable) for frame in self.smallest}

    def make_checkpoint(self) -> RelationalCheckpoint:
        used = {aim: dict(places) for aim, places in self.used.items()}
        learned = [tracker.learned for tracker in self.smallest.values()]
        counts, assumed = (self.states, self.numbered), self.reachable[1:]
        return RelationalCheckpoint(
            list(self.exempt), dict(self.tried), used, set(self.shown), *counts, learned, self.generalized, assumed
        )

    def restore_checkpoint(self, before: RelationalCheckpoint) -> None:
        """Restore a checkpoint. The search must already have the same number of worlds."""
        self.exempt, self.tried, self.used, self.shown = list(before.exempt), before.tried, before.used, before.shown
        self.states, self.numbered, self.generalized = before.states, before.numbered, before.generalized
        self.reachable += before.assumed_reachable[len(self.reachable) - 1 :]
        for tracker, learned in zip(self.smallest.values(), before.learned, strict=True):
            tracker.restore_learned(learned)

    def wanted(self) -> list[ProofGoal]:
        """Return the goals and everything that they transitively depend on."""
        aims: list[ProofGoal] = list(self.goals)
        seen = set(aims)
        for aim in aims:
            for parts in self.used.get(aim, {}).values():
                aims += [hypothesis for hypothesis in parts if hypothesis not in seen]
                seen.update(parts)
        return aims

    def add(self, world: WorldQueries, exempt: frozenset[ProofGoal]) -> None:
        """Add a world in which every goal except the `exempt` ones must also be proved."""
        for part in self.tried:
            if not isinstance(part, Clause):
                self.until.check()
                world.broken(part)
        self.worlds.append(world)
        self.exempt.append(exempt)
        self.shown.clear()

    def prove_goals(self, reached: Callable[[], None]) -> Goal | None:
        """Prove all goals and their dependencies, and return the first goal that cannot be proved, or None.

        `reached` is called at each point where a checkpoint may be taken.

        Raises:
            DeadlineExceededError: The deadline has passed.
        """
        while aim := next((hypothesis for hypothesis in self.wanted() if hypothesis not in self.shown), None):
            reached()
            if not self._show(aim) and isinstance(aim, Goal):
                return aim
        reached()
        return None

    def minimize_hypotheses(self) -> None:
        """Minimize the hypotheses of each step, because many hypotheses slow down the SMT solver.

        Raises:
            DeadlineExceededError: The deadline has passed.
        """
        done: set[ProofGoal] = set()
        while aim := next((hypothesis for hypothesis in self.wanted() if hypothesis not in done), None):
            done.add(aim)
            used = self.used[aim]
            for world, place, violation in self._iter_queries(aim):
                self.until.check()
                before = (parts for at, parts in used.items() if at.step == place.step and at.world < place.world)
                sure = [hypothesis for parts in before for hypothesis in parts]
                if set(used[place]) <= set(sure):
                    continue
                others = sorted(used[place], key=lambda hypothesis: (hypothesis not in done, weight(hypothesis)))
                core = _minimize_core(
                    world,
                    violation,
                    sure,
                    [hypothesis for hypothesis in others if hypothesis not in sure],
                    {*sure, *others},
                )
                used[place] = tuple(hypothesis for hypothesis in dict.fromkeys((*sure, *others)) if hypothesis in core)

    def drop_redundant_parts(self) -> None:
        """Remove each part whose uses can be proved from the other parts, most complex first.

        Raises:
            DeadlineExceededError: The deadline has passed.
        """
        for part in sorted((aim for aim in self.wanted() if not isinstance(aim, Goal)), key=weight, reverse=True):
            self.until.check()
            wanted = [aim for aim in self.wanted() if aim != part]
            others = sorted((aim for aim in wanted if not isinstance(aim, Goal)), key=weight)
            uses = [
                (aim, *query) for aim in wanted for query in self._iter_queries(aim) if part in self.used[aim][query[1]]
            ]
            replacements = []
            for aim, world, place, violation in uses:
                usable = [other for other in others if not _is_detour(aim, other) or other in self.used[aim][place]]
                core = world.core(violation, usable)
                if core is None:
                    break
                replacements.append((aim, world, place, violation, core))
            else:
                for aim, world, place, violation, core in replacements:
                    minimal = _minimize_core(world, violation, [], others, core)
                    self.used[aim][place] = tuple(hypothesis for hypothesis in others if hypothesis in minimal)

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
        self.shown.add(aim)
        return True

    def _find_support(self, world: WorldQueries, aim: ProofGoal, violation: list[int]) -> set[InvariantPart] | None:
        """Return hypotheses that rule out a violation. If there are none, drop the violated clauses and return None."""

        def may_help(part: InvariantPart, rank: Rank) -> bool:
            if rank < Rank.LONG and _is_detour(aim, part):
                return False
            return part == aim or (weight(part)[0] <= rank and (_is_deep(aim) or not _is_deep(part)))

        wanted = {hypothesis: None for hypothesis in self.wanted() if not isinstance(hypothesis, Goal)}
        if (
            core := world.core(violation, (hypothesis for hypothesis in wanted if may_help(hypothesis, Rank.NEAR)))
        ) is not None:
            return core
        ranks = tuple(Rank)
        if not _is_deep(aim):
            assert not isinstance(aim, Goal)
            ranks = Rank.NEAR, Rank.JOINED, max(Rank.LONG, weight(aim)[0])
        for rank in ranks:
            known = [hypothesis for hypothesis in wanted if may_help(hypothesis, rank)]
            while True:
                self.until.check()
                others = [
                    hypothesis for hypothesis in self.tried if hypothesis not in wanted and may_help(hypothesis, rank)
                ]
                others.sort(key=lambda hypothesis: (weight(hypothesis), self.tried[hypothesis]))
                if (core := world.core(violation, [*known, *others])) is not None:
                    return _minimize_core(world, violation, known, others, core)
                if not self._block_cti(world, world.world.model(), rank):
                    break
        if not isinstance(aim, Goal):
            self._drop_violated(world, world.world.model(), aim)
        return None

    def _block_cti(self, world: WorldQueries, model: Truths, rank: Rank) -> bool:
        """Add hypotheses that exclude the pre-state of a CTI, and return whether there were any."""
        self.states += 1
        if self.states % CTIS_PER_REPORT == 0:
            wanted = self.wanted()
            left = sum(hypothesis not in self.shown for hypothesis in wanted)
            self.tell(f"examined {self.states} counterexamples to induction; {left} of {len(wanted)} clauses remain")
        tables = world.before.tables(model)
        frames = (tracker for frame, tracker in self.smallest.items() if weight(Clause(frame, (0,)))[0] <= rank)
        refuted = (
            hypothesis
            for tracker in frames
            for hypothesis in tracker.find_excluding_clauses(tables, MAX_CLAUSES_PER_FRAME)
        )
        excluding = [
            hypothesis for hypothesis in refuted if weight(hypothesis)[0] <= rank and hypothesis not in self.tried
        ]
        if not excluding and rank is Rank.GENERALIZED and self.generalized < MAX_GENERALIZED_CTIS:
            self.generalized += 1
            general = (item for one in self._generalizers.values() for item in one.find_excluding_clauses(tables))
            excluding = [hypothesis for hypothesis in general if hypothesis not in self.tried]
        new = sorted(excluding, key=weight)[:MAX_CLAUSES_PER_CTI]
        self.tried |= {hypothesis: number for number, hypothesis in enumerate(new, self.numbered)}
        self.numbered += len(new)
        return bool(excluding)

    def _drop_violated(self, world: WorldQueries, model: Truths, aim: InvariantPart) -> None:
        """Drop the clauses that the post-state of a CTI violates, and reopen the proofs that used them."""
        tables = world.after.tables(model)
        for item in self.smallest.values():
            item.learn(tables)
        if _is_deep(aim):
            self.reachable.append(tables)

        def is_refuted(part: InvariantPart) -> bool:
            if isinstance(part, GeneralizedClause):
                return not self._generalizers[part.frame].holds(part)
            if isinstance(part, Clause):
                return not self.smallest[part.frame].holds(part)
            return (_is_deep(aim) or not _is_deep(part)) and world.is_broken(part, model)

        dropped = {aim, *filter(is_refuted, self.tried)}
        self.tried = {item: number for item, number in self.tried.items() if item not in dropped}
        for other, used in self.used.items():
            for place in [place for place, parts in used.items() if not dropped.isdisjoint(parts)]:
                del used[place]
                self.shown.discard(other)


def _minimize_core(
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
