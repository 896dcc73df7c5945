"""Check fault tolerance state by state with the reference semantics.

This engine is slow but simple, and the faster engines are tested against it. It enumerates the reachable states,
imposes the scenario on each as `modelcheck.fault_tolerance.scenarios` defines, and searches for a new election.
"""

import math
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from enum import Enum
from functools import partial
from typing import NamedTuple

from oneleader.modelcheck.analysis.every_argument import EveryArgumentSearch, Future, list_argument_bounds
from oneleader.modelcheck.analysis.number_bounds import derive_caps
from oneleader.modelcheck.fault_tolerance.excuses import Excuse, is_excused
from oneleader.modelcheck.fault_tolerance.isolation import never_elects
from oneleader.modelcheck.fault_tolerance.models import build_scenario_model
from oneleader.modelcheck.fault_tolerance.scenarios import (
    MAX_SUSPECTS,
    Answer,
    Scenario,
    ScenarioResult,
    Suspect,
    check_with_needs,
    describe_group,
    permute_sides,
)
from oneleader.modelcheck.liveness.counterexamples.dead_ends import sample_evenly
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, remove_inputs
from oneleader.modelcheck.liveness.models.needs import NO_AIDS, Aids
from oneleader.modelcheck.liveness.reference.recovers import are_survivors_running
from oneleader.modelcheck.semantics.explore import list_valid_targets, pause_garbage_collector
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Link, Model, Name, Packet, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import (
    CandidateStep,
    crash_process,
    get_leader_token,
    iter_candidate_steps,
    list_successors,
    process_at_first,
    take_initial_step,
)
from oneleader.modelcheck.semantics.renaming import are_all_founders
from oneleader.spec.protocol import Protocol, Row

GOING_ON = {StepKind.DELIVER, StepKind.TIMEOUT, StepKind.ACTION, StepKind.INPUT, StepKind.RECOVER, StepKind.RESUME}
"""The kinds of steps that can occur within a side. All others are faults, or would heal a permanent fault."""

WORST_FIRST = (Answer.DOES_NOT, Answer.UNKNOWN, Answer.KEEPS, Answer.SURVIVES)


class RestrictedState(NamedTuple):
    """A state restricted to one side: all other processes are down, and messages that cannot arrive are removed.

    `floor` is the greatest token that any leader has had, or -1 if there has been no leader.
    """

    state: State
    floor: int

    def allow_resumption(self) -> RestrictedState:
        """Lower the floor, so that leading with the greatest token so far counts as an election."""
        return self._replace(floor=max(self.floor - 1, -1))


class ElectionOutcome(Enum):
    """The outcome of a search for an election."""

    YES = "somebody leads anew"
    NO = "nobody does, in all that may follow"
    BOUND = "nobody does, as far as the bounds reach"


class _ScenarioResult(NamedTuple):
    """Whether a leader can be elected in a failure scenario, and on which sides."""

    answer: Answer
    winning_sides: tuple[int, ...]
    state_count: int
    reason: str
    suspects: tuple[Suspect, ...] = ()


