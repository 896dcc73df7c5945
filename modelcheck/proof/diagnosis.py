"""Find out how far the known clauses go, while the search for a complete invariant continues.

Houdini reduces them to an inductive subset. The properties in that subset are proved at once. A counterexample to
induction for another property then starts from a state that satisfies everything that is known, so it shows a real gap.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import islice

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.proof.explain.clause_check import ClauseResult, check_clauses
from oneleader.modelcheck.proof.explain.counterexamples import FailedProof, ProofFailure
from oneleader.modelcheck.proof.explain.findings import Diagnosis, Finding
from oneleader.modelcheck.proof.explain.suggestions import suggest_clauses
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import FoundClauses, merge_clauses
from oneleader.modelcheck.proof.other_properties import PROVABLE_KINDS, Prover, prove_without
from oneleader.modelcheck.proof.search.attempts import (
    TRIAL_SECONDS,
    ProofOptions,
    count_proved_sizes,
    list_open_goals,
    make_proof,
    make_setting,
)
from oneleader.modelcheck.proof.search.observer import Observer
from oneleader.modelcheck.proof.search.sorted_clauses import add_order
from oneleader.modelcheck.proof.search.stored_invariants import list_stored_invariants
from oneleader.modelcheck.proof.trusted.clauses import append_clauses
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import list_state_properties, list_step_goals
from oneleader.modelcheck.proof.trusted.networks import holds_on_any_network
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import IN_EVERY_STATE, PropertyKind, Protocol


class Examination:
    """The examination of an unfinished proof. It passes each result to `emit` as soon as it has it."""

    def __init__(
        self, protocol: Protocol, options: ProofOptions, prove: Prover, emit: Callable[[Finding], None]
    ) -> None:
        self._protocol = protocol
        self._options = replace(options, observer=Observer(emit))
        self._prove = prove
        self._emit = emit
        self._own = [claim for claim in protocol.properties if claim.kind in PROVABLE_KINDS]
        self._latest: Diagnosis | None = None

    def run(self, best: Proof, found: FoundClauses, run: RunContext, *, use_stored: bool) -> None:
        """Examine the `best` proof so far, or else the clauses that were `found`, until the deadline of `run`."""
        with suppress(OutOfTimeError, UnprovableError, SpecError):
            if count_proved_sizes(best) or not self._options.search:
                self._explain(best, run)
                self._prove_standard_properties(best, run)
            else:
                templates = islice(list_stored_invariants(self._protocol), int(use_stored))
                stored = [clause for _, clauses in templates for clause in clauses]
                found = replace(found, declarations=merge_clauses(self._protocol, (*stored, *found.declarations)))
                if not self._examine_clauses(found, run) and (reduced := self._prove_standard_properties(best, run)):
                    self._examine_again(found, reduced, run)
            if self._latest is not None and (failure := self._latest.failure) is not None:
                options = replace(self._options, search_deadline=run.deadline)
                if self._latest.proof.counters is None and (suggestion := suggest_clauses(failure, options, run)):
                    self._emit(replace(self._latest, failure=replace(failure, suggestion=suggestion)))

    def _examine_again(self, found: FoundClauses, reduced: Proof, run: RunContext) -> None:
        """Add the invariant of the standard properties, which may also imply some of the spec's own."""
        if reduced.counters is None:
            earlier = found.declarations if found.network == reduced.network else ()
            clauses = merge_clauses(self._protocol, (*reduced.inferred, *earlier))
            self._examine_clauses(FoundClauses(clauses, reduced.network), run)

    def _examine_clauses(self, found: FoundClauses, run: RunContext) -> bool:
        """Show where the inductive clauses fall short, and return whether they prove the standard properties."""
        requested = resolve_assumptions(self._protocol, self._options.network, self._options.faults)
        if not holds_on_any_network(self._protocol, requested):  # The clauses may be from a spec with fewer properties.
            found = replace(found, network=requested.network)
        found, dropped = find_inductive_subset(self._protocol, found, self._options, run)
        self._emit(found)
        self._explain(try_clauses(self._protocol, found, self._options, run, self._prove), run)
        if not dropped <= {claim.name for claim in self._own}:
            return False
        omitted = [claim.name for claim in self._own if claim.name in dropped or claim.without]
        if self._protocol.leader is None and len(omitted) == len(self._own):
            return False
        clauses = tuple(clause for clause in found.declarations if not clause.without)

        def prove_from_clauses(protocol: Protocol, options: ProofOptions, limited: RunContext) -> Proof:
            def restore(proof: Proof) -> Proof:
                return _set_original(proof, protocol, FoundClauses(clauses, found.network))

            options = replace(
                options, search=False, inherited=(), network=found.network, observer=options.observer.convert(restore)
            )
            return restore(self._prove(append_clauses(protocol, clauses), options, limited))

        reduced = prove_without(self._protocol, omitted, self._options, run, prove_from_clauses)
        return reduced is not None and len(reduced.sizes) == len(self._options.sizes)

    def _prove_standard_properties(self, best: Proof, run: RunContext) -> Proof | None:
        """Search for an invariant without the spec's own properties, if one of those may be the obstacle."""
        has_property = any(claim.kind is not PropertyKind.INVARIANT for claim in self._own)
        if not (self._options.search and has_property) or self._protocol.leader is None or best.reduced is not None:
            return None
        return prove_without(self._protocol, [claim.name for claim in self._own], self._options, run, self._prove)

    def _explain(self, proof: Proof, run: RunContext) -> None:
        failure: ProofFailure | Reason = FailedProof(proof, self._options).find_cti(run)
        self._latest = Diagnosis(proof, None if isinstance(failure, Reason) else failure)
        self._emit(self._latest)


