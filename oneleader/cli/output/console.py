"""Output, error reporting and exit handling shared by all commands."""

import errno
import json
import os
import re
import shutil
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NoReturn, TextIO

from click.exceptions import Exit
from rich.text import Text

from oneleader.api.errors import CodeValidationError, InputError, MissingDependencyError, TranslationError
from oneleader.api.loading import find_spec_file, load
from oneleader.cli.output.annotations import annotate_diagnostics
from oneleader.cli.output.atomic_write import write_whole
from oneleader.cli.output.formats import CHART, MAX_CHART_COLUMNS, TRACES, supports_box_drawing
from oneleader.cli.output.receipts import choose_copy_path, may_lose_edit, record_output
from oneleader.cli.output.terminal import unwrap_stream
from oneleader.modelcheck.base.words import fit_line
from oneleader.modelcheck.evidence.table import BAD_INPUT, EXIT_STATUS, Answer
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.modelcheck.traces.trace import Trace
from oneleader.outputs.guard import ForeignFileError, mark_as_own, require_replaceable
from oneleader.outputs.kinds import Kind
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.control_characters import replace_controls
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.formatting.render import render, render_rich, sanitize_line
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source, TextDecodeError

EXIT_INTERRUPTED = 130
MIN_COLUMNS = 60
RESULT_STYLES = {
    "holds|checked|proved|safety holds|safety is proved": "green",
    "violated": "bold red",
    "unknown|not proved|partly|caveat": "yellow",
}
FLAGS = {
    "checks": "--check",
    "goal": "--find",
    "properties": "--property",
    "seconds": "--time",
    "query_seconds": "--time",
    "search_seconds": "--search-time",
    "recovery_seconds": "--recovery-time",
    "timers": "--timer",
    "sizes": "--nodes/--sizes",
    "cluster": "--on",
}
"""The flags whose names differ from those of the API's arguments."""


def fail(message: str) -> NoReturn:
    """Print an error about the input and exit with status 2."""
    print_prose(f"oneleader: {message}", file=sys.stderr)
    raise Exit(BAD_INPUT)


def print_diagnostics(source: Source, diagnostics: tuple[Diagnostic, ...]) -> None:
    """Print diagnostics on standard error, in colour if it is a terminal."""
    if not diagnostics:
        return
    if sys.stderr.isatty():
        print_styled(render_rich(source, diagnostics, measure_terminal(sys.stderr)), sys.stderr, end="\n")
    else:
        print(render(source, diagnostics), end="", file=sys.stderr)
    annotate_diagnostics(source, diagnostics)


def print_styled(text: Text, stream: TextIO, end: str = "") -> None:
    """Print text with its control characters replaced, in colour if `stream` is a terminal."""
    from rich.console import Console

    printable = text.copy()
    printable.plain = replace_controls(text.plain)  # same length, so the styles stay in place
    Console(file=unwrap_stream(stream), soft_wrap=True, highlight=False).print(printable, end=end)


def print_note(line: str) -> None:
    """Print a line of progress or a remark on standard error."""
    try:
        print_prose(f"oneleader: {line}", file=sys.stderr, flush=True)
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
        # Discard the rest of the log. An uncaught error would exit with status 1, which means "violated".
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stderr.fileno())


def print_verdict(lines: Iterable[str]) -> None:
    """Print a summary. On a terminal, results are coloured unless NO_COLOR is set."""
    summary = "".join(f"{line}\n" for line in lines)
    with handle_output_errors():
        if not sys.stdout.isatty():
            print(summary, end="")
            return
        text = Text(fit_text(summary, sys.stdout))
        for words, style in RESULT_STYLES.items():
            # A result is a whole cell of a table, or follows the spec's name in the verdict line.
            text.highlight_regex(rf"(?m)(?<=  )(?:{words})(?=  |$)|^\w+: (?:{words})\b.*", style)
        text.highlight_regex(r"violated\s+beyond\s+the\s+bounds.*", RESULT_STYLES["violated"])
        print_styled(text, sys.stdout)


def print_json(value: object) -> None:
    """Print a JSON document on standard output."""
    with handle_output_errors():
        print(json.dumps(value, indent=2))


