"""The plans that answer a request with the model checker. No other module starts its runner for a verdict."""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy
from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.decide.inquiry import End, Inquiry, Plan
from oneleader.modelcheck.decide.known_runs import RunFilter, iter_runs, may_have_runs
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.decide.time_limit import TimeLimit
from oneleader.modelcheck.evidence.facts import Method, state_run
from oneleader.modelcheck.evidence.ledger import Grades
from oneleader.modelcheck.evidence.table import Answer, Mark
from oneleader.modelcheck.native.compilation.precompile import allow_precompilation
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.advice.coverage_gaps import judge_coverage
from oneleader.modelcheck.search.advice.iterative_bounds import raise_bounds
from oneleader.modelcheck.search.advice.premises import add_unmet_premises
from oneleader.modelcheck.search.facts import state_proofs, state_verdicts, state_violations
from oneleader.modelcheck.search.options import build_default_options, has_own_assumptions
from oneleader.modelcheck.search.random_runs.sampling_turns import sample_in_turns
from oneleader.modelcheck.search.random_runs.walks import WalkViolation, find_walk_violation
from oneleader.modelcheck.search.schedule import plan as schedules
from oneleader.modelcheck.search.schedule import tasks
from oneleader.modelcheck.search.schedule.evidence import SafetyProof
from oneleader.modelcheck.search.schedule.runner import Runner
from oneleader.modelcheck.search.verdict import Exploration, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.source_check.pending import check_source_beside
from oneleader.modelcheck.traces.trace import Trace

WITHIN_BOUNDS: Grades = {Method.SEARCH: Mark.CHECKED}
"""The grades of a command that requires an answer from each of its checks."""


def _search(
    inquiry: Inquiry, run: RunContext, *, schedule: tasks.Plan, needs_coverage: bool = False, is_whole: bool = False
) -> Reason:
    """Run the model checker. If the search `is_whole`, it also takes known runs and proofs, and explains its result."""
    request, listener = inquiry.request, inquiry.request.listener
    options = request.options.with_run(run)

    def publish(verdict: Verdict) -> Verdict:
        if is_whole:
            verdict = _explain(verdict, request, run)
        inquiry.wait_for_source_check()
        with suppress(KeyboardInterrupt):  # Ctrl-C must not discard the verdict.
            found = (fact for search in verdict.explorations for fact in state_violations(search))
            inquiry.ledger.add(*(fact for fact in found if fact.run is not None))
        listener.on_verdict(verdict)
        return verdict

    def excuse(found: WalkViolation, show: Callable[[WalkViolation], None]) -> None:
        show(found)
        if found.trace.violation is not None and not (request.is_strict or found.trace.violation.excuses):
            inquiry.ledger.add(state_run(found.trace, Method.WALKS, is_optional=True))

    if options.sampling is not None:
        sampled = sample_in_turns(request.protocol, request.checks, options, options.sampling, listener.on_remark)
        inquiry.verdicts += map(publish, sampled)
        return Reason.INCONCLUSIVE
    proofs = [SafetyProof(inquiry.ledger.protocol, tuple(request.proofs))] if request.proofs else []
    runner = Runner(
        tasks.Request(
            request.protocol,
            request.checks,
            options,
            reuse=request.reuses_searches and is_reuse_enabled(),
            model_seconds=request.model_seconds,
            asks_liveness=request.asks_liveness,
            walks=request.walks,
            timely=request.timely,
            is_strict=request.is_strict,
            prover=_choose_prover(request, run) if is_whole else None,
            evidence=(*proofs, *request.evidence),
            known_runs=_find_known_runs(request, run) if is_whole else None,
            has_known_runs=partial(may_have_runs, request.protocol, run),
            needs_coverage=needs_coverage,
            on_remark=listener.on_remark,
            on_size=listener.on_size,
            on_beyond=partial(excuse, show=listener.on_beyond),
            on_stall=partial(excuse, show=listener.on_stall),
            on_timely=listener.on_timely,
            on_verdict=publish,
        )
    )
    inquiry.agenda = runner.agenda
    inquiry.verdicts += runner.run(schedule)
    inquiry.is_interrupted |= runner.is_interrupted
    return Reason.INCONCLUSIVE


