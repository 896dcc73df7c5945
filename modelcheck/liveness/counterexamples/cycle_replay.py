"""Validate the cycle of a saved `leads_to` counterexample, using only the reference semantics.

The cycle is repeated, and each round raises the counters of every epoch by as much as the first one did. It is repeated
until no earlier message can matter any more. Whatever holds of that round then holds of all later ones.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch, lower_epochs, sum_offsets
from oneleader.modelcheck.liveness.errors import (
    InvalidCounterexampleError,
    UnfairRunError,
    UnverifiableCounterexampleError,
)
from oneleader.modelcheck.liveness.models.crashed_counters import (
    drop_links_to,
    iter_message_counters,
    iter_process_counters,
    normalize_crashed_counters,
)
from oneleader.modelcheck.liveness.models.fairness_strength import strength_of
from oneleader.modelcheck.liveness.models.independent_timers import find_independent_timers, is_timeout_of
from oneleader.modelcheck.liveness.models.model_preparation import raise_caps
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS, Phase
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.native.states.labels import Action, ActionKind, action_of, without_arguments
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import advance_clocks, list_successors
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.spec.fairness import Fairness, Strength
from oneleader.spec.immutable import immutable

MAX_CYCLE_STEPS = 20_000
"""The maximum number of steps in all rounds of a cycle together."""
MAX_INSERTED_STEPS = 100
"""The maximum number of consecutive silent steps to insert. A silent step only sends messages."""


@dataclass
class _CyclePosition:
    """A state on the cycle, the step that is taken there, and all steps that are enabled there."""

    state: State
    taken: Successor
    possible: list[Successor]
    waiting: set[Action]
    """The timeouts that are due but must wait for messages."""


@immutable
class CycleChecker:
    """Checks that a cycle can repeat forever and is fair.

    `rises` is the increase of each epoch per round. `gone` are the processes that are down throughout, and `down` are
    those of them whose counters nothing reads.
    """

    model: Model
    fairness: Fairness
    epochs: tuple[Epoch, ...]
    rises: tuple[int, ...]
    down: frozenset[Name] = frozenset()
    gone: frozenset[Name] = frozenset()

    def with_room(self, rounds: int) -> CycleChecker:
        """Return a copy with bounds that this many rounds cannot reach."""
        more = (rounds + 2) * max(self.rises, default=0) + sum_offsets(self.model.protocol)
        return replace(self, model=replace(self.model, caps=raise_caps(self.model, more)))

    # Enabled steps

    def list_possible_steps(self, state: State) -> list[Successor]:
        """Return the steps of a state that may occur in the infinite part of the run."""
        if not self.fairness.calm:
            return [successor for successor in list_successors(self.model, state) if successor.failure is None]
        successors = list(reference.iter_stable_steps(self.model, state, Phase.CALM))
        if self.fairness.apart and any(
            action_of(self.model, successor.step).sort is ActionKind.DELIVER for successor in successors
        ):
            return [
                successor
                for successor in successors
                if action_of(self.model, successor.step).sort is not ActionKind.TIMEOUT
            ]
        return successors

    def list_waiting_timeouts(self, state: State) -> set[Action]:
        """Return the timeouts that are due and wait only for messages in flight."""
        if not self.fairness.apart:
            return set()
        may = self.list_possible_steps(state)
        every = reference.iter_stable_steps(self.model, state, Phase.CALM)
        waiting = {
            action_of(self.model, successor.step)
            for successor in every
            if successor not in may and successor.state != state
        }
        timers = find_independent_timers(self.model.protocol)
        return {action for action in waiting if is_timeout_of(timers, action)}

    def is_unheard(self, before: State, successor: Successor) -> bool:
        """Return whether a step does nothing but send to processes that are permanently down."""
        return (
            successor.state is not None
            and successor.state != before
            and drop_links_to(successor.state, self.gone) == before
        )

    def is_silent(self, before: State, successor: Successor) -> bool:
        """Return whether a step does nothing but add to the monotonic message set or send to crashed processes."""
        if successor.state is None or successor.beyond is not None:
            return False
        return drop_links_to(successor.state, self.gone)._replace(packets=before.packets) == before

    def is_moving(self, packet: Packet | None) -> bool:
        """Return whether a message carries a counter that increases in each round."""
        return packet is not None and any(
            increase and any(message == packet.message for message, _ in epoch.arguments)
            for epoch, increase in zip(self.epochs, self.rises, strict=True)
        )

    def get_fairness(self, successor: Successor) -> Strength | None:
        return strength_of(self.model, self.fairness, action_of(self.model, successor.step))

    def is_unchanged_by_time(self, state: State) -> bool:
        """Return whether the passing of time alone leaves the state unchanged."""
        clocks = self.model.protocol.clocks
        return clocks is None or advance_clocks(self.model, state, clocks) == state

    # Finite runs

    def check_can_stop(self, state: State) -> None:
        """Raise `InvalidCounterexampleError` if fairness requires a step in the last state.

        Silent steps may be taken first, and those that only send to crashed processes may go on forever.
        """
        for _ in range(MAX_INSERTED_STEPS):
            owed = [
                successor
                for successor in self.list_possible_steps(state)
                if self.get_fairness(successor) is not None and not self.is_unheard(state, successor)
            ]
            if not owed:
                if not self.is_unchanged_by_time(state):
                    raise UnfairRunError(
                        "the run cannot stop here: time advances, and a timer or a deadline is pending",
                        Step(StepKind.TICK, None),
                    )
                return
            for successor in owed:
                if not self.is_silent(state, successor):
                    raise UnfairRunError(
                        f"the run cannot stop here: `{describe_step(self.model, successor.step)}` is enabled, and "
                        "fairness requires it",
                        successor.step,
                    )
            assert owed[0].state is not None
            state = drop_links_to(owed[0].state, self.gone)
        raise InvalidCounterexampleError(
            "the run cannot stop here: fairness always requires another message to be sent"
        )

    # Infinite runs

    def count_rounds(self, last: State, first: State) -> int:
        """Return the number of rounds after which all earlier messages are stale.

        Their counters are then below all others by more than any constant that the spec adds, so comparisons with them
        never change again.
        """
        count = 2
        for epoch, increase in zip(self.epochs, self.rises, strict=True):
            if increase:
                greatest = max((n for packet in last.packets for n in iter_message_counters(packet, epoch)), default=0)
                least = min(iter_process_counters(self.model, first, epoch))
                count = max(count, 2 + -(-(greatest + sum_offsets(self.model.protocol) + 1 - least) // increase))
        return count

    def check_can_repeat(self, pattern: Sequence[State], taken: Sequence[Step], rounds: int) -> None:
        """Raise `InvalidCounterexampleError` unless the steps `taken`, through the states `pattern`, can repeat forever
        in a fair run.
        """
        if self._abstract_state(pattern[0], 1) != self._abstract_state(pattern[-1], 0):
            raise InvalidCounterexampleError(
                "the cycle does not return to the state in which it starts"
                + (", even allowing for increasing numbers" if any(self.rises) else "")
            )
        # Insert silent steps until every fairness assumption is satisfied.
        added: set[Action] = set()
        while more := self._find_required_actions(pattern, taken, rounds, added):
            if more <= added:
                raise InvalidCounterexampleError(
                    "fairness requires a step that sends a message, and that message changes the run"
                )
            added |= more

    def _find_required_actions(
        self, pattern: Sequence[State], taken: Sequence[Step], rounds: int, added: set[Action]
    ) -> set[Action]:
        """Return the actions that fairness requires in addition to `taken` and `added`.

        The messages that added steps send are subject to fairness too, so they must age before the last round is
        judged. An aged message can enable the next added step, so each added action needs its own ageing period."""
        ageing = self._count_ageing_rounds(pattern[-1]) if added else 0
        extra = len(added) * ageing
        if (rounds + extra) * len(taken) > MAX_CYCLE_STEPS:
            raise UnverifiableCounterexampleError(
                f"too many iterations to verify: earlier messages become stale only after {rounds + extra:,}"
            )
        longer = self.with_room(extra) if extra else self
        try:
            places, sent_by_round = longer._run_rounds(pattern, taken, rounds + extra, added)
        except _EarlyTimeoutError as early:
            return early.actions
        return longer._find_neglected_actions(places, sent_by_round[-1 - ageing] if ageing else pattern[-1].packets)

    def _count_ageing_rounds(self, state: State) -> int:
        """Return the number of rounds after which any message that can be sent at this point of the cycle is stale."""
        levelled_state = normalize_crashed_counters(self.model, drop_links_to(state, self.gone), self.epochs, self.down)
        offsets = sum_offsets(self.model.protocol)
        counts = [0]
        for epoch, increase in zip(self.epochs, self.rises, strict=True):
            if increase:
                held = list(iter_process_counters(self.model, levelled_state, epoch))
                greatest = max(
                    [
                        max(held) + offsets,
                        *(n for packet in state.packets for n in iter_message_counters(packet, epoch)),
                    ]
                )
                counts.append(1 + -(-(greatest + offsets + 1 - min(held)) // increase))
        return max(counts)

    def _abstract_state(self, state: State, times: int) -> State | None:
        """Return the state without its message set, and with its counters raised by `times` rounds."""
        bare = normalize_crashed_counters(
            self.model, drop_links_to(state, self.gone)._replace(packets=frozenset()), self.epochs, self.down
        )
        return lower_epochs(self.model, bare, self.epochs, [-increase * times for increase in self.rises])

    def _run_rounds(
        self, pattern: Sequence[State], taken: Sequence[Step], rounds: int, added: set[Action]
    ) -> tuple[list[_CyclePosition], list[frozenset[Packet]]]:
        """Repeat the cycle, and return the places of its last round and the messages in flight after each round.

        Raise InvalidCounterexampleError if a step cannot be taken, or if it depends on a message that was sent before
        the first round."""
        state = drop_links_to(pattern[0], self.gone)
        sent = set[Packet]()
        places: list[_CyclePosition] = []
        sent_by_round = []
        for number in range(rounds):
            is_last = number == rounds - 1
            for step, after in zip(taken, pattern[1:], strict=True):
                wanted = self._shift_step(step, number)
                path = list(self._take_silent_steps(state, added))
                before = path[-1].state if path else state
                assert before is not None
                path.append(self._take_step(before, wanted, self._abstract_state(after, number), is_last=is_last))
                if is_last and self._is_sent_before(wanted, sent):
                    description = describe_step(self.model, wanted)
                    raise InvalidCounterexampleError(
                        f"`{description}` cannot repeat forever, because the message is not sent again"
                    )
                for successor in path:
                    if is_last:
                        places.append(
                            _CyclePosition(
                                state, successor, self.list_possible_steps(state), self.list_waiting_timeouts(state)
                            )
                        )
                    sent |= set(successor.sent)
                    assert successor.state is not None
                    state = drop_links_to(successor.state, self.gone)
            sent_by_round.append(frozenset(state.packets))
        return places, sent_by_round

    def _is_sent_before(self, step: Step, sent: set[Packet]) -> bool:
        """Return whether a step delivers a message that no round has sent, although each round needs a new one."""
        packet = step.packet
        return self.model.network.is_growing_set and self.is_moving(packet) and packet not in sent

    def _take_silent_steps(self, state: State, added: set[Action]) -> Iterator[Successor]:
        """Yield consecutive silent steps of the actions in `added`, and each unheard step only once."""
        unheard: set[Step] = set()
        for _ in range(MAX_INSERTED_STEPS):
            fitting = (
                successor
                for successor in self.list_possible_steps(state)
                if without_arguments(action_of(self.model, successor.step)) in added
                and self.is_silent(state, successor)
                and successor.step not in unheard
            )
            successor = next(fitting, None)
            if successor is None:
                return
            yield successor
            if self.is_unheard(state, successor):
                unheard.add(successor.step)
            assert successor.state is not None
            state = drop_links_to(successor.state, self.gone)

    def _shift_step(self, step: Step, times: int) -> Step:
        if step.packet is None:
            return step
        arguments = list(step.packet.arguments)
        for epoch, increase in zip(self.epochs, self.rises, strict=True):
            for message, position in epoch.arguments:
                if message == step.packet.message:
                    arguments[position] += increase * times
        return step._replace(packet=step.packet._replace(arguments=tuple(arguments)))

    def _take_step(self, state: State, wanted: Step, after: State | None, *, is_last: bool) -> Successor:
        every = [
            successor
            for successor in list_successors(self.model, state)
            if successor.step == wanted and successor.beyond is None
        ]
        fitting = [
            successor
            for successor in every
            if successor.state is not None and self._abstract_state(successor.state, 0) == after
        ]
        description = describe_step(self.model, wanted)
        if not fitting:
            raise InvalidCounterexampleError(
                f"`{description}` cannot be repeated, or leads to a different state when it is"
            )
        if self.fairness.calm and wanted.kind in FAULT_STEPS:
            raise InvalidCounterexampleError(
                f"`{description}` repeats forever, but `eventually calm` assumes that faults stop"
            )
        if is_last and fitting[0] not in self.list_possible_steps(state):
            early = [
                successor
                for successor in self.list_possible_steps(state)
                if action_of(self.model, successor.step).sort is ActionKind.DELIVER
            ]
            for successor in early:
                if not self.is_silent(state, successor):
                    overtaken = describe_step(self.model, successor.step)
                    raise InvalidCounterexampleError(
                        f"`{description}` happens before `{overtaken}`, which `timers apart` rules out"
                    )
            raise _EarlyTimeoutError({without_arguments(action_of(self.model, successor.step)) for successor in early})
        return fitting[0]

    # Fairness

    def _find_neglected_actions(self, places: Sequence[_CyclePosition], old: frozenset[Packet]) -> set[Action]:
        """Return the fair actions that a round neglects but silent steps could satisfy.

        Raises:
            InvalidCounterexampleError: The round violates a fairness assumption in any other way.
        """
        if not any(
            place.taken.step.kind is StepKind.TICK or self.is_unchanged_by_time(place.state) for place in places
        ):
            raise InvalidCounterexampleError("no time passes in the cycle")
        taken = {action_of(self.model, place.taken.step) for place in places}
        where: dict[Action, list[tuple[int, Successor]]] = {}
        for number, place in enumerate(places):
            for successor in place.possible:
                packet = successor.step.packet
                if self.is_moving(packet) and (not self.model.network.is_growing_set or packet not in old):
                    continue  # a different message in each round, which eventually becomes stale
                known = where.setdefault(action_of(self.model, successor.step), [])
                if not known or known[-1][0] != number:
                    known.append((number, successor))
        neglected = set()
        for action, possible in where.items():
            strength = strength_of(self.model, self.fairness, action)
            always = len(possible) + sum(action in place.waiting for place in places) == len(places)
            if strength is None or action in taken or (strength is Strength.WEAK and not always):
                continue
            if any(self.is_silent(places[number].state, successor) for number, successor in possible):
                neglected.add(without_arguments(action))
                continue
            often = "continuously" if len(possible) == len(places) else "infinitely often"
            raise UnfairRunError(
                f"the run is unfair: `{describe_step(self.model, possible[0][1].step)}` is enabled {often}, "
                "but the cycle never takes it",
                possible[0][1].step,
            )
        return neglected


class _EarlyTimeoutError(Exception):
    """A timer must wait for silent deliveries, so those have to be inserted first."""

    def __init__(self, actions: set[Action]) -> None:
        super().__init__()
        self.actions = actions
