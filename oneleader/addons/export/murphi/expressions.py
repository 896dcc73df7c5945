"""Translate expressions to Murphi. The `values` module describes how values are represented."""

from collections.abc import Mapping
from dataclasses import replace
from typing import NamedTuple, assert_never

from oneleader.addons.export.instance import Names
from oneleader.addons.export.murphi.history_variables import quantify_leaders, quantify_messages
from oneleader.addons.export.murphi.names import Tables, format_constant, process_constants, translate_type
from oneleader.addons.export.murphi.text import (
    ATOM,
    FALSE,
    OTHER,
    SUM,
    TRUE,
    Code,
    all_of,
    any_of,
    compare,
    conditional,
    implies,
    negate,
    operand,
)
from oneleader.addons.export.murphi.values import (
    MapCode,
    OptionCode,
    SetCode,
    ValueCode,
    build_set,
    read_variable,
    select_value,
)
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.pairs import expand_pair_quantifier
from oneleader.spec.traversal import inline_definitions, list_free_locals, walk_expression
from oneleader.spec.types import MapType, SetType, Type, is_number, is_scalar, kind_of


@immutable
class Scope:
    """The context of an expression: the process that `self` denotes, the locals, and the identifier allocator.

    If variables are read in the state before the step, `before` maps each process type to the copy of its states.
    """

    tables: Tables
    me: Code | None
    locals: Mapping[int, ValueCode]
    names: Names
    before: Mapping[str, str] | None = None


# Values --------------------------------------------------------------------------------------------------------------


def translate_scalar(expression: ir.Expression, scope: Scope) -> Code:
    """Translate a scalar, or the content of an option that is known to be present."""
    translated = translate_value(expression, scope)
    if isinstance(translated, OptionCode):
        return translated.value
    assert isinstance(translated, Code), expression
    return translated


def translate_set(expression: ir.Expression, scope: Scope) -> SetCode:
    translated = translate_value(expression, scope)
    assert isinstance(translated, SetCode), expression
    return translated


