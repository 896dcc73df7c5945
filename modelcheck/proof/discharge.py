"""Discharge proof obligations with Z3, goal by goal, and record which hypotheses each goal needs.

The first size (any number of processes, if requested) is solved with all hypotheses, and the solver returns an unsat
core. The other sizes use only the hypotheses of that core, which is faster and gives more readable queries. They fall
back to all hypotheses if the core is insufficient.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Executor, Future
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property

from oneleader.modelcheck.base.ray_cluster import ClusterError
from oneleader.modelcheck.base.ray_executor import submit_to_cluster
from oneleader.modelcheck.checkpoint.result_cache import CacheEntry
from oneleader.modelcheck.proof.encode.alternation import only_denies_quorums
from oneleader.modelcheck.proof.encode.obligations import (
    AT_TOKEN_SUFFIX,
    CORE_NAME_PREFIX,
    EVERYWHERE_SUFFIX,
    Goal,
    Obligation,
    Uses,
    build_invariant,
    build_obligations,
    render_obligation,
)
from oneleader.modelcheck.proof.encode.quorums import build_quorum_obligations
from oneleader.modelcheck.proof.encode.setting import Setting, UnprovableError
from oneleader.modelcheck.proof.inference.deadline import Deadline, DeadlineExceededError, deadline_after
from oneleader.modelcheck.proof.parallel import is_on_a_cluster, map_forked
from oneleader.modelcheck.proof.scope import describe_sizes
from oneleader.modelcheck.proof.solvers import (
    UNDECIDED,
    UNSAT,
    SolverResponse,
    extract_query,
    open_z3_pool,
    strip_push_pop,
    z3_answers,
    z3_version,
)
from oneleader.modelcheck.proof.unsat_core import find_needed_hypotheses
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT, find_disjoint_quorums
from oneleader.spec.protocol import Constant

Tell = Callable[[str], None]
Needs = Mapping[tuple[str, str], tuple[str, ...]]
"""The clauses that are probably sufficient, by step name and goal. The step name is empty for a goal about states."""

FIRST_ATTEMPT_SECONDS = 2.0
"""The initial time limit of each query for any number of processes. For the queries that remain open, the unsat cores
of the fixed sizes usually help more than extra time.
"""

NOT_COVERED = "not covered"


@dataclass(frozen=True)
class ObligationFile:
    """An obligation as an SMT-LIB script. `goals` names its queries, in order."""

    name: str
    title: str
    text: str
    goals: tuple[str, ...]


@dataclass(frozen=True)
class ObligationResult:
    """The solver's answer for each goal of an obligation. `unsat` means that the goal is proved."""

    file: ObligationFile
    answers: tuple[str, ...]
    seconds: float

    @property
    def shown(self) -> bool:
        return not self.open

    @property
    def answer(self) -> str:
        """The combined answer: `unsat` if all goals are proved, and `sat` if some goal is false."""
        return combine_answers(self.answers)

    @property
    def open(self) -> tuple[str, ...]:
        """The goals that are not proved."""
        return tuple(goal for goal, answer in zip(self.file.goals, self.answers, strict=True) if answer != UNSAT)


def combine_answers(answers: Collection[str]) -> str:
    """Combine answers: `sat` takes precedence, and the result is `unsat` only if all answers are."""
    others = sorted((answer for answer in answers if answer != UNSAT), key=lambda answer: (answer != "sat", answer))
    return others[0] if others else UNSAT


@dataclass(frozen=True)
class SizeProof:
    """The result for one size.

    `refused` is the reason why no proof was attempted, if any. `uses` holds the sufficient hypotheses by obligation and
    goal.
    """

    size: int | None
    description: str
    answers: tuple[ObligationResult, ...]
    refused: str = ""
    uses: Mapping[str, Uses] = field(default_factory=dict)

    @property
    def proved(self) -> bool:
        return not self.refused and bool(self.answers) and all(result.shown for result in self.answers)


