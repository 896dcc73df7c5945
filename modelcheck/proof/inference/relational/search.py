"""Infer a relational inductive invariant, and record which of its clauses each step needs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from oneleader.modelcheck.checkpoint.result_cache import CacheEntry, checkpoint_periodically, compute_cached, digest_key
from oneleader.modelcheck.proof.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.encode.obligations import list_state_goals, list_state_properties, list_step_goals
from oneleader.modelcheck.proof.encode.setting import Setting
from oneleader.modelcheck.proof.inference.atom import Sample, make_sample
from oneleader.modelcheck.proof.inference.deadline import Deadline
from oneleader.modelcheck.proof.inference.relational import lemmas
from oneleader.modelcheck.proof.inference.relational.any_quorums import abstract_quorums
from oneleader.modelcheck.proof.inference.relational.chain import BackwardSearch, ProgressCallback, RelationalCheckpoint
from oneleader.modelcheck.proof.inference.relational.election_lemmas import iter_constant_lemmas, iter_quorum_lemmas
from oneleader.modelcheck.proof.inference.relational.fact import TABLE_NUMBER_LIMIT, Form, Tables, build_tables
from oneleader.modelcheck.proof.inference.relational.frames import build_frames
from oneleader.modelcheck.proof.inference.relational.inclusions import find_inclusions
from oneleader.modelcheck.proof.inference.relational.long_walks import sample_long_walks
from oneleader.modelcheck.proof.inference.relational.minimal_clauses import MinimalClauses
from oneleader.modelcheck.proof.inference.relational.pair_tokens import make_token_bound, reduce_pair_token
from oneleader.modelcheck.proof.inference.relational.queries import Goal, InvariantPart, WorldQueries
from oneleader.modelcheck.proof.inference.relational.small_world import SmallWorld
from oneleader.modelcheck.proof.inference.sampled_states import sample_initial_models
from oneleader.modelcheck.proof.parallel import map_distributed
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.modelcheck.semantics.model import State
from oneleader.modelcheck.semantics.properties import FAILURE, LEADER_HOLDS_QUORUM, ONE_LEADER_PER_TOKEN
from oneleader.spec.lint import walk_nodes
from oneleader.spec.protocol import Expression, LeaderQuantification, Protocol

SIZES = (3, 1, 4)
"""The sizes of the small worlds, in order.

Size 1 is included because a single process sends no messages. Queries take four times as long at size 4, so it comes
last, when few remain.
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


def infer_relational_invariant(
    settings: Mapping[int, Setting],
    singletons: frozenset[str],
    notify: ProgressCallback,
    until: Deadline,
    is_enough: Callable[[RelationalInvariant], bool] = lambda _: False,
) -> RelationalInvariant | None:
    """Infer a relational invariant.

    Args:
        settings: The setting for each size. It must be untimed, with a monotonic message set as its network.
        singletons: The kinds that have exactly one process.
        notify: Receives progress messages.
        until: The deadline of the search.
        is_enough: Returns true to accept an election's invariant without checking it in the largest world.

    Returns:
        The invariant, or None if some property could not be proved.

    Raises:
        UnprovableError: The spec uses a feature that the search does not support.
        DeadlineExceededError: The deadline has passed.
    """
    original = settings[SIZES[0]].protocol
    is_consensus = lemmas.has_paxos_acceptors(original)
    reduced = None if is_consensus else reduce_pair_token(original)
    if reduced is not None:
        settings = {size: replace(setting, protocol=reduced) for size, setting in settings.items()}
    first = settings[SIZES[0]]
    protocol = first.protocol
    effort = CONSENSUS_EFFORT if is_consensus else ELECTION_EFFORT
    frames = build_frames(protocol)
    by_size = _sample_states(settings, effort.steps_by_size)
    samples = [
        item
        for group in by_size.values()
        for item in group
        if all(abs(number) < TABLE_NUMBER_LIMIT for number in item.numbers)
    ]
    tables = build_tables(protocol, samples)
    candidates = _generate_lemmas(protocol, samples, tables, effort)
    names = [item.name for item in list_state_properties(first) if item.name != MINORITY_CANNOT_ELECT]
    if reduced is not None:
        frames = tuple(frame for frame in frames if all(fact.form is not Form.LED for fact in frame.facts))
        candidates = [item for item in candidates if not _mentions_past_leaders(item.expression)]
        candidates.append(make_token_bound(original, reduced))
        names.remove(ONE_LEADER_PER_TOKEN)
    smallest = {frame: MinimalClauses(frame) for frame in frames}
    for item in smallest.values():
        until.check()
        item.learn(tables)
    tried: list[InvariantPart] = [*candidates, *names]
    notify(
        f"sampled {len(samples)} states for {len(smallest)} clause templates; {len(tried) - len(names)} candidate "
        "lemmas"
    )
    goals = [item.name for item in list_state_goals(first) if item.name in names] + [
        item.name for item in list_step_goals(first)
    ]
    numbered = {item: at - len(tried) for at, item in enumerate(tried)}
    chain = BackwardSearch(smallest, numbered, [*map(Goal, goals), Goal(FAILURE)], until, notify)
    cache_key, among = digest_key(("facts", settings, singletons, tuple(smallest), tried)), (*smallest, *tried)

    def build_world(size: int) -> WorldQueries:
        sampled = max((number for sample in by_size[size] for number in sample.numbers), default=0)
        largest = min(max(sampled, MIN_LARGEST_NUMBER), effort.largest_number)
        return WorldQueries(SmallWorld(abstract_quorums(settings[size], singletons), largest))

    entry = CacheEntry[RelationalCheckpoint]((cache_key, "so far"), among)

    def search_worlds(sizes: Sequence[int], *, drops_redundant: bool) -> RelationalInvariant | None:
        remaining = [size for size in sizes if size in settings][len(chain.worlds) :]
        if not _run_backward_search(chain, ((size, build_world(size)) for size in remaining), entry):
            return None
        if drops_redundant:
            chain.drop_redundant_parts()
        result = _build_result(chain)
        notify(f"{chain.states} states examined; {len(result.parts)} clauses are needed")
        return result

    if not is_consensus:
        search_small_worlds = partial(search_worlds, SIZES[:-1], drops_redundant=True)
        early = compute_cached((cache_key, "small worlds"), search_small_worlds, among=among)
        if early is None or is_enough(early):
            return early
    return compute_cached(cache_key, partial(search_worlds, SIZES, drops_redundant=False), among=among)


def _mentions_past_leaders(expression: Expression) -> bool:
    return any(isinstance(part, LeaderQuantification) for part in walk_nodes(expression))


def _run_backward_search(
    chain: BackwardSearch, worlds: Iterable[tuple[int, WorldQueries]], entry: CacheEntry[RelationalCheckpoint]
) -> bool:
    """Add each world, given with its size, and prove the goals in it. Return whether all goals were proved."""
    for size, world in worlds:
        chain.add(world)
        for before in entry.found:
            if len(chain.worlds) == before.worlds:
                chain.restore_checkpoint(before)
        if any(len(chain.worlds) < before.worlds for before in entry.found):
            continue
        with checkpoint_periodically(entry, chain.make_checkpoint) as reached:
            unproved = chain.prove_goals(reached)
        if unproved is not None:
            chain.tell(f"{chain.states} states examined; no clause preserves {unproved.name}")
            return False
        if size != SIZES[1]:
            chain.minimize_hypotheses()
    return True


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
