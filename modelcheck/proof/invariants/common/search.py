"""Infer an inductive invariant from one source of clauses, and record which of its parts each step needs."""

import math
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.result_cache import CacheEntry
from oneleader.modelcheck.proof.invariants.common.any_quorums import abstract_quorums
from oneleader.modelcheck.proof.invariants.common.backward_search import BackwardSearch, Checkpoint
from oneleader.modelcheck.proof.invariants.common.clause_source import (
    FIRST_SIZE,
    LARGER_SIZE,
    SINGLE_PROCESS,
    ClauseSource,
    InvariantPart,
)
from oneleader.modelcheck.proof.invariants.common.pair_tokens import make_token_bound, reduce_pair_token
from oneleader.modelcheck.proof.invariants.common.queries import Goal, ProofGoal, WorldQueries
from oneleader.modelcheck.proof.invariants.common.small_world import PAYLOAD_SLOTS, SmallWorld
from oneleader.modelcheck.proof.invariants.relational.election_lemmas import iter_unique_leader_lemmas
from oneleader.modelcheck.proof.invariants.relational.frames import Clause
from oneleader.modelcheck.proof.invariants.relational.lease_backers import find_backers, merge_backer_clauses
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma, has_paxos_acceptors
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT, list_well_formedness_claims
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    list_state_goals,
    list_state_properties,
    list_step_goals,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.semantics.properties import FAILURE, LEADER_HOLDS_QUORUM, ONE_LEADER_PER_TOKEN
from oneleader.spec.immutable import immutable

SAMPLED_SIZES = (1, 2, 3, 4, 5)
"""Quorums of 3 processes are so small that many clauses hold only there, and some hold for 3 and 4 but not for 5."""

type SourceFactory = Callable[[Mapping[int, Setting], frozenset[str], bool, RunContext], ClauseSource]
"""Creates a source from the settings, the singleton kinds, whether clauses may mention past leaders, and a run."""


class PausedError(Exception):
    """The search has stopped between two goals, and can be continued."""


@immutable
class Invariant:
    """An inferred invariant. `needs` maps a step name and a part or goal to the `parts` that suffice to prove it."""

    parts: tuple[InvariantPart, ...]
    needs: Mapping[tuple[str, InvariantPart], tuple[InvariantPart, ...]]


@immutable
class _Stage:
    """The size of a small world, the goals that need no proof in it, and its payloads per message type."""

    size: int
    exempt: frozenset[ProofGoal] = frozenset()
    slot_count: int = PAYLOAD_SLOTS


