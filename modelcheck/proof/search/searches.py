"""Choose the sources of clauses for a spec and their order, and run the invariant search on each.

Frames need a monotonic message set. They come first for elections that count votes, for Paxos and for leases. Templates
also handle networks that preserve order or never duplicate, so they come first for rings and locks. Their longer
clauses are the last resort, except for leases: templates do not compare clocks, so these searches would be futile.
"""

import math
from collections.abc import Generator, Iterator
from contextlib import suppress
from dataclasses import replace
from enum import Enum, auto
from functools import lru_cache, partial

from oneleader.modelcheck.base.budgets import (
    FALLBACK_PATIENCE_SECONDS,
    LONG_CLAUSE_PATIENCE_SECONDS,
    LONG_CLAUSE_SEARCH_SECONDS,
)
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.proof.invariants.common.any_quorums import abstract_quorums
from oneleader.modelcheck.proof.invariants.common.atom import make_sample
from oneleader.modelcheck.proof.invariants.common.backward_search import StalledError
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE, LARGER_SIZE
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import (
    FoundClauses,
    ProposedInvariant,
    count_learned,
    keep_well_typed,
    merge_clauses,
    phrase_invariant,
)
from oneleader.modelcheck.proof.invariants.common.pair_tokens import reduce_pair_token
from oneleader.modelcheck.proof.invariants.common.queries import Goal, ProofGoal
from oneleader.modelcheck.proof.invariants.common.sampled_states import sample_initial_models, sample_reachable_states
from oneleader.modelcheck.proof.invariants.common.search import (
    SAMPLED_SIZES,
    Invariant,
    InvariantSearch,
    PausedError,
    SourceFactory,
)
from oneleader.modelcheck.proof.invariants.common.small_world import SmallWorld
from oneleader.modelcheck.proof.invariants.relational.frame_clauses import (
    FrameClauses,
    find_violated,
    is_relational,
)
from oneleader.modelcheck.proof.invariants.relational.lease_backers import add_backers
from oneleader.modelcheck.proof.invariants.relational.lease_timers import list_timer_pairs
from oneleader.modelcheck.proof.invariants.templates.template_clauses import TemplateClauses
from oneleader.modelcheck.proof.search.attempts import Attempts, list_open_goals, list_restricted_groups, make_setting
from oneleader.modelcheck.proof.trusted.clauses import append_clauses
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import list_state_goals, list_step_goals
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK, holds_on_any_network, with_weakest_network
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.rewrites.majorities import declare_majorities
from oneleader.modelcheck.proof.trusted.scope import Assumptions, find_singleton_kinds
from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Arithmetic, Constant, Protocol
from oneleader.spec.traversal import walk_nodes

PREFERRED_TIME_SHARE, FALLBACK_TIME_SHARE = 0.8, 0.5
"""The fraction of the remaining time that a search gets, if it is the most promising one and if it is not."""
HASTY_SAMPLES = 2000
"""The number of states in which to look for a violation if promises expire early."""
MAX_REPAIRS = 4
"""The most times that an invariant is repaired after it has failed at a larger size."""


class SearchKind(Enum):
    """The clauses from which a search builds an invariant."""

    SHORT_TEMPLATES = auto()
    LONG_TEMPLATES = auto()
    """Templates with more literals and more variables."""
    FRAMES = auto()
    """Clauses that relate messages to the state of the nodes, and lemmas about quorums and timers."""


