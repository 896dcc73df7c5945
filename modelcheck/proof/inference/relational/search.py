"""Infer a relational inductive invariant, and record which of its clauses each step needs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from oneleader.modelcheck.checkpoint.result_cache import CacheEntry, checkpoint_periodically, compute_cached, digest_key
from oneleader.modelcheck.proof.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.encode.obligations import list_state_goals, list_state_properties, list_step_goals
from oneleader.modelcheck.proof.encode.setting import Setting
from oneleader.modelcheck.proof.inference.atom import Sample, make_sample
from oneleader.modelcheck.proof.inference.deadline import Deadline
from oneleader.modelcheck.proof.inference.relational import lemmas
from oneleader.modelcheck.proof.inference.relational.any_quorums import abstract_quorums
from oneleader.modelcheck.proof.inference.relational.chain import BackwardSearch, ProgressCallback, RelationalCheckpoint
from oneleader.modelcheck.proof.inference.relational.derived_facts import list_collected_messages
from oneleader.modelcheck.proof.inference.relational.election_lemmas import iter_constant_lemmas, iter_quorum_lemmas
from oneleader.modelcheck.proof.inference.relational.fact import TABLE_NUMBER_LIMIT, Form, Tables, build_tables
from oneleader.modelcheck.proof.inference.relational.frames import build_frames
from oneleader.modelcheck.proof.inference.relational.inclusions import find_inclusions
from oneleader.modelcheck.proof.inference.relational.long_walks import sample_long_walks
from oneleader.modelcheck.proof.inference.relational.minimal_clauses import MinimalClauses
from oneleader.modelcheck.proof.inference.relational.pair_tokens import make_token_bound, reduce_pair_token
from oneleader.modelcheck.proof.inference.relational.queries import Goal, InvariantPart, ProofGoal, WorldQueries
from oneleader.modelcheck.proof.inference.relational.small_world import SmallWorld
from oneleader.modelcheck.proof.inference.sampled_states import sample_initial_models
from oneleader.modelcheck.proof.parallel import map_distributed
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.modelcheck.semantics.model import State
from oneleader.modelcheck.semantics.properties import FAILURE, LEADER_HOLDS_QUORUM, ONE_LEADER_PER_TOKEN
from oneleader.spec.lint import walk_nodes
from oneleader.spec.protocol import Expression, LeaderQuantification, Protocol

FIRST_SIZE, SINGLE_PROCESS, LARGER_SIZE = 3, 1, 4
"""The sizes of the small worlds, in order.

