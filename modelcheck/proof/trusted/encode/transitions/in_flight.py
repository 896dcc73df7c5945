"""Represent one symbolic message in flight: its sender, receiver, position on the link and arguments."""

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.expressions import quantify_with_expansion
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, fresh_variable
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Changes, IntermediateState
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Message


@immutable
class InFlightMessage:
    """A symbolic message. `position` is empty if the network has no positions."""

    message: Message
    sender: logic.Term
    receiver: logic.Term
    position: tuple[logic.Term, ...]
    columns: tuple[logic.Term, ...]

    def is_in_flight(self, view: View) -> logic.Term:
        return view(f"sent/{self.message.name}", (self.sender, self.receiver, *self.position, *self.columns))

    def is_first(self, before: IntermediateState) -> logic.Term:
        """Return the formula that no message is ahead of this one. It is always true on an unordered network."""
        setting = before.setting
        if not self.position or setting.network.reordering:
            return logic.TRUE
        parts = []
        for message in _list_link_messages(setting, self.message):
            earlier = fresh_variable("k", logic.POSITION)
            arguments = tuple(
                fresh_variable("x", sort) for _, type_ in message.parameters for sort in setting.columns(type_)
            )
            sent = before.view(f"sent/{message.name}", (self.sender, self.receiver, earlier, *arguments))
            behind = logic.implication(sent, logic.at_most(self.position[0], earlier))
            parts.append(quantify_with_expansion(setting, (earlier, *arguments), behind, True))
        return logic.conjunction(parts)

    def encode_removal(self, before: IntermediateState) -> Changes:
        """Return the changes that remove this message from the network."""
        changes = Changes()
        for message in _list_link_messages(before.setting, self.message):
            symbol = f"sent/{message.name}"

            def sent(arguments: tuple[logic.Term, ...], symbol: str = symbol) -> logic.Term:
                pairs = zip(arguments, (self.sender, self.receiver, *self.position), strict=False)
                is_this_message = logic.conjunction(logic.equal(argument, value) for argument, value in pairs)
                return logic.conjunction((before.view(symbol, arguments), logic.negation(is_this_message)))

            changes[symbol] = sent
        return changes


def make_in_flight_message(
    setting: Setting, message: Message, receiver: logic.Term, columns: tuple[str, ...]
) -> InFlightMessage:
    """Create an arbitrary message of one type. `columns` names the constants for its arguments."""
    sorts = (sort for _, type_ in message.parameters for sort in setting.columns(type_))
    return InFlightMessage(
        message,
        logic.apply("sender", process_sort(message.sender)),
        receiver,
        (logic.apply("position", logic.POSITION),) if setting.has_positions else (),
        tuple(logic.apply(f"with/{name}", sort) for name, sort in zip(columns, sorts, strict=True)),
    )


def _list_link_messages(setting: Setting, message: Message) -> tuple[Message, ...]:
    ends = message.sender, message.receiver
    return tuple(other for other in setting.protocol.messages if (other.sender, other.receiver) == ends)
