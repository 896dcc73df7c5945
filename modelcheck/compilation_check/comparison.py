"""Spend a budget of work on comparing a model with the reference semantics, in the manner of a coverage-guided fuzzer.

Comparing all steps of a state is expensive. Many states are therefore only *screened*, which compares what is cheap and
returns their features, such as the branches that their steps take. A state with a rare feature is compared in full, and
is a preferred origin of further states.
"""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from random import Random

from oneleader.modelcheck.compilation_check.bounds import check_inferred_bounds
from oneleader.modelcheck.compilation_check.states import StateMutator
from oneleader.modelcheck.semantics.model import Model, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import FAILURE, is_hit_in_state, is_hit_in_step, list_checked_properties
from oneleader.modelcheck.semantics.random_runs import walk
from oneleader.modelcheck.semantics.reference import CandidateStep, iter_candidate_steps, take_initial_step
from oneleader.modelcheck.traces.state_diff import describe_changes
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.spec.traversal import find_reads

WALK_SHARE, WALK_LENGTH = 0.15, 30
"""The part of the budget that goes to random walks from the initial state, and the steps of one walk."""
BOUNDARY_SHARE = 0.2
"""The part that goes to making each property change its value."""
STATES_PER_FEATURE = 3
MAX_STEPS = 2_000
"""The most steps of one state that the reference semantics takes. An input can have millions of arguments."""
MAX_REPEATS = 50
"""After this many known states in a row, the model is so small that nearly all of its states have been compared."""


class DifferenceError(Exception):
    """What the reference semantics and a model give in a state, and the line of the spec if that is known."""

    def __init__(self, state: State, expected: str, actual: str, line: int = 0) -> None:
        super().__init__(expected, actual)
        self.state, self.expected, self.actual, self.line = state, expected, actual, line


@dataclass
class _Corpus:
    """The states from which others are derived, starting with the initial one.

    `credit` is the work that may still go to states without a rare feature. Screening earns it.
    """

    pool: list[State]
    known: set[State] = field(default_factory=set)
    by_feature: dict[Hashable, list[State]] = field(default_factory=dict)
    credit: int = 0


