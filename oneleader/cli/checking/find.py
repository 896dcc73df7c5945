"""`oneleader check --find`: show the shortest run to a state."""

from typing import NoReturn

from click.exceptions import Exit

from oneleader.api.finding import run_find
from oneleader.cli.options.checking import CheckOptions
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    make_remark_printer,
    measure_width,
    print_verdict,
    show_context,
    show_last_state,
    show_trace,
)
from oneleader.cli.output.formats import CHART
from oneleader.cli.output.saved_runs import save_run
from oneleader.cli.shared.batch import Emit
from oneleader.cli.shared.resume import open_run
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.render.goal import summarize_goal


def show_goal(goal: str, plan: Request, request: CheckOptions, deadline: float, emit: Emit) -> NoReturn:
    """Search for the goal. Exit with status 0 if it is found, 1 if it is not, and 3 if the search does not finish."""
    _reject_other_searches(request)
    with open_run(request, "check", plan.protocol.source.sha256) as context, exit_on_error():
        result = run_find(plan, goal, context.until(deadline), make_remark_printer())
    trace = None if result.run is None else result.run.trace
    emit(result)
    if not request.as_json and trace is not None and request.format != CHART:
        with handle_output_errors():
            show_trace(trace, request.format)
    elif not request.as_json:
        summary = summarize_goal(result.goal, result.searches, measure_width())
        show_context(summary.context, trace)
        if request.verbose and trace is not None:
            show_last_state(trace)
        print_verdict(summary.conclusion)
    if trace is not None and request.trace is not None:
        save_run(trace, request.trace, request.spec, "the run")
    raise Exit(result.exit_status)


def _reject_other_searches(request: CheckOptions) -> None:
    unsupported = {
        "--property": request.properties,
        "--sample": request.sample,
        "--for": request.beyond,
        "--hash-compaction": request.hash_compaction,
        "--resume": request.resume,
        "--disk": request.disk,
        "--on": request.on,
        "--workers": request.workers,
    }
    for flag, value in unsupported.items():
        if value:
            fail(f"--find cannot be combined with {flag}")
