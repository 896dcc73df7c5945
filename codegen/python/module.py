"""Generate the Python modules of a protocol: one for its messages, and one with the steps of each process type."""

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import TypedDict

from oneleader.codegen.python.expressions import OR, Names, UnsupportedConstructError, translate_expression
from oneleader.codegen.python.functions import (
    FunctionNames,
    Writer,
    allocate_function_names,
    event_parameters,
)
from oneleader.codegen.python.history_variables import find_history_variables
from oneleader.codegen.python.names import attribute_name, class_name, enum_names, module_name
from oneleader.codegen.python.quoting import format_module_summary, source_name
from oneleader.codegen.python.statements import Emission
from oneleader.codegen.python.supplied_variables import find_supplied_variables
from oneleader.codegen.python.template_values import (
    UNCHECKED,
    AssumedCondition,
    Confirmation,
    EntryPoint,
    KindModule,
    LeaderCondition,
    MessageClass,
    MessagesModule,
    RuntimeSupport,
    Tables,
    Variable,
)
from oneleader.codegen.python.values import (
    format_accepted_values,
    format_annotation,
    format_literal,
    format_number_range,
    format_process_type,
)
from oneleader.codegen.templates import create_environment, format_stacked
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.constants import reads_others
from oneleader.spec.analysis.founders import FOUNDERS, find_founder_variables
from oneleader.spec.analysis.identity import spec_names
from oneleader.spec.analysis.own_quorum import quorum_names_self
from oneleader.spec.analysis.renewal import find_other_timers
from oneleader.spec.environment import StateLoss, find_state_losses
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.indexed_timers import get_index
from oneleader.spec.protocol import Protocol
from oneleader.spec.protocol import Variable as DeclaredVariable
from oneleader.spec.traversal import find_nodes, inline_definitions, list_bodies, transform_tree, walk_with_callees
from oneleader.spec.types import EnumType, MapType, ProcessType, SetType

TEMPLATES = create_environment("oneleader.codegen.python")


@immutable
class Module:
    """The name and contents of a generated file."""

    name: str
    text: str


class PythonNames(TypedDict):
    """The correspondence between spec names and Python names for one process type."""

    module: str
    """The file name of the module."""
    variables: Mapping[str, str]
    """Maps each field of the state to its name in the spec."""
    classes: Mapping[str, str]
    """Maps each message class to its name in the spec."""
    parameters: Mapping[str, str]
    """Maps each message parameter of the spec to its attribute."""
    inputs: Mapping[str, str]
    """Maps each input of the spec to its function."""
    actions: Mapping[str, str]


def generate_modules(
    protocol: Protocol, runtime: str, *, follows: bool = False, support: RuntimeSupport = UNCHECKED
) -> tuple[Module, ...]:
    """Return the modules of a protocol, before formatting.

    Args:
        protocol: The checked protocol.
        runtime: The package from which the modules import the runtime.
        follows: Whether the package also has a module for the spec that this one replaces.
        support: What was proved about the spec for the runtime.

    Raises:
        UnsupportedConstructError: The spec uses an unsupported construct.
    """
    _validate_names(protocol)
    for handler in protocol.handlers:
        if handler.waits:
            raise UnsupportedConstructError(
                f"messages that wait to be handled (line {handler.span.line}); a node handles each message on arrival"
            )
        for choice in handler.choices if get_index(protocol, handler) is None else ():
            raise UnsupportedConstructError(f"nondeterministic choices (line {choice.span.line})")
    if protocol.leader is not None and protocol.leader.confirmed_by is not None and quorum_names_self(protocol):
        # The runtime evaluates a quorum on a node's state, without saying whose it is.
        raise UnsupportedConstructError(
            "`confirmed by` together with a `quorum` that uses `self` "
            f"(line {protocol.leader.confirmed_by.span.line}); test `self` where the spec calls `quorum`"
        )
    leader = protocol.leader
    if leader and (by := leader.confirmed_by) and protocol.message(by.message).sender != leader.kind:
        # The runtime counts the senders towards a quorum of the leader's type.
        raise UnsupportedConstructError(
            f"`confirmed by` a message from another process type (line {by.span.line}); "
            f"name a reply that the other {leader.kind}s send"
        )
    if (constant := find_given_constant(protocol)) is not None and find_founder_variables(protocol):
        raise UnsupportedConstructError(
            f"`given` constants together with `founders` (`{constant.name}`, line {constant.span.line})"
        )
    enums = enum_names(protocol)
    messages = TEMPLATES.get_template("messages.py.j2").render(vars(build_messages_module(protocol, enums)))
    modules = [Module("messages.py", messages)]
    for kind in protocol.kinds:
        text = TEMPLATES.get_template("kind.py.j2").render(
            vars(build_process_module(protocol, kind, enums, runtime, follows, support))
        )
        modules.append(Module(f"{module_name(kind.name)}.py", text))
    return tuple(modules)


