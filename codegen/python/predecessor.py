"""Generate the module that describes the spec being replaced: its names, its messages and its state migration."""

from collections.abc import Iterator, Mapping, Sequence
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
        if place in change.kept:  # A field that the old record lacks starts from its initial value.
            shared = (attribute_name(name) for name in parts if (owner, name) not in change.begun)
            yield from ((name, f"now.{name}") for name in shared)
            continue
        types = {name: change.new.kind(owner).variable(name).type for name in parts}
        option = f"--begin '{variable} = {expressions[variable].text}'"
        targets = [_Part(name.removeprefix(variable), type_) for name, type_ in types.items()]
        try:
            values = _check_value(change, kind, expressions[variable].value, targets)
        except SpecError as error:
            raise UnsupportedConstructError(f"{option}: {error.diagnostics[0].message}") from None
        if len(values) != len(parts):
            raise UnsupportedConstructError(f"{option}: expected {len(parts)} part(s), got {len(values)}")
        for name, value in zip(parts, values, strict=True):
            if contains_node(value, Apply):
                raise UnsupportedConstructError(f"definitions in {option}; write out the expression")
            source = translate_expression(value, Names({}, {}, frozenset()))
            yield attribute_name(name), add_range_check(source, types[name], value)


def _check_value(
    change: SpecChange, kind: ProcessKind, value: syntax.Expression, targets: Sequence[_Part]
) -> list[Expression]:
    """Type-check an initializer for the first of `targets`, and return the value of each part that it covers.

    Its results may be literals of a type that the old spec lacks. Raises SpecError.
    """
    if isinstance(value, syntax.Group):
        return _check_value(change, kind, value.inner, targets)
    if isinstance(value, syntax.TupleLiteral):
        parts: list[Expression] = []
        for element in value.elements:
            parts += _check_value(change, kind, element, targets[len(parts) :])
        return parts
    if isinstance(value, syntax.IfThenElse):
        condition = next(iter(_check_expression(change, kind, value.condition).values()))
        yes, no = (_check_value(change, kind, case, targets) for case in (value.yes, value.no))
        return [
            Conditional(condition, one, other, NUMBER if is_number(target.type) else target.type)
            for one, other, target in zip(yes, no, targets, strict=False)
        ]
    try:
        found = _check_expression(change, kind, value)
    except SpecError:
        if not targets or (literal := _check_literal(value, targets[0].type)) is None:
            raise
        return [literal]
    suffixes = [target.suffix for target in targets]
    return [found[suffix] for suffix in suffixes] if found.keys() == set(suffixes) else list(found.values())


def _check_literal(value: syntax.Expression, type_: Type) -> Expression | None:
    inner = type_.of if isinstance(type_, OptionType) else type_
    if isinstance(value, syntax.NameOf) and isinstance(inner, EnumType) and value.word.text in inner.values:
        return Constant(value.word.text, inner)
    if isinstance(value, syntax.NoneLiteral) and isinstance(type_, OptionType):
        return Constant(None, type_)
    if isinstance(value, syntax.SetLiteral) and not value.elements and isinstance(inner, SetType):
        return SetOf((), inner)
    return None


def _check_expression(change: SpecChange, kind: ProcessKind, value: syntax.Expression) -> dict[str, Expression]:
    """Type-check an expression over the old spec's variables, and return its parts by their suffixes."""
    source, name = change.old.source, "begins"
    while name in source.text:
        name += "_"
    item = syntax.DefinitionItem(syntax.Word(name, NOWHERE), (), syntax.Word(kind.name, NOWHERE), value, NOWHERE)
    whole, _ = check(Source(source.name, f"{source.text}\n\n{format_declaration(item)}\n"))
    bodies = {spell(definition.name): definition.body for definition in whole.definitions}
    return {spelled.removeprefix(name): body for spelled, body in bodies.items() if spelled.startswith(name)}
