"""Measure the time between the heartbeats of an idle leader, because not every timeout of a timer need send one."""

from contextlib import suppress
from itertools import pairwise

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, remove_inputs
from oneleader.modelcheck.liveness.models.needs import list_inputs
from oneleader.modelcheck.liveness.timely.cluster import Cluster, Effect, UndecidedRunError
from oneleader.modelcheck.liveness.timely.experiment import Experiment
from oneleader.modelcheck.liveness.timely.observers import Leaders
from oneleader.modelcheck.liveness.timely.walks import read_state
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.analysis.renewal import list_answered

LEASES = 12
"""For how many of its leases a leader is watched."""


def measure_heartbeat_interval(model: Model) -> int | None:
    """Return the most milliseconds between two requests for the confirmation of `confirmed by`, if messages are quick.

    The result is None unless a leader lasts without any input, and keeps sending such requests to another process.
    """
    leader = model.protocol.leader
    assert leader is not None and leader.confirmed_by is not None
    cluster = Cluster(remove_inputs(model, list_inputs(model.protocol)))
    requests = list_answered(model.protocol, leader.confirmed_by.message)
    lease = max(timer.longest for timer in cluster.timers if timer.single.declared.name == leader.confirmed_by.timer)
    start = read_state(cluster, get_initial_state(cluster.model), may_lose=False)
    experiment = Experiment(cluster, start, Leaders(cluster).list_processes, lease, is_quick=True)
    moments: dict[int, list[float]] = {}

    def note(_: int, effect: Effect) -> None:
        for event in effect.deliveries:
            (sender, receiver), packet = cluster.links[event], cluster.steps[event].packet
            if sender == process != receiver and packet is not None and packet.message in requests:
                moments.setdefault(receiver, []).append(run.now)

    with suppress(UndecidedRunError):
        run, process = experiment.settle(0)
        run.on_step = note
        if not experiment.loses(run, process, LEASES):
            gaps = (later - earlier for own in moments.values() for earlier, later in pairwise((*own, run.now)))
            return round(max(gaps, default=0)) or None
    return None
