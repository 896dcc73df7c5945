"""Apply the rules of rejoining to a running node, both to rejoin and to answer peers that do."""

import logging
import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from random import Random
from typing import Any, Protocol

import msgspec

from oneleader.runtime.base.clock import Call, Clock
from oneleader.runtime.base.time_format import format_duration
from oneleader.runtime.cluster.rejoin import machine
from oneleader.runtime.cluster.rejoin.abstention import Abstainer
from oneleader.runtime.cluster.rejoin.machine import Peer, Progress
from oneleader.runtime.cluster.rejoin.peer_registry import PEER_WAIT_SECONDS, PeerRegistry
from oneleader.runtime.cluster.rejoin.restoration import Restoration
from oneleader.runtime.cluster.rejoin.rollback_detection import Ages
from oneleader.runtime.cluster.rejoin.supplied_values import SuppliedValues
from oneleader.runtime.cluster.token_clock import choose_scale
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.protocol.notes import Answer, Question
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.protocol.register.entries import contradicts
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.transport.handshake import Refusal

log = logging.getLogger("oneleader")

RETRY_SECONDS = 0.1
"""Seconds between two questions to a peer that has not answered."""
FIRST_WARNING_SECONDS = 2.0
WARNING_INTERVAL_SECONDS = 60.0
TERM_MARGIN = 1_000_000
"""More than the elections that the lost states may have seen after the last term that is still known."""
NOTICE_SECONDS = 2.0
"""How long a register waits before it restores itself, so that a script which polls every second sees `unrestored`."""


class NoteTransport(Protocol):
    """The part of `TcpTransport` that rejoining and admission use."""

    def send_note(self, to: Name, text: bytes) -> None: ...

    def explain_silence(self, peer: Name) -> str | None: ...

    def get_refusal(self, peer: Name) -> Refusal | None: ...


@dataclass(frozen=True)
class Surroundings:
    """The network, clocks and randomness of a real or a simulated node."""

    transport: NoteTransport
    loop: Clock
    random: Random
    read_time: Callable[[], int]
    """Returns the time of day, in nanoseconds since the Unix epoch."""


@dataclass(frozen=True)
class RejoinStatus:
    """The progress of a node that is rejoining, as `/status` shows it."""

    round: int
    """1 or 2, or 0 while a node with an empty state does not know yet whether it is new."""
    waiting_for: tuple[str, ...]
    """The members that have not answered in this round. Round 1 needs all of them."""
    reason: str


