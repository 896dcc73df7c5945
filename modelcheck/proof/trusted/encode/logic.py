"""Build and transform the first-order terms of proof obligations.

Terms are hash-consed: structurally equal terms are the same object, so comparison is cheap and formulas share their
subterms. The constructors (`conjunction`, `equal`, ...) fold constants.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Final

from msgspec import Struct

BOOL: Final = "Bool"
NUMBER: Final = "number"
"""The sort of the spec's numbers. The printer decides whether they are integers or elements of a total order."""
POSITION: Final = "position"
"""The sort of a message's position in a queue. It is never compared with the spec's numbers."""
INTEGER: Final = "integer"
"""The sort of numbers that may be negative, such as a timer's clock. It is an integer even when `NUMBER` is only a
total order, and in that encoding it is never the argument of a symbol or quantified.
"""
NUMERIC: Final = (NUMBER, POSITION, INTEGER)
QUANTIFIERS: Final = ("forall", "exists")


class Term(Struct, frozen=True, eq=False, gc=False):
    """An interned term. A proof creates many of them, and they form no cycles, so the garbage collector ignores them.

    `operator` is one of the following:
    - a logical or arithmetic operator;
    - `apply`: an application of the symbol `name`;
    - `constant`: the value `name` of a finite sort;
    - `number`: the literal `value`;
    - `variable`: a bound variable;
    - a quantifier, whose arguments are its variables followed by its body.
    """

    operator: str
    arguments: tuple[Term, ...]
    sort: str
    name: str = ""
    value: int = 0

    def __repr__(self) -> str:
        inside = " ".join([self.name or self.operator, *map(repr, self.arguments)])
        return f"({inside})" if self.arguments else self.name or str(self.value)


_interned: dict[tuple[object, ...], Term] = {}


def _intern(operator: str, arguments: tuple[Term, ...], sort: str, name: str = "", value: int = 0) -> Term:
    key = (operator, arguments, sort, name, value)
    result = _interned.get(key)
    if result is None:
        # Another thread may have added the term since the lookup, and `equal` treats two copies as different values.
        result = _interned.setdefault(key, Term(operator, arguments, sort, name, value))
    return result


TRUE: Final = _intern("true", (), BOOL)
FALSE: Final = _intern("false", (), BOOL)


# Constructors --------------------------------------------------------------------------------------------------------


def truth(value: bool) -> Term:
    return TRUE if value else FALSE


def number(value: int, sort: str = NUMBER) -> Term:
    return _intern("number", (), sort, "", value)


def constant(name: str, sort: str) -> Term:
    """Return a value of a finite sort. Constants with different names are distinct."""
    return _intern("constant", (), sort, name)


def variable(name: str, sort: str) -> Term:
    """Return a variable for a quantifier to bind."""
    return _intern("variable", (), sort, name)


def apply(symbol: str, sort: str, *arguments: Term) -> Term:
    """Apply an uninterpreted symbol. Without arguments, the result is a constant of unknown value."""
    return _intern("apply", arguments, sort, symbol)


def negation(operand: Term) -> Term:
    if operand is TRUE or operand is FALSE:
        return truth(operand is FALSE)
    return operand.arguments[0] if operand.operator == "not" else _intern("not", (operand,), BOOL)


def conjunction(parts: Iterable[Term]) -> Term:
    return _join("and", parts, TRUE, FALSE)


def disjunction(parts: Iterable[Term]) -> Term:
    return _join("or", parts, FALSE, TRUE)


def _join(operator: str, parts: Iterable[Term], unit: Term, zero: Term) -> Term:
    operands: dict[Term, None] = {}
    for part in parts:
        for operand in part.arguments if part.operator == operator else (part,):
            if operand is zero:
                return zero
            if operand is not unit:
                operands[operand] = None
    for operand in operands:
        if operand.operator == "not" and operand.arguments[0] in operands:
            return zero
    if not operands:
        return unit
    return next(iter(operands)) if len(operands) == 1 else _intern(operator, tuple(operands), BOOL)


def implication(condition: Term, consequence: Term) -> Term:
    if condition is TRUE or consequence is TRUE:
        return consequence
    if condition is FALSE:
        return TRUE
    if consequence.operator == "=>":
        return implication(conjunction((condition, consequence.arguments[0])), consequence.arguments[1])
    return negation(condition) if consequence is FALSE else _intern("=>", (condition, consequence), BOOL)


def equal(left: Term, right: Term) -> Term:
    if left is right:
        return TRUE
    if left.sort == BOOL:
        for side, other in ((left, right), (right, left)):
            if side is TRUE or side is FALSE:
                return other if side is TRUE else negation(other)
    if left.operator == right.operator == "number":
        return truth(left.value == right.value)  # Equal literals of two numeric sorts are different terms.
    if left.operator == right.operator == "constant":
        return FALSE
    return _intern("=", (left, right), BOOL)


