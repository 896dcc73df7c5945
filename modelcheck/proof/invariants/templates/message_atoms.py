"""Build atoms about in-flight messages."""

from collections.abc import Iterator
from itertools import product
from typing import assert_never

from oneleader.modelcheck.proof.invariants.common.atom import (
    Atom,
    Filling,
    MessagePattern,
    Sample,
    conjoin_expressions,
    equality,
    is_narrow,
)
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import types
from oneleader.spec.protocol import (
    Constant,
    Local,
    Message,
    MessageQuantification,
    OnMessage,
    Protocol,
    Quantifier,
    Send,
)
from oneleader.spec.traversal import find_nodes
from oneleader.spec.types import kind_of


def find_self_sent_messages(protocol: Protocol) -> frozenset[str]:
    """Return the messages that a process may send to itself, by a syntactic analysis.

    A reply can be self-addressed only if the request can, and a broadcast never is.
    """
    sends = [
        (part, handler.event if isinstance(handler.event, OnMessage) else None)
        for handler in protocol.handlers
        for part in find_nodes(handler, Send)
    ]
    sends += [(part, None) for part in find_nodes(protocol.procedures, Send)]
    ends = {message.name: message.sender == message.receiver for message in protocol.messages}
    self_sent: frozenset[str] = frozenset()
    while True:
        extended = frozenset(
            send.message
            for send, event in sends
            if ends[send.message] and (event is None or send.receiver != event.sender or event.message in self_sent)
        )
        if extended == self_sent:
            return self_sent
        self_sent = extended


def message_atoms(protocol: Protocol, processes: tuple[Local, ...], numbers: tuple[Local, ...]) -> Iterator[Atom]:
    own = find_self_sent_messages(protocol)
    for message in protocol.messages:
        for sender, receiver in product(processes, (*processes, None)):
            if kind_of(sender.type) != message.sender or (receiver and kind_of(receiver.type) != message.receiver):
                continue
            if receiver is None and not any(isinstance(type_, types.ProcessType) for _, type_ in message.parameters):
                continue  # The receiver is a wildcard only if the message names a process.
            if receiver is sender and message.name not in own:
                continue
            for pattern in _list_patterns(message, processes, numbers[:1]):
                yield _make_in_flight_atom(message, sender, receiver, pattern)
    if len(numbers) > 1 and not protocol.network.reordering:
        for first, second in product(protocol.messages, repeat=2):
            if (first.sender, first.receiver) != (second.sender, second.receiver):
                continue
            if not _carries_number(first) or not _carries_number(second):
                continue
            for sender, receiver in product(processes, repeat=2):
                ends = (kind_of(sender.type), kind_of(receiver.type))
                if ends == (first.sender, first.receiver) and sender is not receiver:
                    yield _make_order_atom(first, second, sender, receiver, *numbers[:2])


def self_message_atoms(protocol: Protocol, processes: tuple[Local, ...], number: Local) -> tuple[Atom, ...]:
    """Return the atoms stating that a process has a message in flight to itself."""
    return tuple(
        _make_in_flight_atom(message, process, process, pattern)
        for message in protocol.messages
        for process in processes
        if message.sender == message.receiver == kind_of(process.type)
        for pattern in _list_patterns(message, (), (number,))
    )


def duplicate_message_atoms(protocol: Protocol, processes: tuple[Local, ...]) -> Iterator[Atom]:
    """Yield the atoms stating that a link holds two messages of one type: any two, or two naming one process."""
    own = find_self_sent_messages(protocol)
    for message in protocol.messages:
        for sender, receiver in product(processes, repeat=2):
            ends = (kind_of(sender.type), kind_of(receiver.type))
            if ends == (message.sender, message.receiver) and (sender is not receiver or message.name in own):
                yield _make_duplicate_atom(message, sender, receiver)
                for at, (_, type_) in enumerate(message.parameters):
                    yield from (
                        _make_duplicate_atom(message, sender, receiver, (at, process))
                        for process in processes
                        if process.type == type_
                    )


def _carries_number(message: Message) -> bool:
    return any(types.is_number(type_) for _, type_ in message.parameters)


def _can_bind_number(message: Message, type_: types.Type) -> bool:
    """Return whether a number variable may stand for an argument. Narrow ones are skipped if there is a wide one."""
    return types.is_number(type_) and (
        not is_narrow(type_) or all(is_narrow(o) for _, o in message.parameters if types.is_number(o))
    )


