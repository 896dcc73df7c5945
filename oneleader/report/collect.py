"""Gather the results for a report: model check the spec, prove it, and run the requested optional sections.

Writing and verifying a report share this code. When a report is verified, its embedded certificate is rechecked and no
proof search runs.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import field
from functools import partial

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.inquiry import decide, open_ledger
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.decide.time_limit import TimeLimit
from oneleader.modelcheck.decide.timely_plans import OUTAGES
from oneleader.modelcheck.evidence import facts
from oneleader.modelcheck.evidence.facts import Method, Proved, Refuted, state_run
from oneleader.modelcheck.evidence.scopes import may_replace_searches
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.results import Reason, TimelyResult
from oneleader.modelcheck.proof.trusted.certificate.manifest import CertificateContents
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM
from oneleader.modelcheck.render.chart import render_chart
from oneleader.modelcheck.render.conditions import warn_of_timely_findings
from oneleader.modelcheck.search.conditions import FAILS_WITH_TIMERS
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.source_check.background import check_source
from oneleader.modelcheck.traces.trace import Trace, is_liveness_violation
from oneleader.report.checker import Checker
from oneleader.report.checker import ProverViolation as ProverViolation
from oneleader.report.clauses import ClauseJustification, justify_clauses
from oneleader.report.evidence import Evidence, remove_leader_witness
from oneleader.report.model import StepDuration, TraceSection
from oneleader.report.optional_sections import (
    Extras,
    iter_violations,
    list_compared_violations,
    list_durations,
    list_simulation_failures,
)
from oneleader.report.proofs import state_certificate
from oneleader.report.scope import Scope
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.tools.explorer.frames import convert_for_report


@immutable
class CertificateArchive:
    """A parsed certificate together with its archive, `content`.

    `whole` is the spec extended with the invariant, and `measured` holds the solver times.
    """

    claimed: CertificateContents
    whole: Protocol
    content: bytes
    measured: tuple[StepDuration, ...] = ()


type ProverResult = CertificateArchive | ProverViolation | None
"""What the prover contributes to a report. It is None if nothing is decided."""
type Certify = Callable[[Protocol, RunContext], ProverResult]


@immutable
class ReportInputs:
    """All inputs of a report. `needed` explains each clause, keyed by proof directory and then by clause name."""

    evidence: Evidence
    certified: CertificateArchive | None
    extras: Extras
    needed: Mapping[str, Mapping[str, ClauseJustification]]
    measured: tuple[StepDuration, ...]
    violation: ProverViolation | None = None
    limit: TimeLimit = field(default_factory=TimeLimit)


def collect_inputs(
    protocol: Protocol,
    certify: Certify,
    extras: Callable[[ProverResult], Extras],
    run: RunContext,
    *,
    is_brief: bool = False,
    is_unlimited: bool = False,
    limit: TimeLimit | None = None,
    violation: ProverViolation | None = None,
    scope: Scope = Scope(),
    pace: Pace = Pace(),
    on_result: Callable[[str], None] = lambda _: None,
) -> ReportInputs:
    """Run the checks, obtain the certificate and compute the optional sections.

    The checks have a memory limit. If the report `is_brief`, the later ones get only the cheap search for a violation.
    `is_unlimited` lifts these limits, but not the time `limit`. A known `violation` takes the place of that search.
    `on_result` receives a line for each result of the checks.

    Raises:
        SpecError: A check leaves a number unbounded.
        EngineUnavailableError: No engine can search the spec.
        MissingSolverError: The solver is not available.
        KeyboardInterrupt: A search was interrupted.
    """
    check_source(protocol)
    limit = limit or TimeLimit(unfinished=scope.list_unfinished())
    memory_bytes = 0 if is_unlimited and scope.is_strict() else scope.get_memory_bytes()
    checker = Checker(protocol, run, scope, on_result, memory_bytes, limit, pace)
    first, *others = checks = scope.list_checks(protocol)
    wants_later_checks = is_unlimited or not is_brief
    if not (scope.proves_first() and may_replace_searches(protocol)):
        checker.run_checks([first])
    finding: ProverViolation | Verdict | None = violation
    if finding is None and scope.is_strict() and not checker.is_violated:
        finding = checker.seek_violation()
    violation = finding if isinstance(finding, ProverViolation) else None
    runless = [finding] if isinstance(finding, Verdict) else []
    # If no proof can replace them, the later checks run while another core works on the proof.
    is_independent = scope.proves_first() and not may_replace_searches(protocol)
    if is_independent and wants_later_checks and finding is None and not checker.is_violated:
        checker.run_checks(others)
    is_unsafe = _is_unsafe_run(violation) or _has_safety_violation([*checker.verdicts, *runless])
    result = violation if is_unsafe else certify(protocol, run)
    limit.grant_reserve()
    certified = result if isinstance(result, CertificateArchive) else None
    violation = result if isinstance(result, ProverViolation) else violation
    if is_independent and violation is not None:
        del checker.verdicts[1:]  # A reader starts with that run, and so leaves out the later checks.
    proved = () if certified is None else state_certificate(certified.claimed, certified.whole)
    proofs = [fact for fact in proved if isinstance(fact, Proved)]
    recovery = () if certified is None else certified.claimed.manifest.recovery
    if not checker.verdicts:
        checker.run_checks([first], proofs, recovery)
        if checker.is_violated:  # A reader finds the check's own counterexample, which is usually shorter.
            runless = []
            if _has_safety_violation(checker.verdicts) or not _is_unsafe_run(violation):
                violation = None
                result = certified
    timely: tuple[TimelyResult, ...] = ()
    if not _has_safety_violation(checker.verdicts):
        timely = decide(Request(protocol, checks, Options(pace=pace)), OUTAGES, run).timely
    for warning in warn_of_timely_findings(timely):
        on_result(warning)
    checker.verdicts += runless
    if not is_independent and scope.runs_later_checks(
        violation is None and not checker.is_violated and wants_later_checks,
        is_proved=bool(proofs),
        has_counterexample=violation is not None or is_unsafe,
    ):
        checker.run_checks(others, *((proofs, recovery) if scope.is_strict() else ()))
    if violation is None:
        checker.cover_leader_change(checks, proofs)
    checker.test_premises()
    needed: dict[str, Mapping[str, ClauseJustification]] = {}
    if certified is not None:
        groups = (group for group in certified.claimed.groups if group.claims.proved)
        for group in groups:
            justify = partial(justify_clauses, group, certified.whole)
            needed[group.directory] = limit.attempt(f"clauses of /{group.directory}", justify, run) or {}
    sections = extras(result)
    guarantees = () if certified is None else certified.claimed.manifest.guarantees
    found = [] if violation is None else [state_run(violation.trace, Method.REPLAY)]
    evidence = Evidence(
        protocol=protocol,
        verdicts=tuple(checker.verdicts),
        proved=proved,
        left_open=() if certified is None else certified.claimed.manifest.left_open,
        further=(*found, *iter_violations(sections), *_list_timely_failures(timely)),
        timely=timely,
        pace=pace,
        needs_all_liveness=not scope.proves_first(),
        needs_vacuity_test=scope.proves_first(),
        compared=list_compared_violations(sections) if scope.is_strict() else (),
        failed=list_simulation_failures(sections),
        recovery=recovery,
        guarantees=tuple(entry.name for entry in guarantees),
        largest_sizes=tuple((entry.name, entry.largest_size) for entry in guarantees),
        restored=tuple(name for entry in guarantees if entry.name is Guarantee.REJOIN for name in entry.basis.restored),
        has_rewritten_counters=certified is not None and certified.claimed.manifest.counters is not None,
        uses_membership_theorem=certified is not None and MEMBERSHIP_THEOREM in certified.claimed.manifest.invariant,
        has_sorted_runs=certified is not None
        and any(has_order_entry(group.claims.invariant) for group in certified.claimed.groups),
    )
    open_ledger(protocol, run).add(*evidence.further)
    measured = (*checker.measured, *(() if certified is None else certified.measured))
    measured += tuple(list_durations(sections))
    return ReportInputs(evidence, certified, sections, needed, measured, violation, limit)


def _list_timely_failures(timely: Sequence[TimelyResult]) -> Iterator[Refuted]:
    for result in timely:
        if result.fails_strictly:
            finding = FAILS_WITH_TIMERS if result.is_stall else Reason.DEAD_END.description
            reason = f"{describe_sizes(result.model)}: {result.claim.name}: {finding}"
            method = Method.TIMELY_RUNS if result.is_stall else Method.SEARCH
            yield Refuted(result.claim.name, facts.Scope.of_model(result.model), method, reason, result.trace)


def _is_unsafe_run(violation: ProverViolation | None) -> bool:
    return violation is not None and not is_liveness_violation(violation.trace)


def _has_safety_violation(verdicts: list[Verdict]) -> bool:
    """Return whether a check found a violation other than of liveness, which makes a proof attempt pointless."""
    return any(
        exploration.answer is Answer.VIOLATED
        and not exploration.is_timely
        and not any(result.is_violated for result in exploration.liveness)
        for verdict in verdicts
        for exploration in verdict.explorations
    )


def build_trace_section(title: str, run: Trace) -> TraceSection:
    """Convert a trace to its representation in a report."""
    trace = remove_leader_witness(run)
    return TraceSection(title=title, chart=render_chart(trace), played=convert_for_report(trace))