def find_given_constant(protocol: Protocol) -> DeclaredVariable | None:
    """Return the first `given` constant of a protocol, if it has any."""
    return next((variable for kind in protocol.kinds for variable in kind.variables if variable.given), None)


def _validate_names(protocol: Protocol) -> None:
    """Raise `UnsupportedConstructError` if names in the spec would collide or have a special meaning in Python."""
    fields = [variable.name for kind in protocol.kinds for variable in kind.variables]
    fields += [name for message in protocol.messages for name, _ in message.parameters]
    for name in (*fields, *(kind.name for kind in protocol.kinds)):
        if name.startswith("__"):
            raise UnsupportedConstructError(
                f"the name `{name}`, because two leading underscores are special in Python; rename it"
            )
    classes: dict[str, str] = {}
    for message in protocol.messages:
        other = classes.setdefault(class_name(message.name), message.name)
        if other != message.name:
            raise UnsupportedConstructError(
                f"messages `{other}` and `{message.name}` together, because both would become the class "
                f"{class_name(other)}; rename one"
            )


def map_python_names(protocol: Protocol) -> dict[str, PythonNames]:
    """Return the Python names for each process type."""
    enums = enum_names(protocol)
    names: dict[str, PythonNames] = {}
    protocol = _inline_calls_on_others(protocol)
    for kind in protocol.kinds:
        asked = allocate_function_names(protocol, kind.name, _find_used_definitions(protocol, kind), enums).entry_points
        names[kind.name] = {
            "module": f"{module_name(kind.name)}.py",
            "variables": {attribute_name(variable.name): variable.name for variable in kind.variables},
            "classes": {class_name(message.name): message.name for message in protocol.messages},
            "parameters": {
                name: attribute_name(name) for message in protocol.messages for name, _ in message.parameters
            },
            "inputs": {spec_name: name for (sort, spec_name), name in asked.items() if sort is ir.OnInput},
            "actions": {spec_name: name for (sort, spec_name), name in asked.items() if sort is ir.OnAction},
        }
    return names


def build_messages_module(protocol: Protocol, enums: Mapping[EnumType, str]) -> MessagesModule:
    """Return the template variables for the module that defines the messages and enumerations."""
    messages = tuple(
        MessageClass(
            name=class_name(message.name),
            tag=message.name,
            declared=f"{message.name}({', '.join(f'{name}: {type_}' for name, type_ in message.parameters)})",
            line=message.span.line,
            sender=message.sender,
            receiver=message.receiver,
            fields=tuple(
                Variable(attribute_name(name), format_annotation(type_, enums.__getitem__))
                for name, type_ in message.parameters
            ),
        )
        for message in protocol.messages
    )
    return MessagesModule(
        about=format_module_summary(protocol, f"The messages of {protocol.name}"),
        spec=source_name(protocol),
        sha256=protocol.source.sha256,
        spec_names=spec_names(protocol),
        protocol=protocol.name,
        kinds=tuple(kind.name for kind in protocol.kinds),
        enums={name: ", ".join(map(format_literal, type_.values)) for type_, name in enums.items()},
        messages=messages,
        classes={message.tag: message.name for message in messages},
    )


