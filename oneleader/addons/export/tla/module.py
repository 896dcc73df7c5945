"""Generate a TLA+ module and a TLC configuration that reach exactly the states of the reference semantics.

Each handler becomes one action that assigns the next values of the variables, so the module reads like a hand-written
one. A bound is a condition on the next state. A failed assertion stops TLC through `Assert`.
"""

from collections.abc import Callable

from oneleader.addons.export.instance import (
    InexpressibleError,
    Names,
    broadcast_only,
    describe_assumptions,
    find_start_handlers,
    format_comment,
    refuse_constants,
    refuse_founders,
    refuse_what_no_export_has,
)
from oneleader.addons.export.ranges import infer_ranges
from oneleader.addons.export.tla.actions import (
    Lines,
    TlaModule,
    create_effects,
    define_delivery_actions,
    define_local_actions,
    quote_source,
)
from oneleader.addons.export.tla.effects import Effects, bind_used_lets, empty_link
from oneleader.addons.export.tla.expressions import KEYWORDS, Context, Text, TlaNames, all_of, translate_expression
from oneleader.addons.export.tla.properties import (
    StateInvariant,
    define_type_invariant,
    translate_invariants,
    translate_step_properties,
    translate_witnesses,
)
from oneleader.addons.export.tla.time import define_tick
from oneleader.addons.export.tla.world import define_fault_actions, start, translate_initial_value
from oneleader.spec.analysis.founders import FOUNDERS, find_founder_variables
from oneleader.spec.environment import may_be_down, may_be_split
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Instance
from oneleader.spec.protocol import ProcessKind
from oneleader.spec.traversal import sort_callees_first

BANNER_COLUMNS = 78


@immutable
class Export:
    """The parts of a TLA+ module.

    Attributes:
        behaviour: The definitions from the helper operators up to `Next`.
        stated: The state invariants.
        steps: The names and definitions of the step properties.
        witnesses: The names and definitions of the negated reachability properties.
        symmetry: The definition of TLC's symmetry set, or an empty string.
    """

    module: TlaModule
    behaviour: list[str]
    stated: list[StateInvariant]
    steps: list[tuple[str, str]]
    witnesses: list[tuple[str, str]]
    symmetry: str


def export_tla(instance: Instance, symmetry: bool = False) -> tuple[str, str]:
    """Return a TLA+ module and its TLC configuration.

    With `symmetry`, processes of an unordered type are declared interchangeable, and TLC counts orbits.

    Raises:
        InexpressibleError: A construct cannot be expressed in TLA+.
    """
    export = build_export(instance, instance.protocol.name, symmetry)
    own = [prop.definition for prop in export.stated if prop.declared is not None]
    standard = [prop.definition for prop in export.stated if prop.declared is None]
    others = [definition for _, definition in (*export.steps, *export.witnesses)]
    checks = [define_type_invariant(export.module), *own, *others, *standard]
    text_of = format_module(
        instance.protocol.name, [format_header(export.module), *export.behaviour, *checks, export.symmetry]
    )
    return text_of, _render_configuration(export)


def build_export(
    instance: Instance, name: str, symmetry: bool, declared: Callable[[TlaModule], None] = lambda module: None
) -> Export:
    """Return the parts of a module called `name`.

    `declared` is called after the names have been allocated and before any definition is generated.

    Raises:
        InexpressibleError: A construct cannot be expressed in TLA+.
    """
    for kind, count in zip(instance.protocol.kinds, instance.sizes, strict=True):
        if count < 1:
            source = instance.protocol.source
            raise InexpressibleError(source, f"`{kind.name}`", "the check has no process of this type", kind.span)
    refuse_what_no_export_has(instance.protocol)
    refuse_constants(instance.protocol)
    if find_founder_variables(instance.protocol) and (
        len(instance.protocol.kinds) > 1 or instance.protocol.kinds[0].ordered
    ):
        refuse_founders(instance.protocol)
    tla_names = _allocate_names(instance, name)
    module = TlaModule(tla_names, infer_ranges(instance))
    _declare(module)
    declared(module)
    helpers = _translate_definitions(module)
    for message in instance.protocol.messages:
        define_delivery_actions(module, message)
    for kind in instance.protocol.kinds:
        define_local_actions(module, kind)
    define_fault_actions(module)
    define_tick(module)
    init = _define_init(module)
    next_step = _define_next(module)
    property_groups = translate_invariants(module), translate_step_properties(module), translate_witnesses(module)
    # Properties may use helper operators too, so the operators are generated after them.
    behaviour = [_define_operators(module), *helpers, init, *module.definitions, next_step]
    return Export(module, behaviour, *property_groups, _define_symmetry(module, symmetry))


