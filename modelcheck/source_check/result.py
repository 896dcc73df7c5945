"""The outcomes of a source check."""

from collections.abc import Iterator, Sequence

from oneleader.spec.immutable import immutable
from oneleader.spec.source import Source

TYPED_FORM = "the intermediate representation"


@immutable
class SourceCheck:
    """What was compared without finding a difference.

    Attributes:
        declarations: The number of events, properties and other declarations with code.
        states: The number of states in which they were evaluated, in all.
        largest_size: The most processes of one type in such a state.
        conditions: The number of conditions in the text that were evaluated.
        one_way_lines: The line of each of them that was always true or always false.
        rewrites: The rewrites of the prover that were compared as well.
    """

    declarations: int
    states: int
    largest_size: int
    conditions: int
    one_way_lines: tuple[int, ...]
    rewrites: tuple[str, ...] = ()

    def describe(self) -> Iterator[str]:
        """Yield sentences that say what was compared. Certificates store them, so their wording is fixed."""
        yield (
            f"The source check found no difference between the spec's text and its translation. It tested "
            f"{self.declarations} events and properties in {self.states:,} states with up to {self.largest_size} "
            "processes of each type."
        )
        lines = ", ".join(map(str, dict.fromkeys(self.one_way_lines)))
        both_ways = self.conditions - len(self.one_way_lines)
        yield f"Of the {self.conditions} conditions that they reached, {both_ways} were both true and false."
        if lines:
            where = f"line{'s' if ',' in lines else ''} {lines}"
            yield f"On {where}, a condition had only one value. That needs no action, but is tested less well."
        if self.rewrites:
            yield f"The prover's rewriting of {' and '.join(self.rewrites)} was compared in the same way."


class SourceMismatchError(Exception):
    """Oneleader has translated a spec into something that means something else. This is a bug in Oneleader."""


def report_mismatch(
    source: Source,
    line: int,
    by_text: str,
    by_form: str,
    state: Sequence[str] = (),
    form: str = TYPED_FORM,
    remedy: str = "another way to write this declaration may avoid it",
) -> SourceMismatchError:
    """Return the error for a declaration on `line` that has two different values."""
    lines = [
        f"{source.name}:{line}: no verdict, because {form} differs from the text of the spec",
        *([f"  {line} | {source.line(line).strip()}"] if source.line(line).strip() else []),
        *(["  in this state:", *(f"    {item}" for item in state)] if state else []),
        f"  the text gives: {by_text}",
        f"  {form} gives: {by_form}",
        "This is a bug in Oneleader. Please report it, with the spec and this message.",
        f"Meanwhile, {remedy}.",
    ]
    return SourceMismatchError("\n".join(lines))