class InvariantSearch:
    """The search for an invariant. Creating it samples states.

    Args:
        name: Distinguishes the search from others on the same settings, in a result cache.
        create_source: Creates the source of clauses.
        settings: The setting for each size.
        singletons: The kinds that have exactly one process.
        run: The run that limits the search.

    Raises:
        UnprovableError: The spec uses a feature that the search does not support. The methods also raise this.
        OutOfTimeError: The deadline has passed. The methods also raise this.
    """

    def __init__(
        self,
        name: str,
        create_source: SourceFactory,
        settings: Mapping[int, Setting],
        singletons: frozenset[str],
        run: RunContext,
    ) -> None:
        self._run = run
        original = settings[FIRST_SIZE].protocol
        self._is_consensus = has_paxos_acceptors(original)
        reduced = None if self._is_consensus else reduce_pair_token(original)
        if reduced is not None:
            settings = {size: replace(setting, protocol=reduced) for size, setting in settings.items()}
        self._settings, self._singletons, first = settings, singletons, settings[FIRST_SIZE]
        source = create_source(settings, singletons, reduced is None, run)
        run.report(f"sampled {source.sample_count} reachable states to rule out candidate clauses")
        lemmas = list(source.lemmas)
        names = [claim.name for claim in list_state_properties(first) if claim.name != MINORITY_CANNOT_ELECT]
        if reduced is not None:
            lemmas.append(make_token_bound(original, reduced))
            names.remove(ONE_LEADER_PER_TOKEN)
        tried: list[InvariantPart] = [*lemmas, *names]
        self._summaries = list(iter_unique_leader_lemmas(original)) if ONE_LEADER_PER_TOKEN in names else []
        self._state_goals = [goal.name for goal in list_state_goals(first) if goal.name in names]
        goals = [*self._state_goals, *(goal.name for goal in list_step_goals(first)), FAILURE]
        numbered = {item: at - len(tried) for at, item in enumerate(tried)}
        self._backward = BackwardSearch(source, numbered, list(map(Goal, goals)), run)
        self._cache_key, self._shared = (
            run.cache.digest((name, settings, singletons, tried)),
            (*source.templates, *tried, *self._summaries),
        )
        self._stages = [_Stage(size) for size in source.sizes if size in settings]
        self._finished_count = 0
        self.unproved: str | None = None
        """The property on which the search has failed."""

    @property
    def violated(self) -> str | None:
        """A property that is false in a sampled state."""
        return self._backward.source.violated

    def find_invariant(
        self, patience: float = math.inf, should_pause: Callable[[], bool] = lambda: False
    ) -> Invariant | None:
        """Return an invariant that is inductive in the small worlds, or None if some property could not be proved.

        Raises:
            StalledError: It has spent `patience` CPU seconds without a new inductive clause.
            PausedError: `should_pause` has returned true. The next call continues the search.
        """
        if self.violated is not None:
            return None
        self._backward.set_patience(patience)
        found = self._search([], should_pause, drops_redundant=not self._is_consensus)
        self._backward.set_patience(math.inf)
        return found

    def repair_invariant(self, invariant: Invariant, size: int, failed: Collection[ProofGoal]) -> Invariant | None:
        """Continue the search until the `failed` parts, or those that replace them, are also inductive at `size`."""
        exempt = frozenset((*invariant.parts, *self._backward.goals)) - frozenset(failed)
        stage = _Stage(size, exempt)
        repaired = self._search([stage], drops_redundant=False)
        # A world with five processes is too slow to hold one more message.
        if repaired is None or set(repaired.parts) != set(invariant.parts) or size > LARGER_SIZE:
            return repaired
        # The counterexample may have been missed for its number of messages, and not that of processes.
        return self._search([replace(stage, slot_count=PAYLOAD_SLOTS + 1)], drops_redundant=False)

    def find_partial_invariant(self) -> Invariant:
        """After `find_invariant` has failed, return the inductive clauses and the properties that they do not imply."""
        backward = self._backward
        for stage in self._stages[len(backward.worlds) :]:
            self._add_world(stage)
        unproved = []
        helpful = [part for part in backward.tried if part in backward.proved]
        backward.goals += helpful
        while (goal := backward.prove_goals(lambda: None)) is not None:
            backward.goals.remove(goal)
            unproved += [goal.name] if goal.name in self._state_goals else []
        found = _build_invariant(backward)
        return replace(found, parts=tuple(dict.fromkeys((*found.parts, *unproved))))

    def list_inductive_parts(self) -> Invariant:
        """Return the clauses that are inductive by now. This may be called at any time, and does not search."""
        return _eliminate_backers(Invariant(tuple(self._backward.list_inductive_parts()), {}))

    def _search(
        self, stages: Sequence[_Stage], should_pause: Callable[[], bool] = lambda: False, *, drops_redundant: bool
    ) -> Invariant | None:
        self._stages += [stage for stage in stages if stage.size in self._settings]
        entry = CacheEntry[Checkpoint](self._run.cache, (self._cache_key, "so far"), self._shared)

        def run_remaining_stages() -> Invariant | None:
            for stage in self._stages[self._finished_count :]:
                if not self._run_stage(stage, entry, should_pause):
                    return None
                self._finished_count += 1
            if drops_redundant:
                self._backward.drop_redundant_parts()
                self._simplify_own_properties()
            result = _build_invariant(self._backward)
            self._run.report(f"found a candidate invariant with {len(result.parts)} clauses")
            return result

        sizes = [stage.size for stage in self._stages]
        return self._run.cache.compute((self._cache_key, sizes), run_remaining_stages, shared=self._shared)

    def _simplify_own_properties(self) -> None:
        """Derive the spec's own properties from the uniqueness of leaders rather than from quorums, where possible."""
        backward = self._backward
        declared = {claim.name for claim in self._settings[FIRST_SIZE].protocol.properties}
        own = [goal for goal in backward.goals if isinstance(goal, Goal) and goal.name in declared]
        for summary in self._summaries:
            if backward.avoid_quorum_lemmas(own, summary):
                backward.minimize_hypotheses()

    def _add_world(self, stage: _Stage) -> None:
        setting = abstract_quorums(self._settings[stage.size], self._singletons)
        source = self._backward.source
        world = SmallWorld(setting, source.list_numbers(stage.size), self._run, stage.slot_count)
        self._backward.add(WorldQueries(world, source), stage.exempt)

    def _run_stage(self, stage: _Stage, entry: CacheEntry[Checkpoint], should_pause: Callable[[], bool]) -> bool:
        """Add a world and prove the goals in it, unless a checkpoint is past it. Return whether all were proved."""
        backward = self._backward
        if len(backward.worlds) == self._finished_count:  # After a pause, it has its world already.
            self._add_world(stage)
            for checkpoint in entry.found:
                if len(backward.worlds) < len(checkpoint.exempt):
                    return True
                if len(backward.worlds) == len(checkpoint.exempt):
                    backward.restore_checkpoint(checkpoint)
        with entry.save_periodically(backward.make_checkpoint) as save:

            def reach_goal() -> None:
                save()
                if should_pause():
                    raise PausedError

            unproved = backward.prove_goals(reach_goal)
        if unproved is not None:
            self.unproved = unproved.name
            self._run.report(f"this search found no clauses that preserve {unproved.name}")
            return False
        if stage.size != SINGLE_PROCESS:
            backward.minimize_hypotheses()
        return True


