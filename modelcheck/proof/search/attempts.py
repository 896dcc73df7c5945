"""Prove the invariants that the searches propose, and keep the best result."""

import math
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.cpu_budget import CpuBudget
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.common.clause_source import LARGER_SIZE
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import ProposedInvariant
from oneleader.modelcheck.proof.search.observer import Observer
from oneleader.modelcheck.proof.search.open_obligations import select_lemmas
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration, append_clauses
from oneleader.modelcheck.proof.trusted.encode.obligations import Uses
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.scope import (
    Assumptions,
    describe_sizes,
    expand_size,
    make_proof_setting,
    resolve_assumptions,
)
from oneleader.modelcheck.proof.trusted.solvers import z3_version
from oneleader.modelcheck.proof.trusted.solving.discharge import Needs, discharge
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProof, describe_disjoint_quorums
from oneleader.modelcheck.proof.trusted.statements import describe_claims_under
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, Network, Protocol

DEFAULT_SIZES = (3, 4, 5, None)
NOT_FINISHED = "not finished"
ONLY_FIXED_SIZES = "the invariant that was found covers only fixed sizes"
OVERTIME_SHARE = 0.1
TRIAL_SECONDS = 2.0
"""The time limit of each query in the first trial of an invariant that was inferred at small sizes. Most of these
queries hold and are proved quickly.
"""


@immutable
class ProofOptions:
    """The options of a proof.

    `search` enables invariant inference, for at most `search_seconds`. `seconds` is the time limit of each query.
    """

    sizes: tuple[int | None, ...] = DEFAULT_SIZES
    network: Network | None = None
    faults: tuple[Fault, ...] | None = None
    search: bool = True
    seconds: float = 10.0
    search_seconds: float = 600.0
    recovery_seconds: float = 600.0
    search_deadline: float = math.inf
    """The value of `time.monotonic()` at which all searches end. `start_clock` sets it."""
    reuses_invariant: bool = False
    """Whether to try the previous invariant on a spec whose counters have become sets."""
    observer: Observer = Observer()
    learns_clauses: bool = True
    """Whether the search for clauses about data and the search without templates may run."""
    proves_parts: bool = True
    """Whether the election is proved without the properties of its data too, which may succeed for more sizes."""
    has_searched_data: bool = False
    """Whether the search for clauses about data has already run, beside the search for a violation."""
    is_any_optional: bool = False
    """Whether a proof of the fixed `sizes` is a success, so that any number of processes gets only a short attempt."""
    optional_deadline: float = math.inf
    """The value of `time.monotonic()` at which the work ends that follows the proof of the required sizes."""
    recovery_cpu_seconds: float = math.inf
    search_cpu_seconds: float = math.inf
    """The CPU time for the searches, which takes the place of `search_seconds` if the user has no option for that."""
    search_budget: CpuBudget | None = None
    """What is left of that time. `start_budget` sets it."""
    inherited: tuple[ClauseDeclaration, ...] = ()
    """The clauses of a built-in spec that are tried together with the spec's own."""

    @staticmethod
    def within_cpu(seconds: float, sizes: tuple[int | None, ...] = DEFAULT_SIZES) -> ProofOptions:
        """Return options with no limit in wall time."""
        return ProofOptions(sizes, search_seconds=math.inf, recovery_seconds=math.inf, search_cpu_seconds=seconds)

    def with_optional_work(self, *, are_sizes_given: bool, has_recovery_limit: bool) -> ProofOptions:
        """Return options that spend little time on what the user has not asked for."""
        is_any_optional = not are_sizes_given and None in self.sizes and any(self.sizes)
        is_patient = has_recovery_limit or (None in self.sizes and not is_any_optional)
        seconds = math.inf if is_patient else budgets.OPTIONAL_RECOVERY_SECONDS
        return replace(self, is_any_optional=is_any_optional, recovery_cpu_seconds=seconds)

    def limit_recovery(self, allowance: CpuBudget) -> ProofOptions:
        """Return options whose optional recovery proofs get no more than what the earlier work has left."""
        seconds = min(self.recovery_cpu_seconds, max(allowance.seconds_left, budgets.MIN_RECOVERY_SECONDS))
        return self if self.recovery_cpu_seconds == math.inf else replace(self, recovery_cpu_seconds=seconds)

    @property
    def required_sizes(self) -> tuple[int | None, ...]:
        return tuple(size for size in self.sizes if size or not self.is_any_optional)

    @property
    def requires_any(self) -> bool:
        return None in self.required_sizes

    def is_met_by(self, proof: Proof) -> bool:
        """Return whether a proof covers all sizes that are required."""
        return replace(proof, is_any_optional=self.is_any_optional).is_sufficient

    def start_budget(self, share: float = 1.0) -> ProofOptions:
        """Return options whose searches may use a fraction of the remaining CPU time from now on."""
        left = self.cpu_seconds_left
        return self if left == math.inf else replace(self, search_budget=CpuBudget(share * left))

    @property
    def cpu_seconds_left(self) -> float:
        return self.search_cpu_seconds if self.search_budget is None else self.search_budget.seconds_left

    def limit_search(self, run: RunContext) -> RunContext:
        """Return a context that stops when the searches have to end."""
        return run.until(self.search_deadline).within_cpu(self.cpu_seconds_left)

    def start_clock(self) -> ProofOptions:
        """Return options whose searches end `search_seconds` from now, unless they already have an earlier end."""
        return replace(self, search_deadline=min(self.search_deadline, time.monotonic() + self.search_seconds))

    @property
    def overtime_seconds(self) -> float:
        """The time after `search_deadline` in which a failed proof may still be explained."""
        return OVERTIME_SHARE * self.search_seconds


