"""The samples collected for one timer setting, and the estimates derived from them."""

import math
from collections.abc import Sequence
from dataclasses import field
from functools import cached_property
from statistics import NormalDist

from oneleader.sizing.trials.estimates import (
    CONFIDENCE,
    Estimate,
    estimate_mean,
    estimate_poisson_rate,
    estimate_probability,
    estimate_quantile,
)
from oneleader.sizing.trials.importance_sampling import Windows
from oneleader.sizing.trials.settings import Setting
from oneleader.sizing.trials.trials import Election, Idle
from oneleader.spec.immutable import immutable

SECONDS_PER_DAY = 86_400.0
MIN_COUNTED_ELECTIONS = 5
"""With this many directly counted spurious elections, importance sampling is unnecessary."""
MIN_SAMPLED_ELECTIONS = 10
"""The minimum number of windows with an election for an importance sampling estimate."""
COUNTED, FORCED, NONE_SEEN, UNSTABLE = "counted", "forced", "none seen", "unstable"
"""How the spurious election rate was obtained: counted, by importance sampling, not observed by either method, or
too high for any leader to last.
"""


@immutable
class FalseElections:
    """The rate of spurious elections per day, and the method that produced it."""

    per_day: Estimate
    how: str


@immutable
class Sample:
    """The raw trial results for one setting. Samples are merged with `+`."""

    elections: tuple[Election, ...] = ()
    windows: tuple[Windows, ...] = ()
    idle: tuple[Idle, ...] = ()
    nothing_rare: bool = False
    """Whether the environment has no rare events for importance sampling to amplify."""
    unstable: bool = False

    def __add__(self, other: Sample) -> Sample:
        return Sample(
            self.elections + other.elections,
            self.windows + other.windows,
            self.idle + other.idle,
            self.nothing_rare or other.nothing_rare,
            self.unstable or other.unstable,
        )


@immutable
class Measurement:
    """A setting, its sample and the derived estimates. Times are in seconds."""

    setting: Setting
    sample: Sample = field(default_factory=Sample)
    lapses_per_day: float = 0.0
    """The calculated rate at which the lease of a healthy leader lapses."""

    @property
    def is_unstable(self) -> bool:
        return self.sample.unstable or not self.sample.elections

    @cached_property
    def ordered(self) -> Sequence[float]:
        return sorted(election.seconds for election in self.sample.elections)

    @cached_property
    def failover(self) -> Estimate:
        """The mean failover time."""
        return estimate_mean(self.ordered)

    @cached_property
    def median(self) -> Estimate:
        return estimate_quantile(self.ordered, 0.5)

    @cached_property
    def slow(self) -> Estimate:
        """The p99 failover time. It has no upper bound if the sample is too small or any trial hit the time limit."""
        estimate = estimate_quantile(self.ordered, 0.99)
        limited = sum(election.limited for election in self.sample.elections)
        return Estimate(estimate.value, estimate.low, math.inf) if limited else estimate

    @cached_property
    def split(self) -> Estimate:
        """The fraction of failovers that needed more than one round."""
        return estimate_probability(
            sum(election.split for election in self.sample.elections), len(self.sample.elections)
        )

    @cached_property
    def rounds(self) -> Estimate:
        """The mean number of election rounds."""
        return estimate_mean(
            [float(election.rounds) for election in self.sample.elections if not election.limited] or [math.inf]
        )

    @property
    def windows(self) -> int:
        """The number of importance sampling windows."""
        return sum(batch.count for batch in self.sample.windows)

    @property
    def waited(self) -> float:
        """The simulated seconds spent in crash-free runs."""
        return sum(run.seconds for run in self.sample.idle)

    @property
    def counted(self) -> int:
        """The number of spurious elections in the crash-free runs."""
        return sum(run.false_elections for run in self.sample.idle)

    @property
    def limited(self) -> int:
        """The number of failovers that hit the time limit."""
        return sum(election.limited for election in self.sample.elections)

    @cached_property
    def messages_per_second(self) -> float:
        """The message rate with a healthy leader."""
        return sum(run.messages for run in self.sample.idle) / self.waited if self.waited else math.nan

    @cached_property
    def false_elections(self) -> FalseElections:
        """The spurious election rate.

        The direct count is used if it is large enough or clearly exceeds the importance sampling estimate.
        """
        if self.is_unstable:
            return FalseElections(Estimate(math.inf, math.inf, math.inf), UNSTABLE)
        count = self.counted
        direct = estimate_poisson_rate(self.counted, self.waited / SECONDS_PER_DAY)
        weighted = estimate_election_rate(self.sample.windows)
        if count < MIN_COUNTED_ELECTIONS and weighted is not None and weighted.high >= direct.low:
            return FalseElections(weighted, FORCED)
        return FalseElections(direct, COUNTED if count else NONE_SEEN)

    @property
    def interruptions_per_day(self) -> float:
        """The rate at which a healthy leader is interrupted. Whatever deposes a leader usually ends its lease first."""
        return max(self.false_elections.per_day.value, self.lapses_per_day)


def estimate_election_rate(windows: Sequence[Windows], confidence: float = CONFIDENCE) -> Estimate | None:
    """Estimate elections per day from the window weights, or return None if too few windows had an election.

    The interval is log-normal, which suits sums of weights that span orders of magnitude. It is widened according to
    Kish's effective sample size.
    """
    weights = [weight for batch in windows for weight in batch.weights]
    if len(weights) < MIN_SAMPLED_ELECTIONS or not (total := sum(weights)):
        return None
    count = sum(batch.count for batch in windows)
    squares = sum((weight / total) ** 2 for weight in weights)  # The square of a tiny weight itself would be zero.
    value = total / sum(batch.seconds for batch in windows) * SECONDS_PER_DAY
    relative = math.sqrt(max(squares - 1 / count, 0.0))
    effective = 1 / squares
    factor = 1 + 4 / effective
    spread = math.sqrt(math.log1p(relative**2)) * NormalDist().inv_cdf((1 + confidence) / 2) * factor
    return Estimate(value, value * math.exp(-spread), value * math.exp(spread))
