"""Model the network in Murphi: the messages in flight, and how they are sent, received and lost.

A monotonic set has one bit for each possible message, a multiset has a count for each, and a queue is an array of
records. All three representations are canonical, so state counts match those of the reference semantics.
"""

from collections.abc import Callable
from typing import assert_never

from oneleader.addons.export.instance import compute_link_capacity
from oneleader.addons.export.murphi.messages import (
    constants_of,
    declare_any_value,
    field_of,
    interval_of,
    link_of,
    list_index_types,
    uses_message_arrays,
    with_receiver,
)
from oneleader.addons.export.murphi.names import Tables, translate_type
from oneleader.addons.export.murphi.statements import (
    Body,
    declare_parameters,
    emit_range_check,
    format_body,
    indent_lines,
    store,
)
from oneleader.addons.export.murphi.text import FALSE, TRUE, Code, all_of, any_of, compare
from oneleader.addons.export.murphi.values import MapCode, OptionCode, SetCode, ValueCode, read_variable
from oneleader.spec import types
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Message, Protocol

type Lines = list[str]


@immutable
class Arrival:
    """The parts of a rule that receives a message.

    Attributes:
        quantifiers: The rule variables that range over the message's contents, with their types.
        present: The condition that the message is in flight.
        take: The lines that remove it from the network.
        prelude: The lines that copy its contents into variables.
    """

    quantifiers: tuple[tuple[str, str], ...]
    present: Code
    take: Lines
    prelude: Lines
    arguments: tuple[ValueCode, ...]


def list_links(protocol: Protocol) -> tuple[tuple[str, str], ...]:
    """Return the distinct pairs of sender and receiver types."""
    return tuple(dict.fromkeys((m.sender, m.receiver) for m in protocol.messages))


type Entries = list[tuple[types.Type, ValueCode, tuple[int, int]]]
"""Values that index an array, each with its type and numeric range."""


def _apply_at_index(entries: Entries, prefix: str, then: Callable[[str], Lines], message: Message, body: Body) -> Lines:
    """Return the lines that apply `then` to the element of the array `prefix` that the entries index."""
    if not entries:
        return then(prefix)
    (type_, argument_value, interval), *rest = entries
    tables = body.tables
    match type_:
        case types.OptionType(inner):
            option = OptionCode(TRUE, argument_value) if isinstance(argument_value, Code) else argument_value
            assert isinstance(option, OptionCode)
            some: Lines = []
            if option.is_present != FALSE:
                some = _apply_at_index([(inner, option.value, interval), *rest], f"{prefix}[true]", then, message, body)
            if option.is_present == TRUE:
                return some
            # `none` has no index of its own, so it is stored at every index, which permutations preserve.
            name = body.names.allocate("any")
            every = translate_type(inner, interval, tables)
            none = _apply_at_index(rest, f"{prefix}[false][{name}]", then, message, body)
            none = [f"for {name}: {every} do", *indent_lines(none), "end;"]
            if option.is_present == FALSE:
                return none
            return [f"if {option.is_present.text} then", *indent_lines(some), "else", *indent_lines(none), "end;"]
        case types.SetType(types.ProcessType(kind)):
            assert isinstance(argument_value, SetCode)
            inside = "".join(f"[{argument_value.contains(Code(c)).text}]" for c in constants_of(kind, message, tables))
            return _apply_at_index(rest, prefix + inside, then, message, body)
        case types.MapType(types.ProcessType(kind), inner):
            assert isinstance(argument_value, MapCode)
            each: Entries = [
                (inner, argument_value.entry(Code(c)), interval) for c in constants_of(kind, message, tables)
            ]
            return _apply_at_index([*each, *rest], prefix, then, message, body)
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.IntType()
            | types.NumberType()
            | types.ProcessType()
        ):
            assert isinstance(argument_value, Code)
            return _apply_at_index(rest, f"{prefix}[{argument_value.text}]", then, message, body)
        case _:
            assert_never(type_)


# Declarations --------------------------------------------------------------------------------------------------------


