"""Read from single lines who stood, voted and won, without searching for a run.

The meaning of a line follows from the spec, so a map needs no further keys. A line shows a leader if the node leads in
every state that the line describes. A message is a vote if its sender has always stored the receiver's name. In a
spec that stores no such name, it is a vote if it can elect its receiver.
"""

from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from oneleader.addons.logs.log_map import LogMap
from oneleader.addons.logs.moves import Move, MoveTable
from oneleader.addons.logs.timeline import Event, LoggedStep, Timeline
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.spec.protocol import Protocol
from oneleader.spec.types import OptionType, ProcessType, Value

SAMPLE_SIZE = 3
"""The size of the cluster in which the meaning of states and messages is worked out. Larger ones take much longer."""


class FactKind(Enum):
    TRIES = auto()
    """The node prepares to stand without voting for itself yet, as in a pre-vote."""
    STANDS = auto()
    VOTES = auto()
    """The node votes for `Fact.peer`."""
    IS_VOTED_FOR = auto()
    """The node has received a vote from `Fact.peer`."""
    LEADS = auto()
    FOLLOWS = auto()
    """The node has received a message from `Fact.peer` that only a leader sends."""
    DOES_NOT_LEAD = auto()


class Fact(NamedTuple):
    """What the event at a position of a node's timeline shows about the counter value `counter`."""

    kind: FactKind
    node: int
    position: int
    counter: int
    peer: int | None = None

    @property
    def winner(self) -> int | None:
        """The node that has won, if the fact shows one."""
        return {FactKind.LEADS: self.node, FactKind.FOLLOWS: self.peer}.get(self.kind)

    @property
    def vote(self) -> tuple[int, int] | None:
        """The voter and the candidate, if the fact is about a vote."""
        if self.peer is None or self.kind is FactKind.FOLLOWS:
            return None
        return (self.node, self.peer) if self.kind is FactKind.VOTES else (self.peer, self.node)


class ElectionRoles:
    """The states and messages of a spec that mean a candidacy, a vote or leadership."""

    def __init__(self, protocol: Protocol, log_map: LogMap, context: RunContext) -> None:
        table = MoveTable(protocol, SAMPLE_SIZE, log_map)
        shapes = table.list_shapes(0, context)
        self._views = [table.views[shape] for shape in shapes]
        variables = list(enumerate(table.kind.variables))
        node_type = ProcessType(table.kind.name)
        self._node_slots = {slot for slot, variable in variables if variable.type in (node_type, OptionType(node_type))}
        moves = [
            (shape, move)
            for shape in shapes
            for options in (table.list_local_moves(shape), *(table.list_deliveries(shape, gap) for gap in (0, 1)))
            for move in options
        ]
        stored = {slot: _find_votes(table, moves, slot) for slot in self._node_slots if variables[slot][1].durable}
        self.vote_slot = next((slot for slot, names in sorted(stored.items()) if names), None)
        """The durable variable that names the node for which a node has voted, if the spec has one."""
        start = table.start(0).target
        timeouts = (move for move in table.list_local_moves(start) if move.step.kind is StepKind.TIMEOUT)
        self._start_view = table.views[start]
        self._trying_views = {table.views[move.target] for move in timeouts if not move.rise}
        electing = (
            table.forms[move.received % table.form_count].message
            for shape, move in moves
            if move.received is not None and table.views[move.target][-1] and not table.views[shape][-1]
        )
        self.vote_messages = set(electing) if self.vote_slot is None else stored[self.vote_slot]
        senders = {
            (
                table.forms[message % table.form_count].message,
                bool(table.views[move.target][-1]) and message // table.form_count == move.rise,
            )
            for move in (
                table.start(0),
                *(move for _, move in moves),
                *(move for shape in shapes for move in table.list_deliveries(shape, -1)),
            )
            for message in move.sent
        }
        self.leader_messages = {name for name, _ in senders if (name, False) not in senders}
        """The messages that only a leader sends, with its own counter value."""

    def shows_attempt(self, claim: LoggedStep) -> bool:
        """Return whether a line only announces the state that a new node enters when its first timer fires."""
        views = self.list_views(claim)
        is_announcement = not (claim.receives or claim.sends) and self._start_view not in views
        return is_announcement and not self._trying_views.isdisjoint(views)

    def list_views(self, claim: LoggedStep) -> list[tuple[Value, ...]]:
        """Return the states of node 0 that a line may describe, ignoring what it says about other nodes."""
        stated = [(slot, value) for slot, value in claim.state if slot not in self._node_slots]
        return [view for view in self._views if all(view[slot] == value for slot, value in stated)]


