"""Errors and warnings about a spec, with source locations and hints."""

from collections.abc import Iterable
from dataclasses import replace
from difflib import get_close_matches

from oneleader.spec.immutable import immutable
from oneleader.spec.source import Source, Span

HALF_A_NAME = 4
"""The minimum length of a name for substring suggestions. Shorter strings match too many names by accident."""


@immutable
class Replacement:
    """An edit that fixes a diagnostic. `span` lies within one line, and is empty if `text` is to be inserted."""

    span: Span
    text: str


@immutable
class Diagnostic:
    """An error or a warning at a source location.

    `code` identifies the entry in the documentation and starts with `E` for errors or `W` for warnings. `label` is
    printed under the carets, and `help` suggests a fix. If the fix is an exact edit, `replacement` holds it.
    """

    code: str
    message: str
    span: Span
    label: str = ""
    help: str = ""
    replacement: Replacement | None = None

    def replacing(self, text: str | None, span: Span | None = None) -> Diagnostic:
        """Return the diagnostic with a replacement for `span`, or else for its own span. An empty text means none."""
        return replace(self, replacement=Replacement(span or self.span, text) if text else None)

    @property
    def is_error(self) -> bool:
        return self.code.startswith("E")


class SpecError(Exception):
    """An invalid spec. `diagnostics` holds all the errors that were found."""

    def __init__(self, source: Source, diagnostics: tuple[Diagnostic, ...]) -> None:
        super().__init__("; ".join(d.message for d in diagnostics))
        self.source = source
        self.diagnostics = diagnostics

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (self.source, self.diagnostics), self.__dict__


def suggest_name(name: str, known: Iterable[str]) -> str:
    """Return a "did you mean" hint for `name`, or an empty string if no known name is similar."""
    similar = find_similar_name(name, known)
    return f"did you mean `{similar}`?" if similar else ""


def find_similar_name(name: str, known: Iterable[str], least: float = 0.6) -> str | None:
    """Return the known name that was probably meant.

    Names that start with `name` are preferred, then names that contain it, because a partial name is not a misspelling.
    Otherwise the closest match with a similarity of at least `least` is used.
    """
    names = sorted(set(known))
    containing = sorted(
        (candidate for candidate in names if name in candidate),
        key=lambda candidate: (not candidate.startswith(name), len(candidate)),
    )
    matches = containing if len(name) >= HALF_A_NAME else []
    matches = matches or get_close_matches(name, names, n=1, cutoff=least)
    return matches[0] if matches else None
