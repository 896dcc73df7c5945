"""A self-contained task of a sweep, which runs a batch of trials for one setting."""

from collections.abc import Mapping
from dataclasses import field, replace
from random import Random

from oneleader.modelcheck.liveness.timely.heartbeats import measure_heartbeat_interval
from oneleader.modelcheck.semantics.initial_states import Beginning, make_bare_model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.semantics.properties import is_quorum, quorum_definitions
from oneleader.sizing.trials.importance_sampling import Windows, sample_windows
from oneleader.sizing.trials.lapses import estimate_lapse_rate
from oneleader.sizing.trials.measurements import MIN_COUNTED_ELECTIONS, SECONDS_PER_DAY, Measurement, Sample
from oneleader.sizing.trials.settings import Setting
from oneleader.sizing.trials.timer_roles import Roles
from oneleader.sizing.trials.trials import (
    Election,
    NoStableLeaderError,
    Processes,
    Timings,
    measure_failovers,
    measure_idle_run,
)
from oneleader.sizing.trials.world import World
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import FaultKind, Protocol

TRIALS_PER_CLUSTER = 25
"""The number of consecutive trials that share one cluster."""
IDLE_RUN_PERIODS = 400
"""The length of a crash-free run in heartbeat periods, or in minimum timeouts if there is no heartbeat."""
ELECTION_LIMIT_TIMEOUTS = 20
"""The time limit of an election, as a multiple of the longest election timeout."""
RESOLUTION_SECONDS = 0.002
"""By how much a measured interval may exceed its timer, because messages take time and the figure is rounded."""
MAX_LISTED_NODES = 11
"""The largest cluster whose quorums are listed for the rate of lapses. Larger ones are assumed to use majorities."""


@immutable
class LeaseTimer:
    """The timer within which a process of type `kind` must be confirmed, and its shortest duration in the spec.

    Attributes:
        quorums: The bit set of each quorum, or None for majorities.
        interval: The seconds between two heartbeats of an idle leader, or None if they could not be measured.
        beat: The duration of the heartbeat timer in that measurement, if the spec has one.
    """

    kind: str
    name: str
    seconds: float
    quorums: frozenset[int] | None = None
    interval: float | None = None
    beat: float | None = None

    def find_interval(self, setting: Setting) -> float | None:
        """Return the seconds between two heartbeats. Without a measurement, each timeout is taken to send one."""
        if self.beat is None or setting.heartbeat is None:
            return self.interval
        is_longer = self.interval is not None and self.interval > self.beat + RESOLUTION_SECONDS
        return setting.heartbeat * self.interval / self.beat if self.interval and is_longer else setting.heartbeat


@immutable
class SweepParameters:
    """The parameters that all settings of a sweep share.

    Attributes:
        restarts: Whether crashed processes may restart.
        lease: The timer that limits a leader's lease, if it has one.
        timers: The durations of the timers that are not tuned, if they differ from the spec's.
    """

    sizes: Mapping[str, int]
    world: World
    roles: Roles
    restarts: bool
    seed: int
    down: int = 0
    lease: LeaseTimer | None = None
    timers: Timings = field(default_factory=dict)

    def list_timers(self, setting: Setting) -> Timings:
        return {**self.timers, **setting.timers(self.roles)}

    def start_measurement(self, setting: Setting) -> Measurement:
        """Return a measurement that has the rate of lapses, but no samples yet."""
        if self.lease is None or (interval := self.lease.find_interval(setting)) is None:
            return Measurement(setting)
        seconds, _ = self.list_timers(setting).get(self.lease.name, (self.lease.seconds, 0.0))
        nodes = self.sizes[self.lease.kind]
        rate = estimate_lapse_rate(self.world, nodes, seconds, interval, self.lease.quorums)
        return Measurement(setting, lapses_per_day=rate * SECONDS_PER_DAY)