@immutable
class Search:
    """One run of the invariant search.

    Attributes:
        kind: The source of its clauses.
        assumptions: The assumptions under which the invariant is proved.
        description: The words that follow "an invariant" in messages about this search, with a leading space.
        is_for_any_network: Whether to search on the weakest network, without clauses that assert that a message is in
            flight. Such an invariant holds on the assumed network too, and is easier to find.
        time_share: The fraction of the remaining time that the search may use.
        patience: The CPU seconds after which it stops if it makes no progress.
    """

    kind: SearchKind
    assumptions: Assumptions
    description: str = ""
    is_for_any_network: bool = False
    time_share: float = 1.0
    patience: float = math.inf

    @property
    def is_slow(self) -> bool:
        """Whether it is worth looking for a counterexample with more processes first."""
        return self.kind is SearchKind.LONG_TEMPLATES

    def attempt(self, attempts: Attempts, run: RunContext) -> Proof | Reason:
        """Return a proof that no other invariant could improve on. Any other proof is recorded in `attempts`.

        If the search has to pause, the next call continues it under the limits of the first.
        """
        steps, attempts.paused = attempts.paused or self._propose_invariants(attempts, run), None
        try:
            for _ in steps:
                attempts.paused = steps
                return Reason.INCONCLUSIVE
        except UnprovableError as error:
            attempts.report_limit(f"the search for an invariant{self.description} does not support {error.reason}", run)
        return attempts.best if attempts.best is not None and attempts.is_finished else Reason.INCONCLUSIVE

    def _choose_source(self) -> SourceFactory:
        if self.kind is SearchKind.FRAMES:
            return partial(FrameClauses, tolerates_loss=self.is_for_any_network)
        has_long_clauses = self.kind is SearchKind.LONG_TEMPLATES
        return partial(TemplateClauses, has_long_clauses=has_long_clauses, tolerates_loss=self.is_for_any_network)

    def _propose_invariants(self, attempts: Attempts, run: RunContext) -> Iterator[None]:
        """Propose invariants to `attempts`, and repair those that fail at larger sizes. Yield in order to pause.

        Raises:
            UnprovableError: The search does not support the spec.
            OutOfTimeError: The search has used up its time.
        """
        known = () if attempts.theorem is None else attempts.theorem.declarations
        protocol = _drop_delay(declare_majorities(append_clauses(attempts.protocol, known)))
        without = self.assumptions.without
        if self.kind is not SearchKind.FRAMES and _relies_on_lease(protocol, attempts.assumptions):
            return
        # Proving what the search has found may take the rest of the time.
        search_run = run.take_share(self.time_share).within_cpu(
            LONG_CLAUSE_SEARCH_SECONDS if self.is_slow else math.inf
        )
        settings = make_search_settings(protocol, self.assumptions)
        settings = with_weakest_network(settings) if self.is_for_any_network else settings
        if self.kind is SearchKind.FRAMES:
            # The messages have no age, but the `delay` still limits some timers of their senders.
            recorded = replace(add_backers(settings[FIRST_SIZE].protocol), timing=attempts.protocol.timing)
            settings = {size: replace(item, protocol=recorded) for size, item in settings.items()}
        if attempts.theorem is not None:
            settings = {size: _omit_unique_leader(item) for size, item in settings.items()}
        singletons = find_singleton_kinds(protocol)
        search = InvariantSearch(self.description, self._choose_source(), settings, singletons, search_run)

        def read_clauses() -> FoundClauses:
            phrased = phrase_invariant(protocol, search.list_inductive_parts(), without)
            return FoundClauses((*known, *phrased.declarations), self.assumptions.network)

        attempts.options.observer.on_search(read_clauses)
        is_plain = replace(self, patience=math.inf) == Search(SearchKind.SHORT_TEMPLATES, attempts.assumptions)
        try:
            invariant = yield from _find_in_turns(search, self.patience, attempts)
        except StalledError:
            if is_plain:
                attempts.has_stalled = True
                attempts.explain_failure = partial(_propose_known_clauses, attempts, read_clauses())
            return
        if invariant is None and attempts.blamed is None:
            attempts.blamed = search.unproved or search.violated
        if invariant is None and search.violated is not None:
            limit = "the search compares timers only on a network that may delay, duplicate and reorder messages"
            attempts.report_limit(f"{limit}, and {search.violated} does not hold there", run)
        if invariant is None and is_plain:
            attempts.explain_failure = lambda: replace(
                phrase_invariant(protocol, search.find_partial_invariant(), without), needs=None
            )
        repairs: set[tuple[int, frozenset[ProofGoal]]] = set()
        with suppress(SpecError):  # The language cannot express every clause about the parts of a record.
            while invariant is not None:
                proposed = phrase_invariant(protocol, invariant, without)
                repair = _choose_repair(attempts.prove(proposed, self.assumptions, run), invariant)
                if repair is None or repair in repairs or len(repairs) == MAX_REPAIRS:
                    return
                repairs.add(repair)
                if attempts.should_pause():
                    yield
                invariant = search.repair_invariant(invariant, *repair)


