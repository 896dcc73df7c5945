"""Format an analysis as text."""

from __future__ import annotations

from collections.abc import Iterator

from oneleader.tools.lease.analysis import Analysis, Question, TimeBound
from oneleader.tools.lease.electors import Elector, TtlElector
from oneleader.tools.lease.report import EXIT_UNDECIDED, ProgramReport
from oneleader.tools.lease.settings import Settings, format_argument, format_duration

_SETTING_LABELS = {"duration": "lease", "renew": "renew deadline", "retry": "retry period"}


def format_sources(report: ProgramReport, settings: Settings) -> Iterator[str]:
    """Yield each setting of a program with the place that it came from."""
    for name, source in report.sources.items():
        if name in _SETTING_LABELS:
            setting = f"{_SETTING_LABELS[name]} {format_duration(getattr(settings, name))}"
        elif source.kind == "default":
            continue
        else:
            setting = f"ReleaseOnCancel {'on' if settings.release_on_cancel else 'off'}"
        origins = {
            "file": f"{report.file}:{source.line} ({source.key})",
            "option": "command line",
            "default": f"not set; assuming the Kubernetes default (pass --{name} if the program has another)",
        }
        if name in report.uncertain_defaults:
            origins["default"] = (
                "not set in this file; assuming the Kubernetes default, but an unread source may set it"
            )
        yield f"  {setting}: {origins[source.kind]}"
    for unread in report.unread:
        yield f"  not read: {unread.description}, {report.file}:{unread.line}"


def format_condition(report: ProgramReport) -> Iterator[str]:
    """Yield the closing lines for a program whose verdict depends on unread sources."""
    if report.uncertain_defaults:
        options = " ".join(f"--{name} TIME" for name in report.uncertain_defaults)
        label = "UNKNOWN: " if report.exit_status == EXIT_UNDECIDED else ""
        yield f"  {label}this verdict rests on defaults that an unread source may replace; pass {options}"


def format_analysis(elector: Elector, analysis: Analysis, is_conditional: bool = False) -> Iterator[str]:
    """Yield the lines of the report. `is_conditional` means that some sources of settings were not read.

    The lines of a partial analysis are a prefix of those of the complete one.
    """
    settings = analysis.settings
    yield f"{elector.name}, with {elector.library} (test other libraries with `oneleader try`)"
    drain, delay = format_duration(settings.drain), format_duration(settings.delay)
    yield f"  {elector.describe(settings)}; work stops within {drain}, a message takes up to {delay}"
    if analysis.effective_duration != settings.duration:
        yield f"  the effective lease is {format_duration(analysis.effective_duration)}: {elector.adjustment}"
    if is_conditional:
        yield "  PROVIDED THAT the sources that were not read leave these settings unchanged:"
    yield from _format_safety(elector, analysis)
    if analysis.answered < Question.FAILOVER:
        return
    if analysis.failover is None:
        yield "  FAILOVER MAY NEVER FINISH after the leader crashes"
        if analysis.failover_note is not None:
            yield f"    {analysis.failover_note}"
    else:
        yield f"  after the leader crashes, another is active within {_format_bound(analysis.failover)}"
    if analysis.answered < Question.STALL:
        return
    if analysis.tolerated_stall is None:
        yield f"  the leader can lose its lease even if {elector.server_label} never stalls"
    else:
        stall = format_duration(analysis.tolerated_stall)
        yield f"  the leader keeps its lease if {elector.server_label} stalls for up to {stall}"
    yield from (f"  {part}" for part in analysis.method.split("; "))


def _format_safety(elector: Elector, analysis: Analysis) -> Iterator[str]:
    drift = analysis.settings.drift
    clocks = "no clock drift" if drift is None else f"clock drift of at most {drift[0]} in {drift[1]}"
    if not analysis.split_brain:
        yield f"  no split brain, assuming no process pauses and {clocks}"
        if analysis.unsafe_pause is not None:
            yield f"  a pause of {format_duration(analysis.unsafe_pause)} can cause split brain: fence the writes"
        return
    # The model checker has a counterexample, so its headline need not wait for the overlap to be measured.
    if analysis.overlap == TimeBound(0) and not isinstance(elector, TtlElector):
        yield f"  SPLIT BRAIN is not ruled out: the lease leaves no margin, even with no process pauses and {clocks}"
        yield "    another leader can start at the very moment when the old one stops"
    else:
        yield f"  SPLIT BRAIN: two leaders can be active at once, even with no process pauses and {clocks}"
        if analysis.overlap == TimeBound(0) and elector.stops_when_cut_off:
            yield "    another leader can start at the very moment when the old one stops"
        elif analysis.overlap is not None and not isinstance(elector, TtlElector):
            yield f"    for up to {_format_bound(analysis.overlap)}"
        elif analysis.overlap is not None and elector.stops_when_cut_off:
            yield f"    for up to {_format_bound(analysis.overlap)} after the network stops losing messages"
        elif analysis.overlap is not None:
            yield f"    for as long as the old leader is cut off, and up to {_format_bound(analysis.overlap)} more"
    if analysis.safe_duration is not None:
        argument = f"{elector.option} {format_argument(analysis.safe_duration)}"
        yield f"    a lease of {format_duration(analysis.safe_duration)} prevents split brain: {argument}"
    yield from (f"    {note}" for note in analysis.split_brain_notes)


def _format_bound(bound: TimeBound) -> str:
    return format_duration(bound.milliseconds) + (" (within the search bounds)" if bound.is_partial else "")