def translate_value(expression: ir.Expression, scope: Scope) -> ValueCode:
    """Translate an expression to its `ValueCode` representation."""
    tables = scope.tables
    match expression:
        case ir.Constant():
            if expression.value is None:
                return OptionCode(FALSE, FALSE)
            if isinstance(expression.value, frozenset):
                return SetCode(lambda element: FALSE)
            negative = is_number(expression.type) and expression.value < 0
            return Code(format_constant(expression.value, tables), SUM if negative else ATOM)
        case ir.Local():
            return scope.locals[expression.identity]
        case ir.Self():
            assert scope.me is not None
            return scope.me
        case ir.Read():
            return _read(expression, scope)
        case ir.Entry():
            mapped = translate_value(expression.map, scope)
            assert isinstance(mapped, MapCode)
            return mapped.entry(translate_scalar(expression.key, scope))
        case ir.Not():
            return negate(translate_scalar(expression.operand, scope))
        case ir.Logical():
            left, right = translate_scalar(expression.left, scope), translate_scalar(expression.right, scope)
            match expression.connective:
                case ir.Connective.AND:
                    return all_of((left, right))
                case ir.Connective.OR:
                    return any_of((left, right))
                case ir.Connective.IMPLIES:
                    return implies(left, right)
                case _:
                    assert_never(expression.connective)
        case ir.Compare():
            return _translate_comparison(expression, scope)
        case ir.Arithmetic():
            return _translate_arithmetic(
                expression.operator, translate_scalar(expression.left, scope), translate_scalar(expression.right, scope)
            )
        case ir.OneOf():
            subject = translate_value(expression.value, scope)
            parts = [
                translate_equality(subject, translate_value(a, scope), a.type, scope) for a in expression.alternatives
            ]
            return any_of(parts)
        case ir.Member():
            element = translate_value(expression.element, scope)
            contains = translate_set(expression.set, scope).contains
            if isinstance(element, OptionCode):
                return FALSE if element.is_present == FALSE else all_of((element.is_present, contains(element.value)))
            assert isinstance(element, Code)
            return contains(element)
        case ir.Subset():
            left_set, right_set = translate_set(expression.left, scope), translate_set(expression.right, scope)
            name, variable = _allocate_variable(kind_of(expression.left.type), scope)
            inside = implies(left_set.contains(variable), right_set.contains(variable))
            return _for_all(name, kind_of(expression.left.type), inside, scope)
        case ir.SetOf():
            elements = [translate_scalar(element, scope) for element in expression.elements]
            return SetCode(lambda x: any_of(compare("=", x, element) for element in elements))
        case ir.Everyone():
            return SetCode(lambda element: TRUE)
        case ir.Comprehension():
            domain = translate_set(expression.domain, scope)
            condition = expression.condition
            identity = expression.variable.identity
            return SetCode(
                lambda x: all_of((domain.contains(x), translate_scalar(condition, bind(scope, identity, x))))
            )
        case ir.SetOperation():
            first_set, second_set = translate_set(expression.left, scope), translate_set(expression.right, scope)
            match expression.operator:
                case ir.SetOperator.UNION:
                    return SetCode(lambda x: any_of((first_set.contains(x), second_set.contains(x))))
                case ir.SetOperator.DIFFERENCE:
                    return SetCode(lambda x: all_of((first_set.contains(x), negate(second_set.contains(x)))))
                case ir.SetOperator.INTERSECTION:
                    return SetCode(lambda x: all_of((first_set.contains(x), second_set.contains(x))))
                case _:
                    assert_never(expression.operator)
        case ir.Size():
            return translate_size(expression, scope)
        case ir.Quantification():
            domain = translate_set(expression.domain, scope)
            kind = kind_of(expression.domain.type)
            name, variable = _allocate_variable(kind, scope, expression.variable.name)
            body = translate_scalar(expression.body, bind(scope, expression.variable.identity, variable))
            if expression.quantifier is ir.Quantifier.EXISTS:
                return _exists(name, kind, all_of((domain.contains(variable), body)), scope)
            return _for_all(name, kind, implies(domain.contains(variable), body), scope)
        case ir.MessageQuantification():
            if expression.is_beside and tables.instance.network.is_growing_set:
                return translate_scalar(expand_pair_quantifier(expression), scope)
            return quantify_messages(
                expression,
                lambda bindings: translate_scalar(expression.body, extend_scope(scope, bindings)),
                tables,
                scope.names,
            )
        case ir.LeaderQuantification():
            return quantify_leaders(
                expression,
                lambda bindings: translate_scalar(expression.body, extend_scope(scope, bindings)),
                tables,
                scope.names,
            )
        case ir.Conditional():
            chooser = translate_scalar(expression.condition, scope)
            return select_value(chooser, translate_value(expression.yes, scope), translate_value(expression.no, scope))
        case ir.Neighbour():
            count = tables.instance.size(expression.type.kind)
            other = expression.offset % count
            return Code(f"(({translate_scalar(expression.process, scope).as_operand()} + {other}) % {count})")
        case ir.Apply():
            return _translate_application(expression, scope)
        case ir.IsArmed():
            kind_names = tables.kinds[kind_of(expression.process.type)]
            return Code(f"{_locate_process_state(expression.process, scope)}.{kind_names.armed[expression.timer]}")
        case ir.IsUp():
            up = tables.kinds[kind_of(expression.process.type)].up
            return TRUE if up is None else Code(f"{_locate_process_state(expression.process, scope)}.{up}")
        case ir.Next():
            return translate_value(expression.operand, replace(scope, before=None))
        case ir.ElapsedTicks() | ir.IsPaused():
            raise TypeError(f"no variable, see spec.clocks: {expression}")
        case _:
            assert_never(expression)


def bind(scope: Scope, identity: int, bound: ValueCode) -> Scope:
    return extend_scope(scope, {identity: bound})


def extend_scope(scope: Scope, bound: Mapping[int, ValueCode]) -> Scope:
    """Return the scope extended with more locals."""
    return replace(scope, locals={**scope.locals, **bound})


def _locate_process_state(process: ir.Expression, scope: Scope) -> str:
    kind = kind_of(process.type)
    states = scope.tables.kinds[kind].states if scope.before is None else scope.before[kind]
    return f"{states}[{translate_scalar(process, scope).text}]"


def _read(expression: ir.Read, scope: Scope) -> ValueCode:
    kind = kind_of(expression.process.type)
    field = scope.tables.kinds[kind].fields[expression.variable]
    return read_variable(f"{_locate_process_state(expression.process, scope)}.{field}", expression.type)


def _translate_comparison(expression: ir.Compare, scope: Scope) -> Code:
    left, right = translate_value(expression.left, scope), translate_value(expression.right, scope)
    match expression.comparison:
        case ir.Comparison.EQUAL:
            return translate_equality(left, right, _get_comparison_type(expression), scope)
        case ir.Comparison.DIFFERENT:
            if isinstance(left, Code) and isinstance(right, Code):
                return compare("!=", left, right)
            return negate(translate_equality(left, right, _get_comparison_type(expression), scope))
        case ir.Comparison.GREATER | ir.Comparison.GREATER_EQUAL | ir.Comparison.LESS | ir.Comparison.LESS_EQUAL:
            smaller, larger = translate_scalar(expression.left, scope), translate_scalar(expression.right, scope)
            return compare(expression.comparison.value, smaller, larger)
        case _:
            assert_never(expression.comparison)