def build_sweep(
    protocol: Protocol,
    sizes: Mapping[str, int],
    given: Beginning,
    world: World,
    roles: Roles,
    seed: int,
    timers: Timings,
) -> tuple[SweepParameters, Setting]:
    """Return the parameters of a sweep, and the setting that the spec has after `timers` have replaced its own."""
    declared = {timer.name: (timer.low / 1000, timer.high / 1000) for kind in protocol.kinds for timer in kind.timers}
    times, leader, lease = {**declared, **timers}, protocol.leader, None
    beat = None if roles.heartbeat is None else times[roles.heartbeat][1]
    if leader is not None and leader.confirmed_by is not None:
        name, quorums = leader.confirmed_by.timer, _list_quorums(protocol, leader.kind, sizes, given)
        interval = _measure_interval(protocol, sizes, given, timers)
        lease = LeaseTimer(leader.kind, name, times[name][0], quorums, interval, beat)
    restarts = any(fault.kind is FaultKind.RESTART for fault in protocol.faults)
    shortest, longest = times[roles.election]
    own = Setting(shortest, longest - shortest, beat, True)
    return SweepParameters(sizes, world, roles, restarts, seed, lease=lease, timers=timers), own


def _measure_interval(protocol: Protocol, sizes: Mapping[str, int], given: Beginning, timers: Timings) -> float | None:
    counts = tuple(sizes[kind.name] for kind in protocol.kinds)
    pace = Pace(timers=tuple((name, round(1000 * low), round(1000 * high)) for name, (low, high) in timers.items()))
    model = replace(make_bare_model(assign_founders(protocol, counts, None), counts), given=given, pace=pace)
    milliseconds = measure_heartbeat_interval(model)
    return None if milliseconds is None else milliseconds / 1000


def _list_quorums(protocol: Protocol, kind: str, sizes: Mapping[str, int], given: Beginning) -> frozenset[int] | None:
    """Return the bit set of each quorum of a process type, unless majorities stand for them."""
    model = replace(make_bare_model(protocol, tuple(sizes[own.name] for own in protocol.kinds)), given=given)
    if sizes[kind] > MAX_LISTED_NODES or kind not in dict(quorum_definitions(model)):
        return None
    return frozenset(
        bits
        for bits in range(1 << sizes[kind])
        if is_quorum(model, kind, frozenset(number for number in range(sizes[kind]) if bits >> number & 1))
    )


@immutable
class Probe:
    """A batch of failover trials, importance sampling windows and crash-free runs for one setting.

    `part` numbers the probes of a setting, so that each gets different seeds.
    """

    ground: SweepParameters
    setting: Setting
    part: int
    failovers: int
    windows: int = 0
    stretches: int = 0

    def __call__(self, processes: Processes) -> Sample:
        ground = self.ground
        timers = ground.list_timers(self.setting)
        seeds = Random(f"{ground.seed} {self.setting} {ground.down} {self.part}")
        limit = ELECTION_LIMIT_TIMEOUTS * (self.setting.start + self.setting.spread)
        try:
            stretches = tuple(
                measure_idle_run(
                    processes, ground.sizes, ground.world, timers, seeds.getrandbits(48), self.stretch(), limit=limit
                )
                for _ in range(self.stretches)
            )
            batches: tuple[Windows, ...] = ()
            nothing_rare = False
            if self.windows and sum(run.false_elections for run in stretches) < MIN_COUNTED_ELECTIONS:
                forced = sample_windows(
                    processes,
                    ground.sizes,
                    ground.world,
                    timers,
                    seeds.getrandbits(48),
                    self.windows,
                    ground.roles.election,
                    limit=limit,
                )
                batches, nothing_rare = ((forced,), False) if forced is not None else ((), True)
            elections: list[Election] = []
            batch_size = TRIALS_PER_CLUSTER if ground.restarts else 1
            for done in range(0, self.failovers, batch_size):
                elections += list(
                    measure_failovers(
                        processes,
                        ground.sizes,
                        ground.world,
                        timers,
                        seeds.getrandbits(48),
                        min(batch_size, self.failovers - done),
                        limit=limit,
                        down=ground.down,
                    )
                )
        except NoStableLeaderError:
            return Sample(unstable=True)
        return Sample(tuple(elections), batches, stretches, nothing_rare)

    def stretch(self) -> float:
        return IDLE_RUN_PERIODS * (self.setting.heartbeat or self.setting.start)
