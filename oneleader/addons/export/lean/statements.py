"""Translate statements to Lean. Each statement rebinds the state `s` to its new value."""

from collections.abc import Callable, Iterable, Iterator
from typing import assert_never

from oneleader.addons.export.lean.expressions import Context, translate_expression, translate_membership
from oneleader.addons.export.lean.text import (
    APPLIED,
    ATOM,
    COMPARED,
    FALSE,
    SUM,
    TRUE,
    Text,
    application,
    apply_comparison,
    choice,
    conjunction,
    disjunction,
    function,
    negation,
)
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import walk_nodes

type Lines = list[str]
FAILED = ("failed",)
Field = tuple[str, ...]


def emit_update(context: Context, field: Field, value: str) -> str:
    return f"let s := {{ s with {context.lean_names.fields[field]} := {value} }}"


def put(context: Context, field: Field, value: Text, key: str | None = None) -> str:
    """Return the line that updates a field at `key`, which defaults to the current process."""
    return emit_update(
        context, field, f"put s.{context.lean_names.fields[field]} {key or context.me} {value.parenthesize_below(ATOM)}"
    )


def translate_block(statements: tuple[ir.Statement, ...], context: Context, kind: ir.ProcessKind) -> Lines:
    """Translate a block to lines that evaluate to the final state."""
    lines: Lines = []
    for position, statement in enumerate(statements):
        if isinstance(statement, ir.If) and position + 1 == len(statements):
            return [*lines, *_translate_if(statement, context, kind)]
        made, context = _translate_statement(statement, context, kind)
        lines += made
    return [*lines, "s"]


def _translate_if(statement: ir.If, context: Context, kind: ir.ProcessKind) -> Lines:
    lines: Lines = []
    word = "if"
    for arm in statement.arms:
        head = "else" if arm.condition is None else f"{word} {translate_expression(arm.condition, context).text} then"
        lines += [head, *(f"  {line}" for line in translate_block(arm.body, context, kind))]
        word = "else if"
    return lines if statement.arms[-1].condition is None else [*lines, "else s"]


def _translate_statement(statement: ir.Statement, context: Context, kind: ir.ProcessKind) -> tuple[Lines, Context]:
    lean_names = context.lean_names
    match statement:
        case ir.Assign():
            return _assign(statement, context, kind), context
        case ir.If():
            return [
                f"let s : {context.lean_names.state} :=",
                *(f"  {line}" for line in _translate_if(statement, context, kind)),
            ], context
        case ir.Send(message, arguments, receiver):
            to = translate_expression(receiver, context)

            def is_it(recipient: str) -> Text:
                return apply_comparison(Text(recipient), "=", to)

            def is_held(recipient: str) -> Text:
                return apply_comparison(to, "=", Text(f"some {recipient}", APPLIED))

            is_to = is_held if isinstance(receiver.type, types.OptionType) else is_it
            return _translate_send(lean_names.protocol.message(message), arguments, is_to, context), context
        case ir.Broadcast(message, arguments):
            declared = lean_names.protocol.message(message)

            def is_other(recipient: str) -> Text:
                return (
                    apply_comparison(Text(recipient), "≠", Text(context.me)) if declared.receiver == kind.name else TRUE
                )

            return _translate_send(declared, arguments, is_other, context), context
        case ir.Reset(timer):
            return [put(context, ("timer", kind.name, timer), TRUE)], context
        case ir.Stop(timer):
            return [put(context, ("timer", kind.name, timer), FALSE)], context
        case ir.Let(local, value):
            inside, (name,) = context.bind_locals(local)
            return [
                (
                    f"let {name} : {lean_names.translate_type(local.type)} := "
                    f"{translate_expression(value, context, local.type).text}"
                )
            ], inside
        case ir.For():
            return _translate_for(statement, context, kind), context
        case ir.Call(procedure, arguments):
            declared_procedure = lean_names.protocol.procedure(procedure)
            pairs = list(zip(arguments, declared_procedure.parameters, strict=True))
            lines = [line for value, p in pairs for line in _check_range(value, p.type, context)]
            given = [translate_expression(value, context, p.type) for value, p in pairs]
            call = application(lean_names.procedures[procedure], Text("s"), Text(context.me), *given)
            return [*lines, f"let s := {call.text}"], context
        case ir.Pass():
            return [], context
        case ir.Assert(condition):
            return [_record_failure(negation(translate_expression(condition, context)), context)], context
        case ir.Unreachable():
            return [_record_failure(TRUE, context)], context
        case ir.Wait():
            raise lean_names.refuse("`wait`", "the Lean export cannot postpone a message", statement.span)
        case ir.Choose():
            raise lean_names.refuse("`choose`", "the Lean export supports only deterministic handlers", statement.span)
        case _:
            assert_never(statement)


