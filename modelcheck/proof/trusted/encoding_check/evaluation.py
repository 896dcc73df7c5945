"""Evaluate formulas in which every symbol has a value, by compiling them to closures.

A quantifier is evaluated like a database query. A variable takes its values from an equation or from the rows of a
relation if it can, and otherwise from its whole sort. The encoder guards every quantified number in one of these ways,
so the result is exact although there are infinitely many numbers. Only the axioms see a mere sample of them.
"""

import operator
import re
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from typing import Any

from oneleader.modelcheck.proof.trusted.encoding_check.formulas import Definition, Environment, Formula, Variables

DOMAINS, SHARED_VALUES = "(domains)", "(shared values)"
"""The keys of an environment for the function that lists the values of a sort, and for remembered values."""
RELATION = re.compile(r"(next/)?(led|sent/(?!up$)\w+)")
"""The symbols whose value is a set of rows. Every other symbol with arguments is a function."""
LITERAL = re.compile(r"(-|number/|position/)?[0-9]+")
NUMERIC_SORTS = ("Int", "number", "position")
BINARY_OPERATORS: dict[str, Callable[[Any, Any], Any]] = {
    "=": operator.eq,
    "<=": operator.le,
    "<": operator.lt,
    ">=": operator.ge,
    ">": operator.gt,
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "mod": operator.mod,
}

type Compiled = Callable[[Environment], Any]
type Goal = tuple[Formula, bool]
"""A formula, and the value that it should have."""
type Plan = Callable[[Environment], Iterable[None]]
"""Writes one solution after another into the environment, and yields after each."""


def evaluate_formula(formula: Formula, environment: Environment) -> Any:
    return _compile(formula)(environment)


def iter_solutions(
    formulas: Iterable[Formula], variables: Variables, environment: Environment
) -> Iterator[Environment]:
    """Yield an environment for each assignment of `variables` that satisfies all formulas. One may be repeated."""
    inner = environment.copy()
    for _ in _plan(tuple([(formula, True) for formula in formulas]), variables)(inner):
        yield inner.copy()


def bind_definition(name: str, definition: Definition, environment: Environment) -> Any:
    """Return the value that a definition gives its symbol."""
    names = [parameter for parameter, _ in definition.parameters]
    inner = environment.copy()
    if RELATION.fullmatch(name):
        read_row = operator.itemgetter(*names)
        return {read_row(inner) for _ in _plan(((definition.body, True),), definition.parameters)(inner)}
    body = _compile(definition.body)

    def call(*arguments: Any) -> Any:
        inner.update(zip(names, arguments, strict=True))
        return body(inner)

    return call if names else body(inner)


def _compile(formula: Formula) -> Compiled:
    if formula.compiled is None:
        compiled = _compile_quantifier(formula) if formula.variables else _compile_application(formula)
        formula.compiled = _remember_values(formula, compiled) if formula.is_shared else compiled
    return formula.compiled


def _remember_values(formula: Formula, compiled: Compiled) -> Compiled:
    names = tuple(formula.names)

    def recall(environment: Environment) -> Any:
        values, key = environment[SHARED_VALUES], (formula, *map(environment.get, names))
        if key not in values:
            values[key] = compiled(environment)
        return values[key]

    return recall


def _compile_application(formula: Formula) -> Compiled:
    name = formula.operator
    if not formula.operands:
        if name in ("true", "false") or LITERAL.fullmatch(name):
            value = name == "true" if name.isalpha() else int(name.rpartition("/")[2])
            return lambda _: value
        return operator.itemgetter(name)
    parts = list(map(_compile, formula.operands))
    first, last = parts[0], parts[-1]
    match name, len(parts):
        case "and" | "or", _:
            return _compile_connective(parts, deciding=name == "or")
        case "not", 1:
            return lambda env: not first(env)
        case "=>", 2:
            return lambda env: not first(env) or last(env)
        case "ite", 3:
            return lambda env: parts[1](env) if first(env) else last(env)
        case "-", 1:
            return lambda env: -first(env)
        case _, 2 if name in BINARY_OPERATORS:
            function = BINARY_OPERATORS[name]
            return lambda env: function(first(env), last(env))
        case "+", _:
            return lambda env: sum([part(env) for part in parts])
        case _ if RELATION.fullmatch(name):
            return lambda env: tuple([part(env) for part in parts]) in env[name]
        case _, 1:
            return lambda env: env[name](first(env))
        case _, 2:
            return lambda env: env[name](first(env), last(env))
        case _:
            return lambda env: env[name](*[part(env) for part in parts])


def _compile_connective(parts: list[Compiled], *, deciding: bool) -> Compiled:
    def run(environment: Environment) -> bool:
        for part in parts:
            if part(environment) == deciding:
                return deciding
        return not deciding

    return run


def _compile_quantifier(formula: Formula) -> Compiled:
    is_existential = formula.operator == "exists"
    find_witnesses = _plan(((formula.operands[0], is_existential),), formula.variables)

    def run(environment: Environment) -> bool:
        for _ in find_witnesses(environment.copy()):
            return is_existential
        return not is_existential

    return run


# Query plans ---------------------------------------------------------------------------------------------------------


