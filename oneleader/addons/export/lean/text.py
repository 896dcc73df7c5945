"""Build Lean formulas with correct precedence, and Lean comments."""

import re
from dataclasses import dataclass, replace
from typing import NamedTuple

BINDER, IFF, IMPLIES, OR, AND, NOT, COMPARED, SUM, PRODUCT, APPLIED, ATOM = range(11)
"""Precedence levels, lowest first. An operand is parenthesized if its level is below that of its context."""

KEYWORDS = frozenset(
    (
        "abbrev abstract admit all and any as assert at attribute axiom break by calc catch class coinductive "
        "constant continue dbg_trace declaration decreasing_by default deriving do elab else end example exists "
        "export extends false finally for forall from fun generalizing have hiding id if import in include inductive "
        "infix infixl infixr init instance instructions int let local macro match meta mut mutual namespace nat nofun "
        "nomatch noncomputable none nonrec not notation omit opaque open option or panic partial postfix precedence "
        "prefix prelude private prop protected public quorum_of rec register_builtin renaming reserve return run_cmd "
        "scoped section set_option show some sorry sort structure suffices syntax termination_by then theorem this "
        "true try type unif_hint universe universes unless unreachable unsafe using variable variables where while "
        "with "
    ).split()
)
"""Lean's reserved words, and other names that the generated code uses."""


OF_EVERY_TYPE = frozenset(("rec", "recOn", "casesOn", "noConfusion", "noConfusionType", "ctorIdx", "toCtorIdx"))
"""The names that Lean defines automatically for every enumeration."""


def value_name(value: str) -> str:
    """Return the Lean name of an enumeration value. A reserved word gets a prime, which no spec name contains."""
    return f"{value}'" if value in KEYWORDS | OF_EVERY_TYPE else value


@dataclass(frozen=True, slots=True)
class Text:
    """The source of an expression and its precedence level."""

    text: str
    level: int = ATOM

    def parenthesize_below(self, level: int) -> str:
        """Return the source, parenthesized if its precedence is lower than `level`."""
        return self.text if self.level >= level else f"({self.text})"


TRUE, FALSE = Text("True"), Text("False")


class Bound(NamedTuple):
    """A bound variable and its type."""

    name: str
    type: str


def application(function: str, *arguments: Text) -> Text:
    if not arguments:
        return Text(function)
    return Text(" ".join((function, *(argument.parenthesize_below(ATOM) for argument in arguments))), APPLIED)


def binary(left: Text, sign: str, right: Text, level: int) -> Text:
    """Apply a right-associative operator. A right operand of the same precedence is not parenthesized."""
    return Text(f"{left.parenthesize_below(level + 1)} {sign} {right.parenthesize_below(level)}", level)


def apply_left_associative(left: Text, sign: str, right: Text, level: int) -> Text:
    """Apply a left-associative operator."""
    return Text(f"{left.parenthesize_below(level)} {sign} {right.parenthesize_below(level + 1)}", level)


def apply_comparison(left: Text, sign: str, right: Text) -> Text:
    return Text(f"{left.parenthesize_below(SUM)} {sign} {right.parenthesize_below(SUM)}", COMPARED)


def conjunction(*parts: Text) -> Text:
    return _join(parts, "∧", AND, TRUE, FALSE)


def disjunction(*parts: Text) -> Text:
    return _join(parts, "\N{LOGICAL OR}", OR, FALSE, TRUE)


def _join(parts: tuple[Text, ...], sign: str, level: int, neutral: Text, absorbing: Text) -> Text:
    operands = [part for part in parts if part != neutral]
    if absorbing in operands:
        return absorbing
    if not operands:
        return neutral
    joined = operands[-1]
    for part in reversed(operands[:-1]):
        joined = binary(part, sign, joined, level)
    return joined


def negation(operand: Text) -> Text:
    if operand in (TRUE, FALSE):
        return FALSE if operand == TRUE else TRUE
    return Text(f"¬{operand.parenthesize_below(APPLIED)}", NOT)


def implication(left: Text, right: Text) -> Text:
    return right if left == TRUE else binary(left, "→", right, IMPLIES)


def quantify(sign: str, names: tuple[Bound, ...], body: Text) -> Text:
    """Build a quantifier such as `∀ a b : node, ...`, grouping adjacent variables of the same type."""
    if not names:
        return body
    groups: list[tuple[list[str], str]] = []
    for name, type_ in names:
        if groups and groups[-1][1] == type_:
            groups[-1][0].append(name)
        else:
            groups.append(([name], type_))
    if len(groups) == 1:
        binders = f"{' '.join(groups[0][0])} : {groups[0][1]}"
    else:
        binders = " ".join(f"({' '.join(some)} : {type_})" for some, type_ in groups)
    return Text(f"{sign} {binders}, {body.text}", BINDER)


def choice(condition: Text, yes: Text, no: Text) -> Text:
    return Text(f"if {condition.text} then {yes.text} else {no.text}", BINDER)


def function(parameters: tuple[str, ...], body: Text) -> Text:
    return Text(f"fun {' '.join(parameters)} => {body.text}", BINDER)


def set_of(kind: str, members: Text) -> Text:
    """Annotate a set's element type if Lean cannot infer it, as in `fun n => True`."""
    _, name, inside = members.text.split(" ", 2) if members.text.startswith("fun ") else ("", "", "")
    if not name or re.search(rf"\b{re.escape(name)}\b", inside):
        return members
    return replace(members, text=f"fun ({name} : {kind}) {inside}")


def comment(*lines: str) -> list[str]:
    """Return comment lines. Unprintable characters are replaced, so that no text can escape the comment."""
    return [f"-- {''.join(c if c.isprintable() else ' ' for c in line)}".rstrip() for line in lines]
