"""Say which lines of a spec's checks lack the bound that an E0501 asks for."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.protocol import Check, Protocol, Row


@contextmanager
def name_unbounded_rows(protocol: Protocol, check: Check) -> Iterator[None]:
    """Add the name of the check and the lines to an error, unless its rows come from the command line."""
    try:
        yield
    except SpecError as error:
        diagnostics = tuple(_locate(diagnostic, protocol, check) for diagnostic in error.diagnostics)
        raise SpecError(error.source, diagnostics) from None


def _locate(diagnostic: Diagnostic, protocol: Protocol, check: Check) -> Diagnostic:
    if diagnostic.code != "E0501":
        return diagnostic
    lacking = [(item.name, row) for item in protocol.checks for row in item.rows if _causes(diagnostic, protocol, row)]
    own = [(row.span, row.bounds) for row in check.rows]
    name = next((name for name, row in lacking if (row.span, row.bounds) in own), None)
    if name is None:
        return diagnostic
    *earlier, last = (str(row.span.line) for _, row in lacking)
    lines = f"lines {', '.join(earlier)} and {last}" if earlier else f"line {last}"
    fix = diagnostic.help.removesuffix(" to the check")
    return replace(
        diagnostic,
        message=diagnostic.message.replace("this check", f"the check `{name}`"),
        help=fix and f"{fix} on {lines}; each line of a check has its own bounds",
    )


def _causes(diagnostic: Diagnostic, protocol: Protocol, row: Row) -> bool:
    try:
        compute_caps(protocol, row.sizes[0], row.bounds)
    except SpecError as error:
        return diagnostic in error.diagnostics
    return False
