"""The spec formatter, which prints a syntax tree in canonical form and preserves comments and paragraphs.

`spec.formatting.unparse` turns the tree into documents, and `spec.formatting.pretty` breaks them into lines. The rules
are:
    - Indentation is four spaces, and a block gets its own lines. Long expressions are broken before `and`, `or` and
        `implies`, and inside brackets.
    - A comment stays before the same line or after the same token. Trailing comments start in a fixed column, unless
        adjacent lines of the block push them further right. A full-line comment stays in the block that its indentation
        indicates.
    - Blank lines between statements or one-line declarations are collapsed into one. Multi-line declarations are
        surrounded by blank lines, as are groups of one-line declarations of the same kind.
"""

from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby, pairwise
from typing import assert_never

from oneleader.spec import syntax
from oneleader.spec.formatting import unparse
from oneleader.spec.formatting.pretty import INDENT_COLUMNS, Document, Line, Note, lay_out, token_count
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.parser import normalize_text, parse
from oneleader.spec.parsing.tokens import Token, list_code_tokens
from oneleader.spec.source import Source
from oneleader.spec.syntax import Comment

COMMENT_COLUMN = 42
"""The number of characters before a trailing comment, unless adjacent lines need more."""


def format_source(source: Source) -> str:
    """Return the text of a spec in canonical form. Formatting is idempotent.

    Raises:
        SpecError: The source has syntax errors.
    """
    file = parse(source)
    tokens = list_code_tokens(normalize_text(source.text))
    pieces = _merge_comments(file, tokens)
    written = _align_comments([line for piece in _insert_blank_lines(pieces) for line in piece])
    return "".join(line + "\n" for line in written)


def format_declaration(item: syntax.Item) -> str:
    """Format a declaration from its syntax tree alone. It need not come from a source text."""
    described = isinstance(item, syntax.PropertyItem | syntax.AssumeItem) and bool(item.description)
    layouts = _lay_out_item(item, described)
    return "\n".join(
        _align_comments(
            [line for depth, document, _, _ in layouts for line in lay_out(document, depth * INDENT_COLUMNS, {})]
        )
    )


@immutable
class _Entry:
    """A construct that starts on its own line: a statement, a header, a member, a row or a declaration.

    `begins` and `ends` delimit its tokens as a half-open range of the file's tokens.
    """

    depth: int
    document: Document
    begins: int
    ends: int
    section: str = ""
    arm: bool = False


@immutable
class _Piece:
    """A formatted entry or a full-line comment, with the range of source lines that it came from.

    `section` is the category of the declaration that the piece starts, if any. `arm` marks an `elif` or `else`.
    """

    depth: int
    lines: tuple[Line, ...]
    first: int
    last: int
    section: str = ""
    arm: bool = False
    comment: bool = False


# Layout of the syntax tree -------------------------------------------------------------------------------------------


def _iter_entries(file: syntax.File, tokens: Sequence[Token]) -> Iterator[_Entry]:
    after = 0
    for depth, document, section, arm in _lay_out_file(file, tokens):
        before, after = after, after + token_count(document)
        yield _Entry(depth, document, before, after, section, arm)
    assert after == len(tokens), "the tree holds other words than the text"


type _EntryLayout = tuple[int, Document, str, bool]


def _lay_out_file(file: syntax.File, tokens: Sequence[Token]) -> Iterator[_EntryLayout]:
    following = {(a.line, a.column): b for a, b in pairwise(tokens)}
    for item in file.items:
        described = False
        if isinstance(item, syntax.PropertyItem | syntax.AssumeItem):
            described = following[item.name.span.line, item.name.span.column].kind == "text"
        yield from _lay_out_item(item, described)


