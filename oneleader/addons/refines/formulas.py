"""Encode the symbolic state of a single process as Z3 formulas.

Processes and enumeration values are encoded as integers. An enumeration value has the same number in both specs.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import product
from operator import add, eq, le, mod, mul, sub
from typing import Any, assert_never

import z3

from oneleader.modelcheck.proof.trusted.encode.logic import BOOL, Term, apply
from oneleader.modelcheck.proof.trusted.encode.quorums import encode_set_predicate
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.values import Entries, Maybe, Members, Symbolic, coerce_to_type
from oneleader.modelcheck.semantics.properties import quorum_definitions
from oneleader.spec import types
from oneleader.spec.analysis.founders import FOUNDERS

Formula = Any
type FlatValue = tuple[Formula, ...]
"""A value flattened into formulas. A set or an optional process has one Boolean per process. Any other option has a
presence flag and its value, which is 0 if absent. A map is the concatenation of its entries.
"""

OPERATORS: Mapping[str, Callable[..., Formula]] = {
    "true": lambda: z3.BoolVal(True),
    "false": lambda: z3.BoolVal(False),
    "not": z3.Not,
    "and": z3.And,
    "or": z3.Or,
    "=>": z3.Implies,
    "ite": z3.If,
    "=": eq,
    "<=": le,
    "+": add,
    "-": sub,
    "*": mul,
    "mod": mod,
}


class NonLocalFormulaError(Exception):
    """A formula refers to more than the local state of one process."""


@dataclass
class TermTranslator:
    """Translates terms about one process of type `kind` to Z3.

    The constants for the process's state are named with `prefix`. `values` lists the values of all enumerations, and
    a value's index is its encoding.
    """

    setting: Setting
    kind: str
    prefix: str
    values: tuple[str, ...]
    _known: dict[Term, Formula] = field(default_factory=dict)

    @property
    def me(self) -> Term:
        return apply("me", process_sort(self.kind))

    def translate(self, term: Term) -> Formula:
        """Translate a term. Raises NonLocalFormulaError if it reads more than this process's state."""
        if term not in self._known:
            self._known[term] = self._translate(term)
        return self._known[term]

    def _translate(self, term: Term) -> Formula:
        if term.operator == "number":
            return z3.IntVal(term.value)
        if term.operator == "constant":
            processes = self.setting.processes.get(term.sort.removeprefix("process/"), ())
            is_process = term in processes
            return z3.IntVal(
                processes.index(term) if is_process else self.values.index(term.name.removeprefix("value/"))
            )
        if term.operator == "apply":
            return self._translate_application(term)
        if term.operator not in OPERATORS:
            raise NonLocalFormulaError
        return OPERATORS[term.operator](*map(self.translate, term.arguments))

    def _translate_application(self, term: Term) -> Formula:
        for kind, definition in quorum_definitions(self.setting.model):
            if term.name == f"quorum/{kind}":
                return self.translate(encode_set_predicate(self.setting, definition, term.arguments))
        if term.name not in self.setting.symbols:
            return self._select_constant(term.name, term.sort, term.arguments)
        if term.arguments[:1] != (self.me,) or not term.name.startswith((f"{self.kind}.", f"{self.kind}/")):
            raise NonLocalFormulaError
        return self._select_constant(self.prefix + term.name, term.sort, term.arguments[1:])

    def _select_constant(self, name: str, sort: str, processes: tuple[Term, ...]) -> Formula:
        """Encode a function of processes as one constant per argument tuple, selected by nested if-then-else."""
        result = None
        domains = (self.setting.processes[argument.sort.removeprefix("process/")] for argument in processes)
        for chosen in product(*domains):
            pairs = list(zip(processes, chosen, strict=True))
            if any(argument.operator == "constant" and argument is not other for argument, other in pairs):
                continue
            constant = (z3.Bool if sort == BOOL else z3.Int)(" ".join((name, *(argument.name for argument in chosen))))
            is_selected = z3.And([self.translate(argument) == self.translate(other) for argument, other in pairs])
            result = constant if result is None else z3.If(is_selected, constant, result)
        return result

    def founders(self, kind: str) -> FlatValue:
        return tuple(
            self.translate(apply(f"{FOUNDERS}/{kind}", BOOL, process)) for process in self.setting.processes[kind]
        )

    def flatten(self, value: Symbolic, of: types.Type, *, as_it_is: bool = False) -> FlatValue:
        """Flatten a value as type `of`. With `as_it_is`, the payload of an absent option is not normalized to 0."""
        match coerce_to_type(value, of):
            case Entries(key, at):
                assert isinstance(of, types.MapType)
                entries = (
                    self.flatten(at(process), of.value, as_it_is=as_it_is) for process in self.setting.processes[key]
                )
                return tuple(part for entry in entries for part in entry)
            case Members(kind, has):
                return tuple(self.translate(has(process)) for process in self.setting.processes[kind])
            case Maybe(given, inside):
                is_present, payload = self.translate(given), self.translate(inside)
                return is_present, payload if as_it_is else z3.If(is_present, payload, inside.sort != BOOL and 0)
            case Term() as scalar:
                return (self.translate(scalar),)
            case other:
                assert_never(other)

    def is_of(self, parts: Iterator[Formula], of: types.Type) -> Formula:
        """Consume one value from `parts`, and return a formula that says it is a valid value of type `of`."""
        count = self.setting.size
        match of:
            case types.MapType(key, inner):
                return z3.And([self.is_of(parts, inner) for _ in range(count[key.kind] or 0)])
            case types.SetType(types.ProcessType(kind)) | types.OptionType(types.ProcessType(kind)):
                inside = [next(parts) for _ in range(count[kind] or 0)]
                return z3.BoolVal(True) if isinstance(of, types.SetType) else z3.AtMost(*inside, 1)
            case types.OptionType(inner):
                return z3.Implies(next(parts), self.is_of(parts, inner))
            case types.BoolType() | types.NumberType():
                next(parts)
                return z3.BoolVal(True)
            case types.EnumType(values):
                part = next(parts)
                return z3.Or([part == self.values.index(value) for value in values])
            case types.NatType():
                return next(parts) >= 0
            case types.IntType(low, high):
                return z3.And(low <= (part := next(parts)), part <= high)
            case types.ProcessType(kind):
                return z3.And((part := next(parts)) >= 0, part < count[kind])
            case _:
                assert_never(of)

    def decode(self, parts: Iterator[int], of: types.Type) -> types.Value:
        """Consume one value of type `of` from the integers of a solver model, and decode it."""
        count = self.setting.size
        match of:
            case types.MapType(key, inner):
                return tuple(self.decode(parts, inner) for _ in range(count[key.kind] or 0))
            case types.SetType(types.ProcessType(kind)) | types.OptionType(types.ProcessType(kind)):
                inside = frozenset(number for number in range(count[kind] or 0) if next(parts))
                return inside if isinstance(of, types.SetType) else min(inside, default=None)
            case types.OptionType(inner):
                is_present, payload = next(parts), next(parts)
                return self.decode(iter((payload,)), inner) if is_present else None
            case types.BoolType():
                return bool(next(parts))
            case types.EnumType():
                return self.values[next(parts)]
            case types.NatType() | types.IntType() | types.NumberType() | types.ProcessType():
                return next(parts)
            case _:
                assert_never(of)
