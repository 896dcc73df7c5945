"""Check the clauses of an invariant one at a time at a small size, so that the user hears about each at once.

This is only advice. A clause is inductive here if every step preserves it, given that all clauses held before.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from enum import Enum

from oneleader.modelcheck.base.budgets import CLAUSE_DRAWING_SECONDS
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.explain.counterexamples import InvariantGap, ProofFailure
from oneleader.modelcheck.proof.trusted.encode.obligations import Obligation, build_invariant
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import describe_sizes
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, open_z3_pool, strip_push_pop
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from oneleader.modelcheck.proof.trusted.solving.solver_queue import SolverQueue, pad_answers
from oneleader.spec.immutable import immutable

QUERY_SECONDS = 1.0


class ClauseStatus(Enum):
    INDUCTIVE = "is inductive"
    BROKEN = "is not inductive"
    SLOW = "is slow for the solver"


@immutable
class ClauseResult:
    """The result for one clause. `step` is the first that is not shown to preserve it, and `failure` its example."""

    name: str
    cluster: str
    status: ClauseStatus
    step: str = ""
    failure: ProofFailure | None = None

    def describe(self) -> str:
        return f"{self.cluster}: {self.name} {self.status.value}" + (f": {self.step}" if self.step else "")


def check_clauses(candidate: Proof, size: int, names: Iterable[str], run: RunContext) -> Iterator[ClauseResult]:
    """Yield the result for each named clause of an unsolved proof. Raises UnprovableError, or like `run.check`."""
    problem = SizeProblem(size, candidate.setting(size), candidate.clauses)
    if problem.refusal():
        return
    for name in names:
        status, obligation = _find_open_obligation(problem, name, run)
        result = ClauseResult(name, describe_sizes(problem.setting), status)
        if obligation is not None:
            step = "the initial state" if obligation.unit is None else obligation.unit.name
            failure = _draw(candidate, size, obligation, name, run) if status is ClauseStatus.BROKEN else None
            result = replace(result, step=step, failure=failure)
        yield result


def _find_open_obligation(problem: SizeProblem, name: str, run: RunContext) -> tuple[ClauseStatus, Obligation | None]:
    obligations = [item for item in problem.obligations if any(goal.name == name for goal in item.goals)]
    with open_z3_pool(run) as pool:
        queue = SolverQueue(pool, QUERY_SECONDS)

        def solve(obligation: Obligation, hypotheses: Iterable[str]) -> str:
            text = strip_push_pop(problem.text(obligation, {name: tuple(hypotheses)}, [name]))
            ((answer, _),) = pad_answers(queue.wait(queue.submit(text, reuses_context=True))[0], 1)
            return answer

        for obligation in obligations:
            known = [hypothesis.name for hypothesis in obligation.hypotheses]
            # Most steps preserve a clause without the others, which only distract the solver.
            if solve(obligation, (other for other in known if other == name or other not in problem.clauses)) == UNSAT:
                continue
            if (answer := solve(obligation, known)) != UNSAT:
                return ClauseStatus.BROKEN if answer == "sat" else ClauseStatus.SLOW, obligation
    return ClauseStatus.INDUCTIVE, None


def _draw(candidate: Proof, size: int, obligation: Obligation, name: str, run: RunContext) -> ProofFailure | None:
    from oneleader.modelcheck.proof.bmc.counterexample import DecodeError, find_induction_counterexample

    if obligation.unit is None:
        return None
    setting = replace(candidate.setting(size), quantified=True)
    # The example is about the first clause that its step violates.
    invariant = build_invariant(setting, candidate.clauses)
    invariant = replace(invariant, clauses=tuple(sorted(invariant.clauses, key=lambda other: other.name != name)))
    single = replace(obligation, goals=tuple(goal for goal in obligation.goals if goal.name == name))
    with suppress(DecodeError, OutOfTimeError):
        if found := find_induction_counterexample(
            setting, single, invariant, run=run.within_cpu(CLAUSE_DRAWING_SECONDS)
        ):
            gap = InvariantGap(candidate, size, obligation.unit.name, found.broken)
            return ProofFailure(found.trace, f"not inductive: a step violates {found.broken}", is_real=False, gap=gap)
    return None