def _explain(verdict: Verdict, request: Request, run: RunContext) -> Verdict:
    if (check := next((check for check in request.checks if check.name == verdict.check), None)) is not None:
        verdict = judge_coverage(request.protocol, check, verdict, request.options.with_run(run))
    return replace(verdict, explorations=tuple(map(_explain_dead_end, verdict.explorations)))


def _explain_dead_end(exploration: Exploration) -> Exploration:
    trace = exploration.trace
    if trace is None or trace.violation is None or trace.violation.lasting is None:
        return exploration
    from oneleader.modelcheck.liveness.timely.explanation import explain_aftermath  # Most runs do not need it.

    with suppress(KeyboardInterrupt):  # The run matters more than its explanation.
        trace = explain_aftermath(trace)
    return replace(exploration, trace=trace)


def _find_known_runs(request: Request, run: RunContext) -> Callable[[], Iterable[Trace]] | None:
    """Return the source of the stored violations, unless the request is confined to its bounds."""
    spec, scope, options = request.protocol, request.walks, request.options
    if not request.is_strict or scope is None or not scope.raises_bounds or options.limits.max_depth is not None:
        return None
    if not has_own_assumptions(spec, options):
        return None
    wanted = RunFilter(
        sizes=scope.sizes or None,
        asks_liveness=options.fairness in (None, spec.fairness),
        has_other_timers=options.pace != Pace(),
    )
    return partial(iter_runs, spec, run, wanted)


def _choose_prover(request: Request, run: RunContext) -> tasks.SafetyProver | None:
    """Allow a proof only for the spec's own checks with the default method. Limits do not change the question."""

    def prove(
        models: Sequence[Model], own: RunContext, may_search: bool, on_solved: Callable[[], None]
    ) -> list[SafetyProof | Trace]:
        from oneleader.modelcheck.decide.checked_models import prove_models  # The prover is slow to import.

        return prove_models(request.protocol, models, own, may_search, on_solved)

    limits = request.options.limits
    default = build_default_options(ScheduleProver(), limits.threads)
    default = default.with_limits(memory_bytes=limits.memory_bytes, seconds=limits.seconds)
    default = replace(default, recovery_budget=request.options.recovery_budget, pace=request.options.pace)
    is_default = request.options == default and not request.beyond_seconds and not run.cache.is_active
    return prove if is_default and all(check in request.protocol.checks for check in request.checks) else None


def _test_premises(inquiry: Inquiry, run: RunContext) -> Reason:
    request, verdicts = inquiry.request, inquiry.verdicts
    protocol, options = request.protocol, request.options.with_run(run)
    # A check that the user has left out may be the one that meets a premise.
    has_all_checks = all(check in request.checks for check in protocol.checks)
    is_strict = request.is_strict and has_all_checks and has_own_assumptions(protocol, options)
    try:
        verdicts[-1] = add_unmet_premises(verdicts, options, is_strict=is_strict)
    except KeyboardInterrupt:
        inquiry.is_interrupted = True
        if is_strict:
            verdicts[-1] = replace(verdicts[-1], answer=Answer.UNKNOWN, reason="interrupted")
    return Reason.INCONCLUSIVE


def _may_lack_leader_change(inquiry: Inquiry) -> bool:
    has_held = all(verdict.answer is Answer.HOLDS for verdict in inquiry.verdicts)
    has_walks = inquiry.agenda is not None and inquiry.agenda.request.walks is not None
    return has_held and has_walks and inquiry.request.protocol.leader is not None and not inquiry.is_interrupted


def _cover_leader_change(inquiry: Inquiry, run: RunContext) -> Reason:
    from oneleader.modelcheck.search.advice.leader_change import cover_leader_change  # A violation does not need it.

    request, verdicts = inquiry.request, inquiry.verdicts
    may_raise = request.is_strict and request.walks is not None and request.walks.raises_bounds
    options = request.options.with_run(run)
    try:
        verdicts[-1] = cover_leader_change(
            verdicts, request.checks, options, may_raise=may_raise, model_seconds=request.model_seconds
        )
    except KeyboardInterrupt:
        inquiry.is_interrupted = True
        verdicts[-1] = replace(verdicts[-1], answer=Answer.UNKNOWN, reason="interrupted")
    inquiry.is_interrupted |= verdicts[-1].is_interrupted
    if verdicts[-1].answer is Answer.VIOLATED:
        request.listener.on_verdict(verdicts[-1])
    return Reason.INCONCLUSIVE


