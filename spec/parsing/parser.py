"""Parse the text of a spec into a syntax tree.

The text is split into top-level declarations ("items"), and each is parsed separately by Lark's LALR parser with the
grammar in `build_parser.lark`. An error in one declaration therefore does not hide errors in the others.
`spec.parsing.tree` builds the nodes, `spec.parsing.syntax_errors` explains failures, and `spec.typechecking.typecheck`
consumes the result.
"""

import hashlib
import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cache, lru_cache
from pathlib import Path
from typing import Any

import lark
from lark import Lark, Token, Tree, UnexpectedInput, UnexpectedToken
from lark.exceptions import VisitError

from oneleader.spec.cache import list_oldest, writable_cache
from oneleader.spec.diagnostics import Diagnostic, SpecError, find_similar_name
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.early_limits import (
    MAXIMUM_DEPTH,
    count_declarations,
    find_deep_bracket,
    find_oversized_declarations,
    report_too_deep,
)
from oneleader.spec.parsing.invisible_chars import without_unseen
from oneleader.spec.parsing.layout import GluedError, Layout, LayoutError, MisindentedError
from oneleader.spec.parsing.parse_failure import Failure, span_of
from oneleader.spec.parsing.syntax_errors import explain, is_misplaced_statement, without_line
from oneleader.spec.parsing.tokens import ITEM_WORDS, list_code_tokens, scan
from oneleader.spec.parsing.tree import Builder
from oneleader.spec.source import Source, Span, decode_text
from oneleader.spec.syntax import Comment, File, Item

MAXIMUM_LENGTH = 200_000
"""The maximum length of a spec in characters. Longer specs would take too long to parse."""

MAX_ERRORS_PER_ITEM = 10
"""The maximum number of syntax errors reported for one declaration."""

MAX_REPAIRED_ERRORS = 20
"""The number of errors in a file after which the parser stops trying out repairs to suggest."""

MAX_REPAIR_CHARACTERS = 20_000
"""The maximum length in characters of a declaration for repairs and error recovery, which both reparse it."""

MAX_CACHED_TABLES = 8
"""The number of parser tables in the cache. Each version of the grammar, Lark and Python has its own."""

BYTE_ORDER_MARK = "\ufeff"

_MAXIMUM_BYTES = 4 * (MAXIMUM_LENGTH + 1)
"""A character, a line ending or a byte order mark takes at most four bytes in every supported encoding."""
_TOO_LONG = Diagnostic(
    "E0109", "the spec is too long", Span(1, 1, 1, 2), f"expected at most {MAXIMUM_LENGTH:,} characters"
)


@immutable
class ItemText:
    """The text of one top-level declaration, which starts at line `first_line` of the file."""

    first_line: int
    text: str


@immutable
class ParseResult:
    """The result of parsing a text that may contain errors.

    `items` pairs the text of each declaration with its syntax tree, or with None if it could not be parsed. `problems`
    is sorted by location.
    """

    items: tuple[tuple[ItemText, Item | None], ...]
    comments: tuple[Comment, ...]
    problems: tuple[Diagnostic, ...]


def read_spec_bytes(path: Path) -> bytes:
    """Read a spec file. Raise `SpecError` as soon as it is known to be too long, without reading the rest."""
    with path.open("rb") as file:
        content = file.read(_MAXIMUM_BYTES + 1)
    if len(content) > _MAXIMUM_BYTES:
        raise SpecError(Source(str(path), content[:80].decode(errors="replace")), (_TOO_LONG,))
    return content


def read_spec_text(path: Path) -> str:
    """Read and decode a spec file. This can raise `SpecError`, `TextDecodeError` or `OSError`."""
    return decode_text(read_spec_bytes(path), str(path))


def parse(source: Source) -> File:
    """Parse a spec and return its syntax tree.

    Raises:
        SpecError: The spec has syntax errors. The exception holds the diagnostics of all declarations.
    """
    parsed = parse_items(source)
    if parsed.problems:
        raise SpecError(source, parsed.problems)
    return File(source, tuple(item for _, item in parsed.items if item is not None), parsed.comments)


Read = Item | tuple[Diagnostic, ...]
"""A parsed declaration, or its syntax errors."""


def parse_items(source: Source) -> ParseResult:
    """Parse each declaration separately, collecting syntax errors instead of raising them.

    A declaration that fails is parsed again without the offending line, so that one run reports as many errors as
    possible.
    """
    if len(source.text) > MAXIMUM_LENGTH:
        return ParseResult((), (), (_TOO_LONG,))
    items: list[tuple[ItemText, Item | None]] = []
    text, character_errors = without_unseen(normalize_text(source.text))
    if too_many := (*count_declarations(text), *find_oversized_declarations(text)):
        return ParseResult((), (), too_many)
    problems = list(character_errors)
    missing_block = False
    for item in _split_items(text):
        guess = len(problems) < MAX_REPAIRED_ERRORS and len(item.text) <= MAX_REPAIR_CHARACTERS
        result = _read_item(build_parser(), item, guess)
        if not isinstance(result, tuple):
            items.append((item, result))
            missing_block = False
            continue
        items.append((item, None))
        # If a block is not indented, each of its lines looks like a declaration. Report that only once.
        tokens = list_code_tokens(item.text)
        is_stray = is_misplaced_statement(tokens)
        if not (is_stray and missing_block):
            problems += result
        missing_block = is_stray or any(problem.message == "a block is missing" for problem in result)
    if not items and not problems:
        first = Span(1, 1, 1, 2)
        problems.append(Diagnostic("E0107", "the file contains no protocol", first, "expected `protocol NAME`"))
    return ParseResult(tuple(items), tuple(_extract_comments(text)), tuple(sorted(problems, key=lambda p: p.span)))


