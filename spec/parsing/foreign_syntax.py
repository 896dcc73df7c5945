"""Syntax error rules for habits from other languages, such as their operators, keywords and constructs.

Each rule recognizes one class of mistakes and returns None otherwise. `spec.parsing.syntax_errors` applies them in
order.
"""

import unicodedata

from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.parsing import expected, foreign
from oneleader.spec.parsing.foreign import Suggestion
from oneleader.spec.parsing.parse_failure import Failure, describe_expected, point_after, span_after, span_of
from oneleader.spec.parsing.tokens import STATEMENT_WORDS, Token, open_brackets
from oneleader.spec.parsing.translation import translate_line
from oneleader.spec.source import Span


def open_text(failure: Failure) -> Diagnostic | None:
    offending = failure.found
    if offending is None or offending.kind != "open text":
        return None
    return Diagnostic("E0105", "unterminated string", span_of(offending), 'expected `"` before the line ends')


def explain_tla_inequality(failure: Failure) -> Diagnostic | None:
    """Explain a `#` that was meant as TLA+'s inequality, as in `role # leader`, but starts a comment."""
    if not failure.ended or failure.before is None:
        return None
    line = failure.text.split("\n")[failure.before.line - 1]
    hidden = line.find("#", failure.before.end - failure.before.start + failure.before.column - 1)
    if hidden < 0 or "!=" not in translate_line(failure):
        return None
    span = Span(failure.before.line, hidden + 1, failure.before.line, hidden + 2)
    return Diagnostic("E0101", "`#` begins a comment", span, "expected `!=`").replacing("!=")


def explain_strange_character(failure: Failure) -> Diagnostic | None:
    """Explain a non-ASCII or control character."""
    offending = failure.found
    if offending is None or offending.kind != "other" or " " < offending.text < "\x7f":
        return None
    character = offending.text
    if character in foreign.QUOTES:
        return _explain_typographic_quote(failure, offending)
    if character in foreign.CHARACTERS:
        equivalent = ".." if "DOTS" in failure.accepted else foreign.CHARACTERS[character]
        return Diagnostic(
            "E0106", f"`{character}` is not a supported operator", span_of(offending), f"expected `{equivalent}`"
        ).replacing(equivalent)
    if character.isalnum() or unicodedata.category(character).startswith("M"):
        # The lexer has already consumed any ASCII prefix of the word.
        word_tokens = _find_adjacent_word_tokens(failure.tokens, failure.index)
        word = "".join(token.text for token in word_tokens)
        hint = "names may contain only ASCII letters, digits and `_`"
        return Diagnostic(
            "E0106",
            f"`{word}` is not a valid name",
            span_of(word_tokens[0], word_tokens[-1]),
            "contains an unsupported character",
            hint,
        )
    return Diagnostic(
        "E0106", f"unexpected character `{character}`", span_of(offending), f"expected {describe_expected(failure)}"
    )


def _explain_typographic_quote(failure: Failure, quote: Token) -> Diagnostic:
    message = f"`{quote.text}` is a typographic quotation mark"
    if "STRING" in failure.accepted:
        return Diagnostic("E0106", message, span_of(quote), 'expected `"`', foreign.QUOTED)
    return Diagnostic("E0106", message, span_of(quote), f"expected {describe_expected(failure)}", foreign.NO_TEXTS)


def _find_adjacent_word_tokens(tokens: tuple[Token, ...], index: int) -> list[Token]:
    """Return the run of adjacent alphanumeric tokens around `tokens[index]`."""

    def wordlike(token: Token) -> bool:
        return token.kind in ("word", "number") or (token.kind == "other" and token.text.isalnum())

    first, last = index, index
    while first and tokens[first - 1].end == tokens[first].start and wordlike(tokens[first - 1]):
        first -= 1
    while last + 1 < len(tokens) and tokens[last].end == tokens[last + 1].start and wordlike(tokens[last + 1]):
        last += 1
    return list(tokens[first : last + 1])