def build_size_obligations(setting: Setting, clauses: tuple[str, ...]) -> tuple[Obligation, ...]:
    """Build the obligations of one size, except those about quorums. Raises UnprovableError."""
    quantified = replace(setting, quantified=True)
    return build_obligations(quantified, build_invariant(quantified, clauses))


def render_obligation_files(
    setting: Setting, clauses: tuple[str, ...], uses: Mapping[str, Uses]
) -> tuple[ObligationFile, ...]:
    """Render every obligation of one size as SMT-LIB. Raises UnprovableError."""
    return _SizeProblem(None, setting, clauses).files(uses)


@dataclass(frozen=True)
class _SizeProblem:
    """The obligations of one size, with caches for their SMT-LIB text."""

    size: int | None
    setting: Setting
    clauses: tuple[str, ...]
    cache: dict[object, str] = field(default_factory=dict)
    spelled_cache: dict[object, str] = field(default_factory=dict)

    @cached_property
    def quorums(self) -> tuple[ObligationFile, ...]:
        return tuple(
            ObligationFile(name, title, text, (QUORUMS_INTERSECT,))
            for name, title, text in build_quorum_obligations(self.setting)
        )

    @cached_property
    def obligations(self) -> tuple[Obligation, ...]:
        return build_size_obligations(self.setting, self.clauses)

    def text(self, one: Obligation, uses: Uses, only: Collection[str] | None = None, cores: bool = False) -> str:
        return render_obligation(self.setting, one, uses, self.cache, only, cores)

    @cached_property
    def spelled(self) -> dict[str, Obligation]:
        """The obligations with small quantifiers expanded, which makes counterexamples easier to find."""
        if self.setting.any_number:
            return {obligation.name: obligation for obligation in self.obligations}
        expanded = build_obligations(self.setting, build_invariant(self.setting, self.clauses))
        return {obligation.name: obligation for obligation in expanded}

    @property
    def has_many_messages(self) -> bool:
        """Whether the size is fixed and there are too many possible messages to enumerate."""
        return self.setting.carries_sets and not self.setting.any_number

    def text_alone(self, name: str, goal: str) -> str:
        """Render one goal with all hypotheses as a standalone script."""
        return strip_push_pop(
            render_obligation(self.setting, self.spelled[name], {}, self.spelled_cache, [goal], cores=True)
        )

    def file(self, one: Obligation, uses: Uses) -> ObligationFile:
        return ObligationFile(one.name, one.title, self.text(one, uses), tuple(goal.name for goal in one.goals))

    def files(self, uses: Mapping[str, Uses]) -> tuple[ObligationFile, ...]:
        return (
            *self.quorums,
            *(self.file(obligation, uses.get(obligation.name, {})) for obligation in self.obligations),
        )

    def refusal(self) -> str:
        """Return the reason why this size cannot be proved, or an empty string."""
        try:
            if apart := describe_disjoint_quorums(self.setting):
                return apart
            _ = self.quorums, self.obligations
        except UnprovableError as problem:
            return _describe_unsupported(problem)
        return ""


def describe_disjoint_quorums(setting: Setting) -> str:
    """Describe two disjoint quorums at a fixed size, or return an empty string."""
    disjoint = None if setting.any_number else find_disjoint_quorums(setting.model)
    if disjoint is None:
        return ""
    kind, first, second = disjoint
    names = [", ".join(f"{kind}{number + 1}" for number in sorted(quorum)) for quorum in (first, second)]
    return f"two quorums do not intersect: {{{names[0]}}} and {{{names[1]}}}"


def is_hopeless(setting: Setting, clauses: tuple[str, ...], seconds: float) -> bool:
    """Return whether no invariant could help, because the size is unsupported or the quorum assumptions are false."""
    problem = _SizeProblem(None, setting, clauses)
    if problem.refusal():
        return True
    files = problem.quorums if setting.any_number else ()
    return any(answer == "sat" for file in files for answer, _ in z3_answers(file.text, seconds))


