"""Regular expressions that rewrite the idioms of other languages into spec syntax.

They are only heuristics: `translation.py` suggests a result only if the parser accepts it.
"""

import re
from collections.abc import Callable
from re import Match

from oneleader.spec.parsing import foreign

type Written = Callable[[Match[str]], str]
type Idioms = tuple[tuple[str, str | Written], ...]

# Expressions ---------------------------------------------------------------------------------------------------------


def _translate_generator(word: str, claim: str, clauses: str) -> str:
    """Translate `all(CLAIM for NAME in SET if CONDITION)`, or the same with `any`, into a quantifier."""
    quantifier, connective = ("forall", "implies") if word == "all" else ("exists", "and")
    names, _, condition = clauses.removeprefix("for ").partition(" if ")
    binder = f"{quantifier} {names.replace(' for ', ', ')}: "
    binder = re.sub(r"(\w+) in (\w+), (\w+) in \2\b", r"\1, \3 in \2", binder)
    return binder + (f"{condition} {connective} {claim}" if condition else claim)


PHRASES: Idioms = (
    (r"(?<=[=(,]) ?([\"'])(\w+)\1", r" \2"),
    (r"(?<=\() ", ""),
    (r"\\(\w+)", lambda m: foreign.BACKSLASHED.get(m[1], m[0])),
    (r" \\ ", " - "),
    (r"(?:\[\]|<>)\((.*)\)$", r"\1"),
    (r"\[\](?= ?\w)", ""),
    (r"\bfor ?all\b", "forall"),
    (r"\bis not\b", "!="),
    (r"\bis\b", "=="),
    (r"\b(IF|THEN|ELSE)\b", lambda m: m[0].lower()),
    (r"(\w+) in [Qq]uorums?\b", r"quorum(\1)"),
    (r"\b(\w+)\b(?! ?: ?\S)", lambda m: foreign.NAMES.get(m[1], m[1])),
    # Set comprehensions, quantifiers and conditionals
    (r"\{(\w+) for \1 in (\w+) if ([^{}]+)\}", r"{\1 in \2 if \3}"),
    (r"\{(\w+) in (\w+) ?[:|] ?([^{}]+)\}", r"{\1 in \2 if \3}"),
    (r"(?<![\w\])])\[([^\[\]]*)\]", r"{\1}"),
    (r"\b(all|any)\((.+?) (for .+)\)$", lambda m: _translate_generator(m[1], m[2], m[3])),
    (r"\b(forall|exists) (\w+) in (\w+), (\w+) in \3\b", r"\1 \2, \4 in \3"),
    (r"(:= |return )(.+) if (.+) else (.+)", r"\1if \3 then \2 else \4"),
    (r"(:= )(.+) \? (.+) : (.+)", r"\1if \2 then \3 else \4"),
    (r"(\w+) (<=?) (\w+) (<=?) (\w+)", r"\1 \2 \3 and \3 \4 \5"),
    (r"(size\(\w+\)) > ([\w()]+) ?//? ?2", r"2 * \1 > \2"),
)
"""Rewrites within expressions. All are applied in this order, after operators have been replaced."""

# Lines ---------------------------------------------------------------------------------------------------------------

_TYPES = {**foreign.TYPES, "int": "nat"}


def _translate_type(text: str) -> str:
    text = text.strip()
    if text in _TYPES:
        return _TYPES[text]
    if text.startswith("{"):
        return _translate_enumeration(text)
    if text.startswith("SUBSET "):
        return f"set of {text[7:]}"
    for pattern, template in (
        (r"(?i:set|list|seq|frozenset)[\[<(](\w+)[\])>]|map\[(\w+)\](?:bool|struct\{\})|\[\](\w+)", "set of {0}"),
        (r"(?i:dict|map)[\[<(](\w+), *(.+)[\])>]|map\[(\w+)\](.+)", "map from {0} to {1}"),
        (r"Optional[\[<](\w+)[\]>]|\*(\w+)|(\w+) \| None", "{0}?"),
    ):
        match = re.fullmatch(pattern, text)
        if match:
            return template.format(*(_translate_type(part) for part in match.groups() if part))
    return text


def _infer_type(literal: str) -> str:
    """Infer the type of a variable from its initial value, using placeholders for what cannot be inferred."""
    if literal.isdigit():
        return "nat"
    value = _translate_literal(literal)
    return {"true": "bool", "false": "bool", "none": "TYPE?", "{}": "set of PROCESS_TYPE"}.get(
        value, f"{value} | VALUE"
    )


def _translate_literal(text: str) -> str:
    text = text.strip("\"'")
    return "{}" if text in ("set()", "[]") else foreign.NAMES.get(text, text)