def _list_fillings(message: Message, processes: tuple[Local, ...], numbers: tuple[Local, ...]) -> list[list[Filling]]:
    """Return the possible patterns of each argument, starting with the wildcard."""
    ranges: list[list[Filling]] = []
    for _, type_ in message.parameters:
        match type_:
            case types.BoolType():
                ranges.append([None, Constant(True, type_), Constant(False, type_)])
            case types.EnumType(values):
                ranges.append([None, *(Constant(value, type_) for value in values)])
            case types.ProcessType():
                ranges.append([None, *(p for p in processes if p.type == type_)])
            case types.OptionType(types.ProcessType() as inner):
                ranges.append([None, Constant(None, type_), *(p for p in processes if p.type == inner)])
            case _ if _can_bind_number(message, type_):
                ranges.append([None, *numbers])
            case (
                types.NatType()
                | types.IntType()
                | types.NumberType()
                | types.OptionType()
                | types.SetType()
                | types.MapType()
            ):
                ranges.append([None])
            case _:
                assert_never(type_)
    return ranges


def _list_patterns(
    message: Message, processes: tuple[Local, ...], numbers: tuple[Local, ...]
) -> list[tuple[Filling, ...]]:
    patterns = list(product(*_list_fillings(message, processes, numbers)))
    if numbers and _carries_number(message):
        # Exactly one numeric argument is bound to the variable.
        patterns = [
            pattern for pattern in patterns if sum(part in numbers for part in pattern if part is not None) == 1
        ]
    elif len(patterns) > 1:
        patterns = [pattern for pattern in patterns if any(part is not None for part in pattern)]
    return patterns


def incoming_message_atoms(
    protocol: Protocol, receivers: tuple[Local, ...], numbers: tuple[Local, ...]
) -> Iterator[Atom]:
    """Yield the atoms stating that a message from any sender is in flight to a process, for each number."""
    for message, receiver in product(protocol.messages, receivers):
        if kind_of(receiver.type) != message.receiver:
            continue
        for number in [(local,) for local in numbers] if _carries_number(message) else [()]:
            for pattern in _list_patterns(message, (), number):
                yield _make_in_flight_atom(message, None, receiver, pattern)


def open_ended_message_atoms(protocol: Protocol, processes: tuple[Local, ...]) -> Iterator[Atom]:
    """Yield the atoms stating that a message is in flight from a process to any receiver, or to it from any sender."""
    for message, process in product(protocol.messages, processes):
        for pattern in _list_patterns(message, processes, ()):
            if kind_of(process.type) == message.sender:
                yield _make_in_flight_atom(message, process, None, pattern)
            if kind_of(process.type) == message.receiver:
                yield _make_in_flight_atom(message, None, process, pattern)


def _make_field_variables(message: Message, *, group: int = 0, suffix: str = "") -> tuple[Local, ...]:
    """Return a variable for each field of a message. A second message in the same atom needs another `group`."""
    return tuple(
        make_variable(Purpose.ATOM_MESSAGE_FIELD, name + suffix, type_, index, group=group)
        for index, (name, type_) in enumerate(message.parameters)
    )


def _make_in_flight_atom(
    message: Message, sender: Local | None, receiver: Local | None, pattern: tuple[Filling, ...]
) -> Atom:
    """Build the atom stating that a message matching the pattern is in flight."""
    arguments = _make_field_variables(message)
    origin = make_variable(Purpose.ATOM_SENDER, "sender", types.ProcessType(message.sender))
    target = make_variable(Purpose.ATOM_RECEIVER, "receiver", types.ProcessType(message.receiver))
    conditions = [equality(origin, sender)] if sender is not None else []
    if receiver is not None:
        conditions.append(equality(target, receiver))
    conditions += [equality(p, filling) for p, filling in zip(arguments, pattern, strict=True) if filling is not None]
    expression = MessageQuantification(
        Quantifier.EXISTS, message.name, arguments, origin, target, conjoin_expressions(conditions)
    )
    fixed = [(i + 2, f.value) for i, f in enumerate(pattern) if isinstance(f, Constant)]
    bound_fields = [(place, end) for place, end in enumerate((sender, receiver)) if end is not None]
    bound_fields += [(i + 2, f) for i, f in enumerate(pattern) if isinstance(f, Local)]
    places = tuple(place for place, _ in bound_fields)

    key = (message.name, places, tuple(fixed))

    def test(sample: Sample, values: tuple[types.Value, ...]) -> bool:
        projected = sample.seen.get(key)
        if projected is None:
            matching = (p for p in sample.sent[message.name] if all(p[place] == value for place, value in fixed))
            projected = sample.seen[key] = {tuple(packet[place] for place in places) for packet in matching}
        return values in projected

    binds = any(isinstance(f, Local) and types.is_number(f.type) for f in pattern)
    carried = MessagePattern(message.name, sender, receiver, pattern)
    return Atom(expression, tuple(local for _, local in bound_fields), test, binds, carried)


