"""Generate the Lean transition relation: a definition for each handler and event, and the constructors of `Step`."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import assert_never

from oneleader.addons.export.instance import find_message_handlers, find_start_handlers, find_timeout_handlers, quote
from oneleader.addons.export.lean.expressions import Context, is_up, translate_expression
from oneleader.addons.export.lean.names import LeanNames, fault_counter_key
from oneleader.addons.export.lean.statements import Lines, emit_update, find_changed_fields, put, translate_block
from oneleader.addons.export.lean.text import (
    FALSE,
    TRUE,
    Bound,
    Text,
    application,
    apply_comparison,
    comment,
    quantify,
    value_name,
)
from oneleader.spec import protocol as ir
from oneleader.spec.environment import (
    HEALING,
    RECOVERY,
    Flag,
    NetworkStep,
    ProcessStep,
    StateLoss,
    steps_of_faults,
)
from oneleader.spec.immutable import immutable
from oneleader.spec.source import Span
from oneleader.spec.traversal import sort_callees_first
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
)


@immutable
class StepConstructor:
    """A constructor of `Step`: its name, its parameters, its preconditions and the resulting state."""

    name: str
    parameters: tuple[Bound, ...]
    conditions: tuple[Text, ...]
    state: str
    description: str


@dataclass
class HandlerOutput:
    """The definitions, their names and the steps that have been generated so far."""

    lean_names: LeanNames
    definitions: list[str] = field(default_factory=list)
    names: list[str] = field(default_factory=list)
    steps: list[StepConstructor] = field(default_factory=list)
    queries: list[str] = field(default_factory=list)
    """The subset of `names` that are state queries and history bookkeeping rather than transitions."""
    values: list[str] = field(default_factory=list)
    """The theorems that enumerate the possible values of a variable."""
    field_theorems: dict[str, str] = field(default_factory=dict)
    """For each process type, the theorem that mentions all fields of a process, to trigger instantiation."""

    def define(
        self, name: str, parameters: tuple[Bound, ...], result: str, lines: Lines, comments: Lines, word: str = "def"
    ) -> None:
        """Add a definition. One that is used in conditions must be an `abbrev`, or Lean does not unfold it there."""
        given = "".join(f" ({binder.name} : {binder.type})" for binder in parameters)
        definition = [*comments, f"{word} {name}{given} : {result} :=", *(f"  {line}" for line in lines)]
        self.definitions.append("\n".join(definition) + "\n")
        self.names.append(name)


def quote_source(lean_names: LeanNames, span: Span) -> Lines:
    """Return comment lines that quote the spec's source."""
    return comment(*quote(lean_names.protocol.source, span))


def bind_parameters(lean_names: LeanNames, locals: tuple[ir.Local, ...], names: tuple[str, ...]) -> tuple[Bound, ...]:
    return tuple(Bound(name, lean_names.translate_type(local.type)) for name, local in zip(names, locals, strict=True))


def bind_state(lean_names: LeanNames, kind: str, *more: Bound) -> tuple[Bound, ...]:
    return (Bound("s", lean_names.state), Bound("self", lean_names.kinds[kind]), *more)


def write_procedures(output: HandlerOutput) -> None:
    """Define the spec's procedures, callees first."""
    lean_names = output.lean_names
    for procedure in sort_callees_first(lean_names.protocol.procedures):
        context, names = Context(lean_names, lean_names.names.open_scope()).bind_locals(*procedure.parameters)
        lines = translate_block(procedure.body, context, lean_names.protocol.kind(procedure.kind))
        given = bind_state(lean_names, procedure.kind, *bind_parameters(lean_names, procedure.parameters, names))
        output.define(
            lean_names.procedures[procedure.name],
            given,
            lean_names.state,
            lines,
            quote_source(lean_names, procedure.span),
        )