def _choose_initial_value(type_name: str) -> str:
    if type_name.startswith("map from ") and " to " in type_name:
        type_name = type_name.partition(" to ")[2]
    if limits := re.fullmatch(r"int (-?\d+) ?\.\. ?(-?\d+)", type_name):
        return "0" if int(limits[1]) <= 0 <= int(limits[2]) else limits[1]
    if " | " in type_name:
        return type_name.split()[0]
    if type_name.endswith("?"):
        return "none"
    return {"bool": "false", "set": "{}", "list": "{}"}.get(type_name.split()[0], "0")


def _format_variable(name: str, type_name: str, initial: str | None = None) -> str:
    type_name = _translate_type(type_name)
    return f"{name}: {type_name} = {initial or _choose_initial_value(type_name)}"


def _translate_parameters(text: str) -> str:
    """Translate a parameter list in a style such as `self, t`, `t int`, `int t` or `t: int`."""
    translated: list[str] = []
    for parameter in filter(None, (part.strip() for part in text.split(","))):
        name, colon, type_name = (part.strip() for part in parameter.partition(":"))
        if not colon and " " in name:
            first, second = name.split(maxsplit=1)
            name, type_name = (second, first) if first in (*_TYPES, "nat", "bool") else (first, second)
        if name not in ("self", "this"):
            translated.append(f"{name}: {_translate_type(type_name) if type_name else 'TYPE'}")
    return ", ".join(translated)


def _translate_event(match: Match[str]) -> str:
    fields = (match[2] or "").strip("() ")
    if fields and ":" not in fields:
        fields = f"value: {fields}"
    return f"message {match[1]}({_translate_parameters(fields)})"


def _translate_handler(match: Match[str]) -> str:
    """Translate a method such as `def on_request(self, t)` into a handler header."""
    names = [parameter.split()[0].split(":")[0] for parameter in match[2].split(",") if parameter.strip()]
    event = match[1][0].lower() + match[1][1:]
    return f"on {event}({', '.join(name for name in names if name != 'self')}) from SENDER:"


def _format_timeout_handler(timer: str) -> str:
    return f"on timeout {timer[0].lower()}{timer[1:]}:"


def _translate_row(text: str) -> str:
    text = re.sub(r"\b(?:N|n|[a-z]+s) ?=+ ?(\d+)", r"\1 nodes", text)
    text = re.sub(r"(\w+) ?< ?(\d+)", lambda m: f"{m[1]} <= {max(int(m[2]) - 1, 0)}", text)
    return re.sub(r"(\w+) ?=+ ?(\d+)", r"\1 <= \2", text)


def _translate_enumeration(text: str) -> str:
    return " | ".join(re.findall(r"\w+", text))


def _strip_argument_names(arguments: str) -> str:
    return re.sub(r"\b\w+ ?= ?(?!=)", "", arguments)