def _build_invariant(backward: BackwardSearch) -> Invariant:
    needed_goals = backward.list_needed_goals()
    needs: dict[tuple[str, InvariantPart], tuple[InvariantPart, ...]] = {}
    for target in needed_goals:
        goal = target.name if isinstance(target, Goal) else target
        for place, parts in backward.used[target].items():
            for name in (goal, *([MINORITY_CANNOT_ELECT] if target == Goal(LEADER_HOLDS_QUORUM) else [])):
                needs[place.name, name] = tuple(dict.fromkeys((*needs.get((place.name, name), ()), *parts)))
    setting = backward.worlds[0].world.setting
    if setting.protocol.timed:  # The search assumes that `reset ... since` does not fail, but the solver must prove it.
        clocks = [claim.name for claim in list_well_formedness_claims(setting)]
        for place, parts in backward.used.get(Goal(FAILURE), {}).items():
            for name in (*clocks, *(goal for step, goal in needs if step == place.name)) if parts else ():
                needs[place.name, name] = tuple(dict.fromkeys((*needs.get((place.name, name), ()), *parts)))
    return _eliminate_backers(Invariant(tuple(part for part in needed_goals if not isinstance(part, Goal)), needs))


def _eliminate_backers(invariant: Invariant) -> Invariant:
    """Replace the parts about each ghost variable of `lease_backers` with lemmas that the spec can state."""
    by_variable: dict[str, list[Clause | Lemma]] = {}
    for part in invariant.parts:
        if isinstance(part, Clause | Lemma) and (backers := find_backers(part.expression)) is not None:
            by_variable.setdefault(backers.variable, []).append(part)
    replacements: dict[InvariantPart, list[Lemma]] = {}
    for parts in by_variable.values():
        clauses = [part.expression for part in parts if isinstance(part, Clause)]
        merged = [merge_backer_clauses(part, clauses) for part in parts if isinstance(part, Lemma)]
        replacements |= dict.fromkeys(parts, merged)

    def substitute(*parts: InvariantPart) -> tuple[InvariantPart, ...]:
        return tuple(dict.fromkeys(new for part in parts for new in replacements.get(part, [part])))

    needs: dict[tuple[str, InvariantPart], tuple[InvariantPart, ...]] = {}
    for (step, goal), hypotheses in invariant.needs.items():
        for target in substitute(goal):
            needs[step, target] = substitute(*needs.get((step, target), ()), *hypotheses)
    return Invariant(substitute(*invariant.parts), needs)
