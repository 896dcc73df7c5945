"""Type-check process and record declarations, resolve compound types, and bind locals of those types."""

from collections.abc import Sequence
from dataclasses import replace

from oneleader.spec import syntax
from oneleader.spec.analysis.founders import FOUNDERS
from oneleader.spec.compound import SIZE, CompoundType, Shape, part_name
from oneleader.spec.lowering.indexed_timers import name_armed_variable
from oneleader.spec.protocol import GivenConstraint, Local, Part, ProcessKind, Timer, Variable
from oneleader.spec.source import Span
from oneleader.spec.typechecking.names import (
    AlreadyReportedError,
    Context,
    Names,
    bind,
    evaluate_initializer,
    reject_reserved_name,
    reject_shadowing,
    resolve_type,
    to_milliseconds,
)
from oneleader.spec.types import BoolType, EnumType, IntType, MapType, NatType, ProcessType, SetType, Type, Value

MAX_LIST_LENGTH = 16
FEW_VALUES = "expected `bool`, an enumeration, `nat` or `int LOW..HIGH`"


def collect_kind(item: syntax.ProcessItem, names: Names) -> None:
    """Declare a process type with its variables and timers. The names of all process types must already be known."""
    variables: list[Variable] = []
    timers: list[Timer] = []
    taken: dict[str, Span] = {}
    shapes = names.shapes.setdefault(item.name.text, {})
    for member in item.members:
        try:
            _reserve_name(member.name, taken, names)
            if isinstance(member, syntax.TimerMember):
                low = to_milliseconds(member.low, names)
                high = to_milliseconds(member.high, names) if member.high else low
                if low > high:
                    raise names.report(
                        "E0210",
                        "the minimum duration exceeds the maximum",
                        member.span,
                        "expected the shorter duration first",
                    )
                index = None if member.index is None else names.resolve_kind(member.index)
                if index is not None:
                    _reserve_name(syntax.Word(name_armed_variable(member.name.text), member.name.span), taken, names)
                timers.append(Timer(member.name.text, low, high, member.name.span, index))
                continue
            if isinstance(member, syntax.GivenMember):
                variables.append(_check_constant(member, names))
                continue
            type_ = resolve_shape(member.type, names)
            if isinstance(type_, CompoundType):
                for name, _ in type_.fields:
                    _reserve_name(syntax.Word(part_name(member.name.text, name), member.name.span), taken, names)
                variables += _flatten_variable(member, type_, names)
                shapes[member.name.text] = type_
                continue
            if (
                isinstance(type_, SetType)
                and isinstance(member.initial, syntax.NameOf)
                and str(member.initial.word) == FOUNDERS
            ):
                variables.append(_check_founders_variable(member, type_, names))
                continue
            initial = evaluate_initializer(member.initial, type_, names)
            variables.append(
                Variable(member.name.text, type_, initial, member.durable, member.name.span, output=member.output)
            )
        except AlreadyReportedError:
            names.broken.add(member.name.text)
    names.declared_variables[item.name.text] = {
        member.name.text for member in item.members if not isinstance(member, syntax.TimerMember)
    }
    names.kinds[item.name.text] = ProcessKind(
        item.name.text, item.ordered, tuple(variables), tuple(timers), item.name.span
    )


def _reserve_name(word: syntax.Word, taken: dict[str, Span], names: Names) -> None:
    reject_reserved_name(word, names)
    if word.text in taken:
        first = f"first declared on line {taken[word.text].line}"
        raise names.report("E0209", f"`{word}` is declared twice", word.span, first)
    if word.text in names.ordered:
        raise names.report("E0209", f"`{word}` is already the name of a process type", word.span, "choose another name")
    taken[word.text] = word.span


