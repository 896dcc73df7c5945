"""Read the subset of SMT-LIB that the encoder prints."""

import re
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, NamedTuple

type Environment = dict[str, Any]
"""The value of each symbol and variable, by name."""
type Variables = tuple[tuple[str, str], ...]
"""Names with their sorts."""

COMMENT = re.compile(r"^;.*", re.MULTILINE)
COMMAND_START = re.compile(r"\n(?=\((?:assert|declare-|define-|check-sat|push|pop|set-))")


class Formula:
    """An application, a name, or a quantifier over `variables` whose only operand is its body.

    Attributes:
        names: The free names that have no arguments.
        is_shared: Whether its value should be remembered, because it may have exponentially many occurrences.
        compiled: The function that evaluates it, once that has been needed.
    """

    __slots__ = ("compiled", "is_shared", "names", "operands", "operator", "variables")

    def __init__(
        self, operator: str, operands: tuple[Formula, ...] = (), variables: Variables = (), *, is_shared: bool = False
    ) -> None:
        self.operator, self.operands, self.variables, self.is_shared = operator, operands, variables, is_shared
        names = frozenset[str]().union(*[part.names for part in operands]) if operands else frozenset((operator,))
        self.names: frozenset[str] = names.difference(dict(variables)) if variables else names
        self.compiled: Callable[[Environment], Any] | None = None


class Definition(NamedTuple):
    parameters: Variables
    body: Formula


class Script(NamedTuple):
    """The declared constants, the definitions and the assertions of some commands."""

    constants: Variables
    definitions: Mapping[str, Definition]
    assertions: tuple[Formula, ...]


make_formula = lru_cache(maxsize=50_000)(Formula)
"""Return the same object for equal formulas, so that each is compiled once for all steps and sizes."""


@lru_cache(maxsize=1_000)
def read_script(text: str) -> Script:
    """Read commands, each of which starts a line."""
    parts = [_read_command(command.strip()) for command in COMMAND_START.split(COMMENT.sub("", text))]
    return Script(
        tuple(constant for part in parts for constant in part.constants),
        {name: definition for part in parts for name, definition in part.definitions.items()},
        tuple(assertion for part in parts for assertion in part.assertions),
    )


@lru_cache(maxsize=4_000)
def _read_command(text: str) -> Script:
    match _parse(text):
        case [["declare-const", name, sort]]:
            return Script(((name, sort),), {}, ())
        case [["define-fun", name, parameters, _, body]]:
            return Script((), {name: Definition(tuple(map(tuple, parameters)), _convert(body, {}))}, ())
        case [["assert", body]]:
            return Script((), {}, (_convert(body, {}),))
        case [] | [["declare-fun" | "declare-sort" | "declare-datatypes" | "check-sat" | "pop" | "set-logic", *_]]:
            return Script((), {}, ())
        case _:
            raise ValueError(f"unexpected SMT-LIB command: {text[:80]}")


def _parse(text: str) -> list[Any]:
    current: list[Any] = []
    enclosing = []
    for token in text.replace("(", " ( ").replace(")", " ) ").split():
        if token == "(":
            enclosing.append(current)
            current = []
        elif token == ")":
            enclosing[-1].append(current)
            current = enclosing.pop()
        else:
            current.append(token)
    return current


def _convert(text: Any, abbreviations: dict[str, Formula]) -> Formula:
    while text[0] == "let":  # The printer nests these, and gives each a name of its own.
        for name, value in text[1]:
            part = _convert(value, abbreviations)
            abbreviations[name] = Formula(part.operator, part.operands, part.variables, is_shared=True)
        text = text[2]
    if isinstance(text, str):
        return abbreviations.get(text) or make_formula(text)
    operator = text[0]
    if operator == "!":
        return _convert(text[1], abbreviations)
    if operator in ("forall", "exists"):
        return make_formula(operator, (_convert(text[2], abbreviations),), tuple(map(tuple, text[1])))
    return make_formula(operator, tuple([_convert(part, abbreviations) for part in text[1:]]))
