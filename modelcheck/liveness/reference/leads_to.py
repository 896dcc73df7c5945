"""A simple, slow reference implementation of `leads_to`, using the reference semantics and networkx."""

from collections.abc import Iterator
from dataclasses import field

import networkx as nx

from oneleader.modelcheck.liveness.models.fairness_strength import is_forced, strength_of
from oneleader.modelcheck.liveness.models.independent_timers import find_independent_timers, is_timeout_of
from oneleader.modelcheck.liveness.models.model_preparation import is_channel_bound, list_subjects
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.reference.recovers import (
    VisitCallback,
    find_reachable_states,
    ignore_progress,
    iter_stable_steps,
    with_faulty_phase_bounds,
)
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.native.states.labels import TICK, Action, ActionKind, action_of
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State, Successor
from oneleader.modelcheck.semantics.reference import advance_clocks, list_successors
from oneleader.spec.fairness import Fairness, Strength
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Expression, Property

BEYOND = "beyond"
"""The target of a step that exceeds a bound."""
WORST_FIRST = (
    Reason.FAIR_COUNTEREXAMPLE,
    Reason.BOUND_BEFORE_GOAL,
    Reason.TIMELOCK,
    Reason.PREMISE_BEYOND_BOUNDS,
    Reason.PREMISE_NEVER_TRUE,
    Reason.NO_FAIR_RUN,
    Reason.FAIR_RUNS_REACH_GOAL,
)


@immutable
class StateGraphs:
    """The complete state graphs of a model. Their nodes are states and `BEYOND`, and their edges carry actions.

    An edge also carries its `successor`, except for a tick that changes nothing. `bounds` are the bounds that
    blocked steps.

    Attributes:
        steps: The steps that may repeat forever.
        faulty: All steps that may occur before faults stop.
        waiting: For each state, the timeouts that are due but must wait because of `timers apart`.
    """

    model: Model
    steps: nx.MultiDiGraph[State | str]
    faulty: nx.MultiDiGraph[State | str]
    waiting: dict[State, set[Action]] = field(default_factory=dict)

    @property
    def bounds(self) -> frozenset[str]:
        names: set[str] = set()
        for graph in (self.faulty, self.steps):
            if BEYOND in graph:
                names.update(edge["bound"] for _, _, edge in graph.in_edges(BEYOND, data=True))
        return frozenset(names)


def build_state_graphs(model: Model, fairness: Fairness, on_visit: VisitCallback = ignore_progress) -> StateGraphs:
    """Build the state graphs of a prepared model."""
    before = with_faulty_phase_bounds(model)
    faulty: nx.MultiDiGraph[State | str] = nx.MultiDiGraph()
    for state in find_reachable_states(model, on_visit):
        on_visit()
        _add_edges(model, faulty, state, (s for s in list_successors(before, state) if s.failure is None))
        _add_idle_tick(faulty, before, state)
    if not fairness.calm:
        return StateGraphs(model, faulty, faulty)
    calm: nx.MultiDiGraph[State | str] = nx.MultiDiGraph()
    waits: dict[State, set[Action]] = {}
    timers = find_independent_timers(model.protocol)
    waiting = [state for state in faulty if isinstance(state, State)]
    while waiting:
        state = waiting.pop()
        if calm.has_node(state) and calm.nodes[state].get("done"):
            continue
        on_visit()
        successors = list(iter_stable_steps(model, state, Phase.CALM))
        if fairness.apart and any(action_of(model, s.step).sort is ActionKind.DELIVER for s in successors):
            timeouts = [s for s in successors if action_of(model, s.step).sort is ActionKind.TIMEOUT]
            waits[state] = {
                a for s in timeouts if s.state != state and is_timeout_of(timers, a := action_of(model, s.step))
            }
            successors = [s for s in successors if s not in timeouts]
        _add_edges(model, calm, state, iter(successors))
        _add_idle_tick(calm, model, state)
        calm.nodes[state]["done"] = True
        waiting += [s.state for s in successors if s.beyond is None and s.state is not None]
    return StateGraphs(model, calm, faulty, waits)


