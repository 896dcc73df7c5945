"""Assumptions, conditions and gaps, each with a long form for `--verbose` and a short form for the default output.

Both outputs are formatted from the same facts, so the short one omits nothing by accident.
"""

from collections.abc import Iterable, Iterator

from oneleader.modelcheck.base.words import format_section
from oneleader.spec.immutable import immutable


@immutable
class Fact:
    """A statement that qualifies a verdict.

    Attributes:
        long: The complete statement.
        short: Its summary, if it has one. Similar facts may share a summary, which is then printed once.
        scope: What the statement applies to, such as `for NAME`, if that is not the whole verdict.
        about: The property that it qualifies, if there is a single one.
        beside_claims: The text that replaces the summary when the output already lists the claims and their faults.
    """

    long: str
    short: str = ""
    scope: str = ""
    about: str = ""
    beside_claims: str | None = None

    @property
    def summary(self) -> str:
        return self.short or self.long.strip()

    @property
    def note(self) -> str:
        """The words beside the claims. They are empty if the claims or their faults already say it."""
        return self.summary.removeprefix(f"{self.about} ") if self.beside_claims is None else self.beside_claims


@immutable
class Summary:
    """The lines of a result. The chart of a counterexample belongs between `context` and `conclusion`."""

    context: tuple[str, ...]
    conclusion: tuple[str, ...]


def format_in_full(label: str, facts: Iterable[Fact], width: int) -> Iterator[str]:
    """Format a section with one entry for each fact."""
    return format_section(label, (_add_scope(fact.scope, fact.long) for fact in facts), width)


def format_briefly(label: str, facts: Iterable[Fact], width: int) -> Iterator[str]:
    """Format a section with the summaries of the facts, in one entry for each scope."""
    by_scope: dict[str, dict[str, None]] = {}
    for fact in facts:
        by_scope.setdefault(fact.scope, {})[fact.summary] = None
    return format_section(label, (_add_scope(scope, "; ".join(texts)) for scope, texts in by_scope.items()), width)


def format_beside_claims(label: str, facts: Iterable[Fact], width: int) -> Iterator[str]:
    """Format a section with the facts that no claim states."""
    general = (fact for fact in facts if fact.note and not fact.about)
    remaining = (Fact(part, scope=fact.scope) for fact in general for part in fact.note.split("; "))
    return format_briefly(label, remaining, width)


def _add_scope(scope: str, text: str) -> str:
    return f"{scope}: {text.strip()}" if scope else text