def _get_comparison_type(expression: ir.Compare) -> Type:
    """Return the type that determines how two values are compared. For sets and maps, it gives the index type."""
    return expression.left.type


def translate_equality(left: ValueCode, right: ValueCode, type_: Type, scope: Scope) -> Code:
    """Return the condition that two values of comparable types are equal."""
    match left, right:
        case Code(), Code():
            return compare("=", left, right)
        case OptionCode(), Code():
            return all_of((left.is_present, compare("=", left.value, right)))
        case Code(), OptionCode():
            return all_of((right.is_present, compare("=", left, right.value)))
        case OptionCode(), OptionCode():
            if right.is_present == FALSE:
                return negate(left.is_present)
            if left.is_present == FALSE:
                return negate(right.is_present)
            same = all_of((left.is_present, right.is_present, compare("=", left.value, right.value)))
            return any_of((all_of((negate(left.is_present), negate(right.is_present))), same))
        case SetCode(), SetCode():
            name, variable = _allocate_variable(kind_of(type_), scope)
            both = compare("=", left.contains(variable), right.contains(variable))
            return _for_all(name, kind_of(type_), both, scope)
        case MapCode(), MapCode():
            assert isinstance(type_, MapType)
            name, variable = _allocate_variable(type_.key.kind, scope)
            return _for_all(
                name,
                type_.key.kind,
                translate_equality(left.entry(variable), right.entry(variable), type_.value, scope),
                scope,
            )
    raise TypeError(f"not comparable: {left} and {right}")


def _translate_arithmetic(operator: ir.Operator, left: Code, right: Code) -> Code:
    match operator:
        case ir.Operator.MINIMUM:
            return conditional(compare("<", left, right), left, right)
        case ir.Operator.MAXIMUM:
            return conditional(compare(">", left, right), left, right)
        case ir.Operator.TIMES:
            return Code(f"{left.as_operand()} * {right.as_operand()}", SUM)
        case ir.Operator.MINUS | ir.Operator.PLUS:
            return Code(f"{operand(left)} {operator.value} {right.as_operand()}", SUM)
        case _:
            assert_never(operator)


def _allocate_variable(kind: str, scope: Scope, base_name: str = "") -> tuple[str, Code]:
    name = scope.names.allocate(base_name or kind[:1])
    return name, Code(name)


def _for_all(name: str, kind: str, body: Code, scope: Scope) -> Code:
    if body in (TRUE, FALSE):
        return body
    return Code(f"forall {name}: {scope.tables.kinds[kind].type} do {body.text} end", OTHER)


def _exists(name: str, kind: str, body: Code, scope: Scope) -> Code:
    if body in (TRUE, FALSE):
        return body
    return Code(f"exists {name}: {scope.tables.kinds[kind].type} do {body.text} end", OTHER)


# Functions -----------------------------------------------------------------------------------------------------------


def translate_size(expression: ir.Size, scope: Scope) -> Code:
    """Translate the size of a set.

    Counting needs a loop, so it becomes a function: one for each set expression, and one for each type of stored set.
    """
    tables = scope.tables
    kind = kind_of(expression.set.type)
    elements = translate_set(expression.set, scope)
    if isinstance(expression.set, ir.Everyone):
        return Code(str(tables.instance.size(kind)))
    if elements.place is not None:
        set_type = translate_type(expression.set.type, None, tables)
        if ("size", kind) not in tables.functions:
            name = tables.names.allocate(f"size_of_{set_type}")
            text = _render_count_function(name, [f"members: {set_type}"], kind, "members[member]", tables)
            tables.functions["size", kind] = (name, text)
        return Code(f"{tables.functions['size', kind][0]}({elements.place})")
    written = inline_definitions(expression.set, tables.instance.protocol)
    parameters, arguments, inner = extract_parameters(written, scope)
    key = ("count", written, tuple(parameters))
    if key not in tables.functions:
        name = tables.names.allocate("count")
        contains = translate_set(written, inner).contains(Code("member"))
        tables.functions[key] = (name, _render_count_function(name, parameters, kind, contains.text, tables))
    return Code(f"{tables.functions[key][0]}({', '.join(arguments)})")


def _render_count_function(name: str, parameters: list[str], kind: str, contains: str, tables: Tables) -> str:
    member = tables.kinds[kind].type
    return f"""function {name}({"; ".join(parameters)}): number;
var found: number;
begin
  found := 0;
  for member: {member} do
    if {contains} then
      found := found + 1;
    end;
  end;
  return found;
end;
"""


class FunctionSignature(NamedTuple):
    """The interface of a Murphi function that computes an expression."""

    parameters: list[str]
    arguments: list[str]
    scope: Scope