def _define_handler(output: HandlerOutput, handler: ir.Handler, base_name: str, locals: tuple[ir.Local, ...]) -> str:
    lean_names = output.lean_names
    context, names = Context(lean_names, lean_names.names.open_scope()).bind_locals(*locals)
    name = lean_names.names.allocate(base_name)
    lines = translate_block(handler.body, context, lean_names.protocol.kind(handler.kind))
    given = bind_state(lean_names, handler.kind, *bind_parameters(lean_names, locals, names))
    output.define(name, given, lean_names.state, lines, quote_source(lean_names, handler.span))
    return name


def _dispatch_handlers(
    output: HandlerOutput,
    handlers: tuple[tuple[str, ir.Handler, tuple[ir.Local, ...]], ...],
    names: tuple[str, ...],
    context: Context,
) -> Lines:
    """Return the lines that run the first handler whose guard holds, or leave the state unchanged if none does."""
    lines: Lines = []
    for name, handler, locals in handlers:
        call = " ".join((name, "s", "self", *names))
        if handler.guard is None:
            return [*lines, f"else {call}" if lines else call]
        bound = {local.identity: local_name for local, local_name in zip(locals, names, strict=True)}
        inside = Context(output.lean_names, context.names, locals=bound)
        lines.append(f"{'else ' if lines else ''}if {translate_expression(handler.guard, inside).text} then {call}")
    return [*lines, "else s"] if lines else ["s"]


def write_events(output: HandlerOutput) -> None:
    """Define the steps for messages, timers, actions and inputs, followed by those for faults and recovery."""
    lean_names, protocol = output.lean_names, output.lean_names.protocol
    for kind in protocol.kinds:
        _define_start(output, kind)
    for message in protocol.messages:
        _define_delivery(output, message)
    for kind in protocol.kinds:
        for timer in kind.timers:
            _define_timeout(output, kind, timer.name)
        for handler in protocol.handlers:
            if handler.kind == kind.name:
                _define_request(output, kind, handler)
    for fault, step in steps_of_faults(lean_names.instance.faults, timed=False):
        match step:
            case ProcessStep():
                for kind in protocol.kinds:
                    if fault.happens_to(kind.name):
                        _define_process_fault(output, kind, step, fault)
            case NetworkStep():
                _define_partition(output, step, fault)
            case _:
                assert_never(step)
    for kind in protocol.kinds:
        if ("up", kind.name) in lean_names.fields:
            _define_process_fault(output, kind, RECOVERY, None)
    if ("cut", protocol.kinds[0].name) in lean_names.fields:
        _define_partition(output, HEALING, None)


def start_of(output: HandlerOutput, kind: ir.ProcessKind) -> str | None:
    """Return the name of a process type's start definition, or None if it has no `on start` handler."""
    return (
        _name_of_start(output.lean_names, kind) if find_start_handlers(output.lean_names.protocol, kind.name) else None
    )


def _name_of_start(lean_names: LeanNames, kind: ir.ProcessKind) -> str:
    return "starts" if len(lean_names.kinds) == 1 else f"{lean_names.kinds[kind.name]}_starts"


def _define_start(output: HandlerOutput, kind: ir.ProcessKind) -> None:
    lean_names = output.lean_names
    handlers = tuple(
        (_define_handler(output, h, "on_start", ()), h, ()) for h in find_start_handlers(lean_names.protocol, kind.name)
    )
    if handlers:
        context = Context(lean_names, lean_names.names.open_scope())
        lines = _dispatch_handlers(output, handlers, (), context)
        output.define(_name_of_start(lean_names, kind), bind_state(lean_names, kind.name), lean_names.state, lines, [])


