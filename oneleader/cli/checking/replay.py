"""`oneleader replay`: validate and display a saved trace."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from threading import Event, Timer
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
from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_network
from oneleader.modelcheck.render.report import describe_model_faults
from oneleader.modelcheck.replay.run import (
    ReplayError,
    find_differing_assumptions,
    is_about_the_future,
    replay_for_display,
    replay_steps,
)
from oneleader.modelcheck.replay.trace_file import EVENTS_HINT, SavedTrace, read_trace
from oneleader.modelcheck.replay.trace_writer import TraceError
from oneleader.modelcheck.scenario.parsing import is_scenario
from oneleader.modelcheck.search.models import describe_bounds
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import read_text

PATIENCE_SECONDS = 1.0
"""How long a user at a terminal waits for the chart together with its explanation."""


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
    is_watched, is_shown = request.format == CHART and sys.stdout.isatty(), Event()
    try:
        with _show_steps_if_slow(saved, is_shown) if is_watched else nullcontext():
            trace, doubt = replay_for_display(saved)
    except ReplayError as error:
        fail(f"{request.trace}: {error}" + (f"\n{saved.other_text}\n{EVENTS_HINT}" if saved.other_text else ""))
    if doubt:
        print_note(f"warning: {doubt}")
    if not is_shown.is_set():
        show_trace(trace, request.format)
    elif trace.violation is not None:
        ending = describe_trace(trace).ending
        print_verdict([ending.verdict, f"  {ending.text}", *(f"  - {clause}" for clause in ending.clauses)])
    if request.format == CHART:
        print()
        if request.verbose:
            show_last_state(trace)
        verdict = f"{request.trace}: replayed {len(trace)} steps against the spec{_describe_ending(trace)}"
        details = filter(None, (saved.other_text, *_describe_assumptions(trace.model, protocol)))
        print_verdict([verdict, *(f"  {line}" for line in details)])


@contextmanager
def _show_steps_if_slow(saved: SavedTrace, is_shown: Event) -> Iterator[None]:
    """Show a run whose violation takes long to confirm. Raises ReplayError if the spec does not allow its steps."""
    steps = replay_steps(saved)

    def show() -> None:
        is_shown.set()
        show_trace(steps, CHART)
        print_note(f"confirming that this run violates {saved.shows}")

    timer = Timer(PATIENCE_SECONDS, show)
    if saved.is_violation:
        timer.start()
    try:
        yield
    finally:
        timer.cancel()
        if timer.is_alive():
            timer.join()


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