def explain_foreign_operator(failure: Failure) -> Diagnostic | None:
    """Explain an operator such as `&&`, `!` or `+=`, using the longest known symbol that covers the failure."""
    offending = failure.found
    if offending is None or offending.kind not in ("other", "sign"):
        return None
    word = failure.tokens[failure.index + 1] if failure.index + 1 < len(failure.tokens) else None
    if offending.text == "\\" and word is not None and word.start == offending.end and word.text in foreign.BACKSLASHED:
        message = f"`\\{word.text}` is not a supported operator"
        equivalent = foreign.BACKSLASHED[word.text]
        return Diagnostic("E0101", message, span_of(offending, word), f"expected `{equivalent}`").replacing(equivalent)
    for length in (3, 2, 1):
        for back in range(length):
            start = offending.start - back
            sign = failure.text[start : start + length] if start >= 0 else ""
            instead = foreign.SIGNS.get(sign)
            if instead is None or (length == 1 and offending.text != sign):
                continue
            instead = _disambiguate_symbol(sign, failure) if back == 0 else instead
            span = Span(offending.line, offending.column - back, offending.line, offending.column - back + length)
            label = f"expected {instead.label}" if instead.label else f"expected {describe_expected(failure)}"
            message = f"`{sign}` is not a supported operator" if instead.label else f"`{sign}` is not supported here"
            operator = _translate_operator(sign, instead, failure.text[:start], failure.text[start + length :])
            return Diagnostic("E0101", message, span, label, instead.help).replacing(operator)
    return None


def _translate_operator(sign: str, advice: Suggestion, before: str, after: str) -> str:
    """Return the text that replaces a foreign operator, or an empty string if its meaning here has no equivalent."""
    if advice is foreign.DIFFERENCE:
        return "-"
    operator = foreign.OPERATORS.get(sign, "") if advice is foreign.SIGNS[sign] else ""
    left, right = (" " if operator.isalpha() and neighbour.isalnum() else "" for neighbour in (before[-1:], after[:1]))
    return left + operator + right


def _disambiguate_symbol(sign: str, failure: Failure) -> Suggestion:
    """Choose the advice for a symbol that has several meanings in other languages, based on its context."""
    accepted, before = failure.accepted, failure.before
    operand = accepted >= expected.OPERANDS - {"NOT", "MINUS"}
    following = failure.tokens[failure.index + 1 :][:1]
    is_infix = "AND" in accepted and bool(following) and following[0].line == failure.tokens[failure.index].line
    if sign == "'" and before is not None and before.end == failure.tokens[failure.index].start:
        return foreign.PRIME if failure.tokens[0].text == "step" else foreign.PRIME_OF_AN_ASSIGNMENT
    if sign == "'" and operand:
        return foreign.QUOTED_VALUE
    if sign in ("/\\", "\\/") and "PASS" in accepted and "ASSIGN" not in accepted:
        return foreign.SIGNS[";"]
    if sign == "//" and is_infix:
        return foreign.SIGNS["/"]
    if sign == "\\" and is_infix:
        return foreign.DIFFERENCE
    if sign == "!" and "ASSIGN" in accepted:
        return foreign.SENDING
    if sign == "===" and failure.index == 0:
        return foreign.FRAME
    if sign in foreign.TEMPORAL and operand:
        return foreign.TEMPORAL[sign]
    return foreign.SIGNS[sign]


# Misplaced keywords and symbols --------------------------------------------------------------------------------------


def explain_wrong_assignment(failure: Failure) -> Diagnostic | None:
    """Explain a confusion between `=`, `==`, `:=` and `:`."""
    offending = failure.found
    if offending is None or offending.text not in ("=", "==", ":=", ":"):
        return None
    span = span_of(offending)
    word = failure.before.text if failure.before else ""
    if (offending.text == ":=" and word in STATEMENT_WORDS) or (offending.text == ":" and word in ("timer", "durable")):
        assert failure.before is not None
        message = f"`{word}` is a keyword and cannot be a variable name"
        return Diagnostic("E0101", message, span_of(failure.before), "expected the name of a variable")
    if "ASSIGN" in failure.accepted and offending.text != ":=":
        hint = "`==` is a comparison, not a statement" if offending.text == "==" else ""
        return Diagnostic(
            "E0101", f"an assignment is written `:=`, not `{offending.text}`", span, "expected `:=`", hint
        ).replacing(":=")
    if "EQUAL" in failure.accepted and offending.text == ":=":
        if failure.line and failure.line[0].text == "let":
            hint = "`let` takes `=`; `:=` assigns to a process variable"
        else:
            hint = "an initial value takes `=`; `:=` assigns to the variable in a handler"
        return Diagnostic("E0101", "`:=` was not expected here", span, "expected `=`", hint).replacing("=")
    opened = open_brackets(failure.tokens[: failure.index])
    if offending.text == "=" and opened and failure.line[0].text in ("send", "broadcast"):
        hint = "pass arguments by position, in the order of the declaration"
        return Diagnostic(
            "E0101",
            "named arguments are not supported",
            span_of(failure.before or offending, offending),
            "expected a value",
            hint,
        )
    if "COMPARISON" in failure.accepted and offending.text in ("=", ":="):
        message = f"a comparison is written `==`, not `{offending.text}`"
        return Diagnostic("E0101", message, span, "expected `==`").replacing("==")
    return None