def _check_constant(member: syntax.GivenMember, names: Names) -> Variable:
    """Check a `given` constant. The checker enumerates its values, so it must be finite or a `nat` that is bounded."""
    type_ = resolve_type(member.type, names)
    match type_:
        case BoolType():
            first: Value = False
        case EnumType(values):
            first = values[0]
        case IntType(low, _):
            first = low
        case NatType():
            first = 0
        case _:
            raise names.report(
                "E0314",
                f"a `given` constant cannot have type `{type_}`",
                member.type.span,
                FEW_VALUES,
                "for example, `int 1..3`",
            )
    constraint = GivenConstraint.DISTINCT if member.distinct else GivenConstraint.ANY
    return Variable(member.name.text, type_, first, True, member.name.span, constraint)


def _check_founders_variable(member: syntax.VariableMember, type_: SetType, names: Names) -> Variable:
    if not member.durable:
        hint = f"declare it as `durable {member.name}: {type_} = {FOUNDERS}`"
        raise names.report(
            "E0320", "a variable that starts as `founders` must be durable", member.name.span, "lost in a restart", hint
        )
    return Variable(member.name.text, type_, frozenset(), True, member.name.span, founders=True, output=member.output)


def _flatten_variable(member: syntax.VariableMember, shape: CompoundType, names: Names) -> list[Variable]:
    values = _flatten_initial_value(member.initial, shape, names)
    part_of = Part(member.name.text, shape.element is not None) if shape.entry is None else None
    whole, span = member.name.text, member.name.span
    return [
        Variable(
            part_name(whole, name), type_, value, member.durable, span, part=part_of, whole=whole, output=member.output
        )
        for (name, type_), value in zip(shape.fields, values, strict=True)
    ]


def _flatten_initial_value(tree: syntax.Expression, compound: CompoundType, names: Names) -> tuple[Value, ...]:
    if compound.entry is not None:
        return _flatten_initial_value(tree, compound.entry, names)
    if isinstance(tree, syntax.Group):
        return _flatten_initial_value(tree.inner, compound, names)
    if compound.keys is not None:
        return tuple(evaluate_initializer(tree, value_type, names) for _, value_type in compound.fields)
    if compound.element is not None:
        if isinstance(tree, syntax.SetLiteral) and not tree.elements:
            return (0,) * len(compound.fields)
        label = "expected `{}`"
        raise names.report(
            "E0301", f"invalid initial value for type `{compound}`", tree.span, label, "a list starts empty"
        )
    if isinstance(tree, syntax.TupleLiteral) and len(tree.elements) == len(compound.fields):
        pairs = zip(tree.elements, compound.fields, strict=True)
        return tuple(evaluate_initializer(element, field, names) for element, (_, field) in pairs)
    field_list = ", ".join(name for name, _ in compound.fields)
    raise names.report("E0301", f"invalid initial value for type `{compound}`", tree.span, f"expected `({field_list})`")


# Types ---------------------------------------------------------------------------------------------------------------


def declare_record(item: syntax.RecordItem, names: Names) -> None:
    """Add a record type to `names.records`. Raise `AlreadyReportedError` if it is invalid."""
    fields: list[tuple[str, Type]] = []
    for field in item.fields:
        if any(field.name.text == known for known, _ in fields):
            raise names.report("E0209", f"`{field.name}` is declared twice", field.name.span, "duplicate declaration")
        type_ = resolve_type(field.type, names)
        if isinstance(type_, MapType):
            raise names.report(
                "E0206", "a record cannot contain a map", field.type.span, "expected a type other than a map"
            )
        fields.append((field.name.text, type_))
    names.records[item.name.text] = CompoundType(item.name.text, tuple(fields))


