"""Execute the steps of one protocol process. This module alone defines the order in which a step takes effect.

The order is: receive, read the clock once, compute the step, write to disk, set timers and send, record the step, and
notify the application.

If a step fails, its messages cannot be encoded, or its state cannot be stored, it has no effect at all. No message is
sent, and the process stops permanently.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from random import Random
from time import perf_counter
from typing import Any, NamedTuple, assert_never

from oneleader.runtime.clock import CLOCK_TOLERANCE_SECONDS, Clock
from oneleader.runtime.confirmation import NEVER, AcknowledgementLog
from oneleader.runtime.counters import Counts
from oneleader.runtime.process import Accepted, Everyone, Name, Process, Timer
from oneleader.runtime.steps import Impossible, Reset, Send, Step, Stop
from oneleader.runtime.storage import DurableStore, StorageError
from oneleader.runtime.timers import Timers
from oneleader.runtime.wire import Letter, MessageDecodeError, NumberTooLargeError, codec_of, fields_of, name_in

log = logging.getLogger("oneleader")

STAGGER_FRACTION = 0.1
"""The stagger between nodes in a fast failover, as a fraction of the timer's shortest duration.

When the process that a timer waits for dies, the next process in order fires the timer at once, the one after it this
much later, and so on. If all fired at once, they would split the vote.
"""
PREVOTE_STAGGER_FRACTION = 0.015
"""Like `STAGGER_FRACTION`, for timeouts that write nothing to disk (PreVote).