@lru_cache(maxsize=20_000)
def _plan(goals: tuple[Goal, ...], unbound: Variables) -> Plan:
    """Return a plan that tests the goals whose variables are bound, and then binds more. It is built as it is used."""
    names = frozenset(dict(unbound))
    goals = tuple(dict.fromkeys(part for goal in goals for part in _split_conjunction(goal, names)))
    tests = [(_compile(formula), value) for formula, value in goals if names.isdisjoint(formula.names)]
    remaining = tuple(goal for goal in goals if not names.isdisjoint(goal[0].names))
    following: Plan | None = None if unbound else lambda _: (None,)

    def run(environment: Environment) -> Iterable[None]:
        nonlocal following
        for test, value in tests:
            if test(environment) != value:
                return ()
        if following is None:
            following = _plan_binding(remaining, unbound)
        return following(environment)

    return run


def _plan_binding(goals: tuple[Goal, ...], unbound: Variables) -> Plan:
    names = frozenset(dict(unbound))
    for formula, value in goals:
        if formula.operator == "=" and value:
            for target, source in (formula.operands, formula.operands[::-1]):
                name, offset = _split_successors(target)
                if name in names and names.isdisjoint(source.names):
                    return _plan_equation(name, offset, _compile(source), goals, unbound)
    for formula, value in goals:
        columns = {part.operator: index for index, part in enumerate(formula.operands) if part.operator in names}
        if columns and value and RELATION.fullmatch(formula.operator):
            return _plan_rows(columns, operator.itemgetter(formula.operator), goals, unbound)
    # Processes and quorums are few. Other values are the fields of a message, whose guard may lie deeper.
    fields = {name for name, sort in unbound if not sort.startswith(("process/", "quorum/"))}
    for goal in goals:
        formula, value = goal
        if formula.is_shared or fields.isdisjoint(formula.names) or not _can_bind(formula, value):
            continue
        others = tuple(other for other in goals if other != goal)
        if formula.operator == ("exists" if value else "forall"):
            if names.union(*(other.names for other, _ in others)).isdisjoint(dict(formula.variables)):
                return _plan(((formula.operands[0], value), *others), (*unbound, *formula.variables))
        elif cases := _list_cases(goal):
            plans = [_plan((*case, *others), unbound) for case in cases]
            return lambda environment: (None for plan in plans for _ in plan(environment))
    name, sort = min(unbound, key=lambda variable: (variable[0] in fields, variable[1] in NUMERIC_SORTS))
    return _plan_rows({name: 0}, lambda environment: zip(environment[DOMAINS](sort)), goals, unbound)


def _split_successors(formula: Formula) -> tuple[str, int]:
    """Return a name and the constant that is added to it. The total order states `x = y - 1` as `x + 1 = y`."""
    offset = 0
    while formula.operator == "number/successor":
        formula, offset = formula.operands[0], offset + 1
    return formula.operator, offset


def _plan_equation(name: str, offset: int, source: Compiled, goals: tuple[Goal, ...], unbound: Variables) -> Plan:
    if offset:  # If no natural number solves the equation, the goals reject 0.
        return _plan_rows({name: 0}, lambda environment: ((max(source(environment) - offset, 0),),), goals, unbound)
    return _plan_rows({name: 0}, lambda environment: ((source(environment),),), goals, unbound)


def _plan_rows(columns: dict[str, int], list_rows: Compiled, goals: tuple[Goal, ...], unbound: Variables) -> Plan:
    """Return a plan that binds variables to some columns of each row. The goals then test the other columns."""
    following = _plan(goals, tuple(variable for variable in unbound if variable[0] not in columns))
    places = tuple(columns.items())

    def run(environment: Environment) -> Iterator[None]:
        for row in list_rows(environment):
            for name, index in places:
                environment[name] = row[index]
            yield from following(environment)

    return run


@lru_cache(maxsize=20_000)
def _can_bind(formula: Formula, value: bool) -> bool:
    """Return whether a goal may require an equation or a row of a relation."""
    if formula.operator in ("not", "and", "or", "=>", "forall", "exists"):
        return any(_can_bind(*goal) for goal in _list_operands((formula, value)))
    return formula.operator == "ite" or (value and (formula.operator == "=" or bool(RELATION.match(formula.operator))))


def _list_operands(goal: Goal) -> list[Goal]:
    formula, value = goal
    negates_first = formula.operator in ("not", "=>")
    return [(part, value != (negates_first and index == 0)) for index, part in enumerate(formula.operands)]


def _split_conjunction(goal: Goal, names: frozenset[str]) -> Iterator[Goal]:
    formula, value = goal
    is_conjunction = formula.operator in (("not", "and") if value else ("not", "or", "=>"))
    if is_conjunction and not formula.is_shared and not names.isdisjoint(formula.names):
        for operand in _list_operands(goal):
            yield from _split_conjunction(operand, names)
    else:
        yield goal


def _list_cases(goal: Goal) -> list[tuple[Goal, ...]]:
    """Return the alternatives of a goal that `_split_conjunction` has left whole, if it has any."""
    formula, value = goal
    if formula.operator == "ite":
        condition, yes, no = formula.operands
        return [((condition, True), (yes, value)), ((condition, False), (no, value))]
    return [(operand,) for operand in _list_operands(goal)] if formula.operator in ("and", "or", "=>") else []
