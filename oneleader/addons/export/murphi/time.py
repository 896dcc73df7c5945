"""Model time in Murphi with a tick rule that advances all clocks together. See `spec.lowering.clocks`."""

from collections.abc import Iterator

from oneleader.addons.export.instance import compute_link_capacity
from oneleader.addons.export.murphi.messages import (
    declare_any_value,
    field_of,
    interval_of,
    link_of,
    uses_message_arrays,
)
from oneleader.addons.export.murphi.network import list_links
from oneleader.addons.export.murphi.rules import add_rule, clock_of, emit_connectivity_test, finish, is_able, is_paused
from oneleader.addons.export.murphi.state import Lines, Module
from oneleader.addons.export.murphi.statements import Body, indent_lines
from oneleader.addons.export.murphi.text import TRUE, Code, all_of, any_of, compare, implies, negate
from oneleader.spec.lowering.clocks import AGE
from oneleader.spec.protocol import Clocks, Message


def add_tick_rule(module: Module) -> None:
    """Add the tick rule if the spec is timed.

    A tick is enabled unless a running process must act first, a message must be delivered or lost, or a pause must end.
    """
    clocks = module.instance.protocol.clocks
    if clocks is None:
        return
    body = Body(module.tables, module.instance.protocol.kinds[0].name, module.tables.names.open_scope())
    conditions = [*_pauses_may_last(module, clocks), *_timers_may_wait(module, clocks)]
    lines = [*_advance_pauses(module, clocks), *_advance_timers(module, clocks)]
    if clocks.delay is not None:
        conditions += _messages_may_wait(module, clocks.delay, body)
        lines += _age_messages(module, clocks.delay, body)
    condition = all_of(conditions)
    split = Code("\n  & ".join(part.text for part in conditions), condition.level) if len(conditions) > 1 else condition
    add_rule(module, title="tick", quantifiers=[], condition=split, body=body, lines=[*lines, *finish(module, None)])


def _for_all(module: Module, kind: str, condition: Code) -> Code:
    return Code(f"(forall self: {module.tables.kinds[kind].type} do {condition.text} end)")


def _for_each(module: Module, kind: str, lines: Lines) -> Lines:
    return [f"for self: {module.tables.kinds[kind].type} do", *indent_lines(lines), "end;"]


# Pauses and timers ---------------------------------------------------------------------------------------------------


def _pauses_may_last(module: Module, clocks: Clocks) -> Iterator[Code]:
    for pause in clocks.pauses:
        if pause.lasted is not None:
            lasted = Code(clock_of(module, pause.kind, pause.lasted))
            still = compare("<", lasted, Code(str(pause.longest)))
            yield _for_all(module, pause.kind, implies(is_paused(module, pause.kind), still))


def _advance_pauses(module: Module, clocks: Clocks) -> Lines:
    lines: Lines = []
    for pause in clocks.pauses:
        if pause.lasted is not None:
            lasted = clock_of(module, pause.kind, pause.lasted)
            increment = [f"if {is_paused(module, pause.kind).text} then", f"  {lasted} := {lasted} + 1;", "end;"]
            lines += _for_each(module, pause.kind, increment)
    return lines


def _timers_may_wait(module: Module, clocks: Clocks) -> Iterator[Code]:
    for clock in clocks.timers:
        if clock.longest <= clock.top:
            count = Code(clock_of(module, clock.kind, clock.variable))
            early = compare("<", count, Code(str(clock.longest)))
            yield _for_all(module, clock.kind, any_of((early, is_paused(module, clock.kind))))


def _advance_timers(module: Module, clocks: Clocks) -> Lines:
    lines: Lines = []
    for clock in clocks.timers:
        count = clock_of(module, clock.kind, clock.variable)
        increment = [f"if {count} >= 0 & {count} < {clock.top} then", f"  {count} := {count} + 1;", "end;"]
        lines += _for_each(module, clock.kind, increment)
    return lines


# Messages ------------------------------------------------------------------------------------------------------------


