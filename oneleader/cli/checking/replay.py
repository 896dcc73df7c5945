"""`oneleader replay`: validate and display a saved trace."""

from __future__ import annotations

import math
from collections.abc import Iterator

from oneleader.cli.options.traces import ReplayOptions
from oneleader.cli.output.console import exit_on_error, fail, read_checked, show_trace
from oneleader.cli.output.formats import CHART
from oneleader.modelcheck.render.report import describe_bounds, describe_model_faults, describe_network
from oneleader.modelcheck.replay.run import ReplayError, is_about_the_future, replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import TraceError
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.protocol import Protocol
from oneleader.spec.text_file import read_text


def run(request: ReplayOptions) -> None:
    """Replay a trace with the reference semantics and print it. Exit with status 2 if the spec does not allow it."""
    protocol = read_checked(request.spec)
    with exit_on_error():
        text = read_text(request.trace)
    try:
        saved = read_trace(text, protocol)
    except TraceError as error:
        fail(f"{request.trace}: {error}")
    try:
        trace = replay(saved)
    except ReplayError as error:
        fail(f"{request.trace}: {error}" + (f"\n{saved.other_text}" if saved.other_text else ""))
    show_trace(trace, request.format)
    if request.format == CHART:
        print(f"\n{request.trace}: replayed {len(trace)} steps against the spec{_describe_ending(trace)}")
        if saved.other_text:
            print(f"  {saved.other_text}")
        # The trace file carries its own assumptions, which may differ from the spec's.
        model = trace.model
        print(f"  network: {describe_network(model.network)}; faults: {describe_model_faults(model)}", end="")
        print(f"; {describe_bounds(model)}")
        if differences := ", ".join(_find_differing_assumptions(model, protocol)):
            print(f"  warning: the trace's assumptions differ from the spec's in: {differences}")
        if model.protocol.clocks is not None:
            for line in describe_timing(model.protocol.clocks, drifts=model.drifts):
                print(f"  {line}")


def _find_differing_assumptions(model: Model, protocol: Protocol) -> Iterator[str]:
    """Yield the trace's assumptions that the spec does not make: more faults, or different clocks or fairness."""
    trace_network, spec_network = model.network, protocol.network
    if any(
        getattr(trace_network, name) > getattr(spec_network, name) for name in ("loss", "duplication", "reordering")
    ):
        yield "the network"
    for fault in model.faults:
        declared = next(
            (candidate for candidate in protocol.faults if (candidate.kind, candidate.of) == (fault.kind, fault.of)),
            None,
        )
        if declared is None:
            limit: float = 0
        elif declared.up_to is None:
            limit = math.inf
        else:
            limit = declared.up_to
        if (math.inf if fault.up_to is None else fault.up_to) > limit:
            yield f"the fault `{fault.kind.value}`"
    if model.protocol.timing != protocol.timing:
        yield "the clocks"
    if str(model.protocol.fairness or "") != str(protocol.fairness or ""):
        yield "the fairness assumption"


def _describe_ending(trace: Trace) -> str:
    if trace.violation is None:
        return ""
    if is_about_the_future(trace.model, trace.violation.property):
        return f"; {describe_trace(trace).ending.verdict}"
    return f"; {trace.violation.property} is false at the end"