def _add_edges(
    model: Model, graph: nx.MultiDiGraph[State | str], state: State, successors: Iterator[Successor]
) -> None:
    graph.add_node(state)
    for successor in successors:
        target = BEYOND if successor.beyond is not None else successor.state
        assert target is not None
        graph.add_edge(
            state, target, action=action_of(model, successor.step), bound=successor.beyond, successor=successor
        )


def _add_idle_tick(graph: nx.MultiDiGraph[State | str], model: Model, state: State) -> None:
    clocks = model.protocol.clocks
    if clocks is not None and advance_clocks(model, state, clocks) == state:
        graph.add_edge(state, state, action=Action(ActionKind.FAULT, TICK))


def check_leads_to(
    model: Model, claim: Property, fairness: Fairness, on_visit: VisitCallback = ignore_progress
) -> Reason:
    """Decide whether every fair run of a prepared model leads from the premise to the goal."""
    return decide_leads_to(build_state_graphs(model, fairness, on_visit), claim, fairness)


def decide_leads_to(graphs: StateGraphs, claim: Property, fairness: Fairness) -> Reason:
    """Decide a `leads_to` property on graphs that have already been built."""
    assert claim.then is not None
    subjects = list_subjects(graphs.model, claim)
    reasons = (_leads_to(graphs, claim.expression, claim.then, subject, fairness) for subject in subjects)
    return min(reasons, key=WORST_FIRST.index)


def find_satisfying_states(graphs: StateGraphs, condition: Expression, subject: Name | None) -> set[State]:
    """Return the states in which a condition holds for a process."""
    states = (state for state in graphs.steps if isinstance(state, State))
    return {state for state in states if evaluate(condition, build_property_scope(graphs.model, state, subject))}


def find_pending_states(graphs: StateGraphs, premise: set[State], goal: set[State]) -> set[State]:
    """Return the states that a run can reach after the premise has held, without passing through the goal."""
    pending = premise - goal
    for graph in (graphs.faulty, graphs.steps):
        waiting = list(pending)
        while waiting:
            state = waiting.pop()
            for after in graph.successors(state) if state in graph else ():
                if isinstance(after, State) and after not in goal and after not in pending:
                    pending.add(after)
                    waiting.append(after)
    return pending


def _leads_to(
    graphs: StateGraphs, first: Expression, then: Expression, subject: Name | None, fairness: Fairness
) -> Reason:
    states = [state for state in graphs.steps if isinstance(state, State)]
    premise, goal = (find_satisfying_states(graphs, condition, subject) for condition in (first, then))
    missing = set(states) - goal
    pending = find_pending_states(graphs, premise, goal)
    if next(iter_fair_sets(graphs, pending, fairness), None) is not None:
        return Reason.FAIR_COUNTEREXAMPLE
    pending = {state for state in pending if not awaits_recovery(graphs, state, fairness)}
    if any(graphs.steps.has_edge(state, BEYOND) and is_blocked(graphs, state, fairness) for state in pending):
        return Reason.BOUND_BEFORE_GOAL
    clocks = graphs.model.protocol.clocks
    held = {state for state in pending if clocks is not None and is_timelocked(graphs, state, missing)}
    if held:
        return (
            Reason.BOUND_BEFORE_GOAL if any(graphs.steps.has_edge(state, BEYOND) for state in held) else Reason.TIMELOCK
        )
    if not premise:
        return Reason.PREMISE_BEYOND_BOUNDS if graphs.bounds else Reason.PREMISE_NEVER_TRUE
    if next(iter_fair_sets(graphs, set(states), fairness), None) is None:
        return Reason.NO_FAIR_RUN
    return Reason.FAIR_RUNS_REACH_GOAL