def read(path: Path) -> Protocol:
    """Load a spec and print its warnings, or exit with status 2."""
    warnings: list[Diagnostic] = []
    with exit_on_error(str(path)):
        protocol = load(path, on_warning=warnings.append)
    print_diagnostics(protocol.source, tuple(warnings))
    return protocol


def read_checked(path: Path) -> Protocol:
    """Load a spec like `read`, and exit with status 3 if its typed form differs from its text."""
    from oneleader.modelcheck.source_check.background import check_source

    protocol = read(path)
    with exit_on_error():
        check_source(protocol)
    return protocol


def resolve_spec(spec: Path) -> Path:
    """Return the file that a SPEC argument refers to, or exit with status 2."""
    with exit_on_error(str(spec)):
        return find_spec_file(spec)


def name_flag(argument: str) -> str:
    """Return the command-line flag that corresponds to an argument of the API."""
    return FLAGS.get(argument, f"--{argument.replace('_', '-')}")


@contextmanager
def exit_on_error(file: str = "a file") -> Iterator[None]:
    """Print the errors of the API and of file operations, and exit with their status.

    `file` names the file for an error that does not name its own."""
    try:
        yield
    except SpecError as error:
        source = error.source
        if argument := re.fullmatch(r"<(\w+)>", source.name):
            source = Source(name_flag(argument[1]), source.text)
        print_diagnostics(source, error.diagnostics)
        for note in getattr(error, "__notes__", ()):
            print_note(note)
        raise Exit(BAD_INPUT) from None
    except InputError as error:
        fail(error.message if error.argument is None else f"{name_flag(error.argument)}: {error.message}")
    except (SourceMismatchError, TranslationError) as error:
        first, *details = str(error).split("\n")
        print_note(first)
        print(*map(sanitize_line, details), sep="\n", file=sys.stderr)
        raise Exit(EXIT_STATUS[Answer.UNKNOWN]) from None
    except MissingDependencyError as error:
        print_note(str(error))
        raise Exit(EXIT_STATUS[Answer.UNKNOWN]) from None
    except CodeValidationError as error:
        for line in (*error.differences, f"nothing was written: {error}"):
            print_note(line)
        raise Exit(EXIT_STATUS[Answer.VIOLATED]) from None
    except (TextDecodeError, ForeignFileError) as error:
        fail(str(error))
    except OSError as error:
        fail(f"{error.filename or file}: {error.strerror or error}")


@contextmanager
def handle_output_errors() -> Iterator[None]:
    """Handle errors in writing to standard output.

    A broken pipe is ignored, so that it cannot change the exit status. Other errors, such as a full disk, are reported
    and exit with status 2.
    """
    try:
        yield
        if sys.stdout is not None:
            sys.stdout.flush()
    except OSError as error:
        # Discard the buffered output, or flushing it would fail again at exit.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        if not isinstance(error, BrokenPipeError):
            fail(f"standard output: {error.strerror}")


def measure_terminal(stream: TextIO | None) -> int | None:
    """Return the width of a terminal, or None for a file or a pipe, whose lines programs may search."""
    return max(MIN_COLUMNS, shutil.get_terminal_size().columns) if stream is not None and stream.isatty() else None


def fit_text(text: str, stream: TextIO | None) -> str:
    """Break the lines that a terminal would otherwise break in the middle of a word."""
    width = measure_terminal(stream)
    return "\n".join(part for line in text.split("\n") for part in fit_line(line, width))


def print_prose(*lines: str, end: str = "\n", file: TextIO | None = None, flush: bool = False) -> None:
    """Print sentences, fitted to the terminal. Use `print` for code and data, whose lines must stay intact."""
    print(fit_text("\n".join(lines), file or sys.stdout), end=end, file=file, flush=flush)


def measure_width() -> int:
    """Return the number of columns for charts and summaries, which is less than usual only on a narrow terminal."""
    return min(MAX_CHART_COLUMNS, measure_terminal(sys.stdout) or MAX_CHART_COLUMNS)


