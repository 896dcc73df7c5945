"""Find the records and lists in a spec's syntax tree, and the names by which the spec can spell their parts."""

from collections.abc import Iterable, Mapping
from dataclasses import field
from typing import assert_never

from oneleader.spec import syntax
from oneleader.spec.compound import SIZE, part_name
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Local, Protocol
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import find_nodes
from oneleader.spec.typechecking.flatten import APPEND, FIRST

Shape = syntax.TypeExpression | None
"""The type of a value. It may be None for a value that has no parts."""
Scope = Mapping[str, Shape]
"""The locals in scope, outermost first."""


@immutable
class Shapes:
    """The declarations of one spec that determine which of its values have parts.

    Attributes:
        variables: The variables that have parts, of all process types.
        globals: All spellings of the variables, and the enumeration values. These hide the parts of locals.
    """

    records: Mapping[str, syntax.RecordItem] = field(default_factory=dict)
    messages: Mapping[str, syntax.MessageItem] = field(default_factory=dict)
    definitions: Mapping[str, syntax.DefinitionItem] = field(default_factory=dict)
    variables: Scope = field(default_factory=dict)
    globals: frozenset[str] = frozenset()

    def list_fields(self, shape: Shape) -> tuple[str, ...]:
        """Return the names of the parts of a type, which are none for a simple type."""
        match shape:
            case syntax.NamedType(word):
                record = self.records.get(word.text)
                return tuple(part.name.text for part in record.fields) if record is not None else ()
            case syntax.ListOf(high=high):
                return (SIZE, *map(str, range(1, high + 1)))
            case syntax.TableOf(low, high):
                return tuple(map(str, range(low, high + 1)))
            case syntax.MapFrom(_, value):
                return self.list_fields(value)
            case None | syntax.RangeType() | syntax.OptionOf() | syntax.SetOfType() | syntax.Enumeration():
                return ()
            case _:
                assert_never(shape)

    def infer(self, value: syntax.Expression, scope: Scope) -> Shape:
        """Return the type of an expression that has parts."""
        match value:
            case syntax.Group(inner):
                return self.infer(inner, scope)
            case syntax.NameOf(word):
                return scope[word.text] if word.text in scope else self.variables.get(word.text)
            case syntax.FieldOf(owner, name, arguments):
                if arguments is not None:
                    return self._infer_call(name.text, arguments, scope)
                return None if self.has_parts(owner, scope) else self.variables.get(name.text)
            case syntax.IndexOf(container):
                shape = self.infer(container, scope)
                return shape.value if isinstance(shape, syntax.MapFrom) else None
            case syntax.IfThenElse(_, yes, no):
                # A tuple takes its field names from the other branch.
                shapes = (self.infer(yes, scope), self.infer(no, scope))
                return min(shapes, key=lambda shape: shape is None or shape.span == NOWHERE)
            case syntax.TupleLiteral(elements):
                return syntax.TableOf(1, len(elements), syntax.RangeType(0, 0, NOWHERE), NOWHERE)
            case syntax.CallOf(function, arguments):
                return self._infer_call(function.text, arguments, scope)
            case (
                syntax.Number()
                | syntax.Boolean()
                | syntax.NoneLiteral()
                | syntax.SelfLiteral()
                | syntax.Unary()
                | syntax.Binary()
                | syntax.SetLiteral()
                | syntax.SetFilter()
                | syntax.QuantifiedOver()
                | syntax.MessagesOver()
                | syntax.LeadersOver()
            ):
                return None
            case _:
                assert_never(value)

    def _infer_call(self, name: str, arguments: tuple[syntax.Expression, ...], scope: Scope) -> Shape:
        if (definition := self.definitions.get(name)) is not None:
            return self.infer(definition.body, bind_parameters(definition.parameters))
        return self.infer(arguments[0], scope) if name in ("next", APPEND, FIRST) and arguments else None

    def has_parts(self, value: syntax.Expression, scope: Scope) -> bool:
        """Return whether an expression is a record, a list or another value with parts."""
        return bool(self.list_fields(self.infer(value, scope)))

    def find_local_whole(self, name: str, scope: Scope) -> str | None:
        """Return the local of which `name` spells a part, or None if `name` means something else."""
        if name in scope or name in self.globals:
            return None
        parts = ((whole, part) for whole, shape in scope.items() for part in self.list_fields(shape))
        return next((whole for whole, part in parts if part_name(whole, part) == name), None)

    def bind_arguments(self, message: syntax.Word, names: Iterable[syntax.Word]) -> dict[str, Shape]:
        """Return the scope of the names that receive the arguments of a message."""
        declared = self.messages.get(message.text)
        types = iter(parameter.type for parameter in declared.parameters) if declared is not None else iter(())
        return {name.text: next(types, None) for name in names}


def bind_parameters(parameters: Iterable[syntax.Parameter]) -> dict[str, Shape]:
    """Return the scope of typed parameters."""
    return {parameter.name.text: parameter.type for parameter in parameters}


def find_shapes(items: tuple[syntax.Item, ...], protocol: Protocol) -> Shapes:
    """Collect the shapes of a spec from its declarations and its type-checked form."""
    variables = [variable for kind in protocol.kinds for variable in kind.variables]
    wholes = {(kind.name, variable.whole) for kind in protocol.kinds for variable in kind.variables}
    return Shapes(
        {item.name.text: item for item in items if isinstance(item, syntax.RecordItem)},
        {item.name.text: item for item in items if isinstance(item, syntax.MessageItem)},
        {item.name.text: item for item in items if isinstance(item, syntax.DefinitionItem)},
        {
            member.name.text: member.type
            for item in items
            if isinstance(item, syntax.ProcessItem)
            for member in item.members
            if isinstance(member, syntax.VariableMember) and (item.name.text, member.name.text) in wholes
        },
        frozenset(name for variable in variables for name in (variable.name, variable.whole or variable.name))
        | collect_enum_values(items),
    )


def collect_enum_values(items: tuple[syntax.Item, ...]) -> set[str]:
    """Return the values of all enumerations."""
    inline = {word.text for enumeration in find_nodes(items, syntax.Enumeration) for word in enumeration.values}
    return inline | {word.text for item in items if isinstance(item, syntax.TypeItem) for word in item.values}


def find_local_parts(protocol: Protocol) -> set[tuple[str, str]]:
    """Return the parts of all locals and parameters, as pairs of the whole's name and the part's."""
    scopes = (protocol.routines, protocol.definitions, protocol.properties)
    return {(local.part_of, local.name) for local in find_nodes(scopes, Local) if local.part_of is not None}


def collect_spellings(items: tuple[syntax.Item, ...], protocol: Protocol) -> set[str]:
    """Return every name that a spec uses, except its own, and every name by which it could refer to a part."""
    inner = tuple(item for item in items if not isinstance(item, syntax.ProtocolItem))
    return (
        {word.text for word in find_nodes(inner, syntax.Word)}
        | {variable.name for kind in protocol.kinds for variable in kind.variables}
        | {part for _, part in find_local_parts(protocol)}
    )