@dataclass
class ReferenceEngine:
    """The reference fault tolerance engine for one protocol and the bounds of one row.

    A search for an election starts within the bounds and may exceed them by `further`. `most` (steps) and `seconds`
    are budgets shared by all scenarios of one size, and 0 means no limit. `given` has the values of the constants
    for the largest size.
    """

    protocol: Protocol
    row: Row
    further: int = 2
    most: int = 0
    seconds: float = 0.0
    clock: Callable[[], float] = time.monotonic
    given: Beginning = ()
    excuses: tuple[Excuse, ...] = ()
    _models: dict[tuple[int, ...], Model] = field(default_factory=dict)
    _further_models: dict[tuple[int, ...], Model] = field(default_factory=dict)
    _reachable: dict[tuple[int, ...], list[State]] = field(default_factory=dict)
    _spent: dict[tuple[int, ...], float] = field(default_factory=dict)
    _looked_at: Counter[tuple[tuple[int, ...], bool]] = field(default_factory=Counter)
    _never_electing: dict[tuple[tuple[int, ...], str | frozenset[Name], Aids], bool] = field(default_factory=dict)

    def __call__(self, protocol: Protocol, sizes: tuple[int, ...], scenario: Scenario) -> ScenarioResult:
        """Check one scenario; see `modelcheck.fault_tolerance.scenarios.Survives`."""
        assert protocol is self.protocol
        return check_with_needs(protocol, partial(self.check, sizes, scenario))

    def check(self, sizes: tuple[int, ...], scenario: Scenario, withheld: Aids) -> ScenarioResult:
        """Check one scenario without some inputs. Searches that withhold any have their own budget of steps."""
        began = self.clock()
        budget = sizes, bool(withheld)
        deadline = began + self.seconds - self._spent.get(sizes, 0.0) if self.seconds else math.inf

        def expired() -> bool:
            self._looked_at[budget] += 1
            return self.clock() > deadline or self._is_over_step_limit(budget)

        try:
            result = self._check_renamings(sizes, scenario, expired, withheld)
        except BudgetExceededError:
            step_limit_reason = f"the limit of {self.most:,} steps was reached"
            result = _ScenarioResult(
                Answer.UNKNOWN,
                (),
                0,
                step_limit_reason
                if self._is_over_step_limit(budget)
                else f"the time limit of {self.seconds:g} s was reached",
            )
        elapsed = self.clock() - began
        self._spent[sizes] = self._spent.get(sizes, 0.0) + elapsed
        answer, winners, looked_at, reason, suspects = result
        return ScenarioResult(scenario, answer, winners, looked_at, elapsed, reason, suspects=suspects)

    def build_model(self, sizes: tuple[int, ...]) -> Model:
        """Return the model of one size."""
        if sizes not in self._models:
            self._models[sizes] = build_scenario_model(self.protocol, self.row, sizes, self.given)
        return self._models[sizes]

    def _check_renamings(
        self, sizes: tuple[int, ...], scenario: Scenario, expired: Callable[[], bool], withheld: Aids
    ) -> _ScenarioResult:
        """Return the worst result of the scenarios that `scenario` stands for. Raises BudgetExceededError."""
        model = self.build_model(sizes)
        if not has_joining_processes(model):
            return self._check_scenario(sizes, scenario, expired, withheld)
        everyone = frozenset(name for names in model.names for name in names)
        results = []
        for sides in permute_sides(model.protocol, model.names, scenario.sides):
            results.append(self._check_scenario(sizes, Scenario(everyone.difference(*sides), sides), expired, withheld))
            if results[-1].answer is Answer.DOES_NOT:
                break
        worst = min(results, key=lambda result: WORST_FIRST.index(result.answer))
        winners = (side for side in worst.winning_sides if all(side in result.winning_sides for result in results))
        return worst._replace(winning_sides=tuple(winners))

    def _check_scenario(
        self, sizes: tuple[int, ...], scenario: Scenario, expired: Callable[[], bool], withheld: Aids
    ) -> _ScenarioResult:
        """Return the answer, the winning sides, the number of states examined and the reason.

        Raises BudgetExceededError.
        """
        model = self.build_model(sizes)
        start = take_initial_step(model).state
        if self.protocol.leader is None:
            return _ScenarioResult(Answer.DOES_NOT, (), 0, "the spec has no `leader` declaration")
        if start is None:
            return _ScenarioResult(Answer.UNKNOWN, (), 0, "initialization fails")
        further = self._further(sizes)
        searches = [ElectionSearch(further, side, expired, withheld) for side in scenario.sides]
        initial_views = [impose_scenario(model, start, search.side) for search in searches]
        if self.never_elects(sizes, scenario, withheld):
            return _ScenarioResult(
                Answer.DOES_NOT, (), 0, "no leader can be elected from the initial state, regardless of the bounds"
            )
        can_lead_initially = [
            search.has_leader(view) or search.find_election(view) is ElectionOutcome.YES
            for search, view in zip(searches, initial_views, strict=True)
        ]
        states = self._explore(model, expired)
        winning = set(range(len(searches)))
        keeping_count, doubts = 0, 0
        check = NoElectionCheck(further, withheld, partial(_check_budget, expired))
        stuck: list[State] = []
        for number, state in enumerate(states, 1):
            views = [impose_scenario(model, state, search.side) for search in searches]
            outcomes = [
                ElectionOutcome.YES
                if is_able and is_excused(self.excuses, model, state, search.side)
                else search.find_election(view)
                for is_able, search, view in zip(can_lead_initially, searches, views, strict=True)
            ]
            in_office = [
                is_able and outcome is not ElectionOutcome.YES and search.is_in_office(view)
                for is_able, outcome, search, view in zip(can_lead_initially, outcomes, searches, views, strict=True)
            ]
            winning &= {i for i in range(len(searches)) if outcomes[i] is ElectionOutcome.YES or in_office[i]}
            if ElectionOutcome.YES in outcomes:
                continue
            if any(in_office):
                keeping_count += 1
            elif ElectionOutcome.BOUND in outcomes or doubts == MAX_SUSPECTS:
                stuck.append(state)
            elif not check.confirm(state, scenario.sides):
                doubts += 1
                stuck.append(state)
            else:
                return _ScenarioResult(
                    Answer.DOES_NOT, (), number, "there is a reachable state from which no leader can be elected"
                )
        winners = tuple(sorted(winning))
        of_all = f"of {len(states)} reachable states"
        if stuck:
            reason = f"from {len(stuck)} {of_all} no election was found within {self.describe_bounds(sizes)}"
            running = [state for state in stuck if are_survivors_running(model, state)]
            suspects = tuple((state, scenario.sides) for state in sample_evenly(running, MAX_SUSPECTS))
            return _ScenarioResult(Answer.UNKNOWN, (), len(states), reason, suspects)
        if keeping_count:
            reason = f"from {keeping_count} {of_all} no new election was found, but the latest leader can continue"
            return _ScenarioResult(Answer.KEEPS, winners, len(states), reason)
        return _ScenarioResult(Answer.SURVIVES, winners, len(states), f"a leader can be elected from each {of_all}")

    def _is_over_step_limit(self, budget: tuple[tuple[int, ...], bool]) -> bool:
        return 0 < self.most < self._looked_at[budget]

    def never_elects(self, sizes: tuple[int, ...], scenario: Scenario, withheld: Aids = NO_AIDS) -> bool:
        """Return True if no side can ever elect from the initial state, regardless of bounds, or False if unproved."""
        model = self.build_model(sizes)
        start = take_initial_step(model).state
        if start is None:
            return True
        sides = [(side, impose_scenario(model, start, side)) for side in scenario.sides]
        return all(self._never_elects_cached(model, side, first, withheld) for side, first in sides)

    def _never_elects_cached(self, model: Model, side: frozenset[Name], first: RestrictedState, withheld: Aids) -> bool:
        """Call `never_elects` on the initial state. It is slow for large clusters, so symmetric sides share a
        result.
        """
        group = side if has_joining_processes(model) else describe_group(self.protocol, side)
        key = (model.sizes, group, withheld)
        if key not in self._never_electing:
            self._never_electing[key] = never_elects(remove_inputs(model, withheld), side, first.state)
        return self._never_electing[key]

    def _explore(self, model: Model, expired: Callable[[], bool]) -> list[State]:
        """Return all reachable states in breadth-first order. Raises BudgetExceededError."""
        if model.sizes in self._reachable:
            return self._reachable[model.sizes]
        start = take_initial_step(model).state
        assert start is not None
        visited = {start: None}
        with pause_garbage_collector():
            queue = [start]
            for state in queue:
                if expired():
                    raise BudgetExceededError
                for after in list_valid_targets(tuple(list_successors(model, state))):
                    if after not in visited:
                        visited[after] = None
                        queue.append(after)
        return self._reachable.setdefault(model.sizes, queue)

    def _further(self, sizes: tuple[int, ...]) -> Model:
        """Build the model used to search for elections, which has higher bounds and no faults."""
        if sizes not in self._further_models:
            bounds = tuple(replace(bound, limit=bound.limit + self.further) for bound in self.row.bounds)
            model = self.build_model(sizes)
            caps = derive_caps(model.caps, self.protocol, sizes, bounds)
            self._further_models[sizes] = replace(model, caps=caps, faults=(), channel=model.channel + self.further)
        return self._further_models[sizes]

    def describe_bounds(self, sizes: tuple[int, ...]) -> str:
        """Format the raised bounds that limit the search for elections."""
        model = self._further(sizes)
        named = [f"{variable} <= {limit}" for (_, variable), limit in model.caps.stated.items()]
        return ", ".join(named if model.network.is_growing_set else [*named, f"channel <= {model.channel}"])


