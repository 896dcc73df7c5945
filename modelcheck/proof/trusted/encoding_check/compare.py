"""Compare all formulas of one setting with the reference semantics. The states are the same in every run."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cache
from itertools import islice
from random import Random

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import Order
from oneleader.modelcheck.proof.trusted.encoding_check import claims, counting, random_states
from oneleader.modelcheck.proof.trusted.encoding_check.guided_states import GuidedState, iter_guided_states
from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import Interpretation
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import Selection, list_packets, perturb
from oneleader.modelcheck.proof.trusted.encoding_check.scripts import Scripts
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip
from oneleader.modelcheck.proof.trusted.encoding_check.sorted_steps import SortedSteps
from oneleader.modelcheck.proof.trusted.encoding_check.steps import compare_initial_state, compare_steps
from oneleader.modelcheck.semantics.initial_states import (
    Beginning,
    find_violated_assumption,
    iter_candidates,
    read_given_values,
)
from oneleader.modelcheck.semantics.model import Model, State, StepKind
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.analysis.founders import find_founder_variables

WALK_SIZES = (2, 3)
QUORUM_SIZES = (1, 2, 3, 4, 5, 6, 7, 8)
"""The sizes at which the formulas for any number of processes are compared on random walks, and on quorums alone."""
FALLBACK_SIZES = range(1, 15)
"""The sizes for a walk if the assumptions exclude the usual ones. More processes have too many sets to enumerate."""
WALK_LENGTH = 12
RANDOM_STATES = 5
TICK_STATES = 20
"""The number of random states for each kind of step, and for a tick, whose guard is the hardest to satisfy."""
ASSIGNMENTS = 4
MAX_CANDIDATES = 200
"""The number of assignments of the constants for each size, and the most that are tried to find them."""


def compare_with_reference(setting: Setting, repeats: int) -> set[Skip]:
    """Compare a setting whose obligations about quorums are proved, with `repeats` states for each condition.

    Return the subjects for which a state took too long.

    Raises:
        SourceMismatchError: A formula means something else.
        UnprovableError: The encoder does not support the spec.
    """
    comparison = _Comparison(setting, repeats)
    for sizes in _fill_sizes(setting, QUORUM_SIZES):  # A wrong quorum should be reported at its definition.
        comparison.compare_quorums(sizes)
    for guided in iter_guided_states(setting, repeats, comparison.rng):
        with comparison.allow_skip(
            guided.sizes, Skip.STEPS if isinstance(guided.target, Selection) else Skip.PROPERTIES
        ):
            comparison.compare_guided_state(guided)
    for sizes in comparison.list_walk_sizes():
        comparison.compare_random_states(sizes)
    return comparison.skips


def compare_sorted_steps(setting: Setting, order: Order) -> set[Skip]:
    """Compare the sorted steps of a setting on a state for each outcome of each condition. Raises like the above."""
    comparison = _Comparison(setting, 1)
    comparison.compare_sorted_steps(order)
    return comparison.skips


def _fill_sizes(setting: Setting, counts: tuple[int, ...]) -> list[tuple[int, ...]]:
    """Give each process type that has no fixed size each of the counts, and different types different ones."""
    rows = (
        tuple(size or counts[(start + kind) % len(counts)] for kind, size in enumerate(setting.sizes))
        for start in range(len(counts))
    )
    return list(dict.fromkeys(rows))


class _Comparison:
    def __init__(self, setting: Setting, repeats: int) -> None:
        self.rng = Random(str((setting.sizes, setting.quantified)))
        self._setting, self._repeats = setting, repeats
        self.skips = set[Skip]()
        self._scripts = Scripts(setting)
        self._counting_queries = list(counting.iter_counting_queries(setting))
        declared = {claim.name for claim in setting.protocol.properties}
        self._built_in = [name for name in self._scripts.claims if name not in declared]
        self._get_cluster = cache(self._make_cluster)
        self._get_assignments = cache(self._find_assignments)
        # For any number of processes, the encoding of such a quorum relies on what the assumptions imply about it.
        self._needs_assumptions = setting.any_number and setting.constant_quorum is not None

    @contextmanager
    def allow_skip(self, sizes: tuple[int, ...], subject: Skip) -> Iterator[None]:
        """Record a state that takes too long. Ignore a formula that cannot be printed, because it is in no proof."""
        with suppress(UnprovableError), self._get_cluster(sizes).allow_skip(subject):
            yield

    def _make_cluster(self, sizes: tuple[int, ...]) -> Interpretation:
        cluster = Interpretation(self._setting, sizes, self.rng)
        cluster.skips = self.skips
        cluster.define(self._scripts.preamble)
        return cluster

    def _find_assignments(self, sizes: tuple[int, ...]) -> list[Beginning]:
        protocol = self._setting.protocol
        if not self._get_cluster(sizes).model.given:
            return [()] if self._is_allowed(sizes, ()) else []
        candidates = islice(iter_candidates(protocol, sizes), MAX_CANDIDATES)
        return list(islice((given for given in candidates if self._is_allowed(sizes, given)), ASSIGNMENTS))

    def _is_allowed(self, sizes: tuple[int, ...], given: Beginning) -> bool:
        return not self._needs_assumptions or find_violated_assumption(self._setting.protocol, sizes, given) is None

    def list_walk_sizes(self) -> list[tuple[int, ...]]:
        """Return the usual sizes, and the smallest that the assumptions allow if they exclude all of those."""
        usual = _fill_sizes(self._setting, WALK_SIZES)
        others = (sizes for count in FALLBACK_SIZES for sizes in _fill_sizes(self._setting, (count,)))
        return list(dict.fromkeys((*usual, *islice(filter(self._get_assignments, (*usual, *others)), 1))))

    def _iter_models(self, cluster: Interpretation) -> Iterator[Model]:
        """Yield the cluster's model with several choices of the constants and the founders."""
        assignments = self._get_assignments(cluster.model.sizes)
        has_founders = bool(find_founder_variables(self._setting.protocol))
        for given in (assignments * ASSIGNMENTS)[:ASSIGNMENTS] if has_founders else assignments:
            yield random_states.draw_founders(replace(cluster.model, given=given), self.rng)

    def _repair(self, model: Model, state: State) -> State | None:
        """Return a similar state that the formulas can represent, if there is one."""
        if not self._is_allowed(model.sizes, read_given_values(model, state)):
            if not (assignments := self._get_assignments(model.sizes)):
                return None
            state = random_states.with_constants(model, state, self.rng.choice(assignments))
        if not self._setting.crashes:
            groups = (tuple([process._replace(up=True) for process in group]) for group in state.processes)
            state = state._replace(processes=tuple(groups))
        state = state._replace(spent=state.spent or (0,) * len(model.bounded_faults))
        state = random_states.record_leaders(model, random_states.with_packets(model, state, list_packets(state)))
        return state if all(token >= 0 for _, token in state.led) else None

    def compare_quorums(self, sizes: tuple[int, ...]) -> None:
        """Compare the definitions about sets and the axioms, which depend on the size more than other formulas do."""
        cluster, scripts = self._get_cluster(sizes), self._scripts
        reads_constants = find_constant_quorum(self._setting.protocol) is not None
        for given in self._get_assignments(sizes)[: None if reads_constants else 1]:
            state = perturb(cluster.model, random_states.make_blank_state(cluster.model), self.rng, share=1)
            state = random_states.with_constants(cluster.model, state, given)
            with self.allow_skip(sizes, Skip.QUORUMS):
                claims.compare_set_tests(scripts, cluster, self._repair(cluster.model, state) or state, self._repeats)
            with self.allow_skip(sizes, Skip.AXIOMS):
                claims.compare_axioms(scripts, cluster, state)
            for query in self._counting_queries:
                counting.compare_counts(query, cluster, state)

    def compare_guided_state(self, guided: GuidedState) -> None:
        target, scripts = guided.target, self._scripts
        if isinstance(target, str) and target not in scripts.claims:
            return
        cluster = self._get_cluster(guided.sizes)
        model = cluster.model
        if (state := self._repair(model, guided.state)) is None:
            return
        if isinstance(target, Selection):
            compare_steps(scripts, cluster, state, target, with_goals=self._repeats > 1)
        elif target is None:
            claims.compare_claims(
                scripts, cluster, self._built_in, random_states.extend_history(model, state, self.rng)
            )
            claims.compare_set_tests(scripts, cluster, state, 1)
        else:
            after = random_states.with_constants(model, guided.after or state, read_given_values(model, state))
            claims.compare_claims(scripts, cluster, [target], state, self._repair(model, after))

    def compare_sorted_steps(self, order: Order) -> None:
        steps = SortedSteps(self._scripts, order)
        for guided in iter_guided_states(self._setting, self._repeats, self.rng):
            cluster = self._get_cluster(guided.sizes)
            if not isinstance(guided.target, Selection):
                continue
            variants = steps.iter_variants(cluster.model, guided.state, guided.target)
            for state in filter(None, (self._repair(cluster.model, variant) for variant in variants)):
                with self.allow_skip(guided.sizes, Skip.STEPS):
                    steps.compare(cluster, state, guided.target)

    def compare_random_states(self, sizes: tuple[int, ...]) -> None:
        """Compare the initial states, and then each kind of step under faults, near the states of a random run."""
        cluster, scripts, rng = self._get_cluster(sizes), self._scripts, self.rng
        model, models = cluster.model, list(self._iter_models(cluster))
        for initial in models:
            with self.allow_skip(sizes, Skip.INITIAL):
                compare_initial_state(scripts, cluster, initial)
        run = random_states.walk(models[-1] if models else model, rng, WALK_LENGTH)
        run = run or [random_states.make_blank_state(model)]
        everyone = [name for names in model.names for name in names]
        encoded = list(dict.fromkeys(unit.step for unit in scripts.units))
        # The last group finds a kind of step that the encoder has left out.
        for kinds in (*([kind] for kind in encoded), [kind for kind in StepKind if kind not in encoded]):
            for count in range(self._repeats * (TICK_STATES if kinds == [StepKind.TICK] else RANDOM_STATES)):
                state = self._repair(model, perturb(model, rng.choice(run), rng, rng.choice((0.1, 0.5))))
                if state is None:
                    continue
                actors = [rng.choice(names) for names in model.names]
                actors = actors if random_states.MESSAGE_STEPS.isdisjoint(kinds) else everyone
                with self.allow_skip(sizes, Skip.STEPS):
                    selection = random_states.draw_selection(model, kinds, actors, rng)
                    compare_steps(scripts, cluster, state, selection, with_goals=self._repeats > 1)
                if count < self._repeats:
                    with self.allow_skip(sizes, Skip.PROPERTIES):
                        claims.compare_well_formedness(scripts, cluster, state)
                        claims.compare_claims(scripts, cluster, scripts.claims, state)
