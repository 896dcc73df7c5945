"""Declare the state and the procedures of a Murphi export."""

from dataclasses import dataclass, field
from typing import assert_never

from oneleader.addons.export.instance import (
    compute_link_capacity,
    find_start_handlers,
    select_properties,
    split_by_durability,
)
from oneleader.addons.export.murphi.expressions import Scope, translate_scalar, translate_value
from oneleader.addons.export.murphi.messages import uses_message_arrays
from oneleader.addons.export.murphi.names import Tables, translate_type
from oneleader.addons.export.murphi.network import (
    declare_network,
    emit_drop_procedure,
    emit_send_procedure,
    list_links,
)
from oneleader.addons.export.murphi.statements import (
    Body,
    format_body,
    indent_lines,
    quote_source,
    store,
    translate_block,
    translate_procedure,
)
from oneleader.addons.export.murphi.text import TRUE, Code, all_of
from oneleader.addons.export.murphi.values import MapCode, ValueCode
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.environment import ProcessStep, StateLoss, find_state_losses, may_be_split
from oneleader.spec.instance import Instance
from oneleader.spec.traversal import sort_callees_first, walk_with_callees

type Lines = list[str]


@dataclass
class Module:
    """A Murphi export under construction.

    `state` maps the state variables to their types. `copies` maps them to the rule variables that hold their values
    before a step, if those are needed.
    """

    tables: Tables
    state: dict[str, str]
    copies: dict[str, str] = field(default_factory=dict)
    apart: dict[tuple[str, str], str] = field(default_factory=dict)
    counters: dict[ir.Fault, str] = field(default_factory=dict)
    judged: str = ""
    compared_variables: tuple[str, ...] = ()
    """The variables whose previous values are needed to check step properties."""
    may_exceed_bound: dict[str, bool] = field(default_factory=dict)
    """Whether sending each message can exceed a bound."""
    remembered: str = ""
    rules: list[str] = field(default_factory=list)
    procedures: list[str] = field(default_factory=list)

    @property
    def can_pass_bounds(self) -> bool:
        """Whether any step can exceed a bound. This is valid only after all procedures have been generated."""
        return any("beyond := true" in text for text in self.procedures)

    @property
    def instance(self) -> Instance:
        return self.tables.instance


# The state -----------------------------------------------------------------------------------------------------------


def declare_state(module: Module) -> None:
    tables, instance = module.tables, module.instance
    protocol = instance.protocol
    for kind in protocol.kinds:
        kind_names = tables.kinds[kind.name]
        fields = []
        for variable in kind.variables:
            interval = tables.ranges.stored.get((kind.name, variable.name))
            of = translate_type(variable.type, interval, tables)
            fields.append(f"{kind_names.fields[variable.name]}: {of};{_format_comment(variable)}")
        fields += [f"{kind_names.armed[timer.name]}: boolean;" for timer in kind.timers]
        fields += [f"{kind_names.up}: boolean;"] if kind_names.up is not None else []
        if kind_names.led is not None:
            low, high = tables.ranges.token
            fields.append(
                f"{kind_names.led}: array [{low}..{high}] of boolean;  -- the tokens that it has used as leader"
            )
        # Murphi does not allow empty records.
        fields = fields or ["nothing: boolean;"]
        tables.declared_types[kind_names.state_type] = (
            "record\n" + "".join(f"    {line}\n" for line in fields) + "  end"
        )
        tables.declared_types[kind_names.states_type] = f"array [{kind_names.type}] of {kind_names.state_type}"
        module.state[kind_names.states] = kind_names.states_type
    module.state.update(declare_network(tables))
    if may_be_split(instance.faults):
        names = [kind.name for kind in protocol.kinds]
        for position, first in enumerate(names):
            for second in names[position:]:
                name = tables.names.allocate(f"apart_{first}_{second}")
                module.apart[first, second] = name
                module.state[name] = tables.names.allocate(f"all_{name}")
                text = f"array [{tables.kinds[first].type}] of array [{tables.kinds[second].type}] of boolean"
                tables.declared_types[module.state[name]] = text
    for fault in instance.bounded_faults:
        name = tables.names.allocate(f"{fault.kind.value} count")
        module.counters[fault] = name
        of = tables.names.allocate(f"{fault.kind.value} counter")
        tables.declared_types[of] = f"0..{fault.up_to}"
        module.state[name] = of
    steps = select_properties(protocol, ir.PropertyKind.STEP)
    read = {kind for prop in steps for kind, _ in reads_of_step(protocol, prop)}
    restarting_faults = [
        fault for fault, step in instance.steps_of_faults if isinstance(step, ProcessStep) and step.starts
    ]
    if read or any(fault in restarting_faults for fault in instance.bounded_faults):
        module.copies = {name: tables.names.allocate(f"before_{name}") for name in module.state}
    if read:
        module.judged = tables.names.allocate("check_step")
        module.compared_variables = tuple(
            tables.kinds[kind.name].states for kind in protocol.kinds if kind.name in read
        )
    if protocol.leader is not None:
        module.remembered = tables.names.allocate("remember_leader")


