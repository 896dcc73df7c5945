"""Turn a parse failure into a diagnostic that suggests what the author meant.

The parser reports how far it got and what it expected. Each rule in `RULES` recognizes one class of mistakes, and the
first rule that matches supplies the diagnostic. The last rules search for a single-token repair (a replacement or an
insertion) that lets the parser get further.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from difflib import get_close_matches

from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.parsing import expected, foreign_syntax
from oneleader.spec.parsing.parse_failure import (
    WITH_STATEMENTS,
    Failure,
    describe_expected,
    point_after,
    span_after,
    span_of,
    suggest_syntax,
)
from oneleader.spec.parsing.tokens import (
    BUILT_IN_WORDS,
    CLAUSE_WORDS,
    CLOSING,
    EXPRESSION_WORDS,
    ITEM_WORDS,
    LITERAL_WORDS,
    OPENING,
    STATEMENT_WORDS,
    TYPE_WORDS,
    Token,
    list_code_tokens,
    open_brackets,
)
from oneleader.spec.parsing.translation import translate_line
from oneleader.spec.source import Span

WORDS = {
    *(*ITEM_WORDS, *STATEMENT_WORDS, *EXPRESSION_WORDS, *LITERAL_WORDS, *TYPE_WORDS, *CLAUSE_WORDS, *BUILT_IN_WORDS),
}
NEVER_MISSPELT = {*ITEM_WORDS, *STATEMENT_WORDS, *EXPRESSION_WORDS, *LITERAL_WORDS}

REPAIR_TERMINALS = {"COLON", "COMMA", "RPAR", "RBRACE", "RSQB", "EQUAL", "ASSIGN", "DOTS", "AT_MOST", "AMONG", "LEADS"}
"""The punctuation terminals that a repair may insert or substitute."""

HEADS = ("if", "elif", "else", "for", "while")
"""The keywords of statements that open a block."""

JOINING = {
    *(*"+-*&=,", "==", "!=", "<", "<=", ">", ">=", "and", "or", "implies", "not", "in", "then", "with", "token", "by"),
}
"""A line that ends with one of these tokens continues on the next line."""


def explain(failure: Failure) -> Diagnostic:
    """Return the best diagnostic for a parse failure. Line numbers are relative to the declaration."""
    for rule in RULES:
        diagnostic = rule(failure)
        if diagnostic is not None:
            return _add_translation(diagnostic, failure)
    return _add_translation(_explain_generic(failure), failure)


def _add_translation(diagnostic: Diagnostic, failure: Failure) -> Diagnostic:
    """Add the corrected line to the hint, if the line could be translated from another language's syntax."""
    line = translate_line(failure)
    if not line or _label_covers_translation(diagnostic, failure, line):
        return diagnostic
    explained = diagnostic.help and not diagnostic.help.startswith(("write `", "did you mean"))
    hint = f"{diagnostic.help}\nwrite `{line}`" if explained else f"write `{line}`"
    has_placeholder = not set(re.findall(r"\b[A-Z][A-Z_]+\b", line)) <= {token.text for token in failure.line}
    return replace(diagnostic, help=hint).replacing(
        None if has_placeholder else line, _locate_translation(failure, line)
    )


def _locate_translation(failure: Failure, translation: str) -> Span:
    """Return the part of the offending line that was translated. A comment stays, unless its `#` meant `!=`."""
    first = failure.line[0]
    written = failure.text.split("\n")[first.line - 1]
    code, _, _ = written.partition("#")
    translated = written if translation.count("!=") > code.count("!=") and "#" in written else code
    return Span(first.line, len(written) - len(written.lstrip()) + 1, first.line, len(translated.rstrip()) + 1)


def _label_covers_translation(diagnostic: Diagnostic, failure: Failure, line: str) -> bool:
    """Return whether `line` differs from the source only in the token that the diagnostic's label already names."""
    written, span = failure.text.split("\n")[diagnostic.span.line - 1], diagnostic.span
    replacement = diagnostic.label.removeprefix("expected ").strip("`")
    repaired = written[: span.column - 1] + replacement + written[span.end_column - 1 :]
    return "".join(repaired.split()) == "".join(line.split())


def is_misplaced_statement(tokens: tuple[Token, ...]) -> bool:
    """Return whether text at the top level looks like a statement or a branch instead of a declaration."""
    first = tokens[0]
    second = tokens[1].text if len(tokens) > 1 else ""
    if first.kind != "word" or first.text in ITEM_WORDS:
        return False
    return first.text in STATEMENT_WORDS or second == ":="