def explain_misused_else(failure: Failure) -> Diagnostic | None:
    """Explain an `else` that is not followed by a colon, which would otherwise be read as part of an expression."""
    index = failure.index
    if not (failure.found and failure.found.text == "else") and index and failure.tokens[index - 1].text == "else":
        index -= 1
    if not (0 <= index < len(failure.tokens)) or failure.tokens[index].text != "else":
        return None
    word = failure.tokens[index]
    if (
        "IF" in failure.accepted
        or word.line != min((t for t in failure.tokens if t.line == word.line), key=span_of).line
    ):
        return None
    following = failure.tokens[index + 1] if index + 1 < len(failure.tokens) else None
    if following is not None and following.line == word.line and following.text == "if":
        return Diagnostic(
            "E0101", "`else if` is written `elif`", span_of(word, following), "expected `elif`"
        ).replacing("elif")
    if following is None or following.line > word.line:
        return Diagnostic("E0101", "`:` is missing", span_after(word), "expected `:`", "write `else:`").replacing(
            ":", point_after(word)
        )
    return None


def arm_without_if(failure: Failure) -> Diagnostic | None:
    """Explain an `elif` or `else` that has no matching `if` or is not on its own line."""
    offending, before = failure.found, failure.before
    if before is None:
        return None
    after_statement = offending is not None and before.line == offending.line and "AND" in failure.accepted
    if offending is not None and offending.text in ("else", "elif") and after_statement:
        hint = f"put `{offending.text}` on its own line"
        return Diagnostic(
            "E0101", f"`{offending.text}` was not expected here", span_of(offending), "expected a new line", hint
        )
    if before.text in ("else", "elif") and "ASSIGN" in failure.accepted:
        return Diagnostic("E0101", f"`{before.text}` has no matching `if`", span_of(before), "expected a statement")
    return None


def explain_foreign_keyword(failure: Failure) -> Diagnostic | None:
    """Explain a keyword from another language, at the start of the line or at the point of failure."""
    line, offending = failure.line, failure.found
    near = [token for token in (offending, failure.before) if token is not None and not failure.ended]
    candidates = [token for token in near if token.text in foreign.INFIX]
    if line and failure.index <= failure.tokens.index(line[0]) + 1:
        candidates.append(line[0])
    for token in candidates:
        advice = (foreign.TOP.get(token.text) if token.column == 1 else None) or foreign.WORDS.get(token.text)
        if advice is not None:
            message = f"`{token.text}` is not a keyword in this language"
            if token.text in ("then", "node", "set"):
                message = f"`{token.text}` was not expected here"
            # The parser's expectations apply after the infix word, not in its place.
            follows_infix = token is failure.before and token.text in foreign.INFIX
            expectation = "an expression" if follows_infix else describe_expected(failure, at_word=token)
            return Diagnostic("E0101", message, span_of(token), f"expected {expectation}", advice)
    return None


def explain_wrong_construct(failure: Failure) -> Diagnostic | None:
    """Explain a construct that this language supports with a different syntax from most others."""
    if failure.found is None or failure.ended:
        return None
    for rule in (_advise_on_expression, _advise_on_header, _advise_on_statement, _advise_on_declaration):
        result = rule(failure, failure.found, failure.before.text if failure.before else "")
        if result is not None:
            label, advice = result
            message = f"`{failure.found.text}` was not expected here"
            return Diagnostic(
                "E0101", message, span_of(failure.found), f"expected {label or describe_expected(failure)}", advice
            )
    return None


type _Advice = tuple[str, str] | None
"""A description of what was expected (empty to use the parser's own) and a hint, or None if the rule does not apply."""


