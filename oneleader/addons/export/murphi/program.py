"""Generate a Murphi model for Rumur that reaches exactly the states of the reference semantics.

    rumur --deadlock-detection off --output model.c model.m && cc -O3 model.c -lpthread

The state consists of the processes' variables, their timers and the network. Each rule is one step. A step that exceeds
a bound fails an `assume`, which discards it. History variables record which processes have been leaders.
"""

from oneleader.addons.export.instance import (
    describe_assumptions,
    format_comment,
    quorum_name,
    refuse_constants,
    refuse_founders,
    refuse_what_no_export_has,
    select_properties,
)
from oneleader.addons.export.murphi.expressions import Scope, translate_equality, translate_scalar, translate_size
from oneleader.addons.export.murphi.names import Tables, allocate_names
from oneleader.addons.export.murphi.network import emit_empty_network, emit_loss_rules
from oneleader.addons.export.murphi.rules import add_delivery_rules, add_local_rules, emit_state_copy, finish
from oneleader.addons.export.murphi.state import (
    Lines,
    Module,
    call_of,
    declare_calls,
    declare_state,
    emit_initial_value,
    write_procedures,
)
from oneleader.addons.export.murphi.statements import Body, format_body, indent_lines, quote_source
from oneleader.addons.export.murphi.text import FALSE, Code, any_of, compare, negate
from oneleader.addons.export.murphi.time import add_tick_rule
from oneleader.addons.export.murphi.values import read_variable
from oneleader.addons.export.murphi.world import add_fault_rules
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.instance import Instance
from oneleader.spec.protocol import IN_EVERY_STATE, Apply, ProcessKind, Property, PropertyKind, Size
from oneleader.spec.types import BOOL, NUMBER, OptionType, SetType


def export_murphi(instance: Instance, symmetry: bool = False) -> str:
    """Return the Murphi source for an instance.

    With `symmetry`, unordered process types become scalarsets. Rumur then counts orbits if it is run with
    `--symmetry-reduction exhaustive`.

    Raises:
        InexpressibleError: A construct cannot be expressed in Murphi, or would break the symmetry.
    """
    for kind, count in zip(instance.protocol.kinds, instance.sizes, strict=True):
        if count < 1:
            raise_empty(instance, kind)
    refuse_what_no_export_has(instance.protocol)
    refuse_founders(instance.protocol)
    refuse_constants(instance.protocol)
    tables = allocate_names(instance, symmetry)
    module = Module(tables, {})
    declare_state(module)
    declare_calls(module)
    write_procedures(module)
    for message in instance.protocol.messages:
        add_delivery_rules(module, message)
    for kind in instance.protocol.kinds:
        add_local_rules(module, kind)
    add_fault_rules(module)
    add_tick_rule(module)
    if not instance.network.is_growing_set and instance.network.loss:
        declarations, begin = emit_state_copy(module)
        module.rules.append(emit_loss_rules(tables, finish(module, None), declarations, begin))
    checks = [*_render_spec_properties(module), *_render_standard_properties(module)]
    if module.judged:
        module.procedures.append(_check_step(module))
    return _assemble(module, _render_start_state(module), checks)


def raise_empty(instance: Instance, kind: ProcessKind) -> None:
    """Raise `InexpressibleError` for a process type that has no processes."""
    tables = allocate_names(instance, False)
    raise tables.refuse(
        f"`{kind.name}`", "the check has no process of this type, and Murphi has no empty types", kind.span
    )


