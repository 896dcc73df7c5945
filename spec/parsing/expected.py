"""Describe the terminals that the parser expected, for syntax error messages."""

from collections.abc import Collection

from oneleader.spec.parsing.tokens import STATEMENT_WORDS

SIGNS = {
    "COLON": ":",
    "COMMA": ",",
    "LPAR": "(",
    "RPAR": ")",
    "LBRACE": "{",
    "RBRACE": "}",
    "LSQB": "[",
    "RSQB": "]",
    "EQUAL": "=",
    "ASSIGN": ":=",
    "VBAR": "|",
    "DOT": ".",
    "DOTS": "..",
    "QMARK": "?",
    "LEADS": "~>",
    "AMONG": "in",
    "PLUS": "+",
    "MINUS": "-",
    "AMPERSAND": "&",
    "TIMES": "*",
    "AT_MOST": "<=",
}
"""The spelling of each punctuation terminal. The terminal of a keyword is the keyword in upper case."""

NAMES = {
    "NAME": "a name",
    "NUMBER": "a number",
    "STRING": "a quoted string",
    "COMPARISON": "a comparison",
    "_NL": "the end of the line",
    "_INDENT": "an indented block",
    "_DEDENT": "the end of the block",
    "$END": "the end of the file",
}
OPERATORS = {"AND", "OR", "IMPLIES", "COMPARISON", "PLUS", "MINUS", "AMPERSAND", "TIMES", "IN", "NOT", "DOT", "LSQB"}
OPERANDS = {
    *("NAME", "NUMBER", "LPAR", "LBRACE", "TRUE", "FALSE", "NONE", "SELF", "QUANTIFIER", "NOT", "MINUS", "IF"),
}
TYPES = {"NAME", "INT", "SET", "MAP"}
STATEMENTS = {word.upper() for word in STATEMENT_WORDS}

ITEM_FORMS = {
    "protocol": "protocol NAME",
    "type": "type NAME = VALUE | VALUE",
    "process": "process NAME:",
    "message": "message NAME(FIELD: TYPE, ...)",
    "on start": "on start:",
    "on timeout": "on timeout TIMER if CONDITION:",
    "on": "on MESSAGE(NAME, ...) from SENDER if CONDITION:",
    "action": "action NAME if CONDITION:",
    "input": "input NAME(PARAMETER: TYPE, ...) if CONDITION:",
    "procedure": "procedure NAME(PARAMETER: TYPE, ...):",
    "define": "define NAME(PARAMETER: TYPE, ...): EXPRESSION",
    "leader": "leader if CONDITION with token NUMBER",
    "safety": "safety NAME: CONDITION",
    "invariant": "invariant NAME: CONDITION",
    "step": "step NAME: CONDITION",
    "reachable": "reachable NAME: CONDITION",
    "recovers": "recovers NAME [with a quorum] [within DURATION]: CONDITION",
    "stays": "stays NAME [with a quorum within DURATION] [without FAULT]: CONDITION",
    "leads_to": "leads_to NAME: CONDITION ~> CONDITION",
    "network": "network: loss, duplication, reordering",
    "faults": "faults: restart, crash up to 2",
    "fairness": "fairness: eventually calm, weak delivery, weak timeout",
    "check": "check NAME: 3 nodes, term <= 3",
    "timed": "timed: tick 1 s, drift 1 in 10",
    "assume": "assume NAME: CONDITION",
    "refines": "refines SPEC, VARIABLE = EXPRESSION",
    "writes": "writes at PROCESS_TYPE with token VARIABLE",
}
STATEMENT_FORMS = {
    "if": "if CONDITION:",
    "elif": "elif CONDITION:",
    "else": "else:",
    "for": "for NAME in SET:",
    "send": "send MESSAGE(ARGUMENT, ...) to PROCESS",
    "broadcast": "broadcast MESSAGE(ARGUMENT, ...)",
    "reset": "reset TIMER [since TIMER]",
    "stop": "stop TIMER",
    "let": "let NAME = EXPRESSION",
    "assert": "assert CONDITION",
    "pass": "pass",
    "unreachable": "unreachable",
    "wait": "wait",
    "choose": "choose NAME in SET",
}
ITEM = "a declaration such as `process`, `message`, `on`, `safety` or `check`"
VARIABLE_FORM = "NAME: TYPE = INITIAL"
OVERLAP_FORM = "leader if CONDITION with token NUMBER, may overlap"
CONSTANT_FORM = "given NAME: TYPE"
TIMER_FORM = "timer NAME: 300 ms .. 500 ms"
ROW_FORM = "3, 4, 5 nodes, term <= 3"


def spelling(terminal: str) -> str:
    """Return the spelling of a terminal, or an empty string if it has no fixed spelling."""
    if terminal in NAMES or terminal in ("PROPERTY", "QUANTIFIER", "CONTINUATION"):
        return ""
    return SIGNS.get(terminal, terminal.lower())


def describe_terminals(accepted: Collection[str]) -> str:
    """Summarize a set of terminals as a phrase, such as "an operator, `)` or the end of the line"."""
    names = set(accepted) - {"CONTINUATION"}
    if names >= {"PROTOCOL", "PROCESS"}:
        return ITEM
    phrases: list[str] = []
    if "SEND" in names:
        names -= STATEMENTS | {"NAME"}
        phrases.append("a statement")
    if names >= OPERANDS - {"NOT", "MINUS", "IF"}:
        names -= OPERANDS
        phrases.append("an expression")
    if names >= TYPES:
        names -= TYPES
        phrases.append("a type")
    if names >= {"AND", "OR", "IMPLIES"}:
        # The `(` of a call is grouped with the operators, since a missing operator is the likelier mistake.
        names -= OPERATORS | {"LPAR"}
        phrases.append("an operator")
    if "QUANTIFIER" in names:
        names -= {"QUANTIFIER"}
        phrases += ["`exists`", "`forall`"]
    if "PROPERTY" in names:
        names -= {"PROPERTY"}
        phrases.append("a property")
    phrases += [f"`{sign}`" for sign in sorted(spelling(name) for name in names if spelling(name))]
    phrases += [NAMES[name] for name in NAMES if name in names]
    return ", ".join(phrases[:-1]) + " or " + phrases[-1] if len(phrases) > 1 else "".join(phrases)