def _may_raise_bounds(inquiry: Inquiry) -> bool:
    has_held = all(verdict.answer is Answer.HOLDS for verdict in inquiry.verdicts)
    return bool(inquiry.request.beyond_seconds) and has_held and not inquiry.is_interrupted


def _raise_bounds(inquiry: Inquiry, run: RunContext) -> Reason:
    request, last = inquiry.request, inquiry.verdicts[-1]
    options = request.options.with_run(run)
    inquiry.deepening = raise_bounds(request.protocol, last, request.checks[-1], options, request.beyond_seconds)
    return Reason.INCONCLUSIVE


def _walk(inquiry: Inquiry, run: RunContext) -> End | Reason:
    request = inquiry.request
    assert request.walks is not None
    with suppress(OutOfTimeError):
        found = find_walk_violation(request.protocol, request.checks, request.walks, request.options.with_run(run))
        if found is not None:
            inquiry.ledger.add(replace(state_run(found.trace, Method.WALKS), detail=found))
            return End.DECIDED
    return Reason.INCONCLUSIVE


def _prepare_check(inquiry: Inquiry, run: RunContext) -> RunContext:
    inquiry.wait_for_source_check = inquiry.cleanup.enter_context(check_source_beside(inquiry.request.protocol, run))
    return inquiry.cleanup.enter_context(allow_precompilation(run))


def _enter_verdicts(inquiry: Inquiry, _: End | Reason) -> None:
    deepening, agenda = inquiry.deepening, inquiry.agenda
    deeper = [] if deepening is None or deepening.violated is None else [deepening.violated]
    with suppress(KeyboardInterrupt):  # Ctrl-C must not discard the verdict.
        if agenda is not None and agenda.request.prover is not None and not deeper:
            proofs = (fact for proof in agenda.record.proofs for fact in proof.facts)
            inquiry.ledger.add_stored(*state_proofs(proofs, inquiry.verdicts))
        inquiry.ledger.add(*state_verdicts([*inquiry.verdicts, *deeper], () if agenda is None else agenda.walks.tested))


def _plan_search(schedule: tasks.Plan, *, needs_coverage: bool = False) -> Plan:
    """Return the plan that runs one schedule of the model checker, and nothing else."""
    attempt = partial(_search, schedule=schedule, needs_coverage=needs_coverage)
    return Plan((Strategy("", attempt),), conclude=_enter_verdicts)


def plan_repeatable_check(limit: TimeLimit, *, is_thorough: bool) -> Plan:
    """Return the plan of a report's checks. It has no CPU budgets, so a reader gets the same results on any machine."""
    schedule = schedules.MODEL_BY_MODEL if is_thorough else schedules.REPEATABLE
    return _plan_search(limit.apply(schedule), needs_coverage=True)


CHEAP_SEARCH = _plan_search(schedules.REFUTATION)
"""The search for a violation that every command with a verdict runs. It may leave any question open."""
TIMELY_RUNS = _plan_search(schedules.TIMELY_RUNS)
"""The part of that search that can refute a spec whose safety and recovery are proved."""
FULL_SEARCH = _plan_search(schedules.CHEAPEST_FIRST)
"""The cheap search, and then the searches that decide the rest."""
WALKS = Plan((Strategy("", _walk),))
"""Only the random walks. The detail of their violation is a `WalkViolation`."""

CHECK = Plan(
    (
        Strategy("", partial(_search, schedule=schedules.CHEAPEST_FIRST, needs_coverage=True, is_whole=True)),
        Strategy("", _cover_leader_change, _may_lack_leader_change),
        Strategy("", _test_premises, lambda inquiry: inquiry.request.walks is not None and not inquiry.is_interrupted),
        Strategy("", _raise_bounds, _may_raise_bounds),
    ),
    _prepare_check,
    _enter_verdicts,
)
"""The plan of `check`, which `generate` follows with a budget."""