class Comparison(ABC):
    """The comparison of one model. `work` counts the effort so far, in steps of the reference semantics."""

    def __init__(self, model: Model, always_armed: frozenset[tuple[str, str]] = frozenset()) -> None:
        self.model = model
        self.rng = Random(0)
        self.work = 0
        self._always_armed = always_armed

    @abstractmethod
    def screen(self, state: State) -> Iterable[Hashable]:
        """Compare what is cheap, and return the features of a state in a fixed order. Raises DifferenceError."""

    @abstractmethod
    def compare(self, state: State) -> Sequence[Successor]:
        """Compare the steps of a state, and return those of the reference semantics. Raises DifferenceError."""

    def run(self, budget: int, first: Sequence[State] = ()) -> None:
        """Compare the `first` states, and then others until the budget is spent. Raises DifferenceError."""
        start, base = get_start(self.model), self.work
        corpus = _Corpus([start])
        mutator = StateMutator(self.model, self._always_armed, self.rng)
        for state in (*first, start):
            self.screen(state)
            self.compare(state)
        self._visit_reachable(corpus, base + budget * WALK_SHARE)
        self._visit_boundaries(corpus, mutator, self.work + budget * BOUNDARY_SHARE)
        repeats = 0
        while self.work < base + budget and repeats < MAX_REPEATS:
            groups = [corpus.pool, *corpus.by_feature.values()] if self.rng.random() < 0.6 else [corpus.pool]
            changed = mutator.mutate(self.rng.choice(self.rng.choice(groups)), self.rng.choice(corpus.pool))
            self.work += 2
            repeats = 0 if changed is not None and self._visit(corpus, changed, is_eager=True) else repeats + 1

    def _visit(self, corpus: _Corpus, state: State, *, is_eager: bool = False) -> bool:
        """Screen a state unless it is known, and return whether it was new.

        Its steps are compared if it has a new feature. With `is_eager`, a rare feature or spare credit is enough.
        """
        if state in corpus.known:
            return False
        corpus.known.add(state)
        before = self.work
        groups = [corpus.by_feature.setdefault(feature, []) for feature in self.screen(state)]
        corpus.credit += 2 * (self.work - before)
        rare = [group for group in groups if len(group) < (STATES_PER_FEATURE if is_eager else 1)]
        if rare or (is_eager and corpus.credit > 0):
            before = self.work
            targets = [after for _, after in iter_targets(self.compare(state)) if self._has_valid_tokens(after)]
            corpus.credit -= self.work - before
            corpus.pool.extend(self.rng.sample(targets, min(len(targets), 1)))
            for group in rare:
                group.append(state)
        return True

    def _has_valid_tokens(self, state: State) -> bool:
        return all(0 <= token <= self.model.caps.token for _, token in state.led)

    def _visit_reachable(self, corpus: _Corpus, end: float) -> None:
        count = -1
        while count < len(corpus.pool):
            count = len(corpus.pool)
            for state in self._walk(corpus.pool[0]):
                if self.work >= end:
                    return
                if state not in corpus.known:
                    corpus.pool.append(state)
                    if self.rng.random() < 0.5:
                        self._visit(corpus, state)

    def _visit_boundaries(self, corpus: _Corpus, mutator: StateMutator, end: float) -> None:
        """Visit pairs of states that differ in the value of a property and in little else."""
        model, protocol = self.model, self.model.protocol
        items = [item for item in list_checked_properties(model) if not item.in_step]
        for index, item in enumerate(items):
            own_end = self.work + (end - self.work) / (len(items) - index)
            places = sorted(find_reads(protocol, (item.declared or protocol.leader,)) & model.variable_index.keys())
            state = self.rng.choice(corpus.pool)
            was_hit = is_hit_in_state(model, item, state)
            while self.work < own_end:
                self.work += 2
                changed = mutator.change_one(state, places) or state
                if is_hit_in_state(model, item, changed) != was_hit:
                    was_hit = not was_hit
                    corpus.pool.extend([each for each in (state, changed) if self._visit(corpus, each)])
                state = changed

    def _walk(self, start: State) -> Iterator[State]:
        """Return the states of a random run that prefers deliveries and ticks, without which nobody is elected."""
        weights = {kind: self.rng.choice((1, 2, 4)) for kind in StepKind}
        weights |= {StepKind.DELIVER: self.rng.choice((8, 32)), StepKind.TICK: self.rng.choice((4, 64))}

        def propose(state: State) -> Iterator[Successor]:
            offers: dict[StepKind, list[CandidateStep]] = defaultdict(list)
            for offer in islice(iter_candidate_steps(self.model, state), MAX_STEPS):
                offers[offer.step.kind].append(offer)
            self.work += 1 + sum(map(len, offers.values())) // 5
            kinds = sorted(offers, key=lambda kind: self.rng.expovariate(weights[kind]))
            for offer in (offer for kind in kinds for offer in self.rng.sample(offers[kind], len(offers[kind]))):
                self.work += 1
                step = offer.taken()
                check_inferred_bounds(self.model, state, step)
                yield step

        return islice(walk(start, propose), WALK_LENGTH)

    def take_steps(self, model: Model, state: State) -> list[Successor]:
        """Return up to `MAX_STEPS` steps of the reference semantics, including those that change nothing."""
        steps = [offer.taken() for offer in islice(iter_candidate_steps(model, state), MAX_STEPS)]
        self.work += 1 + len(steps)
        return steps

    def find_state_hits(self, model: Model, state: State) -> set[str]:
        """Return the properties that a state violates or witnesses."""
        items = [item for item in list_checked_properties(model) if not item.in_step]
        self.work += 1 + len(items) * sum(model.sizes) // 4
        return {item.name for item in items if is_hit_in_state(model, item, state)}

    def find_step_hits(self, model: Model, state: State, steps: Sequence[Successor]) -> set[str]:
        """Return the properties that some steps violate."""
        items = [item for item in list_checked_properties(model) if item.in_step and item.declared is not None]
        targets = {after for _, after in iter_targets(steps)} - {state} if items else set()
        self.work += len(items) * len(targets) // 2
        hits = {item.name for item in items if any(is_hit_in_step(model, item, state, after) for after in targets)}
        return hits | {FAILURE for step in steps if step.failure is not None}

    def require_same_hits(self, state: State, expected: set[str], actual: set[str], where: str) -> None:
        """Raise DifferenceError unless both sides hit the same properties."""
        for item in list_checked_properties(self.model) if expected != actual else ():
            if (item.name in expected) != (item.name in actual):
                sides = ("false" if (item.name in hits) == item.is_violation else "true" for hits in (expected, actual))
                by_spec, by_model = (f"{item.name} is {value} {where}" for value in sides)
                raise DifferenceError(state, by_spec, by_model, item.declared.span.line if item.declared else 0)

    def report_lost_step(self, state: State, step: Successor) -> DifferenceError:
        """Return the error for a step of the reference semantics that the model lacks."""
        lines = [handler.span.line for handler in self.model.protocol.handlers if handler.point in step.taken]
        text = f"the step `{describe_step(self.model, step.step)}` ({self.describe_change(state, step.state or state)})"
        return DifferenceError(state, text, "no step with that result", min(lines, default=0))

    def describe_change(self, before: State, after: State) -> str:
        return ", ".join(describe_changes(self.model, before, after, named=True)) or "no variable changes"


def get_start(model: Model) -> State:
    """Return the initial state of a model that has been searched."""
    state = take_initial_step(model).state
    assert state is not None
    return state


def iter_targets(steps: Iterable[Successor]) -> Iterator[tuple[Successor, State]]:
    """Yield the steps that succeed within the bounds, with their results."""
    return ((step, step.state) for step in steps if step.state is not None and step.beyond is None)