@dataclass
class Attempts:
    """The attempts to prove one group of properties under `assumptions`.

    Attributes:
        known: The names of the clauses that were sufficient for the properties stated under all faults.
        own: The proof from the spec's own clauses, if they have been tried.
        best: The latest of the proofs that cover the most sizes.
        unfinished: The best intermediate result, which is reported if the time runs out during a proof.
        explain_failure: Returns an invariant that does not imply all properties. It is called if no search succeeds.
        limits: A description of each limit that kept a search from considering the whole spec.
        is_searchable: False if the spec has a construct that no search supports.
        theorem: The clauses with which `one_leader_per_token` follows from the theorem about membership change.
            They are added to every invariant.
        reduced: A proof of only some properties, such as the one from that theorem alone.
        blamed: The property on which the first search has failed.
        has_stalled: Whether the short templates have stopped making progress, so that longer ones would too.
        should_pause: Returns whether the turn of the running search is over.
        paused: The rest of the search that has paused.
    """

    protocol: Protocol
    options: ProofOptions
    assumptions: Assumptions
    known: tuple[str, ...] = ()
    own: Proof | None = None
    best: Proof | None = None
    unfinished: Proof | None = None
    explain_failure: Callable[[], ProposedInvariant] | None = None
    limits: list[str] = field(default_factory=list)
    is_searchable: bool = True
    theorem: ProposedInvariant | None = None
    reduced: Proof | None = None
    blamed: str | None = None
    has_stalled: bool = False
    should_pause: Callable[[], bool] = lambda: False
    paused: Iterator[None] | None = None

    @property
    def is_finished(self) -> bool:
        """Whether no other invariant could do better."""
        return self.best is not None and all(size.proved or size.refused for size in self.best.sizes)

    def prove(self, invariant: ProposedInvariant, assumptions: Assumptions, run: RunContext) -> Proof:
        """Append an invariant to the spec and discharge its obligations.

        The `assumptions` may have a weaker network than the requested one.

        Raises:
            SpecError: The language cannot express a clause.
        """
        if self.theorem is not None:
            names = tuple(dict.fromkeys((*invariant.clauses, *self.theorem.clauses)))
            invariant = ProposedInvariant((*self.theorem.declarations, *invariant.declarations), names, invariant.needs)
        extended = append_clauses(self.protocol, invariant.declarations)
        clauses = invariant.clauses
        solved = {size.size: size for size in list_unfinished_sizes(extended, self.options, assumptions)}

        def conclude(sizes: tuple[SizeProof, ...]) -> Proof:
            proof = make_proof(extended, clauses, sizes, assumptions)
            return replace(proof, original=self.protocol, inferred=invariant.declarations)

        def record(size: SizeProof) -> None:
            if size.size in solved:
                solved[size.size] = size
                so_far = conclude(tuple(solved.values()))
                self.unfinished = self._choose_better(self.unfinished, so_far)
                if self.unfinished is so_far:
                    self.options.observer.on_proof(so_far)

        options = self.options if invariant.needs is None else _add_trial_size(self.options, extended, assumptions)
        sizes = discharge_sizes(extended, clauses, options, assumptions, run, invariant.needs, record)
        sizes = tuple(size for size in sizes if size.size in solved)
        # A search that knows what each goal needs has already added these lemmas.
        if invariant.needs is None and (lemmas := select_lemmas(sizes)):
            run.report(f"adding {', '.join(lemmas)} to the invariant")
            clauses = (*clauses, *lemmas)
            solved = {size.size: size for size in list_unfinished_sizes(extended, self.options, assumptions)}
            sizes = discharge_sizes(extended, clauses, self.options, assumptions, run, on_solved=record)
        proof = conclude(sizes)
        self.best = self._choose_better(self.best, proof)
        return proof

    def _choose_better(self, earlier: Proof | None, latest: Proof) -> Proof | None:
        # A complete failure on a weaker network says nothing about the requested one.
        if latest.assumptions != self.assumptions and not count_proved_sizes(latest):
            return earlier
        return latest if earlier is None else max(latest, earlier, key=count_proved_sizes)

    def report_limit(self, description: str, run: RunContext) -> None:
        """Record that a search leaves out part of the spec."""
        if description not in self.limits:
            self.limits.append(description)
            run.report(description)


