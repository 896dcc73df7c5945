"""Find the bottom SCCs of a timely graph, which hold the steady states of a `stays ... with a quorum`."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

import numpy as np

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.graphs.arrays import copy_edges, copy_edges_without_inputs, evaluate_goal
from oneleader.modelcheck.liveness.graphs.fair_scc import BEYOND, Edges, compute_components, find_reachable
from oneleader.modelcheck.liveness.graphs.packed_graph import CompiledModel, Graph, open_graph
from oneleader.modelcheck.liveness.models.model_preparation import is_channel_bound, list_subjects
from oneleader.modelcheck.liveness.models.needs import list_inputs
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.stays_model import has_rounded_durations
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.native.bindings.engine import Words
from oneleader.modelcheck.native.states.labels import ActionKind

FIRST_DELAY_SEARCH_STATES = 10_000
"""The number of states after which the search with delays first tests whether it can stop."""


def fix_bounds(graph: Graph, *, is_raised: bool) -> None:
    """Choose the bounds for all phases. The graph keeps its states, and its next search expands them again."""
    graph.compiled.core.graph_fix_bounds(graph.handle, int(is_raised))


def continue_without_inputs(graph: Graph) -> None:
    """Let the next search follow each state of a graph with raised bounds, and without inputs."""
    fix_bounds(graph, is_raised=True)
    graph.withhold(list_inputs(graph.compiled.model.protocol))


@contextmanager
def open_continuation(compiled: CompiledModel, limits: Limits, start: Words = ()) -> Iterator[Graph]:
    """Provide a graph with raised bounds, and without inputs or symmetry."""
    with open_graph(compiled, limits, symmetric=False, rebasing=False) as graph:
        continue_without_inputs(graph)
        graph.add(start)
        yield graph


def find_own_bounds(graph: Graph) -> frozenset[str]:
    """Return the bounds that were reached in states where a delivery, a timeout or an action was blocked."""
    return graph.compiled.bounds(graph.compiled.core.graph_own_bounds(graph.handle))


def lacks_numbers(graph: Graph) -> bool:
    """Return whether a bound on a number may have blocked a delivery, a timeout or an action."""
    return not all(map(is_channel_bound, find_own_bounds(graph)))


def find_stuck_states(calm: Graph) -> list[int]:
    """Return the states with a step beyond the bounds in the SCCs that only such steps and inputs leave."""
    edges = copy_edges_without_inputs(calm)
    _, component, is_internal_edge = compute_components(edges, np.ones(len(calm), np.bool_))
    is_blocked = edges.target == BEYOND
    blocked, left = np.unique(edges.origin[is_blocked]), component[edges.origin[~is_internal_edge & ~is_blocked]]
    return sorted(blocked[~np.isin(component[blocked], left)].tolist())


def find_bottom_states(calm: Graph) -> list[int]:
    """Return the first state of each SCC that only inputs leave. A step that exceeds a bound counts as leaving."""
    edges = copy_edges_without_inputs(calm)
    component_count, component, is_internal_edge = compute_components(edges, np.ones(len(calm), np.bool_))
    has_exit = np.zeros(component_count, np.bool_)
    has_exit[component[edges.origin[~is_internal_edge]]] = True
    _, first = np.unique(component, return_index=True)
    return sorted(first[~has_exit].tolist())


def can_all_settle(calm: Graph, count: int, bottom_states: list[int]) -> bool:
    """Return whether each of the first `count` states leads to one of the `bottom_states` without inputs."""
    edges = copy_edges_without_inputs(calm)
    taken = edges.target != BEYOND
    backwards = Edges(edges.count, edges.target[taken], edges.origin[taken], edges.action[taken], edges.shifts[taken])
    is_bottom = np.isin(np.arange(len(calm)), bottom_states)
    return bool(find_reachable(backwards, is_bottom, np.ones(len(calm), np.bool_))[:count].all())


def can_flap(graph: Graph, subject: int) -> bool:
    """Return whether the condition changes for a process on a cycle without inputs."""
    values = evaluate_goal(graph, 0, subject)
    if values.all() or not values.any():
        return False
    edges = copy_edges_without_inputs(graph)
    _, _, is_on_cycle = compute_components(edges, np.ones(len(graph), np.bool_))
    return bool((values[edges.origin[is_on_cycle]] != values[edges.target[is_on_cycle]]).any())


class Examination(NamedTuple):
    """The processes to check from a steady state, and the reason why that cannot show that the property holds."""

    subjects: frozenset[int]
    doubt: Reason | None


def examine_steady_state(compiled: CompiledModel, limits: Limits, words: Words) -> Examination:
    """Follow a steady state without faults, first without delays and then with them."""
    (claim,) = compiled.model.protocol.properties
    everyone = range(len(list_subjects(compiled.model, claim)))
    with open_continuation(compiled, limits, words) as timely:
        timely.explore(Phase.CALM, prompt=True)
        subjects = frozenset(number for number in everyone if evaluate_goal(timely, 0, number).all())
        if not subjects and any(can_flap(timely, number) for number in everyone):
            return Examination(subjects, Reason.FLAPS_WITHOUT_FAULTS)
        if not subjects and _is_always_busy(timely):
            return Examination(subjects, Reason.TIMELOCK)
    with open_continuation(compiled, limits, words) as delayed:
        kept = subjects
        for _ in delayed.explore_in_stages(Phase.CALM, FIRST_DELAY_SEARCH_STATES):
            kept = frozenset(number for number in subjects if evaluate_goal(delayed, 0, number).all())
            if subjects and not kept:
                break
        if kept != subjects and has_rounded_durations(compiled.model):
            return Examination(kept, Reason.FLAPS_WITHOUT_FAULTS)
        flaps = kept == subjects and any(can_flap(delayed, number) for number in everyone)
        return Examination(subjects, Reason.FLAPS_WITHOUT_FAULTS if flaps else None)


def _is_always_busy(timely: Graph) -> bool:
    """Return whether a graph has deliveries but no tick, which is the only fault-free step of the kind `FAULT`."""
    kinds = {timely.compiled.actions[action].sort for action in np.unique(copy_edges(timely).action).tolist()}
    return ActionKind.DELIVER in kinds and ActionKind.FAULT not in kinds
