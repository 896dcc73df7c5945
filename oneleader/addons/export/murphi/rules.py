"""Generate the rules of a Murphi export, one for each kind of step."""

from collections.abc import Iterable
from typing import assert_never

from oneleader.addons.export.instance import find_message_handlers, find_timeout_handlers
from oneleader.addons.export.murphi.expressions import translate_scalar
from oneleader.addons.export.murphi.names import translate_type
from oneleader.addons.export.murphi.network import build_arrival
from oneleader.addons.export.murphi.state import Lines, Module, emit_bounds_check, emit_dispatch, may_pass
from oneleader.addons.export.murphi.statements import Body, format_body, quote_source, translate_block
from oneleader.addons.export.murphi.text import FALSE, TRUE, Code, all_of, any_of, compare, negate
from oneleader.addons.export.murphi.values import OptionCode, ValueCode
from oneleader.spec.analysis.events import group_handlers
from oneleader.spec.environment import ABLE, Flag, Flags
from oneleader.spec.protocol import Handler, Message, OnAction, OnInput, OnMessage, ProcessKind
from oneleader.spec.typechecking.size_limits import MAX_INPUT_COMBINATIONS
from oneleader.spec.types import IntType, OptionType, SetType


def emit_state_copy(module: Module, wanted: bool = False) -> tuple[Lines, Lines]:
    """Return the declarations and assignments that save the state before a step, as far as it is needed later."""
    names = tuple(module.copies) if wanted else module.compared_variables
    declarations = [f"{module.copies[name]}: {module.state[name]};" for name in names]
    return declarations, [f"{module.copies[name]} := {name};" for name in names]


def finish(module: Module, kind: str | None, handlers: tuple[Handler, ...] = ()) -> Lines:
    """Return the last lines of a rule, which discard a step beyond the bounds, record leaders and check the step."""
    leader = module.instance.protocol.leader
    lines = ["assume !beyond;"] if any(may_pass(module, h) for h in handlers) else []
    if leader is not None and leader.kind == kind:
        lines.append(f"{module.remembered}(self);")
    if module.judged:
        lines.append(f"{module.judged}({', '.join(module.copies[name] for name in module.compared_variables)});")
    return lines


def add_rule(
    module: Module,
    title: str,
    quantifiers: Iterable[tuple[str, str]],
    condition: Code,
    body: Body,
    lines: Lines,
    comment: str = "",
    compares: bool = False,
) -> None:
    declarations, begin = emit_state_copy(module, compares)
    body.declarations = [*declarations, *body.declarations]
    text = format_body(f'rule "{title}"\n  {condition.text}\n==>', body, [*begin, *lines])
    quantified = "; ".join(f"{name}: {type_name}" for name, type_name in quantifiers)
    if quantified:
        inner = "".join(f"  {line}\n" if line else "\n" for line in text.rstrip("\n").split("\n"))
        text = f"ruleset {quantified} do\n{inner}end;\n"
    module.rules.append(comment + text)


def _any_guard(handlers: tuple[Handler, ...], body: Body, locals_of: list[dict[int, ValueCode]]) -> Code:
    guards = []
    for handler, bindings in zip(handlers, locals_of, strict=True):
        body.locals.update(bindings)
        guards.append(TRUE if handler.guard is None else translate_scalar(handler.guard, body.scope))
    return any_of(guards)


def _run_handlers(
    module: Module, handlers: tuple[Handler, ...], body: Body, locals_of: list[dict[int, ValueCode]]
) -> tuple[Code, Lines]:
    """Return the condition that some handler runs, and the lines that run it, for events with no other effect."""
    condition = _any_guard(handlers, body, locals_of)
    if len(handlers) == 1:
        body.locals.update(locals_of[0])
        return condition, translate_block(handlers[0].body, body) + emit_bounds_check(module, handlers[0])
    return condition, emit_dispatch(module, handlers, body, locals_of)


def are(module: Module, kind: str, wanted: Flags, who: str = "self") -> Code:
    """Return the condition that the flags of a process have the wanted values."""
    flags = ((_read_flag(module, kind, flag, who), value) for flag, value in wanted)
    return all_of(holds if value else negate(holds) for holds, value in flags)


def is_able(module: Module, kind: str, who: str = "self") -> Code:
    return are(module, kind, ABLE, who)


def _read_flag(module: Module, kind: str, flag: Flag, who: str) -> Code:
    match flag:
        case Flag.UP:
            kind_names = module.tables.kinds[kind]
            return TRUE if kind_names.up is None else Code(f"{kind_names.states}[{who}].{kind_names.up}")
        case Flag.PAUSED:
            return is_paused(module, kind, who)
        case _:
            assert_never(flag)


def is_paused(module: Module, kind: str, who: str = "self") -> Code:
    """Return the condition that a process is paused, which is false if its type never pauses."""
    clocks = module.instance.protocol.clocks
    pause = clocks.pause(kind) if clocks is not None else None
    return FALSE if pause is None else Code(clock_of(module, kind, pause.variable, who))


def clock_of(module: Module, kind: str, variable: str, who: str = "self") -> str:
    """Return the Murphi location of a process's clock variable."""
    kind_names = module.tables.kinds[kind]
    return f"{kind_names.states}[{who}].{kind_names.fields[variable]}"


def _may_fire(module: Module, kind: str, timer: str) -> Code:
    """Return the condition that an armed timer has run for its minimum duration."""
    clocks = module.instance.protocol.clocks
    clock = clocks.timer(kind, timer) if clocks is not None else None
    if clock is None or not clock.shortest:
        return TRUE
    return compare(">=", Code(clock_of(module, kind, clock.variable)), Code(str(clock.shortest)))