def normalize_text(text: str) -> str:
    """Replace a byte order mark with a space and drop trailing carriage returns, preserving lines and columns."""
    text = " " + text[1:] if text.startswith(BYTE_ORDER_MARK) else text
    return re.sub(r"\r+(?=\n|\Z)", "", text)


@lru_cache(maxsize=1024)  # An editor and the prover parse many versions of a spec, which share most declarations.
def _read_item(parser: Lark, item: ItemText, guess: bool) -> Read:
    """Parse one declaration and return its syntax tree or its errors. If `guess` is true, try to suggest repairs."""
    if (bracket := find_deep_bracket(item.text)) is not None:
        return (report_too_deep(_shift_span(bracket, item.first_line - 1)),)
    problems = _check_indentation(item)
    try:
        tree = parser.parse(item.text)
        problems += check_depth(tree)
        if not problems:
            built: Item = Builder(item.first_line - 1).transform(tree)
            return built
    except (UnexpectedInput, LayoutError) as error:
        # A tab can move a line out of its block, so any further error may be spurious.
        if not any(problem.code == "E0102" for problem in problems):
            problems += _collect_syntax_errors(error, item.text, guess)
    except VisitError as error:
        if not isinstance(error.orig_exc, SpecError):
            raise
        return tuple(_suggest_reliable(problem, item) for problem in error.orig_exc.diagnostics)
    return tuple(_shift_diagnostic(problem, item.first_line - 1) for problem in problems)


def _shift_diagnostic(problem: Diagnostic, lines: int) -> Diagnostic:
    fix = problem.replacement
    shifted = None if fix is None else replace(fix, span=_shift_span(fix.span, lines))
    return replace(problem, span=_shift_span(problem.span, lines), replacement=shifted)


def _suggest_reliable(problem: Diagnostic, item: ItemText) -> Diagnostic:
    """Add a suggestion to the error for `network: none`, which is written by analogy with `faults: none`."""
    if problem.code != "E0108" or list_code_tokens(item.text)[0].text != "network":
        return problem
    return replace(problem, help="did you mean `reliable`? A reliable network has no loss, duplication or reordering")


@cache
def build_parser() -> Lark:
    """Build the LALR parser for a single declaration."""
    rules = Path(__file__).with_name("grammar.lark").read_text(encoding="utf-8")
    # Building the tables takes longer than most commands do, so they are cached. Lark rebuilds an unreadable cache.
    cache_key = f"{rules} {lark.__version__} {sys.version_info}"
    cache_path = writable_cache() / f"grammar-{hashlib.sha256(cache_key.encode()).hexdigest()[:16]}.tables"
    if not cache_path.exists():
        for old in list_oldest(cache_path.parent.glob(f"grammar-{'[0-9a-f]' * 16}.tables"), keep=MAX_CACHED_TABLES - 1):
            with suppress(OSError):
                old.unlink()
    return Lark(
        rules, parser="lalr", lexer="contextual", postlex=Layout(), propagate_positions=True, cache=str(cache_path)
    )


def _split_items(text: str) -> Iterator[ItemText]:
    """Split the text into declarations, each of which starts at an unindented line."""
    first_line = 0
    item_lines = list[str]()
    for number, line in enumerate(text.split("\n"), start=1):
        if line and line[0] not in " \t#)}]":
            if item_lines:
                yield ItemText(first_line, "\n".join(item_lines) + "\n")
            first_line, item_lines = number, [line]
        elif item_lines:
            item_lines.append(line)
        elif line.strip() and not line.lstrip().startswith("#"):
            first_line, item_lines = number, [line]
    if item_lines:
        yield ItemText(first_line, "\n".join(item_lines) + "\n")


def _check_indentation(item: ItemText) -> list[Diagnostic]:
    """Report the first tab in a declaration's indentation, or else an indented first line."""
    problems: list[Diagnostic] = []
    lines = item.text.split("\n")
    indentations = [line[: len(line) - len(line.lstrip(" \t"))] for line in lines]
    tab_lines = [
        number
        for number, (line, indentation) in enumerate(zip(lines, indentations, strict=True), start=1)
        if "\t" in indentation and not line.strip().startswith("#") and line.strip()
    ]
    if tab_lines:
        column = indentations[tab_lines[0] - 1].index("\t") + 1
        span = Span(tab_lines[0], column, tab_lines[0], column + 1)
        more = f" ({len(tab_lines) - 1} more lines also contain tabs)" if len(tab_lines) > 2 else ""
        hint = f"indent with four spaces per level{more}"
        problems.append(Diagnostic("E0102", "the indentation contains a tab", span, "expected spaces", hint))
    elif indentations[0] and not (item.first_line == 1 and len(indentations[0]) == 1):
        span = Span(1, 1, 1, len(indentations[0]) + 1)
        problems.append(
            Diagnostic("E0103", "a top-level declaration must not be indented", span, "remove this indentation")
        )
    return problems


