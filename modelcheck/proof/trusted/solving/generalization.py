"""Prove goals for any number of processes from the hypotheses that they need at a fixed size.

No clause about quorums is expanded here. It keeps its quantifiers, or `instance_search` selects its instances.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode.alternation import has_quorum_alternation
from oneleader.modelcheck.proof.trusted.encode.obligations import EVERYWHERE_SUFFIX, Uses
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from oneleader.modelcheck.proof.trusted.scope import describe_sizes
from oneleader.modelcheck.proof.trusted.solving.instance_search import InstanceResult, find_instances
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem, SizeProof
from oneleader.modelcheck.proof.trusted.solving.size_solver import (
    QUICK_QUERY_SECONDS,
    UsedHypotheses,
    is_proved_from,
    solve_obligations,
)
from oneleader.modelcheck.proof.trusted.solving.solver_queue import SolverQueue


def try_cores(
    queue: SolverQueue,
    size: SizeProblem,
    cores: Mapping[str, Uses],
    known: Mapping[str, Uses],
    refuted: Collection[tuple[str, str]],
) -> SizeProof:
    """Try each goal briefly with its `known` hypotheses or else its core. Those that need quorums stay unknown."""
    uses: UsedHypotheses = {}
    open_goals = dict.fromkeys(refuted, "sat")
    for obligation in size.obligations:
        selected = uses[obligation.name] = dict(known.get(obligation.name, {}))
        for goal in (goal.name for goal in obligation.goals if goal.name not in selected):
            core = cores.get(obligation.name, {}).get(goal, size.clauses)
            hypotheses = [item for item in obligation.hypotheses if item.name in core or item.name not in size.clauses]
            whole = {item.name for item in hypotheses if has_quorum_alternation(item.formula)}
            selected[goal] = tuple(item.name + EVERYWHERE_SUFFIX * (item.name in whole) for item in hypotheses)
            if whole:
                open_goals.setdefault((obligation.name, goal), "unknown")
    brief = replace(queue, seconds=min(queue.seconds, QUICK_QUERY_SECONDS))
    results = []
    for result in solve_obligations(brief, size, uses, open_goals, {}):
        # A model of only some hypotheses does not refute a goal.
        answers = (
            "unknown"
            if answer == "sat" and result.file.name in uses and (result.file.name, goal) not in refuted
            else answer
            for goal, answer in zip(result.file.goals, result.answers, strict=True)
        )
        results.append(replace(result, answers=tuple(answers)))
    return SizeProof(None, describe_sizes(size.setting), tuple(results), "", uses)


def retry_with_instances(
    queue: SolverQueue, size: SizeProblem, proof: SizeProof, cores: Mapping[str, Uses]
) -> SizeProof:
    """Search for the instances that prove each open goal, among the clauses of its core and then among all."""
    obligations = {item.name: item for item in size.obligations}
    run, seconds = queue.pool.run, 2 * queue.seconds

    def search(names: tuple[str, str]) -> InstanceResult:
        obligation, core = obligations[names[0]], cores[names[0]][names[1]]
        goal = next(goal for goal in obligation.goals if goal.name == names[1])
        few = tuple(item for item in obligation.hypotheses if item.name in core or item.name not in size.clauses)
        result = find_instances(size.setting, replace(obligation, hypotheses=few), goal, seconds, run)
        return result if result.uses or result.suspect else find_instances(size.setting, obligation, goal, seconds, run)

    goals = [(item.file.name, goal) for item in proof.answers for goal in item.open]
    goals = [(name, goal) for name, goal in goals if name in obligations and goal in cores.get(name, ())]
    uses = {name: dict(goal_uses) for name, goal_uses in proof.uses.items()}
    answered = {(item.file.name, goal): answer for item in proof.answers for goal, answer in item.iter_answers()}
    suspects = {}
    for (name, goal), result in zip(goals, map_forked(search, goals, run), strict=True):
        if result.uses and is_proved_from(queue, size, obligations[name], goal, result.uses):
            uses[name][goal] = result.uses
        elif result.suspect in size.clauses:
            suspects[name, goal] = result.suspect
    seen = {result.file.text: result for result in proof.answers if result.shown}
    return replace(proof, answers=solve_obligations(queue, size, uses, answered, seen), uses=uses, suspects=suspects)
