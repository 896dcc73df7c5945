"""Check fault tolerance with the compiled model, for all reachable states at once and up to symmetry.

This engine is tested against `modelcheck.fault_tolerance.reference`. Each stored state represents its whole symmetry
class, so a scenario is checked under every renaming of its processes.
"""

import time
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import partial
from operator import le
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.fault_tolerance.excuses import Excuse, is_excused
from oneleader.modelcheck.fault_tolerance.reference import NoElectionCheck, ReferenceEngine
from oneleader.modelcheck.fault_tolerance.resumption import compute_flags
from oneleader.modelcheck.fault_tolerance.scenarios import (
    MAX_SUSPECTS,
    Answer,
    Scenario,
    ScenarioResult,
    Suspect,
    check_with_needs,
    iter_crash_scenarios,
    permute_sides,
)
from oneleader.modelcheck.liveness.counterexamples.dead_ends import sample_evenly
from oneleader.modelcheck.liveness.graphs.packed_graph import SearchStoppedError
from oneleader.modelcheck.liveness.models.needs import NO_AIDS, Aids
from oneleader.modelcheck.liveness.searches.elections import CUT, ELECTS, IN_OFFICE, Elections, explore_elections
from oneleader.modelcheck.liveness.searches.pipeline import make_time_check
from oneleader.modelcheck.native.compilation.build import CompilationError
from oneleader.modelcheck.native.errors import NativeError
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Name, State
from oneleader.spec.environment import (
    may_be_down,
)
from oneleader.spec.protocol import Protocol, Row

type Side = frozenset[Name]
Bits = NDArray[np.uint8]
NATIVE_SPEEDUP = 100
"""The compiled model explores about this many states in the time that the reference semantics takes for one step."""


class StateLimitError(Exception):
    """The limit on explored states was reached."""


class _ScenarioResult(NamedTuple):
    """Whether a leader can be elected in a failure scenario, and on which sides."""

    answer: Answer
    winning_sides: tuple[int, ...]
    reason: str
    suspects: tuple[Suspect, ...] = ()


