"""Load runs from files: traces that a command saved, and logs that real nodes recorded."""

import re
from collections.abc import Sequence
from contextlib import suppress

from msgspec import structs

from oneleader.modelcheck.replay.run import ReplayError, replay_for_display
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import TraceError, write_trace
from oneleader.modelcheck.trace_validation.merge import build_merged_trace
from oneleader.modelcheck.trace_validation.monitor import list_unchecked_properties
from oneleader.modelcheck.trace_validation.trace_file import InvalidTraceError, read_traces
from oneleader.modelcheck.trace_validation.validate import replay_traces
from oneleader.modelcheck.traces.trace import Trace, is_behaviour
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol
from oneleader.tools.explorer.frames import convert_trace
from oneleader.tools.explorer.schema import Conclusion, Part, Run
from oneleader.tools.explorer.settings import (
    Settings,
    build_setup,
    format_constants_field,
    format_network,
    format_sizes_field,
)
from oneleader.tools.explorer.steps import Replayer, conclude_run, keys_of

SAVED = re.compile(rb'\W*"format"\s*:\s*"oneleader-trace"')
"""Matches the start of a saved trace."""
MAX_FRAMES = 500
"""The number of final steps to show from a recording, which may contain days of heartbeats."""


class UnreadableTraceError(ValueError):
    """A file holds no run of the spec. The message names the file and the reason."""


class LoadedRun(Part, frozen=True):
    """A run with the step keys and settings that replay it, or else with its `trace` file. A recording has neither."""

    run: Run
    keys: tuple[str, ...] | None = None
    settings: Settings | None = None
    trace: str = ""


def present_trace(trace: Trace, *candidates: Settings) -> LoadedRun:
    """Convert a trace, and find the first of some settings under which the user can branch off from its steps."""
    run = convert_trace(trace)
    lasting = None if trace.violation is None else trace.violation.lasting
    is_plain = all(part is None for part in (trace.loop, trace.settled, trace.calm, lasting))
    if is_plain and is_behaviour(trace):
        keys = keys_of(trace)
        for settings in candidates:
            with suppress(SpecError, ValueError):
                faults = build_setup(settings).options.faults
                within = format_sizes_field(trace.model, trace.model.protocol.faults if faults is None else faults)
                shown = structs.replace(settings, run_within=within, run_given=format_constants_field(trace.model))
                again = Replayer(build_setup(shown).model).replay(keys)
                # Only a search can tell that a state is a dead end, so the keys alone would lose that violation.
                if again.stuck is None and (trace.violation is None or conclude_run(again.trace).violation):
                    return LoadedRun(run=run, keys=keys, settings=shown)
    return LoadedRun(run=run, trace=write_trace(trace))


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
    model = trace.model
    own = Settings(name=protocol.source.name, text=protocol.source.text)
    overridden = structs.replace(
        own,
        within="" if protocol.checks else format_sizes_field(model),
        network=format_network(model.network),
        faults=", ".join(map(str, model.faults)) or "none",
        timed="" if model.protocol.timing is None else str(model.protocol.timing),
    )
    # The spec's own settings come first, because the verdict is then that of plain `check`.
    return present_trace(trace, own, overridden)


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