def _format_comment(variable: ir.Variable) -> str:
    remarks = ["durable"] if variable.durable else []
    remarks += ["undefined means none"] if isinstance(variable.type, types.OptionType) else []
    return f"  -- {'; '.join(remarks)}" if remarks else ""


def declare_calls(module: Module) -> None:
    tables = module.tables
    for procedure in tables.instance.protocol.procedures:
        tables.procedures[procedure.name] = tables.names.allocate(procedure.name)
    for message in tables.instance.protocol.messages:
        verb = "broadcast" if message.name in tables.broadcast_only else "send"
        tables.senders[message.name] = tables.names.allocate(f"{verb}_{message.name}")
    for kind in tables.instance.protocol.kinds:
        for operation in ("start", "crash", "lose_disk_of", "judge"):
            tables.procedures[f"{operation} {kind.name}"] = tables.names.allocate(f"{operation}_{kind.name}")


def emit_initial_value(variable: ir.Variable, where: str, body: Body) -> Lines:
    tables = body.tables
    inner = variable.type.value if isinstance(variable.type, types.MapType) else variable.type
    if isinstance(inner, types.ProcessType):
        construct = f"the initial value of `{variable.name}`"
        if inner.kind in tables.symmetric:
            raise tables.refuse(construct, "Murphi cannot refer to an individual element of a scalarset", variable.span)
    initial: ValueCode = translate_value(ir.Constant(variable.initial, inner), body.scope)
    if isinstance(variable.type, types.MapType):
        return store(where, variable.type, MapCode(lambda key: initial), body)
    return store(where, variable.type, initial, body)


# Procedures ----------------------------------------------------------------------------------------------------------


def write_procedures(module: Module) -> None:
    tables, instance = module.tables, module.instance
    protocol = instance.protocol
    for message in protocol.messages:
        module.procedures.append(emit_send_procedure(message, tables))
        module.may_exceed_bound[message.name] = "beyond := true" in module.procedures[-1]
    if not uses_message_arrays(tables):
        module.procedures += [
            emit_drop_procedure(sender, receiver, tables) for sender, receiver in list_links(protocol)
        ]
    for declared in sort_callees_first(protocol.procedures):
        text = translate_procedure(
            tables.procedures[declared.name], declared.kind, declared.parameters, declared.body, tables
        )
        module.procedures.append(quote_source(declared.span, tables) + text)
    for kind in protocol.kinds:
        module.procedures += [
            _render_bound_check(module, kind),
            _render_start(module, kind),
            *_render_resets(module, kind),
        ]
    if protocol.leader is not None:
        module.procedures.append(_render_leader_history(module))