def _describe_unsupported(problem: UnprovableError) -> str:
    place = f" (line {problem.span.line})" if problem.span.line else ""
    return f"{NOT_COVERED}: {problem.reason}{place}"


def discharge(
    settings: Mapping[int | None, Setting],
    clauses: tuple[str, ...],
    seconds: float,
    processes: int,
    notify: Tell,
    needs: Needs | None = None,
    earlier: Iterable[SizeProof] = (),
) -> tuple[SizeProof, ...]:
    """Solve the obligations of each size.

    Args:
        settings: The setting for each size, where None means any number of processes.
        clauses: The names of the properties that form the invariant.
        seconds: The time limit of each query.
        processes: The number of solver threads.
        notify: Receives progress messages.
        needs: Hints from invariant inference about the clauses that each goal needs.
        earlier: Proofs for a subset of the clauses. Their goals are proved from the same hypotheses again.

    Raises:
        MissingSolverError: Z3 is not installed.
    """
    size_problems = [_SizeProblem(size, setting, clauses) for size, setting in settings.items()]
    refusals = {size_problem.size: size_problem.refusal() for size_problem in size_problems}
    covered = sorted(
        (size_problem for size_problem in size_problems if not refusals[size_problem.size]),
        key=lambda size_problem: size_problem.size is not None,
    )
    proofs: dict[int | None, SizeProof] = {}
    earlier_uses = {proof.size: proof.uses for proof in earlier}
    uses: defaultdict[str, dict[str, tuple[str, ...]]] = defaultdict(dict)
    with open_z3_pool(processes) as pool:
        ask = SolverQueue(pool, seconds)
        ask_briefly = SolverQueue(pool, min(seconds, FIRST_ATTEMPT_SECONDS)) if needs is None else ask
        for size_problem in covered:
            try:
                guide = uses if needs is None else _hypotheses_from_needs(size_problem, needs)
                for name, goal_uses in earlier_uses.get(size_problem.size, {}).items():
                    guide[name] = {**guide.get(name, {}), **goal_uses}
                proof = proofs[size_problem.size] = _prove_size(
                    ask_briefly if size_problem.size is None and covered[1:] else ask, size_problem, guide
                )
            except UnprovableError as problem:  # Some formulas fail only when they are rendered.
                refusals[size_problem.size] = _describe_unsupported(problem)
                continue
            for name, goal_uses in proof.uses.items():
                uses[name] = {**goal_uses, **uses[name]}
            notify(_describe_progress(size_problem, proof))
        if covered[1:] and covered[0].size is None and None in proofs and not proofs[None].proved:
            retried = _retry_any_size(ask, covered, proofs)
            if retried is not proofs[None]:
                proofs[None] = retried
                notify(_describe_progress(covered[0], retried))
    for size_problem in size_problems:
        if refusals[size_problem.size]:
            notify(f"{describe_sizes(size_problem.setting)}: {refusals[size_problem.size]}")
            proofs[size_problem.size] = SizeProof(
                size_problem.size, describe_sizes(size_problem.setting), (), refusals[size_problem.size]
            )
    return tuple(proofs[size] for size in settings)


def _hypotheses_from_needs(size: _SizeProblem, needs: Needs) -> Used:
    """Choose each goal's hypotheses: all background assumptions, and the clauses that inference needed.

    Clauses that only deny quorums, and wide clauses, keep their quantifiers instead of being instantiated.
    """
    uses: Used = {}
    leader = size.setting.protocol.leader
    is_literal = leader is not None and isinstance(leader.token, Constant)  # No other term then mentions the token.
    for obligation in size.obligations:
        background = [hypothesis.name for hypothesis in obligation.hypotheses if hypothesis.name not in size.clauses]
        full = {
            hypothesis.name
            for hypothesis in obligation.hypotheses
            if only_denies_quorums(hypothesis.formula) or _is_wide(hypothesis)
        }
        uses[obligation.name] = {}
        for goal in obligation.goals:
            named = (
                *needs.get((obligation.unit.name if obligation.unit is not None else "", goal.name), ()),
                goal.name,
            )
            clause_names = (
                name + EVERYWHERE_SUFFIX * (name in full) for name in dict.fromkeys(named) if name in size.clauses
            )
            at_token = (name + AT_TOKEN_SUFFIX for name in dict.fromkeys(named) if is_literal and name in size.clauses)
            uses[obligation.name][goal.name] = (*background, *clause_names, *at_token)
    return uses


