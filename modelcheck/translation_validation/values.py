"""Symbolic values of generated Python: how they are compared, merged and converted to the spec's values.

Python's distinctions are preserved. A process is not a singleton set, an optional process is not a set, and a
mutable set is not a frozen one.
"""

import ast
from collections.abc import Mapping
from dataclasses import dataclass

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorts import enum_sort, process_sort, sort_of
from oneleader.modelcheck.proof.trusted.encode.values import (
    Entries,
    Maybe,
    Members,
    Symbolic,
    encode_equal_values,
    from_constant,
)
from oneleader.modelcheck.translation_validation.source import UnsupportedSourceError
from oneleader.spec.immutable import immutable
from oneleader.spec.types import EnumType, MapType, OptionType, ProcessType, SetType, Type


@immutable
class NoneValue:
    """`None`."""


@immutable
class StringValue:
    """A string: an enumeration value, or the name of a process type or a timer."""

    text: str


@immutable
class TimerSet:
    """A set of timers."""

    armed: Mapping[str, logic.Term]


@immutable
class OptionalProcess(Members):
    """An optional process, which is a number or `None`. Any other `Members` value is a `frozenset`."""


@immutable
class SequenceValue:
    """A tuple, or a set literal that was not converted to a `frozenset`."""

    items: tuple[Value, ...]
    is_set: bool


@immutable
class ConditionalValue:
    """A conditional choice between two values whose type cannot be inferred from the values alone."""

    when: logic.Term
    yes: Value
    no: Value


@immutable
class MessageValue:
    """A message."""

    name: str
    arguments: Mapping[str, Value]


@immutable
class AllProcesses:
    """The `everyone` argument, which maps each process type to its processes."""


@immutable
class ProcessCount:
    """The number of processes of a type: `len(everyone[kind])`."""

    kind: str


@immutable
class ProcessOffset:
    """A process number plus a constant offset."""

    process: logic.Term
    offset: int


@immutable
class UniformMap:
    """A map that has the same value for every key."""

    kind: str
    entry: Value


@dataclass
class ObjectValue:
    """An object, given by its class name and its attributes."""

    class_name: str
    attributes: dict[str, Value]


@immutable
class OptionalObject:
    """An object if `when` holds, and `None` otherwise."""

    when: logic.Term
    instance: ObjectValue


@immutable
class TimerElement:
    """The name of one element of an indexed timer, such as `session[0]`."""

    timer: str
    key: logic.Term


@immutable
class IndexText:
    """The digits of the number of a process, as they stand in a `TimerElement`."""

    key: logic.Term


Value = (
    Symbolic
    | NoneValue
    | StringValue
    | TimerElement
    | IndexText
    | TimerSet
    | SequenceValue
    | ConditionalValue
    | MessageValue
    | AllProcesses
    | ProcessCount
    | ProcessOffset
    | UniformMap
    | ObjectValue
    | OptionalObject
)


def is_process(term: logic.Term) -> bool:
    return term.sort.startswith("process/")


def as_python(value: Symbolic, type_: Type) -> Symbolic:
    """Convert a spec value to its Python form, which distinguishes optional processes from sets."""
    match type_, value:
        case OptionType(), Members(kind, has):
            return OptionalProcess(kind, has)
        case MapType(_, inner), Entries(kind, at):
            return Entries(kind, lambda term: as_python(at(term), inner))
        case _:
            return value


def offset_process(setting: Setting, process: logic.Term, by: int, kind: str) -> logic.Term:
    everyone = setting.processes[kind]
    result = everyone[(len(everyone) - 1 + by) % len(everyone)]
    for at in range(len(everyone) - 1):
        result = logic.choice(logic.equal(process, everyone[at]), everyone[(at + by) % len(everyone)], result)
    return result


