"""A self-contained task of a sweep, which runs a batch of trials for one setting."""

from __future__ import annotations

from collections.abc import Mapping
from random import Random

from oneleader.spec.immutable import immutable
from oneleader.tools.tune.importance_sampling import Windows, sample_windows
from oneleader.tools.tune.measurements import MIN_COUNTED_ELECTIONS, Sample
from oneleader.tools.tune.settings import Setting
from oneleader.tools.tune.timer_roles import Roles
from oneleader.tools.tune.trials import Election, NoStableLeaderError, Processes, measure_failovers, measure_idle_run
from oneleader.tools.tune.world import World

TRIALS_PER_CLUSTER = 25
"""The number of consecutive trials that share one cluster."""
IDLE_RUN_PERIODS = 400
"""The length of a crash-free run in heartbeat periods, or in minimum timeouts if there is no heartbeat."""
ELECTION_LIMIT_TIMEOUTS = 20
"""The time limit of an election, as a multiple of the longest election timeout."""


@immutable
class SweepParameters:
    """The parameters that all settings of a sweep share. `restarts` tells whether crashed processes may restart."""

    sizes: Mapping[str, int]
    world: World
    roles: Roles
    restarts: bool
    seed: int
    down: int = 0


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
        timers = self.setting.timers(self.ground.roles)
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
