"""Solve the obligations of one size from suggested hypotheses, and find others where those are insufficient."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from concurrent.futures import Future
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode.instances import HINT_PREFIX
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    AT_GOAL_SUFFIX,
    AT_TOKEN_SUFFIX,
    CORE_NAME_PREFIX,
    EVERYWHERE_SUFFIX,
    Obligation,
    ObligationFile,
    Uses,
)
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from oneleader.modelcheck.proof.trusted.scope import describe_sizes
from oneleader.modelcheck.proof.trusted.solvers import UNDECIDED, UNSAT, extract_query, strip_push_pop
from oneleader.modelcheck.proof.trusted.solving.size_problem import ObligationResult, SizeProblem, SizeProof
from oneleader.modelcheck.proof.trusted.solving.solver_queue import Solution, SolverQueue, pad_answers
from oneleader.modelcheck.proof.trusted.solving.unsat_core import find_needed_hypotheses

FIRST_ATTEMPT_SECONDS = 2.0
"""The initial time limit of each query for any number of processes. For the queries that remain open, the unsat cores
of the fixed sizes usually help more than extra time.
"""
GUIDED_SECONDS = 5.0
"""The time limit of a query with few hypotheses."""
QUICK_QUERY_SECONDS = 1.0
"""The time limit of a query that is answered either quickly or not at all."""
INCREMENTAL_SECONDS = 0.3
"""The time limit of a query in a shared script, if it can be repeated alone."""
SMALL_SIZE = 3
"""The size at which the solver copes with all hypotheses."""
CAUTIOUS_SETTINGS = (":qi.eager_threshold 2.0", ":mbqi false")
EAGER_SETTINGS = ":relevancy 0 :arith.solver 2 :mbqi false :auto_config false"
"""For a fixed size, these avoid most timeouts on goals about quorums of messages. An undecided goal is retried."""
type UsedHypotheses = dict[str, dict[str, tuple[str, ...]]]
type OpenGoals = dict[tuple[str, str], str]
"""By obligation and goal: the hypotheses that were used, and the answers for the unproved goals."""


def prove_size(
    queue: SolverQueue, size: SizeProblem, guide: Mapping[str, Uses], refuted: Collection[tuple[str, str]] = ()
) -> SizeProof:
    """Prove one size with the hypotheses in `guide`, or with all hypotheses where those are missing or insufficient.

    `refuted` names the obligations and goals that are known to be false. They are not solved, and the others get a
    single attempt, because the size cannot be proved in any case.
    """
    uses, open_goals = _complete_guide(queue, size, guide, refuted)
    if refuted:
        answers = solve_obligations(queue, size, uses, open_goals, {})
    else:
        is_guided = any(guide.values())
        # With many messages, it takes minutes to find that a guide is insufficient, but seconds to compute a core.
        is_hasty = is_guided and size.has_many_messages
        first_queue = _limit_queries(queue, GUIDED_SECONDS) if is_hasty else queue
        known = _repair_guide(queue, size, uses, open_goals) if is_guided and size.setting.any_number else {}
        answers = solve_obligations(first_queue, size, uses, open_goals, known)
        if misguided := _list_misguided_goals(size, answers, open_goals):
            open_goals |= _replace_hypotheses(queue, size, uses, misguided)
            known = {result.file.text: result for result in answers if result.shown or not is_hasty}
            answers = solve_obligations(queue, size, uses, open_goals, known)
    return SizeProof(size.size, describe_sizes(size.setting), answers, "", uses)


def _limit_queries(queue: SolverQueue, seconds: float) -> SolverQueue:
    return SolverQueue(queue.pool, min(queue.seconds, seconds))


def _complete_guide(
    queue: SolverQueue, size: SizeProblem, guide: Mapping[str, Uses], refuted: Collection[tuple[str, str]]
) -> tuple[UsedHypotheses, OpenGoals]:
    """Add to a guide the unsat cores of the goals that it lacks, and return it with the goals that have no core."""
    settled = {(name, goal) for name, goals in guide.items() for goal in goals}.union(refuted)
    unguided = {
        obligation.name: [goal.name for goal in obligation.goals if (obligation.name, goal.name) not in settled]
        for obligation in size.obligations
    }
    cores, open_goals = _solve_with_all_hypotheses(queue, size, unguided)
    uses = {name: {**guide.get(name, {}), **cores.get(name, {})} for name in unguided}
    return uses, open_goals | dict.fromkeys(refuted, "sat")


def _list_misguided_goals(
    size: SizeProblem, answers: Sequence[ObligationResult], open_goals: OpenGoals
) -> dict[str, list[str]]:
    """Return, by obligation, the goals that have failed with selected hypotheses but may follow from all of them."""
    misguided = {
        result.file.name: [goal for goal in result.open if (result.file.name, goal) not in open_goals]
        for result in answers[len(size.quorums) :]
    }
    return {name: goals for name, goals in misguided.items() if goals}


def _replace_hypotheses(
    queue: SolverQueue, size: SizeProblem, uses: UsedHypotheses, goal_names: Mapping[str, Collection[str]]
) -> OpenGoals:
    """Replace the entries of some goals in `uses` with new unsat cores, and return the goals that have no core."""
    cores, open_goals = _solve_with_all_hypotheses(queue, size, goal_names)
    for name, goals in goal_names.items():
        kept = {goal: hypotheses for goal, hypotheses in uses[name].items() if goal not in goals}
        uses[name] = kept | cores.get(name, {})
    return open_goals


def _repair_guide(
    queue: SolverQueue, size: SizeProblem, uses: UsedHypotheses, open_goals: OpenGoals
) -> dict[str, ObligationResult]:
    """Try each goal briefly, replace its entry in `uses` if other hypotheses do better, and return the proved files.

    For any number of processes, Z3 rarely detects that hypotheses are insufficient, and runs until the time limit. A
    goal may need a clause that small instances did not, or a quorum clause at a process that its instances miss.
    """
    briefly = _limit_queries(queue, QUICK_QUERY_SECONDS)
    answers = solve_obligations(briefly, size, uses, open_goals, {})
    still_open: defaultdict[str, list[str]] = defaultdict(list)
    retries = []
    for obligation, result in zip(size.obligations, answers[len(size.quorums) :], strict=True):
        for goal in (goal for goal in result.open if (obligation.name, goal) not in open_goals):
            plain = tuple(name.removesuffix(AT_GOAL_SUFFIX) for name in uses[obligation.name][goal])
            if plain != uses[obligation.name][goal]:
                uses[obligation.name][goal] = plain
                if is_proved_from(briefly, size, obligation, goal, plain):
                    continue
            names = dict.fromkeys(name.removesuffix(EVERYWHERE_SUFFIX) for name in plain)
            whole = tuple(name + EVERYWHERE_SUFFIX if name in size.clauses else name for name in names)
            if is_proved_from(briefly, size, obligation, goal, whole):
                uses[obligation.name][goal] = whole
            else:
                still_open[obligation.name].append(goal)
                retries.append((obligation, goal, whole))
    longer = _limit_queries(queue, FIRST_ATTEMPT_SECONDS)
    cores, unproved = _solve_with_all_hypotheses(longer, size, still_open)
    for name, goal_cores in cores.items():
        uses[name] |= goal_cores
    # The brief attempt may have failed only because the machine is slow, and no later attempt uses these hypotheses.
    for obligation, goal, whole in retries:
        is_undecided = unproved.get((obligation.name, goal)) in UNDECIDED
        if is_undecided and is_proved_from(queue, size, obligation, goal, whole, GUIDED_SECONDS):
            uses[obligation.name][goal] = whole
    return {result.file.text: result for result in answers if result.shown}


def _solve_with_all_hypotheses(
    queue: SolverQueue, size: SizeProblem, goal_names: Mapping[str, Collection[str]]
) -> tuple[UsedHypotheses, OpenGoals]:
    """Solve the `goal_names` goals with all hypotheses, and return their unsat cores and the open goals.

    An undecided goal is retried alone with its quantifiers expanded, because Z3 is weaker in incremental mode. If there
    are too many messages to expand, a SAT solver computes the core, which `solve_obligations` then confirms.
    """
    uses: UsedHypotheses = {}
    open_goals: OpenGoals = {}

    def record(name: str, goals: list[str], future: Future[Solution]) -> None:
        for goal, (answer, core) in zip(goals, pad_answers(queue.wait(future)[0], len(goals)), strict=True):
            if answer == UNSAT:
                uses.setdefault(name, {})[goal] = parse_core(core)
                open_goals.pop((name, goal), None)
            else:
                open_goals[name, goal] = answer

    def try_own_clause(obligation: Obligation, goal: str) -> bool:
        # Most steps preserve a clause without help, and the other clauses can keep Z3 from seeing that.
        names = tuple(item.name for item in obligation.hypotheses if item.name == goal or item.name not in size.clauses)
        if is_proved := goal in names and is_proved_from(queue, size, obligation, goal, names, GUIDED_SECONDS):
            uses.setdefault(obligation.name, {})[goal] = names
            del open_goals[obligation.name, goal]
        return is_proved

    pending = []
    limit = QUICK_QUERY_SECONDS if size.has_many_messages else None
    for obligation in size.obligations:
        if goal_names.get(obligation.name):
            goals = [goal.name for goal in obligation.goals if goal.name in goal_names[obligation.name]]
            pending.append((obligation.name, goals, queue.submit(size.text(obligation, {}, goals, cores=True), limit)))
    for name, goals, future in pending:
        record(name, goals, future)
    undecided = [
        (obligation, goal)
        for obligation in size.obligations
        for goal in obligation.goals
        if open_goals.get((obligation.name, goal.name)) in UNDECIDED
    ]
    if not size.setting.any_number and not size.has_many_messages:
        undecided = [(obligation, goal) for obligation, goal in undecided if not try_own_clause(obligation, goal.name)]
    if size.has_many_messages:
        named = {(obligation.name, goal.name): (obligation, goal) for obligation, goal in undecided}
        cache_key = "needed hypotheses", size.setting, size.clauses
        sat_cores = map_forked(
            lambda name: find_needed_hypotheses(size.setting, *named[name], queue.pool.run),
            list(named),
            queue.pool.run,
            cache_key,
        )
        for (obligation, goal), names in zip(undecided, sat_cores, strict=True):
            if names is not None:
                uses.setdefault(obligation.name, {})[goal.name] = names
                del open_goals[obligation.name, goal.name]
        return uses, open_goals
    if size.has_quorums_of_messages and (size.size or 0) > SMALL_SIZE:
        return uses, open_goals  # Expanding their quantifiers would take minutes.
    retries = [
        (obligation.name, [goal.name], queue.submit(size.text_alone(obligation.name, goal.name)))
        for obligation, goal in undecided
    ]
    for name, goals, future in retries:
        record(name, goals, future)
    return uses, open_goals


def parse_core(core: Iterable[str]) -> tuple[str, ...]:
    """Return the hypothesis names in an unsat core.

    A hypothesis that was used only at a literal fencing token is also listed whole, for use at a fixed size.
    """
    names = [label.removeprefix(CORE_NAME_PREFIX) for label in core]
    return tuple(dict.fromkeys(part for label in names for part in (label.removesuffix(AT_TOKEN_SUFFIX), label)))


def is_proved_from(
    queue: SolverQueue,
    size: SizeProblem,
    obligation: Obligation,
    goal: str,
    hypotheses: tuple[str, ...],
    seconds: float | None = None,
) -> bool:
    """Return whether a goal follows from these hypotheses, and record it if so."""
    text = strip_push_pop(size.text(obligation, {goal: hypotheses}, [goal]))
    has_instances = any(name.startswith(HINT_PREFIX) for name in hypotheses)
    responses, _ = _solve_alone(_limit_queries(queue, seconds or queue.seconds), text, is_cautious=has_instances)
    if is_proved := [answer for answer, _ in responses] == [UNSAT]:
        size.proved_alone.add((obligation.name, goal, hypotheses))
    return is_proved


def _solve_alone(queue: SolverQueue, text: str, *, is_cautious: bool) -> Solution:
    """Solve a script with one query. If the attempt `is_cautious`, settings that create fewer instances come first."""
    for setting in CAUTIOUS_SETTINGS if is_cautious else ():
        solution = queue.wait(queue.submit(_apply_settings(text, setting), queue.seconds / 3))
        if solution[0] == [(UNSAT, ())]:
            return solution
    return queue.wait(queue.submit(text))


def _apply_settings(text: str, settings: str) -> str:
    return text.replace("\n(check-sat)\n", f"\n(check-sat-using (using-params smt {settings}))\n")


def solve_obligations(
    queue: SolverQueue,
    size: SizeProblem,
    uses: Mapping[str, Uses],
    open_goals: OpenGoals,
    known: Mapping[str, ObligationResult],
) -> tuple[ObligationResult, ...]:
    """Solve all obligations with the hypotheses in `uses`, skipping the `open_goals` and the `known` files."""
    if size.earlier is not None:
        known = {**{result.file.text: result for result in size.earlier.answers}, **known}
    pending: list[tuple[ObligationFile, list[str], Future[Solution] | None]] = [
        (file, list(file.goals), None if file.text in known else queue.submit(file.text)) for file in size.quorums
    ]
    is_easy = not size.setting.any_number and not size.has_many_messages
    is_sorted_and_fixed = has_order_entry(size.clauses) and not size.setting.any_number
    answered = dict(open_goals)
    # Z3 is weaker in incremental mode, so it may not find such a proof again.
    answered |= {(name, goal): UNSAT for name, goal, used in size.proved_alone if uses[name].get(goal) == used}
    for obligation in size.obligations:
        file = size.file(obligation, uses[obligation.name])
        for goal, hypotheses in size.proved_earlier.get(obligation.name, {}).items():
            if uses[obligation.name].get(goal) == hypotheses:
                answered[obligation.name, goal] = UNSAT
        goals = [goal for goal in file.goals if (obligation.name, goal) not in answered]
        text = file.text if len(goals) == len(file.goals) else size.text(obligation, uses[obligation.name], goals)
        # Among such clauses, a goal that is slow in incremental mode is usually quick in a script of its own.
        limit = INCREMENTAL_SECONDS if size.has_quorums_of_messages and len(goals) > 1 else None
        if limit is not None and is_sorted_and_fixed:
            text = _apply_settings(text, EAGER_SETTINGS)
            limit = QUICK_QUERY_SECONDS
        pending.append((file, goals, None if file.text in known else queue.submit(text, limit, reuses_context=is_easy)))
    results = []
    for file, goals, future in pending:
        if future is None:
            results.append(replace(known[file.text], file=file))  # The same text may have another name and outline.
            continue
        responses, seconds = queue.wait(future)
        new = dict(zip(goals, (answer for answer, _ in pad_answers(responses, len(goals))), strict=True))
        for goal in goals if len(goals) > 1 else ():
            if new[goal] in UNDECIDED:
                text = extract_query(file.text, file.goals.index(goal))
                ((new[goal], _), *_), more = _solve_alone(queue, text, is_cautious=size.has_quorums_of_messages)
                seconds += more
        answers = tuple(new.get(goal) or answered[file.name, goal] for goal in file.goals)
        results.append(ObligationResult(file, answers, seconds))
    return tuple(results)