def _find_votes(table: MoveTable, moves: Sequence[tuple[int, Move]], slot: int) -> set[str]:
    """Return the messages to other nodes whose receiver is always the value of a variable afterwards."""
    is_stored: dict[str, bool] = {}
    for _, move in moves:
        for form in (table.forms[message % table.form_count] for message in move.sent):
            if form.sender != form.receiver:
                is_receiver = table.views[move.target][slot] == form.receiver.number
                is_stored[form.message] = is_stored.get(form.message, True) and is_receiver
    return {name for name, always in is_stored.items() if always}


def list_facts(table: MoveTable, roles: ElectionRoles, timelines: Sequence[Timeline]) -> list[Fact]:
    """Return the facts of all events, in the order of each timeline.

    A line without a counter value counts for the last value that its node has logged.
    """
    facts = []
    meanings: dict[LoggedStep, list[tuple[FactKind, int | None]]] = {}
    for node, timeline in enumerate(timelines):
        latest = None
        for position, event in enumerate(timeline.events):
            if event.counter is not None or position in timeline.gaps:
                latest = event.counter
            if event.claim not in meanings:
                meanings[event.claim] = list(_iter_meanings(table, roles, node, event.claim))
            for kind, peer in meanings[event.claim]:
                if (counter := _find_counter(kind, event, latest)) is not None:
                    facts.append(Fact(kind, node, position, counter, peer))
    return facts


def _find_counter(kind: FactKind, event: Event, latest: int | None) -> int | None:
    if kind is FactKind.TRIES:
        return None if latest is None else latest + 1
    if kind in (FactKind.IS_VOTED_FOR, FactKind.FOLLOWS):
        return event.received_counter
    return event.sent_counter if kind is FactKind.VOTES and event.sent_counter is not None else latest


def _iter_meanings(
    table: MoveTable, roles: ElectionRoles, node: int, claim: LoggedStep
) -> Iterator[tuple[FactKind, int | None]]:
    views = roles.list_views(claim)
    leads = {view[-1] for view in views}
    if len(leads) == 1:
        yield FactKind.LEADS if leads == {True} else FactKind.DOES_NOT_LEAD, None
    if roles.shows_attempt(claim):
        yield FactKind.TRIES, None
    choices: set[int | None] = set()
    if (slot := roles.vote_slot) is not None:
        choices.add(dict(claim.state).get(slot, node if {view[slot] for view in views} == {0} else None))
    sent = [table.forms[form] for form in claim.sends or ()]
    if sent and sent[0].message in roles.vote_messages and len({form.receiver for form in sent}) == 1:
        choices.add(sent[0].receiver.number)
    for choice in sorted(choice for choice in choices if choice is not None):
        if choice == node and leads != {True}:
            yield FactKind.STANDS, None
        yield FactKind.VOTES, choice
    received = [table.forms[form] for form in claim.receives or ()]
    if len({form.sender for form in received}) == 1:
        if received[0].message in roles.vote_messages:
            yield FactKind.IS_VOTED_FOR, received[0].sender.number
        if received[0].message in roles.leader_messages:
            yield FactKind.FOLLOWS, received[0].sender.number


def list_reported_votes(roles: ElectionRoles, timelines: Sequence[Timeline]) -> list[Fact]:
    """Return the votes between two other nodes that a node has logged. They have no position in any timeline."""
    return [
        Fact(FactKind.VOTES, sender, -1, counter, receiver)
        for timeline in timelines
        for name, sender, receiver, counter in timeline.overheard
        if name in roles.vote_messages
    ]
