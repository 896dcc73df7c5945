"""Supply the clauses of frames, and the lemmas that hold in sampled states.

Short clauses come from `minimal_clauses`. Longer ones are generalized from a counterexample to induction (CTI) as a
last resort, because most of them hold only in the samples.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import islice, product

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.invariants.common.atom import Sample, make_sample
from oneleader.modelcheck.proof.invariants.common.clause_source import (
    FIRST_SIZE,
    LARGER_SIZE,
    SINGLE_PROCESS,
    ClauseSource,
    InvariantPart,
    Rank,
)
from oneleader.modelcheck.proof.invariants.common.generalization import (
    KnownRows,
    iter_bits,
    iter_hitting_sets,
    pack_rows,
)
from oneleader.modelcheck.proof.invariants.common.pair_tokens import mentions_past_leaders
from oneleader.modelcheck.proof.invariants.common.sampled_states import sample_initial_models
from oneleader.modelcheck.proof.invariants.common.small_state import State, quantify_over_self
from oneleader.modelcheck.proof.invariants.common.small_world import Truths
from oneleader.modelcheck.proof.invariants.relational import lemmas
from oneleader.modelcheck.proof.invariants.relational.data_flow import is_ghost
from oneleader.modelcheck.proof.invariants.relational.derived_facts import list_collected_messages
from oneleader.modelcheck.proof.invariants.relational.election_lemmas import (
    iter_constant_lemmas,
    iter_deadline_lemmas,
    iter_quorum_lemmas,
    iter_unique_leader_lemmas,
)
from oneleader.modelcheck.proof.invariants.relational.electorates import list_electorates
from oneleader.modelcheck.proof.invariants.relational.fact import TABLE_NUMBER_LIMIT, Form, Tables, build_tables
from oneleader.modelcheck.proof.invariants.relational.frames import Clause, Frame, build_frames
from oneleader.modelcheck.proof.invariants.relational.inclusions import find_inclusions
from oneleader.modelcheck.proof.invariants.relational.lease_backers import iter_backer_lemmas
from oneleader.modelcheck.proof.invariants.relational.lease_lemmas import (
    iter_delay_lemmas,
    iter_succession_lemmas,
)
from oneleader.modelcheck.proof.invariants.relational.lease_timers import list_grants, list_timer_pairs
from oneleader.modelcheck.proof.invariants.relational.long_walks import sample_branching_walks, sample_long_walks
from oneleader.modelcheck.proof.invariants.relational.minimal_clauses import MinimalClauses
from oneleader.modelcheck.proof.invariants.relational.request_lemmas import iter_request_lemmas
from oneleader.modelcheck.proof.invariants.relational.round_lemmas import iter_round_lemmas, list_rounds
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.parallel import map_distributed
from oneleader.modelcheck.semantics import model as semantics
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import MessageQuantification, Property, PropertyKind, Protocol, Quantifier
from oneleader.spec.traversal import find_nodes

MAX_CLAUSES_PER_FRAME = 4
"""The maximum number of clauses of one frame that are offered to exclude one CTI."""
MAX_LITERALS = 4
MAX_GENERALIZED_CTIS = 300
"""The search gives up after generalizing this many CTIs."""
MIN_LARGEST_NUMBER = 4
"""A small world has the numbers up to the largest that was sampled, but at least up to this one if `Effort` allows."""


@immutable
class Effort:
    """The sizes of the search's inputs, and the kinds of candidates that it needs.

    Attributes:
        steps_by_size: The number of random steps to sample at each size.
        largest_number: The limit on the largest number of a small world.
        lemma_samples: The number of sampled states used to refute lemmas. The small worlds refute the rest.
        walk: Samples the states of a model in some number of steps.
        has_rounds: Whether the spec grants leases or confirms its leader in rounds. Frames then compare only related
            numbers, and clauses about messages are preferred to those about collected replies. There are also lemmas
            about a unique leader, and about a set of replies in each mode.
    """

    steps_by_size: Mapping[int, int]
    largest_number: int
    lemma_samples: int
    walk: Callable[[semantics.Model, int], Iterator[semantics.State]] = sample_long_walks
    has_rounds: bool = False


ELECTION_EFFORT = Effort({1: 20, 2: 200, 3: 1200, 4: 800, 5: 200}, 3, 12)
ROUND_EFFORT = Effort({1: 40, 2: 1000, 3: 6000, 4: 2000, 5: 500}, 3, 40, sample_branching_walks, has_rounds=True)
"""The effort for specs that grant leases or confirm a leader in rounds, whose interesting states come late."""
CONSENSUS_EFFORT = Effort({1: 50, 2: 500, 3: 2500, 4: 3000, 5: 1000}, 9, 30)
"""The effort for specs with Paxos-like acceptors, whose invariants relate several ballots."""


class FrameClauses(ClauseSource):
    """The clauses of a spec's frames, and its lemmas. Creating it samples states.

    Args:
        settings: The setting for each size. Its network must be a monotonic message set.
        singletons: The kinds that have exactly one process.
        has_history: Whether clauses may mention past leaders.
        run: The run that provides the workers.
        max_literals: The length of the longest clause.
        tolerates_loss: Omit lemmas that assert that a message is in flight, so that the rest hold on any network.

    Raises:
        UnprovableError: The spec has too many frames.
    """

    ranks = tuple(Rank)

    def __init__(
        self,
        settings: Mapping[int, Setting],
        singletons: frozenset[str],
        has_history: bool,
        run: RunContext = DEFAULT_RUN,
        max_literals: int = MAX_LITERALS,
        *,
        tolerates_loss: bool = False,
    ) -> None:
        protocol, self._effort = settings[FIRST_SIZE].protocol, ELECTION_EFFORT
        self._protocol, self._max_literals = protocol, max_literals
        if lemmas.has_paxos_acceptors(protocol):
            self._effort, self.sizes = CONSENSUS_EFFORT, (*self.sizes, LARGER_SIZE)
        elif list_timer_pairs(protocol) or list_rounds(protocol):
            self._effort = ROUND_EFFORT
        if list_electorates(protocol):  # The majorities of different electorates differ only at even sizes.
            self.sizes = (FIRST_SIZE, SINGLE_PROCESS, 2, LARGER_SIZE)
        self.templates = frames = [
            frame
            for frame in build_frames(protocol, has_rounds=self._effort.has_rounds)
            if has_history or all(fact.form is not Form.LED for fact in frame.facts)
        ]
        prefers_messages = self._effort.has_rounds and not tolerates_loss
        self._indirect = {frame for frame in frames if prefers_messages and _relates_collected(frame)}
        # If contenders time a lease themselves, even the simplest clauses rest on those about two unrelated processes.
        is_watched = any(not list_grants(protocol, pair.first) for pair in list_timer_pairs(protocol))
        # The same goes for sessions, whose order decides who leads.
        has_sessions = any(fact.is_session for frame in frames for fact in frame.facts)
        self._unjoined = Rank.LONG if is_watched or has_sessions else Rank.FAR
        if is_watched and list_collected_messages(protocol) and LARGER_SIZE not in self.sizes:
            # With three processes, a quorum without the old leader is everyone else, which allows false shortcuts.
            self.sizes = (*self.sizes, LARGER_SIZE)
        self._samples = _sample_states(settings, self._effort, run)
        samples = [item for group in self._samples.values() for item in group if _fits_in_tables(item)]
        self.violated = find_violated(protocol.properties, samples) if protocol.timed else None
        tables = build_tables(protocol, samples)
        generated = _generate_lemmas(protocol, samples, tables, self._effort)
        generated += iter_delay_lemmas(protocol, settings[FIRST_SIZE].faults)
        self.lemmas = [item for item in generated if has_history or not mentions_past_leaders(item.expression)]
        self.lemmas = [item for item in self.lemmas if not (tolerates_loss and _needs_message(item))]
        self.sample_count = len(samples)
        self._weights: dict[Clause, tuple[Rank, int, int, int]] = {}
        self._lowest_ranks = {frame: self._weigh_clause(Clause(frame, (0,)))[0] for frame in frames}
        self._minimal = {frame: MinimalClauses(frame) for frame in frames}
        for tracker in self._minimal.values():
            run.check()
            tracker.learn(tables)
        self._known = {frame: KnownRows() for frame in frames}
        self._pending = [tables]
        """The states that `_known` lacks. Most searches never need it."""
        self._generalized_count = 0

    def list_numbers(self, size: int) -> range:
        sampled = max((number for sample in self._samples[size] for number in sample.numbers), default=0)
        return range(min(max(sampled, MIN_LARGEST_NUMBER), self._effort.largest_number) + 1)

    def weigh(self, part: InvariantPart) -> tuple[Rank, int, int, int]:
        """Return the rank, then the counts of literals, of facts other than processes, and of values."""
        if isinstance(part, lemmas.Lemma):
            return Rank.ORIGIN if part.has_origin else Rank.NEAR, 2, 3, 0
        if not isinstance(part, Clause):
            return Rank.PROPERTY, 0, 0, 0
        if (weight := self._weights.get(part)) is None:
            weight = self._weights[part] = self._weigh_clause(part)
        return weight

    def _weigh_clause(self, part: Clause) -> tuple[Rank, int, int, int]:
        length = len(part.literals)
        facts = part.frame.facts
        if part.is_generalized:
            rank = Rank.GENERALIZED
        elif part.frame in self._indirect:
            rank = Rank.FAR
        elif len(facts) == 1:
            rank = Rank.NEAR if length < 3 else Rank.JOINED
        else:
            rank = self._unjoined if part.frame.joined is None else (Rank.NEAR, Rank.JOINED, Rank.LONG)[length - 1]
        return rank, length, sum(fact.form is not Form.PROCESS for fact in facts), len(part.spoken)

    def prepare(self, state: State) -> None:
        state.encode_tables()

    def encode(self, clause: Clause, state: State) -> int:
        return state.literal(clause.expression)

    def find_excluding_clauses(self, state: State, model: Truths, rank: Rank) -> list[Clause]:
        tables = state.tables(model)
        clauses = [
            clause
            for frame, tracker in self._minimal.items()
            if self._lowest_ranks[frame] <= rank
            for clause in tracker.find_excluding_clauses(tables, MAX_CLAUSES_PER_FRAME)
            if self.weigh(clause)[0] <= rank
        ]
        if clauses or rank is not Rank.GENERALIZED or self._generalized_count == MAX_GENERALIZED_CTIS:
            return clauses
        self._generalized_count += 1
        return list(dict.fromkeys(self._iter_generalized_clauses(tables)))

    def _iter_generalized_clauses(self, tables: Tables) -> Iterator[Clause]:
        """Yield a shortest clause for each choice of facts in a state that some clause excludes."""
        for frame, known in self._update_known().items():
            for false in pack_rows(frame.false_in(tables)) if known.rows else ():
                choices = known.list_choices(0, -1, false)
                masks = (mask for size in range(self._max_literals) for mask in iter_hitting_sets(choices, size + 1))
                yield from (Clause(frame, tuple(iter_bits(mask)), is_generalized=True) for mask in islice(masks, 1))

    def _update_known(self) -> dict[Frame, KnownRows]:
        for (frame, known), tables in product(self._known.items(), self._pending):
            known.add(pack_rows(~frame.false_in(tables)))
        self._pending = []
        return self._known

    def learn(self, state: State, model: Truths, *, is_deep: bool) -> None:
        self._learn_tables(state.tables(model), is_deep=is_deep)

    def add_sample(self, sample: Sample) -> None:
        if _fits_in_tables(sample):
            self._learn_tables(build_tables(self._protocol, [sample]), is_deep=True)

    def _learn_tables(self, tables: Tables, *, is_deep: bool) -> None:
        for tracker in self._minimal.values():
            tracker.learn(tables)
        if is_deep:
            self._pending.append(tables)

    def holds(self, clause: Clause) -> bool:
        if clause.is_generalized:
            return self._update_known()[clause.frame].holds(clause.literals)
        return self._minimal[clause.frame].holds(clause)

    def save(self) -> object:
        learned = [tracker.learned for tracker in self._minimal.values()]
        return self._generalized_count, learned, [known.rows for known in self._update_known().values()]

    def restore(self, saved: tuple[int, list[bytes], list[frozenset[int]]]) -> None:
        self._generalized_count, learned, rows = saved
        for frame, frame_learned, frame_rows in zip(self._minimal, learned, rows, strict=True):
            self._minimal[frame].restore_learned(frame_learned)
            self._known[frame].add(frame_rows)


def is_relational(protocol: Protocol) -> bool:
    """Return whether the search is meant for a protocol: an election that counts votes, or one that resembles Paxos."""
    counts_votes = bool(list_collected_messages(protocol) or lemmas.find_quorum_sets(protocol))
    return (protocol.leader is not None and counts_votes) or lemmas.has_paxos_acceptors(protocol)


def _relates_collected(frame: Frame) -> bool:
    """Return whether a frame relates a collected process to a fact other than a process.

    Such a clause usually follows from one about the message that the process has sent.
    """
    members = (fact for fact in frame.facts if fact.form is Form.MEMBER and not fact.is_current_grant)
    is_collected = any(not is_ghost(fact.declared_name) and not fact.is_session for fact in members)
    return is_collected and len(frame.facts) > 1 and all(fact.form is not Form.PROCESS for fact in frame.facts)


def find_violated(properties: Iterable[Property], samples: Sequence[Sample]) -> str | None:
    """Return the name of the first safety property that is false in a sample."""
    for claim in (claim for claim in properties if claim.kind is PropertyKind.SAFETY):
        condition = quantify_over_self(claim.expression, claim.about)
        if not all(evaluate(condition, sample.scope) for sample in samples):
            return claim.name
    return None


def _needs_message(lemma: lemmas.Lemma) -> bool:
    return any(item.quantifier is Quantifier.EXISTS for item in find_nodes(lemma.expression, MessageQuantification))


def _fits_in_tables(sample: Sample) -> bool:
    return all(abs(number) < TABLE_NUMBER_LIMIT for number in sample.numbers)


def _sample_states(settings: Mapping[int, Setting], effort: Effort, run: RunContext) -> dict[int, list[Sample]]:
    steps_by_size = effort.steps_by_size
    models = {size: sample_initial_models(setting) for size, setting in settings.items()}

    def walk_size(size: int) -> list[list[semantics.State]]:
        return [list(effort.walk(model, steps_by_size[size] // len(models[size]) + 1)) for model in models[size]]

    sizes = sorted(settings, key=lambda size: -steps_by_size[size])
    return {
        size: [make_sample(model, state) for model, walk in zip(models[size], states, strict=True) for state in walk]
        for size, states in zip(sizes, map_distributed(walk_size, sizes, run, ("long walks", settings)), strict=True)
    }


def _generate_lemmas(
    protocol: Protocol, samples: Sequence[Sample], tables: Tables, effort: Effort
) -> list[lemmas.Lemma]:
    """Return the candidate lemmas that hold in the samples."""
    busy = sorted(
        (sample for sample in samples if any(sample.sent.values())), key=lambda item: -sum(map(len, item.sent.values()))
    )
    checked = busy[: len(busy) // 2 : len(busy) // (2 * effort.lemma_samples) + 1]
    if lemmas.has_paxos_acceptors(protocol):
        unchecked, mined = _generate_consensus_lemmas(protocol, build_tables(protocol, busy))
    else:
        inclusions = list(find_inclusions(protocol, tables, keeps_modes=effort.has_rounds))
        unchecked = [*(iter_backer_lemmas if list_timer_pairs(protocol) else iter_round_lemmas)(protocol)]
        unchecked += [
            *iter_succession_lemmas(protocol),
            *iter_deadline_lemmas(protocol),
            *iter_quorum_lemmas(protocol, inclusions),
            *iter_request_lemmas(protocol),
            *iter_constant_lemmas(protocol),
        ]
        if effort.has_rounds:
            unchecked = [*iter_unique_leader_lemmas(protocol), *unchecked]
        mined = [inclusion.lemma for inclusion in inclusions]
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