def _assign(statement: ir.Assign, context: Context, kind: ir.ProcessKind) -> Lines:
    type_: types.Type = kind.variable(statement.variable).type
    field = ("variable", kind.name, statement.variable)
    if not isinstance(type_, types.MapType) or (
        isinstance(statement.value.type, types.MapType) and statement.key is None
    ):
        return [
            *_check_range(statement.value, type_, context),
            put(context, field, translate_expression(statement.value, context, type_)),
        ]
    value = translate_expression(statement.value, context, type_.value)
    check = _check_range(statement.value, type_.value, context)
    if statement.key is None:
        return [*check, put(context, field, function(("_",), value))]
    entries = f"s.{context.lean_names.fields[field]} {context.me}"
    key = translate_expression(statement.key, context).parenthesize_below(ATOM)
    return [*check, put(context, field, application("put", Text(entries, APPLIED), Text(key), value))]


def _translate_send(
    message: ir.Message, arguments: tuple[ir.Expression, ...], is_to: Callable[[str], Text], context: Context
) -> Lines:
    """Return the lines that put a message in flight to every process that satisfies `is_to`."""
    pairs = list(zip(arguments, message.parameters, strict=True))
    lines = [line for value, (_, type_) in pairs for line in _check_range(value, type_, context)]
    field = context.lean_names.fields["message", message.name]
    names = context.names.open_scope()
    sender, to, *parameter_names = [
        names.allocate(name) for name in ("sender", "to", *(name for name, _ in message.parameters))
    ]
    matches = [apply_comparison(Text(sender), "=", Text(context.me)), is_to(to)]
    for name, (value, (_, type_)) in zip(parameter_names, pairs, strict=True):
        carried = translate_expression(value, context, type_)
        if isinstance(type_, types.SetType | types.MapType) or context.lean_names.translate_type(type_) == "Prop":
            matches.append(Text(f"{name} = {carried.parenthesize_below(SUM)}", COMPARED))
        else:
            matches.append(apply_comparison(Text(name), "=", carried))
    before = application(f"s.{field}", *map(Text, (sender, to, *parameter_names)))
    now = disjunction(before, conjunction(*matches))
    return [*lines, emit_update(context, ("message", message.name), function((sender, to, *parameter_names), now).text)]


# Failures ------------------------------------------------------------------------------------------------------------


def _record_failure(when: Text, context: Context) -> str:
    return emit_update(context, FAILED, disjunction(Text(f"s.{context.lean_names.fields[FAILED]}"), when).text)


def _check_range(value: ir.Expression, type_: types.Type, context: Context) -> Lines:
    """Return the lines that record a failure if a value is outside the type that stores it."""
    if fits(value, type_, context.lean_names.protocol):
        return []
    inner = type_.of if isinstance(type_, types.OptionType) else type_
    if not isinstance(inner, types.IntType) or isinstance(value.type, types.OptionType | types.MapType):
        raise context.lean_names.refuse(
            "a value that may be out of range", f"the Lean export cannot check the range of `{type_}`", value.span
        )
    written = translate_expression(value, context)
    outside = [apply_comparison(written, ">", Text(str(inner.high)))]
    outside += [apply_comparison(written, "<", Text(str(inner.low)))] if inner.low > 0 else []
    return [_record_failure(disjunction(*outside), context)]


def fits(value: ir.Expression, type_: types.Type, protocol: Protocol) -> bool:
    """Return whether a value is statically known to be in a type. All numbers are natural, so a `nat` holds any."""
    match type_:
        case types.OptionType(inner) | types.MapType(_, inner) if isinstance(value.type, type(type_)):
            is_none = isinstance(value, ir.Constant) and value.value is None
            return is_none or (_inside(value.type, inner) and (not _has_range(inner) or _is_as_typed(value, protocol)))
        case types.OptionType(inner) | types.MapType(_, inner):
            return fits(value, inner, protocol)
        case types.IntType(low, high):
            if isinstance(value, ir.Constant):
                return bool(low <= value.value <= high)
            return _inside(value.type, type_) and _is_as_typed(value, protocol)
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.NumberType()
            | types.ProcessType()
            | types.SetType()
        ):
            return True
        case _:
            assert_never(type_)


def _has_range(type_: types.Type) -> bool:
    return isinstance(type_.of if isinstance(type_, types.OptionType) else type_, types.IntType)


def _is_as_typed(value: ir.Expression, protocol: Protocol) -> bool:
    """Return whether a value is known to be in the range of its own type.

    The arguments of a definition are not range-checked, and neither is the value of a `let`.
    """
    match value:
        case ir.Apply(definition):
            return _is_as_typed(protocol.definition(definition).body, protocol)
        case ir.Local(identity):
            if any(
                parameter.identity == identity
                for definition in protocol.definitions
                for parameter in definition.parameters
            ):
                return False
            steps = walk_nodes(protocol.routines)
            named = (step.value for step in steps if isinstance(step, ir.Let) and step.local.identity == identity)
            return all(_is_as_typed(item, protocol) for item in named)
        case ir.Conditional(_, yes, no):
            return _is_as_typed(yes, protocol) and _is_as_typed(no, protocol)
        case (
            ir.Constant()
            | ir.Self()
            | ir.Read()
            | ir.Entry()
            | ir.Not()
            | ir.Logical()
            | ir.Compare()
            | ir.Arithmetic()
            | ir.OneOf()
        ) | (
            ir.Member()
            | ir.Subset()
            | ir.SetOf()
            | ir.Everyone()
            | ir.Comprehension()
            | ir.SetOperation()
            | ir.Size()
            | ir.Quantification()
            | ir.Neighbour()
        ):
            return True
        case (
            ir.IsArmed()
            | ir.IsUp()
            | ir.ElapsedTicks()
            | ir.IsPaused()
            | ir.Next()
            | ir.MessageQuantification()
            | ir.LeaderQuantification()
        ):
            return True
        case _:
            assert_never(value)


