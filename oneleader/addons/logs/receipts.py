"""Find the messages that a node must have received in order to write a line.

A crash can undo a step of the node that logged it, but not the step of another node that caused it.
"""

from collections.abc import Iterable
from typing import NamedTuple

from oneleader.addons.logs.moves import MoveTable
from oneleader.addons.logs.timeline import Event, is_logged_by
from oneleader.modelcheck.base.run import RunContext


class Receipt(NamedTuple):
    """The messages of which some node has sent one, because `node` wrote `event`. `counter` is their highest."""

    node: int
    event: Event
    messages: frozenset[int]
    counter: int


class ReceiptFinder:
    """The receipts of events, with a cache for the events that differ only in their counter."""

    def __init__(self, table: MoveTable, context: RunContext) -> None:
        self._table, self._context = table, context
        self._triggers: dict[tuple[object, ...], frozenset[int]] = {}

    def list_receipts(self, node: int, events: Iterable[Event]) -> list[Receipt]:
        """Return a receipt for each event that only a message from another node can have caused."""
        count = self._table.form_count
        candidates = ((event, self._find_messages(node, event)) for event in events)
        return [Receipt(node, event, messages, max(messages) // count) for event, messages in candidates if messages]

    def _find_messages(self, node: int, event: Event) -> frozenset[int]:
        claim, count = event.claim, self._table.form_count
        if claim.receives and event.received_counter is not None:
            return frozenset(event.received_counter * count + form for form in claim.receives)
        counter = event.sent_counter if event.counter is None else event.counter
        if not (claim.sends or claim.receives) or counter is None:
            return frozenset()
        offsets = (None if value is None else value - counter for value in (event.counter, event.sent_counter))
        key = (claim, *offsets)
        if key not in self._triggers:
            self._triggers[key] = self._find_triggers(node, event, counter)
        return frozenset(message + counter * count for message in self._triggers[key])

    def _find_triggers(self, node: int, event: Event, counter: int) -> frozenset[int]:
        """Return the messages whose delivery can write an event, relative to `counter`, or none if there are others."""
        table, count = self._table, self._table.form_count
        farthest = 2 * table.reach + 1
        triggers = set()
        for shape in table.list_shapes(node, self._context):
            self._context.check()
            deliveries = (table.list_deliveries(shape, distance) for distance in range(-farthest, farthest + 1))
            for moves in (table.list_local_moves(shape), *deliveries):
                for move in moves:
                    if event.counter is not None:
                        starts = {counter - move.rise}
                    else:
                        starts = {counter - message // count for message in move.sent}
                    for start in (start for start in starts if is_logged_by(table, event, move, start)):
                        if move.received is None or table.get_sender(move.received) == node:
                            return frozenset()
                        trigger = move.received + (start - counter) * count
                        if abs(trigger // count) > table.reach:  # It stands for infinitely many messages.
                            return frozenset()
                        triggers.add(trigger)
        return frozenset(triggers)
