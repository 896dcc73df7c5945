"""Try to show that a `stays ... with a quorum` holds, with the three tests of `models.stays_abstraction`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from random import Random

import numpy as np

from oneleader.modelcheck.analysis.reductions import ALWAYS_ARMED, DEAD_VARIABLES, SYMMETRY
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.compilation_check.requests import request_stays_check
from oneleader.modelcheck.liveness.graphs.arrays import (
    copy_edges,
    copy_edges_without_inputs,
    evaluate_goal,
    read_recovery_flags,
)
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.graphs.fair_scc import compute_components
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    Graph,
    SearchStoppedError,
    compute_liveness_reductions,
    open_graph,
)
from oneleader.modelcheck.liveness.graphs.stays_comparison import StaysComparison
from oneleader.modelcheck.liveness.graphs.stays_graphs import (
    HAS_MESSAGES,
    HAS_SUBJECT,
    HAS_UNKNOWN,
    IS_EXPANDED,
    IS_STALLED,
    StaysGraphs,
    explore_groups,
)
from oneleader.modelcheck.liveness.graphs.steady_states import find_bottom_states, is_one_closed_component
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, list_subjects, remove_inputs
from oneleader.modelcheck.liveness.models.needs import list_inputs
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.preparation_check import check_preparation
from oneleader.modelcheck.liveness.models.stays_abstraction import (
    build_abstract_model,
    can_abstract,
    drop_clock_rules,
    iter_spared_groups,
)
from oneleader.modelcheck.liveness.models.stays_model import build_stays_model, iter_protected_quorums
from oneleader.modelcheck.liveness.reference.stays import is_true, iter_timely_steps
from oneleader.modelcheck.liveness.results import Reason, StaysResult
from oneleader.modelcheck.liveness.searches.pipeline import LivenessTask, make_time_check
from oneleader.modelcheck.native.bindings.engine import NumberOverflowError, Words
from oneleader.modelcheck.native.compilation.build import CompilationError, CompilerNotFoundError
from oneleader.modelcheck.native.generation.emit_context import goals_of
from oneleader.modelcheck.native.states.state_layout import UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.spec.analysis.time_assumptions import describe_timing

WALKS, WALK_STEPS = 12, 1_000
"""The number and the length of the runs that look for a real steady state."""
STEADY_INPUT_ROUNDS = 8
"""The length of the chains of inputs, each from one steady state to the next, that are tried before all others."""
MIN_STATES_PER_QUORUM = 1_000
"""Preparing the graphs for one quorum takes about as long as exploring this many states."""


class _InconclusiveError(Exception):
    """A test has failed. The property may hold all the same."""


def try_abstraction(task: LivenessTask[StaysResult], input_budget: int) -> StaysResult | None:
    """Return that the property holds, or that the run was cancelled or out of time. Otherwise, return None.

    `input_budget` is the number of states that inputs may add to the settling graph, and to those of the groups.
    """
    choices = list(iter_protected_quorums(task.model, task.claim))
    if not choices or not can_abstract(prepared := build_stays_model(task.model, task.claim, ())):
        return None
    check_preparation(task.model, prepared, task.claim)
    assert prepared.protocol.clocks is not None
    timing = tuple(describe_timing(prepared.protocol.clocks, drifts=prepared.drifts))
    blank = replace(task.blank, timing=timing, spared=choices[-1])
    try:
        search = _AbstractSearch(task, _compile(task, prepared), input_budget)
        subject = search.run()
    except SearchStoppedError as stop:
        return replace(blank, stopped=stop.status) if stop.status in (Status.CANCELLED, Status.TIME) else None
    except (_InconclusiveError, MemoryError, NumberOverflowError):
        return None
    except (CompilerNotFoundError, CompilationError, UnsupportedModelError):
        return None
    comparison = partial(StaysComparison, prepared, search.graphs)
    request_stays_check(prepared, search.graphs.compiled.explorer, comparison, task.limits.run)
    return replace(
        blank,
        reason=Reason.STAYS_TRUE,
        spared=next((choice for choice in choices if choice[0] == subject), blank.spared),
        states=search.states,
        steady_states=search.seeds,
        bounds=tuple(sorted(search.bounds)),
        omits_input_states=search.is_incomplete,
        is_abstract=True,
    )


def _compile(task: LivenessTask[StaysResult], prepared: Model) -> StaysGraphs:
    model, limits = build_abstract_model(prepared), task.remaining_limits()
    wanted = task.reductions & {SYMMETRY, DEAD_VARIABLES, ALWAYS_ARMED}
    reductions = drop_clock_rules(model, compute_liveness_reductions(model, wanted, limits))
    goals = goals_of(model.protocol.properties[0])
    return StaysGraphs(compile_with_goals(model, goals, reductions, run=limits.run, is_long=task.is_long))


class _AbstractSearch:
    """One attempt. `states` counts the states of all its graphs, which share a budget."""

    def __init__(self, task: LivenessTask[StaysResult], graphs: StaysGraphs, input_budget: int) -> None:
        self.task, self.graphs, self.input_budget = task, graphs, input_budget
        self.model, self.explorer = graphs.compiled.model, graphs.compiled.explorer
        (self.claim,) = self.model.protocol.properties
        self.inputs = list_inputs(self.model.protocol)
        self.start = self.explorer.encode(get_initial_state(self.model))
        self.states = self.seeds = 0
        self.bounds = frozenset[str]()
        self.is_incomplete = False

    def run(self) -> Name:
        """Run the tests, and return a process of which the condition is true in a real steady state."""
        self._exclude_flapping()
        required, optional = self._find_seeds()
        for seed in required:
            self._check_seed(seed)
        spent = 0
        for seed in optional:
            if spent > self.input_budget:
                self.is_incomplete = True
                break
            spent += self._check_seed(seed)
        if not self.seeds:
            raise _InconclusiveError
        return self._find_steady_subject()

    def _get_limits(self) -> Limits:
        left = budgets.ABSTRACT_STAYS_STATES + 3 * self.input_budget - self.states
        if left <= 0:
            raise _InconclusiveError
        return replace(self.task.remaining_limits(), max_graph_states=left)

    def _list_true_subjects(self, state: State) -> list[Name]:
        subjects = filter(None, list_subjects(self.model, self.claim))
        return [name for name in subjects if is_true(self.model, self.claim, name, state)]

    def _exclude_flapping(self) -> None:
        with self.graphs.open_groups(self.start, (), self._get_limits()) as groups:
            explore_groups(groups)
            for (name,), graph, _ in groups:
                self.states += len(graph)
                if name.kind == self.claim.about:
                    edges, values = copy_edges_without_inputs(graph), evaluate_goal(graph, 0, name.number)
                    _, _, is_on_cycle = compute_components(edges, np.ones(len(graph), np.bool_))
                    if (values[edges.origin] != values[edges.target])[is_on_cycle].any():
                        raise _InconclusiveError

    def _find_seeds(self) -> tuple[list[Words], list[Words]]:
        """Return the seeds that need no input, and the others."""
        with self.graphs.open_settling(self.start, self._get_limits()) as graph:
            graph.run(partial(self.graphs.expand_settling, graph))
            required = _select_seeds(graph, 0)
            optional = self._add_inputs(graph, required) if self.inputs else []
            self.states += len(graph)
            self.bounds |= graph.bounds
            return list(map(graph.words, required)), list(map(graph.words, optional))

    def _add_inputs(self, graph: Graph, seeds: list[int]) -> list[int]:
        """Call inputs within their budget, and return the new seeds.

        Calls in steady states come first, because they find most of the other steady states at little cost.
        """
        first, limit = len(graph), len(graph) + self.input_budget
        for _ in range(STEADY_INPUT_ROUNDS):
            known = len(graph)
            for seed in seeds:
                graph.run(partial(self.graphs.call_inputs, graph, seed, seed + 1, limit))
            seeds = _select_seeds(graph, known) if known < len(graph) <= limit else []
        graph.run(partial(self.graphs.call_inputs, graph, 0, limit, limit))
        self.is_incomplete = len(graph) > limit
        return _select_seeds(graph, first)

    def _check_seed(self, seed: Words) -> int:
        """Require that the condition stays true with each quorum, and return the cost in states."""
        state, cost = self.explorer.decode(seed), 0
        for subject in self._list_true_subjects(state):
            for spared in iter_spared_groups(self.model, state, subject):
                with self.graphs.open_groups(seed, spared, self._get_limits()) as groups:
                    if not explore_groups(groups):
                        raise _InconclusiveError
                    states = sum(len(group.graph) for group in groups)
                    self.bounds = self.bounds.union(*(group.graph.bounds for group in groups))
                self.seeds += 1
                self.states += states
                cost += max(states, MIN_STATES_PER_QUORUM)
        return cost

    def _find_steady_subject(self) -> Name:
        rng, idle = Random(0), remove_inputs(self.model, self.inputs)
        for attempt in range(WALKS):
            state = self._walk(self.model if attempt % 2 and not self.is_incomplete else idle, rng)
            if state is None:
                continue
            with self._explore_exactly(self.explorer.encode(state), prompt=True) as timely:
                candidates = [timely.words(number) for number in find_bottom_states(timely)]
            for words in candidates:
                for subject in self._list_true_subjects(self.explorer.decode(words)):
                    with self._explore_exactly(words, prompt=False) as graph:
                        if evaluate_goal(graph, 0, subject.number).all() and is_one_closed_component(graph):
                            return subject
        raise _InconclusiveError

    def _walk(self, model: Model, rng: Random) -> State | None:
        """Take random timely steps until the links are empty and the condition is true of some process."""
        state, check_time = get_initial_state(model), make_time_check(self.task.remaining_limits())
        for _ in range(WALK_STEPS):
            check_time()
            if not state.links and self._list_true_subjects(state):
                return state
            targets = [step.state for step in iter_timely_steps(model, state) if step.state and not step.beyond]
            if not targets:
                break
            state = rng.choice(targets)
        return None

    @contextmanager
    def _explore_exactly(self, words: Words, *, prompt: bool) -> Iterator[Graph]:
        with open_graph(self.graphs.compiled, self._get_limits(), symmetric=False, rebasing=False) as graph:
            graph.withhold(self.inputs)
            graph.add(words)
            graph.explore(Phase.CALM, prompt=prompt)
            self.states += len(graph)
            yield graph


def _select_seeds(settling: Graph, first: int) -> list[int]:
    """Return a state of each bottom SCC in which the condition is true, from the index `first` on."""
    flags, edges = read_recovery_flags(settling), copy_edges(settling)
    _, component, is_on_cycle = compute_components(edges, np.ones(len(settling), np.bool_))
    has_subject = (flags & HAS_SUBJECT) > 0
    is_unresolved = has_subject & ((flags & HAS_UNKNOWN) > 0)
    if (flags & IS_STALLED).any() or is_unresolved[edges.origin[is_on_cycle]].any():
        raise _InconclusiveError
    has_exit = np.isin(component, component[edges.origin[~is_on_cycle]])
    bottom = np.flatnonzero(has_subject & ~has_exit & ((flags & IS_EXPANDED) > 0))
    # Without messages in flight, more processes are alike, so fewer quorums need a search.
    bottom = bottom[np.argsort(flags[bottom] & HAS_MESSAGES, kind="stable")]
    seeds = sorted(bottom[np.unique(component[bottom], return_index=True)[1]].tolist())
    return [seed for seed in seeds if seed >= first]
