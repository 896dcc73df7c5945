"""Offer the replacements of diagnostics as quick fixes."""

from oneleader.spec.diagnostics import Diagnostic, Replacement
from oneleader.tools.lsp.diagnostics import collect_diagnostics
from oneleader.tools.lsp.document import Analysis, read
from oneleader.tools.lsp.rename import replace_spans


def suggest_fix(reading: Analysis, problem: Diagnostic) -> Replacement | None:
    """Return the problem's replacement, unless the line would still have that error or would gain a new one."""
    if (fix := problem.replacement) is None:
        return None
    before = _errors_in(reading, problem.span.line) - {problem.message}
    after = read(replace_spans(reading.source.text, (fix.span,), fix.text))
    return fix if _errors_in(after, problem.span.line) <= before else None


def _errors_in(reading: Analysis, line: int) -> set[str]:
    return {
        problem.message for problem in collect_diagnostics(reading) if problem.is_error and problem.span.line == line
    }