def format_module(name: str, parts: list[str]) -> str:
    """Join the parts into a complete module."""
    title = f" MODULE {name} "
    return f"{title:-^{BANNER_COLUMNS}}\n" + "\n".join(part for part in parts if part) + "=" * BANNER_COLUMNS + "\n"


def _define_symmetry(module: TlaModule, wanted: bool) -> str:
    instance = module.instance
    symmetric = [
        module.tla_names.kinds[kind.name]
        for kind, count in zip(instance.protocol.kinds, instance.sizes, strict=True)
        if wanted and not kind.ordered and count > 1
    ]
    if not symmetric:
        return ""
    return "Symmetry == " + " \\cup ".join(f"Permutations({kind})" for kind in symmetric) + "\n"


# Names and variables -------------------------------------------------------------------------------------------------


def _allocate_names(instance: Instance, name: str) -> TlaNames:
    protocol = instance.protocol
    names = Names([*KEYWORDS.split(), name])
    tla_names = TlaNames(instance, names)
    base = 0
    for kind, count in zip(protocol.kinds, instance.sizes, strict=True):
        tla_names.kinds[kind.name] = names.allocate(kind.name)
        if kind.ordered:
            tla_names.bases[kind.name] = base
            base += count
    for kind in protocol.kinds:
        for variable in kind.variables:
            tla_names.variables[kind.name, variable.name] = names.allocate(variable.name)
        for timer in kind.timers:
            tla_names.armed[kind.name, timer.name] = names.allocate(f"{timer.name}_armed")
        if may_be_down(instance.faults, kind.name):
            tla_names.up[kind.name] = names.allocate("up" if len(protocol.kinds) == 1 else f"{kind.name}_up")
    for message in protocol.messages:
        fields = Names(("type", "from", "to"))
        for parameter, _ in message.parameters:
            tla_names.fields[message.name, parameter] = fields.allocate(parameter)
    tla_names.founders = names.allocate(FOUNDERS) if find_founder_variables(protocol) else None
    for definition in protocol.definitions:
        tla_names.definitions[definition.name] = names.allocate(definition.name)
    tla_names.broadcast_only = broadcast_only(instance)
    return tla_names


def _declare(module: TlaModule) -> None:
    tla_names, instance = module.tla_names, module.instance
    protocol = instance.protocol
    for kind in protocol.kinds:
        module.variables += [tla_names.variables[kind.name, variable.name] for variable in kind.variables]
        module.variables += [tla_names.armed[kind.name, timer.name] for timer in kind.timers]
        module.variables += [tla_names.up[kind.name]] if kind.name in tla_names.up else []
    if instance.network.is_growing_set:
        tla_names.messages = tla_names.names.allocate("messages")
        module.variables.append(module.messages)
    else:
        for message in protocol.messages:
            pair = (message.sender, message.receiver)
            if pair not in module.links:
                wanted = "links" if len(protocol.kinds) == 1 else f"links_{message.sender}_{message.receiver}"
                tla_names.links[pair] = tla_names.names.allocate(wanted)
        module.variables += module.links.values()
    if may_be_split(instance.faults):
        module.sides = tla_names.names.allocate("sides")
        module.variables.append(module.sides)
    for fault in instance.bounded_faults:
        module.counters[fault] = tla_names.names.allocate(_pluralize(fault.kind.value.replace(" ", "_")))
        module.variables.append(module.counters[fault])
    if protocol.leader is not None:
        tla_names.led = tla_names.names.allocate("led")
        module.variables.append(module.led)


