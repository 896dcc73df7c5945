"""Generate the TLA+ actions that describe how each handler changes the state."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from typing import assert_never

from oneleader.addons.export.instance import (
    compute_link_capacity,
    find_message_handlers,
    find_timeout_handlers,
    format_comment,
    quote,
)
from oneleader.addons.export.ranges import Ranges
from oneleader.addons.export.tla.effects import NOBODY, Effects, empty_link, find_used_lets, run
from oneleader.addons.export.tla.expressions import (
    COMPARISON,
    FALSE,
    OTHER,
    TRUE,
    Text,
    TlaNames,
    conditional,
    negate,
    translate_expression,
    wrap_expression,
)
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.conditions import conjuncts
from oneleader.spec.analysis.events import group_handlers
from oneleader.spec.environment import ABLE, Flag, Flags
from oneleader.spec.instance import Instance
from oneleader.spec.source import NOWHERE, Span

LINE_COLUMNS = 100
type Lines = list[str]
IGNORED = "No guard is true, so the timer is only disarmed."
SELF, TARGET = Text("self"), Text("l[2]")


@dataclass
class TlaModule:
    """A TLA+ export under construction.

    `variables` lists the state variables in order. `calls` holds the disjuncts of `Next`, grouped by the quantifier
    that binds their parameters.
    """

    tla_names: TlaNames
    ranges: Ranges
    variables: list[str] = field(default_factory=list)
    sides: str = ""
    counters: dict[ir.Fault, str] = field(default_factory=dict)
    definitions: list[str] = field(default_factory=list)
    calls: dict[str, list[str]] = field(default_factory=dict)

    @property
    def instance(self) -> Instance:
        return self.tla_names.instance

    @property
    def links(self) -> dict[tuple[str, str], str]:
        return self.tla_names.links

    @property
    def messages(self) -> str:
        return self.tla_names.messages

    @property
    def led(self) -> str:
        return self.tla_names.led

    def get_pause_variable(self, kind: str) -> str:
        """Return the variable that records which processes of a type are paused, or "" if they never pause."""
        clocks = self.instance.protocol.clocks
        pause = clocks.pause(kind) if clocks is not None else None
        return "" if pause is None else self.tla_names.variables[kind, pause.variable]


def quote_source(module: TlaModule, spans: Iterable[Span]) -> str:
    """Return comment lines that quote the spec's source."""
    source = module.instance.protocol.source
    return format_comment("\\*", (line for span in spans for line in quote(source, span)))


def to_camel_case(*words: str) -> str:
    """Join words in CamelCase, so that `on` and `request_vote` become `OnRequestVote`."""
    return "".join(part[:1].upper() + part[1:] for word in words for part in word.split("_"))


def create_effects(module: TlaModule, kind: str, me: Text = SELF) -> Effects:
    """Return the symbolic state of a handler of the given process type, before its first statement."""
    return Effects(module.tla_names, module.ranges, kind, me, module.tla_names.names.open_scope(), TARGET)


# Actions -------------------------------------------------------------------------------------------------------------


@dataclass
class Action:
    """An action under construction.

    Attributes:
        taken: The link variable and the key of the queue that a message was taken from, which becomes `rest`.
        changes: Further variables and their next values.
        handled: Whether a handler runs. If not, the action neither updates the leader history nor checks bounds.
    """

    title: str
    parameters: tuple[str, ...]
    guards: list[Text]
    effects: Effects
    spans: tuple[Span, ...] = ()
    taken: tuple[str, str] | None = None
    changes: dict[str, str] = field(default_factory=dict)
    handled: bool = True
    unless_idle: str = ""
    remark: str = ""