def combine_sets(operator: ast.operator, left: Members, right: Members, node: ast.AST) -> Members:
    def has(process: logic.Term) -> logic.Term:
        term, other = left.has(process), right.has(process)
        if isinstance(operator, ast.BitOr):
            return logic.disjunction((term, other))
        return logic.conjunction((term, other if isinstance(operator, ast.BitAnd) else logic.negation(other)))

    return Members(_unify_kinds(left, right, node), has)


def _unify_kinds(left: Members, right: Members, node: ast.AST) -> str:
    if left.kind and right.kind and left.kind != right.kind:
        raise UnsupportedSourceError("sets of different process types", node)
    return left.kind or right.kind


def evaluate_at_most(setting: Setting, left: Value, right: Value, node: ast.AST) -> logic.Term:
    """Evaluate `left <= right` for numbers, processes or sets. For sets, this is inclusion."""
    left, right = resolve_count(setting, left), resolve_count(setting, right)
    if isinstance(left, logic.Term) and isinstance(right, logic.Term) and left.sort == right.sort:
        if left.sort == logic.NUMBER:
            return logic.at_most(left, right)
        if is_process(left):
            everyone = setting.processes[left.sort.removeprefix("process/")]
            pairs = [(one, other) for at, one in enumerate(everyone) for other in everyone[at:]]
            return logic.disjunction(logic.conjunction((logic.equal(left, a), logic.equal(right, b))) for a, b in pairs)
    one, other = set_of(left, node), set_of(right, node)
    kind = _unify_kinds(one, other, node)
    return logic.conjunction(
        logic.implication(one.has(process), other.has(process)) for process in everyone_of(setting, kind)
    )


def everyone_of(setting: Setting, kind: str) -> tuple[logic.Term, ...]:
    """Return the processes of a type. The empty set has the type "", which has none."""
    return setting.processes[kind] if kind else ()


def resolve_count(setting: Setting, value: Value) -> Value:
    return logic.number(len(setting.processes[value.kind])) if isinstance(value, ProcessCount) else value


def is_inside(setting: Setting, left: Value, right: Value, node: ast.AST) -> logic.Term:
    match left, right:
        case ConditionalValue(when, yes, no), _:
            return logic.choice(when, is_inside(setting, yes, right, node), is_inside(setting, no, right, node))
        case StringValue(timer), TimerSet(armed) if timer in armed:
            return armed[timer]
        case _, SequenceValue(items, is_set) if not (is_set and isinstance(left, Members | Entries)):
            return logic.disjunction(are_equal(setting, left, item, node) for item in items)
        case (NoneValue() | OptionalProcess()) | logic.Term(), OptionalProcess():
            raise UnsupportedSourceError("a membership test on a non-set", node)
        case OptionalProcess(kind, given), Members(other, has) if other in (kind, ""):
            return logic.disjunction(
                logic.conjunction((given(member), has(member))) for member in setting.processes[kind]
            )
        case NoneValue(), Members():
            return logic.FALSE
        case logic.Term() as process, Members(kind, has) if is_process(process) and process.sort == process_sort(kind):
            return has(process)
        case logic.Term() as process, Members("", _) if is_process(process):
            return logic.FALSE
        case _:
            raise UnsupportedSourceError("a membership test", node)