def _pluralize(name: str) -> str:
    return f"{name}es" if name.endswith(("s", "h")) else f"{name}s"


# Definitions ---------------------------------------------------------------------------------------------------------


def _translate_definitions(module: TlaModule) -> list[str]:
    """Return the protocol's definitions in dependency order, followed by the definitions of leadership."""
    tla_names = module.tla_names
    texts = []
    for definition in sort_callees_first(module.instance.protocol.definitions):
        names = tla_names.names.open_scope()
        parameters = {parameter.identity: Text(names.allocate(parameter.name)) for parameter in definition.parameters}
        listed = [*(["self"] if definition.kind else []), *(parameter.text for parameter in parameters.values())]
        head = tla_names.definitions[definition.name] + (f"({', '.join(listed)})" if listed else "")
        body = translate_expression(definition.body, Context(tla_names, Text("self"), parameters, names))
        texts.append(f"{quote_source(module, [definition.span])}{head} == {body.text}\n")
    return [*texts, *_define_leadership(module)]


def _define_leadership(module: TlaModule) -> list[str]:
    tla_names, leader = module.tla_names, module.instance.protocol.leader
    if leader is None:
        return []
    inside = Context(tla_names, Text("self"), {}, tla_names.names.open_scope())
    up = [Text(f"{tla_names.up[leader.kind]}[self]")] if leader.kind in tla_names.up else []
    leads = all_of((*up, translate_expression(leader.condition, inside)))
    kind = tla_names.kinds[leader.kind]
    tla_names.definitions["leads"] = tla_names.names.allocate("Leads")
    tla_names.definitions["token of"] = tla_names.names.allocate("Token")
    leads_name, token = tla_names.definitions["leads"], tla_names.definitions["token of"]
    leaders_type = f"\\* @type: () => {tla_names.types[module.led]};\n" if tla_names.types else ""
    return [
        f"""{quote_source(module, [leader.span])}{leads_name}(self) == {leads.text}
{token}(self) == {translate_expression(leader.token, inside).text}

\\* The current leaders and their tokens. `{module.led}` is the history of all such pairs.
{leaders_type}Leaders == {{<<l, {token}(l)>> : l \\in {{k \\in {kind} : {leads_name}(k)}}}}
Remember == {module.led}' = {module.led} \\cup Leaders'
"""
    ]


def _define_operators(module: TlaModule) -> str:
    """Return the definitions of the ordered process types and of the helper operators that the export needs."""
    tla_names, instance = module.tla_names, module.instance
    lines: Lines = []
    for kind, count in zip(instance.protocol.kinds, instance.sizes, strict=True):
        if kind.ordered:
            base = tla_names.bases[kind.name]
            lines.append(f"{tla_names.kinds[kind.name]} == {base} .. {base + count - 1}  \\* an ordered process type")
    if "Minimum" in tla_names.uses:
        lines.append("Minimum(r, l) == IF r < l THEN r ELSE l")
    if "Maximum" in tla_names.uses:
        lines.append("Maximum(r, l) == IF r > l THEN r ELSE l")
    if module.sides:
        processes = " \\cup ".join(tla_names.kinds.values())
        lines += ["", "\\* All processes, and the two sides of a network partition."]
        lines.append(f"Processes == {processes}")
        lines.append(f"Connected(r, l) == \\A k \\in {module.sides} : (r \\in k) <=> (l \\in k)")
    return "\n".join(lines) + "\n" if lines else ""


# Init and Next -------------------------------------------------------------------------------------------------------