def without_line(text: str, number: int) -> str | None:
    """Remove an offending statement, member or row so that the parser can find the next error.

    Line numbers are preserved. Return None if the line cannot be removed because other lines depend on it.
    """
    tokens = list_code_tokens(text)
    first = tokens[0].text if tokens else ""
    before = tuple(token for token in tokens if token.line < number)
    line = tuple(token for token in tokens if token.line == number)
    if not before or not line or first not in (*WITH_STATEMENTS, "process", "check"):
        return None
    if open_brackets(before) or open_brackets(line) or before[-1].text in JOINING:
        return None
    next_token = next((token for token in tokens if token.line > number), None)
    if line[0].text in HEADS or (next_token is not None and next_token.column > line[0].column):
        return None
    lines = text.split("\n")
    lines[number - 1] = " " * (line[0].column - 1) + "pass" if first in WITH_STATEMENTS else ""
    return "\n".join(lines)


# Brackets ------------------------------------------------------------------------------------------------------------


def _explain_bracket(failure: Failure) -> Diagnostic | None:
    token_at_error = failure.found
    opened = open_brackets(failure.tokens[: failure.index])
    if token_at_error is not None and token_at_error.text in CLOSING:
        if not opened:
            return Diagnostic(
                "E0105", f"unmatched `{token_at_error.text}`", span_of(token_at_error), "no bracket is open here"
            )
        closer = OPENING[opened[-1].text]
        if token_at_error.text != closer:
            message = f"`{token_at_error.text}` does not close `{opened[-1].text}`"
            where = f"`{opened[-1].text}` was opened in line {{line}}, column {opened[-1].column}"
            return Diagnostic(
                "E0105",
                message,
                span_of(token_at_error),
                f"expected `{closer}`",
                _format_location(where, opened[-1], failure),
            ).replacing(closer)
        return None
    if not opened or (
        token_at_error is not None and token_at_error.line == opened[-1].line and token_at_error.text != ":="
    ):
        return None
    unclosed = open_brackets(failure.tokens)
    if opened[0] not in unclosed:
        return None
    bracket = next(token for token in reversed(opened) if token in unclosed)
    closer = OPENING[bracket.text]
    return Diagnostic("E0105", f"`{bracket.text}` is never closed", span_of(bracket), f"expected a matching `{closer}`")


def _format_location(text: str, token: Token, failure: Failure) -> str:
    same = failure.found is not None and failure.found.line == token.line
    return text.replace("in line {line}, column", "in column") if same else text.replace("{line}", str(token.line))


def _explain_dangling_operator(failure: Failure) -> Diagnostic | None:
    """Explain a missing operand at the end of a line, which made the operator join the next line by accident."""
    offending = failure.found
    # The parser may have taken the first word of the next line as the operand.
    at_assignment = offending is not None and offending.text == ":="
    for index in (failure.index, failure.index - 1) if at_assignment else (failure.index,):
        if not 0 < index < len(failure.tokens):
            continue
        last, first = failure.tokens[index - 1], failure.tokens[index]
        if last.text in JOINING and first.line > last.line and not open_brackets(failure.tokens[:index]):
            what = "the next element" if last.text == "," else "an expression"
            return Diagnostic("E0101", f"the line ends after `{last.text}`", span_after(last), f"expected {what}")
    if offending is None and failure.before is not None and failure.before.text in JOINING:
        message = f"the line ends after `{failure.before.text}`"
        return Diagnostic("E0101", message, span_after(failure.before), f"expected {describe_expected(failure)}")
    return None


# Layout --------------------------------------------------------------------------------------------------------------


def _explain_indentation(failure: Failure) -> Diagnostic | None:
    offending, before = failure.found, failure.before
    if offending is None:
        return None
    whole_indentation = Span(offending.line, 1, offending.line, max(offending.column, 2))
    if failure.indented:
        if before is not None and _reach_after_inserting(failure, before.end, ":") > failure.index + 1:
            hint = suggest_syntax(failure.tokens, before)
            return Diagnostic("E0101", "`:` is missing", span_after(before), "expected `:`", hint).replacing(
                ":", point_after(before)
            )
        message = "this line is indented, but no block begins here"
        return Diagnostic("E0103", message, whole_indentation, "unexpected indentation")
    if "_INDENT" in failure.accepted and before is not None and offending.line > before.line:
        head = next(t for t in failure.tokens if t.line == before.line)
        message = "a block is missing"
        label = f"expected a line indented further than the preceding `{head.text}`"
        return Diagnostic("E0103", message, whole_indentation if offending.column > 1 else span_of(offending), label)
    return None