def _define_delivery(output: HandlerOutput, message: ir.Message) -> None:
    lean_names = output.lean_names
    handlers = []
    for handler in find_message_handlers(lean_names.protocol, message.name):
        assert isinstance(handler.event, ir.OnMessage)
        locals = (handler.event.sender, *handler.event.parameters)
        handlers.append((_define_handler(output, handler, f"on_{message.name}", locals), handler, locals))
    if not handlers:
        return
    parameters = handlers[0][2]
    context, names = Context(lean_names, lean_names.names.open_scope()).bind_locals(*parameters)
    about = bind_parameters(lean_names, parameters, names)
    name = lean_names.names.allocate(f"{message.name}_arrives")
    lines = _dispatch_handlers(output, tuple(handlers), names, context)
    output.define(name, bind_state(lean_names, message.receiver, *about), lean_names.state, lines, [])
    sent = application(
        f"s.{lean_names.fields['message', message.name]}", Text(names[0]), Text("self"), *map(Text, names[1:])
    )
    when = [sent, is_up(message.receiver, Text("self"), context)]
    if ("cut", message.receiver) in lean_names.fields:
        sender_side, receiver_side = (
            lean_names.fields["cut", message.sender],
            lean_names.fields["cut", message.receiver],
        )
        when.append(Text(f"(s.{sender_side} {names[0]} ↔ s.{receiver_side} self)"))
    self = Bound("self", lean_names.kinds[message.receiver])
    _add_step(output, name, (self, *about), tuple(when), " ".join((name, "s", "self", *names)), "may be redelivered")


def _define_timeout(output: HandlerOutput, kind: ir.ProcessKind, timer: str) -> None:
    lean_names = output.lean_names
    handlers = tuple(
        (_define_handler(output, h, f"on_timeout_{timer}", ()), h, ())
        for h in find_timeout_handlers(lean_names.protocol, kind.name, timer)
    )
    context = Context(lean_names, lean_names.names.open_scope())
    name = lean_names.names.allocate(f"{timer}_fires")
    lines = [put(context, ("timer", kind.name, timer), FALSE), *_dispatch_handlers(output, handlers, (), context)]
    output.define(
        name, bind_state(lean_names, kind.name), lean_names.state, lines, comment("A timer is disarmed when it fires.")
    )
    self = Bound("self", lean_names.kinds[kind.name])
    armed = application(f"s.{lean_names.fields['timer', kind.name, timer]}", Text("self"))
    when = (armed, is_up(kind.name, Text("self"), context))
    _add_step(output, name, (self,), when, f"{name} s self", "at any time")


def _define_request(output: HandlerOutput, kind: ir.ProcessKind, handler: ir.Handler) -> None:
    """Define the step for an action, or for an input with arbitrary arguments."""
    lean_names = output.lean_names
    match handler.event:
        case ir.OnAction(wanted):
            locals: tuple[ir.Local, ...] = ()
        case ir.OnInput(wanted, locals):
            pass
        case ir.OnStart() | ir.OnTimeout() | ir.OnMessage():
            return
        case _:
            assert_never(handler.event)
    name = _define_handler(output, handler, wanted, locals)
    context, names = Context(lean_names, lean_names.names.open_scope()).bind_locals(*locals)
    when = [is_up(kind.name, Text("self"), context)]
    when += [
        limit
        for local, local_name in zip(locals, names, strict=True)
        for limit in emit_range_conditions(Text(local_name), local.type)
    ]
    when += [translate_expression(handler.guard, context)] if handler.guard is not None else []
    about = (Bound("self", lean_names.kinds[kind.name]), *bind_parameters(lean_names, locals, names))
    _add_step(output, name, about, tuple(when), " ".join((name, "s", "self", *names)), "")


def emit_range_conditions(value: Text, type_: Type) -> tuple[Text, ...]:
    """Return the propositions that a number is in the range of its type. There are none for unbounded types."""
    match type_:
        case IntType(low, high):
            above = (apply_comparison(value, "≥", Text(str(low))),) if low > 0 else ()
            return (*above, apply_comparison(value, "≤", Text(str(high))))
        case OptionType(inner):
            inside = emit_range_conditions(Text("x"), inner)
            return tuple(
                quantify("∀", (Bound("x", "Nat"),), Text(f"{value.parenthesize_below(6)} = some x → {item.text}", 2))
                for item in inside
            )
        case BoolType() | EnumType() | NatType() | NumberType() | ProcessType() | SetType() | MapType():
            return ()
        case _:
            assert_never(type_)