def _is_wide(hypothesis: Goal) -> bool:
    """Return whether a hypothesis quantifies over so many variables that it has too many instances."""
    return hypothesis.formula.operator == "forall" and len(hypothesis.formula.arguments) > 4


def _retry_any_size(
    ask: SolverQueue, covered: Sequence[_SizeProblem], proofs: Mapping[int | None, SizeProof]
) -> SizeProof:
    """Retry the open goals for any number of processes, with the cores of each proved size and then with everything.

    Small sizes often hold for reasons that do not generalize, and the cores of large sizes take longer to minimize. A
    goal that is false at a fixed size is also false for any number, so nothing is retried if all open goals are.
    """
    any_size, proof, until = covered[0], proofs[None], deadline_after(GUIDED_TOTAL_TIME_FACTOR * ask.seconds)
    refuted = {
        item for size in covered[1:] for item, answer in _iter_open_goals(proofs.get(size.size)) if answer == "sat"
    }
    if refuted.issuperset(item for item, _ in _iter_open_goals(proof)):
        return proof
    for item in covered[1:]:
        if not proof.proved and item.size in proofs and proofs[item.size].proved:
            proof = _retry_with_minimal_cores(ask, any_size, proof, item, proofs[item.size].uses, until)
    return proof if proof.proved else _prove_size(ask, any_size, proof.uses)


def _iter_open_goals(proof: SizeProof | None) -> Iterator[tuple[tuple[str, str], str]]:
    """Yield ((obligation, goal), answer) for each goal that is not proved."""
    for obligation in proof.answers if proof is not None else ():
        for goal, answer in zip(obligation.file.goals, obligation.answers, strict=True):
            if answer != UNSAT:
                yield (obligation.file.name, goal), answer


def _describe_progress(size: _SizeProblem, proof: SizeProof) -> str:
    shown = sum(answer.shown for answer in proof.answers)
    return f"{describe_sizes(size.setting)}: {shown} of {len(proof.answers)} obligations proved"


GUIDED_SECONDS = 5.0
"""The time limit of a query with few hypotheses."""
GUIDED_TOTAL_TIME_FACTOR = 10
"""The total time for all such queries, as a multiple of the limit of a single query."""
QUICK_QUERY_SECONDS = 1.0
"""The time limit of a query that is answered either quickly or not at all."""


@dataclass(frozen=True)
class SolverQueue:
    """Submits queries to Z3 in a thread pool or on the cluster, with a time limit. Definite answers are cached."""

    pool: Executor
    seconds: float

    def __call__(self, text: str, seconds: float | None = None) -> Future[tuple[list[SolverResponse], float]]:
        entry = CacheEntry[tuple[list[SolverResponse], float]]((z3_version(), text))
        if entry.found:
            cached: Future[tuple[list[SolverResponse], float]] = Future()
            cached.set_result(entry.found[0])
            return cached

        def cache_result(finished: Future[tuple[list[SolverResponse], float]]) -> None:
            if not finished.cancelled() and finished.exception() is None and _is_decided(text, finished.result()[0]):
                entry.keep(finished.result())

        limit = min(self.seconds, seconds or self.seconds)
        if is_on_a_cluster():
            future = submit_to_cluster(_solve_remotely, z3_version(), text, limit)
        else:
            future = self.pool.submit(_solve_timed, text, limit)
        future.add_done_callback(cache_result)
        return future