def build_process_module(
    protocol: Protocol,
    kind: ir.ProcessKind,
    enums: Mapping[EnumType, str],
    runtime: str,
    follows: bool,
    support: RuntimeSupport,
) -> KindModule:
    """Return the template variables for the module of one process type."""
    protocol = _inline_calls_on_others(protocol)
    definitions = _find_used_definitions(protocol, kind)
    procedures = {declared.name: declared for declared in protocol.procedures if declared.kind == kind.name}
    functions = allocate_function_names(protocol, kind.name, definitions, enums)
    classes = {message.name: class_name(message.name) for message in protocol.messages}
    names = Names({}, functions.helpers, functions.taken)
    emission = Emission(kind, {message.name: message for message in protocol.messages}, procedures, functions.helpers)
    writer = Writer(protocol, emission, names, enums)
    received = [message for message in protocol.messages if message.receiver == kind.name]
    restored = [
        variable
        for variable in kind.variables
        if (variable.whole or variable.name) in support.restored and variable.name not in (support.rejoining or ())
    ]
    history = find_history_variables(protocol, kind) if restored else set()
    supplied = find_supplied_variables(protocol, kind) if support.rejoining and not restored else {}
    return KindModule(
        about=format_module_summary(protocol, f"The state machine of a {kind.name} in {protocol.name}"),
        spec=source_name(protocol),
        runtime=runtime,
        kind=kind.name,
        imported=("Message", *sorted(classes.values()), *sorted(enums.values())),
        variables=tuple(_build_variables(kind, enums)),
        founders=next((attribute_name(declared.name) for declared in kind.variables if declared.founders), ""),
        asks_everyone=any(isinstance(declared.type, MapType) or declared.founders for declared in kind.variables),
        helpers=(
            *(writer.translate_definition(functions.helpers[declared.name], declared) for declared in definitions),
            *(
                writer.translate_procedure(functions.helpers[declared.name], declared)
                for declared in procedures.values()
            ),
        ),
        handlers=tuple(
            writer.translate_handler(name, declared)
            for alternatives in functions.handlers.values()
            for name, declared in alternatives
        ),
        start=functions.emit_dispatch((ir.OnStart, "")),
        received={
            classes[message.name]: functions.emit_dispatch(
                (ir.OnMessage, message.name),
                "sender",
                *(f"message.{attribute_name(name)}" for name, _ in message.parameters),
            )
            for message in received
        },
        timeouts={
            timer.name: functions.emit_dispatch((ir.OnTimeout, timer.name), *(["int(index)"] if timer.index else []))
            for timer in kind.timers
        },
        asked=tuple(_build_entry_points(kind, functions, writer)),
        leading=_build_leadership(protocol, kind, names),
        assumptions=tuple(
            AssumedCondition(
                item.name, translate_expression(item.expression, replace(names, taken=names.taken | {"name"}))
            )
            for item in protocol.assumptions
        ),
        tables=_build_tables(protocol, kind, received, functions),
        is_timed=protocol.timed,
        checked_timers=tuple(
            timer.name
            for timer in kind.timers
            if protocol.timing is not None and timer.name not in protocol.timing.free
        ),
        may_overlap=protocol.leader is not None and protocol.leader.may_overlap,
        may_restart=StateLoss.MEMORY in find_state_losses(protocol.faults, kind.name),
        may_lose_disk=StateLoss.DISK in find_state_losses(protocol.faults, kind.name),
        follows=follows,
        unmet=support.unmet and json.dumps(support.unmet),
        rejoining=tuple(map(attribute_name, support.rejoining or ())),
        skipping=tuple(map(attribute_name, support.skipping or ())),
        restored=tuple(f'"{attribute_name(item.name)}": {format_number_range(item.type)}' for item in restored),
        optional=tuple(f'"{attribute_name(item.name)}"' for item in restored if item.name in history),
        supplied=tuple(
            f'"{attribute_name(item.name)}": ({format_number_range(item.type)}, {json.dumps(inputs)})'
            for item, inputs in supplied.items()
        ),
        raised=tuple(map(attribute_name, support.raised))
        if protocol.leader and protocol.leader.kind == kind.name
        else (),
        term=support.term and attribute_name(support.term),
        scope=tuple(f"{name}={_format_literal(value)}" for name, value in support.scope.items() if value),
        support=support,
    )