def resolve_shape(tree: syntax.TypeExpression, names: Names) -> Shape:
    """Resolve a type expression that may denote a compound type. Raise `AlreadyReportedError` if it is invalid."""
    match tree:
        case syntax.NamedType(word, _) if word.text in names.records:
            return names.records[word.text]
        case syntax.ListOf(high=high):
            element_type = _check_list_element_type(tree, names)
            entries = tuple((str(position), element_type) for position in range(1, high + 1))
            return CompoundType(f"list 0..{high} of {element_type}", ((SIZE, IntType(0, high)), *entries), element_type)
        case syntax.TableOf(low, high, value, span):
            if not 0 <= low < high <= low + MAX_LIST_LENGTH - 1:
                label = f"expected a range of 2 to {MAX_LIST_LENGTH} non-negative keys"
                raise names.report("E0205", f"invalid key range {low}..{high}", span, label)
            value_type = resolve_type(value, names)
            if isinstance(value_type, MapType):
                raise names.report(
                    "E0206", "maps cannot be nested", span, "expected a scalar, an option or a set as the value type"
                )
            keys = range(low, high + 1)
            type_name = f"map from {low}..{high} to {value_type}"
            return CompoundType(type_name, tuple((str(key), value_type) for key in keys), keys=keys)
        case syntax.MapFrom(key, value, _) if isinstance(entry := resolve_shape(value, names), CompoundType):
            if entry.entry is not None:
                raise names.report(
                    "E0206", "maps cannot be nested", tree.span, "expected a value type other than a map"
                )
            kind = ProcessType(names.resolve_kind(key))
            fields: list[tuple[str, Type]] = []
            for name, element_type in entry.fields:
                assert not isinstance(element_type, MapType)
                fields.append((name, MapType(kind, element_type)))
            return CompoundType(f"map from {kind} to {entry}", tuple(fields), None, entry)
        case _:
            return resolve_type(tree, names)


def _check_list_element_type(tree: syntax.ListOf, names: Names) -> Type:
    """Check a list type and return its element type.

    Elements must be numbers that include 0, because lists are compared entry by entry and missing entries read as 0.
    """
    element_type = resolve_type(tree.of, names)
    if tree.low != 0 or not 1 <= tree.high <= MAX_LIST_LENGTH:
        label = f"expected `list 0..N of {element_type}`, with N from 1 to {MAX_LIST_LENGTH}"
        raise names.report("E0205", f"invalid list length {tree.low}..{tree.high}", tree.span, label)
    if not (
        isinstance(element_type, NatType)
        or (isinstance(element_type, IntType) and element_type.low <= 0 <= element_type.high)
    ):
        hint = "missing list entries read as 0, so the element type must include 0"
        if isinstance(element_type, ProcessType):
            map_type = f"`map from {element_type} to int 0..{tree.high}`"
            hint = f"to model a queue of processes, store each one's position: {map_type}"
        raise names.report(
            "E0206",
            f"a list cannot contain `{element_type}`",
            tree.of.span,
            "expected `nat`, or a range that includes 0",
            hint,
        )
    return element_type


# Locals --------------------------------------------------------------------------------------------------------------


def bind_all(
    word: syntax.Word, shape: Shape, context: Context, names: Names, part_types: Sequence[Type] = ()
) -> tuple[tuple[Local, ...], Context]:
    """Bind `word` to a local, or to one local per part of a compound type. Return them and the extended scope.

    `part_types`, if given, replaces the types of the parts.
    """
    if not isinstance(shape, CompoundType):
        local = bind(word, shape, context, names)
        return (local,), context.with_local(local)
    reject_reserved_name(word, names)
    reject_shadowing(word, context, names)
    words = (syntax.Word(part_name(word.text, name), word.span) for name, _ in shape.fields)
    parts = map(names.create_local, words, part_types or [type_ for _, type_ in shape.fields])
    locals = tuple(replace(part, part_of=word.text) for part in parts)
    return locals, context.with_parts(word, shape, locals)


def bind_parameters(
    trees: tuple[syntax.Parameter, ...], context: Context, names: Names
) -> tuple[tuple[Local, ...], Context]:
    """Bind the parameters of a procedure or definition, and return their locals and the extended scope."""
    parameters: list[Local] = []
    for parameter, shape in zip(trees, resolve_shapes(trees, names), strict=True):
        locals, context = bind_all(parameter.name, shape, context, names)
        parameters += locals
    return tuple(parameters), context


def resolve_shapes(parameters: tuple[syntax.Parameter, ...], names: Names) -> tuple[Shape, ...]:
    """Return the types of some parameters before flattening."""
    return tuple(resolve_shape(parameter.type, names) for parameter in parameters)
