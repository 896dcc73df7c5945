"""Name and generate the functions of a generated module."""

import re
from collections.abc import Mapping

from oneleader.codegen.python.expressions import Names, translate_expression, translate_negation
from oneleader.codegen.python.names import OWN, PARAMETERS, allocate_name, class_name
from oneleader.codegen.python.quoting import INDENT, format_docstring
from oneleader.codegen.python.statements import Emission, translate_block
from oneleader.codegen.python.values import format_annotation
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.events import EventKey, group_handlers
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.indexed_timers import get_index
from oneleader.spec.protocol import Protocol
from oneleader.spec.types import EnumType


@immutable
class Function:
    """A generated function, with annotated parameters, a return type, and an indented docstring and body."""

    name: str
    parameters: tuple[str, ...]
    result: str
    docstring: str
    lines: tuple[str, ...]


@immutable
class FunctionNames:
    """The names of the functions in a generated module."""

    helpers: Mapping[str, str]
    """The functions for definitions and procedures, keyed by their names in the spec."""
    handlers: Mapping[EventKey, tuple[tuple[str, ir.Handler], ...]]
    """The handlers of each event, in the order in which they are tried."""
    entry_points: Mapping[EventKey, str]
    """The entry point that a node calls for each input or action."""
    taken: frozenset[str]
    """All names that the module already uses."""

    def emit_dispatch(self, event: EventKey, *arguments: str) -> str:
        """Return an expression that calls the handlers of an event until one accepts it."""
        argument_list = ", ".join(("now", *arguments))
        return " or ".join(f"{name}({argument_list})" for name, _ in self.handlers.get(event, ())) or "False"


def allocate_function_names(
    protocol: Protocol, kind: str, definitions: tuple[ir.Definition, ...], enums: Mapping[EnumType, str]
) -> FunctionNames:
    """Allocate a unique name for each function of a process type."""
    taken = {*OWN, *(class_name(message.name) for message in protocol.messages), *enums.values()}

    def name_for(base_name: str, besides: frozenset[str] = PARAMETERS) -> str:
        name = allocate_name(base_name, taken | besides)
        taken.add(name)
        return name

    procedures = (declared.name for declared in protocol.procedures if declared.kind == kind)
    helpers = {
        name: name_for(re.sub("^quorum:", "quorum_of_", name).replace(":", "_"))
        for name in (*(declared.name for declared in definitions), *procedures)
    }
    events = group_handlers(protocol, kind)
    handlers = {
        event: tuple(
            (name_for(_handler_name(event) + (f"_{number}" if len(alternatives) > 1 else ""), frozenset()), handler)
            for number, handler in enumerate(alternatives, 1)
        )
        for event, alternatives in events.items()
    }
    entry_points = {event: name_for(event[1]) for event in events if event[0] in (ir.OnInput, ir.OnAction)}
    return FunctionNames(helpers, handlers, entry_points, frozenset(taken))


def _handler_name(event: EventKey) -> str:
    sort, name = event
    if sort is ir.OnStart:
        return "on_start"
    return f"on_timeout_{name}" if sort is ir.OnTimeout else f"on_{name}"


def event_parameters(event: ir.Event) -> tuple[ir.Local, ...]:
    """Return the locals that a handler binds for its event, including the sender of a message."""
    match event:
        case ir.OnMessage(_, parameters, sender):
            return (sender, *parameters)
        case ir.OnInput(_, parameters):
            return parameters
        case ir.OnStart() | ir.OnTimeout() | ir.OnAction():
            return ()


@immutable
class Writer:
    """Generates the functions of one module. `names` is the scope that they all share."""

    protocol: Protocol
    emission: Emission
    names: Names
    enums: Mapping[EnumType, str]

    def translate_definition(self, name: str, definition: ir.Definition) -> Function:
        parameters, inner = self.bind_parameters(definition.parameters)
        quoted = format_docstring(self.protocol, definition, definition.span, "Return whether the set is a majority.")
        result = format_annotation(definition.body.type, self.enums.__getitem__)
        return Function(
            name, parameters, result, quoted, (f"{INDENT}return {translate_expression(definition.body, inner)}",)
        )

    def translate_procedure(self, name: str, procedure: ir.Procedure) -> Function:
        parameters, inner = self.bind_parameters(procedure.parameters)
        quoted = format_docstring(self.protocol, procedure, procedure.span, "")
        return Function(name, parameters, "None", quoted, tuple(translate_block(procedure.body, self.emission, inner)))

    def translate_handler(self, name: str, handler: ir.Handler) -> Function:
        """Translate a handler to a function that returns whether it accepted the event."""
        index = get_index(self.protocol, handler)
        parameters, inner = self.bind_parameters(event_parameters(handler.event) if index is None else (index,))
        body = handler.body if index is None else handler.body[1:]  # The runtime makes the choice.
        guard = (
            ()
            if handler.guard is None
            else (f"{INDENT}if {translate_negation(handler.guard, inner)}:", f"{INDENT * 2}return False")
        )
        lines = (*guard, *translate_block(body, self.emission, inner), f"{INDENT}return True")
        return Function(name, parameters, "bool", format_docstring(self.protocol, handler, handler.span, ""), lines)

    def bind_parameters(self, parameters: tuple[ir.Local, ...]) -> tuple[tuple[str, ...], Names]:
        """Return the annotated parameters, and the scope extended with them."""
        inner, annotated = self.names, []
        for parameter in parameters:
            name, inner = inner.bind(parameter)
            annotated.append(f"{name}: {format_annotation(parameter.type, self.enums.__getitem__)}")
        return tuple(annotated), inner