def _render_start_state(module: Module) -> str:
    tables, protocol = module.tables, module.instance.protocol
    body = Body(tables, protocol.kinds[0].name, tables.names.open_scope())
    lines: Lines = []
    for kind in protocol.kinds:
        kind_names = tables.kinds[kind.name]
        kind_body = Body(tables, kind.name, body.names)
        inner: Lines = []
        for variable in kind.variables:
            inner += emit_initial_value(
                variable, f"{kind_names.states}[self].{kind_names.fields[variable.name]}", kind_body
            )
        inner += [f"{kind_names.states}[self].{kind_names.armed[timer.name]} := false;" for timer in kind.timers]
        inner += [f"{kind_names.states}[self].{kind_names.up} := true;"] if kind_names.up is not None else []
        if kind_names.led is not None:
            low, high = tables.ranges.token
            led = f"{kind_names.states}[self].{kind_names.led}[any_token] := false;"
            inner += [f"for any_token: {low}..{high} do", f"  {led}", "end;"]
        inner = inner or [f"{kind_names.states}[self].nothing := false;"]
        lines += [f"for self: {kind_names.type} do", *indent_lines(inner), "end;"]
    lines += emit_empty_network(tables)
    for (first, second), apart in module.apart.items():
        lines += [
            f"for origin: {tables.kinds[first].type} do",
            f"  for target: {tables.kinds[second].type} do",
            f"    {apart}[origin][target] := false;",
            "  end;",
            "end;",
        ]
    lines += [f"{counter} := 0;" for counter in module.counters.values()]
    for kind in protocol.kinds:
        called_start = call_of(module, "start", kind.name)
        if called_start:
            lines += [f"for self: {tables.kinds[kind.name].type} do", *indent_lines(called_start), "end;"]
    # Initialization runs even if it exceeds a bound.
    lines += ["beyond := false;"] if module.can_pass_bounds else []
    if protocol.leader is not None:
        loop = f"for self: {tables.kinds[protocol.leader.kind].type} do"
        lines += [loop, f"  {module.remembered}(self);", "end;"]
    return format_body('startstate "start"', body, lines)


# Properties ----------------------------------------------------------------------------------------------------------


def _translate_property(prop: Property, tables: Tables, before: dict[str, str] | None = None) -> Code:
    """Translate a property, quantified over its process type: existentially if `reachable`, otherwise universally."""
    me = None if prop.about is None else Code("self")
    body = translate_scalar(prop.expression, Scope(tables, me, {}, tables.names.open_scope(), before))
    if prop.about is None:
        return body
    quantifier = "exists" if prop.kind is PropertyKind.REACHABLE else "forall"
    return Code(f"{quantifier} self: {tables.kinds[prop.about].type} do {body.text} end")


def _render_spec_properties(module: Module) -> list[str]:
    texts = []
    for prop in select_properties(module.instance.protocol, *IN_EVERY_STATE, PropertyKind.REACHABLE):
        keyword = "cover" if prop.kind is PropertyKind.REACHABLE else "invariant"
        comment = quote_source(prop.span, module.tables)
        text = _translate_property(prop, module.tables).text
        texts.append(f'{comment}{keyword} "{prop.name}"\n  {text};\n')
    return texts


def _check_step(module: Module) -> str:
    """Return the procedure that checks step properties against copies of the previous state and the current state.

    A property is not checked on a step that changes nothing that it reads.
    """
    tables, protocol = module.tables, module.instance.protocol
    before = {
        kind.name: module.copies[tables.kinds[kind.name].states]
        for kind in protocol.kinds
        if tables.kinds[kind.name].states in module.compared_variables
    }
    body = Body(tables, protocol.kinds[0].name, tables.names.open_scope())
    lines: Lines = []
    for prop in select_properties(protocol, PropertyKind.STEP):
        places = sorted(reads_of_step(protocol, prop))
        changed = any_of(_has_changed(kind, place, before, body) for kind, place in places)
        if changed != FALSE:
            lines += [line for line in quote_source(prop.span, tables).split("\n") if line]
            lines += [f"if {changed.text} then"]
            lines += [f'  assert {_translate_property(prop, tables, before).text} "{prop.name}";', "end;"]
    parameters = "; ".join(f"var {module.copies[name]}: {module.state[name]}" for name in module.compared_variables)
    return format_body(f"procedure {module.judged}({parameters});", body, lines)


def _has_changed(kind: str, place: str, before: dict[str, str], body: Body) -> Code:
    """Return the condition that a step changed a given variable, timer or `up` flag in some process of a type."""
    tables = body.tables
    kind_names = tables.kinds[kind]
    declared = next((v for v in tables.instance.protocol.kind(kind).variables if v.name == place), None)
    field = kind_names.fields[place] if declared is not None else kind_names.armed.get(place, kind_names.up)
    if field is None:
        return FALSE
    name = body.names.open_scope().allocate(kind[:1])
    old, new = f"{before[kind]}[{name}].{field}", f"{kind_names.states}[{name}].{field}"
    differs = Code(f"{old} != {new}")
    if declared is not None and isinstance(declared.type, OptionType):
        scope = Scope(tables, None, {}, body.names)
        differs = negate(
            translate_equality(
                read_variable(old, declared.type), read_variable(new, declared.type), declared.type, scope
            )
        )
    return Code(f"(exists {name}: {kind_names.type} do {differs.text} end)")


