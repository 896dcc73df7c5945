"""Model-check the clauses that a failed proof would suggest. Sampled states alone let many false clauses pass."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from oneleader.modelcheck.proof.counterexamples import explore_checks
from oneleader.modelcheck.proof.inference.printing.declarations import ClauseDeclaration
from oneleader.modelcheck.proof.inferred_clauses import append_clauses
from oneleader.modelcheck.proof.result import Proof
from oneleader.modelcheck.search.verdict import Answer, Verdict
from oneleader.spec.protocol import IN_EVERY_STATE


def check_suggestions(proof: Proof, seconds: float, notify: Callable[[str], None]) -> Proof:
    """Return the proof with only those suggested clauses that hold throughout the spec's first check.

    `seconds` is the time limit for each clause. If it is 0, or the spec has no check, no clause is suggested.
    """

    def filter_part(part: Proof) -> Proof:
        if part.lacking is None or not part.lacking.wanted:
            return part
        suggestions = part.lacking.wanted if seconds and part.original.checks else ()
        if suggestions:
            notify("model-checking the clauses that might complete the invariant")
        restricted = ((replace(clause, without=part.without), step) for clause, step in suggestions)
        valid = tuple((clause, step) for clause, step in restricted if _holds_in_first_check(part, clause, seconds))
        return replace(part, lacking=replace(part.lacking, wanted=valid))

    return replace(filter_part(proof), beside=tuple(map(filter_part, proof.beside)))


def _holds_in_first_check(proof: Proof, clause: ClauseDeclaration, seconds: float) -> bool:
    extended = append_clauses(proof.original, (clause,))
    extended = replace(extended, properties=tuple(item for item in extended.properties if item.kind in IN_EVERY_STATE))
    verdicts: list[Verdict] = []
    explore_checks(replace(proof, original=extended), seconds, extended.checks[:1], verdicts.append)
    answers = [exploration.answer for verdict in verdicts for exploration in verdict.explorations]
    return bool(answers) and all(answer is Answer.HOLDS for answer in answers)