def _inside(source: types.Type, other: types.Type) -> bool:
    if isinstance(source, types.OptionType):
        source = source.of
    elif isinstance(source, types.MapType):
        source = source.value
    if isinstance(other, types.OptionType | types.MapType):
        return _inside(source, other.of if isinstance(other, types.OptionType) else other.value)
    if not isinstance(other, types.IntType):
        return True
    return isinstance(source, types.IntType) and other.low <= source.low and source.high <= other.high


# Loops ---------------------------------------------------------------------------------------------------------------


def _translate_for(statement: ir.For, context: Context, kind: ir.ProcessKind) -> Lines:
    """Translate a loop by running each iteration independently and merging the results.

    This is valid because an iteration only sends to its own process and assigns the map entries at that process.
    """
    lean_names = context.lean_names
    inside, (each,) = context.bind_locals(statement.variable)
    done, sender = inside.names.allocate("done"), inside.names.allocate("sender")
    type_ = lean_names.translate_type(statement.variable.type)
    lines = [f"let {done} (s : {lean_names.state}) ({each} : {type_}) : {lean_names.state} :="]
    lines += [f"  {line}" for line in translate_block(statement.body, inside, kind)]
    is_in = translate_membership(statement.domain, Text(each), inside)
    parts = []
    for field in find_changed_fields(statement.body, lean_names.protocol, kind):
        name = lean_names.fields[field]
        match field[0]:
            case "variable":
                entry = Text(f"({done} s {each}).{name} {context.me} {each}"), Text(f"s.{name} {context.me} {each}")
                parts.append(f"{name} := put s.{name} {context.me} (fun {each} => {choice(is_in, *entry).text})")
            case "message":
                carried = [inside.names.allocate(item) for item, _ in lean_names.protocol.message(field[1]).parameters]
                given = " ".join((sender, each, *carried))
                sent = conjunction(is_in, Text(f"({done} s {each}).{name} {given}", APPLIED))
                now = disjunction(Text(f"s.{name} {given}", APPLIED), sent)
                parts.append(f"{name} := fun {given} => {now.text}")
            case "failed":
                fails = conjunction(is_in, Text(f"({done} s {each}).{name}"))
                parts.append(f"{name} := s.{name} \N{LOGICAL OR} ∃ {each}, {fails.text}")
            case _:
                raise TypeError(f"{field} is nothing that a loop changes")
    return [*lines, f"let s := {{ s with {', '.join(parts)} }}"] if parts else []


def find_changed_fields(
    statements: Iterable[ir.Statement], protocol: Protocol, kind: ir.ProcessKind
) -> tuple[Field, ...]:
    """Return the distinct fields of the state that the statements may change."""
    return tuple(dict.fromkeys(_iter_changed_fields(statements, protocol, kind)))


def _iter_changed_fields(
    statements: Iterable[ir.Statement], protocol: Protocol, kind: ir.ProcessKind
) -> Iterator[Field]:
    for statement in statements:
        match statement:
            case ir.Assign(variable, _, value):
                yield "variable", kind.name, variable
                type_ = kind.variable(variable).type
                if not fits(value, type_, protocol):
                    yield FAILED
            case ir.If(arms):
                for arm in arms:
                    yield from _iter_changed_fields(arm.body, protocol, kind)
            case ir.Send(message, arguments) | ir.Broadcast(message, arguments):
                yield "message", message
                declared = protocol.message(message).parameters
                if not all(fits(value, type_, protocol) for value, (_, type_) in zip(arguments, declared, strict=True)):
                    yield FAILED
            case ir.Reset(timer) | ir.Stop(timer):
                yield "timer", kind.name, timer
            case ir.For(_, _, inner):
                yield from _iter_changed_fields(inner, protocol, kind)
            case ir.Call(name, arguments):
                procedure = protocol.procedure(name)
                if not all(fits(v, p.type, protocol) for v, p in zip(arguments, procedure.parameters, strict=True)):
                    yield FAILED
                yield from _iter_changed_fields(procedure.body, protocol, kind)
            case ir.Assert() | ir.Unreachable():
                yield FAILED
            case ir.Let() | ir.Pass() | ir.Wait() | ir.Choose():
                pass
            case _:
                assert_never(statement)


def may_fail(protocol: Protocol) -> bool:
    """Return whether any handler or procedure may fail, including procedures that are never called."""
    return any(
        FAILED in _iter_changed_fields(routine.body, protocol, protocol.kind(routine.kind))
        for routine in protocol.routines
    )
