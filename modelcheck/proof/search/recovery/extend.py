"""Extend a safety proof with recovery proofs, adding lemmas to its invariant if they are needed."""

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache, partial
from itertools import dropwhile, takewhile

from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError, RunContext, make_plain_run
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import LEARNED_ROLE, ORIGIN_ROLE, merge_clauses
from oneleader.modelcheck.proof.search.attempts import ProofOptions, count_proved_sizes
from oneleader.modelcheck.proof.search.recovery.goals import is_provable, prove_goal
from oneleader.modelcheck.proof.search.recovery.lemmas import (
    TOKEN_LEMMA,
    derive_lemmas,
    parse_candidates,
    to_claim,
)
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration, append_clauses
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import build_invariant
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry, is_order_entry
from oneleader.modelcheck.proof.trusted.recovery.confirmation import QUERY_SECONDS
from oneleader.modelcheck.proof.trusted.recovery.schedule import (
    CAN_ELECT,
    CAN_ELECT_OR_HAS_LEADER,
    ELECTION_GOALS,
    RecoveryProof,
    find_unsupported,
    list_callable_inputs,
    list_recovers,
    name_goal,
)
from oneleader.modelcheck.proof.trusted.result import Proof, RecoveryGap
from oneleader.modelcheck.proof.trusted.scope import Assumptions, expand_size, make_proof_setting, make_untimed_setting
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.modelcheck.search.reuse import recall_or_compute
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol

LEMMA_SIZE = 3
"""The cluster size at which lemmas are selected. They are then proved for every size, like any other clause."""


def add_recovery(
    proof: Proof,
    wanted: ProofOptions,
    run: RunContext = DEFAULT_RUN,
    goals: Sequence[str] | None = None,
    on_goal: Callable[[Proof], None] = lambda _: None,
) -> Proof:
    """Prove recovery goals for the sizes whose safety is proved. A goal that is not shown changes nothing.

    By default, the goals are the spec's `recovers` properties and that every quorum can elect a leader. `on_goal`
    receives the proof so far, which a caller can keep if the time runs out.
    """
    sizes = [size.size for size in proof.sizes if size.proved and (size.size or None in wanted.sizes)]
    if not sizes or not supports_recovery(proof, wanted):
        return proof
    if goals is None:
        goals = [CAN_ELECT, *(claim.name for claim in list_recovers(proof.original))]
    run = run.pursue("proving that the cluster can recover")
    proof = _add_election_clauses(proof, wanted, run)
    results: dict[str, list[RecoveryProof]] = {}

    def conclude() -> Proof:
        return replace(proof, recovery=tuple(found for proofs in results.values() for found in proofs))

    for goal in goals:
        results[goal] = _prove(proof, goal, sizes, wanted, run)
        on_goal(conclude())
    missing = [goal for goal in goals if len(results[goal]) < len(sizes)]
    if missing and wanted.search:
        extended = _add_lemmas(proof, wanted, run)
        if extended is not None:
            proof = replace(extended, recovery=())  # The lemmas may allow schedules that suit more sizes.
            for goal in missing:
                results[goal] = max(results[goal], _prove(proof, goal, sizes, wanted, run), key=len)
                on_goal(conclude())
    if CAN_ELECT in results:
        remaining = [size for size in sizes if all(found.size != size for found in results[CAN_ELECT])]
        results[CAN_ELECT_OR_HAS_LEADER] = _prove(proof, CAN_ELECT_OR_HAS_LEADER, remaining, wanted, run)
    with suppress(OutOfTimeError):  # The unconditional proofs are kept.
        for goal in goals:
            if not results[goal] and not (goal == CAN_ELECT and results[CAN_ELECT_OR_HAS_LEADER]):
                attempts = (_prove(proof, aided, sizes, wanted, run) for aided in _list_aided_goals(proof, goal))
                results[goal] = next(filter(None, attempts), [])
    return conclude()


def _list_aided_goals(proof: Proof, goal: str) -> list[str]:
    """Return the variants of a goal that may call one input, and then the one that may call all of them."""
    excluded = {name for claim in proof.original.properties if claim.name == goal for name in claim.without_inputs}
    inputs = [name for name in list_callable_inputs(proof.original) if name not in excluded]
    choices = [[name] for name in inputs] + ([inputs] if len(inputs) > 1 else [])
    goals = ELECTION_GOALS if goal == CAN_ELECT else (goal,)
    return [name_goal(variant, choice) for choice in choices for variant in goals]


def try_recovery(proof: Proof, options: ProofOptions, run: RunContext) -> Proof:
    """Add the recovery goals that are proved within their time limit, and the reason why others are not."""
    if not count_proved_sizes(proof):
        return proof
    if not supports_recovery(proof, options):
        return replace(proof, recovery_gap=RecoveryGap.UNSUPPORTED)
    so_far = [proof]
    limited = run.within(options.recovery_seconds).until(options.optional_deadline)
    limited = limited.within_cpu(options.recovery_cpu_seconds)
    try:
        proof = add_recovery(proof, options, limited, on_goal=so_far.append)
    except OutOfTimeError:
        return replace(so_far[-1], recovery_gap=RecoveryGap.OUT_OF_TIME)
    # This is the reason for any goal that is still open. The goals with inputs end quietly when the time is up.
    return replace(proof, recovery_gap=RecoveryGap.OUT_OF_TIME if limited.is_expired else RecoveryGap.NO_SCHEDULE)


def supports_recovery(proof: Proof, wanted: ProofOptions) -> bool:
    """Return whether a safety proof can be the basis of a recovery proof."""
    # A schedule could rely on a test of an ignored counter having an outcome that it cannot have.
    if proof.restricted or proof.ignored_counters:
        return False
    # The safety proof may assume a network that reorders messages although the requested one does not.
    return not find_unsupported(proof.protocol, wanted.network or proof.original.network)