def _render_bound_check(module: Module, kind: ir.ProcessKind) -> str:
    """Return the procedure that sets `beyond` if a process or link exceeds a bound, or "" if none can."""
    tables, instance = module.tables, module.instance
    kind_names = tables.kinds[kind.name]
    lines: Lines = []
    body = Body(tables, kind.name, tables.names.open_scope())
    for variable in kind.variables:
        cap = instance.caps.variables.get((kind.name, variable.name))
        _, high = tables.ranges.stored.get((kind.name, variable.name), (0, 0))
        if cap is not None and isinstance(types.find_numeric_type(variable.type), types.NatType) and high > cap:
            access = f"{kind_names.states}[self].{kind_names.fields[variable.name]}"
            lines += [f"if {_exceeds_cap(access, variable.type, cap, body)} then", "  beyond := true;", "end;"]
    if not instance.network.is_growing_set and compute_link_capacity(instance) > instance.channel:
        for sender, receiver in list_links(instance.protocol):
            link = f"{tables.networks[f'{sender} -> {receiver}']}[origin][target]"
            length = link if instance.network.reordering else f"{link}.length"
            over = f"exists target: {tables.kinds[receiver].type} do {length} > {instance.channel} end"
            lines += [f"if exists origin: {tables.kinds[sender].type} do {over} end then", "  beyond := true;", "end;"]
    name = tables.procedures[f"judge {kind.name}"]
    if not lines:
        del tables.procedures[f"judge {kind.name}"]
        return ""
    return format_body(f"procedure {name}(self: {kind_names.type});", body, lines)


def _exceeds_cap(held: str, type_: types.Type, cap: int, body: Body) -> str:
    match type_:
        case types.OptionType():
            return f"!isundefined({held}) & {held} > {cap}"
        case types.MapType(types.ProcessType(kind), inner):
            key = body.names.allocate(kind[:1])
            entry = _exceeds_cap(f"{held}[{key}]", inner, cap, body)
            return f"exists {key}: {body.tables.kinds[kind].type} do {entry} end"
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.IntType()
            | types.NumberType()
            | types.ProcessType()
            | types.SetType()
        ):
            return f"{held} > {cap}"
        case _:
            assert_never(type_)


def _render_start(module: Module, kind: ir.ProcessKind) -> str:
    tables = module.tables
    handlers = find_start_handlers(module.instance.protocol, kind.name)
    if not handlers:
        del tables.procedures[f"start {kind.name}"]
        return ""
    body = Body(tables, kind.name, tables.names.open_scope())
    lines = emit_dispatch(module, handlers, body, [{} for _ in handlers])
    comment = "".join(quote_source(handler.span, tables) for handler in handlers)
    return comment + format_body(
        f"procedure {tables.procedures[f'start {kind.name}']}(self: {tables.kinds[kind.name].type});", body, lines
    )


def _render_resets(module: Module, kind: ir.ProcessKind) -> list[str]:
    """Return the procedures that reset a process's variables on a crash and on disk loss."""
    tables, instance = module.tables, module.instance
    kind_names = tables.kinds[kind.name]
    durable, volatile = split_by_durability(kind)
    forgets = find_state_losses(instance.faults, kind.name)
    texts = []
    for operation, lost, timers, wanted in (
        ("crash", volatile, True, bool(forgets)),
        ("lose_disk_of", durable, False, StateLoss.DISK in forgets),
    ):
        body = Body(tables, kind.name, tables.names.open_scope())
        lines: Lines = []
        for variable in (v for v in kind.variables if v.name in lost):
            lines += emit_initial_value(variable, f"{kind_names.states}[self].{kind_names.fields[variable.name]}", body)
        if timers:
            lines += [f"{kind_names.states}[self].{kind_names.armed[timer.name]} := false;" for timer in kind.timers]
        name = f"{operation} {kind.name}"
        if wanted and lines:
            texts.append(format_body(f"procedure {tables.procedures[name]}(self: {kind_names.type});", body, lines))
        else:
            del tables.procedures[name]
    return texts


