"""Run single simulated trials of generated nodes: a failover after a leader crash, or a crash-free run.

The nodes are the generated code, running in a `TrialCluster`. This module knows only what the processes report:
which one leads, with which token, and whether its leadership is confirmed.
"""

import logging
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from oneleader.sizing.trials.cluster import Processes, Timings
from oneleader.sizing.trials.trial import (
    LATENCY_QUANTILE,
    LIMIT_SECONDS,
    Election,
    NoStableLeaderError,
    Trial,
)
from oneleader.sizing.trials.world import World
from oneleader.spec.immutable import immutable

__all__ = [
    "LATENCY_QUANTILE",
    "LIMIT_SECONDS",
    "Election",
    "Idle",
    "NoStableLeaderError",
    "Processes",
    "Timings",
    "Trial",
    "disable_logging",
    "measure_failover",
    "measure_failovers",
    "measure_idle_run",
]


@immutable
class Idle:
    """The statistics of a crash-free run that starts with a stable leader."""

    seconds: float
    messages: int
    """The number of delivered messages."""
    false_elections: int
    """The number of spurious elections, in which a process became leader with a new token."""
    led: float
    """The seconds with a confirmed leader, estimated by sampling at random moments."""

    @property
    def messages_per_second(self) -> float:
        return self.messages / self.seconds


@contextmanager
def disable_logging() -> Iterator[None]:
    """Disable logging, so that simulated processes that stop do not appear in the log."""
    logger = logging.getLogger("oneleader")
    before = logger.disabled
    logger.disabled = True
    try:
        yield
    finally:
        logger.disabled = before


def measure_failover(
    processes: Processes,
    sizes: Mapping[str, int],
    world: World,
    timers: Timings,
    seed: int,
    *,
    limit: float = LIMIT_SECONDS,
    down: int = 0,
    after_heartbeat: bool = False,
) -> Election:
    """Crash a stable leader and wait up to `limit` seconds for a new confirmed leader.

    The moment of the crash is uniform within the heartbeat period, as in D. Ongaro and J. Ousterhout, "In search of an
    understandable consensus algorithm", 2014, section 9.3. With `after_heartbeat`, it is right after a heartbeat.
    `down` other processes of the leader's type crash at the same time. The trial is determined by `seed`.

    Raises:
        NoStableLeaderError: No stable leader was elected before the crash.
    """
    elections = measure_failovers(
        processes, sizes, world, timers, seed, 1, limit=limit, down=down, after_heartbeat=after_heartbeat
    )
    return next(elections)


def measure_failovers(
    processes: Processes,
    sizes: Mapping[str, int],
    world: World,
    timers: Timings,
    seed: int,
    count: int,
    *,
    limit: float = LIMIT_SECONDS,
    down: int = 0,
    after_heartbeat: bool = False,
) -> Iterator[Election]:
    """Yield `count` trials like that of `measure_failover`, run consecutively in one cluster.

    Crashed processes restart, and the next trial begins once the cluster has settled and the leader is stable again,
    so the trials are independent. This requires processes that can restart.

    Raises:
        NoStableLeaderError: No stable leader was elected before a crash.
    """
    trial: Trial | None = None
    for number in range(count):
        if trial is None:
            trial = Trial(processes, sizes, world, timers, f"{seed} {number}", limit)
        leader = trial.wait_for_stable_leader()
        if after_heartbeat:
            trial.to_heartbeat(leader)
        else:
            trial.run(trial.random.uniform(0.0, trial.period(leader)))
            while not trial.cluster.is_confirmed(leader):  # it was deposed without a crash
                leader = trial.wait_for_stable_leader()
                trial.run(trial.random.uniform(0.0, trial.period(leader)))
        election = trial.crash(leader, down)
        yield election
        if election.limited:
            trial.close()
            trial = None
        else:
            trial.restart()
    if trial is not None:
        trial.close()


def measure_idle_run(
    processes: Processes,
    sizes: Mapping[str, int],
    world: World,
    timers: Timings,
    seed: int,
    seconds: float,
    *,
    limit: float = LIMIT_SECONDS,
) -> Idle:
    """Run a cluster with a stable leader for `seconds` without crashes. The run is determined by `seed`.

    Raises:
        NoStableLeaderError: No stable leader was elected at the start.
    """
    trial = Trial(processes, sizes, world, timers, f"idle {seed}", limit)
    trial.wait_for_stable_leader()
    cluster = trial.cluster
    messages = cluster.messages
    tokens = cluster.tokens
    start_time = cluster.now
    samples = max(int(seconds * 2), 20)
    moments = sorted(trial.random.uniform(0.0, seconds) for _ in range(samples))
    led = 0
    for moment in moments:
        trial.run_alone(start_time + moment)
        led += any(map(cluster.is_confirmed, cluster.processes))
    trial.run_alone(start_time + seconds)
    result = Idle(seconds, cluster.messages - messages, cluster.tokens - tokens, seconds * led / samples)
    trial.close()
    return result