def define_action(module: TlaModule, action: Action, binder: str) -> None:
    """Add the definition of an action to the module, and add the action to `Next`."""
    tla_names, effects = module.tla_names, action.effects
    name = tla_names.names.allocate(action.title)
    changed = dict(action.changes)
    me = effects.me.text
    for variable, value in effects.values.items():
        target = tla_names.variables[effects.kind, variable]
        changed[target] = _update_for_process(target, me, value)
    for timer, armed in effects.armed.items():
        target = tla_names.armed[effects.kind, timer]
        changed[target] = f"[{target} EXCEPT ![{me}] = {armed.text}]"
    if module.messages and effects.sent.text != NOBODY.text:
        changed[module.messages] = _add_sent_messages(module.messages, effects.sent)
    for pair, link in module.links.items():
        after = _update_link(link, action, effects.out.get(pair), effects)
        if after is not None:
            changed[link] = after
    parts: list[Lines] = [[part.text] if part.level < OTHER else [f"({part.text})"] for part in action.guards]
    inner: list[Lines] = []
    inner += [[f'Assert({demand.condition.text}, "{demand.message}")'] for demand in effects.demands]
    inner += [_assignment(variable, changed[variable]) for variable in module.variables if variable in changed]
    inner += [[_conjunct(bound)] for bound in effects.within]
    leader = module.instance.protocol.leader
    remembers = action.handled and leader is not None and leader.kind == effects.kind
    if remembers:
        changed[module.led] = ""
    rest = [variable for variable in module.variables if variable not in changed]
    if rest:
        inner.append([f"UNCHANGED <<{', '.join(rest)}>>"])
    inner += [[line] for line in _build_bound_conditions(module, action)] if action.handled else []
    inner += [["Remember"]] if remembers else []
    if action.unless_idle:
        others = [variable for variable in module.variables if variable not in module.counters.values()]
        if tla_names.types:
            # Apalache cannot tell a tuple with elements of one type from a sequence.
            inner.append(["(" + " \\/ ".join(f"{variable}' # {variable}" for variable in others) + ")"])
        else:
            inner.append([f"<<{', '.join(others)}>>' # <<{', '.join(others)}>>"])
    written = [Text(line) for part in inner for line in part]
    lets = find_used_lets(effects.lets, written)
    parts += _wrap_in_lets(lets, inner)
    remark_line = action.remark and f"\\* {action.remark}\n"
    header = f"{name}({', '.join(action.parameters)}) ==" if action.parameters else f"{name} =="
    body = "".join(f"  /\\ {part[0]}\n" + "".join(f"     {line}\n" for line in part[1:]) for part in parts)
    module.definitions.append(f"{quote_source(module, action.spans)}{remark_line}{header}\n{body}")
    call = f"{name}({', '.join(action.parameters)})" if action.parameters else name
    module.calls.setdefault(binder, []).append(call)


def _add_sent_messages(messages: str, sent: Text) -> str:
    """Return the union of the message set and the sent messages."""
    one_line = f"{messages} \\cup {sent.as_operand()}"
    if len(one_line) <= LINE_COLUMNS or sent.branches is None:
        return one_line
    return (
        f"{messages} \\cup\n"
        + "\n".join(
            f"       {'(' if position == 0 else ' '}{line}"
            for position, line in enumerate(wrap_expression(sent, LINE_COLUMNS - 10))
        )
        + ")"
    )


def _conjunct(part: Text) -> str:
    return part.text if part.level < OTHER else f"({part.text})"


def _assignment(variable: str, after: str) -> Lines:
    return [f"{variable}' = {after}"]


def _update_for_process(variable: str, me: str, value: Text) -> str:
    """Return the variable updated for one process. A change to a single map entry uses a nested EXCEPT path."""
    nested = f"[{variable}[{me}] EXCEPT !"
    if value.text.startswith(nested) and value.text.count(" EXCEPT ") == 1:
        return f"[{variable} EXCEPT ![{me}]{value.text.removeprefix(nested)}"
    one_line = f"[{variable} EXCEPT ![{me}] = {value.text}]"
    if len(one_line) <= LINE_COLUMNS:
        return one_line
    head = f"[{variable} EXCEPT ![{me}] ="
    return "\n".join([head, *(f"       {line}" for line in wrap_expression(value, LINE_COLUMNS - 12))]) + "]"


def _wrap_in_lets(lets: list[tuple[str, Text]], inner: list[Lines]) -> list[Lines]:
    inner = [[line for text_ in part for line in text_.split("\n")] for part in inner]
    if not lets:
        return inner
    lines: Lines = []
    for position, (name, value) in enumerate(lets):
        head = "LET " if position == 0 else "    "
        first, *more = wrap_expression(value, LINE_COLUMNS - len(name) - 12)
        lines.append(f"{head}{name} == {first}")
        lines += [" " * (len(name) + 8) + line for line in more]
    for position, part in enumerate(inner):
        head = "IN  /\\ " if position == 0 else "    /\\ "
        lines.append(head + part[0])
        lines += [" " * 7 + line for line in part[1:]]
    return [lines]