def _find_in_turns(
    search: InvariantSearch, patience: float, attempts: Attempts
) -> Generator[None, None, Invariant | None]:
    while True:
        with suppress(PausedError):
            return search.find_invariant(patience, attempts.should_pause)
        yield


def _propose_known_clauses(attempts: Attempts, found: FoundClauses) -> ProposedInvariant:
    """Return the inductive clauses together with the properties, so that the proof shows which step they fail on."""
    reduced = attempts.reduced
    proved = reduced.inferred if reduced is not None and reduced.network == found.network else ()
    proved = () if count_learned(proved) else proved  # Without their hints, learned clauses are too slow to prove.
    clauses = () if attempts.theorem else merge_clauses(attempts.protocol, (*proved, *found.declarations))
    clauses = keep_well_typed(attempts.protocol, clauses)
    goals = list_state_goals(make_setting(attempts.protocol, FIRST_SIZE, attempts.assumptions))
    names = (goal.name for goal in goals if goal.name != MINORITY_CANNOT_ELECT)
    return ProposedInvariant(clauses, (*(clause.name for clause in clauses), *names))


def has_variable_arithmetic(attempts: Attempts) -> bool:
    """Return whether the spec computes with two variables, which the searches support only for small ranges."""
    operations = (node for node in walk_nodes(attempts.protocol) if isinstance(node, Arithmetic))
    return any(not isinstance(node.left, Constant) and not isinstance(node.right, Constant) for node in operations)


def check_searchable(attempts: Attempts, run: RunContext) -> Reason:
    """Encode the steps as every search would after its sampling, and record if that is impossible."""
    protocol = _drop_delay(declare_majorities(attempts.protocol))
    setting = make_setting(protocol, FIRST_SIZE, attempts.assumptions)
    setting = replace(setting, protocol=reduce_pair_token(setting.protocol) or setting.protocol)
    try:
        SmallWorld(abstract_quorums(setting, find_singleton_kinds(protocol)), range(2), run)
    except UnprovableError as error:
        attempts.is_searchable = False
        attempts.report_limit(f"the search for an invariant does not support {error.reason}", run)
    return Reason.INCONCLUSIVE


def plan_searches(protocol: Protocol, assumptions: Assumptions) -> list[Search]:
    """Return the searches that apply to a spec, most promising first.

    The examples are built-in specs, or else in `tests/modelcheck/proof/idioms/shapes`.
    """
    may_weaken = holds_on_any_network(protocol, assumptions)
    short, longer = _plan_templates(assumptions, may_weaken=may_weaken)
    frames = _plan_frames(assumptions, may_weaken=may_weaken)
    preferred_frames = replace(frames, time_share=PREFERRED_TIME_SHARE)
    # Templates do not support a limit on the delay of messages, which `kubernetes_lease` has.
    if protocol.timing is not None and protocol.timing.delay is not None:
        return [frames]
    # Only frames compare the timers of a lease, as in `paxos_lease`. They search on the weakest network, so a lease
    # that assumes a better one, as `ack_counter` does, also gets the short templates.
    if has_lease(protocol, assumptions):
        return [frames] if assumptions.network.is_growing_set else [preferred_frames, *short]
    # A spec such as `lock_service` must be proved on its own network, for example because a property mentions messages.
    # Frames are then worth trying only for their clauses about clocks.
    if frames.is_for_any_network and not protocol.timed:
        return [*short, *longer]
    # In `sql_lease`, a later group of properties excludes a timing fault. It inherits the network of this proof, and
    # needs that of the frames to compare clocks.
    has_timed_groups = protocol.timed and may_weaken and bool(list_restricted_groups(protocol, assumptions))
    # Frames are made for elections that count votes, such as `raft`, and for `paxos`.
    if has_timed_groups or is_relational(declare_majorities(protocol)):
        patience = math.inf if protocol.timed else FALLBACK_PATIENCE_SECONDS
        return [preferred_frames, *(replace(search, patience=patience) for search in (*short, *longer))]
    # Short templates usually suffice for the other specs, such as `ring`.
    return [*short, replace(frames, time_share=FALLBACK_TIME_SHARE), *longer]