class Rejoiner:
    """One node's part in rejoining. Use it only from the node's event loop.

    `describe_wait` returns what the node is waiting for if it is not rejoining, but has not been admitted either.
    """

    def __init__(
        self,
        settings: Settings,
        abstainer: Abstainer,
        replica: Replica,
        registry: PeerRegistry,
        ages: Ages,
        surroundings: Surroundings,
        describe_wait: Callable[[], RejoinStatus | None],
        supplied: SuppliedValues,
    ) -> None:
        self._describe_wait, self._supplied = describe_wait, supplied
        self.completed = 0
        """How many times the node has rejoined since it started."""
        self._settings, self._abstainer, self._replica = settings, abstainer, replica
        self._registry, self._ages, self._read_time = registry, ages, surroundings.read_time
        self._transport, self._loop, self._random = surroundings.transport, surroundings.loop, surroundings.random
        self._peers = {peer.number: peer for peer in settings.peers if peer.kind == settings.me.kind}
        self._state = machine.State(registry.birth or 0, {number: Peer(self._draw_nonce()) for number in self._peers})
        self._began_at = self._warn_at = self._notice_ends_at = 0.0
        self._retry: Call | None = None
        self._witness = settings.me
        """The node that found this node's state to be lost or old."""
        self._logged_births: dict[Name, int] = {}
        self._may_be_backup = registry.promises.is_stored
        self._vouches_from = math.inf
        """When the node starts to answer in round 2. Until then, it may be about to find that its own state is lost."""
        self.restoration = Restoration(replica.process)
        self._is_storing = False
        """Whether the node has all answers, but a crash could still undo its rejoining."""

    @property
    def is_rejoining(self) -> bool:
        """Whether the node has begun to rejoin, and has not finished."""
        return self._state.progress is not None

    @property
    def accepts_values(self) -> bool:
        """Whether the node is rejoining, and has no values yet, whether or not it could do without them."""
        return self.is_rejoining and (self.restoration.is_unaided or self.restoration.needs_confirmation)

    @property
    def _is_giving_notice(self) -> bool:
        return self.restoration.is_unaided and self._loop.time() < self._notice_ends_at

    @property
    def has_rejoined(self) -> bool:
        """Whether the node has finished rejoining since it started, even if that is not on disk yet."""
        return self._is_storing or self.completed > 0

    def start(self) -> None:
        """Record that the node has started."""
        # Only a node with an empty state has already waited for its peers to recognize it.
        self._vouches_from = self._loop.time() + (PEER_WAIT_SECONDS if self._may_be_backup else 0.0)

    def abandon(self) -> None:
        """Stop rejoining, because no member has any state left. May raise `StorageError`."""
        if self._retry is not None:
            self._retry.cancel()
        self._state = msgspec.structs.replace(self._state, progress=None)
        self._ages.set_outdated(None)

    def begin(self, witness: Name, known_birth: int | None = None) -> None:
        """Start rejoining, because `witness` knows of a state that this node lacks, with the birth `known_birth`."""
        if self._state.progress is not None or self._replica.failure is not None:
            return
        me, path = self._settings.me, self._settings.config.state
        cause = "was lost" if witness == me else f"is new or old: {witness} remembers another state"
        log.warning("%s is rejoining the cluster, because %s %s", me, path, cause)
        self._witness = witness
        self._began_at = self._loop.time()
        self._warn_at = self._began_at + FIRST_WARNING_SECONDS
        self._incarnate(witness, known_birth)

    def _incarnate(self, witness: Name, known_birth: int | None = None) -> None:
        """Start round 1 under a new birth, so that no earlier answer counts."""
        if self._retry is not None:
            self._retry.cancel()
        self._notice_ends_at = self._loop.time() + NOTICE_SECONDS
        if self.restoration.is_unaided:
            self._warn_at = max(self._warn_at, self._notice_ends_at + FIRST_WARNING_SECONDS)
        birth = max(self._read_time(), self._state.birth + 1, (known_birth or 0) + 1)
        self._state = machine.begin(self._state, birth, self._abstainer.get_term())
        if self._replica.lease is not None:
            self._replica.lease.forget_promise(0.0, self._began_at)
        self._replica.suspend()
        try:
            self._ages.set_outdated(witness)
            self._registry.change_birth(birth)
        except StorageError as error:
            self._replica.stop(error)
        self._ask_periodically()

    def begin_restored(self, values: Mapping[str, Any]) -> None:
        """Start rejoining with these values of the other durable variables, or replace those of an earlier call.

        The values reach the disk together with the term, and the state is marked as outdated until after that write.
        A node that crashes in between therefore needs a new confirmation, and never takes a step without the values.
        """
        is_new = values != self.restoration.confirmed
        if is_new:
            self.restoration.confirm(values)
        self._replica.suspend()
        self._replica.readmit()
        if not self.is_rejoining:
            self.begin(self._settings.me, self._registry.latest_own_birth)
        elif is_new and self.restoration.codec is not None:  # The answers must be later than the typed entry.
            self._incarnate(self._settings.me)

    def verify_restored(self, values: Mapping[str, Any], *, is_current: bool) -> None:
        """Raise `ValueError` if the entry in `values` contradicts that of a node which has rejoined by itself.

        A newer entry does so only if the node `is_current`, which means that it has had the time to catch up.
        """
        codec, typed = self.restoration.codec, self.restoration.find_typed(values)
        if codec is not None and typed is not None:
            own = codec.read_state(self._replica.state)
            if contradicts(typed, own, self._abstainer.get_term(), is_complete=is_current):
                raise ValueError(f"{codec.describe_contradiction(typed, own)}. The node has rejoined with their entry")

    def handle_note(self, sender: Name, note: Question | Answer) -> None:
        """Answer a rejoining peer, or count its answer to this node."""
        if sender not in self._peers.values() or self._replica.failure is not None or self._replica.away:
            return
        try:
            if isinstance(note, Question):
                self._answer(sender, note)
            else:
                self._receive(sender, note)
        except StorageError as error:
            self._replica.stop(error)

    def _answer(self, sender: Name, question: Question) -> None:
        terms = self._settings.lease_terms
        promise = 0.0 if terms is None else terms.promise
        state, reply = machine.answer(
            self._state, sender.number, question, self._abstainer.get_term(), promise, self._draw_nonce()
        )
        self._adopt(state, sender)
        if self._logged_births.get(sender) != question.birth:
            self._logged_births[sender] = question.birth
            log.info("%s has a new or old state file, and does not vote until it has rejoined; see its log", sender)
        may_vouch = self._loop.time() >= self._vouches_from and not self._replica.is_suspended
        if reply is not None and (question.round == 1 or may_vouch):
            if (codec := self.restoration.codec) is not None:
                reply = msgspec.structs.replace(reply, entry=codec.read_state(self._replica.state))
            self._transport.send_note(sender, msgspec.msgpack.encode(reply))

    def _receive(self, sender: Name, reply: Answer) -> None:
        before, reply = self._state, self.restoration.screen(sender, reply)
        self._adopt(machine.receive(before, sender.number, reply, self._draw_nonce()), sender)
        completes_quorum = None if self._replica.process.confirmation is None else self._completes_quorum
        self._state, result = machine.finish(self._state, completes_quorum)
        if result is not None:
            self._finish(result)
        elif before.progress is not None and self._state.progress is not None:
            if self._state.progress.round != before.progress.round:
                self.ask_peers()
            elif self._state.peers != before.peers:
                self._ask(sender)

    def _completes_quorum(self, peers: frozenset[int]) -> bool:
        return self._replica.is_quorum(peers | {self._settings.me.number})

    def _adopt(self, state: machine.State, peer: Name) -> None:
        """Queue the write of the accepted incarnation of `peer`, and make `state` current. Replies wait for it."""
        birth = state.peers[peer.number].birth
        if birth is not None and birth != self._state.peers[peer.number].birth:
            self._registry.confirm_birth(peer, birth)
        self._state = state

    def _finish(self, result: Progress) -> None:
        if (restored := self.restoration.conclude(result)) is None:
            log.error("%s has refused the confirmed values: %s", self._settings.me, self.restoration.refusal)
            self._incarnate(self._settings.me)
            return
        if self._retry is not None:
            self._retry.cancel()
        if self._replica.lease is not None:
            self._replica.lease.forget_promise(result.promise, self._began_at)
        self._registry.confirm_birth(self._settings.me, self._state.birth)
        self._supplied.forget()
        self._abstainer.abstain(result.term, restored)
        if self._replica.failure is None:
            self._ages.set_outdated(None)
            self._vouches_from = self._loop.time()
            self._is_storing = True
            self._replica.writes.run_after_writes(self._announce_completion)

    def _announce_completion(self) -> None:
        self._is_storing = False
        self.completed += 1
        elapsed, term = format_duration(self._loop.time() - self._began_at), self._abstainer.get_term()
        log.warning("%s has rejoined the cluster after %s, in term %d", self._settings.me, elapsed, term)

    def ask_peers(self) -> None:
        """Ask the peers whose answers are missing, if the node is rejoining."""
        for peer in self._peers.values():
            self._ask(peer)

    def _ask(self, peer: Name) -> None:
        if self._replica.failure is not None or (question := machine.ask(self._state, peer.number)) is None:
            return
        if question.round == 1 or not self._is_giving_notice:
            self._transport.send_note(peer, msgspec.msgpack.encode(question))

    def _ask_periodically(self) -> None:
        if self._replica.failure is not None or not self.is_rejoining or (status := self.describe()) is None:
            return
        self._retry = self._loop.call_at(self._loop.time() + RETRY_SECONDS, self._ask_periodically)
        self.ask_peers()
        if self._loop.time() >= self._warn_at:
            self._warn_at = self._loop.time() + WARNING_INTERVAL_SECONDS
            log.warning("%s", status.reason)

    def describe(self) -> RejoinStatus | None:
        """Return what the node is waiting for, or None if it is neither rejoining nor waiting to be admitted."""
        progress = self._state.progress
        if progress is None and self._is_storing and self._replica.failure is None:
            return RejoinStatus(2, (), f"{self._settings.me} is rejoining, and is storing its new term")
        if progress is None:
            return self._describe_wait()
        missing = [peer for number, peer in sorted(self._peers.items()) if number not in progress.answered]
        silent = "it has not answered yet" if progress.round == 1 else "it is rejoining too, or has not answered yet"
        details = "; ".join(f"{peer}: {self._transport.explain_silence(peer) or silent}" for peer in missing)
        if self.restoration.needs_confirmation:
            reason = self._explain_missing_entry()
        elif progress.round == 1:
            reason = f"{self._settings.me} is rejoining, and needs an answer from every member. {details}"
        elif self._is_giving_notice:
            return RejoinStatus(
                2, (), f"{self._settings.me} is rejoining, and is about to take its peers' newest entry"
            )
        else:
            reason = (
                f"{self._settings.me} is rejoining, and needs more answers from members that have kept their state, so "
                f"that every quorum includes one. {details}. {self._explain_cause()}If too few have kept it, "
                f"{self._advise_start_over(progress)}"
            )
        return RejoinStatus(progress.round, tuple(map(str, missing)), reason)

    def _explain_cause(self) -> str:
        if self._witness == self._settings.me:
            return ""
        return (
            f"{self._witness} remembers another state of {self._settings.me}. A member that is rejoining counts as "
            "having lost its state, even if it has a backup or its original volume, and no restart changes that. "
        )

    def _advise_start_over(self, progress: Progress) -> str:
        config, term = self._settings.config, max(progress.term, self._abstainer.get_term())
        is_ahead = choose_scale(grants_locks=config.locks is not None).is_ahead(term, self._read_time() // 1000)
        if config.tokens_above != "clock":
            raising = " raise the setting `tokens-above`,"
        elif is_ahead:
            raising = f" set `tokens-above` to {term + TERM_MARGIN}, because the term is ahead of the clock,"
        else:
            raising = ""
        steps = f"stop all nodes,{raising} and move every state file and its `-journal` file away"
        if (codec := self.restoration.codec) is None:
            return f"start over: {steps}"
        newest = max(filter(None, (progress.entry, codec.read_state(self._replica.state))))
        return (
            f"note the newest entry that is left, {codec.format(newest)}, because starting over erases it. It may lack "
            f"commits. Then stop your workers, {steps}. Start the nodes without "
            "workers, run `init`, and restore the value with `write CONFIG --token TOKEN --version 0 VALUE`"
        )

    def _explain_missing_entry(self) -> str:
        me, restoration = self._settings.me, self.restoration
        if not restoration.entryless or restoration.codec is None:
            return f"{me} has refused the confirmed values: {restoration.refusal}. Run `confirm-restored --from-peers`"
        values = " ".join(f"{name}=VALUE" for name in restoration.codec.variables)
        return (
            f"{me} is rejoining, but got no entry from {', '.join(map(str, sorted(restoration.entryless)))}, whose "
            "spec has other fields. Upgrade them to this spec, or find the newest entry in "
            f"the /status of all other members, and run `confirm-restored CONFIG {values}`"
        )

    def _draw_nonce(self) -> int:
        return self._random.getrandbits(62) + 1