A single process is special because it sends no messages. Each further process makes queries four times as slow, so an
election gets a larger world only for the clauses that fail there.
"""
MIN_LARGEST_NUMBER = 4
"""A small world has the numbers up to the largest that was sampled, but at least up to this one if `Effort` allows."""


@dataclass(frozen=True)
class Effort:
    """The sizes of the search's inputs.

    Attributes:
        steps_by_size: The number of random steps to sample at each size.
        largest_number: The limit on the largest number of a small world.
        lemma_samples: The number of sampled states used to refute lemmas. The small worlds refute the rest.
    """

    steps_by_size: Mapping[int, int]
    largest_number: int
    lemma_samples: int


ELECTION_EFFORT = Effort({1: 20, 2: 200, 3: 1200, 4: 800, 5: 200}, 3, 12)
CONSENSUS_EFFORT = Effort({1: 50, 2: 500, 3: 2500, 4: 3000, 5: 1000}, 9, 30)
"""The effort for specs with Paxos-like acceptors, whose invariants relate several ballots."""


@dataclass(frozen=True)
class RelationalInvariant:
    """A relational invariant. `needs` maps a step name and a part or goal to the `parts` that suffice to prove it."""

    parts: tuple[InvariantPart, ...]
    needs: Mapping[tuple[str, InvariantPart], tuple[InvariantPart, ...]]


@dataclass(frozen=True)
class _Stage:
    """The size of a small world, and the goals that need no proof in it."""

    size: int
    exempt: frozenset[ProofGoal]


class RelationalSearch:
    """The search for a relational invariant. Creating it samples states and generates the candidates.

    Args:
        settings: The setting for each size. It must be untimed, with a monotonic message set as its network.
        singletons: The kinds that have exactly one process.
        notify: Receives progress messages.
        until: The deadline of the search.

    Raises:
        UnprovableError: The spec uses a feature that the search does not support. The methods also raise this.
        DeadlineExceededError: The deadline has passed. The methods also raise this.
    """

    def __init__(
        self, settings: Mapping[int, Setting], singletons: frozenset[str], notify: ProgressCallback, until: Deadline
    ) -> None:
        original = settings[FIRST_SIZE].protocol
        self._is_consensus = lemmas.has_paxos_acceptors(original)
        reduced = None if self._is_consensus else reduce_pair_token(original)
        if reduced is not None:
            settings = {size: replace(setting, protocol=reduced) for size, setting in settings.items()}
        self._settings, self._singletons = settings, singletons
        self._effort = CONSENSUS_EFFORT if self._is_consensus else ELECTION_EFFORT
        first = settings[FIRST_SIZE]
        frames = build_frames(first.protocol)
        self._samples = _sample_states(settings, self._effort.steps_by_size)
        samples = [
            item
            for group in self._samples.values()
            for item in group
            if all(abs(number) < TABLE_NUMBER_LIMIT for number in item.numbers)
        ]
        tables = build_tables(first.protocol, samples)
        candidates = _generate_lemmas(first.protocol, samples, tables, self._effort)
        names = [item.name for item in list_state_properties(first) if item.name != MINORITY_CANNOT_ELECT]
        if reduced is not None:
            frames = tuple(frame for frame in frames if all(fact.form is not Form.LED for fact in frame.facts))
            candidates = [item for item in candidates if not _mentions_past_leaders(item.expression)]
            candidates.append(make_token_bound(original, reduced))
            names.remove(ONE_LEADER_PER_TOKEN)
        smallest = {frame: MinimalClauses(frame) for frame in frames}
        for item in smallest.values():
            item.learn(tables)
        notify(f"sampled {len(samples)} reachable states to rule out candidate clauses")
        tried: list[InvariantPart] = [*candidates, *names]
        goals = [item.name for item in list_state_goals(first) if item.name in names]
        goals += [*(item.name for item in list_step_goals(first)), FAILURE]
        numbered = {item: at - len(tried) for at, item in enumerate(tried)}
        self._chain = BackwardSearch(smallest, [tables], numbered, list(map(Goal, goals)), until, notify)
        self._cache_key, self._shared = digest_key(("facts", settings, singletons, frames, tried)), (*frames, *tried)
        self._stages: list[_Stage] = []

    def find_invariant(self) -> RelationalInvariant | None:
        """Return an invariant that is inductive in the small worlds, or None if some property could not be proved."""
        sizes = [FIRST_SIZE, SINGLE_PROCESS, *([LARGER_SIZE] if self._is_consensus else [])]
        return self._search([_Stage(size, frozenset()) for size in sizes], drops_redundant=not self._is_consensus)

    def repair_invariant(
        self, invariant: RelationalInvariant, size: int, failed: Collection[ProofGoal]
    ) -> RelationalInvariant | None:
        """Continue the search until the `failed` parts, or those that replace them, are also inductive at `size`."""
        exempt = frozenset((*invariant.parts, *self._chain.goals)) - frozenset(failed)
        return self._search([_Stage(size, exempt)], drops_redundant=False)

    def _search(self, stages: Sequence[_Stage], *, drops_redundant: bool) -> RelationalInvariant | None:
        self._stages += [stage for stage in stages if stage.size in self._settings]
        entry = CacheEntry[RelationalCheckpoint]((self._cache_key, "so far"), self._shared)

        def run_remaining_stages() -> RelationalInvariant | None:
            if not all(self._run_stage(stage, entry) for stage in self._stages[len(self._chain.worlds) :]):
                return None
            if drops_redundant:
                self._chain.drop_redundant_parts()
            result = _build_result(self._chain)
            self._chain.tell(f"found a candidate invariant with {len(result.parts)} clauses")
            return result

        sizes = [stage.size for stage in self._stages]
        return compute_cached((self._cache_key, sizes), run_remaining_stages, among=self._shared)

    def _run_stage(self, stage: _Stage, entry: CacheEntry[RelationalCheckpoint]) -> bool:
        """Add a world and prove the goals in it, unless a checkpoint is past it. Return whether all were proved."""
        chain = self._chain
        sampled = max((number for sample in self._samples[stage.size] for number in sample.numbers), default=0)
        largest = min(max(sampled, MIN_LARGEST_NUMBER), self._effort.largest_number)
        setting = abstract_quorums(self._settings[stage.size], self._singletons)
        chain.add(WorldQueries(SmallWorld(setting, largest)), stage.exempt)
        for checkpoint in entry.found:
            if len(chain.worlds) < len(checkpoint.exempt):
                return True
            if len(chain.worlds) == len(checkpoint.exempt):
                chain.restore_checkpoint(checkpoint)
        with checkpoint_periodically(entry, chain.make_checkpoint) as reached:
            unproved = chain.prove_goals(reached)
        if unproved is not None:
            chain.tell(f"this search found no clauses that preserve {unproved.name}")
            return False
        if stage.size != SINGLE_PROCESS:
            chain.minimize_hypotheses()
        return True


def is_relational(protocol: Protocol) -> bool:
    """Return whether the search is meant for a protocol: an election that counts votes, or one that resembles Paxos."""
    counts_votes = bool(list_collected_messages(protocol) or lemmas.find_quorum_sets(protocol))
    return (protocol.leader is not None and counts_votes) or lemmas.has_paxos_acceptors(protocol)


def _mentions_past_leaders(expression: Expression) -> bool:
    return any(isinstance(part, LeaderQuantification) for part in walk_nodes(expression))


def _sample_states(settings: Mapping[int, Setting], steps_by_size: Mapping[int, int]) -> dict[int, list[Sample]]:
    models = {size: sample_initial_models(setting) for size, setting in settings.items()}

    def walk_size(size: int) -> list[list[State]]:
        return [list(sample_long_walks(model, steps_by_size[size] // len(models[size]) + 1)) for model in models[size]]

    sizes = sorted(settings, key=lambda size: -steps_by_size[size])
    return {
        size: [make_sample(model, state) for model, walk in zip(models[size], states, strict=True) for state in walk]
        for size, states in zip(sizes, map_distributed(walk_size, sizes, ("long walks", settings)), strict=True)
    }


def _generate_lemmas(
    protocol: Protocol, samples: Sequence[Sample], tables: Tables, effort: Effort
) -> list[lemmas.Lemma]:
    """Return the candidate lemmas that hold in the samples."""
    busy = sorted(
        (item for item in samples if any(item.sent.values())), key=lambda item: -sum(map(len, item.sent.values()))
    )
    checked = busy[: len(busy) // 2 : len(busy) // (2 * effort.lemma_samples) + 1]
    if lemmas.has_paxos_acceptors(protocol):
        unchecked, mined = _generate_consensus_lemmas(protocol, build_tables(protocol, busy))
    else:
        inclusions = list(find_inclusions(protocol, tables))
        unchecked = [*iter_quorum_lemmas(protocol, inclusions), *iter_constant_lemmas(protocol)]
        mined = [item.lemma for item in inclusions]
    return [*(item for item in unchecked if all(evaluate(item.expression, sample.scope) for sample in checked)), *mined]


def _generate_consensus_lemmas(protocol: Protocol, tables: Tables) -> tuple[list[lemmas.Lemma], list[lemmas.Lemma]]:
    """Return the lemmas that remain to be checked against samples, and those that hold in `tables`.

    Only the most common origin of values is used, because each further origin would take as long again.
    """
    copies = list(lemmas.iter_origin_lemmas(protocol, tables))
    origins = [item for item, _ in Counter(origin for origin, _ in copies).most_common(1)]
    others = [*lemmas.iter_ownership_lemmas(protocol), *lemmas.iter_quorum_reached_lemmas(protocol)]
    for origin in origins:
        others += [
            item
            for generate in (lemmas.iter_superseded_lemmas, lemmas.iter_chosen_value_lemmas, lemmas.iter_support_lemmas)
            for item in generate(protocol, origin)
        ]
    return others, [item for origin, item in copies if origin in origins]


def _build_result(chain: BackwardSearch) -> RelationalInvariant:
    wanted = chain.wanted()
    needs: dict[tuple[str, InvariantPart], tuple[InvariantPart, ...]] = {}
    for aim in wanted:
        goal = aim.name if isinstance(aim, Goal) else aim
        for place, parts in chain.used[aim].items():
            for name in (goal, *([MINORITY_CANNOT_ELECT] if aim == Goal(LEADER_HOLDS_QUORUM) else [])):
                needs[place.name, name] = tuple(dict.fromkeys((*needs.get((place.name, name), ()), *parts)))
    return RelationalInvariant(tuple(part for part in wanted if not isinstance(part, Goal)), needs)