def _explain_missing_unit(failure: Failure) -> Diagnostic | None:
    if failure.tokens[0].text != "process" or failure.accepted != {"NAME"} or failure.before is None:
        return None
    if failure.before.kind != "number":
        return None
    hint = f"write `{expected.TIMER_FORM}`"
    return Diagnostic(
        "E0101", "the duration has no unit", span_after(failure.before), "expected `ms`, `s` or `min`", hint
    )


def _explain_int_without_range(failure: Failure) -> Diagnostic | None:
    before = failure.before
    if before is None or before.text != "int" or "NUMBER" not in failure.accepted:
        return None
    hint = "use a range such as `int 0..7`, or `nat` for an unbounded number"
    return Diagnostic("E0204", "`int` needs a range", span_of(before), "expected `int LOW..HIGH`", hint)


def _explain_missing_initial_value(failure: Failure) -> Diagnostic | None:
    if not failure.ended or "EQUAL" not in failure.accepted or failure.before is None:
        return None
    if failure.tokens[0].text != "process":
        return None
    hint = f"declare a variable as `{expected.VARIABLE_FORM}`"
    message = "the variable has no initial value"
    return Diagnostic("E0101", message, span_after(failure.before), "expected `=` and the value", hint)


def _explain_missing_block(failure: Failure) -> Diagnostic | None:
    if failure.found is not None or failure.before is None or "_INDENT" not in failure.accepted:
        return None
    first = failure.tokens[0].text
    if first == "process":
        hint = "omit the `:` for a process without variables or timers"
    elif first in ("check", "define", "leads_to", *expected.ITEM_FORMS) and first not in WITH_STATEMENTS:
        hint = suggest_syntax(failure.tokens, failure.before)
    else:
        hint = "use `pass` for an empty block"
    return Diagnostic("E0103", "a block is missing", span_after(failure.before), "expected an indented block", hint)


# Single-token repairs ------------------------------------------------------------------------------------------------


def _try_respelling(failure: Failure) -> Diagnostic | None:
    """Suggest a similar keyword for the offending word or the one before it, if that lets the parser get further."""
    best, reached = None, failure.index + 1
    for index in (failure.index - 1, failure.index):
        token = failure.tokens[index] if 0 <= index < len(failure.tokens) else None
        if token is None or token.kind != "word" or len(token.text) < 3 or token.text in NEVER_MISSPELT:
            continue
        for word in get_close_matches(token.text, sorted(WORDS - {token.text}), n=3, cutoff=0.6):
            reach = failure.reach(failure.text[: token.start] + word + failure.text[token.end :])
            if reach > reached:
                best, reached = (index, token, word), reach
    if best is None:
        return None
    index, token, word = best
    if index == 0:
        return _explain_unknown_item(failure, token, word)
    label = f"expected {describe_expected(failure)}" if index == failure.index else f"expected `{word}`"
    return Diagnostic(
        "E0101", f"`{token.text}` was not expected here", span_of(token), label, f"did you mean `{word}`?"
    ).replacing(word)


def _try_replacing_symbol(failure: Failure) -> Diagnostic | None:
    """Suggest replacing the offending symbol with one that lets the parser get further."""
    offending = failure.found
    if offending is None or offending.kind != "sign" or failure.ended or open_brackets(failure.tokens):
        return None
    repairs = {
        sign: failure.reach(f"{failure.text[: offending.start]} {sign} {failure.text[offending.end :]}")
        for sign in (expected.spelling(terminal) for terminal in sorted(failure.accepted & REPAIR_TERMINALS))
    }
    sign = _select_best_repair(repairs, failure.index + 1)
    if sign is None:
        return None
    message = f"`{offending.text}` was not expected here"
    return Diagnostic(
        "E0101", message, span_of(offending), f"expected `{sign}`", suggest_syntax(failure.tokens, failure.line[0])
    ).replacing(sign)