def _advise_on_expression(failure: Failure, offending: Token, before: str) -> _Advice:
    accepted = failure.accepted
    opened = open_brackets(failure.tokens[: failure.index])
    same_line = failure.before is not None and failure.before.line == offending.line
    if offending.kind == "text" and accepted >= expected.OPERANDS - {"NOT", "MINUS"}:
        return "", foreign.NO_TEXTS
    if offending.text == "if" and "COMPARISON" in accepted and same_line:
        return "", "a conditional expression is written `if CONDITION then VALUE else VALUE`"
    if (
        offending.text in ("==", "!=", "<", "<=", ">", ">=", "in")
        and "AND" in accepted
        and "COMPARISON" not in accepted
    ):
        return "`and`, `or` or the end of the expression", "comparisons cannot be chained; use `a < b and b < c`"
    if offending.text in ("|", ":") and "IF" in accepted and opened and opened[-1].text == "{":
        return "`if`", "a set filter is written `{NAME in SET if CONDITION}`"
    if offending.text == "[" and accepted >= expected.OPERANDS - {"NOT", "MINUS"}:
        return "", "a set is written `{a, b}`; to extend a list, use `append(LIST, x)`"
    if offending.kind == "number" and before == "." and failure.tokens[max(failure.index - 2, 0)].kind == "number":
        return "", "only integers are supported"
    if offending.text == "all" and before == "for":
        return "", "`forall` is one word"
    return None


def _advise_on_header(failure: Failure, offending: Token, before: str) -> _Advice:
    first = failure.tokens[0]
    if offending.text == "{" and "COLON" in failure.accepted:
        return "`:`", "blocks use indentation instead of braces; end the line with `:`"
    if offending.text == "." and before.isdigit():
        return "an integer", "for 0.5 s use `500 ms`, and for 10% drift use `drift 1 in 10`"
    if first.line != offending.line:
        return None
    if offending.text == ":" and first.text == "on" and open_brackets(failure.tokens[: failure.index]):
        if "RSQB" in failure.accepted:
            return "`]`", "a handler only names the index; its type belongs in the `timer` declaration"
        return ("`,` or `)`", "a handler only names the fields; their types belong in the `message` declaration")
    if offending.text == "(" and before == "start" and failure.index == 2:
        return "", "`start` is a keyword here; rename the message"
    if first.text == "on" and "timeout" in (offending.text, before) and failure.index == 2:
        return "", f"write `{expected.ITEM_FORMS['on timeout']}`"
    if offending.text == "-" and "_NL" in failure.accepted and "MINUS" not in failure.accepted and failure.index == 2:
        return "", "names cannot contain `-`; use `_`"
    if offending.kind == "number" and failure.accepted == {"NAME"}:
        return "", "a name cannot start with a digit"
    return None


def _advise_on_statement(failure: Failure, offending: Token, before: str) -> _Advice:
    line = failure.line
    if offending.text == "to" and line[0].text == "broadcast":
        return "", "`broadcast` sends to all others; to send to one, use `send MESSAGE(ARGUMENT, ...) to PROCESS`"
    if before == "timer" and line[0].text in ("reset", "stop"):
        return "the end of the line", "give the timer's name without the word `timer`"
    if offending.kind == "text" and "PASS" in failure.accepted:
        return "", foreign.SIGNS["//"].help
    if "ASSIGN" not in failure.accepted:
        return None
    if offending.text == "." and before == "self":
        return "", "refer to the process's own variables without `self.`"
    if offending.text == "." and any(token.text == ":=" for token in line):
        return "", "a process can only assign its own variables; send the other process a message"
    following = failure.tokens[failure.index + 1].text if failure.index + 1 < len(failure.tokens) else ""
    if offending.text == "." and following not in ("add", "append", "insert", "remove", "discard", "update", "union"):
        return "", "a process can only assign its own variables, as in `term := 1`; send the other process a message"
    if offending.text == ".":
        return (
            "",
            f"add to a set with `{before} := {before} + {{...}}`, and remove with `{before} := {before} - {{...}}`",
        )
    if offending.text == ",":
        return "", "assign one variable per statement; the whole handler is still one atomic step"
    return None


def _advise_on_declaration(failure: Failure, offending: Token, before: str) -> _Advice:
    if offending.text in ("<", "=", "==", ":=") and "AT_MOST" in failure.accepted:
        return "`<=`", f"write `{expected.ROW_FORM}`"
    if offending.text == "(" and before in (":", "of", "to") and "INT" in failure.accepted:
        return "", "declare the record type first: `type NAME = (a: TYPE, b: TYPE)`"
    if failure.tokens[0].text != "process":
        return None
    if before == "durable" and failure.line[0].text != "durable":
        return "", f"put `durable` first: `durable {expected.VARIABLE_FORM}`"
    if offending.text == "{" and failure.accepted >= expected.TYPES:
        return "a type", "an enumeration is written without braces, `a | b | c`"
    if offending.text in ("<", "[") and before in ("set", "map"):
        return "", "write `set of PROCESS_TYPE` or `map from PROCESS_TYPE to TYPE`"
    return None