def _render_standard_properties(module: Module) -> list[str]:
    tables, protocol = module.tables, module.instance.protocol
    leader = protocol.leader
    if leader is None:
        return []
    kind_names = tables.kinds[leader.kind]
    leads, token = tables.functions["leads"][0], tables.functions["token"][0]
    low, high = tables.ranges.token
    led = f"{kind_names.states}[%s].{kind_names.led}[t]"
    texts = [
        f"""-- No two processes have ever been leaders with the same token.
invariant "one_leader_per_token"
  forall one: {kind_names.type} do forall other: {kind_names.type} do forall t: {low}..{high} do
    {led % "one"} & {led % "other"} -> one = other
  end end end;
""",
        f"""-- A leader's token is never lower than one that it has used before.
invariant "token_never_goes_backwards"
  forall one: {kind_names.type} do
    {leads}(one) -> forall t: {low}..{high} do {led % "one"} -> t <= {token}(one) end
  end;
""",
    ]
    if leader.elected_by is not None:
        scope = Scope(tables, Code("self"), {}, tables.names.open_scope())
        assert isinstance(leader.elected_by.type, SetType)
        kind = leader.elected_by.type.of.kind
        quorum = quorum_name(protocol, kind)
        if quorum is None:
            count = translate_size(Size(leader.elected_by, NUMBER), scope)
            holds = compare(">", Code(f"2 * {count.text}"), Code(str(module.instance.size(kind))))
        else:
            holds = translate_scalar(Apply(quorum, None, (leader.elected_by,), BOOL), scope)
        texts.append(
            f"""-- Every leader has a quorum of durable votes.
invariant "leader_holds_quorum"
  forall self: {kind_names.type} do
    {leads}(self) -> {holds.as_operand()}
  end;
"""
        )
    return texts


# The file ------------------------------------------------------------------------------------------------------------


def _assemble(module: Module, start: str, checks: list[str]) -> str:
    tables, instance = module.tables, module.instance
    types = ["type", f"  number: {tables.ranges.all[0]}..{tables.ranges.all[1]};"]
    for kind, count in zip(instance.protocol.kinds, instance.sizes, strict=True):
        type_name = f"scalarset({count})" if kind.name in tables.symmetric else f"0..{count - 1}"
        types.append(f"  {tables.kinds[kind.name].type}: {type_name};")
    for values, name in tables.enum_types.items():
        types.append(f"  {name}: enum {{ {', '.join(tables.enum_values[value] for value in values)} }};")
    types += [f"  {name}: {text};" for name, text in tables.declared_types.items()]
    variables = ["var", *(f"  {name}: {type_name};" for name, type_name in module.state.items())]
    if module.can_pass_bounds:
        variables.append("  beyond: boolean;  -- set during a step that exceeds a bound; false in every state")
    functions = [text for _, text in tables.functions.values()]
    procedures = [text for text in module.procedures if text]
    parts = [_render_header(module), "\n".join(types) + "\n", "\n".join(variables) + "\n"]
    parts += [*functions, *procedures, start, *module.rules, *checks]
    return "\n".join(parts)


def _render_header(module: Module) -> str:
    tables, instance = module.tables, module.instance
    protocol = instance.protocol
    lines = [f"The protocol `{protocol.name}` for Murphi (Rumur), generated by Oneleader from {protocol.source.name}"]
    lines += [f'"{protocol.description}"'] if protocol.description else []
    sizes = zip(protocol.kinds, instance.sizes, strict=True)
    lines += ["", "processes: " + ", ".join(f"{count} {kind.name}" for kind, count in sizes)]
    lines.append(f"network: {_describe_network(instance)}")
    caps = [f"{variable} <= {cap}" for (_, variable), cap in instance.caps.variables.items()]
    lines += [f"bounds: {', '.join(caps) or 'none'}", *describe_assumptions(instance)]
    exact = " --symmetry-reduction exhaustive" if tables.symmetric else ""
    lines += ["", f"Run: rumur --deadlock-detection off{exact} --output model.c FILE", "     cc -O3 model.c -lpthread"]
    return format_comment("--", lines)


def _describe_network(instance: Instance) -> str:
    network = instance.network
    description = ", ".join(network.faults) or "reliable"
    return description if network.is_growing_set else f"{description}, at most {instance.channel} messages on a link"
