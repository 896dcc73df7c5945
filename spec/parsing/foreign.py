"""Tables of syntax from other languages, with their equivalents in this one, for use in error hints."""

import re

from oneleader.spec.immutable import immutable

QUOTES = "\u201c\u201d\u201e\u201f\u2018\u2019\u201a\u00ab\u00bb"
NO_TEXTS = "there are no string values; write an enumeration value without quotes"
QUOTED = 'strings use straight double quotes, `"like this"`'

CHARACTERS = {
    "\u2264": "<=",
    "\u2265": ">=",
    "\u2260": "!=",
    "\u2227": "and",
    "\u2228": "or",
    "\u00ac": "not",
    "\u2208": "in",
    "\u2209": "not in",
    "\u21d2": "implies",
    "\u2192": "implies",
    "\u2200": "forall",
    "\u2203": "exists",
    "\u222a": "+",
    "\u2229": "&",
    "\u2216": "-",
    "\u00d7": "*",
    "\u2212": "-",
    "\u2013": "-",
    "\u2254": ":=",
    "\u21a6": ":=",
    "\u2190": ":=",
    "\u2026": "..",
    "\uff1a": ":",
    "\u2205": "{}",
}
"""Mathematical and typographic symbols, with their ASCII equivalents."""


@immutable
class Suggestion:
    """Advice for an unsupported symbol. `label` is the replacement in backquotes, or empty if there is no fixed one."""

    label: str
    help: str = ""


OPERATORS = {
    "&&": "and",
    "||": "or",
    "!": "not",
    "~": "not",
    "===": "==",
    "!==": "!=",
    "<>": "!=",
    "/=": "!=",
    "=>": "implies",
    "==>": "implies",
    "->": "implies",
    "<-": ":=",
    "=<": "<=",
    "/\\": "and",
    "\\/": "or",
}
"""Operators that have a direct replacement."""

BACKSLASHED = {
    "A": "forall",
    "E": "exists",
    "in": "in",
    "notin": "not in",
    "union": "+",
    "cup": "+",
    "intersect": "&",
    "cap": "&",
    "subseteq": "<=",
    "lnot": "not",
    "neg": "not",
    "land": "and",
    "lor": "or",
    "leq": "<=",
    "geq": ">=",
    "neq": "!=",
}
"""The backslash operators of TLA+."""

_CALLED = "use `procedure NAME():` for statements, or `define NAME(): EXPRESSION` for an expression"
_CHOSEN = "a loop visits every element of its set; filter the set with `{n in SET if CONDITION}`"
_PROCESS = "declare a process and its state with `process NAME:`"
_VARIABLE = "declare variables under `process NAME:`, as `NAME: TYPE = INITIAL`"
_STATE = "model control state as a variable: `role: follower | candidate | leader = follower`"
_SIZE = "set the cluster size with `check NAME: 3 nodes`, and other constants with `define NAME(): 3`"
_ENUMERATION = "declare an enumeration with `type NAME = VALUE | VALUE`"
_MESSAGE = "processes communicate by messages: `message NAME(FIELD: TYPE, ...)`"
_CLAIM = "use `safety NAME: CONDITION` for a condition that must hold in every state"
_LIVENESS = (
    "liveness properties are written `leads_to NAME: P ~> Q`, `recovers` or `stays`. "
    "(`fairness` is an assumption, not a property.)"
)
_ARMS = "there is no `{}`; use `if`, `elif` and `else`"
_INDENTED = "end the line with `:` and indent the body below it"
_NOT_NEEDED = "there are no imports; remove this line"
_ONE_STEP = "every handler is already atomic; remove this"
_REMAINDER = "there is no modulo operator; for the next process in a ring, use `successor(p)`"
_DIVISION = "there is no division; for a majority, use `quorum(s)`"
_CHOICE = "a conditional expression is written `if CONDITION then VALUE else VALUE`"
_EITHER = "for exclusive or, compare the two conditions with `!=`"
_TRACE = "specs cannot print; a counterexample shows what every step changed and sent"
_TIMER = "start or restart a timer with `reset TIMER`"
_DRAWN = "for a nondeterministic value, use `input NAME(PARAMETER: TYPE):`; the checker tries every value"
_FIRST = "put initial values in the variable declarations, and startup code in `on start:`"
_FRAME = "a spec has no module delimiters; it starts with `protocol NAME` and ends with the file"
_COMMENT = "comments start with `#` and run to the end of the line"
_IN_FULL = "there is no compound assignment"
SIGNS = {sign: Suggestion(f"`{here}`") for sign, here in OPERATORS.items()} | {
    "=>": Suggestion("`implies`", "greater than or equal is written `>=`"),
    "+=": Suggestion("`:=`", _IN_FULL),
    "-=": Suggestion("`:=`", _IN_FULL),
    "*=": Suggestion("`:=`", _IN_FULL),
    "++": Suggestion("`:=`", _IN_FULL),
    "[](": Suggestion("", "properties do not use the temporal operator `[]`"),
    "<>(": Suggestion("", "properties do not use the temporal operator `<>`"),
    "[]": Suggestion("", "an empty list or set is written `{}`"),
    "---": Suggestion("", _FRAME),
    "...": Suggestion("", "use `pass` for an empty block"),
    "::": Suggestion("", "use `if CONDITION:` and `elif CONDITION:` for branches, and `for NAME in SET:` for loops"),
    "--": Suggestion("", "comments start with `#`, and a decrement is written `term := term - 1`"),
    "**": Suggestion("", "there is no exponentiation, only `+`, `-` and `*`"),
    "//": Suggestion("", _COMMENT),
    "/*": Suggestion("", _COMMENT),
    "(*": Suggestion("", _COMMENT),
    "\\*": Suggestion("", _COMMENT),
    "/": Suggestion("", _DIVISION),
    "%": Suggestion("", _REMAINDER),
    "?": Suggestion("", _CHOICE),
    ";": Suggestion("", "put each statement on its own line"),
    "\\": Suggestion(
        "",
        "a line continues automatically after an operator or a comma, inside brackets, and before `and`, "
        "`or` or `implies`",
    ),
    "'": Suggestion("", QUOTED),
    "`": Suggestion("", QUOTED),
    "^": Suggestion("", _EITHER),
}
"""Symbols from other languages. A one-character symbol matches only as a whole token."""