def extract_parameters(tree: ir.Expression, scope: Scope) -> FunctionSignature:
    """Return the parameters, the call arguments and the inner scope of a function that computes `tree`.

    The function reads the current state directly. Copies of the previous state are passed as parameters.
    """
    tables = scope.tables
    names = tables.names.open_scope()
    parameters: list[str] = []
    arguments: list[str] = []
    inner: dict[int, ValueCode] = {}

    def parameter(base_name: str, type_name: str, argument: str) -> str:
        name = names.allocate(base_name)
        parameters.append(f"{name}: {type_name}")
        arguments.append(argument)
        return name

    me = None
    self_reference = next((part for part in walk_expression(tree) if isinstance(part, ir.Self)), None)
    if self_reference is not None:
        assert scope.me is not None
        parameters.append(f"self: {tables.kinds[self_reference.type.kind].type}")
        arguments.append(scope.me.text)
        me = Code("self")
    for local in list_free_locals(tree):
        argument_value = scope.locals[local.identity]
        type_name = translate_type(local.type, None, tables)
        match argument_value:
            case Code():
                inner[local.identity] = Code(parameter(local.name, type_name, argument_value.text))
            case OptionCode() if argument_value.place is None:
                is_present = parameter(f"{local.name}_given", "boolean", argument_value.is_present.text)
                inner[local.identity] = OptionCode(
                    Code(is_present), Code(parameter(local.name, type_name, argument_value.value.text))
                )
            case SetCode() if argument_value.place is None:
                processes = process_constants(kind_of(local.type), tables)
                assert processes is not None, "sets that a message carries have a place, or their elements have names"
                contains = [(process, argument_value.contains(Code(process)).text) for process in processes]
                inner[local.identity] = build_set(
                    [
                        (process, Code(parameter(f"{local.name}_has_{process}", "boolean", inside)))
                        for process, inside in contains
                    ]
                )
            case _:
                assert argument_value.place is not None
                inner[local.identity] = read_variable(
                    parameter(local.name, type_name, argument_value.place), local.type
                )
    before = None
    if scope.before is not None:
        before = {}
        for kind in {
            kind_of(p.process.type) for p in walk_expression(tree) if isinstance(p, ir.Read | ir.IsArmed | ir.IsUp)
        }:
            kind_names = tables.kinds[kind]
            before[kind] = parameter(scope.before[kind], kind_names.states_type, scope.before[kind])
    return FunctionSignature(parameters, arguments, Scope(tables, me, inner, names, before))


def as_function(definition: ir.Definition) -> bool:
    """Return whether a definition can be a Murphi function, which restricts its parameter and result types."""
    return is_scalar(definition.body.type) and all(
        is_scalar(parameter.type) or isinstance(parameter.type, SetType) for parameter in definition.parameters
    )


def _translate_application(expression: ir.Apply, scope: Scope) -> ValueCode:
    """Translate a use of a definition as a function call or, if that is impossible, by inlining it."""
    tables = scope.tables
    definition = tables.instance.protocol.definition(expression.definition)
    arguments = [translate_value(argument, scope) for argument in expression.arguments]
    places = [a.text if isinstance(a, Code) else getattr(a, "place", None) for a in arguments]
    given = [place for place in places if place is not None]
    reads = definition.kind is not None and scope.before is not None
    if not as_function(definition) or len(given) < len(places) or reads:
        return translate_value(inline_definitions(expression, tables.instance.protocol), scope)
    process = (
        []
        if definition.kind is None or expression.process is None
        else [translate_scalar(expression.process, scope).text]
    )
    return Code(f"{declare_definition(definition, tables)}({', '.join([*process, *given])})")


def declare_definition(definition: ir.Definition, tables: Tables) -> str:
    """Return the name of a definition's function, and generate the function on first use."""
    key = ("definition", definition.name)
    if key not in tables.functions:
        name = tables.names.allocate(definition.name)
        names = tables.names.open_scope()
        own = [] if definition.kind is None else [f"self: {tables.kinds[definition.kind].type}"]
        known: dict[int, ValueCode] = {}
        parameters = []
        for parameter in definition.parameters:
            parameter_name = names.allocate(parameter.name)
            parameters.append(f"{parameter_name}: {translate_type(parameter.type, None, tables)}")
            known[parameter.identity] = read_variable(parameter_name, parameter.type)
        me = None if definition.kind is None else Code("self")
        body = translate_scalar(definition.body, Scope(tables, me, known, names))
        type_ = translate_type(definition.body.type, None, tables)
        header = f"function {name}({'; '.join([*own, *parameters])}): {type_};"
        tables.functions[key] = (name, f"{header}\nbegin\n  return {body.text};\nend;\n")
    return tables.functions[key][0]