ITEMS: Idioms = (
    (r"def __init__\(.*|(?:on )?(?:init|start|startup|start state \w+)(?:\(.*\))?:", "on start:"),
    (
        r"(?:def|func|func \(.*\)) on_?(?:[Tt]imeout_?(\w+)|(\w+?)_?[Tt]imeout)\(.*",
        lambda m: _format_timeout_handler(m[1] or m[2]),
    ),
    (r"(?:def|func|func \(.*\)) on_?(\w+)\((.*)\).*:", _translate_handler),
    (
        r"(?:def|func|fn) (\w+)\((.*?)\).*?[{:] ?return (.+?)[; ]*\}?",
        lambda m: f"define {m[1]}({_translate_parameters(m[2])}): {m[3]}",
    ),
    (r"(\w+)\?(\w+)\((.*)\) ?(?:->|:)?", r"on \2(\3) from \1:"),
    (r"type (\w+) struct ?\{ ?(.*?) ?\}", lambda m: f"message {m[1]}({_translate_parameters(m[2].replace(';', ','))})"),
    (r"(message \w+)\((.+)\)(.*)", lambda m: f"{m[1]}({_translate_parameters(m[2])}){m[3]}"),
    (r"(\w+) == \[\] ?(.+)", r"safety \1: \2"),
    (r"(\w+) == <> ?(.+)", r"leads_to \1: true ~> \2"),
    (r"(check \w+): (.+)", lambda m: f"{m[1]}: {_translate_row(m[2])}"),
    (r"-+ *(?:MODULE|module) (\w+) *-+", r"protocol \1"),
    (r"(?:module|package|spec|program) (\w+):?", r"protocol \1"),
    (
        r"(?:class|machine|proctype|active proctype|struct|type|node|actor|role) (\w+)(?:\(.*\)| struct)?:",
        r"process \1:",
    ),
    (
        r"(?:enum|typedef|mtype)(?: class)? ?:?(\w+) ?=? ?[:{](.+)\}",
        lambda m: f"type {m[1]} = {_translate_enumeration(m[2])}",
    ),
    (r"mtype ?= ?\{(.+)\}", lambda m: f"type NAME = {_translate_enumeration(m[1])}"),
    (r"(?:event|msg|record|struct) (\w+)(?: ?: ?(.+)|(?=$))", _translate_event),
    (
        r"(?:def|func|fun|fn|function|proc|inline|void) (\w+)\((.*?)\).*:",
        lambda m: f"procedure {m[1]}({_translate_parameters(m[2])}):",
    ),
    (r"(?:const|#define|define|CONSTANT) (\w+)(?: \w+)? ?=? ?(.+)", r"define \1(): \2"),
    (
        r"(\w+)(?:\((.*)\))? (?:==|=|\u225c) (.+)",
        lambda m: f"define {m[1]}({_translate_parameters(m[2] or '')}): {m[3]}",
    ),
    (r"(define \w+\(.*?\)) ?=+ ?(.+)", r"\1: \2"),
    (r"(?:ltl|assert|property|invariant|THEOREM) (\w+) ?(?::|==|\{) ?(.+?) ?\}?", r"safety \1: \2"),
    (r"(?:when|upon|receive|handle|on receive|on message) (\w+\(.*\) from .+)", r"on \1"),
    (r"on (?:timer|expiry of|expire) (.+)", r"on timeout \1"),
    (r"(on timeout \w+)(?: ?[\[(]| for )(\w+)(?:(?:: ?| in )\w+)?[\])]?( if .+)?:", r"\1[\2]\3:"),
    (r"on (\w+) do \((\w+).*\):", r"on \1(\2) from SENDER:"),
    (r"on (\w+) do:", r"on \1() from SENDER:"),
    (r"(on \w+)\(([^()]*:[^()]*)\) (from .+)", lambda m: f"{m[1]}({re.sub(r' ?: ?[^,]+', '', m[2])}) {m[3]}"),
    (r"(on \w+\([^()]*\) from \w+) at \w+(.*)", r"\1\2"),  # The message declares its receiver.
    (r"(on \w+\([^()]*\)) at \w+( from .+)", r"\1\2"),
    (r"(on \w+\([^()]*\))( if .+)?:", r"\1 from SENDER\2:"),
)
"""Rewrites for the headers of top-level declarations."""


def _convert_to_milliseconds(match: Match[str]) -> str:
    return f"{int(match[1] or 0) * 1000 + int(match[2].ljust(3, '0')[:3])} ms"


_INDEX_TYPE = r"(?: ?[\[(]| for each | for every | per )(?:\w+(?:: ?| in ))?(\w+)[\])]?"
"""The process type of an indexed timer, as in `[client]`, `(c: client)` or `for each c in client`."""

