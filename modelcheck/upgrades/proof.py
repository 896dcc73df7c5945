"""Prove, for any number of processes, that a mixed cluster has at most one leader per token.

Each spec is first proved on its own, because most of its invariants also hold in the mixed cluster. Clauses that a
bounded search refutes are dropped, and the rest seed the invariant search. None of these steps is trusted, because
the final proof is about the mixed cluster's own spec.
"""

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.base.budgets import CLAUSE_SEARCH_SECONDS, UPGRADE_PROOF_SECONDS
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.decide.proof_plan import open_proof, prove_or_refute
from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved, Scope
from oneleader.modelcheck.evidence.outcome import Limits, raise_if_interrupted
from oneleader.modelcheck.proof.prove import ProofOptions
from oneleader.modelcheck.proof.purpose import ONLY_SAFETY
from oneleader.modelcheck.proof.task import ProofTask
from oneleader.modelcheck.proof.trusted.clauses import append_user_clauses, format_clauses
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_proof_against_text
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN, TOKEN_NEVER_GOES_BACKWARDS
from oneleader.modelcheck.upgrades.mixed_cluster import MixedCluster
from oneleader.modelcheck.upgrades.renaming import apply_renaming
from oneleader.spec import syntax
from oneleader.spec.formatting.format import format_declaration
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source

WANTED = ProofOptions.within_cpu(UPGRADE_PROOF_SECONDS, (None,))


@immutable
class ProofAttempt:
    """The result of a proof attempt. If it succeeded, `reason` is empty.

    `protocol` then includes the invariant, unless that is about a form of the spec without vote counters.
    """

    protocol: Protocol
    reason: str = ""


def state_attempt(attempt: ProofAttempt) -> list[Fact]:
    """Return the facts about token safety in the mixed cluster, for any number of processes."""
    scope = Scope.of_spec(attempt.protocol, (None,) * len(attempt.protocol.kinds))
    names = ONE_LEADER_PER_TOKEN, TOKEN_NEVER_GOES_BACKWARDS
    if attempt.reason:
        return [Open(name, scope, Method.INDUCTION, attempt.reason) for name in names]
    return [Proved(name, scope, Method.INDUCTION) for name in names]


def prove_upgrade(cluster: MixedCluster, run: RunContext = DEFAULT_RUN) -> ProofAttempt:
    """Try to prove token safety for a mixed cluster.

    Raises MissingSolverError or UnprovableError.
    """
    succession = cluster.succession
    clauses: dict[str, str] = {}
    for spec, renaming in (
        (succession.old, cluster.renaming),
        (succession.new, cluster.new_renaming),
    ):
        run.report(f"proving {spec.name} on its own")
        proof = _prove(spec, run)
        if not proof.proved:
            return ProofAttempt(
                cluster.protocol, f"{spec.name} on its own could not be proved for any number of processes"
            )
        for item in _iter_invariants(proof):
            name, text = _split_name(apply_renaming(item, renaming))
            clauses.setdefault(text, name if name not in clauses.values() else f"{name}_of_{spec.name}")
    candidates = {name: f"invariant {name}{text}" for text, name in clauses.items()}
    run.report("selecting the invariant clauses that hold for both specs")
    while (refuted := _find_refuted_clause(cluster, candidates, run)) is not None:
        del candidates[refuted]
    run.report("proving the mixed cluster")
    whole = _add_clauses(cluster, candidates)
    proof = _prove(whole, run)
    if not proof.proved:
        return ProofAttempt(cluster.protocol, f"no invariant was found that implies {', '.join(proof.unproved)}")
    check_proof_against_text(proof)
    return ProofAttempt(proof.protocol if proof.counters is None else whole)


def _prove(protocol: Protocol, run: RunContext) -> Proof:
    task = ProofTask(protocol, protocol, WANTED, use_stored=False, purpose=ONLY_SAFETY)
    proof, violation = prove_or_refute(open_proof(task, run), run)
    assert violation is None  # Only the search for a fixed size finds runs.
    return proof


def _iter_invariants(proof: Proof) -> Iterator[syntax.PropertyItem]:
    """Yield the inferred invariant clauses and those that the spec declares."""
    inferred = proof.inferred if proof.counters is None else ()  # The mixed cluster still has its vote counters.
    for text in filter(None, (format_clauses(inferred), proof.original.source.text)):
        for item in parse(Source("invariant", text)).items:
            if isinstance(item, syntax.PropertyItem) and item.keyword in ("invariant", "safety") and not item.without:
                yield replace(item, keyword="invariant", description="")


def _split_name(item: syntax.PropertyItem) -> tuple[str, str]:
    """Split an invariant into its name and the text that follows the name."""
    name = item.name.text
    return name, format_declaration(item).removeprefix(f"invariant {name}")


def _add_clauses(cluster: MixedCluster, clauses: dict[str, str]) -> Protocol:
    return append_user_clauses(cluster.protocol, Source("invariant", "\n\n".join(clauses.values()) + "\n"))


def _find_refuted_clause(cluster: MixedCluster, clauses: dict[str, str], run: RunContext) -> str | None:
    """Return the name of a clause that a bounded search refutes, or None."""
    whole = _add_clauses(cluster, clauses)
    options = Options(Limits(run=run), only=frozenset(clauses))
    for exploration in run_check(whole, cluster.check, options, model_seconds=CLAUSE_SEARCH_SECONDS).explorations:
        raise_if_interrupted(exploration)
        if exploration.trace is not None and exploration.trace.violation is not None:
            return exploration.trace.violation.property
    return None
