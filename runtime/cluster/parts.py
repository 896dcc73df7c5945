"""Connect the parts that decide whether a node and its peers may take part. Real and simulated nodes share this."""

from collections.abc import Callable
from typing import Any, assert_never

from oneleader.runtime.cluster.admission import Admission
from oneleader.runtime.cluster.membership import lets_members_change
from oneleader.runtime.cluster.rejoin.eligibility import can_rejoin, find_recovery
from oneleader.runtime.cluster.rejoin.peer_registry import PeerRegistry, StateReplacedError
from oneleader.runtime.cluster.rejoin.rejoiner import Rejoiner, Surroundings
from oneleader.runtime.cluster.rejoin.rollback_detection import Ages
from oneleader.runtime.cluster.removals import Removals
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.persistence.storage import DurableStore
from oneleader.runtime.protocol.notes import (
    Age,
    Answer,
    ClusterNote,
    Departures,
    Query,
    Question,
    Report,
    RollbackNote,
    States,
)
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.replica.replica import Replica, TakenStep
from oneleader.runtime.transport import Received
from oneleader.runtime.transport.handshake import Refusal


class ClusterParts:
    """The parts of one run of a node. Build a replica that writes to `registry.promises`, and then call `attach`.

    `run` is a number that no other run of the node has, and `tell` sends a note to all peers.

    Attributes:
        ages: Notices an older copy of a state.
        registry: Notices a state that was lost and created again.
        admission: Keeps an empty state from voting. None until `meet_peers`.
        removals: Keeps removed members out. None until `meet_peers`, and if the members cannot change.
    """

    _replica: Replica

    def __init__(
        self,
        settings: Settings,
        process: Process[Any, Any],
        store: DurableStore,
        run: int,
        tell: Callable[[bytes], None],
        get_open_write: Callable[[], object | None] = lambda: None,
    ) -> None:
        self._tell = tell
        me, path = settings.me, settings.config.state
        rejoin = self._rejoin if can_rejoin(settings, process) else None
        recovery = find_recovery(settings, process)
        self.admission: Admission | None = None
        self.removals: Removals | None = None
        self.ages: Ages = Ages(
            store,
            me,
            path,
            run,
            birth=lambda: self.registry.birth,
            tell=tell,
            stop=self._stop,
            rejoin=rejoin,
            known_birth=lambda peer: self.registry.known.get(peer),
            recovery=recovery,
            get_open_write=get_open_write,
        )
        self.registry = PeerRegistry(
            self.ages, me, settings.peers, process, path, tell, self._exclude, rejoin, recovery
        )

    @property
    def rejoiner(self) -> Rejoiner | None:
        """The part that makes the node a voter again after a lost disk, if its spec allows that."""
        return None if self.admission is None else self.admission.rejoiner

    def attach(self, replica: Replica) -> None:
        self._replica = replica

    def meet_peers(
        self,
        settings: Settings,
        surroundings: Surroundings,
        allow_dialling: Callable[[bool], None],
        on_withdrawal: Callable[[], None],
    ) -> None:
        """Add the parts of a node that has connections to its peers, which the client of a lock service has not."""
        replica = self._replica
        if lets_members_change(replica.process):
            self.removals = Removals(settings, replica, self.registry, self.ages, self._tell, allow_dialling)
        self.admission = Admission(
            settings, replica, self.registry, self.ages, surroundings, on_withdrawal, self.trusts
        )

    def start(self) -> None:
        """Take the replica's first step, and then handle the messages that have waited for it."""
        self._replica.start()
        if self.rejoiner is not None:
            self.rejoiner.start()
        self.registry.begin()

    def close(self) -> None:
        if self.admission is not None:
            self.admission.close()

    def screen(self, received: Received) -> Received:
        """Wrap `received` to drop the messages of each peer that has forgotten its promises."""

        def take(sender: Name, payload: bytes) -> None:
            if not self.ages.is_older(sender):
                received(sender, payload)

        return self.registry.screen(take)

    def trusts(self, peer: Name) -> bool:
        """Return whether `peer` remembers its promises."""
        return self.registry.recognizes(peer) and not self.ages.is_older(peer)

    def get_birth(self) -> int:
        return self.registry.birth or 0

    def annotate(self, took: TakenStep) -> TakenStep:
        return took if self.admission is None else self.admission.annotate(took)

    def list_greetings(self) -> tuple[bytes, ...]:
        """Return the notes about states that a peer must get before any message."""
        offset = () if self.admission is None else self.admission.list_greetings()
        return self.registry.greeting(), *self.ages.greetings(), *offset

    def handle_note(self, sender: Name, note: ClusterNote) -> None:
        """Pass a note to the parts that act on it. Notes arrive only after `meet_peers`."""
        assert self.admission is not None
        match note:
            case States():
                self.registry.handle_note(sender, note)
                self.admission.handle_note(sender, note)
            case Age() | RollbackNote():
                self.ages.handle_note(sender, note)
            case Query() | Report():
                self.admission.handle_note(sender, note)
            case Question() | Answer():
                if self.rejoiner is not None and self.admission.dispute is None:  # Rejoining would end the suspension.
                    self.rejoiner.handle_note(sender, note)
            case Departures():
                if self.removals is not None:
                    self.removals.record(note)
            case _:
                assert_never(note)

    def handle_connection(self, peer: Name) -> None:
        if self.admission is not None:
            self.admission.handle_connection(peer)

    def handle_refusal(self, dialled: Name | None, refusal: Refusal) -> None:
        if self.removals is not None:
            self.removals.handle_refusal(refusal)
        if self.admission is not None:
            self.admission.handle_refusal(dialled, refusal)

    def _rejoin(self, witness: Name, known_birth: int | None = None) -> None:
        if self.rejoiner is not None:
            self.rejoiner.begin(witness, known_birth)

    def _exclude(self, reason: Exception) -> None:
        if self.removals is not None and isinstance(reason, StateReplacedError):
            self.removals.exclude(reason)
        else:
            self._stop(reason)

    def _stop(self, reason: Exception) -> None:
        (self.admission or self._replica).stop(reason)