def _is_decided(text: str, responses: list[SolverResponse]) -> bool:
    """Return whether every query has a definite answer. An interrupted solver answers only some of them."""
    return len(responses) == text.count("(check-sat") and all(answer in (UNSAT, "sat") for answer, _ in responses)


def _solve_remotely(version: str, text: str, seconds: float) -> tuple[list[SolverResponse], float]:
    """Solve on a cluster worker. Raises ClusterError if its Z3 version differs, because a proof names one solver."""
    if z3_version() != version:
        raise ClusterError(
            f"a machine in the cluster has {z3_version()}, but this one has {version}; install the same version"
        )
    return _solve_timed(text, seconds)


def _solve_timed(text: str, seconds: float) -> tuple[list[SolverResponse], float]:
    began = time.monotonic()
    answers = z3_answers(text, seconds)
    return answers, time.monotonic() - began


Used = dict[str, dict[str, tuple[str, ...]]]
Open = dict[tuple[str, str], str]
"""By obligation and goal, `Used` holds the hypotheses that were used, and `Open` the answers for unproved goals."""


def _solve_with_all_hypotheses(
    ask: SolverQueue, size: _SizeProblem, wanted: Mapping[str, Collection[str]]
) -> tuple[Used, Open]:
    """Solve the `wanted` goals with all hypotheses, and return their unsat cores and the open goals.

    An undecided goal is retried alone with its quantifiers expanded, because Z3 is weaker in incremental mode. If there
    are too many messages to expand, a SAT solver computes the core, which `_solve_obligations` then confirms.
    """
    uses: Used = {}
    refused: Open = {}

    def record(name: str, goals: list[str], future: Future[tuple[list[SolverResponse], float]]) -> None:
        for goal, (answer, core) in zip(goals, _pad_answers(future.result()[0], len(goals)), strict=True):
            if answer == UNSAT:
                uses.setdefault(name, {})[goal] = _parse_core(core)
                refused.pop((name, goal), None)
            else:
                refused[name, goal] = answer

    pending = []
    limit = QUICK_QUERY_SECONDS if size.has_many_messages else None
    for obligation in size.obligations:
        if wanted.get(obligation.name):
            goals = [goal.name for goal in obligation.goals if goal.name in wanted[obligation.name]]
            pending.append((obligation.name, goals, ask(size.text(obligation, {}, goals, cores=True), limit)))
    for name, goals, future in pending:
        record(name, goals, future)
    undecided = [
        (obligation, goal)
        for obligation in size.obligations
        for goal in obligation.goals
        if refused.get((obligation.name, goal.name)) in UNDECIDED
    ]
    if size.has_many_messages:
        named = {(obligation.name, goal.name): (obligation, goal) for obligation, goal in undecided}
        cache_key = "what a goal needs", size.setting, size.clauses
        sat_cores = map_forked(lambda name: find_needed_hypotheses(size.setting, *named[name]), list(named), cache_key)
        for (obligation, goal), names in zip(undecided, sat_cores, strict=True):
            if names is not None:
                uses.setdefault(obligation.name, {})[goal.name] = names
                del refused[obligation.name, goal.name]
        return uses, refused
    retries = [
        (obligation.name, [goal.name], ask(size.text_alone(obligation.name, goal.name)))
        for obligation, goal in undecided
    ]
    for name, goals, future in retries:
        record(name, goals, future)
    return uses, refused


def _parse_core(core: Iterable[str]) -> tuple[str, ...]:
    """Return the hypothesis names in an unsat core.

    A hypothesis that was used only at a literal fencing token is also listed whole, for use at a fixed size.
    """
    names = [label.removeprefix(CORE_NAME_PREFIX) for label in core]
    return tuple(dict.fromkeys(part for label in names for part in (label.removesuffix(AT_TOKEN_SUFFIX), label)))