def emit_connectivity_test(module: Module, sender: tuple[str, str], receiver: tuple[str, str]) -> Code:
    """Return the condition that no partition separates two processes, each given by its type and name."""
    (sender_kind, sender_name), (receiver_kind, receiver_name) = sender, receiver
    if (sender_kind, receiver_kind) in module.apart:
        return Code(f"!{module.apart[sender_kind, receiver_kind]}[{sender_name}][{receiver_name}]")
    if (receiver_kind, sender_kind) in module.apart:
        return Code(f"!{module.apart[receiver_kind, sender_kind]}[{receiver_name}][{sender_name}]")
    return TRUE


def add_delivery_rules(module: Module, message: Message) -> None:
    tables, network = module.tables, module.instance.network
    handlers = find_message_handlers(module.instance.protocol, message.name)
    if network.is_growing_set and not handlers:
        return
    keeping = (False, True) if network.duplication and not network.is_growing_set else (False,)
    for keep in keeping:
        body = Body(tables, message.receiver, tables.names.open_scope())
        events = [handler.event for handler in handlers if isinstance(handler.event, OnMessage)]
        sender = body.names.allocate(events[0].sender.name if events else "sender")
        written = [p.name for p in events[0].parameters] if events else None
        delivery = build_arrival(message, body, sender, keep, written)
        locals_of: list[dict[int, ValueCode]] = []
        for event in events:
            bindings: dict[int, ValueCode] = {event.sender.identity: Code(sender)}
            bindings.update({p.identity: a for p, a in zip(event.parameters, delivery.arguments, strict=True)})
            locals_of.append(bindings)
        ends = [("self", tables.kinds[message.receiver].type), (sender, tables.kinds[message.sender].type)]
        reached = emit_connectivity_test(module, (message.sender, sender), (message.receiver, "self"))
        condition = all_of((delivery.present, is_able(module, message.receiver), reached))
        if network.is_growing_set and not delivery.prelude:
            guard, lines = _run_handlers(module, handlers, body, locals_of)
            condition = all_of((condition, guard))
        else:
            lines = [*delivery.prelude, *delivery.take, *emit_dispatch(module, handlers, body, locals_of)]
        comment = "".join(quote_source(handler.span, module.tables) for handler in handlers)
        title = f"{'duplicate' if keep else 'deliver'} {message.name}"
        lines += finish(module, message.receiver, handlers)
        add_rule(module, title, [*ends, *delivery.quantifiers], condition, body, lines, comment)


def add_local_rules(module: Module, kind: ProcessKind) -> None:
    tables, protocol = module.tables, module.instance.protocol
    kind_names = tables.kinds[kind.name]
    me = ("self", kind_names.type)
    able = is_able(module, kind.name)
    for timer in kind.timers:
        handlers = find_timeout_handlers(protocol, kind.name, timer.name)
        body = Body(tables, kind.name, tables.names.open_scope())
        armed = f"{kind_names.states}[self].{kind_names.armed[timer.name]}"
        lines = [f"{armed} := false;", *emit_dispatch(module, handlers, body, [{} for _ in handlers])]
        lines += finish(module, kind.name, handlers)
        comment = "".join(quote_source(handler.span, module.tables) for handler in handlers)
        condition = all_of((Code(armed), _may_fire(module, kind.name, timer.name), able))
        add_rule(module, f"timeout {timer.name}", [me], condition, body, lines, comment)
    for handlers in map(tuple, group_handlers(protocol, kind.name).values()):
        handler = handlers[0]
        if not isinstance(handler.event, OnAction | OnInput):
            continue
        body = Body(tables, kind.name, tables.names.open_scope())
        quantifiers, bindings = _quantify_input(module, handler.event, body)
        guard, lines = _run_handlers(module, handlers, body, [bindings for _ in handlers])
        lines += finish(module, kind.name, handlers)
        comment = "".join(quote_source(each.span, module.tables) for each in handlers)
        add_rule(module, handler.event.name, [me, *quantifiers], all_of((able, guard)), body, lines, comment)


def _quantify_input(
    module: Module, event: OnAction | OnInput, body: Body
) -> tuple[list[tuple[str, str]], dict[int, ValueCode]]:
    """Return rule variables that range over all arguments of an input, and the bindings for its handlers."""
    tables = module.tables
    quantifiers: list[tuple[str, str]] = []
    bindings: dict[int, ValueCode] = {}
    if isinstance(event, OnAction):
        return quantifiers, bindings
    for parameter, tried in zip(event.parameters, tables.instance.argument_types[event], strict=True):
        type_ = tried.of if isinstance(tried, OptionType) else tried
        interval = (type_.low, type_.high) if isinstance(type_, IntType) else None
        if isinstance(type_, SetType):
            construct = f"the set `{parameter.name}` as a parameter of the input `{event.name}`"
            raise tables.refuse(construct, "a Murphi rule cannot range over sets", parameter.span)
        if interval is not None and interval[1] - interval[0] >= MAX_INPUT_COMBINATIONS:
            construct = f"the {interval[1] + 1:,} values of `{event.qualify(parameter)}`"
            raise tables.refuse(construct, "a Murphi rule tries each, so bound them with --within", parameter.span)
        given = None
        if isinstance(parameter.type, OptionType):
            given = Code(body.names.allocate(f"{parameter.name}_given"))
            quantifiers.append((given.text, "boolean"))
        name = body.names.allocate(parameter.name)
        quantifiers.append((name, translate_type(type_, interval, tables)))
        bindings[parameter.identity] = Code(name) if given is None else OptionCode(given, Code(name))
    return quantifiers, bindings
