"""`oneleader replay`: validate and display a saved trace."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NoReturn

from click.exceptions import Exit

from oneleader.api.replaying import replay_events
from oneleader.cli.options.traces import ReplayOptions
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    measure_width,
    print_note,
    print_verdict,
    read_checked,
    show_context,
    show_last_state,
    show_trace,
)
from oneleader.cli.output.formats import CHART
from oneleader.modelcheck.render.report import describe_bounds, describe_model_faults, describe_network
from oneleader.modelcheck.replay.run import (
    ReplayError,
    find_differing_assumptions,
    is_about_the_future,
    replay_for_display,
)
from oneleader.modelcheck.replay.trace_file import EVENTS_HINT, read_trace
from oneleader.modelcheck.replay.trace_writer import TraceError
from oneleader.modelcheck.scenario.parsing import is_scenario
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.protocol import Protocol
from oneleader.spec.text_file import read_text


def run(request: ReplayOptions) -> None:
    """Replay a trace with the reference semantics and print it. Exit with status 2 if the spec does not allow it."""
    protocol = read_checked(request.spec)
    if request.events:
        _replay_events(protocol, request)
    with exit_on_error():
        text = read_text(request.trace)
    if is_scenario(text):
        fail(f"{request.trace}: not a saved trace; to play a scenario, pass --events")
    try:
        saved = read_trace(text, protocol)
    except TraceError as error:
        fail(f"{request.trace}: {error}")
    try:
        trace, doubt = replay_for_display(saved)
    except ReplayError as error:
        fail(f"{request.trace}: {error}" + (f"\n{saved.other_text}\n{EVENTS_HINT}" if saved.other_text else ""))
    if doubt:
        print_note(f"warning: {doubt}")
    show_trace(trace, request.format)
    if request.format == CHART:
        print()
        if request.verbose:
            show_last_state(trace)
        verdict = f"{request.trace}: replayed {len(trace)} steps against the spec{_describe_ending(trace)}"
        details = filter(None, (saved.other_text, *_describe_assumptions(trace.model, protocol)))
        print_verdict([verdict, *(f"  {line}" for line in details)])


def _describe_assumptions(model: Model, protocol: Protocol) -> Iterator[str]:
    """Yield the assumptions that the trace file carries, which may differ from the spec's."""
    faults = describe_model_faults(model)
    yield f"network: {describe_network(model.network)}; faults: {faults}; {describe_bounds(model)}"
    if differences := ", ".join(find_differing_assumptions(model, protocol)):
        yield f"warning: the trace's assumptions differ from the spec's in: {differences}"
    if model.protocol.clocks is not None:
        yield from describe_timing(model.protocol.clocks, drifts=model.drifts)


def _replay_events(protocol: Protocol, request: ReplayOptions) -> NoReturn:
    with exit_on_error(str(request.trace)):
        result = replay_events(protocol, request.trace)
    trace, summary = result.outcome.trace, result.summarize(measure_width())
    if request.format == CHART:
        show_context(summary.context, trace if result.counterexample or request.verbose else None)
        if request.verbose and result.outcome.enabled is None:  # Otherwise, the summary has the state.
            show_last_state(trace)
        print_verdict(summary.conclusion)
    else:
        with handle_output_errors():
            show_trace(trace, request.format)
        print_note(summary.conclusion[-1])
    raise Exit(result.exit_status)


def _describe_ending(trace: Trace) -> str:
    if trace.violation is None:
        return ""
    if is_about_the_future(trace.model, trace.violation.property):
        return f"; {describe_trace(trace).ending.verdict}"
    return f"; {trace.violation.property} is false at the end"