LINES: Idioms = (
    # Declarations
    (
        r"timer (\w+): ([\d.]+) ?(m?s|min) ?(?:[-,\u2013\u2014]|to|\.\.\.) ?([\d.]+) ?(m?s|min)",
        r"timer \1: \2 \3 .. \4 \5",
    ),
    (rf"timer (\w+){_INDEX_TYPE}: (.+)", r"timer \1: map from \2 to \3"),
    (rf"timer (\w+): (.+?){_INDEX_TYPE}", r"timer \1: map from \3 to \2"),
    (r"(?:durable )?(\w+): map from (\w+) to [Tt]imer", r"timer \1: map from \2 to 300 ms .. 500 ms"),
    (r"durable (timer .+)", r"\1"),
    (r"timer (\w+): (\d+) ?\* ?time\.Millisecond", r"timer \1: \2 ms"),
    (r"timer (\w+): (\d+) ?\* ?time\.Second", r"timer \1: \2 s"),
    (r"(timer \w+): (\d+) ?(?:-|\.\.) ?(\d+) ?(s|min)", r"\1: \2 \4 .. \3 \4"),
    (r"(timer \w+): (\d+) ?(?:-|\.\.) ?(\d+) ?(?:ms|msecs?|millis|milliseconds)?", r"\1: \2 ms .. \3 ms"),
    (r"(timer \w+): (\d+) ?(?:msecs?|millis|milliseconds)?", r"\1: \2 ms"),
    (r"(timer .*)", lambda m: re.sub(r"(\d*)\.(\d+) ?s\b", _convert_to_milliseconds, m[1])),
    (r"((?:durable )?\w+): (.+?) = (.+)", lambda m: _format_variable(m[1], m[2], m[3])),
    (r"((?:durable )?\w+): ([^=]+)", lambda m: _format_variable(m[1], m[2])),
    (r"((?:durable )?\w+) :?= (.+)", lambda m: _format_variable(m[1], _infer_type(m[2]), _translate_literal(m[2]))),
    (r"(?:var )?(\w+) ?:? \*?(?:[Tt]imer|time\.\w+)", r"timer \1: 300 ms .. 500 ms"),
    (r"var (\w+) ?:? (.+?)(?: = (.+))?", lambda m: _format_variable(m[1], m[2], m[3])),
    (r"(\w+) (\w+)(?: = (.+))?", lambda m: _format_variable(m[2], m[1], m[3]) if m[1] in (*_TYPES, "bool") else m[0]),
    (r"(?:persistent|persisted|stable) (.+)", r"durable \1"),
    (r"(\w+) \\in (.+)", lambda m: _format_variable(m[1], m[2])),
    # Assignments
    (r"(\w+(?:\[.+?\])?)(?:\+\+|--)", lambda m: f"{m[1]} := {m[1]} {m[0][-1]} 1"),
    (r"(\w+) ?([-+])= ?\((\w+)\)", r"\1 := \1 \2 {\3}"),  # P uses this form only for sets.
    (r"(\w+(?:\[.+?\])?) ?([-+*])= ?([\w.]+|\{.*\}|\w+\(.*\))", r"\1 := \1 \2 \3"),
    (r"(\w+(?:\[.+?\])?) ?([-+*])= ?(.+)", r"\1 := \1 \2 (\3)"),
    (r"(\w+)\.(?:add|insert|append)\((.+)\)", r"\1 := \1 + {\2}"),
    (r"(\w+) :?= ?append\(\1, ?(.+)\)", r"\1 := \1 + {\2}"),
    (r"(\w+)\.(?:remove|discard|delete)\((.+)\)", r"\1 := \1 - {\2}"),
    (r"(\w+)\.update\((.+)\)", r"\1 := \1 + \2"),
    (r"(\w+)\.clear\(\)", r"\1 := {}"),
    (r"(\w+)'? ?:?= ?\[\1 EXCEPT !\[self\] = (.+)\]", r"\1 := \2"),
    (r"(\w+)'? ?:?= ?\[\1 EXCEPT !\[(\w+)\] = (.+)\]", r"\1[\2] := \3"),
    (r"(?:/\\ ?)?(\w+)' ?= ?(.+)", r"\1 := \2"),
    (r"(\w+) ?:?= ?\{(\w+): (.+) for \2 in \w+\}", r"\1 := \3"),
    # Messages and timers
    (r"send (\w+), ?(\w+)(?:, ?\(?(.*?)\)?)?", lambda m: f"send {m[2]}({_strip_argument_names(m[3] or '')}) to {m[1]}"),
    (r"(\w+)\.(?:send|tell)\((\w+\(.*\))\)", r"send \2 to \1"),
    (r"send\((\w+\(.*\)), ?(\w+)\)|send\((\w+), ?(\w+\(.*\))\)", lambda m: f"send {m[1] or m[4]} to {m[2] or m[3]}"),
    (r"broadcast\((\w+\(.*\))\)", r"broadcast \1"),
    (r"(?:announce|send|emit|broadcast) (\w+)(?:, ?(.+))?", lambda m: f"broadcast {m[1]}({m[2] or ''})"),
    (r"(send|broadcast) (\w+)\((.*)\)(.*)", lambda m: f"{m[1]} {m[2]}({_strip_argument_names(m[3])}){m[4]}"),
    (r"(?:start|restart|arm|rearm|reset)(?: timer)? ?\(?(\w+)\)?", r"reset \1"),
    (r"(?:cancel|clear|disarm|kill|stop)(?: timer)? ?\(?(\w+)\)?", r"stop \1"),
    (r"(reset|stop) (\w+)(?: ?\(| for )([A-Za-z_]\w*)\)?", r"\1 \2[\3]"),
    (r"(\w+(?:\[\w+\])?)\.(?:start|restart|reset)\(\)", r"reset \1"),
    (r"(\w+(?:\[\w+\])?)\.(?:stop|cancel)\(\)", r"stop \1"),
    # Control
    (r"(?:\} ?)?else if ?\((.+)\):", r"elif \1:"),
    (r"(?:\} ?)?else if (.+)", r"elif \1"),
    (r"\} ?else:?", "else:"),
    (r"assert (.+), ?\".*\"", r"assert \1"),
    (r"for (?:_|\w+), (\w+) := range (\w+):", r"for \1 in \2:"),
    (r"for (?:each|all)? ?\(?(?:\w+ )?(\w+) (?:in|of|:) (\w+)\)?:", r"for \1 in \2:"),
    (r"(if|elif|while) ?\((.+)\):", r"\1 \2:"),
    (r"(?:skip|noop)", "pass"),
    (r"goto (\w+)", r"VARIABLE := \1"),
    (r"(?:call|run|go|await) (\w+)(\(.*\))?", lambda m: f"{m[1]}{m[2] or '()'}"),
)
"""Rewrites for the lines inside a block."""
