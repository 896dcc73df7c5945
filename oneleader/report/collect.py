"""Gather the results for a report: model check the spec, prove it, and run the requested optional sections.

Writing and verifying a report share this code. When a report is verified, its embedded certificate is rechecked and no
proof search runs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.budgets import RECOVERY_BUDGET_STATES
from oneleader.modelcheck.base.outcome import Limits, raise_if_interrupted
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.liveness.results import Reason, TimelyResult
from oneleader.modelcheck.proof.explain.counterexamples import describe_violation
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.proof.trusted.certificate.manifest import CertificateContents
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM
from oneleader.modelcheck.render.chart import render_chart
from oneleader.modelcheck.render.conditions import warn_of_timely_findings
from oneleader.modelcheck.render.summary import describe_passed_size
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import CHECK_ENGINE, Options
from oneleader.modelcheck.search.random_runs import timely_runs
from oneleader.modelcheck.search.schedule.plan import MODEL_BY_MODEL, REPEATABLE
from oneleader.modelcheck.search.schedule.runner import Runner
from oneleader.modelcheck.search.schedule.tasks import Request
from oneleader.modelcheck.search.verdict import Answer, Exploration, Verdict
from oneleader.modelcheck.source_check.background import check_source
from oneleader.modelcheck.source_check.pending import defer_checks, wait_for_checks
from oneleader.modelcheck.traces.trace import Trace
from oneleader.report.clauses import ClauseJustification, justify_clauses
from oneleader.report.evidence import Evidence, RefutedProperty, add_leader_witness, remove_leader_witness
from oneleader.report.model import StepDuration, TraceSection
from oneleader.report.optional_sections import Extras, iter_violations, list_durations, list_simulation_failures
from oneleader.report.proofs import list_proved_properties
from oneleader.report.scope import Scope
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, Protocol
from oneleader.tools.explorer.frames import convert_for_report

MEMORY_LIMIT_BYTES = 2**28
"""The memory limit in bytes for the search of one size. Unlike a time limit, it does not depend on machine load."""


@immutable
class CertificateArchive:
    """A parsed certificate together with its archive, `content`.

    `whole` is the spec extended with the invariant, and `measured` holds the solver times.
    """

    claimed: CertificateContents
    whole: Protocol
    content: bytes
    measured: tuple[StepDuration, ...] = ()


@immutable
class ProverViolation:
    """A run that the prover has found, and the trace file from which it was replayed."""

    trace: Trace
    text: str


ProverResult = CertificateArchive | ProverViolation | None
"""What the prover contributes to a report. It is None if nothing is decided."""
Certify = Callable[[Protocol, RunContext], ProverResult]


@immutable
class ReportInputs:
    """All inputs of a report. `needed` explains each clause, keyed by proof directory and then by clause name."""

    evidence: Evidence
    certified: CertificateArchive | None
    extras: Extras
    needed: Mapping[str, Mapping[str, ClauseJustification]]
    measured: tuple[StepDuration, ...]
    violation: ProverViolation | None = None


def collect_inputs(
    protocol: Protocol,
    all_checks: bool | None,
    certify: Certify,
    extras: Callable[[ProverResult], Extras],
    run: RunContext,
    *,
    scope: Scope = Scope(),
    on_result: Callable[[str], None] = lambda _: None,
) -> ReportInputs:
    """Run the checks, obtain the certificate and compute the optional sections.

    Unless `all_checks` says whether the later checks run, they do so only if nothing is proved.
    `on_result` receives a line for each result of the checks.

    Raises:
        SpecError: A check leaves a number unbounded.
        EngineUnavailableError: No engine can search the spec.
        MissingSolverError: The solver is not available.
        KeyboardInterrupt: A search was interrupted.
    """
    check_source(protocol)
    measured: list[StepDuration] = []
    first, *others = scope.list_checks(protocol)
    verdicts = list(_run_checks(protocol, [first], scope, run, measured, on_result))
    timely = () if _has_safety_violation(verdicts) else timely_runs.list_all_results(protocol, run)
    for warning in warn_of_timely_findings(timely):
        on_result(warning)
    result = None if _has_safety_violation(verdicts) else certify(protocol, run)
    certified, violation = (None, result) if isinstance(result, ProverViolation) else (result, None)
    is_proved = certified is not None and any(group.claims.proved for group in certified.claimed.groups)
    lacks_evidence = not is_proved and violation is None and not _has_safety_violation(verdicts)
    if lacks_evidence if all_checks is None else all_checks:
        # Without a proof, the checks are the only evidence, so all of them run.
        verdicts += _run_checks(protocol, others, scope, run, measured, on_result)
    needed = {}
    if certified is not None:
        groups = (group for group in certified.claimed.groups if group.claims.proved)
        needed = {group.directory: justify_clauses(group, certified.whole, run) for group in groups}
    sections = extras(result)
    guarantees = () if certified is None else certified.claimed.manifest.guarantees
    evidence = Evidence(
        protocol=protocol,
        verdicts=tuple(verdicts),
        proved=() if certified is None else list_proved_properties(certified.claimed, certified.whole),
        left_open=() if certified is None else certified.claimed.manifest.left_open,
        further=(*_list_refuted(violation), *iter_violations(sections), *_list_dead_ends(timely)),
        timely=timely,
        failed=list_simulation_failures(sections),
        recovery=() if certified is None else certified.claimed.manifest.recovery,
        guarantees=tuple(entry.name for entry in guarantees),
        largest_sizes=tuple((entry.name, entry.largest_size) for entry in guarantees),
        restored=tuple(name for entry in guarantees if entry.name is Guarantee.REJOIN for name in entry.basis.restored),
        has_rewritten_counters=certified is not None and certified.claimed.manifest.counters is not None,
        uses_membership_theorem=certified is not None and MEMBERSHIP_THEOREM in certified.claimed.manifest.invariant,
    )
    measured += () if certified is None else certified.measured
    return ReportInputs(evidence, certified, sections, needed, (*measured, *list_durations(sections)), violation)


def _list_refuted(violation: ProverViolation | None) -> Iterator[RefutedProperty]:
    if violation is not None:
        failure = describe_violation(violation.trace)
        yield RefutedProperty(failure.violated[0], violation.trace.model, failure.reason, violation.trace)


def _list_dead_ends(timely: Sequence[TimelyResult]) -> Iterator[RefutedProperty]:
    for result in timely:
        if result.trace is not None and not result.is_stall:
            reason = f"{describe_sizes(result.model)}: {result.claim.name}: {Reason.DEAD_END.description}"
            yield RefutedProperty(result.claim.name, result.model, reason, result.trace)


# Checks --------------------------------------------------------------------------------------------------------------


def _run_checks(
    protocol: Protocol,
    checks: Sequence[Check],
    scope: Scope,
    context: RunContext,
    measured: list[StepDuration],
    on_result: Callable[[str], None],
) -> Iterator[Verdict]:
    """Run each check with an empty record. A stored result could add what the reader's plan does not reach."""
    options = Options(
        Limits(context.jobs, MEMORY_LIMIT_BYTES),
        replace(CHECK_ENGINE, is_repeatable=True),
        recovery_prover=ScheduleProver(),
        recovery_budget=0 if scope.is_thorough else RECOVERY_BUDGET_STATES,
    )
    for check in checks:
        with defer_checks(context.labelled(f"check {check.name}")) as run:
            request = Request(
                add_leader_witness(protocol),
                (check,),
                options.with_run(run),
                needs_coverage=True,
                on_size=lambda searches: on_result(describe_passed_size(searches)),
            )
            (verdict,) = Runner(request).run(MODEL_BY_MODEL if scope.is_thorough else REPEATABLE)
            if verdict.answer is not Answer.HOLDS:
                on_result(f"check {check.name}: {verdict.answer.value} ({verdict.reason})")
            raise_if_interrupted(verdict)
            wait_for_checks(run)  # A report with a counterexample still lists what holds.
        measured += (_measure_exploration(check, exploration) for exploration in verdict.explorations)
        yield verdict


def _measure_exploration(check: Check, exploration: Exploration) -> StepDuration:
    seconds = exploration.outcome.seconds if exploration.outcome is not None else 0.0
    seconds += sum(result.seconds for result in exploration.liveness)
    return StepDuration(what=f"check {check.name}, {describe_sizes(exploration.model)}", seconds=round(seconds, 2))


def _has_safety_violation(verdicts: list[Verdict]) -> bool:
    """Return whether a check found a violation other than of liveness, which makes a proof attempt pointless."""
    return any(
        exploration.answer is Answer.VIOLATED and not any(result.is_violated for result in exploration.liveness)
        for verdict in verdicts
        for exploration in verdict.explorations
    )


def build_trace_section(title: str, run: Trace) -> TraceSection:
    """Convert a trace to its representation in a report."""
    trace = remove_leader_witness(run)
    return TraceSection(title=title, chart=render_chart(trace), played=convert_for_report(trace))
