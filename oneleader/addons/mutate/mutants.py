"""Generate the mutants of a spec by applying each source edit and keeping the valid, distinct results."""

import re
from collections.abc import Iterator
from dataclasses import replace

from oneleader.addons.mutate.operators import Edit, MutationOperator, SourceText, iter_edits
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.spec import syntax
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.parser import normalize_text, parse
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, check_file


@immutable
class Mutation:
    """A spec with one small change.

    Attributes:
        line: The line of the change in the original text.
        description: A description of the change.
        before: The original code.
        after: The mutated code, which is empty if the code was removed.
        protocol: The mutated protocol, whose source is the mutated text.
        warnings: The warnings that only the mutant triggers.
    """

    sort: MutationOperator
    line: int
    description: str
    before: str
    after: str
    protocol: Protocol
    warnings: tuple[Diagnostic, ...] = ()

    def __str__(self) -> str:
        return f"line {self.line}: {self.description}"


def generate_mutants(protocol: Protocol, run: RunContext = DEFAULT_RUN) -> tuple[Mutation, ...]:
    """Return all valid mutants, ordered by the plausibility of their operator and then by line."""
    text = normalize_text(protocol.source.text)
    file = parse(replace(protocol.source, text=text))
    written = SourceText(text)
    known_warnings = {warning.message for warning in check(file.source)[1]}
    order = list(MutationOperator)
    mutants = []
    for slip in iter_edits(file, written):
        run.check()
        if (mutant := _apply_edit(file, written, slip, known_warnings)) is not None:
            mutants.append(mutant)
    return tuple(sorted(_deduplicate(protocol, mutants), key=lambda mutant: (order.index(mutant.sort), mutant.line)))


def _apply_edit(file: syntax.File, source: SourceText, slip: Edit, known_warnings: set[str]) -> Mutation | None:
    """Apply an edit, or return None if the result is not a valid spec or is a self-assignment."""
    text = source.text[: slip.start] + slip.instead + source.text[slip.end :]
    try:
        protocol, warnings = check_file(_reparse(file, source, slip, replace(file.source, text=text)))
    except SpecError:
        return None
    new = tuple(warning for warning in warnings if warning.message not in known_warnings)
    before = _extract_lines(source.text, slip.start, slip.end)
    after = _extract_lines(text, slip.start, slip.start + len(slip.instead))
    if re.search(r"\b(\w+) := \1$", after):
        return None  # The mutant that removes the statement is equivalent and clearer.
    return Mutation(slip.sort, source.line_of(slip.start), slip.description, before, after, protocol, new)


def _reparse(file: syntax.File, source: SourceText, slip: Edit, changed: Source) -> syntax.File:
    """Parse the mutated text. If the edit is within one line, only the affected declaration is parsed again."""
    if "\n" in source.text[slip.start : slip.end] + slip.instead:
        return parse(changed)
    index = next(n for n, item in enumerate(file.items) if slip.start < source.end(item.span))
    first = source.start(file.items[index].span)
    last = source.end(file.items[index].span) + len(slip.instead) - (slip.end - slip.start)
    item_text = "\n" * (file.items[index].span.line - 1) + changed.text[first:last]
    item = parse(Source(changed.name, item_text)).items if item_text.strip() else ()
    return syntax.File(changed, (*file.items[:index], *item, *file.items[index + 1 :]), file.comments)


def _extract_lines(text: str, start: int, end: int) -> str:
    """Return the lines that contain a range of text, joined into one and without comments."""
    first = text.rfind("\n", 0, start) + 1
    last = text.find("\n", end)
    return SourceText(text).get_text(first, last if last >= 0 else len(text))


def _deduplicate(protocol: Protocol, mutants: list[Mutation]) -> Iterator[Mutation]:
    """Yield the mutants whose checked form differs from the spec's and from that of every earlier mutant."""
    seen = {_strip_source(protocol)}
    for mutant in mutants:
        meaning = _strip_source(mutant.protocol)
        if meaning not in seen:
            seen.add(meaning)
            yield mutant


def _strip_source(protocol: Protocol) -> object:
    """Return a comparison key for a protocol that ignores its source text."""
    return replace(protocol, source=Source("", ""), points=())