def _messages_may_wait(module: Module, delay: int, body: Body) -> Iterator[Code]:
    """Yield the conditions that no message is due for delivery. On a FIFO link, the first message is the oldest."""
    for message in module.instance.protocol.messages:
        able = all_of(
            (
                is_able(module, message.receiver, "target"),
                emit_connectivity_test(module, (message.sender, "origin"), (message.receiver, "target")),
            )
        )
        if uses_message_arrays(module.tables):
            quantifiers, place = _locate_counts(module, message, body)
            due = compare(">", Code(f"{place}[{delay}]"), Code("0"))
        else:
            link, slot = _locate_slot(module, message, "place")
            quantifiers = [f"place: 1..{compute_link_capacity(module.instance)}"]
            is_occupied = compare("<=", Code("place"), Code(f"{link}.length"))
            has_tag = compare("=", Code(f"{slot}.message"), Code(module.tables.tags[message.name]))
            due = all_of(
                (is_occupied, has_tag, compare("=", Code(f"{slot}.{field_of(message.name, AGE)}"), Code(str(delay))))
            )
        text = any_of((negate(able), negate(due))) if able != TRUE else negate(due)
        for quantifier in reversed(_quantify_endpoints(module, message, quantifiers)):
            text = Code(f"(forall {quantifier} do {text.text} end)")
        yield text


def _age_messages(module: Module, delay: int, body: Body) -> Lines:
    tables = module.tables
    lines: Lines = []
    if uses_message_arrays(tables):
        for message in tables.instance.protocol.messages:
            quantifiers, place = _locate_counts(module, message, body)
            # Messages at the maximum age stay at that age, because they cannot be delivered.
            inner = [f"{place}[{delay}] := {place}[{delay}] + {place}[{delay - 1}];"]
            inner += [f"{place}[{age}] := {place}[{age - 1}];" for age in range(delay - 1, 0, -1)]
            inner += [f"{place}[0] := 0;"]
            lines += _nest_loops(_quantify_endpoints(module, message, quantifiers), inner)
        return lines
    for sender, receiver in list_links(tables.instance.protocol):
        inner = []
        carried = [m for m in tables.instance.protocol.messages if (m.sender, m.receiver) == (sender, receiver)]
        for position, message in enumerate(carried):
            _, slot = _locate_slot(module, message, "place")
            age = f"{slot}.{field_of(message.name, AGE)}"
            word = "elsif" if position else "if"
            inner += [f"{word} {slot}.message = {tables.tags[message.name]} then"]
            inner += [f"  if {age} < {delay} then", f"    {age} := {age} + 1;", "  end;"]
        inner = [*inner, "end;"]
        link = _locate_slot(module, carried[0], "place")[0]
        inner = [f"if place <= {link}.length then", *indent_lines(inner), "end;"]
        lines += _nest_loops(
            _quantify_endpoints(module, carried[0], [f"place: 1..{compute_link_capacity(tables.instance)}"]), inner
        )
    return lines


def _quantify_endpoints(module: Module, message: Message, increment: Lines) -> Lines:
    kinds = module.tables.kinds
    return [f"origin: {kinds[message.sender].type}", f"target: {kinds[message.receiver].type}", *increment]


def _nest_loops(quantifiers: Lines, inner: Lines) -> Lines:
    for quantifier in reversed(quantifiers):
        inner = [f"for {quantifier} do", *indent_lines(inner), "end;"]
    return inner


def _locate_slot(module: Module, message: Message, place: str) -> tuple[str, str]:
    """Return the Murphi locations of a message's link and of one slot in its queue."""
    link = f"{module.tables.networks[link_of(message.sender, message.receiver)]}[origin][target]"
    return link, f"{link}.slot[{place}]"


def _locate_counts(module: Module, message: Message, body: Body) -> tuple[Lines, str]:
    """Return variables that range over a message's contents, and the location of its counts, indexed by age."""
    tables = module.tables
    names = body.names.open_scope()
    quantifiers: Lines = []
    for number, (name, type_) in enumerate(message.parameters):
        if name != AGE:
            quantifiers += declare_any_value(type_, interval_of(message, number, tables), name, message, tables, names)[
                0
            ]
    place = f"{tables.networks[message.name]}[origin][target]"
    return quantifiers, place + "".join(f"[{quantifier.split(':')[0]}]" for quantifier in quantifiers)
