"""Generate the module that describes the spec being replaced: its names, its messages and its state migration."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from oneleader.codegen.python.expressions import Names, UnsupportedConstructError, translate_expression
from oneleader.codegen.python.module import TEMPLATES, Module, find_given_constant
from oneleader.codegen.python.names import attribute_name, to_camel_case
from oneleader.codegen.python.quoting import source_name
from oneleader.codegen.python.template_values import Variable
from oneleader.codegen.python.values import add_range_check, format_annotation, format_literal
from oneleader.spec import syntax
from oneleader.spec.analysis.founders import FOUNDERS
from oneleader.spec.analysis.identity import spec_names
from oneleader.spec.analysis.upgrade import SpecChange, find_constants, is_founded_anew, map_durable_parts
from oneleader.spec.compound import spell
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.format import format_declaration
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Apply, Conditional, Constant, Expression, ProcessKind, SetOf
from oneleader.spec.source import NOWHERE, Source
from oneleader.spec.traversal import contains_node
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import NUMBER, EnumType, MapType, OptionType, SetType, Type, is_number

FILE = "predecessor.py"


@immutable
class StateMigration:
    """The durable state of a process under the old spec, and its migration to the new one."""

    name: str
    """The name of the generated class."""
    tag: str
    """The process type."""
    durable: tuple[Variable, ...]
    taken: Mapping[str, str]
    constants: tuple[str, ...]


class _Part(NamedTuple):
    """A variable, or one field of it, which then has a suffix."""

    suffix: str
    position: int
    type: Type


def generate_predecessor_module(change: SpecChange, runtime: str, *, side_by_side: bool) -> Module:
    """Return the predecessor module before formatting.

    Raise `UnsupportedConstructError` if the migration is unsupported.
    """
    old, new = change.old, change.new
    if is_founded_anew(change) and (constant := find_given_constant(old)) is not None:
        raise UnsupportedConstructError(f"--upgrades from `given` constants (`{constant.name}`) to `founders`")
    specs = " and ".join(dict.fromkeys(map(source_name, (old, new))))
    text = TEMPLATES.get_template(f"{FILE}.j2").render(
        old=old.name,
        new=new.name,
        specs=specs,
        runtime=runtime,
        spec_names=spec_names(old),
        messages=[message.name for message in old.messages],
        kinds=[_build_migration(change, kind) for kind in old.kinds],
        side_by_side=side_by_side,
        founded_anew=is_founded_anew(change),
    )
    return Module(FILE, text)


def _build_migration(change: SpecChange, kind: ProcessKind) -> StateMigration:
    durable = []
    for variable in kind.variables:
        if variable.durable:
            initial = format_literal(variable.initial)
            type_ = variable.type
            if isinstance(type_, MapType):
                initial = f'({initial},) * len(everyone["{type_.key.kind}"])'
            elif variable.founders:
                initial = f'everyone["{FOUNDERS}"]'
            durable.append(
                Variable(attribute_name(variable.name), format_annotation(type_, _format_literal_type), initial)
            )
    constants = tuple(attribute_name(variable.name) for variable in kind.variables if variable.given is not None)
    taken = dict(_migrate_variables(change, kind))
    return StateMigration(f"{to_camel_case(kind.name)}Before", kind.name, tuple(durable), taken, constants)


def _format_literal_type(type_: EnumType) -> str:
    return f"Literal[{', '.join(map(format_literal, type_.values))}]"


def _migrate_variables(change: SpecChange, kind: ProcessKind) -> Iterator[tuple[str, str]]:
    """Yield each durable variable that does not start from its initial value, with the source of its value.

    Raises:
        UnsupportedConstructError: A `--begin` expression uses a definition, or something that the old spec lacks.
    """
    expressions = {assignment.name: assignment for assignment in change.values}
    for place, parts in map_durable_parts(change.new).items():
        owner, variable = place
        if owner != kind.name or (variable not in expressions and place not in change.kept):
            continue
        if place in find_constants(change.new):  # The configuration supplies its value.
            continue
        for name in parts:
            if place in change.kept:
                yield attribute_name(name), f"now.{attribute_name(name)}"
                continue
            declared, text = change.new.kind(kind.name).variable(name).type, expressions[variable].text
            part = _Part(name.removeprefix(variable), parts.index(name), declared)
            try:
                value = _check_value(change, kind, expressions[variable].value, part)
            except SpecError as error:
                raise UnsupportedConstructError(
                    f"--begin '{variable} = {text}': {error.diagnostics[0].message}"
                ) from None
            if contains_node(value, Apply):
                raise UnsupportedConstructError(
                    f"definitions in --begin '{variable} = {text}'; write out the expression"
                )
            yield (
                attribute_name(name),
                add_range_check(translate_expression(value, Names({}, {}, frozenset())), declared, value),
            )


def _check_value(change: SpecChange, kind: ProcessKind, value: syntax.Expression, part: _Part) -> Expression:
    """Type-check an initializer, whose results may be literals of a type that the old spec lacks. Raises SpecError."""
    try:
        return _check_expression(change, kind, value, part.suffix)
    except SpecError:
        if isinstance(value, syntax.Group):
            return _check_value(change, kind, value.inner, part)
        if isinstance(value, syntax.IfThenElse):
            yes, no = (_check_value(change, kind, case, part) for case in (value.yes, value.no))
            type_ = NUMBER if is_number(part.type) else part.type
            return Conditional(_check_expression(change, kind, value.condition, ""), yes, no, type_)
        if isinstance(value, syntax.TupleLiteral) and part.suffix and part.position < len(value.elements):
            return _check_value(change, kind, value.elements[part.position], part._replace(suffix=""))
        inner = part.type.of if isinstance(part.type, OptionType) else part.type
        if isinstance(value, syntax.NameOf) and isinstance(inner, EnumType) and value.word.text in inner.values:
            return Constant(value.word.text, inner)
        if isinstance(value, syntax.NoneLiteral) and isinstance(part.type, OptionType):
            return Constant(None, part.type)
        if isinstance(value, syntax.SetLiteral) and not value.elements and isinstance(inner, SetType):
            return SetOf((), inner)
        raise


def _check_expression(change: SpecChange, kind: ProcessKind, value: syntax.Expression, part: str) -> Expression:
    """Type-check an expression over the old spec's variables. For a record, the suffix `part` selects a field."""
    source, name = change.old.source, "begins"
    while name in source.text:
        name += "_"
    item = syntax.DefinitionItem(syntax.Word(name, NOWHERE), (), syntax.Word(kind.name, NOWHERE), value, NOWHERE)
    whole, _ = check(Source(source.name, f"{source.text}\n\n{format_declaration(item)}\n"))
    return next(item.body for item in reversed(whole.definitions) if spell(item.name) == name + part)