def _define_init(module: TlaModule) -> str:
    tla_names, instance = module.tla_names, module.instance
    parts: list[str] = []
    sent: list[str] = []
    asserted: list[str] = []
    for kind in instance.protocol.kinds:
        effects = _run_initialization(module, kind, Text("self"))
        members = tla_names.kinds[kind.name]
        for demand in effects.demands:
            condition = bind_used_lets(effects, demand.condition).text
            asserted.append(f'\\A self \\in {members} : Assert({condition}, "{demand.message}")')
        for variable in kind.variables:
            after = bind_used_lets(effects, effects.values[variable.name]).text
            parts.append(f"{tla_names.variables[kind.name, variable.name]} = [self \\in {members} |-> {after}]")
        for timer in kind.timers:
            armed = bind_used_lets(effects, effects.armed[timer.name]).text
            parts.append(f"{tla_names.armed[kind.name, timer.name]} = [self \\in {members} |-> {armed}]")
        if kind.name in tla_names.up:
            parts.append(f"{tla_names.up[kind.name]} = [self \\in {members} |-> TRUE]")
        if effects.sent.text != "{}":
            sent.append(f"UNION {{{bind_used_lets(effects, effects.sent).text} : self \\in {members}}}")
    if module.messages:
        union = " \\cup ".join(f"({each})" for each in sent)
        parts.append(f"{module.messages} = {union or '{}'}")
    for (sender, receiver), link in module.links.items():
        effects = _run_initialization(module, instance.protocol.kind(sender), Text("l[1]"))
        out = bind_used_lets(effects, effects.out.get((sender, receiver), empty_link(effects))).text
        parts.append(f"{link} = [l \\in {tla_names.kinds[sender]} \\X {tla_names.kinds[receiver]} |-> {out}]")
    parts += [f"{module.sides} = {{}}"] if module.sides else []
    parts += [f"{counter} = 0" for counter in module.counters.values()]
    parts += [f"{module.led} = Leaders"] if module.led else []
    spans = [
        handler.span
        for kind in instance.protocol.kinds
        for handler in find_start_handlers(instance.protocol, kind.name)
    ]
    return quote_source(module, spans) + "Init ==\n" + "".join(f"  /\\ {part}\n" for part in (*asserted, *parts))


def _run_initialization(module: TlaModule, kind: ProcessKind, me: Text) -> Effects:
    effects = create_effects(module, kind.name, me)
    for variable in kind.variables:
        effects.values[variable.name] = translate_initial_value(variable, effects)
    for timer in kind.timers:
        effects.armed[timer.name] = Text("FALSE")
    start(module, kind, effects)
    return effects


def _define_next(module: TlaModule) -> str:
    lines: Lines = []
    links = {link: pair for pair, link in module.links.items()}
    for binder, calls in module.calls.items():
        link, *ends = binder.split(" ")
        if link in links:
            lines += _build_link_disjuncts(module, link, ends[0], ends[1], calls)
        elif binder:
            lines.append(f"  \\/ \\E {binder} :")
            lines += [f"       \\/ {call}" for call in calls]
        else:
            lines += [f"  \\/ {call}" for call in calls]
    lines = lines or ["  FALSE"]
    return (
        "Next ==\n"
        + "\n".join(lines)
        + "\n\n"
        + _type_of_vars(module)
        + "vars == <<"
        + ", ".join(module.variables)
        + ">>\n"
        + ("Spec == Init /\\ [][Next]_vars\n")
    )


def _type_of_vars(module: TlaModule) -> str:
    types = module.tla_names.types
    return f"\\* @type: <<{', '.join(types[variable] for variable in module.variables)}>>;\n" if types else ""


def _build_link_disjuncts(module: TlaModule, link: str, sender: str, receiver: str, calls: list[str]) -> Lines:
    network = module.instance.network
    binder = f"from \\in {sender}, self \\in {receiver}"
    key = f"{link}[<<from, self>>]"
    lines = []
    if network.reordering:
        lines.append(f"  \\/ \\E {binder} : \\E msg \\in BagToSet({key}) :")
        rests = [f"{key} (-) SetToBag({{msg}})"]
    else:
        lines.append(f"  \\/ \\E {binder} : {key} # <<>> /\\ LET msg == Head({key}) IN")
        rests = [f"Tail({key})", *([key] if network.duplication else [])]
    for rest in rests:
        lines += [f"       \\/ {call.replace(', rest)', f', {rest})')}" for call in calls]
    if network.loss:
        others = ", ".join(variable for variable in module.variables if variable != link)
        if network.reordering:
            lost = f"  \\/ \\E {binder} : \\E msg \\in BagToSet({key}) :"
            after = f"{key} (-) SetToBag({{msg}})"
        else:
            lost = f"  \\/ \\E {binder} : \\E at \\in 1 .. Len({key}) :"
            after = f"SubSeq({key}, 1, at - 1) \\o SubSeq({key}, at + 1, Len({key}))"
        lines += ["  \\* a message is lost", lost]
        lines.append(f"       /\\ {link}' = [{link} EXCEPT ![<<from, self>>] = {after}]")
        lines.append(f"       /\\ UNCHANGED <<{others}>>")
    return lines


