"""Check the limits that need no syntax tree. Parsing a spec of the maximum length takes several seconds."""

import re
from collections.abc import Iterator
from contextlib import suppress
from graphlib import CycleError, TopologicalSorter

from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.parsing.tokens import CLOSING, OPENING, scan
from oneleader.spec.source import Span

MAXIMUM_DEPTH = 100
"""The maximum nesting depth of expressions and blocks. It exceeds any readable spec and fits well in the stack."""
MAX_MESSAGES = 100
MAX_HANDLERS = 500
MAX_NODES = 20_000
"""The maximum number of statements and expressions in one handler or property."""
MAX_INLINED_DEPTH = 200
"""The maximum nesting depth, including that of the definitions and procedures that are called."""
WITH_CALLEES = "including the definitions and procedures that it uses"

_PROSE = re.compile(r'#.*|"[^"\n]*"?')
_DECLARATION = re.compile(r"(?m)^([a-z_]+)\b[ \t]*(\w*).*(?:\n(?![a-z_]).*)*")
_OPERATION = re.compile(r":=|==|!=|[-+*&]|\b(?:not|and|or|implies|pass|reset|stop|send|broadcast)\b")
_CALL = re.compile(r"\b(\w+)\(")


def count_declarations(text: str) -> Iterator[Diagnostic]:
    """Yield an error for the first message and the first handler that is one too many."""
    for keywords, limit, what in (("message", MAX_MESSAGES, "messages"), ("on|action|input", MAX_HANDLERS, "handlers")):
        for match in list(re.finditer(rf"(?m)^(?:{keywords})\b", text))[limit : limit + 1]:
            line = text.count("\n", 0, match.start()) + 1
            span = Span(line, 1, line, len(match[0]) + 1)
            yield Diagnostic("E0109", f"more than {limit} {what}", span, "this exceeds the limit")


def find_oversized_declarations(text: str) -> Iterator[Diagnostic]:
    """Yield an error for a declaration whose words alone show that it exceeds a limit of `size_limits`."""
    code = _PROSE.sub("", text)
    declarations = list(_DECLARATION.finditer(code))
    callees = {match[2]: match for match in declarations if match[1] in ("define", "procedure")}
    calls = {name: callees.keys() & _CALL.findall(code, match.end(2), match.end()) for name, match in callees.items()}
    depths: dict[str, int] = {}
    with suppress(CycleError):  # The type checker reports recursion.
        for name in TopologicalSorter(calls).static_order():
            depths[name] = 1 + max((depths[callee] for callee in calls[name]), default=0)
    for match in declarations:
        called = () if match[1] in ("define", "procedure") else _CALL.findall(match[0])
        is_large = len(_OPERATION.findall(match[0])) > MAX_NODES
        if is_large or any(depths.get(name, 0) > MAX_INLINED_DEPTH for name in called):
            line = code.count("\n", 0, match.start()) + 1
            span = Span(line, 1, line, len(match[1]) + 1)
            yield report_too_large(span) if is_large else report_too_deep_when_inlined(span)
            return


def find_deep_bracket(text: str) -> Span | None:
    """Return the location of the first bracket that is nested more than `MAXIMUM_DEPTH` levels deep."""
    if sum(map(text.count, OPENING)) <= MAXIMUM_DEPTH:
        return None
    depth = 0
    for token in scan(text):
        depth += (token.text in OPENING) - (token.text in CLOSING)
        if depth > MAXIMUM_DEPTH:
            return Span(token.line, token.column, token.line, token.column + 1)
    return None


def report_too_large(span: Span) -> Diagnostic:
    hint = f"it has more than {MAX_NODES:,} expressions and statements, {WITH_CALLEES}"
    return Diagnostic("E0109", "this declaration is too large to check", span, "too large", hint)


def report_too_deep_when_inlined(span: Span) -> Diagnostic:
    return Diagnostic("E0109", f"nested more than {MAX_INLINED_DEPTH} levels deep, {WITH_CALLEES}", span, "too deep")


def report_too_deep(span: Span) -> Diagnostic:
    hint = "move a part of it into a `define` or a `procedure`"
    return Diagnostic("E0109", f"nested more than {MAXIMUM_DEPTH} levels deep", span, "too deep", hint)