def _lay_out_item(item: syntax.Item, described: bool) -> Iterator[_EntryLayout]:
    yield 0, unparse.unparse_header(item, described), _get_section(item), False
    match item:
        case syntax.ProcessItem():
            yield from ((1, unparse.unparse_member(member), "", False) for member in item.members)
        case syntax.HandlerItem() | syntax.ProcedureItem():
            yield from _lay_out_block(item.body, 1)
        case syntax.CheckItem():
            yield from ((1, unparse.unparse_row(row), "", False) for row in (item.rows if item.block else ()))
        case (
            syntax.ProtocolItem()
            | syntax.DescriptionItem()
            | syntax.TypeItem()
            | syntax.RecordItem()
            | syntax.MessageItem()
            | syntax.DefinitionItem()
            | syntax.LeaderItem()
            | syntax.WritesItem()
            | syntax.RefinesItem()
            | syntax.AssumeItem()
            | syntax.PropertyItem()
            | syntax.NetworkItem()
            | syntax.FaultsItem()
            | syntax.FairnessItem()
            | syntax.TimedItem()
        ):
            pass  # These declarations have no block.
        case _:
            assert_never(item)


def _lay_out_block(statements: tuple[syntax.Statement, ...], depth: int) -> Iterator[_EntryLayout]:
    for statement in statements:
        if isinstance(statement, syntax.IfStatement):
            for index, arm in enumerate(statement.arms):
                yield depth, unparse.arm(arm, first=index == 0), "", index > 0
                yield from _lay_out_block(arm.body, depth + 1)
            continue
        yield depth, unparse.unparse_statement(statement), "", False
        if isinstance(statement, syntax.ForStatement | syntax.WhileStatement):
            yield from _lay_out_block(statement.body, depth + 1)


def _get_section(item: syntax.Item) -> str:
    """Return the category of a declaration. Those in the same category need no blank line between them."""
    if isinstance(item, syntax.NetworkItem | syntax.FaultsItem | syntax.FairnessItem | syntax.TimedItem):
        return "world"
    return "belief" if isinstance(item, syntax.LeaderItem | syntax.WritesItem) else type(item).__name__


# Comments ------------------------------------------------------------------------------------------------------------


def _merge_comments(file: syntax.File, tokens: Sequence[Token]) -> list[_Piece]:
    """Format the entries and merge the comments into them, in source order."""
    pieces: list[_Piece] = []
    pending = deque(_locate_comments(file.comments, tokens))
    columns = [1]
    depth = 0
    hanging: Comment | None = None
    """The last entry's trailing comment, or its latest continuation on a following line in the same column."""

    def emit_comment(comment: Comment, next_depth: int) -> None:
        nonlocal hanging
        position = (hanging.span.line + 1, hanging.span.column) if hanging else None
        if position == (comment.span.line, comment.span.column):
            hanging = comment
            line = Line(depth * INDENT_COLUMNS, "", comment.text, hanging=True)
            pieces[-1] = replace(pieces[-1], lines=(*pieces[-1].lines, line), last=comment.span.line)
        else:
            hanging = None
            pieces.append(_place_full_line_comment(comment, depth, next_depth, columns))

    for entry in _iter_entries(file, tokens):
        first, last = tokens[entry.begins], tokens[entry.ends - 1]
        while pending and pending[0][0] <= entry.begins:
            emit_comment(pending.popleft()[1], entry.depth)
        depth = entry.depth
        columns[depth:] = [first.column]
        notes: dict[int, list[Note]] = {}
        hanging = None
        while pending and (pending[0][0] < entry.ends or (pending[0][0] == entry.ends and not pending[0][1].alone)):
            position, comment = pending.popleft()
            notes.setdefault(position - entry.begins, []).append(Note(comment.text, comment.alone))
            hanging = comment if position == entry.ends else None
        written = lay_out(entry.document, entry.depth * INDENT_COLUMNS, notes)
        pieces.append(_Piece(entry.depth, written, first.line, last.line, entry.section, entry.arm))
    for _, comment in pending:
        emit_comment(comment, 0)
    return pieces


