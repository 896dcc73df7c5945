"""Evaluate quantified formulas in the finite model that a solver has given for some of their instances."""

import operator
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.instances import split_quantifier
from oneleader.modelcheck.proof.trusted.encode.logic import Term

type Binding = Mapping[Term, int]
"""The values of variables. Every value is a number, and so is a truth value."""

CONNECTIVES = ("and", "or", "not", "=>")
OPERATORS: Mapping[str, Callable[[int, int], int]] = {
    "=": operator.eq,
    "<=": operator.le,
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "mod": operator.mod,
}


@cache
def list_free_variables(term: Term) -> tuple[Term, ...]:
    if term.operator == "variable":
        return (term,)
    bound = term.arguments[:-1] if term.operator in logic.QUANTIFIERS else ()
    inside = (variable for part in term.arguments for variable in list_free_variables(part))
    return tuple(dict.fromkeys(variable for variable in inside if variable not in bound))


def split_connective(formula: Term, truth: bool) -> tuple[bool, list[tuple[Term, bool]]]:
    """Return whether all operands or only one must have its listed value, for a formula to have the value `truth`."""
    operands = [(part, truth) for part in formula.arguments]
    if formula.operator in ("not", "=>"):
        operands[0] = formula.arguments[0], not truth
    return formula.operator == "not" or (formula.operator == "and") == truth, operands


class FiniteModel:
    """The values of some applications. Any other relation is false, and any other function is 0.

    Attributes:
        functions: The known values of each symbol, by its arguments.
        domains: For each sort, its values and the term that stands for each.
    """

    def __init__(self, constants: Mapping[Term, int], check: Callable[[], None]) -> None:
        self._constants, self._check = constants, check
        self._quantifiers: dict[tuple[object, ...], bool] = {}
        self.functions: defaultdict[str, dict[tuple[int, ...], int]] = defaultdict(dict)
        self.domains: defaultdict[str, dict[int, Term]] = defaultdict(dict)

    def evaluate(self, term: Term, binding: Binding) -> int:
        parts = term.arguments
        match term.operator:
            case "variable":
                return binding[term]
            case "apply":
                values = tuple([self.evaluate(part, binding) for part in parts])
                return self.functions[term.name].get(values, 0)
            case "not":
                return not self.evaluate(parts[0], binding)
            case "and":
                return all(self.evaluate(part, binding) for part in parts)
            case "or":
                return any(self.evaluate(part, binding) for part in parts)
            case "=>":
                return not self.evaluate(parts[0], binding) or self.evaluate(parts[1], binding)
            case "ite":
                return self.evaluate(parts[1] if self.evaluate(parts[0], binding) else parts[2], binding)
            case "number":
                return term.value
            case "constant":
                return self._constants[term]
            case "true" | "false":
                return term is logic.TRUE
            case "forall" | "exists":
                free = {variable: binding[variable] for variable in list_free_variables(term)}
                if (key := (term, *free.values())) not in self._quantifiers:
                    has_exception = next(self.iter_exceptions(term, free), None) is not None
                    self._quantifiers[key] = has_exception == (term.operator == "exists")
                return self._quantifiers[key]
            case name:
                return OPERATORS[name](self.evaluate(parts[0], binding), self.evaluate(parts[1], binding))

    def iter_exceptions(self, quantifier: Term, binding: Binding) -> Iterator[Binding]:
        """Yield bindings under which the `P` of a quantifier is false. A variable that is left out has any value."""
        return self._solve(split_quantifier(quantifier)[1], False, binding)

    def _solve(self, formula: Term, truth: bool, binding: Binding) -> Iterator[Binding]:
        """Extend a binding in each way that gives a formula this value. Relations and equations narrow the choice."""
        unbound = next((variable for variable in list_free_variables(formula) if variable not in binding), None)
        parts = formula.arguments
        if unbound is None:
            if self.evaluate(formula, binding) == truth:
                yield binding
        elif formula.operator in CONNECTIVES:
            needs_all, operands = split_connective(formula, truth)
            for group in [operands] if needs_all else ([operand] for operand in operands):
                yield from self._solve_all(group, binding)
        elif truth and formula.operator == "apply" and unbound in parts:
            places = [at for at, part in enumerate(parts) if part.operator == "variable" and part not in binding]
            rows = (row for row, is_true in self.functions[formula.name].items() if is_true)
            for values in dict.fromkeys(tuple((parts[at], row[at]) for at in places) for row in rows):
                yield from self._solve(formula, truth, {**binding, **dict(values)})
        else:
            self._check()
            for value in self.domains[unbound.sort]:
                yield from self._solve(formula, truth, {**binding, unbound: value})

    def _solve_all(self, operands: Sequence[tuple[Term, bool]], binding: Binding) -> Iterator[Binding]:
        if not operands:
            yield binding
            return
        for extended in self._solve(*operands[0], binding):
            yield from self._solve_all(operands[1:], extended)
