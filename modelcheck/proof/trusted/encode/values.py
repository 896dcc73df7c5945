"""Represent the values of the spec language symbolically, as terms over an arbitrary state."""

from collections.abc import Callable
from typing import assert_never

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.numbers import encode_is_natural
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, default_term, fresh_variable, literal
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort, set_sort
from oneleader.spec.analysis.founders import FOUNDERS
from oneleader.spec.immutable import immutable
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


@immutable
class Members:
    """A set of processes, or an optional process, which is a set with at most one member."""

    kind: str
    has: Callable[[logic.Term], logic.Term]


@immutable
class Maybe:
    """An optional scalar that is not a process. `value` is meaningless unless `is_present` holds."""

    is_present: logic.Term
    value: logic.Term


@immutable
class Entries:
    """A map whose keys are the processes of the type `key`."""

    key: str
    at: Callable[[logic.Term], Symbolic]


Symbolic = logic.Term | Members | Maybe | Entries
"""A symbolic value. A scalar is a plain term."""


def as_term(value: Symbolic) -> logic.Term:
    assert isinstance(value, logic.Term), "a scalar is expected"
    return value


def as_members(value: Symbolic) -> Members:
    """View a set, an optional process or a single process as a set."""
    if isinstance(value, Members):
        return value
    process = as_term(value)
    return Members(process.sort.removeprefix("process/"), lambda other: logic.equal(other, process))


def empty_members(kind: str) -> Members:
    return Members(kind, lambda _: logic.FALSE)


def make_founders_set(kind: str) -> Members:
    """Return the initial members: an arbitrary set on which all processes agree."""
    return Members(kind, lambda process: logic.apply(founders_name(kind), logic.BOOL, process))


def founders_name(kind: str) -> str:
    return f"{FOUNDERS}/{kind}"


def from_constant(value: Value, type_: Type) -> Symbolic:
    match type_:
        case SetType(ProcessType(kind)) | OptionType(ProcessType(kind)):
            return empty_members(kind)
        case OptionType(inner):
            return (
                Maybe(logic.FALSE, default_term(inner)) if value is None else Maybe(logic.TRUE, literal(value, inner))
            )
        case MapType(key, inner):
            return Entries(key.kind, lambda _: from_constant(value, inner))
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType():
            return literal(value, type_)
        case _:
            assert_never(type_)


def coerce_to_type(value: Symbolic, type_: Type) -> Symbolic:
    """Wrap a scalar as an option if the type `type_` is optional. Other values are unchanged."""
    if isinstance(type_, OptionType) and isinstance(value, logic.Term):
        return as_members(value) if isinstance(type_.of, ProcessType) else Maybe(logic.TRUE, value)
    return value


def as_sort(value: logic.Term, sort: str) -> logic.Term:
    """Convert a number to another numeric sort.

    Raises UnprovableError unless it is a literal or a choice between literals, because integer counters are not
    elements of the total order of the other numbers.
    """
    if value.sort == sort or value.sort not in logic.NUMERIC or sort not in logic.NUMERIC:
        return value
    match value.operator:
        case "number":
            return logic.number(value.value, sort)
        case "ite":
            condition, yes, no = value.arguments
            return logic.choice(condition, as_sort(yes, sort), as_sort(no, sort))
        case _:
            raise UnprovableError(
                "mixing a signed number, such as a timer's count, with a `nat`, for any number of processes"
            )


def unify_sorts(left: logic.Term, right: logic.Term) -> tuple[logic.Term, logic.Term]:
    """Convert two numbers to a common sort. Raises UnprovableError."""
    if left.sort == right.sort:
        return left, right
    try:
        return as_sort(left, right.sort), right
    except UnprovableError:
        return left, as_sort(right, left.sort)


