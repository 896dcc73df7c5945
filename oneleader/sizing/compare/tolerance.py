"""Determine which crashes and partitions a cluster tolerates, and derive its availability."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import product
from math import isclose
from typing import Literal

from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.fault_tolerance.listing import check_all_listed, check_crash_count
from oneleader.modelcheck.fault_tolerance.scenarios import (
    SURVIVED,
    Answer,
    Scenario,
    ScenarioResult,
    Survives,
    describe_group,
    iter_crash_scenarios,
    iter_partition_scenarios,
)
from oneleader.modelcheck.liveness.models.needs import Need, describe_needs, merge_needs
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol


@immutable
class Tolerance:
    """The result of each fault scenario: `crashes` have no partition, and `partitions` have no crashes.

    `further` has more crashes within single process types, if `crashes` only decide `largest`.
    """

    crashes: tuple[ScenarioResult, ...]
    partitions: tuple[ScenarioResult, ...]
    further: tuple[ScenarioResult, ...] = ()

    @property
    def largest(self) -> int | None:
        """The largest number of crashes that is tolerated, whichever processes crash.

        This is None if, even without crashes, electing a leader is impossible or not known to be possible.
        """
        return _count_tolerated_crashes(self.crashes)

    @property
    def is_exact(self) -> bool:
        """Whether `largest` is tight: some scenario with one more crash is known to fail, or none exists."""
        return _is_exact(self.crashes)

    @property
    def is_proved(self) -> bool:
        """Whether the tolerated crashes are tolerated with no bound on terms."""
        largest = self.largest
        return largest is not None and all(r.is_proved for r in self.crashes if len(r.scenario.down) <= largest)

    @property
    def tested_states(self) -> int:
        """The number of random states on which some scenario was only tested, or 0 if there is no such scenario."""
        return min((result.states for result in (*self.crashes, *self.partitions) if result.is_tested), default=0)

    @property
    def evidence(self) -> Literal["proved", "checked", "tested", "none"]:
        """The weakest evidence for any scenario that counts as tolerated."""
        if self.tested_states:
            return "tested"
        if self.largest is None and not self.is_exact:
            return "none"
        return "proved" if self.is_proved else "checked"

    def without_tests(self) -> Tolerance:
        """Return what is known about every reachable state."""
        return Tolerance(tuple(map(discount_test, self.crashes)), tuple(map(discount_test, self.partitions)))

    def withdraw(self, reason: str) -> Tolerance:
        """Return the results with every tolerated failure as unknown."""

        def doubt(result: ScenarioResult) -> ScenarioResult:
            is_failure = result.scenario.down or len(result.scenario.sides) > 1
            if result.answer not in SURVIVED or not is_failure or len(result.winners) > 1:
                return result
            return ScenarioResult(result.scenario, Answer.UNKNOWN, (), result.states, result.seconds, reason)

        return Tolerance(*(tuple(map(doubt, own)) for own in (self.crashes, self.partitions, self.further)))

    def without_inputs(self) -> Tolerance:
        """Return what is tolerated if the application calls no input after the failure."""
        return Tolerance(*(tuple(map(_discount_inputs, own)) for own in (self.crashes, self.partitions, self.further)))

    @property
    def keeps(self) -> bool:
        """Whether some scenario with at most `largest` crashes has states in which only the current leader can lead."""
        largest = self.largest
        return largest is not None and any(
            result.answer is Answer.KEEPS for result in self.crashes if len(result.scenario.down) <= largest
        )

    @property
    def needs(self) -> tuple[Need, ...]:
        """The inputs on which any tolerated scenario relies."""
        return merge_needs(need for result in (*self.crashes, *self.partitions) for need in result.needs)

    @property
    def survived_partitions(self) -> tuple[ScenarioResult, ...]:
        return tuple(result for result in self.partitions if result.answer in SURVIVED)

    @property
    def unknown(self) -> tuple[ScenarioResult, ...]:
        return tuple(result for result in (*self.crashes, *self.partitions) if result.answer is Answer.UNKNOWN)

    @property
    def split_brain(self) -> tuple[ScenarioResult, ...]:
        """The partitions in which several sides can have a leader at the same time."""
        return tuple(result for result in self.partitions if len(result.winners) > 1)

    def largest_of(self, kind: str) -> tuple[int | None, bool]:
        """Return `largest` and `is_exact` for the scenarios in which only processes of type `kind` crash."""
        own = self.restrict(kind)
        return own.largest, own.is_exact

    def needs_every(self, kind: str) -> bool:
        """Return whether the crash of any one process of type `kind` is known not to be tolerated."""
        answers = {result.answer for result in self.restrict(kind).crashes if len(result.scenario.down) == 1}
        return answers == {Answer.DOES_NOT}

    def restrict(self, kind: str) -> Tolerance:
        """Return the scenarios in which only processes of type `kind` crash."""
        crashes = (*self.crashes, *self.further)
        return Tolerance(tuple(own for own in crashes if all(name.kind == kind for name in own.scenario.down)), ())


def discount_test(result: ScenarioResult) -> ScenarioResult:
    """Return a result that is only tested as unknown, for the outputs that promise an answer for every state."""
    return replace(result, answer=Answer.UNKNOWN, winners=(), needs=(), is_tested=False) if result.is_tested else result


def _discount_inputs(result: ScenarioResult) -> ScenarioResult:
    if not (needs := [need for need in result.needs if need.inputs]):
        return result
    answer = Answer.DOES_NOT if any(need.is_certain for need in needs) else Answer.UNKNOWN
    reason = f"a leader can be elected {describe_needs(needs)}"
    return ScenarioResult(result.scenario, answer, (), result.states, result.seconds, reason)


def evaluate_tolerance(
    protocol: Protocol,
    sizes: tuple[int, ...],
    survives: Survives,
    notify: Callable[[Scenario], None] | None = None,
    *,
    is_brief: bool = False,
) -> Tolerance:
    """Evaluate every fault scenario, up to symmetry, with `survives`. `notify` is called before each one.

    A result that `is_brief` omits the partitions that say no more than the crashes, because exactly one of their sides
    keeps electing a leader without the others.
    """

    def evaluate(scenario: Scenario) -> ScenarioResult:
        if notify is not None:
            notify(scenario)
        return survives(protocol, sizes, scenario)

    splits = [scenario for scenario in iter_partition_scenarios(protocol, sizes) if len(scenario.sides) > 1]
    crashes = tuple(map(evaluate, iter_crash_scenarios(protocol, sizes)))
    by_group = {describe_group(protocol, result.scenario.down): result for result in crashes}
    partitions, implied = [], []
    for split in splits:
        everyone = frozenset[Name]().union(*split.sides)
        alone = (by_group[describe_group(protocol, everyone - side)] for side in split.sides if is_brief)
        hopeful = [result for result in alone if result.answer is not Answer.DOES_NOT]
        if len(hopeful) == 1 and hopeful[0].answer in SURVIVED:
            implied.append(replace(hopeful[0], scenario=split))
        else:
            partitions.append(evaluate(split))
    tolerance = Tolerance(crashes, tuple(partitions))
    check_all_listed(protocol, sizes, (*crashes, *partitions, *implied))
    check_crash_count(protocol, sizes, tolerance.crashes, tolerance.largest)
    return tolerance


def count_crashes(protocol: Protocol, sizes: tuple[int, ...], survives: Survives) -> Tolerance:
    """Evaluate only the crash scenarios that decide `largest` and `largest_of`. Raises KeyboardInterrupt."""
    scenarios = sorted(iter_crash_scenarios(protocol, sizes), key=lambda scenario: len(scenario.down))
    known: dict[Scenario, ScenarioResult] = {}

    def evaluate_until_failure(candidates: Iterable[Scenario]) -> tuple[ScenarioResult, ...]:
        results: list[ScenarioResult] = []
        for scenario in candidates:
            if any(len(own.scenario.down) < len(scenario.down) and own.answer not in SURVIVED for own in results):
                break
            if scenario not in known:
                known[scenario] = survives(protocol, sizes, scenario)
                raise_if_interrupted(known[scenario])
            results.append(known[scenario])
        return tuple(results)

    crashes = evaluate_until_failure(scenarios)
    for kind in protocol.kinds:
        evaluate_until_failure(own for own in scenarios if all(name.kind == kind.name for name in own.down))
    tolerance = Tolerance(crashes, (), tuple(known.values())[len(crashes) :])
    check_crash_count(protocol, sizes, crashes, tolerance.largest)
    return tolerance


def _count_tolerated_crashes(results: tuple[ScenarioResult, ...]) -> int | None:
    largest = None
    for down in sorted({len(result.scenario.down) for result in results}):
        if any(result.answer not in SURVIVED for result in results if len(result.scenario.down) == down):
            return largest
        largest = down
    return largest


def _is_exact(results: tuple[ScenarioResult, ...]) -> bool:
    largest = _count_tolerated_crashes(results)
    following = 0 if largest is None else largest + 1
    answers = [result.answer for result in results if len(result.scenario.down) == following]
    return not answers or Answer.DOES_NOT in answers


# Availability --------------------------------------------------------------------------------------------------------


@immutable
class Availability:
    """Bounds on the fraction of the time in which a leader can be elected. Unknown scenarios make up the gap.

    `tested` is the part of `least` that relies on tests of random states.
    """

    least: float
    most: float
    tested: float = 0.0

    @property
    def is_unknown(self) -> bool:
        return self.least == 0 and isclose(self.most, 1)

    def without_tests(self) -> Availability:
        return Availability(self.least - self.tested, self.most)


UNKNOWN_AVAILABILITY = Availability(0.0, 1.0)


def sum_availability(outcomes: Iterable[tuple[float, ScenarioResult]]) -> Availability:
    """Add up the probabilities of disjoint crash scenarios.

    If a cluster can get stuck while all processes are up, its downtime depends on how often that happens. Uptimes do
    not tell that.
    """
    least = unknown = tested = 0.0
    for probability, result in outcomes:
        if result.answer is Answer.DOES_NOT and not result.scenario.down:
            return UNKNOWN_AVAILABILITY
        least += probability if result.answer in SURVIVED else 0.0
        unknown += probability if result.answer is Answer.UNKNOWN else 0.0
        tested += probability if result.is_tested else 0.0
    return Availability(least, min(least + unknown, 1.0), tested)


def compute_availability(protocol: Protocol, sizes: tuple[int, ...], tolerance: Tolerance, each: float) -> Availability:
    """Sum the probabilities of all tolerated sets of crashed processes.

    Each process is assumed to be up independently with probability `each`.
    """
    results = {describe_group(protocol, result.scenario.down): result for result in tolerance.crashes}
    names = [Name(kind.name, n) for kind, size in zip(protocol.kinds, sizes, strict=True) for n in range(size)]
    outcomes = []
    for are_down in product((False, True), repeat=len(names)):
        down = frozenset(name for name, is_down in zip(names, are_down, strict=True) if is_down)
        probability = (1 - each) ** len(down) * each ** (len(names) - len(down))
        outcomes.append((probability, results[describe_group(protocol, down)]))
    return sum_availability(outcomes)