def choice(condition: Term, yes: Term, no: Term) -> Term:
    if condition is TRUE or yes is no:
        return yes
    if condition is FALSE:
        return no
    if yes.sort == BOOL:
        if yes is TRUE or no is FALSE:
            return disjunction((condition, no)) if yes is TRUE else conjunction((condition, yes))
        if yes is FALSE or no is TRUE:
            inverse = negation(condition)
            return conjunction((inverse, no)) if yes is FALSE else disjunction((inverse, yes))
    return _intern("ite", (condition, yes, no), yes.sort)


def at_most(left: Term, right: Term) -> Term:
    if left.operator == right.operator == "number":
        return truth(left.value <= right.value)
    return TRUE if left is right else _intern("<=", (left, right), BOOL)


def less(left: Term, right: Term) -> Term:
    return negation(at_most(right, left))


def arithmetic(sign: str, left: Term, right: Term) -> Term:
    """Apply `+`, `-` or `*`, folding constants."""
    if left.operator == right.operator == "number":
        results = {"+": left.value + right.value, "-": left.value - right.value, "*": left.value * right.value}
        return number(results[sign], left.sort)
    if sign == "+" and left.operator == "number":
        left, right = right, left
    if sign in "+-" and right.operator == "number" and right.value == 0:
        return left
    if sign == "+" and right.operator == "number" and left.operator == "+" and left.arguments[1].operator == "number":
        return arithmetic("+", left.arguments[0], number(left.arguments[1].value + right.value, left.sort))
    return _intern(sign, (left, right), left.sort)


def remainder(term: Term, by: int) -> Term:
    """Return `term` modulo the positive constant `by`."""
    return (
        number(term.value % by, term.sort)
        if term.operator == "number"
        else _intern("mod", (term, number(by)), term.sort)
    )


def make_comprehension(sort: str, process: Term, inside: Term) -> Term:
    """Return the set, or the optional process, whose members are the values of `process` that satisfy `inside`.

    This term never appears in a formula. `values.encode_column_equality` turns an equation with it into one about
    membership.
    """
    return _intern("described", (process, inside), sort)


def for_all(variables: Iterable[Term], body: Term) -> Term:
    return _quantify("forall", tuple(variables), body)


def exists(variables: Iterable[Term], body: Term) -> Term:
    return _quantify("exists", tuple(variables), body)


def _quantify(quantifier: str, variables: tuple[Term, ...], body: Term) -> Term:
    if not variables or body is TRUE or body is FALSE:
        return body
    variables, body = _pull_quantifier(quantifier, variables, body)
    body = _apply_one_point_rule(quantifier, variables, body)
    used = collect_variables(body)
    variables = tuple(bound for bound in variables if bound in used)
    if not variables:
        return body
    if body.operator == quantifier:
        variables, body = (*variables, *body.arguments[:-1]), body.arguments[-1]
    return _intern(quantifier, (*variables, body), BOOL)


def _pull_quantifier(quantifier: str, variables: tuple[Term, ...], body: Term) -> tuple[tuple[Term, ...], Term]:
    """Rewrite `forall x: P implies forall y: Q` as `forall x, y: P implies Q`."""
    if quantifier == "forall" and body.operator == "=>" and body.arguments[1].operator == "forall":
        condition, consequence = body.arguments
        *inner, rest = consequence.arguments
        if not set(inner) & {*variables, *collect_variables(condition)}:
            return (*variables, *inner), implication(condition, rest)
    return variables, body


def _apply_one_point_rule(quantifier: str, variables: tuple[Term, ...], body: Term) -> Term:
    """Eliminate the variables that an equation determines: `exists x: x = y and P(x)` becomes `P(y)`."""
    while True:
        if quantifier == "exists":
            parts = body.arguments if body.operator == "and" else (body,)
        elif body.operator == "=>":
            parts = body.arguments[0].arguments if body.arguments[0].operator == "and" else (body.arguments[0],)
        else:
            return body
        for part in parts:
            if part.operator != "=":
                continue
            for target, value in (part.arguments, part.arguments[::-1]):
                if target in variables and target not in collect_variables(value):
                    body = substitute(body, {target: value})
                    break
            else:
                continue
            break
        else:
            return body


# Traversals ----------------------------------------------------------------------------------------------------------


