"""Produce the hover text for names and keywords."""

from typing import assert_never

from oneleader.spec.source import Span
from oneleader.spec.syntax import Comment
from oneleader.tools.lsp.document import Analysis, Place
from oneleader.tools.lsp.keywords import WORDS
from oneleader.tools.lsp.symbols import Declaration, SymbolKind

MAX_LINES = 12
"""The maximum number of lines to show of a declaration."""


def build_hover(reading: Analysis, place: Place) -> tuple[str, Span] | None:
    """Return the Markdown hover text for a position and the span that it applies to, or None."""
    occurrence = reading.occurrence_at(place)
    if occurrence is not None:
        return describe_declaration(reading, reading.declarations[occurrence.meaning]), occurrence.span
    return _describe_keyword(reading, place)


def describe_declaration(reading: Analysis, declared: Declaration) -> str:
    """Return a declaration's source, a description of its sort, and its comment."""
    parts = [f"```elect\n{_quote_declaration(reading, declared)}\n```", _describe_sort(reading, declared)]
    return "\n\n".join(part for part in (*parts, find_comment(reading, declared)) if part)


def _quote_declaration(reading: Analysis, declared: Declaration) -> str:
    name = declared.meaning.name
    span = reading.without_end(declared.text)
    if declared.meaning.sort is SymbolKind.LOCAL:
        return name if declared.type is None else f"{name}: {declared.type}"
    lines = list(reading.source.lines[span.line - 1 : span.end_line])
    lines[-1] = lines[-1][: span.end_column - 1]
    lines[0] = lines[0][span.column - 1 :]
    if declared.meaning.sort is SymbolKind.KIND:
        return lines[0].partition("#")[0].rstrip()
    return "\n".join(lines[:MAX_LINES] + (["    ..."] if len(lines) > MAX_LINES else []))


def _describe_sort(reading: Analysis, declared: Declaration) -> str:
    meaning, names = declared.meaning, reading.names
    match meaning.sort:
        case SymbolKind.PROTOCOL:
            return "The protocol."
        case SymbolKind.KIND:
            return "A process type. In an expression, the set of all processes of this type."
        case SymbolKind.TYPE:
            return "A record." if meaning.name in names.records else "An enumeration."
        case SymbolKind.PART:
            return f"A field of `{meaning.owner}`."
        case SymbolKind.VALUE:
            of = names.values.get(meaning.name)
            return f"A value of `{of.name}`." if of is not None and of.name else "A value of an enumeration."
        case SymbolKind.VARIABLE:
            kept = "it survives a restart" if _is_durable(reading, declared) else "it is reset by a restart"
            return f"A variable of `{meaning.owner}`; {kept}."
        case SymbolKind.TIMER:
            return f"A timer of `{meaning.owner}`."
        case SymbolKind.MESSAGE:
            message = names.messages.get(meaning.name)
            return "A message." if message is None else f"A message from `{message.sender}` to `{message.receiver}`."
        case SymbolKind.CARRIED:
            return f"A field of the message `{meaning.owner}`."
        case SymbolKind.ACTION:
            return "An action, which may run whenever its guard is true."
        case SymbolKind.INPUT:
            return "An input, which the application may call at any time."
        case SymbolKind.PROCEDURE:
            return "A procedure."
        case SymbolKind.DEFINITION:
            definition = names.definitions.get(meaning.name)
            return "A definition." if definition is None else f"A definition of type `{definition.body.type}`."
        case SymbolKind.PROPERTY:
            word = reading.source.line(declared.text.line)[declared.text.column - 1 :].split()[0]
            return WORDS.get(word, "A property.")
        case SymbolKind.CHECK:
            return WORDS["check"]
        case SymbolKind.LOCAL:
            return f"{declared.said[:1].upper()}{declared.said[1:]}."
        case _:
            assert_never(meaning.sort)


def _is_durable(reading: Analysis, declared: Declaration) -> bool:
    return "durable" in reading.source.line(declared.text.line).partition(":")[0].split()[:-1]


def find_comment(reading: Analysis, declared: Declaration) -> str:
    """Return the comment beside a declaration or else directly above it. It may span several lines."""
    comments, span = reading.parsed.comments, declared.text
    if declared.meaning.sort is SymbolKind.LOCAL:
        return ""
    beside = next((comment for comment in comments if not comment.alone and comment.span.line == span.line), None)
    if beside is not None:
        return _escape_comments([beside, *_collect_adjacent(beside, comments, 1)])
    above = next((comment for comment in comments if comment.alone and comment.span.line == span.line - 1), None)
    if above is None or above.span.column != span.column:
        return ""
    return _escape_comments([*reversed(_collect_adjacent(above, comments, -1)), above])


def _collect_adjacent(first: Comment, comments: tuple[Comment, ...], step: int) -> list[Comment]:
    """Return the comments in the same column on the adjacent lines in direction `step`."""
    by_line = {
        comment.span.line: comment for comment in comments if comment.alone and comment.span.column == first.span.column
    }
    adjacent: list[Comment] = []
    while (comment := by_line.get(first.span.line + step * (len(adjacent) + 1))) is not None:
        adjacent.append(comment)
    return adjacent


def _escape_comments(comments: list[Comment]) -> str:
    """Join comments and escape them for Markdown."""
    text = "\n".join(comment.text.lstrip("#").strip() for comment in comments)
    return "".join(f"\\{character}" if character in "\\`*_{}[]<>#|~" else character for character in text)


def _describe_keyword(reading: Analysis, place: Place) -> tuple[str, Span] | None:
    """Describe the keyword at a position, which may form a phrase with the word before or after it."""
    index = reading.word_at(place)
    if index is None:
        return None
    for first, last in ((index - 1, index), (index, index + 1), (index, index)):
        tokens = reading.tokens[max(first, 0) : last + 1]
        phrase = " ".join(token.text for token in tokens)
        if len(tokens) == last - first + 1 and phrase in WORDS:
            end = tokens[-1]
            span = Span(tokens[0].line, tokens[0].column, end.line, end.column + len(end.text))
            return f"**{phrase}**: {WORDS[phrase]}", span
    return None
