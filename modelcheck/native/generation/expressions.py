"""Translate spec expressions to C expressions. See `values` for the C representation of values."""

from collections.abc import Mapping
from dataclasses import field, replace
from typing import assert_never

from oneleader.modelcheck.native.generation.history_variables import quantify_leaders, quantify_messages
from oneleader.modelcheck.native.generation.rows import emit_row_address
from oneleader.modelcheck.native.generation.values import (
    c_type,
    emit_all_processes,
    emit_constant,
    field_name,
    fresh_name,
    kind_name,
    local_name,
)
from oneleader.modelcheck.native.states.state_layout import Layout, UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.pairs import expand_pair_quantifier
from oneleader.spec.types import MapType, OptionType, kind_of

SMALL_LITERAL = 10**9


@immutable
class Context:
    """The C names that are in scope for an expression.

    `state` is the array of all rows. In a handler, `mine` maps the process's own variables to the C variables that hold
    them. Elsewhere they are read from the row of process `me`.
    """

    layout: Layout
    kind: str | None
    me: str
    state: str
    after: str | None = None
    mine: Mapping[str, str] | None = None
    maps: Mapping[int, str] = field(default_factory=dict)
    """The C arrays that hold map-typed locals, by identity."""

    @property
    def model(self) -> Model:
        return self.layout.model


def emit_row(context: Context, kind: str, process: str, state: str | None = None) -> str:
    """Return a C expression for the row of a process."""
    return emit_row_address(context.layout, context.model.kind_index[kind], process, state or context.state)