def rebuild(term: Term, arguments: tuple[Term, ...]) -> Term:
    """Return `term` with new arguments, simplified again."""
    if arguments == term.arguments:
        return term
    match term.operator:
        case "not":
            return negation(arguments[0])
        case "and":
            return conjunction(arguments)
        case "or":
            return disjunction(arguments)
        case "=>":
            return implication(*arguments)
        case "=":
            return equal(*arguments)
        case "ite":
            return choice(*arguments)
        case "<=":
            return at_most(*arguments)
        case "+" | "-" | "*":
            return arithmetic(term.operator, *arguments)
        case "mod":
            return remainder(arguments[0], arguments[1].value)
        case "forall" | "exists":
            return _quantify(term.operator, arguments[:-1], arguments[-1])
        case _:
            return _intern(term.operator, arguments, term.sort, term.name, term.value)


def substitute(term: Term, values: Mapping[Term, Term]) -> Term:
    """Replace variables or other subterms. Bound variables have unique names, so capture cannot occur."""
    results: dict[Term, Term] = dict(values)
    # Most subterms contain none of the variables, and can be skipped.
    replaced_variables = frozenset(values) if all(key.operator == "variable" for key in values) else None

    def visit(part: Term) -> Term:
        result = results.get(part)
        if result is None:
            if not part.arguments or (
                replaced_variables is not None and replaced_variables.isdisjoint(collect_variables(part))
            ):
                return part
            result = results[part] = rebuild(part, tuple(map(visit, part.arguments)))
        return result

    return visit(term)


_variables_cache: dict[Term, frozenset[Term]] = {}


def collect_variables(term: Term) -> frozenset[Term]:
    """Return the variables that occur in `term`, including bound ones."""
    result = _variables_cache.get(term)
    if result is None:
        if term.operator == "variable":
            result = frozenset({term})
        else:
            inside = {variables for variables in map(collect_variables, term.arguments) if variables}
            result = next(iter(inside)) if len(inside) == 1 else frozenset().union(*inside)
        _variables_cache[term] = result
    return result


def subterms(term: Term, seen: set[Term] | None = None) -> Iterator[Term]:
    """Yield each subterm once, starting with `term` itself."""
    seen = set() if seen is None else seen
    waiting = [term]
    while waiting:
        part = waiting.pop()
        if part not in seen:
            seen.add(part)
            yield part
            waiting.extend(part.arguments)


def map_bottom_up(term: Term, combine: Callable[[Term, tuple[Term, ...]], Term], results: dict[Term, Term]) -> Term:
    """Replace each subterm with `combine(subterm, new_arguments)`. `results` holds the results of earlier calls."""

    def visit(part: Term) -> Term:
        result = results.get(part)
        if result is None:
            result = results[part] = combine(part, tuple(map(visit, part.arguments)))
        return result

    return visit(term)


def replace_quantifiers(term: Term, eliminate: Callable[[Term], Term], results: dict[Term, Term]) -> Term:
    """Replace each outermost quantifier with `eliminate(quantifier)`. `results` holds the results of earlier calls."""

    def visit(part: Term) -> Term:
        result = results.get(part)
        if result is None:
            is_quantifier = part.operator in QUANTIFIERS
            result = results[part] = (
                eliminate(part) if is_quantifier else rebuild(part, tuple(map(visit, part.arguments)))
            )
        return result

    return visit(term)


@cache
def has_quantifier(term: Term) -> bool:
    return term.operator in QUANTIFIERS or any(map(has_quantifier, term.arguments))


def join_instances(quantifier: str, instances: Iterable[Term]) -> Term:
    """Return the conjunction of the instances of a `forall`, or the disjunction of those of an `exists`."""
    return conjunction(instances) if quantifier == "forall" else disjunction(instances)


def match_arguments(variables: Sequence[Term], pattern: Term, values: Sequence[Term]) -> tuple[dict[Term, Term], Term]:
    """Match the arguments of `pattern` to `values`. Return the bindings of variables, and the remaining condition."""
    bindings: dict[Term, Term] = {}
    pairs = []
    for argument, value in zip(pattern.arguments, values, strict=True):
        if argument in variables and argument not in bindings:
            bindings[argument] = value
        else:
            pairs.append((argument, value))
    return bindings, conjunction(equal(substitute(argument, bindings), value) for argument, value in pairs)


def unfold_definitions(term: Term, definitions: Mapping[str, Callable[[tuple[Term, ...]], Term]]) -> Term:
    """Replace every application of a symbol in `definitions` with its definition."""
    unfolded: dict[Term, Term] = {}

    def unfold(part: Term, arguments: tuple[Term, ...]) -> Term:
        meaning = definitions.get(part.name) if part.operator == "apply" else None
        return rebuild(part, arguments) if meaning is None else map_bottom_up(meaning(arguments), unfold, unfolded)

    return map_bottom_up(term, unfold, unfolded)