A pre-vote is rejected by every node whose own timer is still running, so the first few fail and a later one soon
succeeds.
"""


class Took(NamedTuple):
    """A record of one step that a process has taken, for tracing."""

    event: str
    """`start`, `receive`, `timeout`, or the name of an input or action."""
    name: str
    """The name of the message or timer."""
    number: int
    """The position of this step since the process started, counting from 1."""
    sender: Name | None
    letter: Letter | None
    arguments: tuple[Any, ...]
    before: Any
    after: Any
    sent: tuple[tuple[Name, Letter], ...]
    at: float
    first: int
    """The sequence number of the first message sent in this step or, if it sent none, of the next one to be sent."""


@dataclass(frozen=True)
class World:
    """The environment of a process: its clock, disk, network and callbacks.

    Attributes:
        send: Hands bytes to the network. Never fails.
        changed: Called after each step in which the process gains leadership, loses it, or gets a new token.
        failed: Called when the process has stopped permanently.
        record: If set, called after each step.
        ran_out: Called when a timer expires while the process is not leader.
    """

    loop: Clock
    random: Random
    store: DurableStore
    send: Callable[[Name, bytes], None]
    changed: Callable[[], None] = lambda: None
    failed: Callable[[Exception], None] = lambda _: None
    record: Callable[[Took], None] | None = None
    ran_out: Callable[[Timer], None] = lambda _: None
    suspended: Callable[[], float] = lambda: 0.0
    """Returns the total seconds of system suspend that the clock has missed."""
    reached: Callable[[], frozenset[int]] | None = None
    """Returns the connected processes of the same type. None if connectivity is unknown."""


class Replica:
    """A running process, which holds the protocol state and applies the effects of each step."""

    def __init__(self, process: Process[Any, Any], me: int, everyone: Everyone, world: World) -> None:
        self.process = process
        self.me = me
        self.everyone = everyone
        self.counts = Counts()
        self.failure: Exception | None = None
        self._world = world
        self._codec = codec_of(process)
        self._fields = fields_of(process)
        self._timers = Timers(process.timers, world.loop, world.random, self._on_timeout)
        self._next_number = world.random.getrandbits(62)
        self._token: int | None = None
        self.turned: tuple[str, str, Name | None] = ("start", "", None)
        """The event, name and sender (as in `Took`) of the step that last changed leadership."""
        self.away = False
        """Whether incoming messages are currently dropped."""
        self._lacked_quorum = False
        """Whether no quorum was reachable when the last election began."""
        self._step_count = 0
        self._waits_for: dict[str, Name] = {}
        self.state: Any = self._restore_state(world.store.load())
        confirmation = process.confirmation
        self._suspended = world.suspended()
        self._confirmed: AcknowledgementLog | None = None
        if confirmation is not None:
            lease_seconds = process.timers[confirmation.within].shortest
            self._confirmed = AcknowledgementLog(
                me, lease_seconds, lambda voters: confirmation.holds(everyone, voters, self.state)
            )

    # Leadership queries

    @property
    def token(self) -> int | None:
        """The fencing token if the protocol considers this process leader, otherwise None.

        The process may have been deposed without knowing it yet.
        """
        return None if self.failure is not None else self._token

    def leads_until(self) -> float:
        """Return the loop time at which confirmed leadership expires unless more acknowledgements arrive.

        The result is in the past if leadership is not confirmed.
        """
        if self.token is None:
            return NEVER
        confirmed = float("inf") if self._confirmed is None else self._confirmed.until
        if self.process.until is None:
            return confirmed - self._measure_new_suspend()
        deadline = self._timers.deadline(self.process.until)
        return NEVER if deadline is None else min(deadline, confirmed) - self._measure_new_suspend()

    def heard_since(self, at: float) -> bool:
        """Return whether a quorum has acknowledged, in this term, a message sent at loop time `at` or later.

        If the spec defines no acknowledgement, this cannot be known and is assumed to be true.
        """
        if self._confirmed is None:
            return True
        return self._confirmed.until - self._confirmed.lasts >= at

    def leading(self) -> int | None:
        """Read the clock, and return the fencing token if leadership is confirmed right now, otherwise None."""
        return self.token if self._world.loop.time() < self.leads_until() else None

    def _measure_new_suspend(self) -> float:
        """Return the seconds of system suspend that have not been accounted for yet."""
        missed = self._world.suspended() - self._suspended
        return missed if missed > CLOCK_TOLERANCE_SECONDS else 0.0

    def _now(self) -> float:
        """Read the clock, and account for any system suspend, during which a leader may have been deposed."""
        now, missed = self._world.loop.time(), self._measure_new_suspend()
        if missed:
            if self._confirmed is not None:
                self._confirmed.shift_back(missed)
            if self.process.timed or self.process.until is not None:
                self._timers.shift_back(missed)
            self._suspended += missed  # last, so that other threads can only underestimate the lease
            self._world.loop.call_at(now, self._world.changed)
        return now

    # Events

    def start(self) -> None:
        """Take the initial step. Failures are reported through `World.failed`, not raised."""
        now = self._now()
        self._take_step("start", "", now, lambda: self.process.start(self.me, self.everyone, self.state))

    def received(self, sender: Name, payload: bytes) -> bool:
        """Handle an incoming message. Return False if it is not a valid message of the protocol."""
        if self.failure is not None or self.away:
            return True
        now = self._now()
        try:
            letter = self._codec.decode(payload)
        except MessageDecodeError:
            predecessor = self.process.predecessor
            if (
                predecessor is not None
                and name_in(payload) in set(predecessor.messages) - self.process.message_types.keys()
            ):
                return True  # only the predecessor spec has this message, so ignore it
            self.counts.unreadable += 1
            return False
        message = letter.message
        name = type(message).__struct_config__.tag
        if self.process.receives[name] != sender.kind:  # only another process type sends this message
            self.counts.unreadable += 1
            return False
        self.counts.received[name] += 1
        self._take_step(
            "receive",
            name,
            now,
            lambda: self.process.receive(self.me, self.everyone, self.state, sender.number, message),
            sender,
            letter,
        )
        confirmation = self.process.confirmation
        if confirmation is not None and self._confirmed is not None and name == confirmation.message:
            before = self._confirmed.until
            self._confirmed.record_acknowledgement(sender.number, letter.answers)
            if self._confirmed.until > before and self._token is not None:
                if now < self._confirmed.until:
                    self.counts.elections.record_confirmation(now)
                self._world.changed()
        return True

    def ask(self, name: str, *arguments: Any) -> bool:
        """Invoke an input or action by name, and return whether the step was taken.

        Raises:
            ValueError: The protocol does not accept these arguments. Steps are only correct for those that it does.
        """
        if not self._accepts_arguments(name, arguments):
            raise ValueError(f"invalid arguments for {name}: {arguments}")
        if self.failure is not None:
            return False
        function = self.process.inputs.get(name) or self.process.actions[name]
        try:
            step = function(self.me, self.everyone, self.state, *arguments)
        except Impossible as problem:
            self.stop(problem)
            return False
        if step is None:
            return False
        self._take_step(name, "", self._now(), lambda: step, arguments=arguments)
        return self.failure is None

    def may_be_asked(self, name: str, arguments: tuple[Any, ...]) -> bool:
        """Return whether the protocol has an input or action `name` that accepts `arguments`."""
        return (name in self.process.inputs or name in self.process.actions) and self._accepts_arguments(
            name, arguments
        )

    def _accepts_arguments(self, name: str, arguments: tuple[Any, ...]) -> bool:
        accepted = self.process.arguments.get(name, ())
        return len(arguments) == len(accepted) and all(map(self._accepts_value, arguments, accepted))

    def _accepts_value(self, value: object, accepted: Accepted) -> bool:
        number = value if isinstance(value, int) and not isinstance(value, bool) else None
        for option in accepted:
            match option:
                case None if value is None:
                    return True
                case range() if number is not None and number in option:
                    return True
                case frozenset() if isinstance(value, str) and value in option:
                    return True
                case str() if number is not None and number in self.everyone[option]:
                    return True
                case type() if isinstance(value, bool):
                    return True
        return False

    def died(self, peer: Name) -> None:
        """Handle a hint that `peer` has died, by expiring early the timers that wait only for that peer.

        This is sound because the model lets a timer expire at any moment.
        """
        now = self._now()
        for timer, awaited in self._waits_for.items():
            if awaited == peer and self._timers.deadline(timer) is not None and self._token is None:
                stagger = self.process.timers[timer].shortest * (
                    STAGGER_FRACTION if self._timeout_writes_disk(timer) else PREVOTE_STAGGER_FRACTION
                )
                self._timers.hasten(timer, now + stagger * self._rank_after(peer))
                self.counts.hastened += 1

    def _timeout_writes_disk(self, timer: str) -> bool:
        """Return whether firing `timer` now would change durable state, as when a candidate votes for itself."""
        try:
            after = self.process.timeout(self.me, self.everyone, self.state, timer).state
        except Impossible:  # the real step will report this
            return True
        return any(getattr(after, name) != getattr(self.state, name) for name in self.process.durable)

    def _rank_after(self, peer: Name) -> int:
        """Return the number of processes between `peer` and this one, in cyclic order of their numbers."""
        if peer.kind != self.process.kind:
            return self.me
        return (self.me - peer.number - 1) % len(self.everyone[peer.kind])

    def restart(self) -> None:
        """Simulate a crash and restart, discarding all volatile state. Only valid if `Process.restarts` is true."""
        for timer in self.process.timers:
            self._timers.stop(timer)
        self._waits_for.clear()
        self._step_count = 0
        restarted_state = self.process.restarted(self.everyone, self.state)
        self._take_step("start", "", self._now(), lambda: self.process.start(self.me, self.everyone, restarted_state))

    def rest(self, seconds: float) -> None:
        """Keep the currently armed timers from expiring for `seconds`.

        This is sound because the model lets a timer expire at any moment. That does not hold for a spec that depends on
        timing, whose timers are therefore left alone.
        """
        if not self.process.timed:
            self._timers.put_off(self._now() + seconds)

    def close(self) -> None:
        """Stop permanently, so that no further step is taken. The store stays open."""
        self._timers.close()
        if self.failure is None:
            self.failure = ClosedError()
        self._token = None

    # Steps

    def _on_timeout(self, timer: str) -> None:
        self._waits_for.pop(timer, None)
        now = self._now()
        if self._token is None:
            self._world.ran_out(self.process.timers[timer])
            if self._is_election_hopeless(timer):
                self._timers.rearm(
                    timer,
                    now
                    + self.process.timers[timer].shortest
                    * self._world.random.uniform(STAGGER_FRACTION, 2 * STAGGER_FRACTION),
                )
                return
        self.counts.timeouts[timer] += 1
        confirmation = self.process.confirmation
        if confirmation is not None and timer == confirmation.within and self._token is None:
            self.counts.elections.record_timeout(now)
        self._take_step("timeout", timer, now, lambda: self.process.timeout(self.me, self.everyone, self.state, timer))

    def _is_election_hopeless(self, timer: str) -> bool:
        """Return whether the election that `timer` would start cannot be won.

        That is the case if no quorum is reachable and the previous election's messages are still waiting for one. The
        timer is then postponed until a quorum is reachable, which is sound because the model lets it expire at any
        moment. Each election costs a disk write, and hundreds of nodes in one OS process cannot sustain that while the
        other hosts are down.
        """
        confirmation, reached = self.process.confirmation, self._world.reached
        if reached is None or confirmation is None or timer != confirmation.within or self.process.timed:
            return False
        before, self._lacked_quorum = (
            self._lacked_quorum,
            not confirmation.holds(self.everyone, reached() | {self.me}, self.state),
        )
        return before and self._lacked_quorum

    def _take_step(
        self,
        event: str,
        name: str,
        now: float,
        step: Callable[[], Step[Any, Any]],
        sender: Name | None = None,
        letter: Letter | None = None,
        arguments: tuple[Any, ...] = (),
    ) -> None:
        """Take one step, applying its effects in the safe order given in the module docstring."""
        if self.failure is not None:
            return
        before = self.state
        try:
            after, effects = step()
            letters = self._encode_messages(effects, letter.number if letter is not None else 0)
            self._store(before, after)
        except (Impossible, StorageError, NumberTooLargeError) as error:
            self.stop(error)
            return
        self.state = after
        self.counts.steps[event] += 1
        token = self.process.leader(self.me, self.everyone, after)
        became_leader = token is not None and token != self._token
        if became_leader:
            self.counts.elections.record_win()
            if self._confirmed is not None:
                self._confirmed.begin()
        first = self._next_number
        self._do(effects, now, sender, [payload for _, _, payload in letters])
        sent = [(receiver, outgoing) for receiver, outgoing, _ in letters]
        if token is None and self.counts.elections.since is not None:
            self._count_failed_election(sent)
        is_own_quorum = False
        if token is not None and self._confirmed is not None:
            self._confirmed.record_sent((outgoing.number for _, outgoing in sent), now)
            if is_own_quorum := self._confirmed.confirm_alone(now):
                self.counts.elections.record_confirmation(now)
        if self._world.record is not None:
            self._step_count += 1
            took = Took(
                event, name, self._step_count, sender, letter, arguments, before, after, tuple(sent), now, first
            )
            self._world.record(took)
        if token != self._token:
            self._token = token
            self.turned = event, name, sender
            self._world.changed()
        elif is_own_quorum:
            self._world.changed()

    def _count_failed_election(self, sent: list[tuple[Name, Letter]]) -> None:
        """Update the counters if the current election has ended without confirmed leadership.

        Either this process won and stepped down before confirmation, or it has just acknowledged another leader.
        """
        confirmation = self.process.confirmation
        if self._token is not None:
            self.counts.elections.record_resignation()
        elif confirmation is not None and any(
            type(letter.message).__struct_config__.tag == confirmation.message for _, letter in sent
        ):
            self.counts.elections.record_loss()

    def _store(self, before: Any, after: Any) -> None:
        """Write the durable variables that changed. May raise `StorageError` or `NumberTooLargeError`."""
        changed: dict[str, bytes] = {}
        for name in self.process.durable:
            value = getattr(after, name)
            if value is not (old := getattr(before, name)) and value != old:
                changed[name] = self._fields.encode(value)
        if changed:
            started_at = perf_counter()
            self._world.store.store(changed)
            self.counts.stores.add(perf_counter() - started_at)

    def _encode_messages(
        self, effects: tuple[Send[Any] | Reset | Stop, ...], answers: int
    ) -> list[tuple[Name, Letter, bytes]]:
        """Return the receiver, envelope and bytes of each message of a step, in order.

        May raise `NumberTooLargeError`.
        """
        encoded: list[tuple[Name, Letter, bytes]] = []
        for effect in effects:
            if isinstance(effect, Send):
                letter = Letter(self._next_number + len(encoded), answers, effect.message)
                encoded.append((Name(effect.kind, effect.to), letter, self._codec.encode(letter)))
        return encoded

    def _do(
        self,
        effects: tuple[Send[Any] | Reset | Stop, ...],
        now: float,
        sender: Name | None,
        payloads: list[bytes],
    ) -> None:
        """Set the timers and send the encoded messages, in the order of `effects`."""
        waiting = iter(payloads)
        for effect in effects:
            match effect:
                case Send(kind, to, message):
                    self._next_number += 1
                    self._world.send(Name(kind, to), next(waiting))
                    self.counts.sent[type(message).__struct_config__.tag] += 1
                case Reset(timer, since):
                    self._timers.reset(timer, now, since)
                    if sender is not None and _sends_only_to(sender, effects):
                        self._waits_for[timer] = sender
                    else:
                        self._waits_for.pop(timer, None)
                case Stop(timer):
                    self._timers.stop(timer)
                    self._waits_for.pop(timer, None)
                case _:
                    assert_never(effect)

    def stop(self, problem: Exception) -> None:
        """Stop permanently because of `problem`."""
        if self.failure is not None:
            return
        log.critical("%s has stopped permanently: %s", Name(self.process.kind, self.me), problem)
        self._timers.close()
        self.failure = problem
        self._token = None
        try:
            self._world.changed()
        finally:  # even if the application's callback raises
            self._world.failed(problem)

    def _restore_state(self, stored: Mapping[str, bytes]) -> Any:
        """Return the state to start in, with the durable variables restored from `stored`."""
        state = self.process.initial(self.everyone)
        durable_values = {name: self._fields.decoders[name](value) for name, value in stored.items()}
        if not durable_values:
            return state
        initial_values = {field: getattr(state, field) for field in state.__struct_fields__}
        return self.process.restarted(self.everyone, type(state)(**{**initial_values, **durable_values}))


def _sends_only_to(peer: Name, effects: tuple[Send[Any] | Reset | Stop, ...]) -> bool:
    """Return whether every message in `effects` goes to `peer`, so that no other process can reply."""
    return all((effect.kind, effect.to) == peer for effect in effects if isinstance(effect, Send))


class ClosedError(Exception):
    """The process was closed."""


# This name is from version 0.1.0.
Closed = ClosedError
