"""Compute the errors and warnings that `oneleader check` reports before it searches.

Unlike in that command, a syntax error in one line does not hide definite errors elsewhere.
"""

import re
from collections.abc import Iterator
from functools import lru_cache

from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.parsing.error_recovery import MISSING
from oneleader.spec.parsing.tokens import ITEM_WORDS
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.typecheck import check_file
from oneleader.tools.lsp.document import Analysis

OF_A_PART = ("E02", "E03", "E04")
"""The code prefixes of name, type and statement errors, which can be detected in a partial spec."""
KNOWN_ITEMS = frozenset(ITEM_WORDS) - {"process"}
"""The declarations that may be unparsable. If a process type or an unknown one is lost, no error is certain."""
OF_THE_WHOLE = ("E0203", "E0217", "E0316", "E0402", "E0405")
"""The exceptions to `OF_A_PART`: errors that the unparsable text may cause."""


@lru_cache(maxsize=16)
def collect_diagnostics(reading: Analysis) -> tuple[Diagnostic, ...]:
    """Return the diagnostics in source order."""
    unreadable = reading.parsed.problems
    if unreadable:
        combined = (*unreadable, *(problem for problem in _check_draft(reading) if _is_sure(problem, reading)))
        return tuple(sorted(dict.fromkeys(combined), key=lambda problem: problem.span))
    return _check_draft(reading)


def _check_draft(reading: Analysis) -> tuple[Diagnostic, ...]:
    try:
        protocol, warnings = check_file(reading.draft.file)
    except SpecError as problem:
        return problem.diagnostics
    unbounded = dict.fromkeys(_validate_checks(protocol))
    return tuple(sorted((*warnings, *unbounded), key=lambda diagnostic: diagnostic.span))


def _validate_checks(protocol: Protocol) -> Iterator[Diagnostic]:
    """Yield the errors that would prevent a search from starting."""
    for check in protocol.checks:
        try:
            build_models(protocol, check, Options())
        except SpecError as problem:
            yield from problem.diagnostics


def _is_sure(problem: Diagnostic, reading: Analysis) -> bool:
    """Return whether an error is certain, whatever the unparsable lines contain."""
    draft, span = reading.draft, problem.span
    if draft.lost_items - KNOWN_ITEMS or not problem.code.startswith(OF_A_PART) or problem.code in OF_THE_WHOLE:
        return False
    if f"`{MISSING}`" in problem.message or any(
        (span.line, span.column) <= cut <= (span.end_line, span.end_column) for cut in draft.cuts
    ):
        return False
    return _list_words(problem, reading).isdisjoint(draft.lost)


def _list_words(problem: Diagnostic, reading: Analysis) -> set[str]:
    """Return the words in a diagnostic's span."""
    return set(re.findall(r"\w+", reading.names.text(problem.span)))