def _format_literal(value: object) -> str:
    match value:
        case str():
            return json.dumps(value)
        case tuple([only]):
            return f"({_format_literal(only)},)"
        case tuple():
            return f"({', '.join(map(_format_literal, value))})"
        case dict():
            return f"{{{', '.join(f'{_format_literal(key)}: {_format_literal(item)}' for key, item in value.items())}}}"
        case _:
            return repr(value)


def _inline_calls_on_others(protocol: Protocol) -> Protocol:
    """Inline each call such as `n.is_voter()`, because a generated definition reads the state of its own process."""

    def inline(node: object) -> object:
        return inline_definitions(node, protocol) if isinstance(node, ir.Apply) and reads_others(node) else node

    definitions, assumptions = transform_tree((protocol.definitions, protocol.assumptions), inline)
    return replace(protocol, definitions=definitions, assumptions=assumptions)


def _build_variables(kind: ir.ProcessKind, enums: Mapping[EnumType, str]) -> Iterator[Variable]:
    """Yield the fields of a process's state. A map starts with the same value for every process."""
    for variable in kind.variables:
        initial = format_literal(variable.initial)
        type_ = variable.type
        if isinstance(type_, MapType):
            initial = f'({initial},) * len(everyone["{type_.key.kind}"])'
        elif variable.founders:
            initial = f'everyone["{FOUNDERS}"]'
        yield Variable(
            attribute_name(variable.name),
            format_annotation(type_, enums.__getitem__),
            initial,
            variable.durable,
            variable.given is not None,
        )


def _build_entry_points(kind: ir.ProcessKind, functions: FunctionNames, writer: Writer) -> Iterator[EntryPoint]:
    for event, name in functions.entry_points.items():
        parameters, _ = writer.bind_parameters(event_parameters(functions.handlers[event][0][1].event))
        calls = functions.emit_dispatch(event, *(parameter.split(":")[0] for parameter in parameters))
        about = (
            "Handle an input from the application"
            if event[0] is ir.OnInput
            else f"Perform a spontaneous action of a {kind.name}"
        )
        yield EntryPoint(name, parameters, calls, about)


def _build_tables(
    protocol: Protocol, kind: ir.ProcessKind, received: Iterable[ir.Message], functions: FunctionNames
) -> Tables:
    return Tables(
        receives={message.name: f'"{message.sender}"' for message in received},
        names={
            attribute_name(variable.name): kinds
            for variable in kind.variables
            if (kinds := format_process_type(variable.type)) is not None
        },
        timers={
            timer.name: f'Timer("{timer.name}", {timer.low / 1000!r}, {timer.high / 1000!r})' for timer in kind.timers
        },
        indexed_timers={timer.name: f'"{timer.index}"' for timer in kind.timers if timer.index is not None},
        given={attribute_name(variable.name): _format_given(variable) for variable in kind.variables if variable.given},
        assumptions={
            item.name: json.dumps(item.description or show(item.expression), ensure_ascii=False)
            for item in protocol.assumptions
        },
        arguments=_format_accepted_arguments(functions),
        parameters={
            event.name: repr(tuple(parameter.name for parameter in event.parameters)).replace("'", '"')
            for event in (handler.event for handler in protocol.handlers if handler.kind == kind.name)
            if isinstance(event, ir.OnInput) and event.parameters
        },
        outputs=tuple(attribute_name(variable.name) for variable in kind.variables if variable.output),
        inputs={spec_name: name for (sort, spec_name), name in functions.entry_points.items() if sort is ir.OnInput},
        actions={spec_name: name for (sort, spec_name), name in functions.entry_points.items() if sort is ir.OnAction},
    )


