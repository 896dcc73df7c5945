"""Find few hypotheses for each goal at a small size, where the solver copes with all of them.

At a larger size, a single needless clause about quorums can keep the solver from ending.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.obligations import Obligation, Uses
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, open_z3_pool, strip_push_pop
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from oneleader.modelcheck.proof.trusted.solving.size_solver import QUICK_QUERY_SECONDS, UsedHypotheses, parse_core
from oneleader.modelcheck.proof.trusted.solving.solver_queue import SolverQueue, pad_answers

SMALL_SIZE = 3
MIN_DELETION_SECONDS = 0.3
"""The least time for a query without one clause of a core. It may always take as long as the query with that clause."""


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
                pending.append((name, goals, queue.submit(text, QUICK_QUERY_SECONDS / 2)))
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
    """Delete one clause at a time, from the last to the first. Return None if the goal is not proved at all."""

    def solve(names: Sequence[str], limit: float) -> tuple[tuple[str, ...] | None, float]:
        text = strip_push_pop(size.text(obligation, {goal: tuple(names)}, [goal], cores=True))
        responses, seconds = queue.wait(queue.submit(text, limit))
        ((answer, labels),) = pad_answers(responses, 1)
        return parse_core(labels) if answer == UNSAT else None, seconds

    core, seconds = solve(hypotheses, queue.seconds)
    for name in reversed(size.clauses):
        if core is not None and name in core and name != goal:
            smaller, used = solve([other for other in core if other != name], max(seconds, MIN_DELETION_SECONDS))
            if smaller is not None:
                core, seconds = smaller, used
    return core


def _mentions_quorum(formula: logic.Term) -> bool:
    return any(part.name.startswith("quorum/") for part in logic.subterms(formula))