def _add_trial_size(options: ProofOptions, protocol: Protocol, assumptions: Assumptions) -> ProofOptions:
    """Add a fixed size above that of the search if any number of processes is requested without one.

    An invariant may hold only for three processes. The solver refutes it at once for four, but times out otherwise.
    """
    if None not in options.sizes or any(size is not None and size >= LARGER_SIZE for size in options.sizes):
        return options
    has_size = make_setting(protocol, LARGER_SIZE, assumptions).has_enough_values
    return replace(options, sizes=(*options.sizes, LARGER_SIZE)) if has_size else options


def make_proof(
    protocol: Protocol,
    clauses: Sequence[str],
    sizes: tuple[SizeProof, ...],
    assumptions: Assumptions,
    *,
    has_solver: bool = True,
) -> Proof:
    """Return the proof of a spec whose invariant consists of its own `clauses`."""
    return Proof(
        original=protocol,
        protocol=protocol,
        clauses=tuple(clauses),
        inferred=(),
        sizes=sizes,
        solver=z3_version() if has_solver else "",
        network=assumptions.network,
        faults=assumptions.faults,
        unproved=list_open_goals(sizes),
        without=assumptions.without,
    )


def make_blank_proof(attempts: Attempts) -> Proof:
    """Return the proof from which a search for the fixed sizes starts."""
    sizes = list_unfinished_sizes(attempts.protocol, attempts.options, attempts.assumptions)
    sizes = tuple(size if size.size else replace(size, refused=ONLY_FIXED_SIZES) for size in sizes)
    return make_proof(attempts.protocol, (), sizes, attempts.assumptions)