def _prove_size(ask: SolverQueue, size: _SizeProblem, guide: Mapping[str, Uses]) -> SizeProof:
    """Prove one size with the hypotheses in `guide`, or with all hypotheses where those are missing or insufficient."""
    unguided = {
        item.name: [g.name for g in item.goals if g.name not in guide.get(item.name, {})] for item in size.obligations
    }
    new_uses, refused = _solve_with_all_hypotheses(ask, size, unguided)
    uses = {item.name: {**guide.get(item.name, {}), **new_uses.get(item.name, {})} for item in size.obligations}
    # With many messages, finding that a guide is insufficient takes minutes, while computing a core takes seconds.
    is_hasty = size.has_many_messages and any(guide.values())
    known: dict[str, ObligationResult] = {}
    if size.setting.any_number and any(guide.values()):
        known = _repair_guide(ask, size, uses, refused)
    answers = _solve_obligations(
        SolverQueue(ask.pool, min(ask.seconds, GUIDED_SECONDS)) if is_hasty else ask, size, uses, refused, known
    )
    missing = {
        item.file.name: [goal for goal in item.open if (item.file.name, goal) not in refused]
        for item in answers[len(size.quorums) :]
    }
    if any(missing.values()):
        retried_uses, still_open = _solve_with_all_hypotheses(ask, size, missing)
        for name, goals in missing.items():
            kept = {goal: hypotheses for goal, hypotheses in uses[name].items() if goal not in goals}
            uses[name] = {**kept, **retried_uses.get(name, {})}
        known = {item.file.text: item for item in answers if item.shown or not is_hasty}
        answers = _solve_obligations(ask, size, uses, {**refused, **still_open}, known)
    return SizeProof(size.size, describe_sizes(size.setting), answers, "", uses)


def _repair_guide(ask: SolverQueue, size: _SizeProblem, uses: Used, refused: Open) -> dict[str, ObligationResult]:
    """Try each goal briefly, replace its entry in `uses` if other hypotheses do better, and return the proved files.

    For any number of processes, Z3 rarely detects that hypotheses are insufficient, and runs until the time limit. A
    goal may need a clause that small instances did not, or a quorum clause at a process that its instances miss.
    """
    briefly = SolverQueue(ask.pool, min(ask.seconds, QUICK_QUERY_SECONDS))
    answers = _solve_obligations(briefly, size, uses, refused, {})
    still_open: defaultdict[str, list[str]] = defaultdict(list)
    for obligation, result in zip(size.obligations, answers[len(size.quorums) :], strict=True):
        for goal in (goal for goal in result.open if (obligation.name, goal) not in refused):
            names = dict.fromkeys(name.removesuffix(EVERYWHERE_SUFFIX) for name in uses[obligation.name][goal])
            whole = tuple(name + EVERYWHERE_SUFFIX * (name in size.clauses) for name in names)
            if _is_proved_from(briefly, size, obligation, goal, whole):
                uses[obligation.name][goal] = whole
            else:
                still_open[obligation.name].append(goal)
    longer = SolverQueue(ask.pool, min(ask.seconds, FIRST_ATTEMPT_SECONDS))
    for name, cores in _solve_with_all_hypotheses(longer, size, still_open)[0].items():
        uses[name] |= cores
    return {result.file.text: result for result in answers if result.shown}