def declare_network(tables: Tables) -> dict[str, str]:
    """Allocate the network's variables, and return their types by name."""
    instance = tables.instance
    variables: dict[str, str] = {}
    if instance.network.is_growing_set or instance.network.reordering:
        for message in instance.protocol.messages:
            prefix = "sent" if instance.network.is_growing_set else "under_way"
            tables.networks[message.name] = tables.names.allocate(f"{prefix}_{message.name}")
            ends = [message.sender, *([message.receiver] if with_receiver(message, tables) else [])]
            indices = [tables.kinds[end].type for end in ends]
            for position, (_, argument) in enumerate(message.parameters):
                indices += list_index_types(argument, interval_of(message, position, tables), message, tables)
            content = "boolean" if instance.network.is_growing_set else f"0..{compute_link_capacity(tables.instance)}"
            text = "".join(f"array [{index}] of " for index in indices) + content
            variables[tables.networks[message.name]] = _declare_network_type(
                tables.networks[message.name], text, tables
            )
    if not instance.network.is_growing_set:
        for sender, receiver in list_links(instance.protocol):
            type_ = (
                f"0..{compute_link_capacity(tables.instance)}"
                if instance.network.reordering
                else _declare_queue_type(sender, receiver, tables)
            )
            prefix = "load" if instance.network.reordering else "link"
            name = tables.names.allocate(f"{prefix}_{sender}_{receiver}")
            tables.networks[link_of(sender, receiver)] = name
            text = f"array [{tables.kinds[sender].type}] of array [{tables.kinds[receiver].type}] of {type_}"
            variables[name] = _declare_network_type(name, text, tables)
    return variables


def _declare_network_type(variable: str, text: str, tables: Tables) -> str:
    name = tables.names.allocate(f"all_{variable}")
    tables.declared_types[name] = text
    tables.network_types[variable] = name
    return name


def _declare_queue_type(sender: str, receiver: str, tables: Tables) -> str:
    protocol = tables.instance.protocol
    carried = [m for m in protocol.messages if (m.sender, m.receiver) == (sender, receiver)]
    for message in carried:
        tables.tags[message.name] = tables.names.allocate(f"is_{message.name}")
    tags = tables.names.allocate(f"message_{sender}_{receiver}")
    tables.declared_types[tags] = "enum { " + ", ".join(tables.tags[m.name] for m in carried) + " }"
    fields = [f"message: {tags};"]
    for message in carried:
        for position, (name, type_) in enumerate(message.parameters):
            field_type = translate_type(type_, interval_of(message, position, tables), tables)
            fields.append(f"{field_of(message.name, name)}: {field_type};")
    packet = tables.names.allocate(f"packet_{sender}_{receiver}")
    tables.declared_types[packet] = "record\n" + "".join(f"    {line}\n" for line in fields) + "  end"
    queue = tables.names.allocate(f"queue_{sender}_{receiver}")
    most = compute_link_capacity(tables.instance)
    fields = [f"length: 0..{most};", f"slot: array [1..{most}] of {packet};"]
    tables.declared_types[queue] = "record\n" + "".join(f"    {line}\n" for line in fields) + "  end"
    return queue


def emit_empty_network(tables: Tables) -> Lines:
    """Return the lines that empty the network."""
    instance = tables.instance
    lines: Lines = []
    for message in instance.protocol.messages if uses_message_arrays(tables) else ():
        network = tables.networks[message.name]
        lines += _clear_array(network, tables.declared_types[tables.network_types[network]], tables)
    if not instance.network.is_growing_set:
        for sender, receiver in list_links(instance.protocol):
            place = f"{tables.networks[link_of(sender, receiver)]}[origin][target]"
            empty = (
                [f"{place} := 0;"]
                if instance.network.reordering
                else [f"{place}.length := 0;", f"undefine {place}.slot;"]
            )
            lines += [
                f"for origin: {tables.kinds[sender].type} do",
                f"  for target: {tables.kinds[receiver].type} do",
                *indent_lines(indent_lines(empty)),
                "  end;",
                "end;",
            ]
    return lines


def _clear_array(network: str, of: str, tables: Tables) -> Lines:
    *indices, content = of.split(" of ")
    names = [f"i_{number}" for number in range(1, len(indices) + 1)]
    lines = [f"{network}{''.join(f'[{name}]' for name in names)} := {'false' if content == 'boolean' else '0'};"]
    for name, array in reversed(list(zip(names, indices, strict=True))):
        lines = [f"for {name}: {array.removeprefix('array [').removesuffix(']')} do", *indent_lines(lines), "end;"]
    return lines


# Sending -------------------------------------------------------------------------------------------------------------


