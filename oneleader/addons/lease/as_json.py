"""Format an analysis as JSON. `docs/schemas/lease.schema.json` is generated from these types."""

from collections.abc import Sequence
from typing import Annotated, Any

from msgspec import field
from msgspec.structs import asdict

from oneleader.addons.lease.analysis import Analysis
from oneleader.addons.lease.electors import Elector, Name
from oneleader.addons.lease.report import ProgramReport
from oneleader.modelcheck.render.json_parts import (
    Count,
    Part,
    Positive,
    TraceFile,
    one_of,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.replay.trace_writer import trace_to_json

ExitStatus = Annotated[int, one_of(0, 1, 2, 3)]


class SettingsPart(Part):
    """The settings as configured, in milliseconds."""

    duration: Positive
    renew: Annotated[Positive | None, with_description("Only for client-go, as is `retry`.")]
    retry: Positive | None
    drain: Count
    delay: Count
    drift: Annotated[list[Positive] | None, with_description("The largest clock drift, as [numerator, denominator].")]
    release_on_cancel: Annotated[
        bool, with_description("Whether client-go releases the lease when its context is cancelled.")
    ]


class AnalysisPart(Part):
    """What an elector guarantees with one set of settings. Times are in milliseconds."""

    elector: Name
    library: Annotated[str, with_description("The client library whose rules apply.")]
    settings: SettingsPart
    effective_duration: Annotated[
        Positive, with_description("The lease after the library or server has rounded or clamped it.")
    ]
    exit_status: ExitStatus
    two_at_work: Annotated[bool, with_description("Whether split brain is possible without a process pause.")]
    two_at_work_for: Annotated[
        Count | None,
        with_description(
            "How long split brain can last; 0 if the lease leaves no margin. For Kubernetes, this is the whole "
            "overlap. For etcd, ZooKeeper, Consul and Redis, it counts from the moment when the network stops losing "
            "messages."
        ),
    ]
    needs_late_renewal: Annotated[
        bool | None,
        with_description(
            "For client-go with split brain: true if an established leader that is simply cut off stops in time, so "
            "that split brain takes a new leader, or a renewal that succeeds late."
        ),
    ]
    long_enough: Annotated[
        Positive | None, with_description("If split brain is possible: the shortest lease that rules it out.")
    ]
    pause_for_two: Annotated[
        Positive | None, with_description("The shortest process pause that can cause split brain.")
    ]
    again_within: Annotated[
        Count | None, with_description("The longest failover time after a crash; null if it may never end.")
    ]
    outage_survived: Annotated[
        Count | None,
        with_description("The longest server stall that the leader survives; null if it can be deposed without one."),
    ]
    assumptions: Annotated[list[str], with_description("What the verdict assumes in addition to the settings.")]
    method: Annotated[str, with_description("How the figures were obtained, with the bounds of the model check.")]
    trace: Annotated[TraceFile | None, with_description("A run that ends in split brain.")]


class SourcePart(Part):
    """Where a setting came from. `key` and `line` are null unless it came from the file."""

    kind: Annotated[str, one_of("file", "option", "default")]
    key: str | None
    line: Positive | None


class UnreadPart(Part):
    """Something that the file refers to, and that may set or override election settings."""

    description: str
    line: Positive


class ProgramPart(Part):
    """One program in the file. It has either an analysis or an error."""

    name: Annotated[str, with_description("Its place in the file's structure; empty at the top level.")]
    file: str
    line: Annotated[Positive, with_description("The first line with one of its election settings.")]
    sources: Annotated[dict[str, SourcePart], with_description("The source of each setting, keyed by name.")]
    unread_sources: Annotated[
        list[UnreadPart], with_description("The analysis holds only if these change no election setting.")
    ]
    exit_status: Annotated[
        ExitStatus,
        with_description("3 instead of 0 if an unread source may replace a default, or an unused setting may apply."),
    ]
    analysis: AnalysisPart | None
    error: str | None
    unused_settings: Annotated[
        list[UnreadPart], with_description("The settings that the file names, but that no analysis has used.")
    ] = field(default_factory=list)
    guessed_defaults: Annotated[
        list[str], with_description("The settings for which the program may have another default than the one used.")
    ] = field(default_factory=list)


class LeaseFile(AnalysisPart):
    """What an elector guarantees with the given settings. Times are in milliseconds. If a file has several programs,
    the top level has the worst exit status, and describes the worst program that could be analyzed."""

    programs: Annotated[
        list[ProgramPart], with_description("The programs that --from found; empty without that option.")
    ]
    conditional: Annotated[
        bool, with_description("Whether the verdict of some program depends on its `unread_sources`.")
    ]


def analysis_to_json(
    elector: Elector, analysis: Analysis, status: int, reports: Sequence[ProgramReport] = ()
) -> dict[str, Any]:
    """Return plain values, ready for `json.dumps`."""
    programs = [
        ProgramPart(
            report.name,
            report.file,
            report.line,
            {name: SourcePart(source.kind, source.key, source.line) for name, source in report.sources.items()},
            [UnreadPart(source.description, source.line) for source in report.unread],
            report.exit_status,
            None if report.analysis is None else _make_analysis_part(elector, report.analysis),
            report.error,
            [UnreadPart(f"`{item.text}`", item.line) for item in report.unused],
            report.guesses,
        )
        for report in reports
    ]
    fields: dict[str, Any] = asdict(_make_analysis_part(elector, analysis)) | {"exit_status": status}
    return to_builtins(LeaseFile(**fields, programs=programs, conditional=any(report.unread for report in reports)))


def _make_analysis_part(elector: Elector, analysis: Analysis) -> AnalysisPart:
    settings = analysis.settings
    return AnalysisPart(
        elector=elector.name,
        library=elector.library,
        settings=SettingsPart(
            settings.duration,
            settings.renew or None,
            settings.retry or None,
            settings.drain,
            settings.delay,
            None if settings.drift is None else list(settings.drift),
            bool(settings.release_on_cancel),
        ),
        effective_duration=analysis.effective_duration,
        exit_status=analysis.exit_status,
        two_at_work=analysis.split_brain,
        two_at_work_for=None if analysis.overlap is None else analysis.overlap.milliseconds,
        needs_late_renewal=analysis.needs_late_renewal,
        long_enough=analysis.safe_duration,
        pause_for_two=analysis.unsafe_pause,
        again_within=None if analysis.failover is None else analysis.failover.milliseconds,
        outage_survived=analysis.tolerated_stall,
        assumptions=elector.list_assumptions(settings),
        method=analysis.method,
        trace=None if analysis.trace is None else trace_to_json(analysis.trace),
    )