def _update_link(link: str, action: Action, out: Text | None, effects: Effects) -> str | None:
    """Return the next value of a link variable, or None if the action leaves it unchanged."""
    empty = empty_link(effects)
    out = None if out == empty else out
    bag = effects.tla_names.instance.network.reordering
    puts: list[str] = []
    if action.taken is not None and action.taken[0] == link:
        puts.append(f"![{action.taken[1]}] = rest")
    if out is None:
        return f"[{link} EXCEPT {', '.join(puts)}]" if puts else None
    target = effects.target.text
    if out.branches is not None and out.branches[2] == empty:
        condition, value, _ = out.branches
        prefix = f"{target} = "
        if condition.text.startswith(prefix) and target not in condition.text[len(prefix) :] + value.text:
            sign = "(+)" if bag else "\\o"
            puts.append(f"![<<{effects.me.text}, {condition.text[len(prefix) :]}>>] = @ {sign} {value.text}")
            return f"[{link} EXCEPT {', '.join(puts)}]"
    base = link
    if puts:
        base = effects.let("without_it", Text(f"[{link} EXCEPT {', '.join(puts)}]")).text
    mine = Text(f"l[1] = {effects.me.text}", COMPARISON)
    sign = "(+)" if bag else "\\o"
    lines = wrap_expression(conditional(mine, out, empty), LINE_COLUMNS - 24)
    margin = " " * (len(base) + len(sign) + 15)
    continuation = "".join(f"\n{margin}{line}" for line in lines[1:])
    return f"[l \\in DOMAIN {link} |->\n          {base}[l] {sign} ({lines[0]}{continuation})]"


def _build_bound_conditions(module: TlaModule, action: Action) -> Lines:
    """Return the conditions on the next state that keep an action within the bounds."""
    tla_names, instance, effects = module.tla_names, module.instance, action.effects
    lines: Lines = []
    for variable in instance.protocol.kind(effects.kind).variables:
        where = (effects.kind, variable.name)
        cap = instance.caps.variables.get(where)
        if cap is None or not isinstance(types.find_numeric_type(variable.type), types.NatType):
            continue
        may_grow = variable.name in effects.values and module.ranges.stored[where][1] > cap
        if may_grow or module.ranges.between_steps[where][1] > cap:
            limit = tla_names.limit(where, variable.name, cap).text
            lines.append(_at_most(f"{tla_names.variables[where]}'[self]", variable.type, limit, tla_names))
    # Initialization may have filled a link beyond its bound, in which case every step checks the link.
    over = compute_link_capacity(instance) > instance.channel
    for pair, link in module.links.items():
        if not over and effects.out.get(pair, empty_link(effects)) == empty_link(effects):
            continue
        size = "BagCardinality" if instance.network.reordering else "Len"
        limit = tla_names.limit("channel", "channel", instance.channel).text
        lines.append(f"\\A l \\in DOMAIN {link} : {size}({link}'[l]) <= {limit}")
    return lines


def _at_most(held: str, type_: types.Type, limit: str, tla_names: TlaNames) -> str:
    match type_:
        case types.OptionType():
            return f"(IF {held} = none THEN TRUE ELSE {held} <= {limit})"  # TLC would branch on both sides of `\/`
        case types.MapType(types.ProcessType(kind), inner):
            return f"\\A k \\in {tla_names.kinds[kind]} : {_at_most(f'{held}[k]', inner, limit, tla_names)}"
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.IntType()
            | types.NumberType()
            | types.ProcessType()
            | types.SetType()
        ):
            return f"{held} <= {limit}"
        case _:
            assert_never(type_)


# Handlers ------------------------------------------------------------------------------------------------------------


def emit_priority_guards(
    handlers: tuple[ir.Handler, ...], position: int, known: list[dict[int, Text]], effects: Effects
) -> list[Text]:
    """Return the conditions that the handler at `position` is the first whose guard holds.

    If `position` is past the last handler, they state that no guard holds. The result contains `FALSE` if the
    conditions are plainly contradictory.
    """
    guards = []
    for number, (handler, locals_of) in enumerate(zip(handlers, known, strict=True)):
        context = replace(effects.place, locals=locals_of)
        holds = TRUE if handler.guard is None else translate_expression(handler.guard, context)
        if number < position:
            # By De Morgan's law, negate each disjunct separately.
            parts = [handler.guard] if handler.guard is not None else []
            guards += [negate(translate_expression(part, context)) for part in _split_disjuncts(parts)] or [
                negate(holds)
            ]
        elif number == position and handler.guard is not None:
            guards += [translate_expression(part, context) for part in conjuncts(handler.guard)]
    distinct = list(dict.fromkeys(guard for guard in guards if guard != TRUE))
    return [FALSE] if any(negate(guard) in distinct for guard in distinct) else distinct