@dataclass
class NativeEngine:
    """The compiled fault tolerance engine for one protocol and the bounds of one row.

    It falls back to the reference engine if the model cannot be compiled, or if the spec has crash faults, because
    it could not then distinguish a permanently crashed process from one that may recover. Use it as a context
    manager, which frees the cached state spaces on exit.

    `states` and `seconds` are budgets shared by all scenarios of one size, and 0 means no limit. No new search
    starts once a budget is spent. Unlike the time budget, the state budget does not depend on the machine or its
    load. `graph_states` limits each single search. Once a size has exceeded that, no larger one is searched.
    """

    protocol: Protocol
    row: Row
    further: int = 2
    states: int = 0
    seconds: float = 0.0
    memory_bytes: int = 0
    given: Beginning = ()
    graph_states: int = 0
    run: RunContext = DEFAULT_RUN
    excuses: tuple[Excuse, ...] = ()
    plain: ReferenceEngine = field(init=False)
    _has_failed_to_compile: bool = False
    _stack: ExitStack = field(default_factory=ExitStack)
    _known: dict[tuple[int, ...], Elections | None] = field(default_factory=dict)
    _stopped: dict[tuple[tuple[int, ...], bool], Status | None] = field(default_factory=dict)
    _spent: dict[tuple[int, ...], float] = field(default_factory=dict)
    _sides: dict[tuple[tuple[int, ...], Side, Aids], Bits] = field(default_factory=dict)
    _examples: dict[tuple[int, ...], tuple[dict[int, int], dict[object, int], list[State]]] = field(
        default_factory=dict
    )

    def __post_init__(self) -> None:
        self.plain = ReferenceEngine(
            self.protocol,
            self.row,
            self.further,
            self.states // NATIVE_SPEEDUP,
            self.seconds,
            given=self.given,
            excuses=self.excuses,
        )

    def __enter__(self) -> NativeEngine:
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def __call__(self, protocol: Protocol, sizes: tuple[int, ...], scenario: Scenario) -> ScenarioResult:
        """Check one scenario; see `modelcheck.fault_tolerance.scenarios.Survives`."""
        crashes = may_be_down(protocol.faults)
        if (crashes and not self.is_too_large(sizes)) or protocol.leader is None or not scenario.sides:
            return self.plain(protocol, sizes, scenario)
        return check_with_needs(protocol, partial(self._check, sizes, scenario))

    def _check(self, sizes: tuple[int, ...], scenario: Scenario, withheld: Aids) -> ScenarioResult:
        began = time.monotonic()
        if self.plain.never_elects(sizes, scenario, withheld):
            return self.plain.check(sizes, scenario, withheld)
        result: _ScenarioResult | None = None
        states = 0
        # A search without inputs that reaches a limit must not cost the other scenarios their answers.
        key = sizes, bool(withheld)
        if self.is_too_large(sizes):
            self._stopped.setdefault(key, Status.DEPTH)
        if key not in self._stopped:
            try:
                space = self._explore(sizes)
                if space is None:
                    return self.plain.check(sizes, scenario, withheld)
                result = self._check_scenario(space, sizes, scenario, withheld)
                states = space.states
            except SearchStoppedError as stop:
                self._stopped[key] = stop.status
            except StateLimitError:
                self._stopped[key] = None
        if self._stopped.get(key) is Status.CANCELLED:
            self._stopped[sizes, False] = Status.CANCELLED
        answer, winners, reason, suspects = result or (Answer.UNKNOWN, (), self._describe_stop(self._stopped[key]), ())
        elapsed = time.monotonic() - began
        self._spent[sizes] = self._spent.get(sizes, 0.0) + elapsed
        is_interrupted = self._stopped.get(key) is Status.CANCELLED
        return ScenarioResult(
            scenario, answer, winners, states, elapsed, reason, is_interrupted=is_interrupted, suspects=suspects
        )

    def try_first_scenario(self, sizes: tuple[int, ...]) -> Status | None:
        """Build the graphs of the scenario without failures, and return why their search has ended."""
        if not may_be_down(self.protocol.faults) and self.protocol.leader is not None:
            self._check(sizes, next(iter_crash_scenarios(self.protocol, sizes)), NO_AIDS)
        return self._stopped.get((sizes, False), Status.EXHAUSTED)

    def rule_out(self, sizes: tuple[int, ...]) -> None:
        """Record that another search has found more than `graph_states` states for this size."""
        self._stopped.setdefault((sizes, False), Status.DEPTH)

    def identify(self, sizes: tuple[int, ...]) -> str:
        """Return a digest of everything that determines the result of the first scenario of a size."""
        limits = self.further, self.states, self.graph_states, self.seconds, self.memory_bytes, *self.excuses
        given = self.plain.build_model(sizes).given
        return digest((self.protocol, self.row, sizes, given, limits, self.is_too_large(sizes)), ignores_layout=True)

    @property
    def is_repeatable(self) -> bool:
        """Whether the results so far are unaffected by a lack of memory or a failure of the compiler."""
        return not self._has_failed_to_compile and Status.MEMORY not in self._stopped.values()

    def is_too_large(self, sizes: tuple[int, ...]) -> bool:
        """Return whether this size or a smaller one is known to have more than `graph_states` states."""
        return any(
            status is Status.DEPTH and not withholds and all(map(le, other, sizes))
            for (other, withholds), status in self._stopped.items()
        )

    def _describe_stop(self, status: Status | None) -> str:
        """Describe why a search stopped. None stands for the limit on states."""
        if status in (None, Status.DEPTH):
            return f"the limit of {self.states if status is None else self.graph_states:,} states was reached"
        memory = (
            f"the memory limit of {self.memory_bytes / 2**20:,.0f} MiB was reached"
            if self.memory_bytes
            else "the memory limit was reached"
        )
        reasons = {Status.TIME: f"the time limit of {self.seconds:g} s was reached", Status.MEMORY: memory}
        return reasons.get(status, "interrupted")

    def _explore(self, sizes: tuple[int, ...]) -> Elections | None:
        """Return the explored state space for `sizes`, or None if the model cannot be compiled.

        Raises SearchStoppedError.
        """
        if sizes not in self._known:
            model = self.plain.build_model(sizes)
            limits = Limits(
                memory_bytes=self.memory_bytes, seconds=self.seconds, max_graph_states=self.graph_states, run=self.run
            )
            try:
                self._known[sizes] = self._stack.enter_context(explore_elections(model, self.further, limits))
            except NativeError as error:
                self._known[sizes] = None
                self._has_failed_to_compile |= isinstance(error, CompilationError)
            except MemoryError:
                raise SearchStoppedError(Status.MEMORY) from None
        return self._known[sizes]

    def _compute_side_flags(self, space: Elections, sizes: tuple[int, ...], side: Side, withheld: Aids) -> Bits:
        """Return the ELECTS, IN_OFFICE and CUT flags of a side for each state.

        Raises SearchStoppedError or StateLimitError.
        """
        if withheld:
            flags = self._compute_side_flags(space, sizes, side, NO_AIDS)
            if not (flags & ELECTS).any() and not flags[0] & IN_OFFICE:
                return flags  # This side never has a leader that counts, even with inputs.
        key = sizes, side, withheld
        if key not in self._sides:
            spent = self._spent.get(sizes, 0.0)
            if self.seconds and spent > self.seconds:
                raise SearchStoppedError(Status.TIME)
            if self.states and not withheld and space.explored_states > self.states:
                raise StateLimitError
            space.limits = replace(space.limits, seconds=self.seconds - spent if self.seconds else 0.0)
            try:
                self._sides[key] = self._excuse(space, side, compute_flags(space, side, withheld))
            except MemoryError:
                raise SearchStoppedError(Status.MEMORY) from None
        return self._sides[key]

    def _excuse(self, space: Elections, side: Side, flags: Bits) -> Bits:
        """Return the flags with ELECTS for each excused state. States with the same values share one evaluation."""
        if not self.excuses or not flags[0] & (ELECTS | IN_OFFICE):
            return flags
        model, check_time = space.model, make_time_check(space.limits)
        places = [(model.kind_index[own[0]], model.variable_index[own]) for e in self.excuses for own in e.variables]
        groups, by_values, examples = self._examples.setdefault(model.sizes, ({}, {}, []))
        numbers = np.flatnonzero((flags & ELECTS) == 0)
        for number in numbers.tolist():
            if number not in groups:
                check_time()
                state = space.compiled.explorer.decode(space.reached.words(number))
                values = tuple(process.values[index] for kind, index in places for process in state.processes[kind])
                groups[number] = by_values.setdefault(values, len(examples))
                examples += [state] if groups[number] == len(examples) else []
        excused = np.array([is_excused(self.excuses, model, state, side) for state in examples], np.bool_)
        flags[numbers[excused[[groups[number] for number in numbers.tolist()]]]] |= ELECTS
        return flags

    def _check_scenario(
        self, space: Elections, sizes: tuple[int, ...], scenario: Scenario, withheld: Aids
    ) -> _ScenarioResult:
        """Return the answer, the winning sides and the reason. Raises SearchStoppedError or StateLimitError."""
        winning = set(range(len(scenario.sides)))
        states, check = space.states, NoElectionCheck(space.model, withheld, make_time_check(space.limits))
        kept_at, stuck_at = np.zeros(states, np.bool_), np.zeros(states, np.bool_)
        open_cases: list[tuple[int, tuple[Side, ...]]] = []
        for sides in permute_sides(space.model.protocol, space.model.names, scenario.sides):
            bits = [self._compute_side_flags(space, sizes, side, withheld) for side in sides]
            electing = [(flags & ELECTS) > 0 for flags in bits]
            # A current leader counts only on a side that leads or can elect in the initial state, which is state 0.
            office = [((flags & IN_OFFICE) > 0) & bool(flags[0] & (ELECTS | IN_OFFICE)) for flags in bits]
            winning &= {i for i in winning if bool((electing[i] | office[i]).all())}
            can_elect = np.logical_or.reduce(electing)
            in_office = ~can_elect & np.logical_or.reduce(office)
            is_bounded = np.logical_or.reduce([(flags & CUT) > 0 for flags in bits])
            cut = ~can_elect & ~in_office
            dead_ends = sample_evenly(np.flatnonzero(cut & ~is_bounded).tolist())
            if any(_confirm_dead_end(space, check, number, sides) for number in dead_ends):
                return _ScenarioResult(
                    Answer.DOES_NOT, (), "there is a reachable state from which no leader can be elected"
                )
            kept_at |= in_office
            stuck_at |= cut
            open_cases += [(number, sides) for number in sample_evenly(np.flatnonzero(cut).tolist(), MAX_SUSPECTS)]
        kept, stuck = int(kept_at.sum()), int(stuck_at.sum())
        of_all = f"of {states:,} reachable states"
        winners = tuple(sorted(winning))
        if stuck:
            reason = f"from {stuck:,} {of_all} no election was found within {self.plain.describe_bounds(sizes)}"
            decode = space.compiled.explorer.decode
            suspects = tuple((decode(space.reached.words(number)), sides) for number, sides in open_cases)
            return _ScenarioResult(Answer.UNKNOWN, (), reason, suspects)
        if kept:
            reason = f"from {kept:,} {of_all} no new election was found, but the latest leader can continue"
            return _ScenarioResult(Answer.KEEPS, winners, reason)
        return _ScenarioResult(Answer.SURVIVES, winners, f"a leader can be elected from each {of_all}")


def _confirm_dead_end(space: Elections, check: NoElectionCheck, number: int, sides: tuple[Side, ...]) -> bool:
    """Return whether a state in which the sides have no election within the bounds has none with any arguments."""
    if not check.omits_calls:
        return True
    if not check.confirm(space.compiled.explorer.decode(space.reached.words(number)), sides):
        return False
    # The stored state lacks the messages that are dead within the bounds. A run has them, but may rename the processes.
    _, state = space.reached.reconstruct_run(number)
    return any(check.confirm(state, own) for own in permute_sides(space.model.protocol, space.model.names, sides))
