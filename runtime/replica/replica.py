"""Execute the steps of one protocol process. This module alone defines the order in which a step takes effect.

The order is: receive, read the clock once, compute the step, start the write, set timers and send, record the step,
and notify the application.

The write may go on in the background (see `runtime.persistence.write_queue`). The world then holds back the messages
and the record until it is complete, and leadership does not begin or grow longer before that either.

If a step fails, its messages cannot be encoded, or its state cannot be stored, it has no effect outside the process. No
message is sent, and the process stops permanently.

A replica delegates the work within that order: `Mailbox` handles messages, `DurableVariables` the stored state,
`LeadershipExpiry` the end of leadership, `Assurances` the times given to other processes, `CampaignPolicy` and
`FastFailover` the timing of elections, and `WithdrawnPeers` the messages that are lost on purpose.
"""

import logging
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, assert_never

import msgspec

from oneleader.runtime.configuration.durations import find_fastest_renewal
from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.protocol.process import Everyone, Name, Process
from oneleader.runtime.protocol.steps import Impossible, Reset, Send, Step, Stop
from oneleader.runtime.protocol.wire import Letter, MessageDecodeError, NumberTooLargeError, fields_of
from oneleader.runtime.replica.actions import ActionRunner, is_enabled
from oneleader.runtime.replica.assurances import Assurances
from oneleader.runtime.replica.campaign import CampaignPolicy
from oneleader.runtime.replica.counters import Counts
from oneleader.runtime.replica.durable_variables import DurableVariables
from oneleader.runtime.replica.environment import TakenStep as TakenStep
from oneleader.runtime.replica.environment import World as World
from oneleader.runtime.replica.expiry import LeadershipExpiry
from oneleader.runtime.replica.fast_failover import FastFailover
from oneleader.runtime.replica.input_arguments import accepts_arguments, check_arguments, takes_any_number
from oneleader.runtime.replica.lease.confirmation import NEVER
from oneleader.runtime.replica.lease.layer import LeaseLayer, LeaseOwner
from oneleader.runtime.replica.mailbox import Mailbox, get_message_name
from oneleader.runtime.replica.stored_state import Checkpoint, StoredState
from oneleader.runtime.replica.timers import Timers
from oneleader.runtime.replica.withdrawn_peers import WithdrawnPeers

log = logging.getLogger("oneleader")

WITHDRAW = "withdraw"
"""The optional input, with one `bool` parameter, by which a spec learns whether its node has withdrawn."""