def _split_disjuncts(guards: list[ir.Expression]) -> list[ir.Expression]:
    disjuncts: list[ir.Expression] = []
    for guard in guards:
        if isinstance(guard, ir.Logical) and guard.connective is ir.Connective.OR:
            disjuncts += _split_disjuncts([guard.left, guard.right])
        else:
            disjuncts.append(guard)
    return disjuncts


def are(module: TlaModule, kind: str, wanted: Flags, who: str = "self") -> list[Text]:
    """Return the conditions that the flags of a process have the wanted values. Constant flags are omitted."""
    conditions = []
    for flag, value in wanted:
        match flag:
            case Flag.UP:
                variable = module.tla_names.up.get(kind, "")
            case Flag.PAUSED:
                variable = module.get_pause_variable(kind)
            case _:
                assert_never(flag)
        conditions += [Text(f"{'' if value else '~'}{variable}[{who}]")] if variable else []
    return conditions


def emit_can_step(module: TlaModule, kind: str, who: str = "self") -> list[Text]:
    """Return the conditions that a process can take a step."""
    return are(module, kind, ABLE, who)


def _may_fire(module: TlaModule, kind: str, timer: str) -> list[Text]:
    """Return the condition that an armed timer has run for its minimum duration, unless that is zero."""
    clocks = module.instance.protocol.clocks
    clock = clocks.timer(kind, timer) if clocks is not None else None
    if clock is None or not clock.shortest:
        return []
    count = Text(f"{module.tla_names.variables[kind, clock.variable]}[self]")
    return [Text(f"{count.text} >= {clock.shortest}", COMPARISON)]


def define_delivery_actions(module: TlaModule, message: ir.Message) -> None:
    """Define an action for each handler of a message, and one that discards it from a link if no guard holds."""
    tla_names, network = module.tla_names, module.instance.network
    handlers = find_message_handlers(module.instance.protocol, message.name)
    growing = network.is_growing_set
    parameters = ("self", "msg") if growing else ("self", "from", "msg", "rest")
    sender = Text("msg.from") if growing else Text("from")
    locals_of: list[dict[int, Text]] = []
    for handler in handlers:
        assert isinstance(handler.event, ir.OnMessage)
        given = [Text(f"msg.{tla_names.fields[message.name, name]}") for name, _ in message.parameters]
        bound = {p.identity: value for p, value in zip(handler.event.parameters, given, strict=True)}
        locals_of.append({**bound, handler.event.sender.identity: sender})
    guards = [Text(f'msg.type = "{message.name}"')]
    if growing and message.name not in tla_names.broadcast_only:
        guards.append(Text("msg.to = self"))
    elif growing and message.sender == message.receiver:
        guards.append(Text("msg.from # self"))
    guards += emit_can_step(module, message.receiver)
    guards += [Text(f"Connected({sender.text}, self)")] if module.sides else []
    taken = None
    binder = f"msg \\in {module.messages} : \\E self \\in {tla_names.kinds[message.receiver]}"
    if not growing:
        link = module.links[message.sender, message.receiver]
        taken = (link, "<<from, self>>")
        binder = f"{link} {tla_names.kinds[message.sender]} {tla_names.kinds[message.receiver]}"
    for position, handler in enumerate(handlers):
        effects = create_effects(module, message.receiver)
        effects.locals.update(locals_of[position])
        reached = emit_priority_guards(handlers, position, locals_of, effects)
        if FALSE in reached:
            continue
        run(handler.body, effects)
        title = to_camel_case("on", message.name)
        define_action(module, Action(title, parameters, guards + reached, effects, (handler.span,), taken), binder)
    if not growing:
        effects = create_effects(module, message.receiver)
        reached = emit_priority_guards(handlers, len(handlers), locals_of, effects)
        if FALSE not in reached:
            action = Action(to_camel_case("ignore", message.name), parameters, guards + reached, effects, (), taken)
            action.handled = False
            action.remark = "No guard is true, so the message is discarded."
            define_action(module, action, binder)


