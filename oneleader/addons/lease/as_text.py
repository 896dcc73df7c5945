"""Format an analysis as text."""

from collections.abc import Iterator, Sequence

from oneleader.addons.lease.analysis import Analysis, Question, TimeBound
from oneleader.addons.lease.config.programs import UnreadSource
from oneleader.addons.lease.electors import Elector, TtlElector
from oneleader.addons.lease.report import EXIT_UNDECIDED, ProgramReport
from oneleader.addons.lease.settings import Settings, format_argument, format_duration
from oneleader.modelcheck.base.words import COLUMNS, format_section

_SETTING_LABELS = {"duration": "lease", "renew": "renew deadline", "retry": "retry period"}


def format_sources(report: ProgramReport, settings: Settings) -> Iterator[str]:
    """Yield each setting of a program with the place that it came from."""
    for name, source in report.sources.items():
        if name not in _SETTING_LABELS and name in report.guesses:
            continue
        origins = {
            "file": f"{report.file}:{source.line} ({source.key})",
            "option": "command line",
            "default": f"not set; assuming the Kubernetes default (pass --{name} if the program has another)",
        }
        if source.owner is not None:
            origins["default"] = f"not set in this file; using the default of {source.owner}"
        elif name in report.uncertain_defaults:
            origins["default"] = (
                "not set in this file; assuming the Kubernetes default, but an unread source may set it"
            )
        yield f"  {_format_setting(name, settings)}: {origins[source.kind]}"
    for unread in report.unread:
        yield f"  not read: {unread.description}, {report.file}:{unread.line}"
    doubts = set(report.doubts)
    for unused in report.unused:
        if UnreadSource(f"`{unused.text}`", unused.line) not in report.unread:
            remark = "" if unused in doubts else " (unrelated to this election)"
            yield f"  not used: `{unused.text}`, {report.file}:{unused.line}{remark}"


def _format_setting(name: str, settings: Settings) -> str:
    if name in _SETTING_LABELS:
        return f"{_SETTING_LABELS[name]} {format_duration(getattr(settings, name))}"
    return f"ReleaseOnCancel {'on' if settings.release_on_cancel else 'off'}"


def _format_guesses(names: Sequence[str], settings: Settings) -> str:
    listed = ", ".join(_format_setting(name, settings) for name in names)
    return listed and f" (guessing the program's defaults: {listed})"


def format_condition(report: ProgramReport) -> Iterator[str]:
    """Yield the closing lines for a program whose verdict depends on unread sources."""
    if report.doubts and report.exit_status == EXIT_UNDECIDED:
        yield "  UNKNOWN: some settings were not used or not read; render the file, or pass the values as options"
    elif report.uncertain_defaults:
        options = " ".join(f"--{name} TIME" for name in report.uncertain_defaults)
        label = "UNKNOWN: " if report.exit_status == EXIT_UNDECIDED else ""
        yield f"  {label}this verdict assumes defaults that an unread source may override; pass {options}"
    elif report.guessed_durations and report.exit_status == EXIT_UNDECIDED:
        options = " ".join(f"--{name} TIME" for name in report.guessed_durations)
        yield f"  UNKNOWN: the program may have other defaults than Kubernetes; pass {options}"


def format_analysis(
    elector: Elector, analysis: Analysis, report: ProgramReport | None = None, width: int = COLUMNS
) -> Iterator[str]:
    """Yield the lines of the report. `report` says where the settings came from, if that was a file.

    The lines of a partial analysis are a prefix of those of the complete one.
    """
    settings = analysis.settings
    guesses = [] if report is None else report.guesses
    if analysis.split_brain:  # ReleaseOnCancel cannot prevent split brain, and with it, no duration can.
        decisive = [name for name in guesses if name in _SETTING_LABELS and not settings.release_on_cancel]
    else:
        decisive = guesses
    doubt = "UNKNOWN; what was read gives " if report is not None and report.exit_status == EXIT_UNDECIDED else ""
    yield f"{elector.name}: {doubt}{_state_verdict(elector, analysis)}{_format_guesses(decisive, settings)}"
    if report is not None and report.unread:
        yield "  PROVIDED THAT the sources that were not read leave these settings unchanged"
    yield from _format_safety(elector, analysis, [name for name in guesses if name != "duration"])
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
        yield f"  the leader can lose its lease even while {elector.server_label} responds normally"
    else:
        stall = format_duration(analysis.tolerated_stall)
        yield f"  the leader keeps its lease if {elector.server_label} stops responding for up to {stall}"
    yield ""
    yield from format_section("Settings", _list_settings(elector, analysis), width)
    yield from format_section("Assumptions", elector.list_assumptions(settings), width)
    yield from format_section("Method", analysis.method.split("; "), width)


def _list_settings(elector: Elector, analysis: Analysis) -> Iterator[str]:
    yield elector.describe(analysis.settings)
    if analysis.effective_duration != analysis.settings.duration:
        yield f"the effective lease is {format_duration(analysis.effective_duration)}: {elector.adjustment}"


def _state_verdict(elector: Elector, analysis: Analysis) -> str:
    drift = analysis.settings.drift
    clocks = "no clock drift" if drift is None else f"clock drift of at most {drift[0]} in {drift[1]}"
    if not analysis.split_brain:
        return f"no split brain, assuming no process pauses and {clocks}"
    # The model checker has a counterexample, so its headline need not wait for the overlap to be measured.
    if analysis.overlap == TimeBound(0) and not isinstance(elector, TtlElector):
        return f"SPLIT BRAIN is not ruled out: the lease leaves no margin, even with no process pauses and {clocks}"
    return f"SPLIT BRAIN: two leaders can be active at once, even with no process pauses and {clocks}"


def _format_safety(elector: Elector, analysis: Analysis, guesses: Sequence[str]) -> Iterator[str]:
    if not analysis.split_brain:
        if analysis.unsafe_pause is not None:
            pause = format_duration(analysis.unsafe_pause)
            yield f"  a pause of {pause} can cause split brain, so protect the leader's writes with fencing tokens"
        return
    if analysis.overlap is not None:
        overlap = _format_bound(analysis.overlap)
        if analysis.overlap == TimeBound(0) and elector.stops_when_cut_off:
            yield "  another leader can start at the very moment when the old one stops"
        elif not isinstance(elector, TtlElector):
            yield f"  both can be active for up to {overlap}"
        elif elector.stops_when_cut_off:
            yield f"  both can stay active for up to {overlap} after the network stops losing messages"
        else:
            yield f"  both can be active for as long as the old leader is cut off, and up to {overlap} more"
    yield from (f"  {note}" for note in analysis.split_brain_notes)
    if analysis.safe_duration is not None:
        argument = f"{elector.option} {format_argument(analysis.safe_duration)}"
        condition = _format_guesses(guesses, analysis.settings)
        yield f"  a lease of {format_duration(analysis.safe_duration)} prevents split brain{condition}: {argument}"


def _format_bound(bound: TimeBound) -> str:
    return format_duration(bound.milliseconds) + (" (within the search bounds)" if bound.is_partial else "")