# The files -----------------------------------------------------------------------------------------------------------


def format_header(module: TlaModule, *more: str) -> str:
    """Return the header comment, with the extra lines `more`, and the EXTENDS, CONSTANTS and VARIABLES sections."""
    tla_names, instance = module.tla_names, module.instance
    protocol = instance.protocol
    lines = [f"The protocol `{protocol.name}`, generated by Oneleader from {protocol.source.name}."]
    lines += [f'"{protocol.description}"'] if protocol.description else []
    network = [n for n in ("loss", "duplication", "reordering") if getattr(instance.network, n)]
    lines += ["", f"network: {', '.join(network) or 'reliable'}"]
    lines += [*describe_assumptions(instance), *more]
    constants = [tla_names.kinds[kind.name] for kind in protocol.kinds if not kind.ordered]
    constants += ["none", *([tla_names.founders] if tla_names.founders is not None else []), *tla_names.bounds]
    modules = ["Integers", "FiniteSets", "Sequences", "TLC"]
    modules += ["Bags"] if module.links and instance.network.reordering else []
    text_of = format_comment("\\*", lines)
    text_of += f"EXTENDS {', '.join(modules)}\n\n{_format_declaration('CONSTANTS', constants, tla_names)}\n"
    return text_of + _format_declaration("VARIABLES", module.variables, tla_names)


def _format_declaration(word: str, names: list[str], tla_names: TlaNames) -> str:
    """Declare constants or variables, with Apalache type annotations if the export has them."""
    if not tla_names.types:
        return f"{word} {', '.join(names)}\n"
    each = [f"  \\* @type: {tla_names.types.get(name, 'Int')};\n  {name}" for name in names]
    return f"{word}\n" + ",\n".join(each) + "\n"


def _render_configuration(export: Export) -> str:
    lines = ["SPECIFICATION Spec", *format_constants(export.module)]
    lines += ["INVARIANTS", "  TypeOK", *(f"  {prop.name}" for prop in export.stated)]
    lines += ["PROPERTIES", *(f"  {name}" for name, _ in export.steps)] if export.steps else []
    lines += ["SYMMETRY Symmetry"] if export.symmetry else []
    lines += [f"\\* To get a run that reaches the goal, add: INVARIANT {name}" for name, _ in export.witnesses]
    return "\n".join([*lines, "CHECK_DEADLOCK FALSE"]) + "\n"


def _count_founders(instance: Instance) -> int:
    (first, *_) = find_founder_variables(instance.protocol)
    assert isinstance(first.initial, frozenset)
    return len(first.initial)


def format_constants(module: TlaModule) -> list[str]:
    """Return the CONSTANTS section of a TLC configuration."""
    tla_names, instance = module.tla_names, module.instance
    lines = ["CONSTANTS", "  none = none"]
    for kind, count in zip(instance.protocol.kinds, instance.sizes, strict=True):
        if not kind.ordered:
            # TLC treats the letter before `_` in `c_client1` as a type, and refuses to compare different types.
            prefix = "the_" if "_" in kind.name[:2] else ""
            members = ", ".join(tla_names.names.allocate(f"{prefix}{kind.name}{number + 1}") for number in range(count))
            lines.append(f"  {tla_names.kinds[kind.name]} = {{{members}}}")
            if tla_names.founders is not None:
                lines.append(
                    f"  {tla_names.founders} = {{{', '.join(members.split(', ')[: _count_founders(instance)])}}}"
                )
    return lines + [f"  {name} = {value}" for name, value in tla_names.bounds.items()]