def _try_inserting_token(failure: Failure) -> Diagnostic | None:
    """Suggest inserting a keyword or symbol, if exactly one lets the parser get furthest."""
    offending, before = failure.found, failure.before
    if before is None:
        return None
    # There is no way to guess which operator or operand was meant.
    ambiguous = expected.OPERATORS if failure.accepted >= {"AND", "OR"} else set[str]()
    if failure.accepted >= expected.OPERANDS - {"NOT", "MINUS", "IF"}:
        ambiguous = ambiguous | expected.OPERANDS
    offset = before.end if failure.ended or offending is None else offending.start
    repairs: dict[str, int] = {}
    for terminal in sorted(failure.accepted - ambiguous):
        spelling = expected.spelling(terminal)
        if spelling and (terminal in REPAIR_TERMINALS or terminal not in expected.SIGNS):
            repairs[spelling] = _reach_after_inserting(failure, offset, f" {spelling} ")
    best = _select_best_repair(repairs, failure.index + (1 if failure.ended else 2))
    if best is None:
        return None
    span = span_after(before) if failure.ended or offending is None else span_of(offending)
    label = f"expected `{best}`" + ("" if span == span_after(before) else " before this")
    hint = suggest_syntax(failure.tokens, failure.line[0])
    text = best if best in (":", ",", *CLOSING) else f" {best}"
    if offending is not None and offending.start == before.end and text != best:
        text += " "
    return Diagnostic("E0101", f"`{best}` is missing", span, label, hint).replacing(text, point_after(before))


def _select_best_repair(reached: Mapping[str, int], threshold: int) -> str | None:
    """Return the repair that gets the parser furthest, provided that it is unique and gets past `threshold` tokens."""
    furthest = max(reached.values(), default=0)
    best = [repair for repair, reach in reached.items() if reach == furthest > threshold]
    return best[0] if len(best) == 1 else None


def _reach_after_inserting(failure: Failure, offset: int, addition: str) -> int:
    return failure.reach(failure.text[:offset] + addition + failure.text[offset:])


def _explain_generic(failure: Failure) -> Diagnostic:
    label = f"expected {describe_expected(failure)}"
    offending, before = failure.found, failure.before
    operand_or_operator = failure.accepted >= {"AND", "OR"} or failure.accepted >= expected.OPERANDS - {"NOT", "MINUS"}
    hint = suggest_syntax(failure.tokens, failure.line[0]) if failure.line else ""
    if operand_or_operator and not (failure.ended and _form_has_expected_token(hint, failure)):
        hint = ""
    if before is not None and failure.ended:
        return Diagnostic("E0101", "the line ends too early", span_after(before), label, hint)
    if offending is None:
        return Diagnostic("E0101", "the input is empty", Span(1, 1, 1, 2), label)
    if failure.index == 0:
        known = get_close_matches(offending.text, ITEM_WORDS, n=1, cutoff=0.6)
        return _explain_unknown_item(failure, offending, known[0] if known else None)
    return Diagnostic("E0101", f"`{offending.text}` was not expected here", span_of(offending), label, hint)


def _form_has_expected_token(hint: str, failure: Failure) -> bool:
    """Return whether the syntax hint has an expected token, so that a clause is missing and not an operand."""
    return not {expected.spelling(terminal) for terminal in failure.accepted}.isdisjoint(hint.split())


def _explain_unknown_item(failure: Failure, first: Token, keyword: str | None) -> Diagnostic:
    if is_misplaced_statement(failure.tokens):
        hint = "indent it by four spaces for each enclosing block"
        return Diagnostic(
            "E0103", "a statement cannot appear at the top level", span_of(first), "expected a declaration", hint
        )
    message = f"unknown declaration `{first.text}`"
    hint = f"did you mean `{keyword}`?" if keyword else ""
    return Diagnostic("E0101", message, span_of(first), f"expected {expected.ITEM}", hint).replacing(keyword)


RULES: tuple[Callable[[Failure], Diagnostic | None], ...] = (
    *(
        foreign_syntax.open_text,
        foreign_syntax.explain_tla_inequality,
        foreign_syntax.explain_strange_character,
        _explain_int_without_range,
        foreign_syntax.explain_foreign_operator,
    ),
    _explain_dangling_operator,
    *(
        foreign_syntax.explain_misused_else,
        foreign_syntax.arm_without_if,
        _explain_bracket,
        foreign_syntax.explain_wrong_assignment,
        foreign_syntax.explain_foreign_keyword,
    ),
    *(
        foreign_syntax.explain_wrong_construct,
        _explain_indentation,
        _explain_missing_block,
        _explain_missing_unit,
        _explain_missing_initial_value,
    ),
    *(_try_respelling, _try_replacing_symbol, _try_inserting_token),
)
"""The rules in order of priority: certain diagnoses first, guesses last."""
