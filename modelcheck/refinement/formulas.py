"""One process in any state, as Z3 has it. Processes, and the values of enumerations, are whole numbers; a value has the
same number in whichever spec it stands."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import product
from operator import add, eq, le, mod, mul, sub
from typing import Any, assert_never

import z3

from oneleader.modelcheck.proof.encode.logic import BOOL, Term, apply
from oneleader.modelcheck.proof.encode.quorums import meaning
from oneleader.modelcheck.proof.encode.setting import Setting, process_sort
from oneleader.modelcheck.proof.encode.values import Entries, Maybe, Members, Symbolic, fitted
from oneleader.modelcheck.semantics.properties import quorum_definitions
from oneleader.spec.founders import FOUNDERS
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    Value,
)

Formula = Any
Held = tuple[Formula, ...]
"""A value: of a set or an optional process, whether each one is it; of another option, whether there is one, and which
or 0; of a map, its entries one after another."""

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


class OfOthers(Exception):
    """A formula speaks of more than one process's own state."""


@dataclass
class Words:
    """Says the terms of a spec about one process of a kind. What is not known of its state has `prefix` in its name;
    `values` are those of all enumerations, by their numbers."""

    setting: Setting
    kind: str
    prefix: str
    values: tuple[str, ...]
    _known: dict[Term, Formula] = field(default_factory=dict)

    @property
    def me(self) -> Term:
        return apply("me", process_sort(self.kind))

    def of(self, term: Term) -> Formula:
        """Raises OfOthers."""
        if term not in self._known:
            self._known[term] = self._made(term)
        return self._known[term]

    def _made(self, term: Term) -> Formula:
        if term.operator == "number":
            return z3.IntVal(term.value)
        if term.operator == "constant":
            processes = self.setting.processes.get(term.sort.removeprefix("process/"), ())
            among = term in processes
            return z3.IntVal(processes.index(term) if among else self.values.index(term.name.removeprefix("value/")))
        if term.operator == "apply":
            return self._applied(term)
        if term.operator not in OPERATORS:
            raise OfOthers
        return OPERATORS[term.operator](*map(self.of, term.arguments))

    def _applied(self, term: Term) -> Formula:
        for kind, definition in quorum_definitions(self.setting.model):
            if term.name == f"quorum/{kind}":
                return self.of(meaning(self.setting, definition, term.arguments))
        if term.name not in self.setting.symbols:
            return self._at(term.name, term.sort, term.arguments)
        if term.arguments[:1] != (self.me,) or not term.name.startswith((f"{self.kind}.", f"{self.kind}/")):
            raise OfOthers
        return self._at(self.prefix + term.name, term.sort, term.arguments[1:])

    def _at(self, name: str, sort: str, processes: tuple[Term, ...]) -> Formula:
        """A constant for each choice of processes, and of these the one that is meant."""
        found = None
        everyone = (self.setting.processes[one.sort.removeprefix("process/")] for one in processes)
        for chosen in product(*everyone):
            pairs = list(zip(processes, chosen, strict=True))
            if any(one.operator == "constant" and one is not other for one, other in pairs):
                continue
            there = (z3.Bool if sort == BOOL else z3.Int)(" ".join((name, *(one.name for one in chosen))))
            is_meant = z3.And([self.of(one) == self.of(other) for one, other in pairs])
            found = there if found is None else z3.If(is_meant, there, found)
        return found

    def founders(self, kind: str) -> Held:
        return tuple(self.of(apply(f"{FOUNDERS}/{kind}", BOOL, one)) for one in self.setting.processes[kind])

    def held(self, value: Symbolic, of: Type, *, as_it_is: bool = False) -> Held:
        """A value as one of a type. `as_it_is` leaves what an option without a value holds."""
        match fitted(value, of):
            case Entries(key, at):
                assert isinstance(of, MapType)
                entries = (self.held(at(one), of.value, as_it_is=as_it_is) for one in self.setting.processes[key])
                return tuple(part for entry in entries for part in entry)
            case Members(kind, has):
                return tuple(self.of(has(one)) for one in self.setting.processes[kind])
            case Maybe(given, inside):
                is_there, it = self.of(given), self.of(inside)
                return is_there, it if as_it_is else z3.If(is_there, it, inside.sort != BOOL and 0)
            case Term() as scalar:
                return (self.of(scalar),)
            case other:
                assert_never(other)

    def is_of(self, parts: Iterator[Formula], of: Type) -> Formula:
        """Whether the next parts are a value of a type."""
        count = self.setting.size
        match of:
            case MapType(key, inner):
                return z3.And([self.is_of(parts, inner) for _ in range(count[key.kind] or 0)])
            case SetType(ProcessType(kind)) | OptionType(ProcessType(kind)):
                inside = [next(parts) for _ in range(count[kind] or 0)]
                return z3.BoolVal(True) if isinstance(of, SetType) else z3.AtMost(*inside, 1)
            case OptionType(inner):
                return z3.Implies(next(parts), self.is_of(parts, inner))
            case BoolType() | NumberType():
                next(parts)
                return z3.BoolVal(True)
            case EnumType(values):
                it = next(parts)
                return z3.Or([it == self.values.index(value) for value in values])
            case NatType():
                return next(parts) >= 0
            case IntType(low, high):
                return z3.And(low <= (it := next(parts)), it <= high)
            case ProcessType(kind):
                return z3.And((it := next(parts)) >= 0, it < count[kind])
            case _:
                assert_never(of)

    def value(self, parts: Iterator[int], of: Type) -> Value:
        """The value of a type that the next parts are, in a solver's model."""
        count = self.setting.size
        match of:
            case MapType(key, inner):
                return tuple(self.value(parts, inner) for _ in range(count[key.kind] or 0))
            case SetType(ProcessType(kind)) | OptionType(ProcessType(kind)):
                inside = frozenset(number for number in range(count[kind] or 0) if next(parts))
                return inside if isinstance(of, SetType) else min(inside, default=None)
            case OptionType(inner):
                is_there, it = next(parts), next(parts)
                return self.value(iter((it,)), inner) if is_there else None
            case BoolType():
                return bool(next(parts))
            case EnumType():
                return self.values[next(parts)]
            case NatType() | IntType() | NumberType() | ProcessType():
                return next(parts)
            case _:
                assert_never(of)