def convert_for_storage(setting: Setting, value: Symbolic, type_: Type) -> Symbolic:
    """Convert a value to the sorts that a variable of type `type_` stores. Raises UnprovableError."""
    if not setting.any_number:
        return value
    match type_, value:
        case MapType(_, inner), Entries(key, at):
            return Entries(key, lambda process: convert_for_storage(setting, at(process), inner))
        case OptionType(inner), Maybe(given, payload):
            return Maybe(given, as_sort(payload, setting.sort(inner)))
        case (SetType() | OptionType() | MapType(), _) | (_, Members()):
            return value
        case _, logic.Term():
            return as_sort(value, setting.sort(type_))
        case _:
            return value


def read_variable(setting: Setting, view: View, name: str, type_: Type, arguments: tuple[logic.Term, ...]) -> Symbolic:
    """Read a variable's value from its symbols in the state `view`."""
    match type_:
        case MapType(of_key, inner):
            return Entries(of_key.kind, lambda key: read_variable(setting, view, name, inner, (*arguments, key)))
        case SetType(ProcessType(kind)) | OptionType(ProcessType(kind)):
            return Members(kind, lambda other: view(name, (*arguments, other)))
        case OptionType():
            return Maybe(view(f"{name}.given", arguments), view(name, arguments))
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType():
            return view(name, arguments)
        case _:
            assert_never(type_)


def extract_cell(value: Symbolic, type_: Type, name: str, symbol: str, beyond: tuple[logic.Term, ...]) -> logic.Term:
    """Return the part of `value` that `symbol` stores, at the arguments `beyond` that follow the owning process."""
    match value:
        case Entries(_, at):
            assert isinstance(type_, MapType)
            return extract_cell(at(beyond[0]), type_.value, name, symbol, beyond[1:])
        case Members(_, has):
            return has(beyond[0])
        case Maybe(given, payload):
            return given if symbol == f"{name}.given" else payload
        case logic.Term():
            return value
        case _:
            assert_never(value)


def encode_columns(setting: Setting, value: Symbolic, type_: Type) -> tuple[logic.Term, ...]:
    """Flatten a value into the arguments of a message relation.

    The form is canonical: an empty option has the default payload. Compare an argument with a returned column by
    `encode_column_equality`.
    """
    match value:
        case Members(kind, has) if kind not in setting.processes:
            process = fresh_variable("p", process_sort(kind))
            inside = has(process)
            if not isinstance(type_, OptionType):
                return (logic.make_comprehension(set_sort(kind), process, inside),)
            return setting.some(kind, has), logic.make_comprehension(process_sort(kind), process, inside)
        case Members(kind, has):
            return tuple(has(process) for process in setting.processes[kind])
        case Maybe(given, payload):
            assert isinstance(type_, OptionType)
            return given, as_sort(logic.choice(given, payload, default_term(type_.of)), setting.sort_carried(type_.of))
        case logic.Term() | Entries():
            return (as_sort(as_term(value), setting.sort_carried(type_)),)
        case _:
            assert_never(value)


def encode_column_equality(argument: logic.Term, carried: logic.Term) -> logic.Term:
    """Return the formula that an argument of a message relation equals the column `carried`."""
    if carried.operator != "described":
        return logic.equal(argument, carried)
    process, inside = carried.arguments
    if argument.sort == process.sort:
        nobody = logic.conjunction(
            (logic.negation(logic.exists((process,), inside)), logic.equal(argument, none_placeholder(argument.sort)))
        )
        return logic.disjunction((logic.substitute(inside, {process: argument}), nobody))
    return logic.for_all((process,), logic.equal(in_set(process, argument), inside))


def none_placeholder(sort: str) -> logic.Term:
    """Return the placeholder process of a message argument that is `none`."""
    return logic.apply(f"none/{sort.removeprefix('process/')}", sort)


def in_set(process: logic.Term, term: logic.Term) -> logic.Term:
    """Return the formula that `process` is in the set `term`, which a message carries."""
    return logic.apply(f"in/{process.sort.removeprefix('process/')}", logic.BOOL, process, term)