def show_trace(trace: Trace, form: str, *, cites_lines: bool = True) -> None:
    """Print a trace in the format `form`. On a terminal, a chart is coloured and fitted to the width.

    Pass `cites_lines=False` if the trace is about a derived spec, whose line numbers mean nothing to the user.
    """
    if form != CHART:
        print(TRACES[form](trace), end="")
        return
    from oneleader.modelcheck.render.chart import render_chart, render_coloured_chart

    width, ascii_only = measure_width(), not supports_box_drawing()
    if sys.stdout.isatty():
        print_styled(render_coloured_chart(trace, width, ascii_only=ascii_only, cites_lines=cites_lines), sys.stdout)
    else:
        print(render_chart(trace, width, ascii_only=ascii_only, cites_lines=cites_lines), end="")


def show_last_state(trace: Trace) -> None:
    """Print the whole last state of a run, followed by an empty line."""
    from oneleader.modelcheck.render.last_state import format_last_state

    with handle_output_errors():
        print(*format_last_state(trace, measure_width()), "", sep="\n")


def show_context(lines: Iterable[str], trace: Trace | None, *, cites_lines: bool = True) -> None:
    """Print the first part of a summary, and then the chart if there is one."""
    print_verdict(lines)
    if trace is not None:
        with handle_output_errors():
            print()
            show_trace(trace, CHART, cites_lines=cites_lines)
            print()


def show_report(report: Iterable[str | Trace]) -> None:
    """Print a report that consists of lines and of traces of derived specs, which are drawn as charts."""
    for part in report:
        if isinstance(part, Trace):
            show_trace(part, CHART, cites_lines=False)
        else:
            print_prose(part)


def write(path: Path, content: str | bytes, kind: Kind) -> None:
    """Write an output, in UTF-8 if it is text. Exit with status 2 if that fails, or would replace a user's file."""
    encoded = content.encode() if isinstance(content, str) else content
    require_output(path, kind, lambda: encoded)
    marked = mark_as_own(path, encoded, kind)
    with exit_on_error(str(path)):
        if may_lose_edit(path, marked, kind):
            earlier = path.read_bytes()
            copy = choose_copy_path(path, "kept", earlier)
            overwrite(copy, earlier)
            print_prose(f"  kept the earlier {path} in {copy}, because it may have been edited", file=sys.stderr)
    overwrite(path, marked)
    record_output(path, marked, kind)


def require_output(path: Path, kind: Kind, predict: Callable[[], bytes] | None = None) -> None:
    """Exit with status 2 if writing to a path would replace a user's file. `predict` returns the new content."""
    with exit_on_error(str(path)):
        require_replaceable(path, kind, predict=predict)


def overwrite(path: Path, content: bytes) -> None:
    """Write a file all or nothing, whatever it holds, or write to a pipe or device. Exit with status 2 on failure."""
    try:
        write_whole(path, content)
    except BrokenPipeError:
        return  # the reader closed the pipe
    except OSError as error:
        fail(f"{path}: {error.strerror or error}")


def make_remark_printer(printed: set[str] | None = None) -> Callable[[str], None]:
    """Return a function that prints each distinct remark once, immediately, because a search may take long.

    The function adds each remark to `printed`.
    """
    printed = set() if printed is None else printed

    def print_once(remark: str) -> None:
        if remark not in printed:
            printed.add(remark)
            print_prose(f"oneleader: {remark}", file=sys.stderr, flush=True)

    return print_once


def find_abstract_spec(spec: Path, full: Protocol) -> Path | None:
    """Return the path of the abstract spec that `full` refines, or None if it has no `refines` declaration.

    A file in the directory of `spec` takes precedence over a built-in spec. Exit with status 2 if neither exists.
    """
    if full.refines is None:
        return None
    sibling = resolve_spec(spec).with_name(f"{full.refines.core}.elect")
    if not sibling.is_file() and full.refines.core not in list_builtin_specs():
        fail(
            f"{spec} declares `refines {full.refines.core}`, but neither {sibling} nor a built-in spec of that "
            "name exists"
        )
    return sibling if sibling.is_file() else Path(full.refines.core)
