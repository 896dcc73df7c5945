"""Look for a run in which two different processes lead, with the walks that need no compiler."""

from collections.abc import Callable
from random import Random

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.timely.cluster import Cluster
from oneleader.modelcheck.liveness.timely.observers import Leaders
from oneleader.modelcheck.liveness.timely.walks import repeat_steps, take_walk
from oneleader.modelcheck.semantics.model import Model, Step
from oneleader.modelcheck.semantics.properties import iter_leaders


def find_second_leader(model: Model, steps: int, check_stop: Callable[[], None], rng: Random) -> tuple[Step, ...]:
    """Return such a run of the reference semantics within the bounds, or no steps. The initial state must be valid."""
    cluster, initial = Cluster(model), get_initial_state(model)
    leaders = Leaders(cluster)
    while cluster.cost < steps:
        check_stop()
        cluster.cost += 1
        seen = set[int]()
        for position in take_walk(cluster, initial, rng, is_quick=True):
            seen.update(leaders.list_processes(position.get_start().locals))
            if len(seen) > 1:
                trace = repeat_steps(model, position.steps)
                cluster.cost += len(position.steps)
                if len({name for state in trace.states for name, _ in iter_leaders(model, state)}) > 1:
                    return tuple(item.step for item in trace.steps)
                break
    return ()
