"""`oneleader validate-trace`: check recorded executions against a spec."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import NoReturn

from click.exceptions import Exit

from oneleader.cli.options.nodes import ValidateTraceOptions
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    print_prose,
    read_checked,
    show_report,
    show_trace,
)
from oneleader.cli.output.formats import CHART
from oneleader.modelcheck.render.validation_json import validation_to_json
from oneleader.modelcheck.trace_validation.mismatch import Refusal
from oneleader.modelcheck.trace_validation.mixed_versions import merge_versions
from oneleader.modelcheck.trace_validation.spool import Storage, StorageError
from oneleader.modelcheck.trace_validation.trace_file import InvalidTraceError, read_traces
from oneleader.modelcheck.trace_validation.validate import ValidationResult, validate
from oneleader.modelcheck.upgrades.mixed_cluster import MixedCluster, build_unchecked_cluster
from oneleader.spec.analysis.upgrade import IncompatibleSpecsError, parse_initializers
from oneleader.spec.protocol import Protocol

MAX_NAMED_FILES = 3
"""The maximum number of trace files to name in the output. Beyond it, only their count is printed."""


def run(request: ValidateTraceOptions) -> None:
    """Check that the recorded traces are a behaviour of the spec, and exit with status 1 if they are not."""
    protocol = read_checked(request.spec)
    if request.logs is not None:
        _validate_logs(protocol, request.logs, request)
    if request.nodes is not None or request.seconds is not None:
        fail("--nodes and --time require --logs MAP")
    for kind in request.outside:
        if all(kind != declared.name for declared in protocol.kinds):
            kinds = ", ".join(declared.name for declared in protocol.kinds)
            fail(f"--outside: unknown process type `{kind}`; the spec has {kinds}")
    mixed = with_other(request.upgrades, request.begin, protocol)
    for path in request.traces:  # A mistyped name should not wait for the earlier files.
        with exit_on_error(str(path)):
            path.stat()
    try:
        with Storage() as storage:
            result = _validate_files(protocol, mixed, request, storage)
    except (InvalidTraceError, StorageError) as error:
        fail(str(error))
    with handle_output_errors():
        if request.as_json:
            print(json.dumps(validation_to_json(result), indent=2))
        else:
            _print_result(result, request.traces)
    raise Exit(0 if result.refusal is None else 1)


def _validate_files(
    protocol: Protocol, mixed: MixedCluster | None, request: ValidateTraceOptions, storage: Storage
) -> ValidationResult:
    texts = ((str(path), _read_lines(path)) for path in request.traces)
    recorded = read_traces(texts, protocol, None if mixed is None else mixed.succession.old, storage)
    if mixed is not None:
        protocol = mixed.protocol
        recorded = merge_versions(mixed, recorded)
    external = next((history for history in recorded.histories if history.process.kind in request.outside), None)
    if external is not None:
        fail(f"{external.file} is a trace of {external.process}, but --outside declares that process type external")
    return validate(protocol, recorded, frozenset(request.outside))


def _read_lines(path: Path) -> Iterator[bytes]:
    """Read a file only once, because it may be a pipe, or its node may still be writing it."""
    with exit_on_error(str(path)), path.open("rb") as file:
        yield from file


def _validate_logs(protocol: Protocol, log_map: str, request: ValidateTraceOptions) -> NoReturn:
    # The SAT solver and networkx are slow to import, and traces do not need them.
    from oneleader.addons.logs.api import DEFAULT_SECONDS, validate_logs
    from oneleader.addons.logs.as_text import describe_outcome

    if request.outside or request.upgrades is not None or request.begin:
        fail("--logs cannot be combined with --outside, --upgrades or --begin")
    seconds = DEFAULT_SECONDS if request.seconds is None else request.seconds
    with exit_on_error():
        result = validate_logs(protocol, log_map, request.traces, nodes=request.nodes, seconds=seconds)
    with handle_output_errors():
        if request.as_json:
            print(json.dumps(result.to_json(), indent=2))
        else:
            show_report(describe_outcome(result.outcome, protocol.title))
    raise Exit(result.exit_status)


def with_other(other: Path | None, begin: tuple[str, ...], new: Protocol) -> MixedCluster | None:
    """Return the mixed cluster of the `--upgrades` spec and `new`, or None if the option was not given.

    Exit with status 2 if the specs cannot run in one cluster.
    """
    if other is None:
        if begin:
            fail("--begin requires --upgrades OLD")
        return None
    old = read_checked(other)
    try:
        with exit_on_error():
            return build_unchecked_cluster(old, new, parse_initializers(begin, old, new))
    except IncompatibleSpecsError as error:
        fail(f"the specs cannot run in one cluster: {error}")


def _print_result(result: ValidationResult, traces: tuple[Path, ...]) -> None:
    if result.refusal is not None:
        show_refusal(result.refusal)
    protocol = result.model.protocol
    subject = ", ".join(map(str, traces)) if len(traces) <= MAX_NAMED_FILES else f"{len(traces)} traces"
    processes = f"{result.processes} process{'es' if result.processes != 1 else ''}"
    summary = f"{subject}: {result.steps:,} steps of {processes} conform to {protocol.title}"
    caveat = "" if result.refusal is None else ", but the step above does not"
    print_prose(f"{summary}{caveat} (spec {protocol.source.sha256[:12]})")
    for place in result.cut:
        print_prose(
            f"  {place.file}:{place.line} is incomplete: the process was killed while writing it, or the disk was full"
        )
    for lost in result.lost:
        print_prose(f"  inferred a missing step after {lost.after.file}:{lost.after.line}: {lost.description}")
    if result.lost:
        count = len(result.lost)
        print_prose(f"  {count} step{'s were' if count > 1 else ' was'} inferred from stored state or sent messages")
    if result.outside:
        kinds = " and ".join(result.outside)
        print_prose(
            f"  {kinds}: external; its messages were accepted unchecked, and leadership was checked across all traces"
        )
    if result.silent:
        print_prose(
            f"  not covered: {', '.join(map(str, result.silent))} (no trace was given, and no other node heard from it)"
        )


def show_refusal(refusal: Refusal) -> None:
    """Print a rejected step, the steps that led to it, and what the spec would have allowed."""
    if refusal.trace.steps:
        show_trace(refusal.trace, CHART)
        for number, place in enumerate(refusal.leading_up, 1):
            print_prose(
                f"  step {number} is "
                + (f"recorded at {place.file}:{place.line}" if place else "missing from the trace")
            )
        print()
    print_prose(f"{refusal.place.file}:{refusal.place.line}: the spec does not allow this step: {refusal.reason}")
    print_prose(f"  recorded: {refusal.recorded}")
    if refusal.given:
        print_prose(f"  expected: {refusal.given}")
    if refusal.possible:
        print_prose(f"  steps enabled for {refusal.process}:")
    for possible in refusal.possible:
        print_prose(f"    {possible}")
    print()
