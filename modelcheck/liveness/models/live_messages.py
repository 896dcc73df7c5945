"""Remove the messages that can have no further effect, however far the counters grow."""

from functools import cached_property

from oneleader.modelcheck.analysis.dead_messages import DeadMessages
from oneleader.modelcheck.analysis.shiftable_numbers import find_epochs, find_shifted_dead_messages
from oneleader.modelcheck.semantics.model import Model, Packet, State
from oneleader.modelcheck.semantics.reference import process_state
from oneleader.spec.immutable import immutable


@immutable
class LiveMessages:
    """A filter for the dead messages of a prepared model."""

    model: Model

    def drop_dead_messages(self, state: State) -> State:
        """Return the state without the messages that can have no further effect."""
        return state._replace(packets=frozenset(packet for packet in state.packets if not self._is_dead(state, packet)))

    @cached_property
    def _dead(self) -> dict[str, DeadMessages]:
        """The dead messages by receiver type.

        A message may appear dead only because its effect lies beyond a bound, so this is empty unless every bound is on
        a counter that can be normalized.
        """
        epochs = find_epochs(self.model)
        shifted = {place for epoch in epochs for place in epoch.variables}
        if not epochs or not shifted.issuperset(self.model.caps.stated):
            return {}
        return {of.kind: of for of in find_shifted_dead_messages(self.model, epochs, covers=False)}

    def _is_dead(self, state: State, packet: Packet) -> bool:
        of = self._dead.get(packet.receiver.kind)
        if of is None:
            return False
        values = process_state(self.model, state, packet.receiver).values
        local = tuple(values[self.model.variable_index[of.kind, name]] for name in of.variables)
        return packet in of.dead.get((packet.receiver.number, local), ())
