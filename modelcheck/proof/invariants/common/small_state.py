"""Encode spec conditions over the pre-state or post-state of a small world, and decode that state from a SAT model."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import product
from typing import assert_never

import numpy as np

from oneleader.modelcheck.proof.invariants.common.atom import equality
from oneleader.modelcheck.proof.invariants.common.small_world import SmallWorld, Truths
from oneleader.modelcheck.proof.invariants.relational.fact import (
    NONE,
    Fact,
    Form,
    Table,
    Tables,
    encode_table_value,
    everyone,
    list_fact_types,
)
from oneleader.modelcheck.proof.invariants.relational.lease_timers import ClockType
from oneleader.modelcheck.proof.trusted.encode.expressions import Scope, encode_condition, encode_expression
from oneleader.modelcheck.proof.trusted.encode.grounding.propositional import TRUE_LITERAL
from oneleader.modelcheck.proof.trusted.encode.logic import POSITION, Term
from oneleader.modelcheck.proof.trusted.encode.setting import View
from oneleader.modelcheck.proof.trusted.encode.values import Symbolic, as_members, from_columns
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import find_nodes, substitute_self, walk_nodes
from oneleader.spec.types import NAT, BoolType, EnumType, IntType, NatType, NumberType, OptionType, ProcessType, kind_of

type Bindings = Mapping[int, Symbolic]
"""The values of variables, by identity."""
NO_BINDINGS: Bindings = {}


@immutable
class _Instance:
    """A possible fact: the values of its variables and the literal that it is present."""

    values: tuple[Symbolic, ...]
    is_present: int


class State:
    """The pre-state or the post-state of a small world."""

    def __init__(self, world: SmallWorld, view: View) -> None:
        self.world, self.view = world, view
        self._literals: dict[tuple[object, ...], int] = {}
        self._shapes: dict[int, tuple[tuple[int, tuple[int, ...]], ir.Expression]] = {}
        self._alike: dict[ir.Expression, tuple[int, tuple[int, ...]]] = {}
        self._facts = list_fact_types(world.setting.protocol)
        self._instances = {fact.name: list(self._iter_instances(fact)) for fact in self._facts}
        self._reading: list[tuple[Table, Table, Table]] = []

    def encode_tables(self) -> None:
        """Encode the literals that `tables` reads. This must precede the query whose model is decoded."""
        self._reading = [self._read(fact) for fact in self._facts]

    def list_instances(self, fact: Fact, wanted: Collection[int]) -> list[tuple[Bindings, int]]:
        """Return the possible values of the `wanted` variables of a fact, each with the literal that it is present."""
        relevant = {at: local.identity for at, local in enumerate(fact.bound) if local.identity in wanted}
        alike: dict[tuple[Symbolic, ...], list[int]] = {}
        for item in self._instances[fact.name]:
            alike.setdefault(tuple(item.values[at] for at in relevant), []).append(-item.is_present)
        all_of, names = self.world.clauses.all_of, relevant.values()
        return [(dict(zip(names, values, strict=True)), -all_of(absent)) for values, absent in alike.items()]

    def list_free_variables(self, expression: ir.Expression) -> tuple[int, ...]:
        """Return the identities of the variables on which the literal of a condition may depend."""
        return self._shape_of(expression)[1]

    def among_the_nearest(self, expression: ir.Expression) -> int:
        """Return the literal that a universal condition holds for the processes outside `SmallWorld.further`."""
        sets: dict[int, Symbolic] = {}

        def exempt_further(part: ir.Expression) -> ir.Expression:
            match part:
                case ir.Quantification(ir.Quantifier.FORALL, process, ir.Everyone(type_), body):
                    spared = make_variable(Purpose.FURTHER_PROCESSES, "further", type_, len(sets))
                    sets[spared.identity] = self.world.further[type_.of.kind]
                    return replace(
                        part, body=ir.Logical(ir.Connective.OR, ir.Member(process, spared), exempt_further(body))
                    )
            return part

        return self.literal(exempt_further(expression), sets)

    def literal(self, expression: ir.Expression, known: Bindings = NO_BINDINGS) -> int:
        """Return the literal that a condition holds.

        Quantifiers range over the possible facts, and each subexpression is encoded once per assignment of its free
        variables. Expanding nested quantifiers as formulas would take minutes.
        """
        number, free = self._shape_of(expression)
        key = (number, *map(known.get, free))
        cached = self._literals.get(key)
        if cached is None:
            cached = self._literals[key] = self._literal(expression, known)
        return cached

    def _literal(self, expression: ir.Expression, known: Bindings) -> int:
        world, all_of = self.world, self.world.clauses.all_of
        match expression:
            case ir.Not(operand):
                return -self.literal(operand, known)
            case ir.Logical(connective, left, right):
                item = self.literal(left, known) * (-1 if connective is ir.Connective.OR else 1)
                sign = 1 if connective is ir.Connective.AND else -1
                return sign * (item if item == -TRUE_LITERAL else all_of((item, sign * self.literal(right, known))))
            case ir.Apply(name, None, (ir.Comprehension(member, ir.Everyone(), body),), BoolType()) if (
                name in world.quorums
            ):
                inside = [self.literal(body, {**known, member.identity: item}) for item in self._everyone(member)]
                each = (
                    (world.literal(is_quorum), *(inside[at] for at in subset))
                    for subset, is_quorum in world.quorums[name]
                )
                return -all_of(-all_of(item) for item in each)
            case ir.Quantification(quantifier, variable, domain, body):
                among = as_members(encode_expression(domain, self._scope(known)))
                instances = [_Instance((item,), world.literal(among.has(item))) for item in self._everyone(variable)]
                return self._encode_quantifier(quantifier, (variable,), instances, body, known)
            case ir.MessageQuantification(quantifier, message, parameters, sender, receiver, body, None):
                instances = self._instances[f"{Form.MESSAGE.value}/{message}"]
                return self._encode_quantifier(quantifier, (sender, receiver, *parameters), instances, body, known)
            case ir.LeaderQuantification(quantifier, process, token, body):
                return self._encode_quantifier(
                    quantifier, (process, token), self._instances[f"{Form.LED.value}/"], body, known
                )
        return world.literal(encode_condition(expression, self._scope(known)))

    def _encode_quantifier(
        self,
        quantifier: ir.Quantifier,
        bound: Sequence[ir.Local],
        among: list[_Instance],
        body: ir.Expression,
        known: Bindings,
    ) -> int:
        sign = 1 if quantifier is ir.Quantifier.EXISTS else -1
        all_of = self.world.clauses.all_of
        names = [variable.identity for variable in bound]
        # Merge facts that differ only in fields the body ignores, such as the receiver.
        relevant = [at for at, item in enumerate(names) if item in self._shape_of(body)[1]]
        alike: dict[tuple[Symbolic, ...], list[int]] = {}
        for item in among:
            alike.setdefault(tuple(item.values[at] for at in relevant), []).append(-item.is_present)
        conjuncts = []
        for values, absent in alike.items():
            inside = self.literal(
                body, {**known, **{names[at]: value for at, value in zip(relevant, values, strict=True)}}
            )
            conjuncts.append(-all_of((-all_of(absent), sign * inside)))
        return -sign * all_of(conjuncts)

    def _shape_of(self, expression: ir.Expression) -> tuple[int, tuple[int, ...]]:
        """Return an identifier that equal expressions share, and the identities of the expression's free variables."""
        cached = self._shapes.get(id(expression))
        if cached is None:
            cached = self._shapes[id(expression)] = self._shape(expression), expression
        return cached[0]

    def _shape(self, expression: ir.Expression) -> tuple[int, tuple[int, ...]]:
        known = self._alike.get(expression)
        if known is None:
            left_open = self._open_in(expression)
            known = self._alike[expression] = len(self._alike), left_open
        return known

    def _open_in(self, expression: ir.Expression) -> tuple[int, ...]:
        """Return the identities of the free variables. An over-approximation is safe and only reduces sharing."""
        parts: tuple[ir.Expression, ...]
        bound: tuple[ir.Local, ...] = ()
        match expression:
            case ir.Logical(_, left, right):
                parts = left, right
            case ir.Not(operand) | ir.Apply(_, None, (ir.Comprehension() as operand,)):
                parts = (operand,)
            case ir.Quantification(_, variable, domain, body) | ir.Comprehension(variable, domain, body):
                parts, bound = (domain, body), (variable,)
            case ir.MessageQuantification(_, _, parameters, sender, receiver, body, None):
                parts, bound = (body,), (sender, receiver, *parameters)
            case ir.LeaderQuantification(_, process, token, body):
                parts, bound = (body,), (process, token)
            case _:
                return tuple(dict.fromkeys(item.identity for item in find_nodes(expression, ir.Local)))
        free = dict.fromkeys(item for part in parts for item in self._shape_of(part)[1])
        return tuple(identity for identity in free if all(identity != local.identity for local in bound))

    def _everyone(self, process: ir.Local) -> tuple[Term, ...]:
        return self.world.setting.processes[kind_of(process.type)]

    def _scope(self, known: Bindings) -> Scope:
        return Scope(self.world.setting, self.view, None, known)

    def tables(self, model: Truths) -> Tables:
        """Decode this state from a SAT model."""
        tables = {}
        for fact, (there, literals, values) in zip(self._facts, self._reading, strict=True):
            present = literals[model[np.abs(there)] == (there > 0)]
            columns = ((model[np.abs(present)] == (present > 0)) * values).sum(axis=2, dtype=np.int32)
            tables[fact.name] = np.pad(columns, ((0, 0), (1, 0)))
        return tables

    def _iter_instances(self, fact: Fact) -> Iterator[_Instance]:
        setting = self.world.setting
        count = 1 if fact.form in (Form.PROCESS, Form.LED) else 2
        for processes in product(*(setting.processes[kind_of(local.type)] for local in fact.bound[:count])):
            match fact.form:
                case Form.PROCESS:
                    yield _Instance(processes, TRUE_LITERAL)
                case Form.MEMBER:
                    symbol = f"{kind_of(fact.bound[1].type)}.{fact.declared_name}"
                    is_member = TRUE_LITERAL if fact.is_map else self.world.literal(self.view(symbol, processes[::-1]))
                    yield _Instance(processes, is_member)
                case Form.MESSAGE | Form.LED:
                    symbol = "led" if fact.form is Form.LED else f"sent/{fact.declared_name}"
                    for slot, is_present in self.world.iter_rows(symbol, self.view, processes):
                        columns, carried = (term for term in slot if term.sort != POSITION), []
                        for local in fact.bound[count:]:
                            parts = tuple(next(columns) for _ in setting.columns(local.type))
                            carried.append(from_columns(setting, parts, local.type))
                        yield _Instance((*processes, *carried), is_present)
                case _:
                    assert_never(fact.form)

    def _read(self, fact: Fact) -> tuple[Table, Table, Table]:
        """Return the arrays for decoding a fact type: presence literals, value literals per column, and the values."""
        choices = [list(self._iter_column_values(column)) for column in fact.columns]
        instances = self._instances[fact.name]
        literals = np.full((len(instances), len(choices), max(map(len, choices))), -TRUE_LITERAL, dtype=np.int32)
        values = np.zeros(literals.shape[1:], dtype=np.int32)
        for at, (column, options) in enumerate(zip(fact.columns, choices, strict=True)):
            values[at, : len(options)] = [value for value, _, _ in options]
            used = {part.identity: fact.bound.index(part) for part in walk_nodes(column) if part in fact.bound}
            known: dict[tuple[Symbolic, ...], list[int]] = {}
            for row, instance in enumerate(instances):
                given = {identity: instance.values[index] for identity, index in used.items()}
                if (key := tuple(given.values())) not in known:
                    known[key] = [self.literal(equality(column, value), given | more) for _, value, more in options]
                literals[row, at, : len(options)] = known[key]
        return np.array([instance.is_present for instance in instances], dtype=np.int32), literals, values

    def _iter_column_values(self, column: ir.Expression) -> Iterator[tuple[int, ir.Expression, dict[int, Symbolic]]]:
        """Yield each possible value of a column as a table entry, as an expression, and with that expression's
        bindings.
        """
        if isinstance(column.type, OptionType):
            yield NONE, ir.Constant(None, column.type), {}
        match column.type:
            case ProcessType(kind) | OptionType(ProcessType(kind)):
                variable = make_variable(Purpose.COLUMN_VALUE, "", ProcessType(kind))
                for at, process in enumerate(self.world.setting.processes[kind]):
                    yield at, variable, {variable.identity: process}
            case (BoolType() as flag) | OptionType(BoolType() as flag):
                yield 1, ir.Constant(True, flag), {}
            case (EnumType(values) as type_) | OptionType(EnumType(values) as type_):
                yield from ((encode_table_value(value, type_), ir.Constant(value, type_), {}) for value in values)
            case ClockType(low, high):
                yield from ((value, ir.Constant(value, column.type), {}) for value in range(low, high + 1) if value)
            case NatType() | IntType() | NumberType():
                yield from ((value, ir.Constant(value, NAT), {}) for value in self.world.clauses.numbers if value)
            case _:
                raise TypeError(f"no column is a {column.type}")


def quantify_over_self(expression: ir.Expression, kind: str | None) -> ir.Expression:
    """Quantify a condition on `self` over all processes of `kind`, unless `kind` is None."""
    if kind is None:
        return expression
    process = make_variable(Purpose.QUANTIFIED_SELF, "p", ProcessType(kind))
    return ir.Quantification(ir.Quantifier.FORALL, process, everyone(process), substitute_self(expression, process))
