"""Prove safety, and that every quorum can elect a leader, for the sizes of a comparison."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial

from oneleader.modelcheck.base.budgets import (
    ANY_NUMBER_SECONDS,
    COMPARISON_PROOF_SECONDS,
    OWN_GOAL_SECONDS,
    REQUESTED_PROOF_SECONDS,
)
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.established import (
    Records,
    SizeRecord,
    choose_stronger,
    load_records,
    summarize_sizes,
)
from oneleader.modelcheck.proof.explain.counterexamples import describe_violation
from oneleader.modelcheck.proof.explain.saved_violations import load_violation
from oneleader.modelcheck.proof.explain.walk_violations import refute_by_walks
from oneleader.modelcheck.proof.prove import ProofOptions, prove_or_refute
from oneleader.modelcheck.proof.purpose import Purpose
from oneleader.modelcheck.proof.search.recovery.extend import add_recovery, is_election_promising
from oneleader.modelcheck.proof.task import ProofTask, share_proof
from oneleader.modelcheck.proof.trusted.completeness import check_request
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.recovery.schedule import (
    CAN_ELECT,
    ELECTION_GOALS,
    RecoveryProof,
    list_recovers,
    split_goal,
)
from oneleader.modelcheck.proof.trusted.result import Proof, RecoveryGap
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_proof_against_text
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.tools.compare.result import NOT_PROVED, PROVED, ProofStatus


@immutable
class Proofs:
    """The status of safety for each size that was attempted, the recovery proofs, and a run that violates safety."""

    safety: Mapping[int, ProofStatus]
    recovery: tuple[RecoveryProof, ...] = ()
    violation: Trace | None = None


def prove_sizes(
    protocol: Protocol,
    nodes: tuple[int, ...],
    run: RunContext,
    *,
    is_required: bool,
    is_violated: Callable[[], bool],
    on_search: Callable[[], None] = lambda: None,
) -> Proofs:
    """Prove what can be proved for these sizes and for any number of nodes, unless an earlier command has tried that.

    Unless a proof `is_required`, the slow search for an invariant runs only if a recovery proof is likely to follow,
    and if neither a bounded check (`is_violated`) nor random walks have found a counterexample.
    `on_search` is called before that is decided.
    """
    sizes, is_violated = (*nodes, None), cache(is_violated)
    records: Records = {size: record for size, record in load_records(protocol, run).items() if size in sizes}

    def should_search() -> bool:
        on_search()
        if is_required:
            return True
        is_wanted = is_election_promising(protocol, run.jobs) and not is_violated()
        return is_wanted and refute_by_walks(protocol, [min(nodes)], run) is None

    if len(records) == len(sizes) and not is_required:
        violation = load_violation(protocol, nodes, run)
    else:
        options = ProofOptions.within_cpu(REQUESTED_PROOF_SECONDS if is_required else COMPARISON_PROOF_SECONDS, sizes)
        purpose = Purpose(
            is_standalone=False,
            seeks_violation=is_required,
            violation_sizes=nodes,
            should_search=should_search,
            add_recovery=partial(_add_recovery, is_required=is_required),
        )
        task = ProofTask(protocol, protocol, options, use_stored=True, purpose=purpose)
        try:
            proof, failure = prove_or_refute(task, run)
            violation = None if failure is None else failure.trace
            if failure is None and (task.proof or task.stored_proof):
                check_proof_against_text(proof)
                check_request(proof, options.sizes, options.network, options.faults)
                share_proof(task, proof, run)
                records = choose_stronger(records, summarize_sizes(proof, is_built_in=task.is_built_in))
        except UnprovableError as problem:
            return Proofs(
                dict.fromkeys(nodes, ProofStatus(NOT_PROVED, f"the prover does not support {problem.reason}"))
            )
        except MissingSolverError as problem:
            return Proofs(dict.fromkeys(nodes, ProofStatus(NOT_PROVED, str(problem))))
    # A proof shortens the checks, so a stored one must not hide a dead end that would have prevented its search.
    if not is_required and any(not (item.obstacle or item.is_built_in) for item in records.values()) and is_violated():
        records = {}
    return collect_proofs(protocol, nodes, records, violation)


def collect_proofs(protocol: Protocol, nodes: Sequence[int], records: Records, violation: Trace | None) -> Proofs:
    """Return what the records say about the compared sizes."""
    recovery = tuple(found for size in (*nodes, None) if size in records for found in records[size].recovery)
    elects = any(split_goal(found.goal)[0] in ELECTION_GOALS for found in recovery)
    own_goals = [] if elects else _list_quorum_goals(protocol)

    def summarize(record: SizeRecord) -> ProofStatus:
        goals = tuple(found.goal for found in record.recovery if found.goal in own_goals)
        return ProofStatus(NOT_PROVED if record.obstacle else PROVED, record.obstacle, record.solver, goals)

    safety = {size: summarize(records[size]) for size in nodes if size in records}
    if violation is not None:
        refuted = ProofStatus(NOT_PROVED, describe_violation(violation).reason)
        safety = {size: safety[size] if size in records and not records[size].obstacle else refuted for size in nodes}
    return Proofs(safety, recovery, violation)


def _add_recovery(proof: Proof, options: ProofOptions, run: RunContext, *, is_required: bool) -> Proof:
    proof = add_recovery(proof, options, run, [CAN_ELECT]) if is_required else _prove_election(proof, options, run)
    if not proof.recovery and (goals := _list_quorum_goals(proof.original)):
        with suppress(OutOfTimeError):
            proof = add_recovery(proof, options, run.within_cpu(OWN_GOAL_SECONDS), goals=goals)
    return replace(proof, recovery_gap=RecoveryGap.NO_SCHEDULE)  # This is the reason for any goal that is still open.


def _prove_election(proof: Proof, options: ProofOptions, run: RunContext) -> Proof:
    """Prove that quorums can elect for the compared sizes, and then try briefly for any number of nodes."""
    sizes = tuple(filter(None, options.sizes))
    fixed = add_recovery(proof, replace(options, sizes=sizes), run, [CAN_ELECT])
    goals = list({found.goal for found in fixed.recovery})
    if len(fixed.recovery) == len(sizes) and len(goals) == 1:
        with suppress(OutOfTimeError):
            again = replace(options, search=fixed.clauses == proof.clauses)
            return add_recovery(fixed, again, run.within_cpu(ANY_NUMBER_SECONDS), goals)
    return fixed


def _list_quorum_goals(protocol: Protocol) -> list[str]:
    return [claim.name for claim in list_recovers(protocol) if claim.quorum_of is not None and not claim.one_is_enough]