def _add_step(
    output: HandlerOutput, name: str, about: tuple[Bound, ...], when: tuple[Text, ...], state: str, says: str
) -> None:
    output.steps.append(StepConstructor(name, about, tuple(item for item in when if item != TRUE), state, says))


# Faults --------------------------------------------------------------------------------------------------------------


def translate_initial_value(lean_names: LeanNames, variable: ir.Variable) -> Text:
    """Return the initial value of a variable."""
    value, type_ = variable.initial, variable.type
    entry = isinstance(type_, MapType)
    inner = type_.value if isinstance(type_, MapType) else type_
    match inner:
        case SetType():
            result = Text("fun _ => False", 0)
        case OptionType(held) if value is not None:
            result = application("some", _literal(lean_names, value, held))
        case OptionType():
            result = Text("none")
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType():
            result = _literal(lean_names, value, inner)
        case _:
            assert_never(inner)
    return Text(f"fun _ => {result.text}", 0) if entry else result


def _literal(lean_names: LeanNames, value: object, type_: Type) -> Text:
    if isinstance(value, bool):
        return TRUE if value else FALSE
    if isinstance(type_, EnumType):
        return Text(f"{lean_names.enumerations[type_.values]}.{value_name(str(value))}")
    return Text(str(value))


def _count_fault(lean_names: LeanNames, fault: ir.Fault | None) -> tuple[Lines, tuple[Text, ...]]:
    if fault is None or fault.up_to is None:
        return [], ()
    times = lean_names.fields[fault_counter_key(fault)]
    return [f"let s := {{ s with {times} := s.{times} + 1 }}"], (Text(f"s.{times} < {fault.up_to}", 6),)


def _define_process_fault(
    output: HandlerOutput, kind: ir.ProcessKind, step: ProcessStep, fault: ir.Fault | None
) -> None:
    lean_names = output.lean_names
    context = Context(lean_names, lean_names.names.open_scope())
    lines, guards = _count_fault(lean_names, fault)
    if step.forgets is not StateLoss.NOTHING:
        for variable in kind.variables:
            if not variable.survives(disk_loss=step.forgets is StateLoss.DISK):
                lines.append(
                    put(context, ("variable", kind.name, variable.name), translate_initial_value(lean_names, variable))
                )
        lines += [put(context, ("timer", kind.name, timer.name), FALSE) for timer in kind.timers]
    flags = dict(step.sets)
    if Flag.UP in flags:
        lines.append(put(context, ("up", kind.name), TRUE if flags[Flag.UP] else FALSE))
    start = start_of(output, kind)
    lines.append(f"{start} s self" if step.starts and start is not None else "s")
    words = step.name if len(lean_names.kinds) == 1 else f"{kind.name}_{step.name}"
    name = lean_names.names.allocate(words)
    output.define(
        name, bind_state(lean_names, kind.name), lean_names.state, lines, comment(f"A {kind.name} {step.words}.")
    )
    up = is_up(kind.name, Text("self"), context)
    needs = dict(step.needs)
    when = (*guards, up if needs.get(Flag.UP, True) else Text(f"¬{up.parenthesize_below(9)}", 5))
    _add_step(output, name, (Bound("self", lean_names.kinds[kind.name]),), when, f"{name} s self", "")


def _define_partition(output: HandlerOutput, step: NetworkStep, fault: ir.Fault | None) -> None:
    """Define a partition or healing step. Any set of processes may be cut off, and healing empties that set."""
    lean_names = output.lean_names
    lines, guards = _count_fault(lean_names, fault)
    sides = []
    names = lean_names.names.open_scope()
    for kind in lean_names.kinds:
        far = names.allocate(f"far_{kind}")
        sides.append(Bound(far, f"{lean_names.kinds[kind]} → Prop"))
        lines.append(emit_update(Context(lean_names, names), ("cut", kind), far if step.splits else "fun _ => False"))
    name = lean_names.names.allocate(step.name)
    given = (Bound("s", lean_names.state), *(sides if step.splits else ()))
    output.define(name, given, lean_names.state, [*lines, "s"], comment(f"{step.words[:1].upper()}{step.words[1:]}."))
    about = tuple(sides) if step.splits else ()
    _add_step(output, name, about, guards, " ".join((name, "s", *(binder.name for binder in about))), "")


