"""Fill the table of properties against sizes with the prover's results."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.evidence.table import Answer, Cell, Mark, Table, merge_tables
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure
from oneleader.modelcheck.proof.explain.findings import list_proved_names
from oneleader.modelcheck.proof.trusted.answers import PROVED, UNKNOWN, VIOLATED
from oneleader.modelcheck.proof.trusted.recovery.claims import describe_inputs
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS, split_goal
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names, format_fault_kinds
from oneleader.modelcheck.search.facts import tabulate_checks
from oneleader.modelcheck.search.verdict import Verdict, collect_needs
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.protocol import Protocol

ANSWERS = {Answer.HOLDS: PROVED, Answer.VIOLATED: VIOLATED, Answer.UNKNOWN: UNKNOWN}
"""The words of `prove` for the answer of its table."""
NOT_PROVED = "the proof is incomplete"


def tabulate_proof(
    proof: Proof, failure: ProofFailure | None, verdicts: Sequence[Verdict] = (), timely: Sequence[TimelyResult] = ()
) -> Table:
    """Return the table of a proof attempt. It requires a proof of every safety property for each of its sizes.

    The `verdicts` of brief checks fill further cells of those sizes, and the `timely` runs add their conditions.
    """
    is_refuted = failure is not None and failure.is_real
    safety = () if is_refuted and not proof.proved else tuple(_list_safety_cells(proof))
    is_incomplete = not proof.proved and not any(cell.is_open for cell in safety)
    sizes = {expand_size(proof.original, item.size) for item in proof.sizes}
    # A violation that concerns these sizes is the `failure`.
    unrefuted = [verdict for verdict in verdicts if verdict.answer is not Answer.VIOLATED]
    checked = tabulate_checks(proof.original, unrefuted).make_optional().select_sizes(sizes.__contains__)
    needs = {name: (describe_needs(own),) for name, own in collect_needs((), timely).items()}
    recovery = [replace(cell, conditions=needs.get(cell.name, cell.conditions)) for cell in _list_recovery_cells(proof)]
    return merge_tables(
        Table(proof.original, safety, (NOT_PROVED,) if is_incomplete else ()),
        Table(proof.original, tuple(recovery)),
        checked,
        tabulate_failure(proof.original, failure),
    )


def tabulate_failure(protocol: Protocol, failure: ProofFailure | None) -> Table:
    """Return the violated cells. A counterexample to induction has none."""
    if failure is None or not failure.is_real:
        return Table(protocol)
    trace = failure.trace
    shown = [] if trace is None or trace.violation is None else [trace.violation.property]
    size = failure.sizes or (expand_size(protocol, None) if trace is None else trace.model.sizes)
    names = dict.fromkeys((*shown, *failure.violated)) or [FAILURE]
    return Table(protocol, tuple(Cell(name, size, Mark.VIOLATED, reason=failure.reason) for name in names))


def _list_safety_cells(proof: Proof) -> Iterator[Cell]:
    proved = list_proved_names(proof)
    for part in proof.parts:
        conditions = (f"without {format_fault_kinds(part.without)}",) if part.without else ()
        for name in extract_claim_names(describe_proof_claims(part)):
            for item in part.sizes:
                size = expand_size(proof.original, item.size)
                if name in proved.get(item.size, ()):
                    yield Cell(name, size, Mark.PROVED, conditions, required=Mark.PROVED)
                else:
                    yield Cell(name, size, Mark.UNKNOWN, reason=item.refused or NOT_PROVED, required=Mark.PROVED)


def _list_recovery_cells(proof: Proof) -> Iterator[Cell]:
    for recovery in proof.recovery:
        goal, inputs = split_goal(recovery.goal)
        if goal not in ELECTION_GOALS:
            conditions = tuple(filter(None, [describe_inputs(inputs).lstrip(", ")]))
            yield Cell(goal, expand_size(proof.original, recovery.size), Mark.PROVED, conditions)