def emit_send_procedure(message: Message, tables: Tables) -> str:
    """Return the procedure that sends a message to one process, or to all if it is only ever broadcast."""
    instance = tables.instance
    body = Body(tables, message.sender, tables.names.open_scope())
    has_receiver = with_receiver(message, tables)
    ends = [f"self: {tables.kinds[message.sender].type}"]
    if has_receiver:
        ends.append(f"target: {tables.kinds[message.receiver].type}")
    named = [(body.names.allocate(name), type_) for name, type_ in message.parameters]
    lines: Lines = []
    beyond: list[Code] = []
    too_large: list[Code] = []
    entries: Entries = []
    for position, ((name, type_), (declared, _)) in enumerate(zip(named, message.parameters, strict=True)):
        argument_value = read_variable(name, type_)
        sent = tables.ranges.sent.get((message.name, position), (0, 0))
        interval = interval_of(message, position, tables)
        if isinstance(argument_value, Code | OptionCode):
            reason = f"{message.name}: {declared} is out of its range"
            lines += emit_range_check(argument_value, type_, sent, reason, message.span)
            cap = instance.caps.arguments.get((message.name, position))
            if cap is not None and isinstance(types.find_numeric_type(type_), types.NatType):
                if sent[1] > cap:
                    beyond.append(_exceeds(argument_value, cap))
                if sent[1] > interval[1]:
                    too_large.append(_exceeds(argument_value, interval[1]))
        entries.append((type_, argument_value, interval))
    store_it = _enqueue(message, entries, body)
    if beyond and beyond == too_large:
        lines += [f"if {any_of(beyond).text} then", "  beyond := true;", "else", *indent_lines(store_it), "end;"]
    else:
        if beyond:
            lines += [f"if {any_of(beyond).text} then", "  beyond := true;", "end;"]
        if too_large:
            lines += [f"if !({any_of(too_large).text}) then", *indent_lines(store_it), "end;"]
        else:
            lines += store_it
    header = "; ".join([*ends, *declare_parameters(named, body)])
    return format_body(f"procedure {tables.senders[message.name]}({header});", body, lines)


def _exceeds(argument_value: Code | OptionCode, cap: int) -> Code:
    if isinstance(argument_value, OptionCode):
        return all_of((argument_value.is_present, compare(">", argument_value.value, Code(str(cap)))))
    return compare(">", argument_value, Code(str(cap)))


def _enqueue(message: Message, entries: Entries, body: Body) -> Lines:
    tables = body.tables
    instance = tables.instance
    ends = "[self][target]" if with_receiver(message, tables) else "[self]"
    if instance.network.is_growing_set:
        return _apply_at_index(
            entries, tables.networks[message.name] + ends, lambda place: [f"{place} := true;"], message, body
        )
    link = f"{tables.networks[link_of(message.sender, message.receiver)]}{ends}"
    length = link if instance.network.reordering else f"{link}.length"
    if instance.network.reordering:
        network = tables.networks[message.name]
        inner = _apply_at_index(entries, network + ends, lambda place: [f"{place} := {place} + 1;"], message, body)
        inner = [f"{length} := {length} + 1;", *inner]
    else:
        slot = f"{link}.slot[{length}]"
        inner = [f"{length} := {length} + 1;", f"{slot}.message := {tables.tags[message.name]};"]
        for (name, _), (type_, argument_value, _) in zip(message.parameters, entries, strict=True):
            inner += store(f"{slot}.{field_of(message.name, name)}", type_, argument_value, body)
    return [
        f"if {length} = {compute_link_capacity(tables.instance)} then",
        "  beyond := true;",
        "else",
        *indent_lines(inner),
        "end;",
    ]


# Receiving -----------------------------------------------------------------------------------------------------------


def build_arrival(message: Message, body: Body, sender: str, keep: bool, wanted: list[str] | None = None) -> Arrival:
    """Describe the delivery of a message from `sender` to `self`. With `keep`, the message also stays in flight."""
    tables = body.tables
    instance = tables.instance
    if not uses_message_arrays(tables):
        return _receive_from_queue(message, body, sender, keep, wanted)
    quantifiers: Lines = []
    entries: Entries = []
    for number, (name, type_) in enumerate(message.parameters):
        interval = interval_of(message, number, tables)
        declared, content = declare_any_value(
            type_, interval, wanted[number] if wanted else name, message, tables, body.names
        )
        quantifiers += declared
        entries.append((type_, content, interval))
    network = tables.networks[message.name]
    ends = f"[{sender}][self]" if with_receiver(message, tables) else f"[{sender}]"
    place = network + ends + "".join(f"[{q.split(':')[0]}]" for q in quantifiers)
    taken: Lines = []
    if instance.network.is_growing_set:
        present = Code(place)
        if not with_receiver(message, tables) and message.sender == message.receiver:
            present = all_of((present, compare("!=", Code("self"), Code(sender))))
    else:
        present = compare(">", Code(place), Code("0"))
        load = f"{tables.networks[link_of(message.sender, message.receiver)]}{ends}"
        taken = [f"{load} := {load} - 1;"]
        taken += _apply_at_index(entries, network + ends, lambda at: [f"{at} := {at} - 1;"], message, body)
    arguments: list[ValueCode] = []
    prelude: Lines = []
    for (name, _), (type_, content, _) in zip(message.parameters, entries, strict=True):
        if isinstance(type_, types.SetType | types.MapType):
            copy = body.declare(name, type_)
            prelude += store(copy, type_, content, body)
            content = read_variable(copy, type_)
        arguments.append(content)
    pairs = tuple((q.split(": ")[0], q.split(": ")[1]) for q in quantifiers)
    return Arrival(pairs, present, [] if keep else taken, prelude, tuple(arguments))