def are_equal(setting: Setting, left: Value, right: Value, node: ast.AST) -> logic.Term:
    left, right = resolve_count(setting, left), resolve_count(setting, right)
    match left, right:
        case (ConditionalValue(when, yes, no), other) | (other, ConditionalValue(when, yes, no)):
            return logic.choice(when, are_equal(setting, yes, other, node), are_equal(setting, no, other, node))
        case (NoneValue(), NoneValue()):
            return logic.TRUE
        case (NoneValue(), OptionalProcess(kind, has)) | (OptionalProcess(kind, has), NoneValue()):
            return logic.conjunction(logic.negation(has(member)) for member in setting.processes[kind])
        case (NoneValue(), Maybe(given, _)) | (Maybe(given, _), NoneValue()):
            return logic.negation(given)
        case (NoneValue(), (logic.Term() | StringValue())) | ((logic.Term() | StringValue()), NoneValue()):
            return logic.FALSE
        case (StringValue(one), StringValue(other)):
            return logic.TRUE if one == other else logic.FALSE
        case (StringValue(text), logic.Term() as value) | (logic.Term() as value, StringValue(text)):
            return logic.equal(value, encode_enum_value(setting, text, value.sort, node))
        case (StringValue(text), Maybe(given, value)) | (Maybe(given, value), StringValue(text)):
            return logic.conjunction((given, logic.equal(value, encode_enum_value(setting, text, value.sort, node))))
        case (UniformMap(kind, item), Entries(key, at)) | (Entries(key, at), UniformMap(kind, item)) if kind == key:
            return logic.conjunction(are_equal(setting, at(member), item, node) for member in setting.processes[key])
        case logic.Term(), logic.Term():
            return logic.equal(left, right) if left.sort == right.sort else _reject_types(node)
        case (Maybe(given, held), logic.Term() as value) | (logic.Term() as value, Maybe(given, held)):
            return (
                logic.conjunction((given, logic.equal(held, value))) if held.sort == value.sort else _reject_types(node)
            )
        case Maybe(), Maybe():
            return (
                encode_equal_values(setting, left, right)
                if left.value.sort == right.value.sort
                else _reject_types(node)
            )
        case OptionalProcess(kind, has), OptionalProcess(other_kind, _) if kind == other_kind:
            return encode_equal_values(setting, left, right)
        case (OptionalProcess(kind, has), logic.Term() as value) | (logic.Term() as value, OptionalProcess(kind, has)):
            return has(value) if value.sort == process_sort(kind) else _reject_types(node)
        case Entries(key, at), Entries(other_key, other_at) if key == other_key:
            return logic.conjunction(are_equal(setting, at(p), other_at(p), node) for p in setting.processes[key])
        case _:
            # Compare two sets, either of which may be a literal instead of a `frozenset`.
            members, others = set_of(left, node), set_of(right, node)
            both = everyone_of(setting, _unify_kinds(members, others, node))
            return logic.conjunction(logic.equal(members.has(member), others.has(member)) for member in both)


def _reject_types(node: ast.AST) -> logic.Term:
    raise UnsupportedSourceError("a comparison of different types", node)


def encode_enum_value(setting: Setting, text: str, sort: str, node: ast.AST) -> logic.Term:
    value = logic.constant(f"value/{text}", sort)
    if value not in setting.enumerations.get(sort, ()):
        raise UnsupportedSourceError(f"`{text}`, which is not a value of {sort}", node)
    return value


def require_frozen_set(value: Value, node: ast.AST) -> Members:
    """Return `value` if it is a frozen set of processes, or raise UnsupportedSourceError."""
    if isinstance(value, Members) and not isinstance(value, OptionalProcess):
        return value
    raise UnsupportedSourceError("a value that is not a frozen set of processes", node)


def set_of(value: Value, node: ast.AST) -> Members:
    """Convert a frozen set or a set literal of processes to `Members`, or raise UnsupportedSourceError."""
    if not isinstance(value, SequenceValue) or not value.is_set:
        return require_frozen_set(value, node)
    kinds = {
        item.sort.removeprefix("process/") for item in value.items if isinstance(item, logic.Term) and is_process(item)
    }
    if len(kinds) != 1 or not all(isinstance(item, logic.Term) and is_process(item) for item in value.items):
        raise UnsupportedSourceError("a set of values other than processes", node)
    items = [item for item in value.items if isinstance(item, logic.Term)]
    return Members(kinds.pop(), lambda p: logic.disjunction(logic.equal(item, p) for item in items))