def _format_given(constant: DeclaredVariable) -> str:
    """Return the source that describes the values of a `given` constant. A `nat` has the range of a TOML integer."""
    values = format_accepted_values(constant.type)[1:-2]
    return f"Given({values}, distinct={constant.given is ir.GivenConstraint.DISTINCT})"


def _format_accepted_arguments(functions: FunctionNames) -> dict[str, str]:
    """Return the source of the accepted argument values for each input that has parameters."""
    accepted_by_input = {}
    for sort, name in functions.entry_points:
        event = functions.handlers[sort, name][0][1].event
        if isinstance(event, ir.OnInput) and event.parameters:
            accepted = [format_accepted_values(parameter.type) for parameter in event.parameters]
            accepted_by_input[name] = (
                f"({accepted[0]},)" if len(accepted) == 1 else format_stacked("(", accepted, ")", 2)
            )
    return accepted_by_input


def _get_leader(protocol: Protocol, kind: ir.ProcessKind) -> ir.Leader | None:
    return protocol.leader if protocol.leader is not None and protocol.leader.kind == kind.name else None


def _build_leadership(protocol: Protocol, kind: ir.ProcessKind, names: Names) -> LeaderCondition | None:
    leader = _get_leader(protocol, kind)
    if leader is None:
        return None
    resets = [part for body in list_bodies(protocol, kind.name) for part in find_nodes(body, ir.Reset)]
    counted = {reset.since for reset in resets if reset.timer == leader.until and reset.since is not None}
    confirmation = None
    if (by := leader.confirmed_by) is not None:
        quorum = _find_quorum(protocol, kind)
        confirmation = Confirmation(by.message, by.timer, names.definitions[quorum.name], quorum.kind is not None)
    return LeaderCondition(
        condition=translate_expression(leader.condition, names, OR),
        token=translate_expression(leader.token, names, OR),
        until=leader.until,
        counts_from=tuple(sorted(counted)),
        other_timers=find_other_timers(protocol, kind.name),
        confirmation=confirmation,
    )


def _find_used_definitions(protocol: Protocol, kind: ir.ProcessKind) -> tuple[ir.Definition, ...]:
    """Return the definitions that a process type uses, directly or indirectly, in declaration order."""
    leader = _get_leader(protocol, kind)
    roots: list[object] = [handler for handler in protocol.handlers if handler.kind == kind.name]
    roots += [procedure for procedure in protocol.procedures if procedure.kind == kind.name]
    roots += protocol.assumptions
    needed: set[str] = set()
    if leader is not None:
        roots += [leader.condition, leader.token]
        if leader.confirmed_by is not None:
            needed.add(_find_quorum(protocol, kind).name)
            roots.append(_find_quorum(protocol, kind))
    needed |= {node.definition for node in walk_with_callees(protocol, tuple(roots)) if isinstance(node, ir.Apply)}
    return tuple(declared for declared in protocol.definitions if declared.name in needed)


def _find_quorum(protocol: Protocol, kind: ir.ProcessKind) -> ir.Definition:
    """Return the definition of a quorum for a process type, or raise `UnsupportedConstructError` if there is none."""
    for definition in protocol.definitions:
        named = definition.name in ("quorum", f"quorum:{kind.name}")
        if named and definition.parameters and definition.parameters[0].type == SetType(ProcessType(kind.name)):
            return definition
    raise UnsupportedConstructError(
        f"`confirmed by ... from a quorum` in a spec that never uses a quorum of {kind.name}"
    )
