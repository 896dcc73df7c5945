"""Find the steps to a runtime error that the timely runs have met. They record none, and ignore the bounds."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from random import Random

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.runs import SEED, DelayedRun, Start
from oneleader.modelcheck.liveness.timely.walks import read_state, take_walk
from oneleader.modelcheck.semantics.model import Model, Step

RUNS = 24
MAX_STEPS = 4_000
"""The length of each run. The reference semantics has to repeat it several times."""
ACTION_RATE = 0.3


def iter_failing_runs(model: Model, check_stop: Callable[[], None]) -> Iterator[list[Step]]:
    """Yield steps whose last one fails. The first run has no faults, and each other one continues a random walk."""
    cluster, rng, initial = Cluster(model), Random(SEED), get_initial_state(model)
    start, steps = read_state(cluster, initial, may_lose=False), list[Step]()
    for _ in range(RUNS):
        check_stop()
        if (failing := _continue(cluster, start, steps, rng)) is not None:
            yield [*steps, failing]
        steps = []
        start = read_state(cluster, initial, may_lose=False)
        for position in take_walk(cluster, initial, rng, is_quick=True):
            start, steps = position.get_start(), list(position.steps)


def _continue(cluster: Cluster, start: Start, log: list[Step], rng: Random) -> Step | None:
    """Append the steps of a timely run to the `log`, and return the one that fails, if any."""
    run = DelayedRun(cluster, start, rng)
    run.log = log
    with suppress(UndecidedRunError):
        for _ in range(MAX_STEPS):
            actions = cluster.actions if run.random() < ACTION_RATE else ()
            if not (actions and run.request(actions)) and not run.advance() and not cluster.actions:
                break
        return None
    return cluster.failed_step
