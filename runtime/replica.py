"""Execute the steps of one protocol process. This module alone defines the order in which a step takes effect.

The order is: receive, read the clock once, compute the step, write to disk, set timers and send, record the step, and
notify the application.

The write may go on in the background (see `runtime.write_queue`). The world then holds back the messages and the record
until it is complete, and leadership does not begin or grow longer before that either.

If a step fails, its messages cannot be encoded, or its state cannot be stored, it has no effect outside the process. No
message is sent, and the process stops permanently.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, assert_never

import msgspec

from oneleader.runtime.actions import ActionRunner, is_enabled
from oneleader.runtime.clock import CLOCK_TOLERANCE_SECONDS
from oneleader.runtime.confirmation import NEVER, AcknowledgementLog
from oneleader.runtime.counters import Counts
from oneleader.runtime.durations import find_fastest_renewal
from oneleader.runtime.environment import Took as Took
from oneleader.runtime.environment import World as World
from oneleader.runtime.fast_failover import STAGGER_FRACTION, FastFailover
from oneleader.runtime.input_arguments import accepts_arguments
from oneleader.runtime.leadership_limit import LeadershipLimit
from oneleader.runtime.lease.layer import LeaseLayer, LeaseOwner
from oneleader.runtime.process import Everyone, Name, Process
from oneleader.runtime.slow_writes import SLOW_WRITE_FRACTION
from oneleader.runtime.steps import Impossible, Reset, Send, Step, Stop
from oneleader.runtime.storage import StorageError
from oneleader.runtime.timers import Timers
from oneleader.runtime.wire import Letter, MessageDecodeError, NumberTooLargeError, codec_of, fields_of, name_in

log = logging.getLogger("oneleader")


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
        self._timers = Timers(process.timers, world.loop, world.random, self._on_timeout, world.late)
        self._failover = FastFailover(process, me, everyone, self._timers, self._timeout_writes_disk)
        self._actions = ActionRunner(
            world.actions, process, world.loop, world.random, self.is_enabled, self._run_action
        )
        self.requested: set[str] = set(world.actions)
        """The inputs and actions that something has asked for since the process started, or that it runs by itself."""
        self._next_number = world.random.getrandbits(62)
        self._token: int | None = None
        self.turned: tuple[str, str, Name | None] = ("start", "", None)
        """The event, name and sender (as in `Took`) of the step that last changed leadership."""
        self.away = False
        """Whether incoming messages are currently dropped."""
        self.withdrawn = False
        """Whether the process stays out of leadership. It still votes."""
        self._was_muted = self._must_campaign = False
        self.is_suspended = False
        """Whether the process takes no steps until `resume` is called."""
        self._lacked_quorum = False
        """Whether no quorum was reachable when the last election began."""
        self._step_count = 0
        self.store_count = 0
        """The number of steps that have changed durable state."""
        self._limit = LeadershipLimit(world.writes, lambda: self._find_lease_end() + self._suspended, self._on_renewal)
        self.state: Any = self._restore_state(world.store.load())
        confirmation = process.confirmation
        self._suspended = world.suspended()
        self._confirmed: AcknowledgementLog | None = None
        self.lease: LeaseLayer | None = None
        if confirmation is not None:
            self._confirmed = AcknowledgementLog(me, process.timers[confirmation.within].shortest, self.is_quorum)
            if world.lease is not None:
                owner = LeaseOwner(
                    me=me,
                    loop=world.loop,
                    random=world.random,
                    read_clock=lambda: self._now() + self._suspended,
                    list_nodes=lambda: everyone[process.kind],
                    is_quorum=self.is_quorum,
                    renewed=self._on_renewal,
                    stop=self.stop,
                    writes=world.writes,
                )
                self.lease = LeaseLayer(world.lease, owner)

    # Leadership queries

    @property
    def token(self) -> int | None:
        """The fencing token if the protocol considers this process leader, otherwise None.

        The process may have been deposed without knowing it yet.
        """
        return None if self.failure is not None else self._token

    @property
    def is_exclusive(self) -> bool:
        """Whether the process acts as the leader only with grants from a quorum."""
        return self.lease is not None and self.lease.terms is not None

    def is_quorum(self, some: frozenset[int]) -> bool:
        """Return whether the processes in `some` could confirm this one's leadership at present."""
        confirmation = self.process.confirmation
        return confirmation is not None and confirmation.holds(self.everyone, some, self.state)

    def leads_until(self) -> float:
        """Return the loop time at which confirmed leadership expires unless more acknowledgements arrive.

        The result is in the past if leadership is not confirmed.
        """
        if self.token is None or self.withdrawn:
            return NEVER
        # The limit is read last, because a step in another thread lowers it before it lengthens the lease.
        return min(self._find_lease_end(), self._limit.until - self._suspended) - self._measure_new_suspend()

    def _find_lease_end(self) -> float:
        """Return the loop time until which the acknowledgements, grants and timers would let a leader act."""
        confirmed = float("inf") if self._confirmed is None else self._confirmed.until
        if self.lease is not None and self.is_exclusive:
            confirmed = min(confirmed, self.lease.until - self._suspended)
        if self.process.until is None:
            return confirmed
        deadline = self._timers.deadline(self.process.until)
        return NEVER if deadline is None else min(deadline, confirmed)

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
        now = self._world.loop.time()
        missed = self._measure_new_suspend()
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
        if self.lease is not None and self.failure is None:
            self.lease.start()
        now = self._now()
        self._take_step("start", "", now, lambda: self.process.start(self.me, self.everyone, self.state))

    def received(self, sender: Name, payload: bytes) -> bool:
        """Handle an incoming message. Return False if it is not a valid message of the protocol."""
        if self.failure is not None or self.away or self.is_suspended:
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
            if self._confirmed.until > before:
                self._on_renewal()
        return True

    def _on_renewal(self) -> None:
        """Report that the end of confirmed leadership may have moved."""
        if self._token is not None:
            if (now := self._world.loop.time()) < self.leads_until():
                self.counts.elections.record_confirmation(now)
            self._world.changed()

    def ask(self, name: str, *arguments: Any) -> bool:
        """Invoke an input or action by name, and return whether the step was taken.

        Raises:
            ValueError: The protocol does not accept these arguments. Steps are only correct for those that it does.
        """
        if not accepts_arguments(self.process, self.everyone, name, arguments):
            raise ValueError(f"invalid arguments for {name}: {arguments}")
        self.requested.add(name)
        if self.failure is not None or self.is_suspended:
            return False
        function = self.process.inputs.get(name) or self.process.actions[name]
        try:
            step = function(self.me, self.everyone, self.state, *arguments)
        except Impossible as problem:
            self.stop(problem)
            return False
        if step is None or not self._may_change_members(step.state):
            return False
        self._take_step(name, "", self._now(), lambda: step, arguments=arguments)
        return self.failure is None

    def is_enabled(self, name: str) -> bool:
        """Return whether the guard of an action, or of an input with some arguments, is true."""
        return is_enabled(self.process, self.me, self.everyone, self.state, name)

    def _run_action(self, name: str) -> None:
        if not self.away:  # Its write would only queue up behind the one that hangs.
            self.ask(name)

    def _may_change_members(self, after: Any) -> bool:
        """Return False if a step to `after` changes a leader's members without a lease from the old and the new ones.

        A leader without a lease could otherwise move to quorums that have no node in common with those of the leader
        that is still acting.
        """
        confirmation = self.process.confirmation
        if confirmation is None or self.lease is None or not self.is_exclusive:
            return True
        if self._token is None or not self._changes_members(self.state, after):
            return True
        return self.lease.is_leased_by(self.is_quorum) and self.lease.is_leased_by(
            lambda some: confirmation.holds(self.everyone, some, after)
        )

    def may_be_asked(self, name: str, arguments: tuple[Any, ...]) -> bool:
        """Return whether the protocol has an input or action `name` that accepts `arguments`."""
        is_known = name in self.process.inputs or name in self.process.actions
        return is_known and accepts_arguments(self.process, self.everyone, name, arguments)

    def died(self, peer: Name) -> None:
        """Handle a hint that `peer` has died, by expiring early the timers that wait only for that peer."""
        if self._token is None and self.failure is None:
            self.counts.shortened_timers += self._failover.handle_death(peer, self._now())

    def _timeout_writes_disk(self, timer: str) -> bool:
        """Return whether firing `timer` now would change durable state, as when a candidate votes for itself."""
        try:
            after = self.process.timeout(self.me, self.everyone, self.state, timer).state
        except Impossible:  # the real step will report this
            return True
        return any(getattr(after, name) != getattr(self.state, name) for name in self.process.durable)

    def restart(self) -> None:
        """Simulate a crash and restart, discarding all volatile state. Only valid if `Process.restarts` is true."""
        self._stop_timers()
        self._start_from(self.state)

    def suspend(self, reason: str = "its state was out of date") -> None:
        """Give up any leadership and take no further step. `reason` is a clause that follows "because"."""
        self._stop_timers()
        self.is_suspended = True
        if self._token is not None:
            self.turned = "suspend", reason, None
            self._set_token(None)

    def resume(self, durable: Mapping[str, Any]) -> None:
        """Store new values of durable variables, and restart from them."""
        self.is_suspended = False
        self._start_from(msgspec.structs.replace(self.state, **durable))

    def _stop_timers(self) -> None:
        for timer in self.process.timers:
            self._timers.stop(timer)
            self._failover.forget(timer)

    def _start_from(self, state: Any) -> None:
        self._step_count = 0
        restarted_state = self.process.restarted(self.everyone, state)
        self._take_step("start", "", self._now(), lambda: self.process.start(self.me, self.everyone, restarted_state))

    @property
    def is_writing(self) -> bool:
        """Whether some of the node's state is not on disk yet."""
        return self._world.writes.is_writing

    def rest(self, seconds: float) -> None:
        """Keep the currently armed timers from expiring for `seconds`.

        This is sound because the model lets a timer expire at any moment. That does not hold for a spec that depends on
        timing, whose timers are therefore left alone.
        """
        if not self.process.timed:
            self._timers.put_off(self._now() + seconds)

    def hasten_heartbeat(self) -> None:
        """Let the timer that renews the leader's lease expire now. This is sound for the same reason as `rest`."""
        if (election := self._find_election_timer()) is None:
            return
        if (timer := find_fastest_renewal(self.process, self.process.timers, election)) is not None:
            self._timers.hasten(timer.name, self._now())

    def close(self) -> None:
        """Stop permanently, so that no further step is taken. The store and the lease layer stay open."""
        self._timers.close()
        self._actions.close()
        if self.failure is None:
            self.failure = ClosedError()
        self._token = None

    # Steps

    def _on_timeout(self, timer: str) -> None:
        self._failover.forget(timer)
        now = self._now()
        if self._token is None:
            self._world.ran_out(self.process.timers[timer])
            if (
                (self._world.writes.is_writing and timer == self._find_election_timer())
                or self._is_election_hopeless(timer)
                or (self.withdrawn and self._may_postpone_campaign(timer))
            ):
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

    def _find_election_timer(self) -> str | None:
        """Return the timer that starts elections, if the spec names one and lets it expire at any moment."""
        confirmation = self.process.confirmation
        return None if confirmation is None or self.process.timed else confirmation.within

    def _restart_timer_after_slow_write(self, step_at: float) -> None:
        """Time an election from now, if the disk has held back the messages of the step at `step_at` for long.

        A candidate would otherwise give up before its voters had written their votes.
        """
        timer, now = self._find_election_timer(), self._world.loop.time()
        if timer is None or self._token is not None or self._timers.deadline(timer) is None:
            return
        if now - step_at >= SLOW_WRITE_FRACTION * self.process.timers[timer].shortest:
            self._timers.restart(timer, now)

    def _may_postpone_campaign(self, timer: str) -> bool:
        """Return whether `timer` would start a term, and may be postponed.

        A pre-vote has to take place even on a withdrawn process, which would otherwise refuse those of its peers.
        """
        return not self.process.timed and self._timeout_writes_disk(timer)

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
        before = self._lacked_quorum
        self._lacked_quorum = not self.is_quorum(reached() | {self.me})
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
        if self.failure is not None or self.is_suspended:
            return
        before, store_count = self.state, self.store_count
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
        is_unwritten = (became_leader or self.store_count != store_count) and self._world.writes.is_writing
        is_limited = is_unwritten and (became_leader or not self._is_lease_renewed_by_peers())
        if is_limited:
            self._limit.freeze(becomes_leader=became_leader)
        if became_leader:
            self.counts.elections.record_win()
            if self._confirmed is not None:
                self._confirmed.begin()
            if self.lease is not None and token is not None:
                self.lease.begin_session(token)
        first = self._next_number
        is_muted = token is None and self._is_muted(event)
        self._apply_effects(effects, now, sender, letters, is_leader=token is not None, is_muted=is_muted)
        if sender is not None and not effects and after == before:
            self._handle_ignored_message(sender, now)
        else:
            self._was_muted, self._must_campaign = is_muted, False
        sent = [(receiver, outgoing) for receiver, outgoing, _ in letters]
        if token is None and self.counts.elections.since is not None:
            self._count_failed_election(sent)
        is_own_quorum = False
        if token is not None and self._confirmed is not None:
            self._confirmed.record_sent((outgoing.number for _, outgoing in sent), now)
            is_own_quorum = self._confirmed.confirm_alone(now)
        if self._world.record is not None:
            self._step_count += 1
            took = Took(
                event, name, self._step_count, sender, letter, arguments, before, after, tuple(sent), now, first
            )
            self._world.writes.run_after_writes(partial(self._world.record, took))
        self._actions.record_step(event)
        has_new_members = self._changes_members(before, after)
        if token is not None and self.lease is not None:
            if has_new_members:
                self.lease.recount()
            if sent or is_own_quorum:
                self.lease.ask_self()
        if is_limited:
            self._limit.raise_after_writes()
        if is_unwritten:
            self._world.writes.run_after_writes(partial(self._restart_timer_after_slow_write, now))
        if token != self._token:
            self.turned = event, name, sender
            self._set_token(token)
        if is_own_quorum or has_new_members:
            self._on_renewal()

    def _is_lease_renewed_by_peers(self) -> bool:
        """Return whether only replies can lengthen leadership. The messages that they answer waited for the disk."""
        confirmation = self.process.confirmation
        has_fixed_quorums = confirmation is not None and confirmation.own_quorum is None
        return has_fixed_quorums and self.process.until is None and not self.is_quorum(frozenset({self.me}))

    def _is_muted(self, event: str) -> bool:
        """Return whether to lose the messages of a step, because they would start a withdrawn process's campaign."""
        return self.withdrawn and event == "timeout" and self._confirmed is not None and not self._must_campaign

    def _handle_ignored_message(self, sender: Name, now: float) -> None:
        """Take a message that the spec ignored as a sign that its sender is campaigning without success."""
        if self._was_muted:  # The sender may be behind, and learn of the current term only from an election.
            self._must_campaign = True
        if self._token is None and self.is_exclusive and self.process.confirmation is not None:
            self._failover.handle_ignored_message(self.process.confirmation.within, sender, now)

    def _changes_members(self, before: Any, after: Any) -> bool:
        variable = self.process.founders
        return variable is not None and getattr(before, variable) != getattr(after, variable)

    def _set_token(self, token: int | None) -> None:
        self._token = token
        try:
            self._world.changed()
        finally:
            # The release comes last, so that a callback can stop its work before another node starts.
            if self._token is None and self.lease is not None:
                self.lease.end_session()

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
            self._world.store.store(changed)
            self.store_count += 1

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

    def _apply_effects(
        self,
        effects: tuple[Send[Any] | Reset | Stop, ...],
        now: float,
        sender: Name | None,
        letters: list[tuple[Name, Letter, bytes]],
        *,
        is_leader: bool,
        is_muted: bool,
    ) -> None:
        """Set the timers and send the encoded messages, in the order of `effects`. A muted step loses its messages."""
        waiting = iter(letters)
        for effect in effects:
            match effect:
                case Send():
                    self._next_number += 1
                    receiver, letter, payload = next(waiting)
                    if not is_muted:
                        self._send(receiver, letter, payload, is_leader=is_leader, is_reply=receiver == sender)
                case Reset(timer, since):
                    self._timers.reset(timer, now, since)
                    self._failover.record_reset(timer, sender, effects)
                case Stop(timer):
                    self._timers.stop(timer)
                    self._failover.forget(timer)
                case _:
                    assert_never(effect)

    def _send(self, to: Name, letter: Letter, payload: bytes, *, is_leader: bool, is_reply: bool) -> None:
        """Send a message, with a grant if it is an acknowledgement, or with an ask if it comes from a leader."""
        name = type(letter.message).__struct_config__.tag
        self.counts.sent[name] += 1
        lease, confirmation = self.lease, self.process.confirmation
        if lease is not None and confirmation is not None and to.kind == self.process.kind and to.number != self.me:
            if name == confirmation.message and is_reply:
                if lease.send_with_grant(
                    to.number, letter.answers, payload, confirmation.read_lowest_token(self.state)
                ):
                    return
            elif is_leader and lease.send_with_ask(to.number, letter.number, payload):
                return
        self._world.send(to, payload)

    def stop(self, problem: Exception) -> None:
        """Stop permanently because of `problem`."""
        if self.failure is not None:
            return
        log.critical("%s has stopped permanently: %s", Name(self.process.kind, self.me), problem)
        self._timers.close()
        self._actions.close()
        self.failure = problem
        try:
            self._set_token(None)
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


class ClosedError(Exception):
    """The process was closed."""


# This name is from version 0.1.0.
Closed = ClosedError
