"""State the prover's results as facts."""

from collections.abc import Iterable, Iterator, Sequence

from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved, Refuted, Scope, choose_method
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure
from oneleader.modelcheck.proof.explain.findings import list_proved_names
from oneleader.modelcheck.proof.trusted.recovery.claims import describe_inputs
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS, RecoveryProof, split_goal
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProof
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names, format_fault_kinds
from oneleader.modelcheck.search.verdict import collect_needs
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import FaultKind, Protocol

NOT_PROVED = "the proof is incomplete"


@immutable
class Induction:
    """The detail of a fact from a proof by induction.

    Attributes:
        is_built_in: Whether the invariant of a built-in spec was sufficient.
        obstacle: For an open property, how far the proof has come.
    """

    solver: str
    is_built_in: bool = False
    obstacle: str = ""


def state_safety(proof: Proof, *, is_built_in: bool = False, is_final: bool = False) -> list[Fact]:
    """Return a fact for each safety property and size of a proof. The open ones may be `is_final`."""
    facts: list[Fact] = []
    proved = list_proved_names(proof)
    for part in proof.parts:
        for name in extract_claim_names(describe_proof_claims(part)):
            for item in part.sizes:
                scope = Scope(expand_size(proof.original, item.size), proof.claimed_network, part.assumptions.left)
                if name in proved.get(item.size, ()):
                    detail = Induction(proof.solver, is_built_in)
                    facts.append(Proved(name, scope, Method.INDUCTION, describe_exclusion(part.without), detail=detail))
                elif item.size in proof.required_sizes or not proof.is_sufficient:
                    detail = Induction(proof.solver, is_built_in, _describe_obstacle(item))
                    reason = item.refused or NOT_PROVED
                    facts.append(Open(name, scope, Method.INDUCTION, reason, is_final=is_final, detail=detail))
    if proof.wider is not None:
        names = {fact.name for fact in facts}  # Its spec also has the user's clauses.
        facts += (fact for fact in state_safety(proof.wider, is_built_in=is_built_in) if fact.name in names)
    if not proof.is_sufficient and not any(isinstance(fact, Open) for fact in facts):
        scope = Scope.of_spec(proof.original, expand_size(proof.original, None))
        facts.append(Open("", scope, Method.INDUCTION, NOT_PROVED))
    return facts


def describe_exclusion(without: frozenset[FaultKind]) -> tuple[str, ...]:
    """Return the condition of a property that excludes some faults."""
    return (f"without {format_fault_kinds(without)}",) if without else ()


def _describe_obstacle(size: SizeProof) -> str:
    count = sum(answer.shown for answer in size.answers)
    return size.refused or f"{count} of {len(size.answers)} proof obligations discharged"


def state_recovery(
    protocol: Protocol, proofs: Iterable[RecoveryProof], timely: Sequence[TimelyResult] = ()
) -> Iterator[Proved]:
    """Yield a fact for each recovery proof, which is its detail. The `timely` runs add their conditions."""
    needs = collect_needs((), timely)
    for proof in proofs:
        goal, inputs = split_goal(proof.goal)
        condition = describe_needs(needs[goal]) if goal in needs else describe_inputs(inputs).lstrip(", ")
        scope = Scope.of_spec(protocol, expand_size(protocol, proof.size))
        method = Method.ELECTION_PROOF if goal in ELECTION_GOALS else Method.RECOVERY_PROOF
        yield Proved(goal, scope, method, (condition,) if condition else (), detail=proof)


def state_failure(protocol: Protocol, failure: ProofFailure | None) -> Iterator[Refuted]:
    """Yield the properties that a failure refutes. A counterexample to induction refutes none."""
    if failure is None or not failure.is_real:
        return
    run = failure.trace
    shown = [] if run is None or run.violation is None else [run.violation.property]
    scope = Scope.of_spec(protocol, failure.sizes or expand_size(protocol, None))
    method = Method.COVERAGE if failure.is_vacuity else choose_method(run, Method.SEARCH)
    for name in dict.fromkeys((*shown, *failure.violated)) or [""]:
        yield Refuted(name, scope if run is None else Scope.of_model(run.model), method, failure.reason, run)
