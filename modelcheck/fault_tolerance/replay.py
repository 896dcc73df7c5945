"""Check each scenario that an engine calls tolerated, by replaying elections in the reference semantics.

An election must be found when the failure strikes in the initial state. As far as a budget of steps allows, the failure
then also strikes in states of random runs.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import count

from oneleader.modelcheck.analysis.every_argument import list_argument_bounds
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.fault_tolerance.elections import Outcome, Survivors, iter_reachable_states
from oneleader.modelcheck.fault_tolerance.excuses import Excuse, is_excused
from oneleader.modelcheck.fault_tolerance.isolation import never_elects
from oneleader.modelcheck.fault_tolerance.listing import are_interchangeable, report_bug
from oneleader.modelcheck.fault_tolerance.scenarios import Answer, Scenario, ScenarioResult, Survives, describe_scenario
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, raise_caps, remove_inputs
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.spec.protocol import OnInput, Protocol, Row

Side = frozenset[Name]

QUICK_STEPS, SAMPLE_STEPS, INITIAL_STEPS = 300, 6_000, 60_000
"""The budgets for one side in one state: at first, and then for a random state or the initial one."""
SCENARIO_STEPS, SIZE_STEPS = 1_200, 10_000
"""The numbers of steps after which a scenario, or a whole size, gets no further random states."""
WALKS = 96
"""The number of random runs, which is divided by the number of processes."""
PROVED_STATES = 3
"""The number of states for an answer that has a proof, whose schedules the encoding check has already compared."""
BEST_FIRST = (Outcome.ELECTED, Outcome.OUT_OF_STEPS, Outcome.NOT_WITHIN_BOUNDS)
HEADROOM = 2
"""The amount by which the searches raise the bounds after a failure."""


class ReplayedTolerance:
    """A `Survives` engine that passes on a positive answer of `engine` only after it has replayed elections.

    It raises SourceMismatchError if the reference semantics refutes the answer, and returns `UNKNOWN` if it merely
    finds no election.
    """

    def __init__(
        self, engine: Survives, row: Row, given: Beginning, run: RunContext, excuses: Sequence[Excuse] = ()
    ) -> None:
        self._excuses = excuses
        self._engine, self._row, self._given, self._run = engine, row, given, run
        self._replays: dict[tuple[int, ...], _Replay] = {}

    def __call__(self, protocol: Protocol, sizes: tuple[int, ...], scenario: Scenario) -> ScenarioResult:
        result = self._engine(protocol, sizes, scenario)
        if result.answer not in (Answer.SURVIVES, Answer.KEEPS):
            return result
        if sizes not in self._replays:
            model = build_model(protocol, self._row, sizes, Options())
            given = tuple((key, values[: model.size(key[0])]) for key, values in self._given)
            model = replace(model, given=given or model.given)
            self._replays = {
                sizes: _Replay(model, self._run, self._excuses, has_joiners=self._row.founders is not None)
            }
        for outcome, is_initial in self._replays[sizes].iter_failures(scenario, result):
            where = "the initial state" if is_initial else "a reachable state"
            if outcome is Outcome.IMPOSSIBLE and (is_initial or not result.is_tested):
                claim = f"the scenario `{describe_scenario(protocol, scenario)}` counts as tolerated"
                raise report_bug(protocol, f"{claim}, but the reference semantics has no such election from {where}")
            is_complete = outcome is not Outcome.OUT_OF_STEPS
            # An election that a proof promises may exceed the bounds, and may take more steps than the budget.
            if (is_initial and is_complete) if result.is_proved else (is_initial or is_complete):
                reason = f"the reference semantics did not confirm an election from {where}"
                return ScenarioResult(scenario, Answer.UNKNOWN, (), result.states, result.seconds, reason)
        return result


class _Replay:
    """The replays of one size, whose scenarios share the random states and the results for each side."""

    def __init__(self, model: Model, run: RunContext, excuses: Sequence[Excuse], *, has_joiners: bool) -> None:
        self._model = replace(model, caps=raise_caps(model, HEADROOM), channel=model.channel + HEADROOM)
        self._fault_free = replace(self._model, faults=())
        self._run, self._excuses, self._has_joiners = run, excuses, has_joiners
        events = (handler.event for handler in model.protocol.handlers)
        self._inputs = frozenset(event.name for event in events if isinstance(event, OnInput))
        self._states = [get_initial_state(model)]
        self._walks = iter_reachable_states(model, self._states[0], WALKS // sum(model.sizes))
        self._sampled_steps = 0
        self._electing = defaultdict[tuple[int, frozenset[str]], list[Side]](list)
        self._elects_quickly = cache(self._elects_quickly_uncached)
        self._search = cache(self._search_uncached)

    def iter_failures(self, scenario: Scenario, result: ScenarioResult) -> Iterator[tuple[Outcome, bool]]:
        """Yield the outcome of each replay that finds no election, and whether it starts in the initial state."""
        withheld = self._inputs.difference(*(need.aids for need in result.needs))
        limit = min(self._sampled_steps + SCENARIO_STEPS, SIZE_STEPS)
        for number in range(PROVED_STATES) if result.is_proved else count():
            if number and (self._sampled_steps >= limit or not self._has_state(number)):
                return
            for sides in self._list_renamings(scenario.sides):
                winners = [sides[index] for index in result.winners]
                likeliest = sorted(sides, key=lambda side: (side not in winners, -len(side)))
                outcomes = [self._judge(number, likeliest, withheld, may_keep=result.answer is Answer.KEEPS)]
                # A side counts as a winner even if it needs further inputs, or only keeps its leader.
                if len(sides) > 1:
                    for side in winners:
                        if self._fail(number, side, withheld).has_leader and number:
                            continue
                        if not self._elects_quickly(number, side, withheld):
                            outcomes.append(self._judge(number, [side], frozenset(), may_keep=True))
                yield from ((outcome, number == 0) for outcome in outcomes if outcome is not Outcome.ELECTED)

    def _has_state(self, number: int) -> bool:
        while len(self._states) <= number and (state := next(self._walks, None)) is not None:
            self._states += [state] if state not in self._states else []
        return number < len(self._states)

    def _list_renamings(self, sides: Sequence[Side]) -> Iterator[list[Side]]:
        """Rotate the processes if only some are founders, because the scenario stands for any choice of them."""
        model = self._model

        def rotate(name: Name, offset: int) -> Name:
            is_movable = are_interchangeable(model.kinds[name.kind])
            return name._replace(number=(name.number + offset) % model.size(name.kind)) if is_movable else name

        for offset in range(max(model.sizes) if self._has_joiners else 1):
            yield [frozenset(rotate(name, offset) for name in side) for side in sides]

    def _judge(self, number: int, sides: Sequence[Side], withheld: frozenset[str], *, may_keep: bool) -> Outcome:
        """Return the best outcome of any side. A leader counts only on a side that can lead from the start."""
        self._run.check()
        excused = [side for side in sides if is_excused(self._excuses, self._model, self._states[number], side)]
        if number and excused and self._judge(0, excused, withheld, may_keep=True) is Outcome.ELECTED:
            return Outcome.ELECTED
        cases = [(number, side) for side in sides]
        if may_keep:
            leading = [side for side in sides if self._fail(number, side, withheld).has_leader]
            if any(self._fail(0, side, withheld).has_leader for side in leading):
                return Outcome.ELECTED
            cases[:0] = [(0, side) for side in leading]
        if any(self._elects_quickly(*case, withheld) for case in cases) or any(
            self._search(*case, withheld) is Outcome.ELECTED for case in cases
        ):
            return Outcome.ELECTED
        outcomes = {self._search(*case, withheld) for case in cases}
        if may_keep and number:
            for side in sides:
                if self._judge(0, [side], withheld, may_keep=True) is Outcome.ELECTED:
                    outcomes.add(self._search(number, side, withheld, may_resume=True))
        return next((outcome for outcome in BEST_FIRST if outcome in outcomes), Outcome.IMPOSSIBLE)

    def _fail(self, number: int, side: Side, withheld: frozenset[str]) -> Survivors:
        return Survivors(self._fault_free, self._states[number], side, withheld)

    def _elects_quickly_uncached(self, number: int, side: Side, withheld: frozenset[str]) -> bool:
        model, electing = self._model, self._electing[number, withheld]
        # Without time, the others can stay idle while a part of the side elects, which takes fewer steps.
        if not model.protocol.timed:
            majority = frozenset(sorted(side)[: model.sizes[0] // 2 + 1]) if len(model.sizes) == 1 else side
            if any(part <= side for part in electing):
                return True
            if (
                majority < side
                and self._elects_quickly(0, majority, withheld)
                and self._elects_quickly(number, majority, withheld)
            ):
                return True
        survivors = self._fail(number, side, withheld)
        if is_elected := survivors.try_runs(QUICK_STEPS * len(side)):
            electing.append(side)
        self._sampled_steps += survivors.steps if number and is_elected else 0
        return is_elected

    def _search_uncached(
        self, number: int, side: Side, withheld: frozenset[str], *, may_resume: bool = False
    ) -> Outcome:
        survivors = Survivors(self._fault_free, self._states[number], side, withheld, may_resume=may_resume)
        budget = SAMPLE_STEPS if number else INITIAL_STEPS
        model = remove_inputs(self._model, withheld)
        if never_elects(model, side, survivors.start):
            return Outcome.IMPOSSIBLE
        outcome = Outcome.ELECTED if survivors.try_runs(budget // 2) else survivors.search(budget)
        self._sampled_steps += survivors.steps if number else 0
        if outcome is Outcome.IMPOSSIBLE and list_argument_bounds(model, withheld):
            outcome = Outcome.NOT_WITHIN_BOUNDS
        largest = max(model.caps.variables.values(), default=-1)
        is_open = outcome in (Outcome.OUT_OF_STEPS, Outcome.NOT_WITHIN_BOUNDS)
        return Outcome.IMPOSSIBLE if is_open and never_elects(model, side, survivors.start, largest) else outcome
