"""Check a spec briefly for a command that must not pass a bug, above all before a node is built from it."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.api.checking import CheckPlan, CheckResult, run_checks
from oneleader.api.errors import InputError
from oneleader.api.results import Counterexample
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.outcome import raise_if_interrupted
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.established import list_safety_proofs, load_records
from oneleader.modelcheck.proof.explain.counterexamples import derive_check
from oneleader.modelcheck.proof.explain.saved_violations import load_violation, save_violation
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.render.check_table import tabulate_run
from oneleader.modelcheck.render.conditions import warn_of_timely_findings
from oneleader.modelcheck.render.layout import join_words
from oneleader.modelcheck.render.next_steps import format_size_assumption
from oneleader.modelcheck.render.vacuity import describe_unreached
from oneleader.modelcheck.render.violation import format_violation
from oneleader.modelcheck.search.models import list_configurations, list_sizes
from oneleader.modelcheck.search.options import Options, build_default_options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.random_runs.walks import find_walk_violation
from oneleader.modelcheck.search.table import Table
from oneleader.modelcheck.search.verdict import Answer
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.builtin import is_correct_built_in
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, Fault, FaultKind, Protocol
from oneleader.spec.shell import quote_path


@immutable
class Vetting:
    """What is known about a spec before a node is built.

    Attributes:
        table: The evidence. Only a violation counts, because the searches are brief.
        problem: The violation, the command that shows it and any way to exclude it, or an empty string.
        warnings: What has not been decided, and the conditions on inputs that runs with realistic timing have found.
        is_safe: Whether the safety properties hold in the spec's first check.
        is_cut_short: Whether the checks have ended without an answer.
    """

    table: Table
    problem: str = ""
    counterexample: Counterexample | None = None
    warnings: tuple[str, ...] = ()
    is_safe: bool = False
    is_cut_short: bool = False


def vet(
    protocol: Protocol,
    spec: str,
    run: RunContext,
    deployed: Sequence[tuple[int, ...]] = (),
    *,
    is_quick: bool = False,
    adds_faults: bool = True,
    memory_bytes: int | None = None,
) -> Vetting:
    """Look for a violation as `check` does, but within a budget, and with restarts and lost messages.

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
    checks = protocol.checks or (derive_check(protocol),)
    added = _add_real_faults(protocol, checks) if adds_faults else Options()
    if added == Options() and is_correct_built_in(protocol.name, protocol.source.text):
        return Vetting(Table(protocol), is_safe=True)  # The tests confirm that `check` finds nothing.
    default = build_default_options(ScheduleProver(), run.jobs)
    if memory_bytes is not None:
        default = default.with_limits(memory_bytes=memory_bytes)
    plan = CheckPlan(
        protocol,
        checks[:1] if is_quick else checks,
        replace(default, network=added.network, faults=added.faults),
        walks=WalkScope(checks=checks),
        timely=WalkScope(checks=checks),
        model_seconds=budgets.GENERATION_CHECK_SECONDS,
        evidence=tuple(list_safety_proofs(protocol, load_records(protocol, run))),
    )
    run = run.within_cpu(budgets.GENERATION_TOTAL_SECONDS)
    try:
        result = run_checks(plan, run)
    except SpecError as error:
        advice = f"run `oneleader check {quote_path(spec)}`" if protocol.checks else "add `check quick: 3 nodes, ...`"
        raise InputError(f"{spec} cannot be checked ({error.diagnostics[0].message}); {advice}") from None
    raise_if_interrupted(result)
    command = _format_check(spec, plan)
    if result.table.violations:
        decisive = result.findings.decisive
        is_unreached = result.findings.violated is None and decisive.coverage.gaps
        reason = f"vacuous: {describe_unreached(decisive)}" if is_unreached else decisive.reason
        return _refuse(result.table, result.counterexample, reason, command, spec, plan, deployed)
    for trace, shown_by in _iter_other_runs(plan, () if is_quick else deployed, spec, run):
        table = tabulate_run(protocol, trace)
        return _refuse(table, Counterexample(trace), table.cells[0].reason, shown_by, spec, plan, deployed)
    is_safe = all(search.is_safe for search in result.verdicts[0].explorations) and not result.verdicts[0].skipped
    warnings = tuple(_list_warnings(result, spec, command, is_quick=is_quick))
    is_cut_short = result.table.answer is Answer.UNKNOWN
    return Vetting(result.table.make_optional(), warnings=warnings, is_safe=is_safe, is_cut_short=is_cut_short)