def _plan_templates(assumptions: Assumptions, *, may_weaken: bool) -> tuple[list[Search], list[Search]]:
    """Return the searches for short clauses, and those for longer clauses."""
    network = assumptions.network
    short = [Search(SearchKind.SHORT_TEMPLATES, assumptions)]
    # A spec such as `ring` assumes more of its network than it needs, and the search is easier on the weakest one.
    if not network.is_growing_set:
        short.insert(0, replace(short[0], description=" that holds on any network", is_for_any_network=True))
    longer = [
        replace(
            search,
            kind=SearchKind.LONG_TEMPLATES,
            description=f"{search.description} with longer clauses",
            patience=LONG_CLAUSE_PATIENCE_SECONDS,
        )
        for search in short
    ]
    # A spec on FIFO links may rely only on the absence of duplicates. Without the order, clauses get more literals.
    if may_weaken and not network.reordering and not network.duplication:
        unordered = replace(assumptions, network=replace(network, reordering=True))
        short.append(Search(SearchKind.SHORT_TEMPLATES, unordered, " on a network with reordering"))
    return short, longer


def _plan_frames(assumptions: Assumptions, *, may_weaken: bool) -> Search:
    """Return the search with frames, which always runs on the weakest network."""
    description = " that relates messages to the state of the nodes"
    if assumptions.network.is_growing_set or may_weaken:
        return Search(SearchKind.FRAMES, replace(assumptions, network=WEAKEST_NETWORK), description)
    # A proof for the weakest network does not cover a spec such as `lease`, which has a property about messages.
    return Search(SearchKind.FRAMES, assumptions, description, is_for_any_network=True)


def _omit_unique_leader(setting: Setting) -> Setting:
    names = {claim.name for claim in list_state_goals(setting)} | {claim.name for claim in list_step_goals(setting)}
    return replace(setting, goals=frozenset(names) - {ONE_LEADER_PER_TOKEN})


def _drop_delay(protocol: Protocol) -> Protocol:
    """Remove the age of messages. No clause can mention it, and what holds for any delay holds for a limit."""
    return protocol if protocol.timing is None else replace(protocol, timing=replace(protocol.timing, delay=None))


def has_lease(protocol: Protocol, assumptions: Assumptions) -> bool:
    """Return whether a spec has timers that clauses can compare."""
    return protocol.timed and bool(list_timer_pairs(make_setting(protocol, FIRST_SIZE, assumptions).protocol))


@lru_cache(maxsize=4)
def _relies_on_lease(protocol: Protocol, assumptions: Assumptions) -> bool:
    """Return whether random runs violate a property once a promise may expire early, so that only frames help."""
    setting = make_setting(protocol, FIRST_SIZE, assumptions)
    clocks, promises = setting.protocol.clocks, {pair.promise for pair in list_timer_pairs(setting.protocol)}
    if clocks is None or not promises:
        return False
    hasty = tuple(replace(clock, shortest=0) if clock in promises else clock for clock in clocks.timers)
    setting = replace(setting, protocol=replace(setting.protocol, clocks=replace(clocks, timers=hasty)))
    model = sample_initial_models(setting)[0]
    samples = [make_sample(model, state) for state in sample_reachable_states(model, HASTY_SAMPLES)]
    goals = (claim for claim in setting.protocol.properties if setting.is_goal(claim.name))
    return find_violated(goals, samples) is not None


def _choose_repair(proof: Proof, invariant: Invariant) -> tuple[int, frozenset[ProofGoal]] | None:
    """Return a size and the parts that fail at it, if the proof fails only above the size of the first small world."""
    failed = [size for size in proof.sizes if not size.proved and not size.refused]
    is_any_proved = any(size.size is None and size.proved for size in proof.sizes)
    if not failed or is_any_proved or any(size.size is not None and size.size <= FIRST_SIZE for size in failed):
        return None
    smallest = min(failed, key=lambda size: size.size or math.inf)
    names = list_open_goals((smallest,))
    parts = (part for name, part in zip(proof.clauses, invariant.parts, strict=False) if name in names)
    return min(smallest.size or LARGER_SIZE, SAMPLED_SIZES[-1]), frozenset((*parts, *map(Goal, names)))


def make_search_settings(protocol: Protocol, assumptions: Assumptions) -> dict[int, Setting]:
    """Build the settings for inference, skipping larger sizes that have too few values for the `given` constants."""
    settings = {size: make_setting(protocol, size, assumptions) for size in SAMPLED_SIZES}
    return {size: setting for size, setting in settings.items() if size <= FIRST_SIZE or setting.has_enough_values}