PRIME = Suggestion("`next(...)`", "in a `step` property, the value after the step is written `next(x)`")
PRIME_OF_AN_ASSIGNMENT = Suggestion("`:=`", "set a variable's next value with an assignment")
"""Advice for TLA+'s primed variables, `x'`."""

QUOTED_VALUE = Suggestion("", NO_TEXTS)
"""Advice for a Python-style string such as `'leader'`."""

SENDING = Suggestion(
    "", "use `broadcast MESSAGE(...)` to send to all others, or `send MESSAGE(...) to PROCESS` to send to one"
)
"""Advice for Promela's send, `c!message(...)`."""

FRAME = Suggestion("", _FRAME)
"""Advice for TLA+'s module terminator, `====`."""

DIFFERENCE = Suggestion("`-`")
"""Advice for a backslash used as set difference."""

TEMPORAL = {
    "[](": Suggestion("", _CLAIM),
    "<>(": Suggestion("", "use `leads_to NAME: CONDITION ~> CONDITION` for something that must eventually happen"),
}
"""Advice for the temporal operators "always" and "eventually" before an expression."""

WORDS = {
    # Declarations
    **dict.fromkeys(("import", "include", "EXTENDS", "INSTANCE", "LOCAL"), _NOT_NEEDED),
    **dict.fromkeys(("module", "package", "MODULE"), "a spec begins with `protocol NAME`"),
    **dict.fromkeys(("struct", "class", "machine", "proctype", "active", "actor"), _PROCESS),
    **dict.fromkeys(("VARIABLE", "VARIABLES"), _VARIABLE),
    **dict.fromkeys(("CONSTANT", "CONSTANTS", "ASSUME"), _SIZE),
    **dict.fromkeys(("enum", "mtype", "typedef"), _ENUMERATION),
    **dict.fromkeys(("event", "record"), _MESSAGE),
    **dict.fromkeys(("def", "fn", "fun", "func", "function", "inline"), _CALLED),
    **dict.fromkeys(("ltl", "THEOREM", "INVARIANT", "INVARIANTS", "PROPERTY", "never"), _CLAIM),
    "chan": "channels are implicit; use `send MESSAGE(ARGUMENT, ...) to PROCESS`",
    "node": "declare a process type with `process node:`",
    **dict.fromkeys(("init", "Init"), _FIRST),
    "property": "declare a property with `safety`, `step`, `reachable`, `recovers`, `stays` or `leads_to`",
    "when": "a handler begins with `on`; for a step without an event, use `action NAME if CONDITION:`",
    **dict.fromkeys(("after", "every"), "declare a timer and handle it with `on timeout TIMER:`"),
    "upon": "a handler begins with `on`",
    "receive": "a handler is written `on MESSAGE(NAME, ...) from SENDER:`",
    # Statements
    "var": "declare variables in their process, or use `let NAME = EXPRESSION` for a local value",
    "const": "use `let NAME = EXPRESSION` inside a handler, or `define NAME(): EXPRESSION` at the top level",
    "set": "an assignment is written `VARIABLE := EXPRESSION`",
    "return": "there is no `return`; use `if` and `else` to skip statements",
    **dict.fromkeys(("break", "continue"), _CHOSEN),
    **{word: _ARMS.format(word) for word in ("switch", "match", "case")},
    **dict.fromkeys(("atomic", "d_step"), _ONE_STEP),
    **dict.fromkeys(("goto", "state"), _STATE),
    **dict.fromkeys(("start", "restart", "arm"), _TIMER),
    "cancel": "cancel a timer with `stop TIMER`",
    **dict.fromkeys(("global", "nonlocal"), "a handler can always use the variables of its process; remove this"),
    "raise": "to share code between handlers, declare `procedure NAME():` and call it with `NAME()`",
    "skip": "use `pass` for an empty block",
    "print": _TRACE,
    "assume": "use `assert` to check a condition, or add `if CONDITION` to the handler as a guard",
    "UNCHANGED": "variables that are not assigned keep their values; remove this",
    "end": "blocks are delimited by indentation",
    # Within a line
    "then": "end an `if` line with `:` and indent the body below it",
    **dict.fromkeys(("do", "begin"), _INDENTED),
    "CHOOSE": _DRAWN,
    "IF": _CHOICE,
    "is": "a comparison is written `==` or `!=`",
    "xor": _EITHER,
    "mod": _REMAINDER,
    "div": _DIVISION,
    "union": "the union of two sets is written `+`",
    "subset": "use `<=` to test for a subset",
    "unless": "write `if not CONDITION`",
}
"""Keywords of other languages. They are valid names here, so this table is consulted only after a parse failure."""