def has_joining_processes(model: Model) -> bool:
    """Return whether some processes are not founders, so that it matters which processes of a type fail."""
    return not all(are_all_founders(model, kind) for kind in model.kinds)


# Imposing a scenario -------------------------------------------------------------------------------------------------


def impose_scenario(model: Model, state: State, side: frozenset[Name]) -> RestrictedState:
    """Impose a scenario on a state, and restrict the result to one side."""
    processes = tuple(
        tuple(
            process
            if name in side
            else crash_process(model, model.kinds[name.kind], process_at_first(model, name), disk=True, up=False)
            for name, process in zip(names, of_kind, strict=True)
        )
        for names, of_kind in zip(model.names, state.processes, strict=True)
    )
    return RestrictedState(
        State(
            processes,
            frozenset(packet for packet in state.packets if _arrives(packet, side) and not model.network.loss),
            frozenset(link for link in state.links if _arrives(link, side)),
            sides=(),
            spent=(),
            led=frozenset(),
        ),
        max((token for _, token in state.led), default=-1),
    )


def _arrives(sent: Packet | Link, side: frozenset[Name]) -> bool:
    return sent.receiver in side and sent.sender in side


# Searching -----------------------------------------------------------------------------------------------------------


class BudgetExceededError(Exception):
    """A search has exhausted its time or step budget."""


