"""Show that a goal is unreachable from a state, whatever numbers the application passes to its inputs.

A bounded search tries only some arguments, so its dead end may have an exit. This search runs the reference semantics
with `UnknownNumber`s. A state *covers* each concrete state that results from choosing a number in each interval.

1. The arguments that are offered for a `nat` cover all natural numbers.
2. If a state covers another, its steps cover all steps of the other, because each undecided comparison goes both ways.
3. A number above its cap is widened to "anything above the cap". That covers it, and keeps the search finite.
4. A state is skipped only if another one has the same messages or more in a monotonic set, and is otherwise equal.
   Such messages disable no step, and the goal must not read them.

By induction, every state that can follow is covered. The goal is therefore unreachable if no branch makes it true.
There is no answer if a link overflows, if the budget runs out, or if a token is unknown.

The argument assumes nothing about the caps or the representatives. A poor choice can only cost an answer.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain, pairwise, product
from math import inf
from typing import NamedTuple

from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, Successor
from oneleader.modelcheck.semantics.reference import (
    CandidateStep,
    enumerate_values,
    iter_deliveries,
    iter_environment_steps,
    iter_local_steps,
)
from oneleader.modelcheck.semantics.unknown_numbers import Branches, UndecidedError, UnknownNumber, get_limits
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Local, OnInput
from oneleader.spec.types import IntType, OptionType, Type, Value, find_numeric_type, is_nat

MAX_EVALUATIONS = 300_000
"""The number of steps and goals that are evaluated at each precision, for all start states together."""


class Future(NamedTuple):
    """The runs without faults that a search follows, and their goal.

    `follow` returns the state after a step from the given state, or None if such a run cannot take that step.
    """

    follow: Callable[[State, Successor], State | None]
    is_goal: Callable[[State], bool]


def list_argument_bounds(model: Model, withheld: Collection[str]) -> tuple[str, ...]:
    """Return the bounds on the arguments of the inputs that may be called. Without any, a search omits no call."""
    return tuple(bound for bound in model.caps.input_bounds if bound.partition(".")[0] not in withheld)


class EveryArgumentSearch:
    """Searches of one model that share a budget. `on_visit` is called for each state, and may raise to stop them."""

    def __init__(self, model: Model, on_visit: Callable[[], None]) -> None:
        # One interval for all numbers gives far fewer states, and suffices for an input that is unrelated to the goal.
        self._searches = [_Search(model, on_visit, splits_arguments=splits) for splits in (False, True)]
        self._answers: dict[tuple[State, Future], bool] = {}

    def is_unreachable(self, start: State, future: Future) -> bool:
        """Return True if the goal is false in `start` and all that can follow it, or False if that was not shown."""
        if (start, future) not in self._answers:
            self._answers[start, future] = self._try_searches(start, future)
        return self._answers[start, future]

    def _try_searches(self, start: State, future: Future) -> bool:
        for search in self._searches:
            with suppress(UndecidedError):
                if not search.may_reach_goal(start, future):
                    return True
        return False


class _Search:
    def __init__(self, model: Model, on_visit: Callable[[], None], *, splits_arguments: bool) -> None:
        self._caps, self._on_visit, self._splits_arguments = model.caps, on_visit, splits_arguments
        self._model = replace(model, caps=Caps({}, {}, 0), faults=())
        self._branches = Branches()
        self._evaluations = 0

    def may_reach_goal(self, start: State, future: Future) -> bool:
        """Search depth-first, starting with states in which a process has a new value. Raises UndecidedError."""
        message_sets = defaultdict[State, list[frozenset[Packet]]](list)
        novel, others, values = [start], list[State](), set[object]()
        while novel or others:
            state = (novel or others).pop()
            known = message_sets[state._replace(packets=frozenset())]
            if any(state.packets <= packets for packets in known):
                continue
            known[:] = [state.packets, *(packets for packets in known if not packets <= state.packets)]
            self._on_visit()
            if any(self._iter_results(partial(future.is_goal, state))):
                return True
            for after in self._list_successors(state, future):
                held = {entry for process in chain(*after.processes) for entry in enumerate(process.values)}
                (others if held <= values else novel).append(after)
                values |= held
        return False

    def _iter_results[T](self, compute: Callable[[], T]) -> Iterator[T]:
        for result in self._branches.iter_results(compute):
            self._evaluations += 1
            if self._evaluations > MAX_EVALUATIONS:
                raise UndecidedError
            yield result

    def _list_successors(self, state: State, future: Future) -> list[State]:
        """Return the next states. If some steps only add to the message set, their joint result replaces them all."""
        successors: dict[State, None] = {}
        for offer in self._iter_offers(state):
            for step in self._iter_results(offer.taken):
                if step.state is not None and step.state != state and (after := future.follow(state, step)) is not None:
                    if any(len(link.queue) > self._model.channel for link in after.links):
                        raise UndecidedError
                    successors[self._widen_state(after, step)] = None
        sent = (after.packets for after in successors if after._replace(packets=state.packets) == state)
        if (packets := state.packets.union(*sent)) != state.packets:
            return [state._replace(packets=packets)]
        return list(successors)

    def _iter_offers(self, state: State) -> Iterator[CandidateStep]:
        """Yield the candidate steps. Listing them branches too, because `wait` and `choose` depend on guards."""
        model = self._model

        def list_own_steps(name: Name) -> list[CandidateStep]:
            return list(iter_local_steps(model, state, [name], partial(self._iter_calls, name.kind)))

        yield from chain.from_iterable(self._iter_results(lambda: list(iter_deliveries(model, state))))
        for name in chain(*model.names):
            yield from chain.from_iterable(self._iter_results(partial(list_own_steps, name)))
        yield from iter_environment_steps(model, state, list)

    def _iter_calls(self, kind: str, event: OnInput) -> Iterator[tuple[Value, ...]]:
        return product(*(self._list_arguments((kind, event.qualify(item)), item) for item in event.parameters))

    def _list_arguments(self, place: tuple[str, str], parameter: Local) -> list[Value]:
        if not is_nat(parameter.type):
            return enumerate_values(self._model, parameter.type)
        tried = self._caps.representatives.get(place) or range(self._caps.inputs[place] + 1)
        exact = list(tried) if self._splits_arguments else []
        gaps = [UnknownNumber(a + 1, b - 1, self._branches) for a, b in pairwise((-1, *exact, inf)) if a + 1 < b]
        return [*([None] if isinstance(parameter.type, OptionType) else []), *exact, *gaps]

    def _widen_state(self, state: State, step: Successor) -> State:
        """Widen the numbers that a step has stored or sent."""
        if (name := step.step.process) is not None:
            groups = [list(group) for group in state.processes]
            group = groups[self._model.kind_index[name.kind]]
            pairs = zip(self._model.kinds[name.kind].variables, group[name.number].values, strict=True)
            caps = self._caps.variables
            values = tuple(self._widen(value, item.type, caps.get((name.kind, item.name))) for item, value in pairs)
            group[name.number] = group[name.number]._replace(values=values)
            state = state._replace(processes=tuple(map(tuple, groups)))
        if all(self._widen_packet(packet) == packet for packet in step.sent):
            return state
        links = frozenset(link._replace(queue=tuple(map(self._widen_packet, link.queue))) for link in state.links)
        return state._replace(packets=frozenset(map(self._widen_packet, state.packets)), links=links)

    def _widen_packet(self, packet: Packet) -> Packet:
        arguments = (
            self._widen(packet.arguments[position], type_, self._caps.arguments.get((packet.message, position)))
            for position, (_, type_) in enumerate(self._model.messages[packet.message].parameters)
        )
        return packet._replace(arguments=tuple(arguments))

    def _widen(self, value: Value, type_: Type, cap: int | None) -> Value:
        """Return one of finitely many values that covers `value`, which has passed the range check of its type."""
        if isinstance(value, tuple):
            return tuple(self._widen(entry, type_, cap) for entry in value)
        if value is None or (cap is None and not isinstance(value, UnknownNumber)):
            return value
        low, high = get_limits(value)
        if isinstance(declared := find_numeric_type(type_), IntType):
            low, high = max(low, declared.low), min(high, declared.high)
        elif cap is not None:
            low, high = min(max(low, 0), cap + 1), high if high <= cap else inf
        return low if low == high else UnknownNumber(low, high, self._branches)