def _render_leader_history(module: Module) -> str:
    tables, protocol = module.tables, module.instance.protocol
    leader = protocol.leader
    assert leader is not None
    kind_names = tables.kinds[leader.kind]
    leads = tables.names.allocate(f"leads_{leader.kind}")
    token = tables.names.allocate(f"token_of_{leader.kind}")
    scope = Scope(tables, Code("self"), {}, tables.names.open_scope())
    up = Code(f"{kind_names.states}[self].{kind_names.up}") if kind_names.up is not None else TRUE
    condition = all_of((up, translate_scalar(leader.condition, scope)))
    result = f"function {leads}(self: {kind_names.type}): boolean;\nbegin\n  return {condition.text};\nend;\n"
    tables.functions["leads"] = (leads, quote_source(leader.span, tables) + result)
    result = translate_scalar(leader.token, scope).text
    result = f"function {token}(self: {kind_names.type}): number;\nbegin\n  return {result};\nend;\n"
    tables.functions["token"] = (token, result)
    lines = [
        f"if {leads}(self) then",
        f"  {kind_names.states}[self].{kind_names.led}[{token}(self)] := true;",
        "end;",
    ]
    header = f"procedure {module.remembered}(self: {kind_names.type});"
    return format_body(header, Body(tables, leader.kind, tables.names.open_scope()), lines)


def call_of(module: Module, what: str, kind: str, who: str = "self") -> Lines:
    name = module.tables.procedures.get(f"{what} {kind}")
    return [f"{name}({who});"] if name is not None else []


def emit_dispatch(
    module: Module, handlers: tuple[ir.Handler, ...], body: Body, locals_of: list[dict[int, ValueCode]]
) -> Lines:
    """Return the lines that run the first handler whose guard holds."""
    lines: Lines = []
    for position, (handler, bindings) in enumerate(zip(handlers, locals_of, strict=True)):
        body.locals.update(bindings)
        inner = translate_block(handler.body, body) + emit_bounds_check(module, handler)
        if handler.guard is None:
            if position == 0:
                return inner
            return [*lines, "else", *indent_lines(inner), "end;"]
        keyword = "elsif" if position else "if"
        lines += [f"{keyword} {translate_scalar(handler.guard, body.scope).text} then", *indent_lines(inner)]
    return [*lines, "end;"] if lines else []


# Bounds --------------------------------------------------------------------------------------------------------------


def emit_bounds_check(module: Module, handler: ir.Handler) -> Lines:
    """Return the call that checks the bounds at the end of a handler, or no lines if it cannot exceed them."""
    assigned, _ = _collect_effects(module, handler.body)
    ranges, caps = module.tables.ranges, module.instance.caps.variables
    # A variable that initialization may have left beyond its bound is checked after every step.
    starts_beyond = any(ranges.between_steps[place][1] > cap for place, cap in caps.items() if place[0] == handler.kind)
    grown = any(
        ranges.stored[place][1] > cap
        for place, cap in caps.items()
        if place[0] == handler.kind and place[1] in assigned
    )
    links_judged = (
        not module.instance.network.is_growing_set and compute_link_capacity(module.instance) > module.instance.channel
    )
    return call_of(module, "judge", handler.kind) if starts_beyond or grown or links_judged else []


def may_pass(module: Module, handler: ir.Handler) -> bool:
    """Return whether running a handler can exceed a bound."""
    _, sent = _collect_effects(module, handler.body)
    return bool(emit_bounds_check(module, handler)) or any(module.may_exceed_bound[message] for message in sent)


def _collect_effects(module: Module, block: tuple[ir.Statement, ...]) -> tuple[set[str], set[str]]:
    """Return the variables that the statements may assign, and the messages that they may send."""
    nodes = list(walk_with_callees(module.instance.protocol, block))
    assigned = {node.variable for node in nodes if isinstance(node, ir.Assign)}
    return assigned, {node.message for node in nodes if isinstance(node, ir.Send | ir.Broadcast)}
