"""Retry the goals that are open for any number of processes, guided by the unsat cores of the fixed sizes."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.cpu_budget import CpuBudget
from oneleader.modelcheck.proof.trusted.encode.alternation import has_quorum_alternation, only_denies_quorums
from oneleader.modelcheck.proof.trusted.encode.obligations import AT_GOAL_SUFFIX, EVERYWHERE_SUFFIX, Obligation, Uses
from oneleader.modelcheck.proof.trusted.solvers import UNSAT
from oneleader.modelcheck.proof.trusted.solving.generalization import retry_with_instances
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem, SizeProof
from oneleader.modelcheck.proof.trusted.solving.size_solver import (
    FIRST_ATTEMPT_SECONDS,
    GUIDED_SECONDS,
    QUICK_QUERY_SECONDS,
    SMALL_SIZE,
    is_proved_from,
    prove_size,
    solve_obligations,
)
from oneleader.modelcheck.proof.trusted.solving.small_cores import can_find_small_cores
from oneleader.modelcheck.proof.trusted.solving.solver_queue import SolverQueue

GUIDED_TOTAL_TIME_FACTOR = 10
"""The total time for all such queries, as a multiple of the limit of a single query."""


def retry_any_size(
    queue: SolverQueue, covered: Sequence[SizeProblem], proofs: Mapping[int | None, SizeProof]
) -> SizeProof:
    """Retry the open goals for any number of processes, with the cores of each proved size and then with everything.

    Small sizes often hold for reasons that do not generalize, and the cores of large sizes take longer to minimize.
    """
    any_size = covered[0]
    proof = proofs[None]
    if cores := next((proofs[item.size].uses for item in covered[1:] if _has_small_cores(item, proofs)), None):
        proof = retry_with_instances(queue, any_size, proof, cores)
    budget = CpuBudget(GUIDED_TOTAL_TIME_FACTOR * queue.seconds)
    for item in covered[1:]:
        if not proof.proved and item.size in proofs and proofs[item.size].proved:
            proof = _retry_with_minimal_cores(queue, any_size, proof, item, proofs[item.size].uses, budget)
    return proof if proof.proved else replace(prove_size(queue, any_size, proof.uses), suspects=proof.suspects)


def _has_small_cores(size: SizeProblem, proofs: Mapping[int | None, SizeProof]) -> bool:
    return size.size in proofs and (size.size or 0) >= SMALL_SIZE and can_find_small_cores(size)


def find_refuted_goals(proofs: Mapping[int | None, SizeProof]) -> set[tuple[str, str]]:
    """Return the obligations and goals that are false at a fixed size, and therefore also for any number."""
    fixed = (proof for size, proof in proofs.items() if size is not None)
    return {goal for proof in fixed for goal, answer in _iter_open_goals(proof) if answer == "sat"}


def _iter_open_goals(proof: SizeProof) -> Iterator[tuple[tuple[str, str], str]]:
    """Yield ((obligation, goal), answer) for each goal that is not proved."""
    for obligation in proof.answers:
        for goal, answer in zip(obligation.file.goals, obligation.answers, strict=True):
            if answer != UNSAT:
                yield (obligation.file.name, goal), answer


def _retry_with_minimal_cores(
    queue: SolverQueue,
    size: SizeProblem,
    proof: SizeProof,
    fixed: SizeProblem,
    known: Mapping[str, Uses],
    budget: CpuBudget,
) -> SizeProof:
    """Retry the open goals for any number of processes with the minimized unsat cores of a fixed size.

    Too many hypotheses distract the solver. Clauses that only deny quorums keep their quantifiers. If a core is
    insufficient, all such clauses are added, because a proof for few processes may not need them.
    """
    open_goals = dict(_iter_open_goals(proof))
    uses = {name: dict(goal_uses) for name, goal_uses in proof.uses.items()}
    fixed_obligations = {item.name: item for item in fixed.obligations}
    hypotheses = (hypothesis for obligation in size.obligations for hypothesis in obligation.hypotheses)
    denying_clauses = {hypothesis.name for hypothesis in hypotheses if only_denies_quorums(hypothesis.formula)}
    for obligation in size.obligations:
        for goal, core in known.get(obligation.name, {}).items():
            if (obligation.name, goal) not in open_goals or budget.seconds_left < 0:
                continue
            if focused := _try_instances_at_goal(queue, size, obligation, goal, core):
                uses[obligation.name][goal] = focused
                del open_goals[obligation.name, goal]
                continue
            *larger_cores, minimal_core = _shrink_core(queue, fixed, fixed_obligations[obligation.name], goal, core)
            with_denying_clauses = tuple(dict.fromkeys((*minimal_core, *denying_clauses)))
            for names in (minimal_core, with_denying_clauses, *reversed(larger_cores)):
                given = _add_suffix(names, EVERYWHERE_SUFFIX, denying_clauses)
                has_time = budget.seconds_left >= 0
                if has_time and is_proved_from(queue, size, obligation, goal, given, GUIDED_SECONDS):
                    uses[obligation.name][goal] = given
                    del open_goals[obligation.name, goal]
                    break
    seen = {result.file.text: result for result in proof.answers}
    return replace(proof, answers=solve_obligations(queue, size, uses, open_goals, seen), uses=uses)


def _try_instances_at_goal(
    queue: SolverQueue, size: SizeProblem, obligation: Obligation, goal: str, core: tuple[str, ...]
) -> tuple[str, ...] | None:
    """Return hypotheses that prove a goal with the clauses about quorums assumed only at its constants, if any do.

    The solver must intersect the quorums of all instances, so fewer instances help more than fewer clauses.
    """
    formulas = {hypothesis.name: hypothesis.formula for hypothesis in obligation.hypotheses}
    alternating_clauses = (name for name, formula in formulas.items() if has_quorum_alternation(formula))
    claiming_clauses = {name for name in alternating_clauses if not only_denies_quorums(formulas[name])}
    if not claiming_clauses:
        return None
    all_hypotheses = tuple(formulas)
    for names in (core, all_hypotheses):
        given = _add_suffix(names, AT_GOAL_SUFFIX, claiming_clauses)
        if is_proved_from(queue, size, obligation, goal, given, FIRST_ATTEMPT_SECONDS):
            return given
    return None


def _add_suffix(names: Iterable[str], suffix: str, selected: Collection[str]) -> tuple[str, ...]:
    """Return the names of hypotheses, with a suffix that says how to instantiate the `selected` ones."""
    return tuple(name + suffix if name in selected else name for name in names)


def _shrink_core(
    queue: SolverQueue, size: SizeProblem, obligation: Obligation, goal: str, core: tuple[str, ...]
) -> list[tuple[str, ...]]:
    """Return successively smaller sufficient sets of hypotheses, by deleting one hypothesis at a time.

    A solver's unsat core is not minimal. The proof for any number of processes may need an intermediate set.
    """
    cores = [core]
    for name in core:
        fewer = tuple(other for other in cores[-1] if other != name)
        if is_proved_from(queue, size, obligation, goal, fewer, 3 * QUICK_QUERY_SECONDS):
            cores.append(fewer)
    return cores