def to_optional(setting: Setting, value: Value, kind: str, node: ast.AST) -> OptionalProcess:
    """Convert a value to an optional process of type `kind`, or raise UnsupportedSourceError."""
    match value:
        case NoneValue():
            return OptionalProcess(kind, lambda _: logic.FALSE)
        case OptionalProcess(type_) if type_ == kind:
            return value
        case logic.Term() as process if process.sort == process_sort(kind):
            return OptionalProcess(kind, lambda other: logic.equal(other, process))
        case ConditionalValue(when, yes, no):
            optional_process, other = to_optional(setting, yes, kind, node), to_optional(setting, no, kind, node)
            return OptionalProcess(kind, lambda p: logic.choice(when, optional_process.has(p), other.has(p)))
        case _:
            raise UnsupportedSourceError(f"a value other than a {kind} or None", node)


def coerce_to_type(setting: Setting, value: Value, type_: Type, node: ast.AST) -> Symbolic:
    """Convert a value to the Python form of the spec type `type_`, or raise UnsupportedSourceError."""
    match type_, value:
        case OptionType(ProcessType(kind)), _:
            return to_optional(setting, value, kind, node)
        case _, ConditionalValue(when, yes, no):
            return merge_values(
                when, coerce_to_type(setting, yes, type_, node), coerce_to_type(setting, no, type_, node), node
            )
        case OptionType(), NoneValue():
            return from_constant(None, type_)
        case OptionType(inner), Maybe(given, held):
            return Maybe(given, to_scalar(setting, held, inner, node))
        case OptionType(inner), _:
            return Maybe(logic.TRUE, to_scalar(setting, value, inner, node))
        case SetType(ProcessType(kind)), _:
            members = require_frozen_set(value, node)
            if members.kind not in (kind, ""):
                raise UnsupportedSourceError(f"a set of {members.kind} where a set of {kind} is expected", node)
            return Members(kind, members.has)
        case MapType(key, inner), Entries(kind, at) if key.kind == kind:
            return Entries(kind, lambda term: coerce_to_type(setting, at(term), inner, node))
        case MapType(key, inner), UniformMap(kind, item) if key.kind == kind:
            spread = coerce_to_type(setting, item, inner, node)
            return Entries(kind, lambda _: spread)
        case MapType(), _:
            raise UnsupportedSourceError("a value other than a map", node)
        case _:
            return to_scalar(setting, value, type_, node)


def to_scalar(setting: Setting, value: Value, type_: Type, node: ast.AST) -> logic.Term:
    value = resolve_count(setting, value)
    if isinstance(value, StringValue) and isinstance(type_, EnumType):
        return encode_enum_value(setting, value.text, enum_sort(type_), node)
    if (
        not isinstance(value, logic.Term)
        or isinstance(type_, SetType | MapType | OptionType)
        or value.sort != sort_of(type_)
    ):
        raise UnsupportedSourceError(f"a value other than a {type_}", node)
    return value


def coerce_like(setting: Setting, value: Value, other: Symbolic, node: ast.AST) -> Symbolic:
    """Coerce a value to the same form as `other`, so that the two can be merged."""
    value = resolve_count(setting, value)
    match value, other:
        case ConditionalValue(when, yes, no), _:
            return merge_values(
                when, coerce_like(setting, yes, other, node), coerce_like(setting, no, other, node), node
            )
        case _, OptionalProcess(kind, _):
            return to_optional(setting, value, kind, node)
        case NoneValue(), Maybe(_, held):
            return Maybe(logic.FALSE, held)
        case StringValue(text), logic.Term():
            return encode_enum_value(setting, text, other.sort, node)
        case StringValue(text), Maybe(_, held):
            return Maybe(logic.TRUE, encode_enum_value(setting, text, held.sort, node))
        case logic.Term(), Maybe():
            return Maybe(logic.TRUE, value)
        case Members(), Members():
            return Members(_unify_kinds(require_frozen_set(value, node), other, node), value.has)
        case ((logic.Term() | Maybe() | Entries()), _) if type(value) is type(other):
            return value
        case UniformMap(kind, item), Entries(key, at) if kind == key:
            entry = coerce_like(setting, item, at(setting.processes[kind][0]), node)
            return Entries(kind, lambda _: entry)
        case _:
            raise UnsupportedSourceError("two values of incompatible types", node)