def make_unattempted_proof(protocol: Protocol, options: ProofOptions) -> Proof:
    """Return a proof for which no solver was run. It records only the sizes that have disjoint quorums."""
    assumptions = resolve_assumptions(protocol, options.network, options.faults)
    settings = {size: make_setting(protocol, size, assumptions) for size in options.sizes}
    sizes = tuple(
        SizeProof(size, describe_sizes(setting), (), reason)
        for size, setting in settings.items()
        if (reason := describe_disjoint_quorums(setting))
    )
    first = make_proof(protocol, (), sizes, assumptions, has_solver=False)
    others = list_restricted_groups(protocol, assumptions)
    return replace(first, restricted=tuple(replace(first, sizes=(), without=group.without) for group in others))


def list_restricted_groups(protocol: Protocol, assumptions: Assumptions) -> list[Assumptions]:
    """Return the assumptions of each group of safety properties that excludes some faults."""
    excluded = filter(None, group_by_excluded_faults(protocol, assumptions.faults))
    groups = (replace(assumptions, without=without) for without in excluded)
    return [group for group in groups if describe_claims_under(protocol, group)]


def join_parts(protocol: Protocol, parts: Sequence[Proof]) -> Proof:
    """Combine the proof of the properties that are stated under all faults with those of the restricted groups."""
    extended = parts[-1].protocol  # All parts share one spec text, which contains every invariant.
    restricted = tuple(replace(part, original=protocol, protocol=extended) for part in parts[1:])
    return replace(parts[0], protocol=extended, restricted=restricted)


def count_proved_sizes(proof: Proof) -> int:
    return sum(size.proved for size in proof.sizes)


def rank_reduced_proof(reduced: Proof | None) -> tuple[bool, int, int]:
    """Return a key by which proofs of only some properties are ordered from the weakest to the strongest."""
    if reduced is None:
        return False, 0, 0
    return any(size.size is None for size in reduced.sizes), len(reduced.sizes), len(describe_proof_claims(reduced))


def has_fixed_sizes(proof: Proof | None) -> bool:
    """Return whether one part of a proof covers every size except perhaps any number of processes."""
    return proof is not None and all(size.proved for size in proof.sizes if size.size is not None)


def has_only_fixed_sizes(proof: Proof) -> bool:
    """Return whether learned clauses prove every fixed size, and only any number of processes remains open."""
    return [size.refused for part in proof.parts for size in part.sizes if not size.proved] == [ONLY_FIXED_SIZES]


def is_best_possible(proof: Proof) -> bool:
    """Return whether some size is proved and all others are unsupported, so that no other invariant could do better."""
    return count_proved_sizes(proof) > 0 and all(size.proved or size.refused for size in proof.sizes)


def make_setting(protocol: Protocol, size: int | None, assumptions: Assumptions) -> Setting:
    return make_proof_setting(protocol, expand_size(protocol, size), assumptions)


def discharge_sizes(
    protocol: Protocol,
    clauses: Sequence[str],
    options: ProofOptions,
    assumptions: Assumptions,
    run: RunContext,
    needs: Needs | None = None,
    on_solved: Callable[[SizeProof], None] = lambda _: None,
    known_uses: Mapping[str, Uses] | None = None,
) -> tuple[SizeProof, ...]:
    """Solve the obligations of the named clauses for each requested size."""
    settings = {size: make_setting(protocol, size, assumptions) for size in options.sizes}
    return discharge(
        settings, tuple(clauses), options.seconds, run, needs=needs, known_uses=known_uses, on_solved=on_solved
    )


def list_unfinished_sizes(protocol: Protocol, options: ProofOptions, assumptions: Assumptions) -> tuple[SizeProof, ...]:
    """Return the result that each requested size has until it is solved."""
    settings = {size: make_setting(protocol, size, assumptions) for size in options.sizes}
    return tuple(SizeProof(size, describe_sizes(setting), (), NOT_FINISHED) for size, setting in settings.items())


def list_open_goals(sizes: Sequence[SizeProof]) -> tuple[str, ...]:
    """Return the names of the goals that are unproved at some size."""
    return tuple(dict.fromkeys(goal for size in sizes for result in size.answers for goal in result.open))
