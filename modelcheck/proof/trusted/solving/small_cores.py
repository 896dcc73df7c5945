"""Find few hypotheses for each goal at a small size, where the solver copes with all of them.

At a larger size, a single needless clause about quorums can keep the solver from ending.
"""

from collections.abc import Mapping, Sequence

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.obligations import Obligation, Uses
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, open_z3_pool, strip_push_pop
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from oneleader.modelcheck.proof.trusted.solving.size_solver import INCREMENTAL_SECONDS, UsedHypotheses, parse_core
from oneleader.modelcheck.proof.trusted.solving.solver_queue import SolverQueue, pad_answers

DELETION_SECONDS, CLAUSES_PER_DOUBLING = 0.1, 4
"""The time for a query without one clause of a core. Like the solver's needs, it grows with the remaining clauses."""


def can_find_small_cores(size: SizeProblem) -> bool:
    """Return whether the solver soon refutes a goal that lacks a hypothesis. With sets or clocks, it does not."""
    return not size.setting.carries_sets and not size.setting.protocol.timed


def find_small_cores(queue: SolverQueue, size: SizeProblem, known: Mapping[str, Uses]) -> UsedHypotheses:
    """Return sufficient hypotheses for the goals that `known` lacks, as far as the solver finds any.

    A goal first gets only its own clause, then also the clauses without quorums, and only then all of them.
    """
    obligations = {item.name: item for item in size.obligations}
    cores: UsedHypotheses = {name: {} for name in obligations}
    formulas = {item.name: item.formula for obligation in size.obligations for item in obligation.hypotheses}
    about_quorums = {name for name in size.clauses if name in formulas and _mentions_quorum(formulas[name])}

    def list_remaining(obligation: Obligation) -> list[str]:
        settled = {*known.get(obligation.name, ()), *cores[obligation.name]}
        return [goal.name for goal in obligation.goals if goal.name not in settled]

    for omitted in (set(size.clauses), about_quorums):
        pending = []
        for name, obligation in obligations.items():
            if goals := list_remaining(obligation):
                uses = {goal: tuple(item for item in formulas if item == goal or item not in omitted) for goal in goals}
                text = size.text(obligation, uses, goals, cores=True)
                pending.append((name, goals, queue.submit(text, INCREMENTAL_SECONDS)))
        for name, goals, future in pending:
            answers = zip(goals, pad_answers(queue.wait(future)[0], len(goals)), strict=True)
            cores[name] |= {goal: parse_core(core) for goal, (answer, core) in answers if answer == UNSAT}

    def find_core(item: tuple[str, str]) -> tuple[str, ...] | None:
        with open_z3_pool(queue.pool.run) as pool:
            return minimize_core(SolverQueue(pool, queue.seconds), size, obligations[item[0]], item[1], tuple(formulas))

    hard = [(name, goal) for name, obligation in obligations.items() for goal in list_remaining(obligation)]
    for (name, goal), found in zip(hard, map_forked(find_core, hard, queue.pool.run), strict=True):
        if found is not None:
            cores[name][goal] = found
    return cores


def minimize_core(
    queue: SolverQueue, size: SizeProblem, obligation: Obligation, goal: str, hypotheses: Sequence[str]
) -> tuple[str, ...] | None:
    """Delete one clause at a time. Return None if the goal is not proved at all."""

    def solve(names: Sequence[str], limit: float) -> tuple[str, ...] | None:
        text = strip_push_pop(size.text(obligation, {goal: tuple(names)}, [goal], cores=True))
        ((answer, labels),) = pad_answers(queue.wait(queue.submit(text, limit))[0], 1)
        return parse_core(labels) if answer == UNSAT else None

    core = solve(hypotheses, queue.seconds)
    background = [name for name in hypotheses if name not in size.clauses]
    # Short clauses overlap the most, so deleting them first soon makes the queries faster.
    for hypothesis in sorted(obligation.hypotheses, key=lambda item: len(item.text)):
        clauses = [name for name in core or () if name in size.clauses]
        if hypothesis.name in clauses and hypothesis.name != goal:
            clauses.remove(hypothesis.name)
            core = solve([*background, *clauses], DELETION_SECONDS * 2 ** (len(clauses) / CLAUSES_PER_DOUBLING)) or core
    return core


def _mentions_quorum(formula: logic.Term) -> bool:
    return any(part.name.startswith("quorum/") for part in logic.subterms(formula))