def emit_expression(part: ir.Expression, context: Context) -> str:
    """Translate an expression to C. For an expression of map type, use `emit_map_entry` instead."""

    def to_c(operand: ir.Expression) -> str:
        return emit_expression(operand, context)

    assert not isinstance(part.type, MapType), "C would use the address of the map"
    match part:
        case ir.Constant():
            return emit_constant(part.value, part.type)
        case ir.Local():
            return local_name(part)
        case ir.Self():
            return context.me
        case ir.Read():
            return _read(part, context, None)
        case ir.Entry():
            return emit_map_entry(part.map, to_c(part.key), context)
        case ir.Not():
            return f"(!{to_c(part.operand)})"
        case ir.Logical():
            left, right = to_c(part.left), to_c(part.right)
            match part.connective:
                case ir.Connective.AND:
                    return f"({left} && {right})"
                case ir.Connective.OR:
                    return f"({left} || {right})"
                case ir.Connective.IMPLIES:
                    return f"(!{left} || {right})"
                case _:
                    assert_never(part.connective)
        case ir.Compare():
            return _emit_compare(part, context)
        case ir.Arithmetic():
            return _emit_arithmetic(part, context)
        case ir.OneOf() if isinstance(part.value.type, MapType):
            tests = (ir.Compare(ir.Comparison.EQUAL, part.value, other) for other in part.alternatives)
            return f"({' || '.join(map(to_c, tests)) or '0'})"
        case ir.OneOf():
            name = fresh_name("v")
            value = f"{c_type(part.value.type)} {name} = {to_c(part.value)};"
            return f"({{ {value} {' || '.join(f'{name} == {to_c(a)}' for a in part.alternatives) or '0'}; }})"
        case ir.Member():
            name = fresh_name("v")
            inside = f"(({to_c(part.set)}) >> {name} & 1)"
            if isinstance(part.element.type, OptionType):
                inside = f"({name} >= 0 && {inside})"
            return f"({{ int64_t {name} = {to_c(part.element)}; (int64_t){inside}; }})"
        case ir.Subset():
            return f"(({to_c(part.left)} & ~{to_c(part.right)}) == 0)"
        case ir.SetOf():
            return (
                "("
                + (" | ".join(f"UINT64_C(1) << {to_c(expression)}" for expression in part.elements) or "UINT64_C(0)")
                + ")"
            )
        case ir.Everyone():
            return emit_all_processes(context.model, part.type.of.kind)
        case ir.Comprehension():
            result = fresh_name("f")
            body = f"if ({to_c(part.condition)}) {result} |= UINT64_C(1) << {local_name(part.variable)};"
            return f"({{ uint64_t {result} = 0; {_emit_loop(part.variable, part.domain, body, context)} {result}; }})"
        case ir.SetOperation():
            left, right = to_c(part.left), to_c(part.right)
            match part.operator:
                case ir.SetOperator.UNION:
                    return f"({left} | {right})"
                case ir.SetOperator.DIFFERENCE:
                    return f"({left} & ~{right})"
                case ir.SetOperator.INTERSECTION:
                    return f"({left} & {right})"
                case _:
                    assert_never(part.operator)
        case ir.ElapsedTicks() | ir.IsPaused():
            raise AssertionError("the clocks of a model are variables")
        case ir.Size():
            return f"((int64_t)__builtin_popcountll({to_c(part.set)}))"
        case ir.Quantification():
            result = fresh_name("q")
            exists = part.quantifier is ir.Quantifier.EXISTS
            test = to_c(part.body) if exists else f"!{to_c(part.body)}"
            body = f"if ({test}) {{ {result} = {int(exists)}; break; }}"
            loop = _emit_loop(part.variable, part.domain, body, context)
            return f"({{ int64_t {result} = {int(not exists)}; {loop} {result}; }})"
        case ir.Conditional():
            return f"({to_c(part.condition)} ? {to_c(part.yes)} : {to_c(part.no)})"
        case ir.Neighbour():
            size = context.model.size(part.type.kind)
            return f"(({to_c(part.process)} + {part.offset % size}) % {size})"
        case ir.Apply():
            return _emit_apply(part, context, None)
        case ir.IsArmed():
            kind = kind_of(part.process.type)
            return f"{kind_name(kind)}___armed_{part.timer}({emit_row(context, kind, to_c(part.process))})"
        case ir.IsUp():
            kind = kind_of(part.process.type)
            return f"{kind_name(kind)}___up({emit_row(context, kind, to_c(part.process))})"
        case ir.MessageQuantification():
            if part.is_beside and context.layout.model.network.is_growing_set:
                return to_c(expand_pair_quantifier(part))
            return quantify_messages(part, to_c(part.body), context.layout, context.state)
        case ir.LeaderQuantification():
            return quantify_leaders(part, to_c(part.body), context.layout, context.state)
        case ir.Next():
            assert context.after is not None
            return emit_expression(part.operand, replace(context, state=context.after, after=None))
        case _:
            assert_never(part)


def emit_set_loop(variable: str, domain: str, size: int, body: str) -> str:
    """Return a C loop over the members of a set."""
    members = fresh_name("s")
    return (
        f"uint64_t {members} = {domain}; for (int64_t {variable} = 0; {variable} < {size}; {variable}++) "
        f"if ({members} >> {variable} & 1) {{ {body} }}"
    )


def _emit_loop(variable: ir.Local, domain: ir.Expression, body: str, context: Context) -> str:
    size = context.model.size(kind_of(variable.type))
    return emit_set_loop(local_name(variable), emit_expression(domain, context), size, body)


def _read(part: ir.Read, context: Context, key: str | None) -> str:
    if isinstance(part.process, ir.Self) and context.mine is not None:
        name = context.mine[part.variable]
        return name if key is None else f"{name}[{key}]"
    kind = kind_of(part.process.type)
    row = emit_row(context, kind, emit_expression(part.process, context))
    return f"{field_name(kind, part.variable)}({row}{'' if key is None else f', {key}'})"


