"""Parse command-line options that override a spec's check, network, faults, timing or fairness.

The options use the spec's own syntax. Each value is prefixed with the keyword of its declaration and passed through the
normal parser and type checker. Invalid values raise `SpecError`, whose source is the option's text.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from oneleader.spec import syntax
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.fairness import Fairness
from oneleader.spec.parsing import expected
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import Check, Fault, Network, OnInput, Protocol, Timing
from oneleader.spec.source import NOWHERE, Source, Span
from oneleader.spec.typechecking.expressions import check_expression
from oneleader.spec.typechecking.names import AlreadyReportedError, Names
from oneleader.spec.typechecking.settings import check_fairness, check_faults, check_network, collect_checks
from oneleader.spec.typechecking.timing import read_timing


def check_from(text: str | tuple[str, ...], protocol: Protocol, option: str) -> Check:
    """Parse a check such as `5 nodes, term <= 2`, or its rows. Raise `SpecError` if it is invalid."""
    if isinstance(text, tuple):
        checks = [check_from(row, protocol, option) for row in text]
        return replace(checks[0], rows=tuple(row for check in checks for row in check.rows))
    with _parse_option("check command_line", text, option) as file:
        names = _build_symbol_table(file, protocol)
        check = collect_checks(file, names)
        _raise_if_errors(names)
        return check[0]


def parse_network(text: str, protocol: Protocol, option: str) -> Network:
    """Parse a network such as `loss, reordering`. Raise `SpecError` if it is invalid."""
    with _parse_option("network", text, option) as file:
        names = _build_symbol_table(file, protocol)
        network = check_network(file, names)
        _raise_if_errors(names)
        return network


def parse_faults(text: str, protocol: Protocol, option: str) -> tuple[Fault, ...]:
    """Parse faults such as `crash up to 2, partition`. Raise `SpecError` if they are invalid."""
    with _parse_option("faults", text, option) as file:
        names = _build_symbol_table(file, protocol)
        faults = check_faults(file, names)
        _raise_if_errors(names)
        return faults


def parse_timing(text: str, protocol: Protocol, option: str) -> Timing:
    """Apply settings such as `drift 1 in 10, lease 15 s` to the protocol's timing.

    Raises:
        SpecError: The settings are invalid, or the spec is not `timed`.
    """
    with _parse_option("timed", text, option) as file:
        names = _build_symbol_table(file, protocol)
        (item,) = file.items
        assert isinstance(item, syntax.TimedItem)
        if protocol.timing is None:
            names.report("E0217", "the spec is not `timed`", item.span, "add `timed` to the spec to use this option")
            _raise_if_errors(names)
        try:
            return read_timing(item, names, protocol.timing)
        except AlreadyReportedError:
            raise SpecError(names.source, tuple(names.problems)) from None


def parse_fairness(text: str, protocol: Protocol, option: str) -> Fairness:
    """Parse fairness assumptions such as `eventually calm, weak delivery`. Raise `SpecError` if they are invalid."""
    with _parse_option("fairness", text, option) as file:
        names = _build_symbol_table(file, protocol)
        fairness = check_fairness(file, names, protocol.handlers)
        _raise_if_errors(names)
        assert fairness is not None
        return fairness


@contextmanager
def _parse_option(head: str, text: str, option: str) -> Iterator[syntax.File]:
    """Parse `text` as the body of a declaration that starts with `head`, and yield the syntax tree.

    Errors, including those from the `with` block, are rewritten to refer to `text` alone. The user did not type the
    head, and the option would be rejected if they copied it from a hint.
    """
    keyword = head.split()[0]
    if not text.strip():
        form = expected.ITEM_FORMS[keyword].partition(": ")[2]
        raise SpecError(
            Source(option, text),
            (Diagnostic("E0101", "the option is empty", NOWHERE, f"expected a value such as `{form}`"),),
        )
    try:
        yield _parse_single_line(f"{head}: {text}\n", option)
    except SpecError as error:
        problems = tuple(_relocate_to_option(problem, keyword, len(head) + 2) for problem in error.diagnostics)
        raise SpecError(Source(option, text), problems) from None


def _relocate_to_option(problem: Diagnostic, keyword: str, width: int) -> Diagnostic:
    span = problem.span
    first = max(span.column - width, 1) if span.line == 1 else span.column
    last = max(span.end_column - width, first + 1) if span.end_line == 1 else span.end_column
    hint = re.sub(rf"`{keyword}( NAME)?: ", "`", problem.help)
    return replace(problem, span=Span(span.line, first, span.end_line, last), help=hint, replacement=None)


def _parse_single_line(text: str, option: str) -> syntax.File:
    """Parse one line. A second line is rejected because it could add an unintended declaration."""
    lines = text.removesuffix("\n").splitlines()
    if len(lines) > 1:
        span = Span(2, 1, 2, max(2, len(lines[1]) + 1))
        raise SpecError(
            Source(option, text), (Diagnostic("E0101", "the option contains a line break", span, "expected one line"),)
        )
    return parse(Source(option, text))


def _build_symbol_table(file: syntax.File, protocol: Protocol) -> Names:
    return Names(
        file.source,
        check_expression,
        kinds={kind.name: kind for kind in protocol.kinds},
        ordered={kind.name: kind.ordered for kind in protocol.kinds},
        messages={message.name: message for message in protocol.messages},
        inputs=[(item.kind, item.event) for item in protocol.handlers if isinstance(item.event, OnInput)],
    )


def _raise_if_errors(names: Names) -> None:
    if names.problems:
        raise SpecError(names.source, tuple(names.problems))