def _make_duplicate_atom(
    message: Message, sender: Local, receiver: Local, naming: tuple[int, Local] | None = None
) -> Atom:
    arguments, others = _make_field_variables(message), _make_field_variables(message, group=1)
    origin = make_variable(Purpose.ATOM_SENDER, "sender", types.ProcessType(message.sender))
    target = make_variable(Purpose.ATOM_RECEIVER, "receiver", types.ProcessType(message.receiver))
    conditions = [equality(origin, sender), equality(target, receiver)]
    pattern: list[Filling] = [None] * len(arguments)
    if naming is not None:
        at, named = naming
        conditions += [equality(arguments[at], named), equality(others[at], named)]
        pattern[at] = named
    another = (message.name, others)
    expression = MessageQuantification(
        Quantifier.EXISTS,
        message.name,
        arguments,
        origin,
        target,
        conjoin_expressions(conditions),
        another,
        is_beside=True,
    )
    filled = tuple(pattern)
    carried = MessagePattern(message.name, sender, receiver, filled, (message.name, filled), is_beside=True)
    if naming is None:
        return Atom(expression, (sender, receiver), lambda s, v: v in s.twice[message.name], False, carried)
    return Atom(
        expression,
        (sender, receiver, naming[1]),
        lambda s, v: (v[0], v[1], naming[0], v[2]) in s.twice[message.name],
        False,
        carried,
    )


def message_order_atoms(protocol: Protocol, processes: tuple[Local, ...], number: Local) -> Iterator[Atom]:
    """Yield the atoms stating that one message is ahead of another on a link, binding `number` if one carries it.

    Pairs in which both messages carry a number are skipped, because they would yield too many candidates.
    """
    for first, second in product(protocol.messages, repeat=2):
        for sender, receiver in product(processes, repeat=2):
            ends = (kind_of(sender.type), kind_of(receiver.type))
            if sender is receiver or not ends == (first.sender, first.receiver) == (second.sender, second.receiver):
                continue
            first_number, second_number = (number if _carries_number(message) else None for message in (first, second))
            if first_number is None or second_number is None:
                yield _make_order_atom(first, second, sender, receiver, first_number, second_number)


def _make_order_atom(
    first: Message,
    second: Message,
    sender: Local,
    receiver: Local,
    first_number: Local | None,
    second_number: Local | None,
) -> Atom:
    """Build the atom stating that `first`, carrying `first_number`, is ahead of `second`, carrying `second_number`."""
    arguments = _make_field_variables(first)
    later = _make_field_variables(second, group=1, suffix="_later")
    origin = make_variable(Purpose.ATOM_SENDER, "sender", types.ProcessType(first.sender))
    target = make_variable(Purpose.ATOM_RECEIVER, "receiver", types.ProcessType(first.receiver))
    conditions = [equality(origin, sender), equality(target, receiver)]
    places = [0, 1]
    filled: list[tuple[Filling, ...]] = []
    for message, parameters, number in ((first, arguments, first_number), (second, later, second_number)):
        at = (
            next((i for i, (_, type_) in enumerate(message.parameters) if types.is_number(type_)), None)
            if number
            else None
        )
        if at is not None and number is not None:
            conditions.append(equality(parameters[at], number))
            places.append((2 if parameters is arguments else 2 + len(arguments)) + at)
        filled.append(tuple(number if i == at else None for i in range(len(parameters))))
    expression = MessageQuantification(
        Quantifier.EXISTS, first.name, arguments, origin, target, conjoin_expressions(conditions), (second.name, later)
    )

    def test(sample: Sample, values: tuple[types.Value, ...]) -> bool:
        pairs = sample.ahead.get((first.name, second.name), frozenset())
        return any(all(pair[p] == value for p, value in zip(places, values, strict=True)) for pair in pairs)

    numbers = tuple(number for number in (first_number, second_number) if number is not None)
    carried = MessagePattern(first.name, sender, receiver, filled[0], (second.name, filled[1]))
    return Atom(expression, (sender, receiver, *numbers), test, bool(numbers), carried)