class ElectionSearch:
    """A search for elections on one side of a scenario, with results memoized across start states."""

    def __init__(
        self, model: Model, side: frozenset[Name], expired: Callable[[], bool] = lambda: False, withheld: Aids = NO_AIDS
    ) -> None:
        self.model = model
        self.side = side
        self.expired = expired
        self.withheld = withheld
        self._known: dict[RestrictedState, ElectionOutcome] = {}

    def find_election(self, start: RestrictedState) -> ElectionOutcome:
        """Search depth-first for a state in which a process of the side leads with a token above `start.floor`.

        The newest messages are delivered first. Every state on the path to an election is memoized as able to elect,
        because the winning token exceeds all earlier ones along the whole path.
        """
        if start in self._known:
            return self._known[start]
        seen = {start}
        path = [start]
        iterators = [self._following(start)]
        outcome = ElectionOutcome.NO
        while path:
            if self.expired():
                raise BudgetExceededError
            after = next(iterators[-1], None)
            if after is None:
                path.pop()
                iterators.pop()
            elif isinstance(after, ElectionOutcome) or after in self._known:
                result = after if isinstance(after, ElectionOutcome) else self._known[after]
                if result is ElectionOutcome.YES:
                    self._known |= dict.fromkeys(path, ElectionOutcome.YES)
                    return ElectionOutcome.YES
                outcome = ElectionOutcome.BOUND if result is ElectionOutcome.BOUND else outcome
            elif after not in seen:
                seen.add(after)
                path.append(after)
                iterators.append(self._following(after))
        # The visited set is closed under successors, so none of its states leads to an election within the bounds.
        self._known |= dict.fromkeys(seen, outcome)
        return outcome

    def is_in_office(self, start: RestrictedState) -> bool:
        """Return whether a process of the side leads with the greatest token so far, or can resume with it."""
        return self.has_leader(start) or self.find_election(start.allow_resumption()) is ElectionOutcome.YES

    def has_leader(self, restricted_state: RestrictedState) -> bool:
        """Return whether a process of the side leads with the greatest token so far."""
        tokens = [get_leader_token(self.model, restricted_state.state, name) for name in self.side]
        return any(token == restricted_state.floor for token in tokens if token is not None)

    def _following(self, before: RestrictedState) -> Iterator[RestrictedState | ElectionOutcome]:
        """Yield the successors of a state, with YES in place of an election and BOUND for a step that a bound
        blocks.
        """
        possible = [offer for offer in iter_candidate_steps(self.model, before.state) if self._is_allowed(offer.step)]
        for offer in sorted(possible, key=_rank_offer):
            successor = offer.taken()
            if successor.state is None or successor.state == before.state:
                continue
            if successor.beyond is not None:
                yield ElectionOutcome.BOUND
                continue
            after = self._restrict(successor.state, before.floor)
            actor = offer.step.process
            token = get_leader_token(self.model, after.state, actor) if actor is not None else None
            yield ElectionOutcome.YES if token is not None and token > before.floor else after

    def build_future(self, floor: int) -> Future:
        """Return the runs of this side, with the goal that one of its processes leads with a token above `floor`."""

        def follow(_: State, successor: Successor) -> State | None:
            after = successor.state
            return self._restrict(after, floor).state if after and self._is_allowed(successor.step) else None

        def is_goal(state: State) -> bool:
            tokens = (get_leader_token(self.model, state, name) for name in sorted(self.side))
            return any(token is not None and token > floor for token in tokens)

        return Future(follow, is_goal)

    def _is_allowed(self, step: Step) -> bool:
        """Return whether a step is a tick or a non-fault step on this side, other than a withheld input."""
        is_withheld = step.kind is StepKind.INPUT and step.name in self.withheld
        return step.kind is StepKind.TICK or (step.kind in GOING_ON and step.process in self.side and not is_withheld)

    def _restrict(self, state: State, floor: int) -> RestrictedState:
        """Drop the messages addressed outside the side, and the leadership history, which `floor` summarizes."""
        return RestrictedState(
            state._replace(
                packets=frozenset(packet for packet in state.packets if packet.receiver in self.side),
                links=frozenset(link for link in state.links if link.receiver in self.side),
                led=frozenset(),
            ),
            floor,
        )