TOP = {"start": _FIRST, **dict.fromkeys(("liveness", "live", "eventually", "temporal"), _LIVENESS)}
"""Advice that takes precedence over `WORDS` at the start of a declaration."""

INFIX = frozenset(("CHOOSE", "IF", "is", "then", "do", "begin", "xor", "mod", "div", "union", "subset", "unless"))
"""The entries of `WORDS` that occur in the middle of a line."""

NAMES = {
    **dict.fromkeys(("None", "nil", "Nil", "null", "NULL", "undefined"), "none"),
    **dict.fromkeys(("True", "TRUE"), "true"),
    **dict.fromkeys(("False", "FALSE"), "false"),
    **dict.fromkeys(("this", "me", "myself", "my_id", "_pid"), "self"),
    **dict.fromkeys(("len", "Cardinality", "card", "sizeof", "count"), "size"),
    **dict.fromkeys(("majority", "is_majority", "is_quorum", "Quorum"), "quorum"),
}
"""Literals and functions that have a different name in this language."""

TYPES = {
    **dict.fromkeys(("Nat", "Int", "integer", "number", "short", "long", "int32", "int64"), "nat"),
    **dict.fromkeys(("uint", "uint8", "uint16", "uint32", "uint64", "unsigned"), "nat"),
    **dict.fromkeys(("boolean", "Boolean", "BOOLEAN", "Bool"), "bool"),
    "byte": "int 0..255",
    "bit": "int 0..1",
}

_OTHERS = "the name of a process type, such as `node`, is the set of all its processes"
_SENDER = "name the sender after `from` in the handler's first line"
_TIME = "handlers cannot read a clock or sleep; use `reset TIMER` and continue in `on timeout TIMER:`"
MISSING = {
    **dict.fromkeys(("range", "enumerate"), "use `for n in node:` to loop over all processes"),
    "set": "sets are written `{}` or `{a, b}`",
    **dict.fromkeys(("print", "printf", "println", "log", "fmt"), _TRACE),
    **dict.fromkeys(("sender", "source", "src", "msg"), _SENDER),
    **dict.fromkeys(("peers", "others", "servers", "members", "cluster", "Server", "Node"), _OTHERS),
    **dict.fromkeys(("N", "num_nodes", "n_nodes", "NUM_NODES", "cluster_size"), "the number of nodes is `size(node)`"),
    **dict.fromkeys(("now", "time", "clock", "sleep", "wait", "after"), _TIME),
    **dict.fromkeys(("random", "choose"), _DRAWN),
    "all": "use `broadcast MESSAGE(...)` to send to all others, or `forall NAME in SET: CONDITION` as a quantifier",
    "any": "write `exists NAME in SET: CONDITION`",
}
"""Names that have no direct equivalent, with advice on what to use instead."""


def suggest_native_name(name: str, what: str) -> tuple[str, str | None]:
    """Return a hint for an undeclared name that is common in other languages, and its equivalent if it has one."""
    if what not in ("type", "variable", "variable, value or name", "definition", "procedure"):
        return "", None
    equivalent = TYPES.get(name) if what == "type" else NAMES.get(name)
    if not equivalent:
        return MISSING.get(name, ""), None
    is_template = any(word.isupper() for word in re.findall(r"\w+", equivalent)) or "..." in equivalent
    return f"write `{equivalent}`", None if is_template else equivalent