# The initial state ---------------------------------------------------------------------------------------------------


def write_beginning(output: HandlerOutput) -> None:
    """Define the state before any process has started, and the initial state, in which all have."""
    lean_names, protocol = output.lean_names, output.lean_names.protocol
    parts = [f"{lean_names.fields[what]} := {_get_initial_field(lean_names, what)}" for what in lean_names.fields]
    unstarted = lean_names.names.allocate("unstarted")
    output.define(
        unstarted,
        (),
        lean_names.state,
        ["{ " + "\n    ".join(parts) + " }"],
        comment("All variables have their declared initial values."),
    )
    lines = [f"let s : {lean_names.state} := {unstarted}"]
    # Lean cannot otherwise infer the types
    blank = f"({unstarted} : {lean_names.state})" if len(lean_names.kinds) > 1 else unstarted
    for kind in protocol.kinds:
        start = start_of(output, kind)
        if start is None:
            continue
        updates = []
        handlers = find_start_handlers(protocol, kind.name)
        for what in find_changed_fields([statement for h in handlers for statement in h.body], protocol, kind):
            name = lean_names.fields[what]
            match what[0]:
                case "variable" | "timer":
                    updates.append(f"{name} := fun n => ({start} {blank} n).{name} n")
                case "message":
                    given = " ".join(f"x{i + 1}" for i, _ in enumerate(protocol.message(what[1]).parameters))
                    updates.append(
                        f"{name} := fun sender to {given}".rstrip()
                        + f" => s.{name} sender to {given}".rstrip()
                        + f" ∨ ({start} {blank} sender).{name} sender to {given}".rstrip()
                    )
                case "failed":
                    updates.append(
                        f"{name} := s.{name} ∨ ∃ n : {lean_names.kinds[kind.name]}, ({start} {blank} n).{name}"
                    )
                case _:
                    raise TypeError(f"{what} is nothing that a start changes")
        lines += [f"let s := {{ s with {', '.join(updates)} }}"] if updates else []
    words = comment("Every process has run `on start`, which reads and writes only its own state.")
    output.define("beginning", (), lean_names.state, [*lines, "remembered s" if protocol.leader else "s"], words)


def _get_initial_field(lean_names: LeanNames, what: tuple[str, ...]) -> str:
    match what:
        case ("variable", kind, variable):
            return (
                "fun _ => "
                f"{translate_initial_value(lean_names, lean_names.protocol.kind(kind).variable(variable)).text}"
            )
        case ("timer" | "cut", *_):
            return "fun _ => False"
        case ("up", _):
            return "fun _ => True"
        case ("message", name):
            return f"fun {'_ ' * (2 + len(lean_names.protocol.message(name).parameters))}=> False"
        case ("led",):
            return "fun _ _ => False"
        case ("spent", _):
            return "0"
        case ("failed",):
            return "False"
        case _:
            raise TypeError(f"{what} is no part of the state")


def emit_step_constructors(output: HandlerOutput) -> Iterator[str]:
    """Yield the constructors of `Step`."""
    lean_names = output.lean_names
    after = "remembered " if lean_names.protocol.leader is not None else ""
    for step in output.steps:
        given = "".join(f" ({parameter.name} : {parameter.type})" for parameter in step.parameters)
        state = f"({after}({step.state}))" if after else f"({step.state})"
        signature = " → ".join((*(condition.parenthesize_below(3) for condition in step.conditions), f"Step s {state}"))
        yield f"  | {step.name}{given} :\n      {signature}"