def check_own_clauses(protocol: Protocol, options: ProofOptions, run: RunContext) -> Iterator[ClauseResult]:
    """Check the spec's clauses from the last to the first, because the user is working on the last ones."""
    size, assumptions = _choose_trial_size(options), resolve_assumptions(protocol, options.network, options.faults)
    claims = make_setting(protocol, size, assumptions).protocol.properties
    names = [claim.name for claim in claims if claim.kind in IN_EVERY_STATE]
    inherited = FoundClauses(options.inherited, assumptions.network)
    extended = append_clauses(protocol, inherited.declarations)
    clauses = [*names, *(clause.name for clause in options.inherited)]
    candidate = make_proof(extended, add_order(clauses, make_setting(extended, size, assumptions)), (), assumptions)
    return check_clauses(_set_original(candidate, protocol, inherited), size, reversed(names), run)


def find_quick_counterexample(
    protocol: Protocol, found: FoundClauses, options: ProofOptions, run: RunContext
) -> ProofFailure | None:
    """Return a step that breaks a property from a state in which all properties and the `found` clauses hold."""
    size, assumptions = _choose_trial_size(options), resolve_assumptions(protocol, options.network, options.faults)
    with suppress(OutOfTimeError, UnprovableError, SpecError):
        extended = append_clauses(protocol, found.declarations)
        claims = list_state_properties(make_setting(extended, size, assumptions))
        names = [claim.name for claim in claims if claim.name != MINORITY_CANNOT_ELECT]
        candidate = _set_original(make_proof(extended, names, (), assumptions), protocol, found)
        inferred = {clause.name for clause in found.declarations}
        results = check_clauses(candidate, size, (name for name in names if name not in inferred), run)
        return next((result.failure for result in results if result.failure is not None), None)
    return None


def find_inductive_subset(
    protocol: Protocol, found: FoundClauses, options: ProofOptions, run: RunContext
) -> tuple[FoundClauses, frozenset[str]]:
    """Return the clauses that are inductive at a small size, and the names of the properties that they do not prove.

    Clauses that exclude some faults are kept without a test.

    Raises:
        UnprovableError: The encoding does not support the spec with these clauses.
        SpecError: The clauses do not fit the spec.
    """
    size = _choose_trial_size(options)
    assumptions = resolve_assumptions(protocol, found.network, options.faults)
    setting = make_setting(append_clauses(protocol, found.declarations), size, assumptions)
    states = [claim.name for claim in list_state_properties(setting)]
    names = frozenset((*states, *(claim.name for claim in list_step_goals(setting))))
    dropped: frozenset[str] = frozenset()
    while True:
        clauses = tuple(name for name in states if name not in dropped and name != MINORITY_CANNOT_ELECT)
        remaining = replace(setting, goals=names - dropped)
        (trial,) = discharge({size: remaining}, clauses, min(options.seconds, TRIAL_SECONDS), run.quiet())
        if trial.refused:
            raise UnprovableError(trial.refused)
        if dropped.issuperset(failed := list_open_goals([trial])):
            break
        dropped = dropped.union(failed)
    kept = tuple(clause for clause in found.declarations if clause.name not in dropped)
    return replace(found, declarations=kept), dropped - {clause.name for clause in found.declarations}


def try_clauses(
    protocol: Protocol, found: FoundClauses, options: ProofOptions, run: RunContext, prove: Prover
) -> Proof:
    """Return the proof for one small size from these clauses and the spec's own. Raises SpecError."""
    sizes = (_choose_trial_size(options),)
    trial = replace(options, sizes=sizes, search=False, inherited=(), network=found.network, observer=Observer())
    return _set_original(prove(append_clauses(protocol, found.declarations), trial, run.quiet()), protocol, found)


def _set_original(proof: Proof, original: Protocol, found: FoundClauses) -> Proof:
    """Turn the proof of a spec with appended clauses into a proof of the `original`, which has inferred them."""
    first, *others = (
        replace(part, original=original, inferred=tuple(c for c in found.declarations if c.without == part.without))
        for part in proof.parts
    )
    return replace(first, restricted=tuple(others))


def _choose_trial_size(options: ProofOptions) -> int:
    """Return the smallest requested size at which quorums matter, or else the largest one."""
    sizes = sorted(size or FIRST_SIZE for size in options.sizes)
    return next((size for size in sizes if size >= FIRST_SIZE), sizes[-1])