class Replica:
    """A running process, which holds the protocol state and applies the effects of each step."""

    def __init__(self, process: Process[Any, Any], me: int, everyone: Everyone, world: World) -> None:
        self.process = process = process.expand_timers(everyone)
        self.me = me
        self.everyone = everyone
        self.counts = Counts()
        self.failure: Exception | None = None
        self._world = world
        self._durable = DurableVariables(process)
        self._timers = Timers(process.timers, world.loop, world.random, self._on_timeout, world.late)
        self._failover = FastFailover(process, me, everyone, self._timers, self._timeout_writes_disk)
        self._campaign = CampaignPolicy(process, me, self._timers, world, self.is_quorum, self._timeout_writes_disk)
        self._actions = ActionRunner(
            world.actions, process, world.loop, world.random, self.is_enabled, self._run_action
        )
        self.requested: set[str] = set(world.actions)
        """The inputs and actions that something has asked for since the process started, or that it runs by itself."""
        self.on_request: Callable[[str, tuple[Any, ...], bool], None] = lambda *_: None
        """Called with the name and the arguments of a request, and whether its step was enabled."""
        self._token: int | None = None
        self.token_offset = 0
        """What is added to the spec's token wherever the node shows it."""
        self.turned: tuple[str, str, Name | None] = ("start", "", None)
        """The event, name and sender (as in `TakenStep`) of the step that last changed leadership."""
        self.away = False
        """Whether incoming messages are currently dropped."""
        self.withdrawn = False
        """Whether the process stays out of leadership. It still votes."""
        self._reported_withdrawal: bool | None = None
        """What the spec has been told about that since the process last started."""
        self.withdrawn_peers = WithdrawnPeers(process, me, world, self.is_quorum)
        self.ignored_sender: Name | None = None
        """The sender of the last message, if the spec ignored it and has taken no step since."""
        self.successor: Name | None = None
        """The only receiver of the step that last changed leadership, if that step gave it up voluntarily."""
        self.is_suspended = False
        """Whether the process takes no steps until `resume` is called."""
        self.is_excluded = False
        """Whether `failure` lasts only until `readmit` is called."""
        self._step_count = 0
        self.store_count = 0
        """The number of steps that have changed durable state."""
        self.state: Any = self._durable.restore_state(everyone, world.store.load())
        self.writes, self.clock = world.writes, world.loop
        self.stored = StoredState(self.state, world.writes, world.stored)
        self.has_started = False
        self._restarts = 0
        self.resumed_at = 0
        """The restart with which the process last ended a suspension. Earlier states were out of date."""
        self._expiry = LeadershipExpiry(
            process,
            me,
            self._timers,
            world,
            self.is_quorum,
            lambda: self.lease if self.is_exclusive else None,
            self._on_renewal,
        )
        self._confirmed = self._expiry.acknowledgements
        self.lease: LeaseLayer | None = None
        if process.confirmation is not None and world.lease is not None:
            owner = LeaseOwner(
                me=me,
                loop=world.loop,
                random=world.random,
                read_clock=self._expiry.read_lease_clock,
                list_nodes=lambda: everyone[process.kind],
                is_quorum=self.is_quorum,
                renewed=self._on_renewal,
                stop=self.stop,
                writes=world.writes,
            )
            self.lease = LeaseLayer(world.lease, owner)
        begin_block = self.lease.begin_block if self.lease is not None and self.is_exclusive else None
        self.assurances = Assurances(world.loop, self.leads_until, begin_block)
        self._mailbox = Mailbox(process, me, world, self.counts, self.assurances)

    # Leadership queries

    @property
    def token(self) -> int | None:
        """The fencing token if the protocol considers this process leader, otherwise None.

        The process may have been deposed without knowing it yet.
        """
        token = self._token
        return None if self.failure is not None or token is None else token + self.token_offset

    @property
    def is_exclusive(self) -> bool:
        """Whether the process acts as the leader only with grants from a quorum."""
        return self.lease is not None and self.lease.terms is not None

    @property
    def acknowledged_at(self) -> float:
        """The loop time at which the process last acknowledged a leader."""
        return self._mailbox.acknowledged_at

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
        return self._expiry.find_end()

    def heard_since(self, at: float) -> bool:
        """Return whether a quorum has acknowledged, in this term, a message sent at loop time `at` or later.

        If the spec defines no acknowledgement, this cannot be known and is assumed to be true.
        """
        if self._confirmed is None:
            return True
        return self._confirmed.until - self._confirmed.lasts >= at

    def leading(self) -> int | None:
        """Read the clock, and return the fencing token if leadership is confirmed right now, otherwise None."""
        while True:  # If another thread asks, the token can change between the two reads.
            token, until = self.token, self.leads_until()
            if self.token == token:
                return token if self._world.loop.time() < until else None

    # Events

    def start(self) -> None:
        """Take the initial step. Failures are reported through `World.failed`, not raised."""
        if self.lease is not None and self.failure is None:
            self.lease.start()
        now = self._expiry.read_clock()
        self._take_step("start", "", now, lambda: self.process.start(self.me, self.everyone, self.state))
        self.report_withdrawal()

    def report_withdrawal(self) -> None:
        """Tell the spec whether the process has withdrawn, if it has an input for that and does not know yet."""
        is_news = self.has_started and self.withdrawn != self._reported_withdrawal
        if is_news and self.process.arguments.get(WITHDRAW) == ((bool,),):
            self._reported_withdrawal = self.withdrawn
            self.ask(WITHDRAW, self.withdrawn)

    def received(self, sender: Name, payload: bytes) -> bool:
        """Handle an incoming message. Return False if it is not a valid message of the protocol."""
        if self.failure is not None or self.away or self.is_suspended:
            return True
        now = self._expiry.read_clock()
        try:
            letter = self._mailbox.decode(sender, payload)
        except MessageDecodeError:
            return False
        if letter is None:
            return True
        self.withdrawn_peers.record_message(sender)
        if not self.withdrawn and self.withdrawn_peers.should_lose(sender, now):
            return True
        name, message = get_message_name(letter), letter.message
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
            self.withdrawn_peers.record_acknowledgement(sender, now - self._confirmed.get_answered(sender.number))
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
        if not arguments and (self.failure is not None or self.is_suspended) and name not in self.process.arguments:
            self.requested.add(name)
            return False
        check_arguments(self.process, self.everyone, name, arguments)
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
            self.on_request(name, arguments, False)
            return False
        if takes_any_number(self.process, name):
            self._check_encodable(name, step)
        self._take_step(name, "", self._expiry.read_clock(), lambda: step, arguments=arguments)
        if self.failure is None:
            self.on_request(name, arguments, True)
        return self.failure is None

    def _check_encodable(self, name: str, step: Step[Any, Any]) -> None:
        """Raise `ValueError` if an application's number has led to one that would stop the process, now or later."""
        try:
            self._mailbox.encode(step.effects, 0)
            fields_of(self.process).encode(step.state)
        except NumberTooLargeError:
            raise ValueError(f"{name} changed nothing, because a result does not fit in 64 bits") from None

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

    def died(self, peer: Name, *, goes_first: bool = False) -> None:
        """Handle a hint that `peer` is gone, by expiring early the timers that wait only for that peer.

        With `goes_first`, they expire at once instead of in the order of the processes.
        """
        if self._token is None and self.failure is None:
            now = self._expiry.read_clock()
            self.counts.shortened_timers += self._failover.handle_death(peer, now, goes_first=goes_first)

    def _timeout_writes_disk(self, timer: str) -> bool:
        """Return whether firing `timer` now would change durable state, as when a candidate votes for itself."""
        return self._writes_disk(self.process.timeout, timer)

    def would_write(self, name: str, arguments: tuple[Any, ...]) -> bool:
        """Return whether an input or action with valid arguments would change durable state now."""
        return self._writes_disk(self.process.inputs.get(name) or self.process.actions[name], *arguments)

    def _writes_disk(self, function: Callable[..., Step[Any, Any] | None], *arguments: Any) -> bool:
        try:
            step = function(self.me, self.everyone, self.state, *arguments)
        except Impossible:  # the real step will report this
            return True
        after = self.state if step is None else step.state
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
        self._world.stored()

    def resume(self, durable: Mapping[str, Any]) -> None:
        """Store new values of durable variables, and restart from them."""
        if not self.is_suspended:
            self._stop_timers()
        self.is_suspended, self.resumed_at = False, self._restarts + 1
        self._start_from(msgspec.structs.replace(self.state, **durable))

    def exclude(self, reason: Exception) -> None:
        """Stop as `stop` does, but only until `readmit` is called."""
        if self.failure is None:
            log.critical("this %s has stopped participating: %s", self.process.kind, reason)
            self._stop_timers()
            self.failure, self.is_excluded = reason, True
            self._set_token(None)

    def readmit(self) -> None:
        """Restart an excluded process from its durable state."""
        if self.is_excluded:
            self.failure, self.is_excluded = None, False
            if self.lease is not None:
                self.lease.start()
            self.restart()

    def _stop_timers(self) -> None:
        for timer in self.process.timers:
            self._timers.stop(timer)
            self._failover.forget(timer)

    def _start_from(self, state: Any) -> None:
        self._step_count = 0
        self._restarts += 1
        restarted_state = self.process.restarted(self.everyone, state)
        self._take_step(
            "start", "", self._expiry.read_clock(), lambda: self.process.start(self.me, self.everyone, restarted_state)
        )
        self._reported_withdrawal = None
        self.report_withdrawal()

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
            self._timers.put_off(self._expiry.read_clock() + seconds)

    def hasten_heartbeat(self) -> None:
        """Let the timer that renews the leader's lease expire now. This is sound for the same reason as `rest`."""
        if (election := self._campaign.election_timer) is None:
            return
        fastest = find_fastest_renewal(self.process, self.process.timers, election)
        for name, timer in self.process.timers.items():
            if timer == fastest:  # The elements of an indexed timer are all equal.
                self._timers.hasten(name, self._expiry.read_clock())

    def close(self) -> None:
        """Stop permanently, so that no further step is taken. The store and the lease layer stay open."""
        self._timers.close()
        self._actions.close()
        self.is_excluded = False
        if self.failure is None:
            self.failure = ClosedError()
        self.assurances.end_leadership()
        self._token = None

    # Steps

    def _on_timeout(self, timer: str) -> None:
        self._failover.forget(timer)
        now = self._expiry.read_clock()
        if self._token is None:
            self._world.ran_out(self.process.timers[timer])
            if self._campaign.postpone_timeout(timer, now, is_withdrawn=self.withdrawn):
                return
        self.counts.timeouts[timer] += 1
        confirmation = self.process.confirmation
        if confirmation is not None and timer == confirmation.within and self._token is None:
            self.counts.elections.record_timeout(now)
        self._take_step("timeout", timer, now, lambda: self.process.timeout(self.me, self.everyone, self.state, timer))

    def _restart_timer_after_slow_write(self, step_at: float) -> None:
        if self._token is None:
            self._campaign.restart_timer_after_slow_write(step_at)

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
            letters = self._mailbox.encode(effects, letter.number if letter is not None else 0)
            self._store(before, after)
        except (Impossible, StorageError, NumberTooLargeError) as error:
            self.stop(error)
            return
        self.state, self.has_started = after, True
        self.counts.steps[event] += 1
        token = self.process.leader(self.me, self.everyone, after)
        if token != self._token:
            self.assurances.end_leadership()
        became_leader = token is not None and token != self._token
        is_unwritten = (became_leader or self.store_count != store_count) and self._world.writes.is_writing
        is_limited = is_unwritten and (became_leader or not self._expiry.is_renewed_only_by_peers())
        if is_limited:
            self._expiry.limit.freeze(becomes_leader=became_leader)
        if became_leader:
            self.counts.elections.record_win()
            if self._confirmed is not None:
                self._confirmed.begin()
            if self.lease is not None and token is not None:
                self.lease.begin_session(token)
        first = self._mailbox.next_number
        is_muted = token is None and self.withdrawn and self._campaign.should_mute(event)
        self._apply_effects(effects, now, sender, letters, is_leader=token is not None, is_muted=is_muted)
        self.ignored_sender = sender if not effects and after == before else None
        if self.ignored_sender is not None:
            self._handle_ignored_message(self.ignored_sender, now)
        elif effects or event not in self.process.inputs:  # A mere report says nothing about the campaign.
            self._campaign.record_step(is_muted=is_muted)
        sent = [(receiver, outgoing) for receiver, outgoing, _ in letters]
        self.withdrawn_peers.record_step(name if event == "timeout" else None, sent, now, leads=token is not None)
        if token is None and self.counts.elections.since is not None:
            self._count_failed_election(sent)
        is_own_quorum = False
        if token is not None and self._confirmed is not None:
            self._confirmed.record_sent((outgoing.number for _, outgoing in sent), now)
            is_own_quorum = self._confirmed.confirm_alone(now)
        if self._world.record is not None:
            self._step_count += 1
            took = TakenStep(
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
        has_turned, self._token = token != self._token, token
        self.stored.record_step(Checkpoint(self.state, self._restarts), self.store_count)
        if is_limited:
            self._expiry.limit.raise_after_writes()
        if is_unwritten and self._campaign.resets_election_timer(effects):
            self._campaign.record_unwritten_reset()
            self._world.writes.run_after_writes(partial(self._restart_timer_after_slow_write, now))
        if has_turned:
            self.turned = event, name, sender
            receivers = {receiver for receiver, _ in sent}
            is_deposed = sender is not None and self.store_count != store_count
            self.successor = receivers.pop() if token is None and not is_deposed and len(receivers) == 1 else None
            self._set_token(token)
        if is_own_quorum or has_new_members:
            self._on_renewal()

    def _handle_ignored_message(self, sender: Name, now: float) -> None:
        """Take a message that the spec ignored as a sign that its sender is campaigning without success."""
        self._campaign.record_ignored_message()
        if self._token is None and self.is_exclusive and self.process.confirmation is not None:
            self._failover.handle_ignored_message(self.process.confirmation.within, sender, now)

    def _changes_members(self, before: Any, after: Any) -> bool:
        variable = self.process.founders
        return variable is not None and getattr(before, variable) != getattr(after, variable)

    def _set_token(self, token: int | None) -> None:
        self._token = token
        if token is None:
            self.assurances.end_leadership()
        else:
            self.assurances.begin_leadership()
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
        elif confirmation is not None and any(get_message_name(letter) == confirmation.message for _, letter in sent):
            self.counts.elections.record_loss()

    def _store(self, before: Any, after: Any) -> None:
        """Write the durable variables that changed. May raise `StorageError` or `NumberTooLargeError`."""
        if changed := self._durable.encode_changes(before, after):
            self._world.store.store(changed)
            self.store_count += 1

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
                    receiver, letter, payload = next(waiting)
                    if is_muted:
                        self._mailbox.drop()
                    else:
                        is_reply = receiver == sender
                        self._mailbox.send(
                            receiver, letter, payload, self.lease, self.state, is_leader=is_leader, is_reply=is_reply
                        )
                case Reset(timer, since):
                    self._timers.reset(timer, now, since)
                    self._failover.record_reset(timer, sender, effects)
                case Stop(timer):
                    self._timers.stop(timer)
                    self._failover.forget(timer)
                case _:
                    assert_never(effect)

    def stop(self, problem: Exception) -> None:
        """Stop permanently because of `problem`."""
        if self.failure is not None and not (self.is_excluded and isinstance(problem, StorageError)):
            return
        self.is_excluded = False
        # A service opens its node again, with a new replica, once the disk works.
        event = "stopped participating" if isinstance(problem, StorageError) else "stopped permanently"
        log.critical("this %s has %s: %s", self.process.kind, event, problem)
        self._timers.close()
        self._actions.close()
        self.failure = problem
        self.assurances.discard_messages()
        try:
            self._set_token(None)
        finally:  # even if the application's callback raises
            self._world.failed(problem)


class ClosedError(Exception):
    """The process was closed."""
