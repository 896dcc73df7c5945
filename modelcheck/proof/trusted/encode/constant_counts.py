"""Translate conditions on `given` constants to integer arithmetic, for any number of processes.

The processes with the same values of the constants form a *class*, and the set that `quorum` judges splits each class
into two *regions*. A condition that never compares two processes cannot tell the members of a region apart. It
therefore depends only on the size of each region, and a quantifier becomes a case split over the non-empty regions.
"""

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from itertools import product
from math import prod
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.set_counts import format_arithmetic
from oneleader.modelcheck.semantics.initial_states import list_values
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.constants import list_constants_read
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import inline_definitions
from oneleader.spec.types import BoolType, EnumType, NatType, SetType, Type, Value, is_number, kind_of

MAX_CLASSES = 32
MAX_TRANSLATED_NODES = 200_000
"""A limit on the size of a query, because each level of quantifiers multiplies it by the number of regions."""


class Region(NamedTuple):
    """The processes of the class `number` that are inside or outside the set. `size` is the term for their number."""

    number: int
    is_inside: bool
    size: str


class ClassCounter:
    """The classes of one process type. The term `n.K` is the size of class K, and `a.K` that of its part in set `a`.

    Raises:
        UnprovableError: The constants that `quorum` reads have too many values.
    """

    def __init__(self, protocol: Protocol, quorum: ir.Definition) -> None:
        self._protocol, self._quorum = protocol, quorum
        self._kind = kind_of(quorum.parameters[0].type)
        constants = set(list_constants_read(protocol, quorum))
        if not self._can_enumerate(constants):
            reason = f"a quorum whose constants have more than {MAX_CLASSES} combinations of values"
            raise UnprovableError(f"{reason} or belong to another process type", quorum.span)
        for assumption in protocol.assumptions:
            if self._can_enumerate(more := constants | set(list_constants_read(protocol, assumption))):
                constants = more
        variables = [protocol.kind(kind).variable(name) for kind, name in sorted(constants)]
        self.classes = [
            {variable.name: value for variable, value in zip(variables, values, strict=True)}
            for values in product(*(list_values(variable, 0) for variable in variables))
        ]
        self._regions: list[Region] = []
        self._budget = MAX_TRANSLATED_NODES

    def _can_enumerate(self, constants: set[tuple[str, str]]) -> bool:
        variables = [self._protocol.kind(kind).variable(name) for kind, name in constants]
        is_finite = not any(isinstance(variable.type, NatType) for variable in variables)
        is_own = all(kind == self._kind for kind, _ in constants)
        return is_finite and is_own and prod(len(list_values(item, 0)) for item in variables) <= MAX_CLASSES

    def translate_quorum(self, some: str) -> str:
        """Return the condition that the set called `some` is a quorum. Raises UnprovableError."""
        self._regions = [
            region
            for k in range(1, len(self.classes) + 1)
            for region in (Region(k, True, f"{some}.{k}"), Region(k, False, f"(- n.{k} {some}.{k})"))
        ]
        return self._translate_closed(self._quorum.body)

    def translate_assumptions(self) -> list[tuple[ir.Assumption, str]]:
        """Return the assumptions that can be translated. It is sound to leave out the others."""
        self._regions = [Region(k, False, f"n.{k}") for k in range(1, len(self.classes) + 1)]
        translated = []
        for assumption in self._protocol.assumptions:
            with suppress(UnprovableError):
                translated.append((assumption, self._translate_closed(assumption.expression)))
        return translated

    def _translate_closed(self, expression: ir.Expression) -> str:
        self._budget = MAX_TRANSLATED_NODES
        return self._translate(inline_definitions(expression, self._protocol), {})

    def _translate(self, part: ir.Expression, bound: Mapping[int, Region]) -> str:
        def visit(operand: ir.Expression) -> str:
            return self._translate(operand, bound)

        def for_all(holds: Callable[[Region], str]) -> str:
            return _join("and true", (f"(=> (< 0 {region.size}) {holds(region)})" for region in self._regions))

        self._budget -= 1
        if self._budget < 0:
            raise UnprovableError("a quorum with this many nested quantifiers", self._quorum.span)
        match part:
            case ir.Constant(value, type_) if _is_scalar(type_):
                return _format_value(value, type_)
            case ir.Read(ir.Local(identity), name, type_) if identity in bound and name in self.classes[0]:
                return _format_value(self.classes[bound[identity].number - 1][name], type_)
            case ir.Size(members):
                counts = (f"(ite {self._contains(members, r, bound)} {r.size} 0)" for r in self._regions)
                return _join("+ 0", counts)
            case ir.Member(ir.Local(identity), members) if identity in bound:
                return self._contains(members, bound[identity], bound)
            case ir.Subset(left, right):
                return for_all(lambda r: f"(=> {self._contains(left, r, bound)} {self._contains(right, r, bound)})")
            case ir.Quantification(quantifier, variable, domain, body):
                is_universal = quantifier is ir.Quantifier.FORALL
                wanted = body if is_universal else ir.Not(body)
                every = for_all(
                    lambda r: (
                        f"(=> {self._contains(domain, r, bound)} "
                        f"{self._translate(wanted, {**bound, variable.identity: r})})"
                    )
                )
                return every if is_universal else f"(not {every})"
            case ir.Compare(ir.Comparison.DIFFERENT, left, right):
                return f"(not {visit(ir.Compare(ir.Comparison.EQUAL, left, right, part.span))})"
            case ir.Compare(ir.Comparison.EQUAL, left, right) if isinstance(left.type, SetType):
                return f"(and {visit(ir.Subset(left, right))} {visit(ir.Subset(right, left))})"
            case ir.Compare(ir.Comparison.EQUAL, left, right) if _is_scalar(left.type):
                return f"(= {visit(left)} {visit(right)})"
            case ir.Compare(comparison, left, right) if is_number(left.type):
                return f"({comparison.value} {visit(left)} {visit(right)})"
            case ir.OneOf(value, alternatives) if _is_scalar(value.type):
                return _join("or false", (f"(= {visit(value)} {visit(other)})" for other in alternatives))
            case ir.Arithmetic(operator, left, right):
                return format_arithmetic(operator, visit(left), visit(right))
            case ir.Not(operand):
                return f"(not {visit(operand)})"
            case ir.Logical(connective, left, right):
                sign = "=>" if connective is ir.Connective.IMPLIES else connective.value
                return f"({sign} {visit(left)} {visit(right)})"
            case ir.Conditional(test, yes, no):
                return f"(ite {visit(test)} {visit(yes)} {visit(no)})"
            case _:
                raise self._unsupported_error(part)

    def _contains(self, members: ir.Expression, region: Region, bound: Mapping[int, Region]) -> str:
        """Return the condition that a set contains the processes of a region."""

        def visit(operand: ir.Expression) -> str:
            return self._contains(operand, region, bound)

        match members:
            case ir.Constant(value) if value == frozenset():
                return "false"
            case ir.Everyone(type_) if type_.of.kind == self._kind:
                return "true"
            case ir.Local(identity) if identity == self._quorum.parameters[0].identity:
                return "true" if region.is_inside else "false"
            case ir.Comprehension(variable, domain, condition):
                return f"(and {visit(domain)} {self._translate(condition, {**bound, variable.identity: region})})"
            case ir.SetOperation(ir.SetOperator.UNION, left, right):
                return f"(or {visit(left)} {visit(right)})"
            case ir.SetOperation(ir.SetOperator.INTERSECTION, left, right):
                return f"(and {visit(left)} {visit(right)})"
            case ir.SetOperation(ir.SetOperator.DIFFERENCE, left, right):
                return f"(and {visit(left)} (not {visit(right)}))"
            case ir.Conditional(test, yes, no):
                return f"(ite {self._translate(test, bound)} {visit(yes)} {visit(no)})"
            case _:
                raise self._unsupported_error(members)

    def _unsupported_error(self, part: ir.Expression) -> UnprovableError:
        reason = f"a quorum that does not depend only on member counts: `{show(part)}`"
        return UnprovableError(reason, self._quorum.span)


def _is_scalar(type_: Type) -> bool:
    return isinstance(type_, BoolType | EnumType) or is_number(type_)


def _format_value(value: Value, type_: Type) -> str:
    if isinstance(type_, BoolType):
        return "true" if value else "false"
    number = type_.values.index(value) if isinstance(type_, EnumType) else value
    return str(number) if number >= 0 else f"(- {-number})"


def _join(head: str, operands: Iterable[str]) -> str:
    return f"({head} {' '.join(operands)})"