def define_local_actions(module: TlaModule, kind: ir.ProcessKind) -> None:
    """Define an action for each handler of a timer, a spontaneous action or an input."""
    tla_names, protocol = module.tla_names, module.instance.protocol
    binder = f"self \\in {tla_names.kinds[kind.name]}"
    for timer in kind.timers:
        handlers = find_timeout_handlers(protocol, kind.name, timer.name)
        armed = Text(f"{tla_names.armed[kind.name, timer.name]}[self]")
        for position in range(len(handlers) + 1):
            effects = create_effects(module, kind.name)
            effects.armed[timer.name] = FALSE
            reached = emit_priority_guards(handlers, position, [{} for _ in handlers], effects)
            if FALSE in reached:
                continue
            guards = [*emit_can_step(module, kind.name), armed, *_may_fire(module, kind.name, timer.name), *reached]
            if position < len(handlers):
                run(handlers[position].body, effects)
                action = Action(
                    to_camel_case("on_timeout", timer.name), ("self",), guards, effects, (handlers[position].span,)
                )
                if handlers[position].span == NOWHERE:
                    action.remark = IGNORED
            else:
                action = Action(to_camel_case("ignore_timeout", timer.name), ("self",), guards, effects, handled=False)
                action.remark = IGNORED
            define_action(module, action, binder)
    for handlers in map(tuple, group_handlers(protocol, kind.name).values()):
        handler = handlers[0]
        if not isinstance(handler.event, ir.OnAction | ir.OnInput):
            continue
        effects = create_effects(module, kind.name)
        binders, parameters = [binder], ["self"]
        locals_of: dict[int, Text] = {}
        for parameter, values in _list_arguments(module, kind.name, handler.event):
            name = effects.names.allocate(parameter.name)
            binders.append(f"{name} \\in {values}")
            parameters.append(name)
            locals_of[parameter.identity] = Text(name)
        effects.locals.update(locals_of)
        reached = emit_priority_guards(handlers, handlers.index(handler), [locals_of for _ in handlers], effects)
        if FALSE in reached:
            continue
        run(handler.body, effects)
        action = Action(
            to_camel_case(handler.event.name),
            tuple(parameters),
            emit_can_step(module, kind.name) + reached,
            effects,
            (handler.span,),
        )
        define_action(module, action, ", ".join(binders))


def _list_arguments(module: TlaModule, kind: str, event: ir.OnAction | ir.OnInput) -> Iterator[tuple[ir.Local, str]]:
    """Yield each parameter of an input with the set of its values. A constant bounds a `nat`."""
    if isinstance(event, ir.OnAction):
        return
    for parameter in event.parameters:
        place, naturals = (kind, event.qualify(parameter)), "Nat"
        if values := module.instance.caps.representatives.get(place):
            naturals = f"{{{', '.join(map(str, values))}}}"
        elif (cap := module.instance.caps.inputs.get(place)) is not None:
            naturals = f"(0 .. {module.tla_names.limit(place, f'{event.name}_{parameter.name}', cap).text})"
        yield parameter, set_of_values(parameter.type, module.tla_names, naturals)


def set_of_values(type_: types.Type, tla_names: TlaNames, naturals: str = "Nat") -> str:
    """Return the TLA+ set of a type's values. `naturals` is the set to use for `nat`."""
    match type_:
        case types.BoolType():
            return "BOOLEAN"
        case types.EnumType():
            return "{" + ", ".join(f'"{value}"' for value in type_.values) + "}"
        case types.NatType():
            return naturals
        case types.IntType(low, high):
            return f"({low} .. {high})"
        case types.ProcessType(kind):
            return tla_names.kinds[kind]
        case types.OptionType(inner):
            return f"({{none}} \\cup {set_of_values(inner, tla_names, naturals)})"
        case types.SetType(types.ProcessType(kind)):
            return f"(SUBSET {tla_names.kinds[kind]})"
        case types.MapType(types.ProcessType(kind), inner):
            return f"[{tla_names.kinds[kind]} -> {set_of_values(inner, tla_names, naturals)}]"
        case types.NumberType():
            return "Int"
        case _:
            assert_never(type_)
