"""Check a spec briefly for a command that must not pass a bug, above all before a node is built from it."""

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from oneleader.api.checking import CheckResult, run_checks
from oneleader.api.errors import InputError
from oneleader.api.real_faults import add_real_faults, has_restart, include_real_faults, list_services
from oneleader.api.results import Counterexample
from oneleader.api.safe_sizes import Cluster, list_safe_clusters
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.decide.derived_checks import derive_check
from oneleader.modelcheck.decide.inquiry import decide
from oneleader.modelcheck.decide.known_proofs import recall_proofs
from oneleader.modelcheck.decide.known_runs import find_run
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.decide.search_plans import WALKS
from oneleader.modelcheck.evidence.facts import Method, Refuted, state_run
from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.render.conditions import warn_of_timely_findings
from oneleader.modelcheck.render.next_steps import format_size_assumption
from oneleader.modelcheck.render.violation import format_violation
from oneleader.modelcheck.search.advice.vacuity import describe_unreached
from oneleader.modelcheck.search.known_specs import is_known_to_pass
from oneleader.modelcheck.search.models import list_sizes
from oneleader.modelcheck.search.options import build_default_options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.random_runs.walks import WalkViolation
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.builtin import is_proved_built_in
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, FaultKind, Protocol
from oneleader.spec.shell import quote_path


@immutable
class Vetting:
    """What is known about a spec before a node is built.

    Attributes:
        violations: The facts that refute the spec. Nothing else fails it, because the searches are brief.
        problem: The violation, the command that shows it and any way to exclude it, or an empty string.
        warnings: The tests that could not run, and the conditions on inputs that runs with realistic timing have found.
        is_safe: Whether the safety properties hold in the spec's first check.
        is_cut_short: Whether the checks have ended without an answer.
        real: The spec that was checked, with any added faults.
        services: The process types that were not restarted, because the spec takes them for an outside service.
        tried: The clusters that were searched.
        safe: Those in which all safety properties hold.
    """

    violations: tuple[Refuted, ...] = ()
    problem: str = ""
    counterexample: Counterexample | None = None
    warnings: tuple[str, ...] = ()
    is_safe: bool = False
    is_cut_short: bool = False
    real: Protocol | None = None
    services: tuple[str, ...] = ()
    tried: frozenset[Cluster] = frozenset()
    safe: frozenset[Cluster] = frozenset()


def list_checks(protocol: Protocol) -> tuple[Check, ...]:
    return protocol.checks or (derive_check(protocol),)


def vet(
    protocol: Protocol,
    spec: str,
    run: RunContext,
    deployed: Sequence[Cluster] = (),
    *,
    is_quick: bool = False,
    adds_faults: bool = True,
    memory_bytes: int | None = None,
) -> Vetting:
    """Look for a violation as `check` does, but within a budget, and with restarts and lost messages in every row.

    Every process type restarts. If a violation has the restart of a type that may stand for an outside service, the
    check is repeated with restarts of only the type that leads.

    Args:
        protocol: The spec.
        spec: The argument that names it on the command line.
        run: The context of the command.
        deployed: The sizes that are known to be used, besides those of the checks.
        is_quick: Whether to run only the first check, for a command that does not rely on the result.
        adds_faults: Whether to add those faults, which real nodes always have.
        memory_bytes: The limit of each search, if it is not that of `check`.

    Raises:
        InputError: A check cannot run.
    """
    checks = include_real_faults(list_checks(protocol)) if adds_faults else list_checks(protocol)
    options = build_default_options(ScheduleProver(), run.jobs)
    if memory_bytes is not None:
        options = options.with_limits(memory_bytes=memory_bytes)

    def attempt(real: Protocol) -> Vetting:
        is_proved = is_proved_built_in(protocol.name, protocol.source.text)  # That covers the real faults too.
        if is_proved or is_known_to_pass(protocol, replace(real, checks=tuple(checks))):
            safe = frozenset(list_sizes(checks[:1]))
            return Vetting(is_safe=True, real=real, tried=safe, safe=safe)
        plan = Request(
            real,
            checks[:1] if is_quick else checks,
            options,
            walks=WalkScope(checks=checks),
            timely=WalkScope(checks=checks),
            model_seconds=budgets.GENERATION_CHECK_SECONDS,
            proofs=recall_proofs(real, run),
        )
        return replace(_vet_plan(protocol, plan, spec, run, deployed, is_quick=is_quick), real=real)

    vetting = attempt(add_real_faults(protocol) if adds_faults else protocol)
    services = list_services(protocol)
    if protocol.leader is None or vetting.counterexample is None:
        return vetting
    if not has_restart(vetting.counterexample.trace, services):
        return vetting
    return replace(attempt(add_real_faults(protocol, only=protocol.leader.kind)), services=services)


