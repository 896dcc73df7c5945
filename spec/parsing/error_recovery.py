"""Recover a partial syntax tree from a spec that is being edited.

Offending lines are dropped from a declaration that does not parse. If that fails, the declaration is truncated at the
error and completed by feeding placeholder tokens to the parser.
"""

from typing import Any, NamedTuple

from lark import Token, UnexpectedInput, UnexpectedToken
from lark.exceptions import VisitError

from oneleader.spec.immutable import immutable
from oneleader.spec.parsing import expected
from oneleader.spec.parsing.layout import LayoutError
from oneleader.spec.parsing.parse_failure import WITH_STATEMENTS
from oneleader.spec.parsing.parser import ItemText, ParseResult, build_parser, check_depth, locate_failure
from oneleader.spec.parsing.syntax_errors import without_line
from oneleader.spec.parsing.tokens import list_code_tokens, open_brackets
from oneleader.spec.parsing.tree import Builder
from oneleader.spec.source import Source
from oneleader.spec.syntax import File, Item

HERE, MISSING = "\N{HORIZONTAL ELLIPSIS}", "?"
"""Placeholders for the name at the cursor and for any other missing name. Neither is a valid identifier."""
MAX_DROPPED_LINES = 10
"""The maximum number of lines dropped from a declaration. One with more errors is truncated."""
MAX_COMPLETION_TOKENS = 60
"""An upper bound on the number of tokens needed to complete a declaration."""

ENDING = (
    *("$END", "_DEDENT", "PASS", "_NL", "RPAR", "RBRACE", "RSQB", "COLON", "EQUAL", "ASSIGN", "THEN", "ELSE", "WITH"),
    *("LEADS", "NAME", "NUMBER"),
)
"""The terminals that move a declaration towards its end, in order of preference."""
LEADING_ON = {*expected.OPERATORS, "COMMA", "LPAR", "QMARK", "VBAR", "AT"} - {"IN"}
"""Terminals that prolong a declaration. They are used only if nothing else is accepted."""
FILLERS = {"NAME": MISSING, "NUMBER": "1", "STRING": '""'}


@immutable
class Draft:
    """The part of a file that could be parsed.

    Attributes:
        lost: The words in the text that was dropped.
        lost_items: The first word of each declaration that was dropped entirely.
        cuts: The (line, column) positions at which declarations were truncated and completed with placeholders.
    """

    file: File
    lost: frozenset[str] = frozenset()
    lost_items: frozenset[str] = frozenset()
    cuts: tuple[tuple[int, int], ...] = ()


def recover_draft(source: Source, parsed: ParseResult) -> Draft:
    """Return the recoverable part of a file, which is the whole file if it has no syntax errors."""
    items: list[Item] = []
    lost, lost_items = set[str](), set[str]()
    cuts: list[tuple[int, int]] = []
    for text, item in parsed.items:
        if item is None:
            item, unread, cut = _recover_item(text)
            if cut is not None:
                cuts.append(cut)
                # Other declarations may refer to a truncated header, so treat all of this one's words as lost.
                unread = unread if _is_in_body(text, cut) else text.text
            lost |= {token.text for token in list_code_tokens(unread) if token.kind == "word"}
        if item is not None:
            items.append(item)
        else:
            lost_items |= {token.text for token in list_code_tokens(text.text)[:1]}
    return Draft(File(source, tuple(items), parsed.comments), frozenset(lost), frozenset(lost_items), tuple(cuts))


class _RecoveredItem(NamedTuple):
    """What remains of a declaration with syntax errors."""

    item: Item | None
    dropped_text: str
    truncated_at: tuple[int, int] | None


def _recover_item(item: ItemText) -> _RecoveredItem:
    """Parse a declaration without its offending lines, truncating it at the first line that cannot be dropped.

    Returns:
        The declaration or None, the dropped text, and the position of the truncation or None.
    """
    text = item.text
    lines = item.text.split("\n")
    dropped: list[str] = []
    while True:
        try:
            return _RecoveredItem(_build_item(build_parser().parse(text), item.first_line), "\n".join(dropped), None)
        except (UnexpectedInput, LayoutError) as error:
            offset, line = _locate_error(error, text)
        shorter = without_line(text, line) if len(dropped) < MAX_DROPPED_LINES else None
        if shorter is None:
            break
        text = shorter
        dropped.append(lines[line - 1])
    beginning = text[: _find_cut_offset(text, offset)]
    if not list_code_tokens(beginning):
        return _RecoveredItem(None, text, None)
    cut = (item.first_line + beginning.count("\n"), len(beginning.rpartition("\n")[2]) + 1)
    return _RecoveredItem(
        complete_declaration(ItemText(item.first_line, beginning)), "\n".join((*dropped, text[offset:])), cut
    )


