"""Explain a liveness result that is unknown because of a bound: a run that reaches it, and whether raising it helps.

The diagnosis comes from short searches with the reference semantics that ignore the bounds. It only selects the advice
for the user, and never decides a verdict.
"""

import heapq
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from itertools import count

from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.semantics.model import Model, Name, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import process_state
from oneleader.modelcheck.traces.state_diff import describe_changes
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.spec.types import Value

MAX_STATES = 1_500
"""The number of states after which each search of this module gives up."""
MAX_EXCESS = 8
"""How far beyond the bounds the searches look."""
CHANNEL = "channel"


def describe_steps(model: Model, start: State, taken: Sequence[Successor]) -> Iterator[str]:
    """Yield each step with the variables that it changes."""
    for successor in taken:
        assert successor.state is not None
        changes = ", ".join(describe_changes(model, start, successor.state))
        yield describe_step(model, successor.step) + (f" ({changes})" if changes else "")
        start = successor.state


def find_path_to_bound(model: Model, start: State, phase: Phase) -> list[Successor]:
    """Return a shortest fault-free path whose last step exceeds a bound, or no steps if none is found."""
    paths: dict[State, list[Successor]] = {start: []}
    queue = deque([start])
    while queue and len(paths) < MAX_STATES:
        state = queue.popleft()
        for successor in reference.iter_stable_steps(model, state, phase):
            if successor.beyond is not None:
                return [*paths[state], successor]
            if successor.state is not None and successor.state not in paths:
                paths[successor.state] = [*paths[state], successor]
                queue.append(successor.state)
    return []


def find_sufficient_bounds(
    model: Model, start: State, phase: Phase, is_goal: Callable[[State], bool]
) -> tuple[dict[str, int], int]:
    """Search for the goal beyond the bounds, exceeding them as little as possible.

    Returns:
        The bounds that must be raised to reach the goal, with their new values; and, if there are none because the
        goal was not found, the largest excess up to which the search was complete.
    """
    limits = {name: limit for (_, name), limit in model.caps.declared_variables.items()} | {CHANNEL: model.channel}
    order = count()
    seen = {start}
    heap: list[tuple[int, int, State, dict[str, int]]] = [(0, 0, start, {})]
    for _ in range(MAX_STATES):
        if not heap or heap[0][0] > MAX_EXCESS:
            return {}, MAX_EXCESS
        _, _, state, needed = heapq.heappop(heap)
        if is_goal(state):
            return needed, 0
        # The heap is last in, first out among equals, so deliveries, which are listed first, are tried first.
        for successor in reversed(list(reference.iter_stable_steps(model, state, phase))):
            if successor.state is None or successor.state in seen:
                continue
            seen.add(successor.state)
            used = _measure(model, successor.state)
            raised = needed | {name: size for name, size in used.items() if size > needed.get(name, limits[name])}
            excess = max((size - limits[name] for name, size in raised.items()), default=0)
            heapq.heappush(heap, (excess, -next(order), successor.state, raised))
    return {}, max(heap[0][0] - 1, 0) if heap else MAX_EXCESS


def find_runaway(
    model: Model, start: State, blocked: Step, phase: Phase, is_goal: Callable[[State], bool]
) -> Name | None:
    """Return the process of a blocked step if it can keep a number or a queue growing, without reaching the goal, while
    the other processes only answer messages."""
    if blocked.process is None:
        return None
    before = _measure(model, start)
    seen, stack = {start}, [start]
    while stack and len(seen) < MAX_STATES:
        state = stack.pop()
        if any(size >= before[name] + MAX_EXCESS for name, size in _measure(model, state).items()):
            return blocked.process
        for successor in reference.iter_stable_steps(model, state, phase):
            step, after = successor.step, successor.state
            is_allowed = step.process == blocked.process or step.kind in (StepKind.DELIVER, StepKind.TICK)
            if is_allowed and after is not None and after not in seen and not is_goal(after):
                seen.add(after)
                stack.append(after)
    return None


def _measure(model: Model, state: State) -> dict[str, int]:
    """Return the largest value of each bounded variable, and the length of the longest queue."""
    sizes = {CHANNEL: max((len(link.queue) for link in state.links), default=0)}
    for kind, variable in model.caps.declared_variables:
        position = model.variable_index[kind, variable]
        values = (process_state(model, state, name).values[position] for name in model.names[model.kind_index[kind]])
        sizes[variable] = max(sizes.get(variable, 0), _largest(tuple(values)))
    return sizes


def _largest(value: Value) -> int:
    if isinstance(value, tuple):
        return max(map(_largest, value), default=0)
    return value if isinstance(value, int) else 0
