"""Append the clauses of an invariant to the text of a spec. A proof is about the result, which is parsed again."""

from collections.abc import Collection
from dataclasses import field, replace
from functools import cached_property

from oneleader.spec import syntax
from oneleader.spec.analysis import exclusion
from oneleader.spec.analysis.latest import calls_latest
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.format import format_source
from oneleader.spec.formatting.quote import quote, quote_as_written
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.parser import parse
from oneleader.spec.parsing.tokens import list_code_tokens
from oneleader.spec.protocol import Expression, FaultKind, Property, Protocol
from oneleader.spec.source import Source, Span
from oneleader.spec.typechecking.typecheck import check


@immutable
class ClauseDeclaration:
    """A clause ready to be pasted into a spec."""

    name: str
    role: str
    expression: Expression
    without: frozenset[FaultKind] = frozenset()
    """The faults under which the clause is not claimed to hold."""
    written: str = field(default="", compare=False)
    """The text that the expression was read from, if any."""

    @cached_property
    def text(self) -> str:
        """The declaration in canonical format, ending in a newline."""
        header = f' "{self.role}"' if self.role else ""
        header += f" without {', '.join(sorted(kind.value for kind in self.without))}" if self.without else ""
        return format_source(Source("", f"invariant {self.name}{header}: {self.written or show(self.expression)}\n"))


def extract_clause(protocol: Protocol, claim: Property) -> ClauseDeclaration:
    """Return a property as a clause. It keeps its records whole, because a definition does not accept their parts."""
    # The expansion of `latest` means the same, but would no longer ask for sorted runs.
    written = (quote_as_written if calls_latest(protocol, claim.expression) else quote)(protocol, claim.expression)
    return ClauseDeclaration(claim.name, claim.description, claim.expression, claim.without, written)


USER_CLAUSES_HEADING = "# Clauses of an invariant, given by hand."
INFERRED_HEADING = "# An inductive invariant, found by `oneleader prove`."


def format_clauses(words: tuple[ClauseDeclaration, ...]) -> str:
    """Format clauses in the canonical syntax of a spec."""
    return "\n".join(printed_clause.text for printed_clause in words)


def append_clauses(protocol: Protocol, words: tuple[ClauseDeclaration, ...]) -> Protocol:
    """Append invariant clauses to the spec's text, and type-check the result."""
    if not words:
        return protocol
    return check(
        replace(protocol.source, text=format_clause_prefix(protocol, INFERRED_HEADING) + format_clauses(words))
    )[0]


def format_clause_prefix(protocol: Protocol, heading: str) -> str:
    """Return the spec's text followed by the heading for appended clauses."""
    return protocol.source.text.rstrip("\n") + f"\n\n{heading}\n"


def append_user_clauses(protocol: Protocol, clauses: Source) -> Protocol:
    """Append user-written clauses to the spec. Raises SpecError with locations in the user's file."""
    prefix = format_clause_prefix(protocol, USER_CLAUSES_HEADING)
    try:
        return check(replace(protocol.source, text=prefix + clauses.text))[0]
    except SpecError as problem:
        lines = prefix.count("\n")
        inside = [diagnostic for diagnostic in problem.diagnostics if diagnostic.span.line > lines]
        if not inside:
            raise
        moved = (replace(diagnostic, span=_shift_span_up(diagnostic.span, lines)) for diagnostic in inside)
        raise SpecError(clauses, tuple(moved)) from None


def _shift_span_up(span: Span, lines: int) -> Span:
    return replace(span, line=span.line - lines, end_line=span.end_line - lines)


def omit_properties(protocol: Protocol, names: Collection[str]) -> Protocol:
    """Remove declarations from the text of a spec, to which a proof appends its clauses. Raises SpecError."""
    source = protocol.source
    lines, items = list(source.lines), parse(source).items
    ends = [*(item.span.line for item in items[1:]), len(lines) + 1]
    spans = {claim.span for claim in protocol.properties if claim.name in names}
    for item, end in zip(items, ends, strict=True):
        is_named = isinstance(item, syntax.PropertyItem) and item.name.text in names
        if is_named or (isinstance(item, syntax.WritesItem) and item.span in spans):
            lines[item.span.line - 1 : end - 1] = [""] * (end - item.span.line)
    # Leaving out a property of the spec must neither bring in the standard one, nor give it another name.
    keeps_standard = exclusion.find_standard_exclusion(protocol) is not None and set(names).isdisjoint(exclusion.NAMES)
    omits_exclusion = protocol.timed and not keeps_standard
    return check(Source(source.name, "\n".join(lines) + "\n", omits_exclusion))[0]


def omit_voters(protocol: Protocol) -> Protocol:
    """Remove `elected by` from the text of a spec. The other declarations keep their lines. Raises SpecError."""
    if protocol.leader is None or protocol.leader.elected_by is None:
        return protocol
    text, first = protocol.source.text, protocol.leader.span.line
    later = (item.span.line for item in parse(protocol.source).items if item.span.line > first)
    lines = range(first, min(later, default=len(protocol.source.lines) + 1))
    code = [token for token in list_code_tokens(text) if token.line in lines]
    commas = {code[index - 1].text: code[index - 2].start for index, token in enumerate(code) if token.text == "by"}
    end = code[-1].start + len(code[-1].text)
    start, stop = commas["elected"], commas.get("confirmed", code[-3].start if protocol.leader.may_overlap else end)
    shortened = text[:start] + text[stop:end] + "\n" * text.count("\n", start, stop) + text[end:]
    return check(replace(protocol.source, text=shortened))[0]


def list_omitted_properties(whole: Protocol, reduced: Protocol) -> tuple[str, ...]:
    kept = {claim.name for claim in reduced.properties}
    return tuple(claim.name for claim in whole.properties if claim.name not in kept)