def _extract_comments(text: str) -> Iterator[Comment]:
    for number, line in enumerate(text.split("\n"), start=1):
        if "#" not in line:
            continue
        *before, last = scan(line)
        if last.kind == "comment":
            comment_text = last.text.rstrip()
            span = Span(number, last.column, number, last.column + len(comment_text))
            yield Comment(comment_text, all(token.kind == "blank" for token in before), span)


def check_depth(tree: Tree[Token]) -> list[Diagnostic]:
    """Return an error if the parse tree is nested more than `MAXIMUM_DEPTH` levels deep."""
    level: list[Tree[Token]] = [tree]
    for _ in range(MAXIMUM_DEPTH):
        level = [child for parent in level for child in parent.children if isinstance(child, Tree)]
        if not level:
            return []
    meta = level[0].meta
    span = Span(1, 1, 1, 2) if meta.empty else Span(meta.line, meta.column, meta.line, meta.column + 1)
    return [report_too_deep(span)]


def _collect_syntax_errors(error: UnexpectedInput | LayoutError, text: str, guess: bool) -> list[Diagnostic]:
    """Diagnose `error`, then find further errors by repeatedly removing the offending line and parsing again."""
    problems = [_diagnose(error, text, guess)]
    while len(text) <= MAX_REPAIR_CHARACTERS and len(problems) < MAX_ERRORS_PER_ITEM:
        shorter = without_line(text, problems[-1].span.line)
        if shorter is None:
            break
        text = shorter
        try:
            build_parser().parse(text)
            break
        except (UnexpectedInput, LayoutError) as next_error:
            next_problem = _diagnose(next_error, text, guess)
        if next_problem.code == "E0103" or next_problem.span <= problems[-1].span:
            break  # Removing the line may have caused this error.
        problems.append(next_problem)
    return problems


def _diagnose(error: UnexpectedInput | LayoutError, text: str, guess: bool) -> Diagnostic:
    tokens = list_code_tokens(text)
    index = locate_failure(error, text)
    if isinstance(error, MisindentedError):
        line = next(token for token in tokens[index:])
        span = Span(line.line, 1, line.line, line.column)
        label = "expected the indentation of an enclosing block"
        return Diagnostic("E0103", "the indentation does not match any enclosing block", span, label)
    if isinstance(error, GluedError):
        word = tokens[index]
        message = f"`{word.text}` was not expected here"
        if index == 0 and (keyword := find_similar_name(word.text, ITEM_WORDS)):
            return Diagnostic("E0101", message, span_of(word), "", f"did you mean `{keyword}`?").replacing(keyword)
        return Diagnostic("E0101", message, span_of(word), f"expected a space after `{error.token}`")
    kind = error.token.type if isinstance(error, UnexpectedToken) else ""
    ended = kind in ("_NL", "_DEDENT", "$END")
    failure = Failure(
        text,
        tokens,
        index,
        _find_expected_terminals(text),
        ended,
        kind == "_INDENT",
        _count_parsed_tokens if guess else lambda _: 0,
    )
    return explain(failure)


def _count_parsed_tokens(text: str) -> int:
    """Return the number of tokens that the parser accepts, plus one if the whole declaration is valid."""
    try:
        build_parser().parse(text)
    except (UnexpectedInput, LayoutError) as error:
        return locate_failure(error, text)
    return len(list_code_tokens(text)) + 1


def _find_expected_terminals(text: str) -> frozenset[str]:
    """Return the terminals that the parser would have accepted at the point of failure.

    An LALR parser may perform reductions on the offending token before it fails, which loses some of the alternatives.
    The parser's stacks are therefore restored to their state before that token.
    """
    parser: Any = build_parser().parse_interactive(text)
    state = parser.parser_state
    tokens = parser.lexer_thread.lex(state)
    with suppress(UnexpectedInput, LayoutError):
        while (token := next(tokens, None)) is not None:
            states, values = list(state.state_stack), list(state.value_stack)
            try:
                parser.feed_token(token)
            except UnexpectedInput:
                state.state_stack[:], state.value_stack[:] = states, values
                break
    return frozenset(parser.accepts())


def locate_failure(stopped: UnexpectedInput | LayoutError, text: str) -> int:
    """Return the number of tokens before the position at which the parser failed."""
    if isinstance(stopped, UnexpectedToken) and stopped.token.type == "$END":
        return len(list_code_tokens(text))
    if isinstance(stopped, UnexpectedToken | LayoutError):
        offset = stopped.token.start_pos or 0
    else:
        offset = stopped.pos_in_stream
    return sum(token.start < offset for token in list_code_tokens(text))


def _shift_span(span: Span, lines: int) -> Span:
    return Span(span.line + lines, span.column, span.end_line + lines, span.end_column)