def _is_in_body(item: ItemText, cut: tuple[int, int]) -> bool:
    """Return whether a position lies among the statements or members of a declaration."""
    return cut[0] > item.first_line and list_code_tokens(item.text)[0].text in (*WITH_STATEMENTS, "process")


def _locate_error(error: UnexpectedInput | LayoutError, text: str) -> tuple[int, int]:
    """Return the offset at which the accepted text ends, and the line of the error."""
    tokens = list_code_tokens(text)
    index = locate_failure(error, text)
    ended = isinstance(error, UnexpectedToken) and error.token.type in ("_NL", "_DEDENT", "$END")
    if index and (ended or index == len(tokens)):
        return tokens[index - 1].end, tokens[index - 1].line
    return (tokens[index].start, tokens[index].line) if index < len(tokens) else (0, 1)


def _find_cut_offset(text: str, offset: int) -> int:
    """Return `offset`, or the end of an earlier line that left a bracket open, probably by mistake."""
    tokens = tuple(token for token in list_code_tokens(text) if token.start < offset)
    opened = open_brackets(tokens)
    if not opened or tokens[-1].line == opened[0].line:
        return offset
    return max(token.end for token in tokens if token.line == opened[0].line)


def _build_item(tree: Any, first_line: int) -> Item | None:
    if check_depth(tree):
        return None
    try:
        item: Item = Builder(first_line - 1).transform(tree)
        return item
    except VisitError:
        return None


# Completing partial declarations -------------------------------------------------------------------------------------


def complete_declaration(beginning: ItemText, named: bool = False) -> Item | None:
    """Complete a partial declaration with as few tokens as possible, or return None if that fails.

    If `named` is true, the first added token is the name `HERE`.
    """
    parser = _parse_prefix(beginning.text)
    if parser is None or (named and "NAME" not in parser.accepts()):
        return None
    if named:
        _feed(parser, "NAME", HERE, beginning.text)
    for _ in range(MAX_COMPLETION_TOKENS):
        accepted = parser.accepts()
        if "$END" in accepted:
            return _build_item(parser.feed_eof(), beginning.first_line)
        terminal = min(sorted(accepted), key=_rank_terminal)
        _feed(parser, terminal, FILLERS.get(terminal, expected.spelling(terminal)), beginning.text)
    return None


def next_terminals(beginning: str) -> frozenset[str]:
    """Return the terminals that can follow a partial declaration, or an empty set if it cannot be parsed."""
    parser = _parse_prefix(beginning)
    return frozenset(parser.accepts()) if parser is not None else frozenset()


def _parse_prefix(text: str) -> Any:
    """Return an interactive parser that has consumed `text` without its offending lines, or None if that fails."""
    for _ in range(MAX_DROPPED_LINES):
        parser = build_parser().parse_interactive(text)
        try:
            parser.exhaust_lexer()
        except (UnexpectedInput, LayoutError) as error:
            line = _locate_error(error, text)[1]
            shorter = without_line(text, line) if line <= text.count("\n") else None
            if shorter is None:
                return None
            text = shorter
        else:
            return parser
    return None


def _feed(parser: Any, terminal: str, spelled: str, text: str) -> None:
    """Feed the parser a zero-width token located at the end of `text`."""
    line, column = text.count("\n") + 1, len(text.rpartition("\n")[2]) + 1
    parser.feed_token(Token(terminal, spelled, len(text), line, column, line, column, len(text)))


def _rank_terminal(terminal: str) -> int:
    """Rank a terminal for completion. Lower ranks end the declaration sooner."""
    if terminal in ENDING:
        return ENDING.index(terminal)
    return len(ENDING) + (terminal in LEADING_ON)
