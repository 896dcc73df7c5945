"""Turn the paths in the graphs of a `stays ... with a quorum` into runs of the reference semantics."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.liveness.counterexamples.dead_ends import replay_in_checked_model
from oneleader.modelcheck.liveness.counterexamples.violations import describe_lost_condition
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    Graph,
)
from oneleader.modelcheck.liveness.models.model_preparation import (
    get_initial_state,
    raise_caps,
)
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS
from oneleader.modelcheck.liveness.models.stays_model import (
    build_stays_model,
)
from oneleader.modelcheck.liveness.reference.recovers import with_faulty_phase_bounds
from oneleader.modelcheck.liveness.reference.stays import is_steady
from oneleader.modelcheck.native.bindings.trace_reconstruction import EngineMismatchError
from oneleader.modelcheck.semantics.model import Model, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step
from oneleader.modelcheck.semantics.renaming import (
    Renaming,
    permute_successor,
)
from oneleader.modelcheck.traces.trace import Trace

OPTIONAL_STEPS = FAULT_STEPS | {StepKind.INPUT}


def follow_paths(graphs: Sequence[Graph], numbers: Sequence[int]) -> Iterator[tuple[list[Successor], State]]:
    """Yield the steps of the reference semantics to some states of the last graph, and their end.

    Each graph starts from states of the previous one. Common prefixes are followed once.
    """
    model = graphs[0].compiled.model
    steps: dict[tuple[int, int], Successor] = {}
    for number in numbers:
        state, path = get_initial_state(model), _join_paths(graphs, number)
        for part, index in path:
            if (part, index) not in steps:
                (steps[part, index],) = _follow_path(model, state, [graphs[part].words(index)], graphs[part])
            state = steps[part, index].state or state
        yield [steps[place] for place in path], state


def _join_paths(graphs: Sequence[Graph], number: int) -> list[tuple[int, int]]:
    """Return the path to a state of the last graph, without its start, as indices of a graph and of a state in it."""
    *earlier, last = graphs
    first, *rest = last.path(number)
    origin = earlier[-1].find(last.words(first)) if earlier else None
    return [*(() if origin is None else _join_paths(earlier, origin)), *((len(earlier), index) for index in rest)]


def _follow_path(
    model: Model, state: State, path: Sequence[tuple[int, ...]], states: Graph, *, fault_free: bool = True
) -> list[Successor]:
    """Return the steps of the reference semantics from `state` along a path of packed states.

    If both a fault and an ordinary step lead to the next state, the ordinary step is chosen. A path has either no
    faults or no inputs.
    """
    excluded = FAULT_STEPS if fault_free else {StepKind.INPUT}
    taken = []
    for words in path:
        offers = sorted(iter_candidate_steps(model, state), key=lambda offer: offer.step.kind in OPTIONAL_STEPS)
        for successor in (offer.taken() for offer in offers if offer.step.kind not in excluded):
            if successor.state is None or successor.state == state or successor.beyond is not None:
                continue
            if states.matcher(words)(successor.state):
                taken.append(successor)
                state = successor.state
                break
        else:
            raise EngineMismatchError(f"the reference semantics has no such step {len(taken) + 1}")
    return taken


def build_trace(
    model: Model, faulty_graph: Graph, to_seed: list[Successor], renaming: Renaming, path: Sequence[int]
) -> Trace:
    """Return the trace that reaches a steady state and then follows `path`, whose end falsifies the condition."""
    prepared = faulty_graph.compiled.model
    before = [permute_successor(prepared, step, renaming) for step in to_seed]
    start = take_initial_step(prepared).state
    state = before[-1].state if before else start
    assert state is not None
    packed_path = [faulty_graph.words(index) for index in path[1:]]
    taken = [*before, *_follow_path(prepared, state, packed_path, faulty_graph, fault_free=False)]
    (claim,) = prepared.protocol.properties
    shown = build_stays_model(model, claim, prepared.spared, history=True)
    if not _is_within_bounds(with_faulty_phase_bounds(prepared), taken, state):
        shown = replace(shown, caps=raise_caps(prepared, 0, shown.protocol), channel=prepared.channel)
    trace = replay_in_checked_model(shown, taken)
    return replace(trace, violation=describe_lost_condition(prepared, claim, len(before)), settled=len(before))


def _is_within_bounds(model: Model, taken: Sequence[Successor], seed: State) -> bool:
    """Return whether a model has a run, and all that `replay` explores to confirm its steady state."""
    state = get_initial_state(model)
    for successor in taken:
        fitting = (offer.taken() for offer in iter_candidate_steps(model, state) if offer.step == successor.step)
        if all(item.beyond for item in fitting):
            return False
        state = successor.state or state
    return is_steady(model, model.protocol.properties[0], model.spared[0], seed)