def _vet_plan(
    protocol: Protocol, plan: Request, spec: str, run: RunContext, deployed: Sequence[Cluster], *, is_quick: bool
) -> Vetting:
    run = run.within_cpu(budgets.GENERATION_TOTAL_SECONDS)
    try:
        result = run_checks(plan, run)
    except SpecError as error:
        advice = f"run `oneleader check {quote_path(spec)}`" if protocol.checks else "add `check quick: 3 nodes, ...`"
        raise InputError(f"{spec} cannot be checked ({error.diagnostics[0].message}); {advice}") from None
    raise_if_interrupted(result)
    command = format_check_command(spec, protocol, plan.protocol)
    refuse = partial(_refuse, spec=spec, protocol=protocol, real=plan.protocol, deployed=deployed)
    if result.table.violations:
        decisive = result.findings.decisive
        is_unreached = result.findings.violated is None and decisive.coverage.gaps
        reason = f"vacuous: {describe_unreached(decisive)}" if is_unreached else decisive.reason
        return refuse(result.violations, result.counterexample, reason, command)
    for trace, shown_by in _iter_other_runs(protocol, plan, () if is_quick else deployed, spec, run):
        fact = state_run(trace, Method.REPLAY)
        return refuse((fact,), Counterexample(trace), fact.reason, shown_by)
    searches = [search for verdict in result.verdicts for search in verdict.explorations]
    return Vetting(
        warnings=tuple(_list_warnings(result, spec, is_quick=is_quick)),
        is_safe=all(search.is_safe for search in result.verdicts[0].explorations) and not result.verdicts[0].skipped,
        is_cut_short=result.table.answer is Answer.UNKNOWN,
        tried=frozenset(search.model.sizes for search in searches if search.outcome is not None),
        safe=frozenset(list_safe_clusters(result.verdicts)),
    )


def _find_added_faults(protocol: Protocol, real: Protocol) -> tuple[bool, bool]:
    """Return whether some row of the spec's checks lacks the restarts of `real`, and whether one lacks the loss."""
    rows = [row for check in protocol.checks for row in check.rows]
    lacks_restarts = real.faults != protocol.faults or any(FaultKind.RESTART in row.without for row in rows)
    lacks_loss = real.network != protocol.network or any("loss" in row.kept for row in rows)
    return lacks_restarts, lacks_loss


def format_check_command(spec: str, protocol: Protocol, real: Protocol) -> str:
    """Return the command that checks a spec with the faults of `real`, without a budget."""
    lacks_restarts, lacks_loss = _find_added_faults(protocol, real)
    words = [f"oneleader check {quote_path(spec)}"]
    if lacks_loss and real.network.loss:
        words.append(f"--network {shlex.quote(', '.join(real.network.faults))}")
    if lacks_restarts and real.faults:
        words.append(f"--faults {shlex.quote(', '.join(map(str, real.faults)))}")
    return " ".join(words)


def _iter_other_runs(
    protocol: Protocol, plan: Request, deployed: Sequence[Cluster], spec: str, run: RunContext
) -> Iterator[tuple[Trace, str]]:
    """Yield a violation that a command has stored, or that walks find with a deployed size, each with its command."""
    if (trace := find_run(protocol, run.without_deadline())) is not None:
        yield trace, f"oneleader prove {quote_path(spec)}"
    for sizes in deployed:
        for fact in decide(replace(plan, walks=WalkScope((sizes,))), WALKS, run).ledger.violations:
            found = fact.detail
            assert isinstance(found, WalkViolation)
            command = format_check_command(spec, protocol, plan.protocol)
            yield found.trace, f"{command} --within {shlex.quote(found.within)}"


def _refuse(
    violations: tuple[Refuted, ...],
    run: Counterexample | None,
    reason: str,
    command: str,
    *,
    spec: str,
    protocol: Protocol,
    real: Protocol,
    deployed: Sequence[Cluster],
) -> Vetting:
    lacking = zip(("restarts", "lost messages"), _find_added_faults(protocol, real), strict=True)
    added = [name for name, is_added in lacking if is_added]
    # The spec may also be violated without the added faults, so they are not named as the cause.
    scope = f"; this check added {join_words(added)}, because real nodes have them" if added else ""
    advice = (
        f"run `{command}` for details" if protocol.checks else f"run `oneleader prove {quote_path(spec)}` for details"
    )
    intended = {*list_sizes(protocol.checks), *deployed}
    if run is not None and intended and run.trace.model.sizes not in intended:
        line = format_size_assumption(protocol, intended, run.trace.model.sizes)
        advice += f"; to exclude sizes that you never use, add `{line}`"
    return Vetting(violations, f"{spec} is violated ({format_violation(reason)}){scope}; {advice}", run)


def _list_warnings(result: CheckResult, spec: str, *, is_quick: bool) -> Iterator[str]:
    yield from (f"{spec}: {warning}" for warning in warn_of_timely_findings(result.findings.timely))
    if is_quick:
        return
    for verdict in (verdict for verdict in result.verdicts if verdict.skipped_tests):
        yield f"a violation of {spec} beyond its checks may have been missed, because {verdict.skipped_tests}"