def _add_real_faults(protocol: Protocol, checks: Sequence[Check]) -> Options:
    """Return the network and the faults that replace the spec's, if none of its checks has a loss or a restart."""
    configurations = [item for check in checks for item in list_configurations(protocol, check, Options())]
    faults = [fault for item in configurations for fault in item.faults if fault.up_to != 0]
    restarts = [fault for fault in faults if fault.kind in (FaultKind.RESTART, FaultKind.CRASH)]
    # Beside the process type that leads, a spec may model a service that keeps its state by other means.
    kinds = [kind.name for kind in protocol.kinds if protocol.leader is None or kind.name == protocol.leader.kind]
    added = [
        Fault(FaultKind.RESTART, of=kind if len(protocol.kinds) > 1 else None)
        for kind in kinds
        if not any(fault.happens_to(kind) for fault in restarts)
    ]
    kept = (fault for fault in protocol.faults if fault.kind is not FaultKind.RESTART or fault in restarts)
    return Options(
        network=None if any(item.network.loss for item in configurations) else replace(protocol.network, loss=True),
        faults=(*kept, *added) if added else None,
    )


def _format_check(spec: str, plan: CheckPlan) -> str:
    """Return the command that repeats the checks of a plan without a budget."""
    options, words = plan.options, [f"oneleader check {quote_path(spec)}"]
    if options.network is not None:
        words.append(f"--network {shlex.quote(', '.join(options.network.faults))}")
    if options.faults is not None:
        words.append(f"--faults {shlex.quote(', '.join(map(str, options.faults)))}")
    return " ".join(words)


def _iter_other_runs(
    plan: CheckPlan, deployed: Sequence[tuple[int, ...]], spec: str, run: RunContext
) -> Iterator[tuple[Trace, str]]:
    """Yield a violation that a command has stored, or that walks find with a deployed size, each with its command."""
    if (trace := load_violation(plan.protocol, [None], run.without_deadline(), with_liveness=True)) is not None:
        yield trace, f"oneleader prove {quote_path(spec)}"
    for sizes in deployed:
        try:
            found = find_walk_violation(plan.protocol, plan.checks, WalkScope((sizes,)), plan.options.with_run(run))
        except OutOfTimeError:
            return
        if found is not None:
            save_violation(plan.protocol, found.trace, run)
            yield found.trace, f"{_format_check(spec, plan)} --within {shlex.quote(found.within)}"


def _refuse(
    table: Table,
    run: Counterexample | None,
    reason: str,
    command: str,
    spec: str,
    plan: CheckPlan,
    deployed: Sequence[tuple[int, ...]],
) -> Vetting:
    options, protocol = plan.options, plan.protocol
    added = [
        name for name, own in (("restarts", options.faults), ("lost messages", options.network)) if own is not None
    ]
    # The spec may also be violated without the added faults, so they are not named as the cause.
    scope = f"; this check added {join_words(added)}, because real nodes have them" if added else ""
    advice = (
        f"run `{command}` for details" if protocol.checks else f"run `oneleader prove {quote_path(spec)}` for details"
    )
    intended = {*list_sizes(protocol.checks), *deployed}
    if run is not None and intended and run.trace.model.sizes not in intended:
        line = format_size_assumption(protocol, intended, run.trace.model.sizes)
        advice += f"; to exclude sizes that you never use, add `{line}`"
    return Vetting(table, f"{spec} is violated ({format_violation(reason)}){scope}; {advice}", run)


def _list_warnings(result: CheckResult, spec: str, command: str, *, is_quick: bool) -> Iterator[str]:
    yield from (f"{spec}: {warning}" for warning in warn_of_timely_findings(result.findings.timely))
    if is_quick:
        return
    if result.table.answer is Answer.UNKNOWN:
        yield f"the checks of {spec} are not decided ({result.reason}), so they may miss a violation; run `{command}`"
    for verdict in (verdict for verdict in result.verdicts if verdict.skipped_tests):
        yield f"a violation of {spec} beyond its checks may have been missed, because {verdict.skipped_tests}"