def _receive_from_queue(message: Message, body: Body, sender: str, keep: bool, wanted: list[str] | None) -> Arrival:
    tables = body.tables
    link = f"{tables.networks[link_of(message.sender, message.receiver)]}[{sender}][self]"
    head = f"{link}.slot[1]"
    present = all_of(
        (
            compare(">", Code(f"{link}.length"), Code("0")),
            compare("=", Code(f"{head}.message"), Code(tables.tags[message.name])),
        )
    )
    prelude: Lines = []
    arguments: list[ValueCode] = []
    for number, (name, type_) in enumerate(message.parameters):
        copy = body.declare(wanted[number] if wanted else name, type_)
        argument_value = read_variable(f"{head}.{field_of(message.name, name)}", type_)
        prelude += store(copy, type_, argument_value, body)
        arguments.append(read_variable(copy, type_))
    take = [] if keep else [f"{tables.drops[message.sender, message.receiver]}({sender}, self, 1);"]
    return Arrival((), present, take, prelude, tuple(arguments))


def emit_drop_procedure(sender: str, receiver: str, tables: Tables) -> str:
    """Return the procedure that removes a message from a queue and shifts the later ones forward."""
    name = tables.names.allocate(f"drop_{sender}_{receiver}")
    tables.drops[sender, receiver] = name
    link = f"{tables.networks[link_of(sender, receiver)]}[origin][target]"
    most = compute_link_capacity(tables.instance)
    closing = [
        f"for place: 1..{most - 1} do",
        f"  if place >= position & place < {link}.length then",
        f"    {link}.slot[place] := {link}.slot[place + 1];",
        "  end;",
        "end;",
    ]
    lines = [
        *(closing if most > 1 else []),
        f"undefine {link}.slot[{link}.length];",
        f"{link}.length := {link}.length - 1;",
    ]
    ends = f"origin: {tables.kinds[sender].type}; target: {tables.kinds[receiver].type}; position: 1..{most}"
    return "\n".join([f"procedure {name}({ends});", "begin", *indent_lines(lines), "end;", ""])


def emit_loss_rules(tables: Tables, finish: Lines, declarations: Lines, begin: Lines) -> str:
    """Return the rules that lose a message, for networks that are not a monotonic set."""
    texts = []
    declared = "".join(f"    {line}\n" for line in ["var", *indent_lines(declarations)]) if declarations else ""

    def rule(title: str, quantifiers: Lines, present: str, lines: Lines) -> None:
        inner = "".join(f"    {line}\n" for line in ["begin", *indent_lines([*begin, *lines, *finish]), "end;"])
        texts.append(f'ruleset {"; ".join(quantifiers)} do\n  rule "{title}" {present} ==>\n{declared}{inner}end;\n')

    if uses_message_arrays(tables):
        for message in tables.instance.protocol.messages:
            body = Body(tables, message.receiver, tables.names.open_scope())
            delivery = build_arrival(message, body, "origin", keep=False)
            ends = [f"origin: {tables.kinds[message.sender].type}", f"self: {tables.kinds[message.receiver].type}"]
            ends += [f"{name}: {type_name}" for name, type_name in delivery.quantifiers]
            rule(f"lose {message.name}", ends, delivery.present.text, delivery.take)
        return "\n".join(texts)
    for sender, receiver in list_links(tables.instance.protocol):
        link = f"{tables.networks[link_of(sender, receiver)]}[origin][target]"
        ends = [f"origin: {tables.kinds[sender].type}", f"target: {tables.kinds[receiver].type}"]
        ends.append(f"position: 1..{compute_link_capacity(tables.instance)}")
        drop = [f"{tables.drops[sender, receiver]}(origin, target, position);"]
        rule(f"lose a message to {receiver}", ends, f"position <= {link}.length", drop)
    return "\n".join(texts)