def _retry_with_minimal_cores(
    ask: SolverQueue,
    size: _SizeProblem,
    proof: SizeProof,
    fixed: _SizeProblem,
    known: Mapping[str, Uses],
    until: Deadline,
) -> SizeProof:
    """Retry the open goals for any number of processes with the minimized unsat cores of a fixed size.

    Too many hypotheses distract the solver. Clauses that only deny quorums keep their quantifiers. If a core is
    insufficient, all such clauses are added, because a proof for few processes may not need them.
    """
    refused = dict(_iter_open_goals(proof))
    uses = {name: dict(goal_uses) for name, goal_uses in proof.uses.items()}
    fixed_obligations = {item.name: item for item in fixed.obligations}
    quorum_clauses = {
        core.name for item in size.obligations for core in item.hypotheses if only_denies_quorums(core.formula)
    }
    with suppress(DeadlineExceededError):
        for item in size.obligations:
            for goal, core in known.get(item.name, {}).items():
                if (item.name, goal) not in refused:
                    continue
                cores = _shrink_core(ask, fixed, fixed_obligations[item.name], goal, core)
                for tried in (cores[-1], tuple(dict.fromkeys((*cores[-1], *quorum_clauses))), *cores[-2::-1]):
                    until.check()
                    given = tuple(name + EVERYWHERE_SUFFIX * (name in quorum_clauses) for name in tried)
                    if _is_proved_from(ask, size, item, goal, given, GUIDED_SECONDS):
                        uses[item.name][goal] = given
                        del refused[item.name, goal]
                        break
    seen = {item.file.text: item for item in proof.answers}
    return replace(proof, answers=_solve_obligations(ask, size, uses, refused, seen), uses=uses)


def _shrink_core(
    ask: SolverQueue, size: _SizeProblem, obligation: Obligation, goal: str, core: tuple[str, ...]
) -> list[tuple[str, ...]]:
    """Return successively smaller sufficient sets of hypotheses, by deleting one hypothesis at a time.

    A solver's unsat core is not minimal. The proof for any number of processes may need an intermediate set.
    """
    cores = [core]
    for name in core:
        fewer = tuple(other for other in cores[-1] if other != name)
        if _is_proved_from(ask, size, obligation, goal, fewer, 3 * QUICK_QUERY_SECONDS):
            cores.append(fewer)
    return cores


def _is_proved_from(
    ask: SolverQueue,
    size: _SizeProblem,
    obligation: Obligation,
    goal: str,
    hypotheses: tuple[str, ...],
    seconds: float | None = None,
) -> bool:
    responses, _ = ask(strip_push_pop(size.text(obligation, {goal: hypotheses}, [goal])), seconds).result()
    return [answer for answer, _ in responses] == [UNSAT]


def _solve_obligations(
    ask: SolverQueue, size: _SizeProblem, uses: Mapping[str, Uses], refused: Open, known: Mapping[str, ObligationResult]
) -> tuple[ObligationResult, ...]:
    """Solve all obligations with the hypotheses in `uses`, skipping the `refused` goals and the `known` files."""
    pending: list[tuple[ObligationFile, list[str], Future[tuple[list[SolverResponse], float]] | None]] = [
        (file, list(file.goals), None if file.text in known else ask(file.text)) for file in size.quorums
    ]
    for obligation in size.obligations:
        file = size.file(obligation, uses[obligation.name])
        goals = [goal for goal in file.goals if (obligation.name, goal) not in refused]
        text = file.text if len(goals) == len(file.goals) else size.text(obligation, uses[obligation.name], goals)
        pending.append((file, goals, None if file.text in known else ask(text)))
    results = []
    for file, goals, future in pending:
        if future is None:
            results.append(known[file.text])
            continue
        responses, seconds = future.result()
        new = dict(zip(goals, (answer for answer, _ in _pad_answers(responses, len(goals))), strict=True))
        for goal in goals if len(goals) > 1 else ():
            if new[goal] in UNDECIDED:
                ((new[goal], _), *_), more = ask(extract_query(file.text, file.goals.index(goal))).result()
                seconds += more
        answers = tuple(new.get(goal) or refused[file.name, goal] for goal in file.goals)
        results.append(ObligationResult(file, answers, seconds))
    return tuple(results)


def _pad_answers(responses: list[SolverResponse], count: int) -> Iterable[SolverResponse]:
    """Return exactly `count` answers. If the solver stopped early, its reason is repeated for the remaining queries."""
    problem = next((answer for answer, _ in responses if answer not in (UNSAT, "sat")), "no answer")
    return responses[:count] + [(problem, ())] * (count - len(responses))
