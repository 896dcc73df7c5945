"""Load runs from files: traces that a command saved, and logs that real nodes recorded."""

from __future__ import annotations

import re
from collections.abc import Sequence

from oneleader.modelcheck.replay.run import ReplayError, replay_for_display
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import TraceError
from oneleader.modelcheck.trace_validation.merge import build_merged_trace
from oneleader.modelcheck.trace_validation.monitor import list_unchecked_properties
from oneleader.modelcheck.trace_validation.trace_file import InvalidTraceError, read_traces
from oneleader.modelcheck.trace_validation.validate import replay_traces
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol
from oneleader.tools.explorer.frames import convert_trace
from oneleader.tools.explorer.schema import Conclusion, Part, Run
from oneleader.tools.explorer.settings import Settings, format_constants_field, format_network, format_sizes_field
from oneleader.tools.explorer.steps import keys_of

SAVED = re.compile(rb'\W*"format"\s*:\s*"oneleader-trace"')
"""Matches the start of a saved trace."""
MAX_FRAMES = 500
"""The number of final steps to show from a recording, which may contain days of heartbeats."""


class UnreadableTraceError(ValueError):
    """A file holds no run of the spec. The message names the file and the reason."""


class LoadedRun(Part, frozen=True):
    """A loaded run, with the step keys and settings that replay it. Both are None if it cannot be replayed."""

    run: Run
    keys: tuple[str, ...] | None = None
    settings: Settings | None = None


def load_trace_files(protocol: Protocol, texts: Sequence[tuple[str, bytes]]) -> LoadedRun:
    """Load one saved trace or the recordings of several nodes. Raise `UnreadableTraceError` if that fails."""
    name, first = texts[0]
    try:
        if len(texts) == 1 and SAVED.match(first):
            return _load_saved(protocol, first)
        return LoadedRun(run=_load_recorded(protocol, texts))
    except InvalidTraceError as problem:  # the message already names the file
        raise UnreadableTraceError(str(problem)) from None
    except (TraceError, ReplayError, UnicodeDecodeError) as problem:
        raise UnreadableTraceError(f"{name}: {problem}") from None


def _load_saved(protocol: Protocol, text: bytes) -> LoadedRun:
    trace, _ = replay_for_display(read_trace(text.decode("utf-8-sig"), protocol))
    run = convert_trace(trace)
    if any(part is not None for part in (trace.loop, trace.settled, trace.calm)):
        return LoadedRun(run=run)
    model = trace.model
    source = protocol.source
    settings = Settings(
        name=source.name,
        text=source.text,
        within=format_sizes_field(model),
        run_given=format_constants_field(model),
        network=format_network(model.network),
        faults=", ".join(map(str, model.faults)) or "none",
        timed="" if model.protocol.timing is None else str(model.protocol.timing),
    )
    return LoadedRun(run=run, keys=keys_of(trace), settings=settings)


def _load_recorded(protocol: Protocol, texts: Sequence[tuple[str, bytes]]) -> Run:
    """Return the last recorded steps. A step that the spec does not allow is described in the ending."""
    whole, refusal = replay_traces(protocol, read_traces(texts, protocol))
    trace: Trace = build_merged_trace(whole, MAX_FRAMES)
    run = convert_trace(trace, frozenset(list_unchecked_properties(protocol)), recorded=True)
    if refusal is None:
        verdict = f"all {len(whole.taken):,} recorded steps conform to {protocol.title}"
        return _with_ending(run, Conclusion(violation=False, verdict=verdict, text="", reasons=()))
    place = f"{refusal.place.file}:{refusal.place.line}"
    reasons = [f"recorded: {refusal.recorded}"]
    if refusal.given:
        reasons.append(f"expected: {refusal.given}")
    reasons += [f"enabled for {refusal.process}: {possible}" for possible in refusal.possible]
    verdict = f"{place}: the spec does not allow this step: {refusal.reason}"
    return _with_ending(run, Conclusion(violation=True, verdict=verdict, text="", reasons=tuple(reasons)))


def _with_ending(run: Run, ending: Conclusion) -> Run:
    return Run(
        title=run.title,
        processes=run.processes,
        assumptions=("recorded by real nodes",),
        frames=run.frames,
        ending=ending,
        loop=None,
        spec=run.spec,
        text=run.text,
    )
