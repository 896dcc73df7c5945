"""Reconstruct a trace of the reference semantics from the native engine's packed, canonical states.

The engine reports only the equivalence class of each state under symmetry and the other reductions. Starting from the
real initial state, the reference semantics looks for a step into each class in turn. So every counterexample has been
replayed by the reference semantics, and its processes keep their names throughout.
"""

from collections.abc import Callable, Sequence

from oneleader.modelcheck.evidence.outcome import Hit
from oneleader.modelcheck.native.bindings.engine import Explorer, Words
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.properties import FAILURE, is_hit_in_state, is_hit_in_step
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.trace import Trace


class EngineMismatchError(Exception):
    """The reference semantics does not confirm a result of the native engine, so one of them has a bug."""


def without_loops(way: list[Words]) -> tuple[Words, ...]:
    """Remove the cycles from a path.

    This is needed because a step from a canonical state back to itself may not exist for every state that it
    represents.
    """
    last_index = {state: number for number, state in enumerate(way)}
    result, position = [], 0
    while position < len(way):
        result.append(way[position])
        position = last_index[way[position]] + 1
    return tuple(result)


def follow_path(model: Model, path: Sequence[Callable[[State], bool]]) -> tuple[list[Successor], State]:
    """Follow a path of state predicates from the initial state, using the reference semantics.

    Returns:
        The steps taken and the final state.

    Raises:
        EngineMismatchError: No step leads to a state that satisfies the next predicate.
    """
    state = take_initial_step(model).state
    assert state is not None
    taken = []
    if not path[0](state):
        raise EngineMismatchError("the initial states differ")
    for number, fits in enumerate(path[1:], 1):
        for successor in list_successors(model, state):
            if successor.state is not None and successor.beyond is None and fits(successor.state):
                taken.append(successor)
                state = successor.state
                break
        else:
            raise EngineMismatchError(f"the reference semantics has no such step {number}")
    return taken, state


def reconstruct_trace(explorer: Explorer, path: tuple[Words, ...], hit: Hit) -> Trace:
    """Return the trace that passes through the given canonical states and ends in the hit.

    Raises EngineMismatchError.
    """
    model = explorer.model
    start = take_initial_step(model).state
    assert start is not None

    def make_matcher(words: Words) -> Callable[[State], bool]:
        return lambda state: explorer.canonicalise(explorer.encode(state)) == words

    taken, state = follow_path(model, [make_matcher(words) for words in path])
    if not hit.checked.in_step:
        if not is_hit_in_state(model, hit.checked, state):
            raise EngineMismatchError(f"the reference semantics does not find {hit.checked.name} at the end")
        return Trace(model, start, tuple(taken))
    for successor in list_successors(model, state):
        if successor.failure is not None:
            is_violation = hit.checked.name == FAILURE and hit.checked.declared is None
        elif successor.beyond is None and successor.state is not None:
            is_violation = is_hit_in_step(model, hit.checked, state, successor.state)
        else:
            is_violation = False
        if is_violation:
            return Trace(model, start, (*taken, successor))
    raise EngineMismatchError(f"the reference semantics has no step that violates {hit.checked.name}")
