"""`oneleader compare`: compare the fault tolerance and performance of cluster sizes."""

import importlib.util
import shutil
import sys
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from click.exceptions import Exit

from oneleader import format_install_command
from oneleader.api.comparing import PROSE_COLUMNS, CompareResult, Question, compare_sizes
from oneleader.cli.options.sizing import CompareOptions
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    measure_terminal,
    print_json,
    print_note,
    print_verdict,
    read,
    write,
)
from oneleader.cli.output.progress import open_announcer
from oneleader.cli.output.stages import list_stages
from oneleader.cli.output.terminal import unwrap_stream
from oneleader.cli.shared.distribution import exit_on_cluster_error
from oneleader.cli.shared.given_option import split_given
from oneleader.cli.shared.memory import parse_memory
from oneleader.cli.shared.resume import open_run
from oneleader.cli.shared.simulation_options import split_list, split_numbers, split_timers
from oneleader.cli.shared.time_limit import choose_deadline
from oneleader.modelcheck.base.run import RunContext
from oneleader.outputs import kinds
from oneleader.sizing.compare.as_csv import comparison_to_csv
from oneleader.sizing.compare.interim import has_violation

EXIT_UNKNOWN = 3
FORMS = {".svg": "svg", ".png": "png"}


def run(request: CompareOptions) -> None:
    """Compare cluster sizes. Exit with status 1 if a size is violated, and with 3 if a result is unknown."""
    selections = request.bounds, request.seconds, request.memory, request.prove or None, request.on, request.resume
    deadline = choose_deadline(request.total_seconds, has_default=all(value is None for value in selections))
    protocol = read(request.spec)
    _validate_outputs(request)
    is_summary = not (request.as_json or request.verbose)
    with open_run(request, "compare", protocol.source.sha256) as context:
        with (
            exit_on_error(),
            exit_on_cluster_error(request.on),
            list_stages(request.verbose) as on_stage,
            open_announcer(request.progress) as announce,
        ):
            question = Question(
                nodes=None if request.nodes is None else split_numbers(request.nodes),
                zones=[split_numbers(text) for text in request.zones],
                zone_availability=request.zone_availability,
                zone_round_trips=split_list(request.zone_round_trips),
                bounds=request.bounds,
                delay=request.delay,
                round_trips=request.round_trips,
                store=request.store,
                loss=request.loss,
                pauses=request.pauses,
                timers=split_timers(request.timers),
                given=split_given(request.given),
                availability=request.availability,
                trials=request.trials,
                samples=request.samples,
                seed=request.seed,
                seconds=request.seconds,
                memory_bytes=parse_memory(request.memory) or None,
                prove=request.prove,
                cluster=request.on,
            )
            result = compare_sizes(
                protocol,
                question,
                replace(context, on_stage=on_stage).until(deadline),
                checkpoints=request.resume,
                on_size=partial(_announce_size, announce, context, is_detailed=bool(request.progress)),
                on_preview=None if request.progress is False else partial(_announce_table, announce),
                table_width=measure_terminal(sys.stdout),
                is_brief=is_summary and not (request.csv or request.plot or request.resume),
            )
        _write_outputs(result, request)
        raise Exit(result.exit_status)


def _announce_size(
    announce: Callable[[str], None], context: RunContext, nodes: int, line: str, *, is_detailed: bool
) -> None:
    """Keep a line for Ctrl-C. Unless it has a violation, the preliminary and the final table would only repeat it."""
    context.keep(str(nodes), line)
    if is_detailed or has_violation(line):
        announce(line)


def _announce_table(announce: Callable[[str], None], table: str) -> None:
    announce("this table is preliminary; the final one follows the proofs and searches")
    for line in table.splitlines():
        announce(f"  {line}")


def _write_outputs(result: CompareResult, request: CompareOptions) -> None:
    columns = shutil.get_terminal_size((PROSE_COLUMNS, 24)).columns
    if request.as_json:
        print_json(result.to_json())
    elif request.verbose:
        text = result.to_text(columns=columns, color=sys.stdout.isatty(), verbose=True)
        with handle_output_errors():
            print(text, end="", file=unwrap_stream(sys.stdout))  # the text has only names and figures
    else:
        print_verdict(result.to_text(columns=columns, table_width=measure_terminal(sys.stdout)).splitlines())
    if request.csv is not None:
        write(request.csv, comparison_to_csv(result.comparison), kinds.COMPARISON_TABLE)
    if request.plot is not None:
        from oneleader.sizing.compare.plot import render_figure

        write(request.plot, render_figure(result.comparison, FORMS[request.plot.suffix.lower()]), kinds.PLOT)


def _validate_outputs(request: CompareOptions) -> None:
    """Reject the files that cannot be written before the comparison starts."""
    for option, path in (("csv", request.csv), ("plot", request.plot)):
        if path is not None and (path.is_dir() or not path.parent.is_dir()):
            fail(f"--{option}: cannot write {path}: expected a file name in an existing directory")
    if request.plot is None:
        return
    if request.plot.suffix.lower() not in FORMS:
        fail(f"--plot: {request.plot}: the file name must end in {' or '.join(FORMS)}")
    if importlib.util.find_spec("matplotlib") is None:
        print_note(f"--plot needs matplotlib: {format_install_command('matplotlib')}")
        raise Exit(EXIT_UNKNOWN)