def is_election_promising(protocol: Protocol, jobs: int) -> bool:
    """Return whether an election goal could be proved if the spec's safety properties were. This is only a guess."""
    if find_unsupported(protocol, protocol.network):
        return False
    setting, run = make_untimed_setting(protocol, LEMMA_SIZE), make_plain_run(jobs)
    names = [claim.name for claim in protocol.properties]
    with suppress(UnprovableError):
        quantified = replace(setting, quantified=True)
        lemmas = [lemma for lemma in parse_candidates(setting, about_tokens=True) if lemma.name == TOKEN_LEMMA]
        lemmas += derive_lemmas(quantified, build_invariant(quantified, names), about_tokens=False, run=run)
        claims = (*build_invariant(setting, names).claims, *(to_claim(setting, lemma) for lemma in lemmas))
        return is_provable(setting, claims, CAN_ELECT_OR_HAS_LEADER, QUERY_SECONDS, run)
    return False


def list_recovery_clauses(proof: Proof) -> tuple[str, ...]:
    """Return the clauses that recovery proofs assume.

    Learned clauses have too many instances. Those about sorted runs say little about a node in an earlier term.
    """
    unused = {clause.name for clause in proof.inferred if clause.role == LEARNED_ROLE}
    if proof.reduced is not None and _has_election_clauses(proof):
        about_sorted_runs = takewhile(lambda name: not is_order_entry(name), proof.clauses)
        unused |= {clause.name for clause in proof.inferred}.intersection(about_sorted_runs)
    return tuple(name for name in proof.clauses if name not in unused)


def _has_election_clauses(proof: Proof) -> bool:
    """Return whether a proof over sorted runs has been extended with clauses that describe every term."""
    later = set(dropwhile(lambda name: not is_order_entry(name), proof.clauses))
    return any(clause.name in later and clause.role != ORIGIN_ROLE for clause in proof.inferred)


def instantiate(proof: Proof, size: int | None) -> tuple[Setting, Sequence[StatePredicate]]:
    """Return the setting and the invariant of a proof for one size."""
    return _instantiate(proof.protocol, list_recovery_clauses(proof), proof.assumptions, size)


@lru_cache(maxsize=8)
def _instantiate(
    protocol: Protocol, clauses: tuple[str, ...], assumptions: Assumptions, size: int | None
) -> tuple[Setting, Sequence[StatePredicate]]:
    """Return the same claims for every goal and for the certificate, so that they are encoded only once."""
    setting = make_proof_setting(protocol, expand_size(protocol, size), assumptions)
    return setting, build_invariant(setting, clauses).claims


def _prove(
    proof: Proof, goal: str, sizes: Sequence[int | None], wanted: ProofOptions, run: RunContext
) -> list[RecoveryProof]:
    subject = proof.protocol, list_recovery_clauses(proof), proof.assumptions
    inputs = "recovery schedules", subject, goal, tuple(sizes), wanted.seconds, proof.recovery
    search = partial(prove_goal, partial(instantiate, proof), goal, sizes, wanted.seconds, run, proof.recovery)
    start, cpu_start = time.monotonic(), time.process_time()

    def is_final(proofs: list[RecoveryProof]) -> bool:
        """Return False for a failure that may be due to load, which lets a query time out early."""
        waited = (time.monotonic() - start) - (time.process_time() - cpu_start)
        return len(proofs) == len(sizes) or waited < wanted.seconds / 4

    return recall_or_compute(inputs, search, is_final, run)


def _add_lemmas(proof: Proof, wanted: ProofOptions, run: RunContext) -> Proof | None:
    """Return the proof with a stronger invariant, or None if there are no lemmas that hold for all its sizes."""
    with suppress(UnprovableError):
        setting = replace(proof.setting(LEMMA_SIZE), quantified=True)
        lemmas = derive_lemmas(
            setting, build_invariant(setting, list_recovery_clauses(proof)), about_tokens=True, run=run
        )
        if not lemmas:
            return None
        added = tuple(ClauseDeclaration(lemma.name, lemma.description, lemma.expression) for lemma in lemmas)
        return _add_clauses(proof, added, wanted, run)
    return None


def _add_election_clauses(proof: Proof, wanted: ProofOptions, run: RunContext) -> Proof:
    """Give a proof over sorted runs the clauses of its reduced proof, which describe every term."""
    if proof.reduced is None or not has_order_entry(proof.clauses) or _has_election_clauses(proof):
        return proof
    with suppress(UnprovableError, SpecError):
        added = merge_clauses(proof.original, proof.reduced.inferred, taken=proof.clauses)
        return _add_clauses(proof, added, wanted, run) or proof
    return proof


def _add_clauses(
    proof: Proof, added: tuple[ClauseDeclaration, ...], wanted: ProofOptions, run: RunContext
) -> Proof | None:
    clauses = (*proof.clauses, *(clause.name for clause in added))
    extended = replace(proof, protocol=append_clauses(proof.protocol, added), clauses=clauses)
    settings = {size.size: extended.setting(size.size) for size in proof.sizes if size.proved}
    run.report(f"recovery needs a stronger invariant; proving safety again with {len(clauses)} clauses")
    results = {size.size: size for size in discharge(settings, clauses, wanted.seconds, run, earlier=proof.sizes)}
    if not all(size.proved for size in results.values()):
        return None
    sizes = tuple(results.get(size.size, size) for size in proof.sizes)
    return replace(extended, inferred=(*proof.inferred, *added), sizes=sizes)
