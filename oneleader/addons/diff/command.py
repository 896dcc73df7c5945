"""`oneleader diff`: search for a behaviour that only one of two specs allows."""

import json
import signal
from collections.abc import Iterator
from dataclasses import replace

from click.exceptions import Exit

from oneleader.addons.diff.alignment import IncomparableError, find_shared_variables, iter_aligned_models
from oneleader.addons.diff.as_json import differences_to_json
from oneleader.addons.diff.as_text import SizeComparison, report
from oneleader.addons.diff.options import DiffOptions
from oneleader.addons.diff.search import search
from oneleader.addons.diff.trace_inclusion import InclusionProblem, Variable
from oneleader.cli.output.console import exit_on_error, fail, handle_output_errors, read_checked, show_report
from oneleader.cli.shared.nodes_option import resolve_rows
from oneleader.cli.shared.resume import open_run
from oneleader.modelcheck.base.memory import get_default_memory_limit
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.modelcheck.native.bindings.checkpoint import CheckpointError
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.safety.searcher import watch_search
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.spec.analysis.input_flow import find_nat_parameters
from oneleader.spec.builtin import choose_display_names
from oneleader.spec.diagnostics import suggest_name
from oneleader.spec.lowering.indexed_timers import find_indexed_timer
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.overrides import check_from, parse_faults, parse_network

ALL = "all"


def run(request: DiffOptions) -> None:
    """Compare two specs. Exit with status 1 if they differ, and with 3 if the search was incomplete."""
    if request.seconds is not None and not request.seconds > 0:
        fail("--time: expected more than 0 seconds")
    old, new = read_checked(request.old), read_checked(request.new)
    if timer := find_indexed_timer(old) or find_indexed_timer(new):
        fail(f"`diff` does not support indexed timers, such as `{timer.name}`")
    observed = _select_observed_variables(old, new, request.observe)
    with open_run(request, "diff", old.source.sha256, new.source.sha256) as context:
        try:
            _diff(old, new, observed, request, context)
        except CheckpointError as error:
            fail(f"--resume: {error}")


def _diff(
    old: Protocol, new: Protocol, observed: tuple[Variable, ...], request: DiffOptions, context: RunContext
) -> None:
    names = choose_display_names(request.old, request.new)
    comparisons: list[SizeComparison] = []
    with exit_on_error():
        options = _build_options(new, request).with_run(context)
        for problem in _build_model_pairs(old, new, request, options, observed):
            watch = watch_search(context.labelled(describe_sizes(problem.subject)))
            new_result = search(problem, options.limits, watch, request.resume)
            # Do not start another search after Ctrl-C.
            should_continue = new_result.status is not Status.CANCELLED
            old_result = (
                search(problem.reversed, options.limits, watch, request.resume)
                if should_continue
                else replace(new_result, problem=problem.reversed)
            )
            comparisons.append(SizeComparison(old_result, new_result))
            if _differs(comparisons[-1]) or _was_interrupted(comparisons[-1]):
                break
    if _was_interrupted(comparisons[-1]):
        # A second Ctrl-C must not discard the partial result.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
    status = _compute_exit_status(comparisons)
    with handle_output_errors():
        if request.as_json:
            print(json.dumps(differences_to_json(old, new, comparisons, status), indent=2))
        else:
            show_report(report(comparisons, *names))
    raise Exit(status)


def _differs(comparison: SizeComparison) -> bool:
    return comparison.old.run is not None or comparison.new.run is not None


def _was_interrupted(comparison: SizeComparison) -> bool:
    return Status.CANCELLED in (comparison.old.status, comparison.new.status)


def _compute_exit_status(comparisons: list[SizeComparison]) -> int:
    if any(_differs(comparison) for comparison in comparisons):
        return EXIT_STATUS[Answer.VIOLATED]
    return EXIT_STATUS[
        Answer.HOLDS
        if all(comparison.old.is_complete and comparison.new.is_complete for comparison in comparisons)
        else Answer.UNKNOWN
    ]


def _build_options(new: Protocol, request: DiffOptions) -> Options:
    return Options(
        Limits(memory_bytes=get_default_memory_limit(), seconds=request.seconds or 0.0),
        network=None if request.network is None else parse_network(request.network, new, "--network"),
        faults=None if request.faults is None else parse_faults(request.faults, new, "--faults"),
    )


def _select_observed_variables(old: Protocol, new: Protocol, names: tuple[str, ...]) -> tuple[Variable, ...]:
    """Return the variables to compare. An unqualified name selects the variable in every process type that has it."""
    known = find_shared_variables(old, new)
    if ALL in names:
        return known
    for name in names:
        if not any(name in (variable, f"{kind}.{variable}") for kind, variable in known):
            hint = suggest_name(name, [variable for _, variable in known]) or "expected one of: " + ", ".join(
                dict.fromkeys(variable for _, variable in known)
            )
            fail(f"--observe: the specs have no variable `{name}` in common; {hint}")
    return tuple(candidate for candidate in known if candidate[1] in names or ".".join(candidate) in names)


def _build_model_pairs(
    old: Protocol, new: Protocol, request: DiffOptions, options: Options, observed: tuple[Variable, ...]
) -> Iterator[InclusionProblem]:
    """Yield the model pairs for `--within`, or by default for the first check of the new spec.

    A variable that only the old spec has takes its bound from the first check of the old spec.
    """
    within = resolve_rows(new, request.nodes, request.within)
    if within is None and not new.checks:
        fail(f"{request.new} has no check; pass one, such as --within '3 nodes'")
    rows = new.checks[0].rows if within is None else check_from(within, new, "--within").rows
    known = {(kind.name, variable.name) for kind in new.kinds for variable in kind.variables}
    known.update(find_nat_parameters(new))
    old_bounds = old.checks[0].rows[0].bounds if old.checks else ()
    extra_bounds = tuple(bound for bound in old_bounds if (bound.kind, bound.variable) not in known)
    for row in rows:
        for sizes in row.sizes:
            try:
                yield from iter_aligned_models(
                    new, old, replace(row, bounds=(*row.bounds, *extra_bounds)), sizes, options, observed
                )
            except IncomparableError as error:
                names = " and ".join(choose_display_names(request.old, request.new))
                fail(f"{names} cannot be compared: {error}")
