"""Wrap long statements as Black and ruff do: inside brackets, before the operators of lowest precedence.

The input is a single line with one space around each operator, as the rest of this package writes it. Only the syntax
of generated code is supported, so a long line must not contain a lambda, a slice or a comment.
"""

import re

LINE_COLUMNS = 120
INDENT_COLUMNS = 4

OPERATORS = ("for|if|else", "and|or", "==|!=|<=?|>=?|not in|in|is not|is", r"\|", "&", r"\+|-", r"\*|%")
"""Operators by precedence, lowest first. A value is split at all top-level operators of the first group that it has."""
OPERATOR = re.compile(rf"for \w+ in |(?:{'|'.join(OPERATORS)}) ")
BREAKS = tuple(re.compile(rf"(?<! not) (?=(?:{row}) )") for row in OPERATORS)
COMMA = re.compile(r"(?<=,) ")
HEAD = re.compile(r"(?:return|raise|if|elif) |for \w+ in |[\w.]+(?:: [^=]+)? = |")
"""Matches the part of a statement before its value, which may be empty."""
TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|[^"]')
BRACKETS = re.compile(r"[(\[{]_+[)\]}]")
"""Matches a non-empty pair of brackets in the output of `_mask_nested`."""


def wrap_statement(statement: str, indent: int) -> list[str]:
    """Indent and wrap a simple statement, or the header of a compound statement."""
    margin = " " * indent
    if indent + len(statement) <= LINE_COLUMNS:
        return [margin + statement]
    if statement.startswith(("def ", "class ")):
        return _wrap_in_brackets(margin, statement, indent, pairs=1)
    head = HEAD.match(statement)
    before = margin + (head[0] if head else "")
    after = ":" if statement.endswith(":") else ""
    value = statement[len(before) - indent :].removesuffix(":")
    opened = _wrap_in_brackets(before, value + after, indent)
    if _is_better_without_parentheses(value, indent, opened):
        return opened
    return [
        f"{before}(",
        *_wrap_value(margin + " " * INDENT_COLUMNS, value, indent + INDENT_COLUMNS),
        f"{margin}){after}",
    ]


def wrap_item(item: str, indent: int) -> list[str]:
    """Indent and wrap one item of a bracketed list that has one item per line, including its trailing comma."""
    return _wrap_value(" " * indent, item.removesuffix(","), indent, ",")


def _is_better_without_parentheses(value: str, indent: int, opened: list[str]) -> bool:
    """Return whether to split a value inside its own brackets, as in `opened`, rather than parenthesize it."""
    operators = len(_split_at_operators(value)) - 1
    if operators == 0:
        return len(opened) > 1 or indent + INDENT_COLUMNS + len(value) > LINE_COLUMNS
    pairs = [match.span() for match in BRACKETS.finditer(_mask_nested(value))]
    begins = bool(pairs) and pairs[0][0] == 0
    ends = bool(pairs) and pairs[-1][1] == len(value) and value[-1] != "]"
    outside = [line for line in opened if line[indent] != " "]
    return operators == 1 and (begins or ends) and max(map(len, outside)) <= LINE_COLUMNS


def _wrap_value(before: str, value: str, indent: int, after: str = "") -> list[str]:
    """Wrap a value that is inside brackets, and can therefore be split anywhere.

    The first line starts with `before`, and the last line ends with `after`.
    """
    if len(before) + len(value) + len(after) <= LINE_COLUMNS:
        return [before + value + after]
    first, *others = _split_at_operators(value)
    if not others:
        return _wrap_in_brackets(before, value + after, indent)
    lines = _wrap_value(before, first, indent)
    for number, piece in enumerate(others, 1):
        operator = OPERATOR.match(piece)
        length = operator.end() if operator else 0
        ending = after if number == len(others) else ""
        lines += _wrap_value(" " * indent + piece[:length], piece[length:], indent, ending)
    return lines


def _wrap_in_brackets(before: str, text: str, indent: int, pairs: int | None = None) -> list[str]:
    """Wrap text only inside its own brackets, using at most the first `pairs` pairs.

    From left to right, a pair stays on one line if everything up to the next pair fits.
    """
    lines, line, done = [], before, 0
    spans = [match.span() for match in BRACKETS.finditer(_mask_nested(text))][:pairs]
    for number, (start, end) in enumerate(spans, 1):
        following = spans[number][0] + 1 if number < len(spans) else len(text)
        if len(line) + following - done <= LINE_COLUMNS:
            line += text[done:end]
        else:
            are_arguments = re.match(r"[\w)\]]", text[start - 1 : start]) is not None
            lines += [
                line + text[done : start + 1],
                *_wrap_items(text[start + 1 : end - 1], indent + INDENT_COLUMNS, are_arguments),
            ]
            line = " " * indent + text[end - 1]
        done = end
    return [*lines, line + text[done:]]


def _wrap_items(inner: str, indent: int, are_arguments: bool) -> list[str]:
    """Put the contents of a pair of brackets on their own lines. Arguments share one line if they all fit."""
    items = _split(inner, COMMA)
    if len(items) == 1:
        return _wrap_value(" " * indent, inner, indent)
    if are_arguments and indent + len(inner) <= LINE_COLUMNS:
        return [" " * indent + inner]
    return [line for item in items for line in wrap_item(item, indent)]


def _split_at_operators(value: str) -> list[str]:
    """Split a value before its operators of lowest precedence."""
    return next((pieces for row in BREAKS if len(pieces := _split(value, row)) > 1), [value])


def _split(text: str, at: re.Pattern[str]) -> list[str]:
    """Split text at the spaces outside brackets that the pattern matches."""
    blanks = [match.start() for match in at.finditer(_mask_nested(text))]
    return [
        text[start:end] for start, end in zip([0, *(blank + 1 for blank in blanks)], [*blanks, len(text)], strict=True)
    ]


def _mask_nested(text: str) -> str:
    """Replace each character in a string literal or between brackets with `_`."""
    masked, depth = [], 0
    for token in TOKEN.findall(text):
        depth -= token in ")]}"
        masked.append("_" * len(token) if depth or len(token) > 1 else token)
        depth += token in "([{"
    return "".join(masked)