class NoElectionCheck:
    """Shows that a side stays without a leader, whatever arguments its inputs get."""

    def __init__(self, model: Model, withheld: Aids, on_visit: Callable[[], None]) -> None:
        self._model, self._withheld = model, withheld
        self._search = EveryArgumentSearch(model, on_visit)
        self._answers: dict[tuple[RestrictedState, frozenset[Name]], bool] = {}
        self.omits_calls = bool(list_argument_bounds(model, withheld))

    def confirm(self, state: State, sides: Iterable[frozenset[Name]]) -> bool:
        """Return whether a scenario certainly fails in a state, given that a search met neither election nor bound."""
        return not self.omits_calls or all(self._has_no_leader(state, side) for side in sides)

    def _never_elects(self, view: RestrictedState, side: frozenset[Name]) -> bool:
        """Return whether a side provably elects no new leader from a state, regardless of all bounds."""
        if (view, side) not in self._answers:
            future = ElectionSearch(self._model, side, withheld=self._withheld).build_future(view.floor)
            never_leads = never_elects(remove_inputs(self._model, self._withheld), side, view.state)
            self._answers[view, side] = never_leads or self._search.is_unreachable(view.state, future)
        return self._answers[view, side]

    def _has_no_leader(self, state: State, side: frozenset[Name]) -> bool:
        """Return whether a side elects no leader and keeps none. That counts if it can lead from the initial state."""
        first, view = (impose_scenario(self._model, start, side) for start in (get_initial_state(self._model), state))
        has_leader = ElectionSearch(self._model, side).has_leader
        if not has_leader(view) and self._never_elects(view.allow_resumption(), side):
            return True
        return not has_leader(first) and self._never_elects(first, side) and self._never_elects(view, side)


def _check_budget(expired: Callable[[], bool]) -> None:
    if expired():
        raise BudgetExceededError


def _rank_offer(offer: CandidateStep) -> tuple[bool, int]:
    """Return a sort key that puts deliveries first, starting with the largest arguments, which are the newest."""
    packet = offer.step.packet
    if packet is None:
        return True, 0
    return False, -max((value for value in packet.arguments if isinstance(value, int)), default=0)