def emit_map_entry(part: ir.Expression, key: str, context: Context) -> str:
    """Return a C expression for the entry of a map at `key`, which is itself a C expression."""
    match part:
        case ir.Read():
            return _read(part, context, key)
        case ir.Local():
            return f"{context.maps[part.identity]}[{key}]"
        case ir.Conditional():
            yes, no = emit_map_entry(part.yes, key, context), emit_map_entry(part.no, key, context)
            return f"({emit_expression(part.condition, context)} ? {yes} : {no})"
        case ir.Apply():
            return _emit_apply(part, context, key)
        case ir.Next():
            assert context.after is not None
            return emit_map_entry(part.operand, key, replace(context, state=context.after, after=None))
        case _:
            raise UnsupportedModelError(
                f"the native engine does not support a map expression of type {type(part).__name__}"
            )


def _emit_apply(part: ir.Apply, context: Context, key: str | None) -> str:
    definition = context.model.protocol.definition(part.definition)
    bound = []
    for parameter, argument in zip(definition.parameters, part.arguments, strict=True):
        if isinstance(parameter.type, MapType):
            raise UnsupportedModelError(f"the native engine does not support the map parameter of {definition.name}")
        bound.append(f"{c_type(parameter.type)} {local_name(parameter)} = {emit_expression(argument, context)};")
    inner = context
    if part.process is not None and not isinstance(part.process, ir.Self):
        me = fresh_name("p")
        bound.append(f"int64_t {me} = {emit_expression(part.process, context)};")
        inner = replace(context, me=me, kind=kind_of(part.process.type), mine=None)
    if key is None:
        body = emit_expression(definition.body, inner)
    else:
        key_name = fresh_name("k")
        bound.append(f"int64_t {key_name} = {key};")
        body = emit_map_entry(definition.body, key_name, inner)
    return f"({{ {' '.join(bound)} {body}; }})"


_COMPARISONS = {
    ir.Comparison.EQUAL: "==",
    ir.Comparison.DIFFERENT: "!=",
    ir.Comparison.LESS: "<",
    ir.Comparison.LESS_EQUAL: "<=",
    ir.Comparison.GREATER: ">",
    ir.Comparison.GREATER_EQUAL: ">=",
}


def _emit_compare(part: ir.Compare, context: Context) -> str:
    operator = _COMPARISONS[part.comparison]
    if isinstance(part.left.type, MapType):
        key, same = fresh_name("k"), fresh_name("q")
        size = context.model.size(part.left.type.key.kind)
        test = f"{emit_map_entry(part.left, key, context)} != {emit_map_entry(part.right, key, context)}"
        loop = f"for (int64_t {key} = 0; {key} < {size}; {key}++) if ({test}) {same} = 0;"
        return f"({{ int64_t {same} = 1; {loop} {same if operator == '==' else f'!{same}'}; }})"
    return f"({emit_expression(part.left, context)} {operator} {emit_expression(part.right, context)})"


def _emit_arithmetic(part: ir.Arithmetic, context: Context) -> str:
    left, right = emit_expression(part.left, context), emit_expression(part.right, context)
    operands = part.left, part.right
    is_small = [
        isinstance(operand, ir.Size) or (isinstance(operand, ir.Constant) and abs(operand.value) < SMALL_LITERAL)
        for operand in operands
    ]
    match part.operator:
        case ir.Operator.TIMES:
            has_size = any(isinstance(operand, ir.Size) for operand in operands)
            return f"({left} * {right})" if all(is_small) and has_size else f"times({left}, {right})"
        case ir.Operator.PLUS | ir.Operator.MINUS:
            # A spec is too short to overflow by adding small numbers, but it can double a number many times.
            return f"{'' if any(is_small) else 'check_magnitude'}({left} {part.operator.value} {right})"
        case ir.Operator.MINIMUM | ir.Operator.MAXIMUM:
            a, b = fresh_name("a"), fresh_name("b")
            operator = "<" if part.operator is ir.Operator.MINIMUM else ">"
            return f"({{ int64_t {a} = {left}, {b} = {right}; {a} {operator} {b} ? {a} : {b}; }})"
        case _:
            assert_never(part.operator)
