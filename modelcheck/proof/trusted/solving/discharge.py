"""Discharge proof obligations with Z3, goal by goal, and record which hypotheses each goal needs.

The first size (any number of processes, if requested) is solved with all hypotheses, and the solver returns an unsat
core. The other sizes use only the hypotheses of that core, which is faster and gives more readable queries. They fall
back to all hypotheses if the core is insufficient. If that first size takes long, it is postponed, and three processes
supply the cores instead. They always do if the clauses about quorums have too many instances.

If inference has supplied the hypotheses, the fixed sizes come first. Z3 refutes a false goal quickly at a fixed size,
but runs until its time limit for any number of processes.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.budgets import ANY_SIZE_HEAD_START_SECONDS
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.trusted.encode.alternation import has_quorum_alternation, only_denies_quorums
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.instance_hints import name_hinted_clause
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    AT_GOAL_SUFFIX,
    AT_TOKEN_SUFFIX,
    EVERYWHERE_SUFFIX,
    Goal,
    Uses,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.scope import describe_sizes, expand_size
from oneleader.modelcheck.proof.trusted.solvers import Z3Pool, open_z3_pool
from oneleader.modelcheck.proof.trusted.solving.any_size_retry import find_refuted_goals, retry_any_size
from oneleader.modelcheck.proof.trusted.solving.generalization import try_cores
from oneleader.modelcheck.proof.trusted.solving.size_problem import (
    SizeProblem,
    SizeProof,
    describe_disjoint_quorums,
    describe_unsupported,
)
from oneleader.modelcheck.proof.trusted.solving.size_solver import (
    FIRST_ATTEMPT_SECONDS,
    SMALL_SIZE,
    UsedHypotheses,
    prove_size,
)
from oneleader.modelcheck.proof.trusted.solving.small_cores import can_find_small_cores, find_small_cores
from oneleader.modelcheck.proof.trusted.solving.solver_queue import SolverQueue
from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN
from oneleader.spec.protocol import Constant

type Needs = Mapping[tuple[str, str], tuple[str, ...]]
"""The clauses that are probably sufficient, by step name and goal. The step name is empty for a goal about states."""
MAX_SCRIPT_CHARACTERS = 500_000
"""Z3 takes longer to work through such a script than three processes take to supply small cores."""
LEADER_UNIQUE = "leader_unique"
"""The name of the inferred clause that restates `one_leader_per_token`."""


def discharge(
    settings: Mapping[int | None, Setting],
    clauses: tuple[str, ...],
    seconds: float,
    run: RunContext,
    *,
    needs: Needs | None = None,
    known_uses: Mapping[str, Uses] | None = None,
    earlier: Iterable[SizeProof] = (),
    on_solved: Callable[[SizeProof], None] = lambda _: None,
) -> tuple[SizeProof, ...]:
    """Solve the obligations of each size.

    Args:
        settings: The setting for each size, where None means any number of processes.
        clauses: The names of the properties that form the invariant.
        seconds: The time limit of each query.
        run: The run that provides the solver threads.
        needs: Hints from invariant inference about the clauses that each goal needs.
        known_uses: The hypotheses that sufficed for each goal in an earlier run. They are tried first.
        earlier: Proofs for a prefix of the clauses. Their goals keep their hypotheses, and are not solved again.
        on_solved: Receives the result of each size, so that a caller can keep it if the others are interrupted.

    Raises:
        MissingSolverError: Z3 is not installed.
    """
    complete = {proof.size: proof for proof in earlier if proof.proved}
    size_problems = [SizeProblem(size, setting, clauses, complete.get(size)) for size, setting in settings.items()]
    wants_cores = needs is None and not complete and all(map(can_find_small_cores, size_problems))
    has_larger = any(size is None or size > SMALL_SIZE for size in settings)
    starts_small = wants_cores and any(_has_many_instances(problem, known_uses or {}) for problem in size_problems)
    if starts_small and has_larger and SMALL_SIZE not in settings:
        first = size_problems[0].setting
        small = replace(first, sizes=expand_size(first.protocol, SMALL_SIZE))
        size_problems.insert(0, SizeProblem(SMALL_SIZE, small, clauses))
    refusals = {}
    for size_problem in size_problems:
        run.check()
        refusals[size_problem.size] = size_problem.refusal()
    covered = sorted(
        (size_problem for size_problem in size_problems if not refusals[size_problem.size]),
        key=lambda size_problem: size_problem.size is not None,
    )
    proofs: dict[int | None, SizeProof] = {}
    uses: defaultdict[str, dict[str, tuple[str, ...]]] = defaultdict(dict)
    uses.update({name: dict(goal_uses) for name, goal_uses in (known_uses or {}).items()})
    hinted = {name: dict(goal_uses) for name, goal_uses in uses.items()}

    def solve(pool: Z3Pool, size_problem: SizeProblem) -> None:
        is_general = size_problem.size is None
        refuted = find_refuted_goals(proofs) if is_general else set()
        is_brief = is_general and covered[1:] and (needs is None or refuted)
        queue = SolverQueue(pool, min(seconds, FIRST_ATTEMPT_SECONDS) if is_brief else seconds)
        try:
            guide = (hinted if is_general else uses) if needs is None else choose_hypotheses(size_problem, needs)
            for name, goal_uses in (*(hinted.items() if needs else ()), *size_problem.proved_earlier.items()):
                guide[name] = {**guide.get(name, {}), **goal_uses}
            if size_problem.size == SMALL_SIZE and wants_cores and (has_larger or starts_small):
                for name, cores in find_small_cores(queue, size_problem, guide).items():
                    guide[name] |= cores
            if is_general and starts_small and SMALL_SIZE in proofs:
                proof = try_cores(queue, size_problem, proofs[SMALL_SIZE].uses, guide, refuted)
            else:
                proof = prove_size(queue, size_problem, guide, refuted)
            proofs[size_problem.size] = proof
        except UnprovableError as problem:  # Some formulas fail only when they are rendered.
            refusals[size_problem.size] = describe_unsupported(problem, size_problem.setting.protocol)
            return
        for name, goal_uses in proof.uses.items():
            uses[name] = {**goal_uses, **uses[name]}
        if size_problem.size in settings:
            on_solved(proof)
            run.report(_describe_progress(size_problem, proof))

    if needs is None and not starts_small and covered[1:] and covered[0].size is None:
        with suppress(OutOfTimeError), open_z3_pool(run.within_cpu(ANY_SIZE_HEAD_START_SECONDS)) as pool:
            solve(pool, covered[0])
    with open_z3_pool(run) as pool:
        for size_problem in sorted(covered, key=lambda problem: problem.size is None):
            if size_problem.size not in proofs and not refusals[size_problem.size]:
                solve(pool, size_problem)
        if covered[1:] and None in proofs and not proofs[None].proved and not find_refuted_goals(proofs):
            run.report(f"{proofs[None].description}: retrying the open obligations with other hypotheses")
            proofs[None] = retry_any_size(SolverQueue(pool, seconds), covered, proofs)
            on_solved(proofs[None])
            run.report(_describe_progress(covered[0], proofs[None]))
    for size_problem in size_problems:
        if refusal := refusals[size_problem.size]:
            description = describe_sizes(size_problem.setting)
            run.report(f"{description}: {refusal}")
            is_unsupported = not describe_disjoint_quorums(size_problem.setting)
            proofs[size_problem.size] = SizeProof(size_problem.size, description, (), refusal, {}, is_unsupported)
    return tuple(proofs[size] for size in settings)


def _has_many_instances(size: SizeProblem, known_uses: Mapping[str, Uses]) -> bool:
    """Return whether a script with all hypotheses would be too long, judging by the step with the most goals."""
    if size.has_quorums_of_messages:
        return True
    with suppress(UnprovableError):
        if size.size is None and not known_uses and size.obligations[1:]:
            largest = max(size.obligations[1:], key=lambda obligation: len(obligation.goals))
            return len(size.text(largest, {}, cores=True)) > MAX_SCRIPT_CHARACTERS
    return False


def choose_hypotheses(size: SizeProblem, needs: Needs) -> UsedHypotheses:
    """Choose each goal's hypotheses: all background assumptions, and the clauses that inference needed.

    Clauses that only deny quorums, and wide clauses, keep their quantifiers instead of being instantiated. Any other
    clause about quorums is assumed only at the constants of the goal, in its own proof and in that of one leader per
    token. The solver must intersect the quorums of all instances.
    """
    uses: UsedHypotheses = {}
    leader = size.setting.protocol.leader
    is_literal = leader is not None and isinstance(leader.token, Constant)  # No other term then mentions the token.
    for obligation in size.obligations:
        background = [hypothesis.name for hypothesis in obligation.hypotheses if hypothesis.name not in size.clauses]
        full = {
            hypothesis.name
            for hypothesis in obligation.hypotheses
            if only_denies_quorums(hypothesis.formula) or _is_wide(hypothesis)
        }
        claiming = {item.name for item in obligation.hypotheses if has_quorum_alternation(item.formula)} - full
        uses[obligation.name] = {}
        for goal in obligation.goals:
            needed = needs.get((obligation.unit.name if obligation.unit is not None else "", goal.name), ())
            instances = [hint for hint in needed if name_hinted_clause(hint) != hint]
            named = needed if goal.name in map(name_hinted_clause, instances) else (*needed, goal.name)
            suffixes = dict.fromkeys(full, EVERYWHERE_SUFFIX)
            # A lease is handed on between clauses, so their goals need other instances.
            if size.setting.any_number and not is_literal and not size.setting.protocol.timed:
                is_about_leaders = goal.name == (ONE_LEADER_PER_TOKEN if obligation.unit is None else LEADER_UNIQUE)
                suffixes |= dict.fromkeys(claiming if is_about_leaders else claiming & {goal.name}, AT_GOAL_SUFFIX)
            clause_names = (name + suffixes.get(name, "") for name in dict.fromkeys(named) if name in size.clauses)
            at_token = (name + AT_TOKEN_SUFFIX for name in dict.fromkeys(named) if is_literal and name in size.clauses)
            uses[obligation.name][goal.name] = (*background, *clause_names, *at_token, *instances)
    return uses


def _is_wide(hypothesis: Goal) -> bool:
    """Return whether a hypothesis quantifies over so many variables that it has too many instances."""
    return hypothesis.formula.operator == "forall" and len(hypothesis.formula.arguments) > 4


def _describe_progress(size: SizeProblem, proof: SizeProof) -> str:
    shown = sum(answer.shown for answer in proof.answers)
    return f"{describe_sizes(size.setting)}: {shown} of {len(proof.answers)} obligations proved"
