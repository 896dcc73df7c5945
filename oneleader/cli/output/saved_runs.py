"""Save the run that `--trace` asks for, without losing a run that no command could find again."""

import json
import sys
from pathlib import Path

from oneleader.cli.output.console import exit_on_error, print_prose, write
from oneleader.cli.output.formats import JSON, TRACES
from oneleader.cli.output.receipts import choose_copy_path
from oneleader.modelcheck.traces.trace import Trace
from oneleader.outputs import kinds
from oneleader.outputs.guard import is_replaceable, is_stream, mark_as_own
from oneleader.spec.shell import quote_path
from oneleader.spec.source import Source


def save_run(
    trace: Trace, file: Path, spec: Path, what: str, *, is_counterexample: bool = False, spec_sha256: str | None = None
) -> None:
    """Save a run as JSON and, if `file` is a regular file, print the command that replays it.

    Only a new counterexample replaces an earlier one. Any other run, such as a witness or a stall, may come from a
    fixed spec, which cannot reproduce the earlier counterexample, so that is first copied. `spec_sha256` is the hash
    of the spec's file, if that has a seal which the trace's own text lacks.
    """
    content = TRACES[JSON](trace).encode()
    if spec_sha256 is not None:
        content = content.replace(trace.model.protocol.source.sha256.encode(), spec_sha256.encode(), 1)
    is_stall = trace.violation is not None and trace.violation.is_stall
    if (is_stall or not is_counterexample) and holds_counterexample(file):
        _copy_unless_equal(file, content)
    write(file, content, kinds.RUN)
    if file.is_file():
        command = f"oneleader replay {quote_path(spec)} {quote_path(file)}"
        print_prose(f"  saved {what}; to view it, run: {command}", file=sys.stderr)


def save_mixed_run(trace: Trace, text: str, file: Path, inputs: tuple[Path, ...], what: str) -> None:
    """Save a counterexample of a mixed cluster, and beside it the spec `text`, under a name that no user's file has."""
    spec = file.with_suffix(".elect")
    if is_stream(file):
        save_run(trace, file, spec, what, is_counterexample=True)
        return
    with exit_on_error(str(spec)):
        while spec == file or (spec.exists() and not is_replaceable(spec, kinds.MIXED_SPEC, inputs, text.encode())):
            spec = spec.with_suffix(".mixed.elect")
    write(spec, text, kinds.MIXED_SPEC)
    sealed = Source(spec.name, mark_as_own(spec, text.encode(), kinds.MIXED_SPEC).decode())
    save_run(trace, file, spec, what, is_counterexample=True, spec_sha256=sealed.sha256)


def holds_counterexample(file: Path) -> bool:
    """Return whether a file is a saved run that violates a property, or in which simulated nodes have failed."""
    try:
        if not file.is_file():
            return False
        shown = json.loads(file.read_bytes())["shows"]
        return shown is None or shown["result"] == "violated"
    except OSError, ValueError, KeyError, TypeError, RecursionError:
        return False


def _copy_unless_equal(file: Path, replacement: bytes) -> None:
    with exit_on_error(str(file)):
        content = file.read_bytes()
        if content == replacement:
            return
        copy = choose_copy_path(file, "counterexample", content)
    write(copy, content, kinds.RUN)
    print_prose(f"  kept the earlier counterexample in {copy}", file=sys.stderr)