def select_value(setting: Setting, when: logic.Term, yes: Value, no: Value, node: ast.AST) -> Value:
    """Return `yes` if `when` holds and `no` otherwise, coercing them to a common form."""
    if when is logic.TRUE or yes is no:
        return yes
    if when is logic.FALSE:
        return no
    yes, no = resolve_count(setting, yes), resolve_count(setting, no)
    match yes, no:
        case ObjectValue(), NoneValue():
            return OptionalObject(when, yes)
        case NoneValue(), ObjectValue():
            return OptionalObject(logic.negation(when), no)
        case ((StringValue() | NoneValue() | ConditionalValue()), (StringValue() | NoneValue() | ConditionalValue())):
            return ConditionalValue(when, yes, no)
        case ((NoneValue() | ConditionalValue()), logic.Term()):
            return select_value(setting, logic.negation(when), no, yes, node)
        case logic.Term(), (NoneValue() | ConditionalValue()):
            form = (
                OptionalProcess(yes.sort.removeprefix("process/"), lambda _: logic.FALSE)
                if is_process(yes)
                else Maybe(logic.TRUE, yes)
            )
            if isinstance(no, ConditionalValue) and not is_process(yes) and not _may_be_nothing(no):
                return merge_values(when, yes, coerce_like(setting, no, yes, node), node)
            return merge_values(when, coerce_like(setting, yes, form, node), coerce_like(setting, no, form, node), node)
        case ((logic.Term() | Members() | Maybe() | Entries()), (Maybe() | OptionalProcess())):
            return merge_values(when, coerce_like(setting, yes, no, node), no, node)
        case _, (logic.Term() | Members() | Maybe() | Entries()) if not isinstance(yes, Maybe | OptionalProcess):
            return merge_values(when, coerce_like(setting, yes, no, node), no, node)
        case ((logic.Term() | Members() | Maybe() | Entries()), _):
            return merge_values(when, yes, coerce_like(setting, no, yes, node), node)
        case _:
            raise UnsupportedSourceError("a choice between values of incompatible types", node)


def _may_be_nothing(value: Value) -> bool:
    if isinstance(value, ConditionalValue):
        return _may_be_nothing(value.yes) or _may_be_nothing(value.no)
    return isinstance(value, NoneValue)


def merge_values(when: logic.Term, yes: Symbolic, no: Symbolic, node: ast.AST) -> Symbolic:
    """Return `yes` if `when` holds and `no` otherwise. Both must have the same form."""
    match yes, no:
        case OptionalProcess(kind, has), OptionalProcess(other_kind, other) if kind == other_kind:
            return OptionalProcess(kind, lambda process: logic.choice(when, has(process), other(process)))
        case (OptionalProcess(), _) | (_, OptionalProcess()):
            raise UnsupportedSourceError("a set or an optional process", node)
        case Members(_, has), Members(_, other):
            return Members(
                _unify_kinds(yes, no, node), lambda process: logic.choice(when, has(process), other(process))
            )
        case Maybe(given, value), Maybe(other_given, other_value) if value.sort == other_value.sort:
            return Maybe(logic.choice(when, given, other_given), logic.choice(when, value, other_value))
        case Entries(key, at), Entries(other_key, other_at) if key == other_key:
            return Entries(key, lambda term: merge_values(when, at(term), other_at(term), node))
        case logic.Term(), logic.Term() if yes.sort == no.sort:
            return logic.choice(when, yes, no)
        case _:
            raise UnsupportedSourceError("two values of incompatible types", node)