def _locate_comments(comments: tuple[Comment, ...], tokens: Sequence[Token]) -> Iterator[tuple[int, Comment]]:
    """Yield each comment with the number of tokens before it."""
    before = 0
    for comment in comments:
        place = (comment.span.line, comment.span.column)
        while before < len(tokens) and (tokens[before].line, tokens[before].column) < place:
            before += 1
        yield before, comment


def _place_full_line_comment(comment: Comment, before: int, after: int, columns: Sequence[int]) -> _Piece:
    """Indent a full-line comment that lies between entries of depth `before` and `after`.

    It joins the innermost block that is still open there and is not indented further than the comment. `columns` holds
    the source indentation of each block.
    """
    depth = after
    for candidate in range(after + 1, before + 1):
        if columns[candidate] <= comment.span.column:
            depth = candidate
    line = Line(depth * INDENT_COLUMNS, "", comment.text)
    return _Piece(depth, (line,), comment.span.line, comment.span.line, comment=True)


# Blank lines ---------------------------------------------------------------------------------------------------------


def _insert_blank_lines(pieces: Sequence[_Piece]) -> Iterator[tuple[Line, ...]]:
    """Yield the lines of the pieces, with blank lines inserted between them."""
    blank_before = [_has_blank_line_before(pieces, index) for index in range(len(pieces))]
    starts = [index for index, piece in enumerate(pieces) if piece.section]
    for start, following in pairwise(starts):
        # Comments may be attached to the next declaration or stand apart, so any blank line in the gap counts.
        gaps = range(_find_item_end(pieces, start), following + 1)
        section_changes = pieces[start].section != pieces[following].section
        needed = section_changes or _is_multiline(pieces, following)
        if _is_multiline(pieces, start) or (needed and not any(blank_before[i] for i in gaps)):
            blank_before[gaps[0]] = True
    if starts and _find_item_end(pieces, starts[-1]) < len(pieces) and _is_multiline(pieces, starts[-1]):
        blank_before[_find_item_end(pieces, starts[-1])] = True
    for piece, blank in zip(pieces, blank_before, strict=True):
        if blank:
            yield (Line(0, ""),)
        yield piece.lines


def _has_blank_line_before(pieces: Sequence[_Piece], index: int) -> bool:
    """Return whether the source has a blank line before a piece, at a position where one is allowed."""
    if index == 0:
        return False
    before, piece = pieces[index - 1], pieces[index]
    opens = piece.depth > before.depth and not before.comment
    return piece.first - before.last > 1 and not opens and not (piece.arm and not before.comment)


def _is_top_level(piece: _Piece) -> bool:
    """Return whether a piece starts a declaration or is an unindented comment, and so ends the previous declaration."""
    return bool(piece.section) or (piece.comment and piece.depth == 0)


def _find_item_end(pieces: Sequence[_Piece], start: int) -> int:
    """Return the index of the first piece after the declaration that begins at `start`."""
    return next((i for i in range(start + 1, len(pieces)) if _is_top_level(pieces[i])), len(pieces))


def _is_multiline(pieces: Sequence[_Piece], start: int) -> bool:
    """Return whether the declaration at `start` spans several lines, not counting continued trailing comments."""
    whole = [line for piece in pieces[start : _find_item_end(pieces, start)] for line in piece.lines]
    return sum(not line.hanging for line in whole) > 1


# Text ----------------------------------------------------------------------------------------------------------------


def _align_comments(written: Sequence[Line]) -> Iterator[str]:
    """Render lines as text, aligning the trailing comments of adjacent lines that have the same indentation."""
    for (_, is_trailing), run in groupby(written, key=lambda line: (line.indent, bool(line.code) or line.hanging)):
        neighbours = list(run)
        widest = max((line.indent + len(line.code) for line in neighbours if line.comment), default=0)
        column = max(COMMENT_COLUMN, widest + 2)
        for line in neighbours:
            text = " " * line.indent + line.code
            if line.comment:
                text = f"{text:<{column}}{line.comment}" if is_trailing else text + line.comment
            yield text.rstrip()
