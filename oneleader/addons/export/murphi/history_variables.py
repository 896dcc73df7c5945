"""Translate the quantifiers that only properties use, over messages in flight and past leaders, to Murphi."""

from collections.abc import Callable

from oneleader.addons.export.instance import Names, compute_link_capacity
from oneleader.addons.export.murphi.messages import (
    declare_any_value,
    field_of,
    interval_of,
    link_of,
    uses_message_arrays,
    with_receiver,
)
from oneleader.addons.export.murphi.names import Tables
from oneleader.addons.export.murphi.text import FALSE, OTHER, TRUE, Code, all_of, compare, implies
from oneleader.addons.export.murphi.values import ValueCode, read_variable
from oneleader.spec.protocol import LeaderQuantification, Local, Message, MessageQuantification, Quantifier

type Body = Callable[[dict[int, ValueCode]], Code]
"""Translates the body of a quantifier, given the values of its bound variables."""


def quantify_messages(expression: MessageQuantification, body: Body, tables: Tables, names: Names) -> Code:
    """Translate a quantifier over the messages in flight."""
    message = tables.instance.protocol.message(expression.message)
    sender, receiver = names.allocate(expression.sender.name), names.allocate(expression.receiver.name)
    quantifiers = [
        f"{sender}: {tables.kinds[message.sender].type}",
        f"{receiver}: {tables.kinds[message.receiver].type}",
    ]
    bindings: dict[int, ValueCode] = {
        expression.sender.identity: Code(sender),
        expression.receiver.identity: Code(receiver),
    }
    if not uses_message_arrays(tables):
        return _quantify_over_queues(
            expression, message, (sender, receiver), quantifiers, bindings, body, tables, names
        )
    if expression.is_beside:
        reason = (
            "the Murphi model stores a reordering network as message counts, so it cannot enumerate pairs of messages"
        )
        raise tables.refuse(f"`beside {expression.later[0] if expression.later else ''}`", reason, expression.span)
    if expression.later is not None:
        # An unordered network has no pair of messages in which one is ahead of the other.
        return TRUE if expression.quantifier is Quantifier.FORALL else FALSE
    place = f"{tables.networks[message.name]}[{sender}]" + (f"[{receiver}]" if with_receiver(message, tables) else "")
    for position, (parameter, (_, type_)) in enumerate(zip(expression.parameters, message.parameters, strict=True)):
        interval = interval_of(message, position, tables)
        declared, bindings[parameter.identity] = declare_any_value(
            type_, interval, parameter.name, message, tables, names
        )
        quantifiers += declared
        place += "".join(f"[{line.partition(':')[0]}]" for line in declared)
    present = Code(place) if tables.instance.network.is_growing_set else compare(">", Code(place), Code("0"))
    if not with_receiver(message, tables) and message.sender == message.receiver:
        present = all_of((present, compare("!=", Code(receiver), Code(sender))))
    return _quantify(expression.quantifier, quantifiers, present, body(bindings))


def _quantify_over_queues(
    expression: MessageQuantification,
    message: Message,
    ends: tuple[str, str],
    quantifiers: list[str],
    bindings: dict[int, ValueCode],
    body: Body,
    tables: Tables,
    names: Names,
) -> Code:
    link = f"{tables.networks[link_of(message.sender, message.receiver)]}[{ends[0]}][{ends[1]}]"
    present: list[Code] = []

    def bind_slot(of: Message, parameters: tuple[Local, ...]) -> Code:
        position = Code(names.allocate("place_of_" + of.name))
        quantifiers.append(f"{position.text}: 1..{compute_link_capacity(tables.instance)}")
        slot = f"{link}.slot[{position.text}]"
        present.append(compare("<=", position, Code(f"{link}.length")))
        present.append(compare("=", Code(f"{slot}.message"), Code(tables.tags[of.name])))
        for parameter, (name, type_) in zip(parameters, of.parameters, strict=True):
            bindings[parameter.identity] = read_variable(f"{slot}.{field_of(of.name, name)}", type_)
        return position

    first = bind_slot(message, expression.parameters)
    if expression.later is not None:
        name, parameters = expression.later
        second = bind_slot(tables.instance.protocol.message(name), parameters)
        present.append(compare("!=" if expression.is_beside else "<", first, second))
    return _quantify(expression.quantifier, quantifiers, all_of(present), body(bindings))


def quantify_leaders(expression: LeaderQuantification, body: Body, tables: Tables, names: Names) -> Code:
    """Translate a quantifier over past leaders and their fencing tokens."""
    leader = tables.instance.protocol.leader
    assert leader is not None
    kind_names = tables.kinds[leader.kind]
    process, token = names.allocate(expression.process.name), names.allocate(expression.token.name)
    low, high = tables.ranges.token
    quantifiers = [f"{process}: {kind_names.type}", f"{token}: {low}..{high}"]
    present = Code(f"{kind_names.states}[{process}].{kind_names.led}[{token}]")
    bindings: dict[int, ValueCode] = {
        expression.process.identity: Code(process),
        expression.token.identity: Code(token),
    }
    return _quantify(expression.quantifier, quantifiers, present, body(bindings))


def _quantify(quantifier: Quantifier, quantifiers: list[str], present: Code, body: Code) -> Code:
    exists = quantifier is Quantifier.EXISTS
    text = all_of((present, body)) if exists else implies(present, body)
    if text in (TRUE, FALSE):
        return text
    for declared in reversed(quantifiers):
        text = Code(f"{quantifier.value} {declared} do {text.text} end", OTHER)
    return text