def is_blocked(graphs: StateGraphs, state: State, fairness: Fairness) -> bool:
    """Return whether a relevant bound blocks a step.

    If messages have a maximum delay, a full link is relevant only during a lasting fault.
    """
    model = graphs.model
    clocks = model.protocol.clocks
    possible = (
        iter_stable_steps(model, state, Phase.CALM)
        if fairness.calm
        else list_successors(with_faulty_phase_bounds(model), state)
    )
    actions = (attributes["action"] for _, _, attributes in graphs.steps.out_edges(state, data=True))
    late = clocks is not None and clocks.delay is not None and all(a.sort is not ActionKind.RETURN for a in actions)
    return any(
        successor.beyond is not None and not (late and is_channel_bound(successor.beyond)) for successor in possible
    )


def fills_link(graphs: StateGraphs, claim: Property, fairness: Fairness) -> bool:
    """Return whether messages have a maximum delay, and a full link blocks a step between the premise and the goal."""
    clocks = graphs.model.protocol.clocks
    if clocks is None or clocks.delay is None or BEYOND not in graphs.steps:
        return False
    assert claim.then is not None
    full = {state for state, _, edge in graphs.steps.in_edges(BEYOND, data=True) if is_channel_bound(edge["bound"])}
    for subject in list_subjects(graphs.model, claim):
        premise, goal = (find_satisfying_states(graphs, part, subject) for part in (claim.expression, claim.then))
        pending = find_pending_states(graphs, premise, goal)
        if any(state in full and not awaits_recovery(graphs, state, fairness) for state in pending):
            return True
    return False


def awaits_recovery(graphs: StateGraphs, state: State, fairness: Fairness) -> bool:
    """Return whether a recovery that is certain to happen is enabled in a fault-free state."""
    actions = (attributes["action"] for _, _, attributes in graphs.steps.out_edges(state, data=True))
    returns = (action for action in actions if action.sort is ActionKind.RETURN)
    return fairness.calm and any(strength_of(graphs.model, fairness, action) is not None for action in returns)


def is_timelocked(graphs: StateGraphs, state: State, missing: set[State]) -> bool:
    """Return whether deliveries, timeouts and the ends of pauses lead neither to a tick nor to the goal."""
    clocks = graphs.model.protocol.clocks
    assert clocks is not None
    seen, waiting = {state}, [state]
    for current in waiting:
        if current not in missing:
            return False
        for _, after, attributes in graphs.steps.out_edges(current, data=True):
            if attributes["action"] == Action(ActionKind.FAULT, TICK):
                return False
            if isinstance(after, State) and after not in seen and is_forced(clocks, attributes["action"]):
                seen.add(after)
                waiting.append(after)
    return True


def iter_fair_sets(graphs: StateGraphs, inside: set[State], fairness: Fairness) -> Iterator[set[State]]:
    """Yield the same sets as `modelcheck.liveness.graphs.fair_scc.iter_fair_sets`."""
    for component in list(nx.strongly_connected_components(graphs.steps.subgraph(inside))):
        members: set[State] = {state for state in component if isinstance(state, State)}
        possible: dict[Action, set[State]] = {}
        taken: set[Action] = set()
        for state in members:
            for _, after, attributes in graphs.steps.out_edges(state, data=True):
                action: Action = attributes["action"]
                possible.setdefault(action, set()).add(state)
                if after in members:
                    taken.add(action)
        if graphs.model.protocol.clocks is not None and Action(ActionKind.FAULT, TICK) not in taken:
            continue  # no time passes in this SCC
        away = set[State]()
        for action, where in possible.items():
            if action in taken:
                continue
            strength = strength_of(graphs.model, fairness, action)
            due = where | {state for state in members if action in graphs.waiting.get(state, ())}
            if strength is Strength.STRONG or (strength is Strength.WEAK and due == members):
                away |= where  # a fair run that stays here must avoid the states that enable it
        if not away:
            yield members
        elif members - away:
            yield from iter_fair_sets(graphs, members - away, fairness)