def from_columns(setting: Setting, given: tuple[logic.Term, ...], type_: Type) -> Symbolic:
    match type_:
        case SetType(ProcessType(kind)) if kind not in setting.processes:
            if given[0].operator == "described":  # The set is being sent, so `encode_columns` has built it.
                element, inside = given[0].arguments
                return Members(kind, lambda process: logic.substitute(inside, {element: process}))
            return Members(kind, lambda process: in_set(process, given[0]))
        case OptionType(ProcessType(kind)) if kind not in setting.processes:
            return Members(kind, lambda process: logic.conjunction((given[0], logic.equal(process, given[1]))))
        case SetType(ProcessType(kind)) | OptionType(ProcessType(kind)):
            bits = dict(zip(setting.processes[kind], given, strict=True))

            def has(process: logic.Term) -> logic.Term:
                membership = logic.FALSE
                for candidate, is_member in bits.items():
                    membership = logic.choice(logic.equal(process, candidate), is_member, membership)
                return membership

            return Members(kind, has)
        case OptionType():
            return Maybe(given[0], given[1])
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | MapType():
            return given[0]
        case _:
            assert_never(type_)


def merge_values(condition: logic.Term, yes: Symbolic, no: Symbolic) -> Symbolic:
    """Return the value that is `yes` if `condition` holds, and `no` otherwise."""
    match yes, no:
        case Members(kind, has), Members(_, other):
            return Members(kind, lambda process: logic.choice(condition, has(process), other(process)))
        case Maybe(given, value), Maybe(other_given, other_value):
            return Maybe(
                logic.choice(condition, given, other_given), logic.choice(condition, *unify_sorts(value, other_value))
            )
        case Entries(of_key, at), Entries(_, other_at):
            return Entries(of_key, lambda key: merge_values(condition, at(key), other_at(key)))
        case _:
            return logic.choice(condition, *unify_sorts(as_term(yes), as_term(no)))


def encode_equal_values(setting: Setting, left: Symbolic, right: Symbolic) -> logic.Term:
    """Return the formula that two values are equal."""
    match left, right:
        case Maybe(given, value), Maybe(other_given, other):
            return logic.conjunction(
                (logic.equal(given, other_given), logic.implication(given, logic.equal(*unify_sorts(value, other))))
            )
        case (Maybe(given, value), logic.Term() as other) | (logic.Term() as other, Maybe(given, value)):
            return logic.conjunction((given, logic.equal(*unify_sorts(value, other))))
        case (Members(_, has), logic.Term() as other) | (logic.Term() as other, Members(_, has)):
            return has(other)  # An optional process has at most one member.
        case Members(kind, has), Members(_, other_has):
            return setting.each(kind, lambda process: logic.equal(has(process), other_has(process)))
        case Entries(key, at), Entries(_, other_at):
            return setting.every(key, lambda process: encode_equal_values(setting, at(process), other_at(process)))
        case _:
            return logic.equal(*unify_sorts(as_term(left), as_term(right)))


def encode_in_range(setting: Setting, value: Symbolic, type_: Type) -> logic.Term:
    """Return the formula that the numbers in `value` are within the range of the type `type_`."""
    match type_, value:
        case NatType(), logic.Term():
            return _encode_at_least(setting, 0, value)
        case IntType(low, high), logic.Term():
            return logic.conjunction(
                (_encode_at_least(setting, low, value), logic.at_most(value, logic.number(high, value.sort)))
            )
        case OptionType(inner), Maybe(given, payload):
            return logic.implication(given, encode_in_range(setting, payload, inner))
        case MapType(key, inner), Entries(_, at):
            return setting.every(key.kind, lambda process: encode_in_range(setting, at(process), inner))
        case _:
            return logic.TRUE


def _encode_at_least(setting: Setting, low: int, value: logic.Term) -> logic.Term:
    if setting.any_number and low == 0 and value.sort == logic.NUMBER:
        return encode_is_natural(value)
    return logic.at_most(logic.number(low, value.sort), value)


def at_most_one(setting: Setting, value: Members) -> logic.Term:
    """Return the formula that a set has at most one member."""
    every = setting.each if setting.carries_optional_processes else setting.every
    return every(
        value.kind,
        lambda first: every(
            value.kind,
            lambda second: logic.implication(
                logic.conjunction((value.has(first), value.has(second))), logic.equal(first, second)
            ),
        ),
    )
