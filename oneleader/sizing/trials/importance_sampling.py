"""Estimate the rate of spurious elections by importance sampling, when they are too rare to count directly.

Within short time windows, rare events are made likely: several consecutive messages from the leader to some followers
are lost or late, or processes pause. Every random draw is recorded, so the likelihood ratio of each window is known,
and its outcome is weighted by the inverse. The estimate is therefore unbiased for any proposal.

The proposal is a mixture: each window uses one kind of rare event, or none, and the likelihood ratio is taken against
the whole mixture. A weight thus never exceeds the inverse of the share of unbiased windows, so no single window can
ruin an estimate (T. Hesterberg, "Weighted average importance sampling and defensive mixture distributions",
Technometrics 37, 1995).

Windows are allotted to the mixture's components evenly instead of at random, which does not change the expectation (E.
Veach and L. J. Guibas, "Optimally combining sampling techniques for Monte Carlo rendering", SIGGRAPH 1995).

Each kind of rare event has a fixed share of the windows, and each rarity level a fixed share of its kind, so that none
is missed. The tests compare the estimates with a closed form, for rates from one election in minutes to one in 10^15
years, and with plain sampling where that is feasible.
"""

import math
from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import accumulate

from oneleader.runtime.protocol.process import Name
from oneleader.sizing.trials.biased_draws import Tilt, build_proposal
from oneleader.sizing.trials.trials import LIMIT_SECONDS, Processes, Timings, Trial
from oneleader.sizing.trials.world import World
from oneleader.spec.immutable import immutable

UNBIASED_FRACTION = 0.1
"""The fraction of windows that are sampled without bias."""
GOLDEN = (math.sqrt(5) - 1) / 2
"""The fractional parts of this number's multiples form a low-discrepancy sequence on [0, 1)."""
MIN_RARE_EVENT_PROBABILITY = 0.8
"""The minimum probability of a rare event under the proposal."""


@immutable
class Windows:
    """The weights of the windows that had an election, and the number and total counted time of all windows."""

    weights: tuple[float, ...]
    count: int
    seconds: float

    @property
    def hits(self) -> int:
        return len(self.weights)


@immutable
class Proposals:
    """The proposal distributions for the rare events of a window."""

    delays: tuple[Tilt | None, ...]
    """The proposals for the delays of consecutive messages to a victim. The first has to be delayed the longest."""
    first: range
    """The possible indices, within the window, of the first delayed message."""
    pauses: Tilt | None
    """The proposal for the length of a pause, or None if processes never pause."""
    paused: tuple[float, float]
    """The earliest and latest start of a forced pause, in seconds from the start of the window."""
    listeners: frozenset[str]
    """The process types that receive the leader's heartbeats. Victims are chosen among them."""
    before: float
    """The warm-up time in seconds. It is long enough that no counted election has a cause before the window."""
    counted: float

    @property
    def seconds(self) -> float:
        return self.before + self.counted


def build_proposals(trial: Trial, leader: Name, timer: str | None) -> Proposals | None:
    """Build the proposals for events that can depose `leader`, or return None if there are no such events.

    `timer` names the election timer, whose durations determine which delays and pauses matter.
    """
    world = trial.world
    period = trial.period(leader)
    timers = [candidate for process in trial.cluster.processes.values() for candidate in process.timers.values()]
    named = [candidate for candidate in timers if candidate.name == timer] or timers
    shortest = min(candidate.shortest for candidate in named)
    longest = max(candidate.longest for candidate in named)
    before = longest + 2 * period + trial.slow + (4 * world.asks if trial.asks else 0.0)
    in_a_row = math.ceil(longest / period) if period else 1
    bad = max(MIN_RARE_EVENT_PROBABILITY, 1 - 1 / (in_a_row + 1))
    late = [
        (max(shortest - earlier, period / 4), max(longest - earlier, period / 4))
        for earlier in ((index + 1) * period for index in range(in_a_row))
    ]
    delays = tuple(build_proposal(world.delay, world.loss, *times, bad) for times in late)
    pauses = None
    if world.pauses is not None:
        lasting = world.pauses.lasting
        pauses = build_proposal(lasting, 0.0, max(shortest - period, 0.0), longest, MIN_RARE_EVENT_PROBABILITY) or Tilt(
            (0.0, 1.0), (1.0,)
        )
    if not any(delays) and pauses is None:
        return None
    # The cause of a counted election starts at most the longest timeout before the counted part, and at least the
    # shortest timeout before its end.
    begins = before - longest, before + longest - max(shortest - period, 0.0)
    first = range(int(begins[0] / period), math.ceil(begins[1] / period) + 1) if period else range(1)
    return Proposals(delays, first, pauses, begins, _find_listeners(trial, leader), before, longest)


def _find_listeners(trial: Trial, leader: Name) -> frozenset[str]:
    """Return the process types that the leader sends to within 1.5 heartbeat periods, or all types if it is silent."""
    others = [name for name in trial.cluster.processes if name != leader]
    for name in others:
        trial.cluster.watch_link(leader, name)
    trial.run(1.5 * trial.period(leader))
    kinds = frozenset(name.kind for name in others if trial.cluster.unwatch_link(leader, name))
    return kinds or frozenset(name.kind for name in others)


def sample_windows(
    processes: Processes,
    sizes: Mapping[str, int],
    world: World,
    timers: Timings,
    seed: int,
    count: int,
    timer: str | None = None,
    *,
    limit: float = LIMIT_SECONDS,
) -> Windows | None:
    """Sample `count` consecutive windows in one cluster, each starting with a stable leader.

    The result is determined by `seed`. It is None if the environment has no rare events.

    Raises:
        NoStableLeaderError: No stable leader was elected within `limit` seconds.
    """
    trial = Trial(processes, sizes, replace(world, pauses=None), timers, f"windows {seed}", limit)
    trial.world = world
    weights: list[float] = []
    luck = None
    share = trial.random.random()
    for number in range(count):
        leader = trial.wait_for_stable_leader()
        trial.run(trial.random.uniform(0.0, trial.period(leader)))
        while not trial.cluster.is_confirmed(leader):
            leader = trial.wait_for_stable_leader()
        if luck is None:
            luck = build_proposals(trial, leader, timer)
            if luck is None:
                return None
            leader = trial.wait_for_stable_leader()
        # Stratify, so that each component gets its share of the windows, and not only on average.
        weight = _Window(trial, leader, luck).weight((share + number * GOLDEN) % 1.0)
        if weight:
            weights.append(weight)
    trial.close()
    return Windows(tuple(weights), count, count * luck.counted if luck is not None else 0.0)


class _Window:
    """One window, with its random draws and their likelihood ratio."""

    def __init__(self, trial: Trial, leader: Name, luck: Proposals) -> None:
        self.trial, self.leader, self.luck = trial, leader, luck
        self.others = [name for name in trial.cluster.processes if name != leader and name.kind in luck.listeners]
        self.numbers: list[list[float]] = []
        """The uniform numbers drawn for the messages to each follower, in order."""
        self.paused: dict[Name, float] = {}
        """For each process, the likelihood ratio of its pauses under the component that forces one of them."""
        self.modes = self._list_modes()

    def _list_modes(self) -> list[tuple[float, str, int]]:
        """Return the mixture's components as (probability, kind, number of victims)."""
        modes: list[tuple[float, str, int]] = []
        victims = sorted({1, 2, len(self.others) // 2, len(self.others)} & set(range(1, len(self.others) + 1)))
        if any(self.luck.delays):
            modes += [(2.0 if count == 1 else 1.0, "messages", count) for count in victims]
        if self.luck.pauses is not None:
            modes += [(4.0, "leader", 0), (1.0, "other", 0)]
        total = sum(share for share, _, _ in modes)
        return [
            (UNBIASED_FRACTION, "none", 0),
            *((share / total * (1 - UNBIASED_FRACTION), kind, count) for share, kind, count in modes),
        ]

    def weight(self, place: float) -> float:
        """Simulate the window with the mixture component at position `place` in [0, 1).

        Return the importance weight if an election occurred in the counted part, and 0 otherwise.
        """
        trial, cluster, luck, random = self.trial, self.trial.cluster, self.luck, self.trial.random
        ends = list(accumulate(share for share, _, _ in self.modes))
        _, kind, count = self.modes[min(bisect_right(ends, place), len(ends) - 1)]
        victims = set(random.sample(self.others, count)) if kind == "messages" else set()
        first = random.choice(luck.first)
        for name in self.others:
            tilts = luck.delays if name in victims else ()
            forced = [math.nan if tilt is None else tilt.draw(random) for tilt in tilts]
            cluster.watch_link(self.leader, name, first, forced)
        if luck.pauses is not None:
            paused = {"leader": self.leader, "other": random.choice(self.others)}.get(kind)
            for name in cluster.processes:
                self._schedule_pauses(name, name == paused)
        began = cluster.now
        counts = cluster.run_until_deposed(luck.seconds, self.leader) and cluster.now - began >= luck.before
        # This omits the messages that the leader sends while it steps down, which cannot have caused that.
        self.numbers = [cluster.unwatch_link(self.leader, name) for name in self.others]
        trial.wake()
        return 1 / self._compute_ratio() if counts else 0.0

    def _schedule_pauses(self, name: Name, is_chosen: bool) -> None:
        """Schedule a process's pauses in the window as a Poisson process, with one extra pause if `is_chosen`."""
        pauses, tilt, random, seconds = self.trial.world.pauses, self.luck.pauses, self.trial.random, self.luck.seconds
        assert pauses is not None and tilt is not None
        first, last = self.luck.paused
        events: list[tuple[float, float]] = []
        at = random.expovariate(1 / pauses.apart)
        while at < seconds:
            events.append((at, random.random()))
            at += random.expovariate(1 / pauses.apart)
        if is_chosen:
            events.append((random.uniform(first, last), tilt.draw(random)))
        for at, number in events:
            self.trial.pause_at(name, at, pauses.lasting.quantile(1 - number))
        ratios = [tilt.ratio(number) for at, number in events if first <= at <= last]
        self.paused[name] = pauses.apart / (last - first) * sum(ratios)

    def _compute_ratio(self) -> float:
        """Return the likelihood ratio of all draws under the whole mixture, relative to the true distribution."""
        total = 0.0
        by_victims = self._compute_message_ratios()
        for share, kind, count in self.modes:
            match kind:
                case "messages":
                    total += share * by_victims[count]
                case "leader":
                    total += share * self.paused[self.leader]
                case "other":
                    total += share * sum(self.paused[name] for name in self.others) / len(self.others)
                case _:
                    total += share
        return total

    def _compute_message_ratios(self) -> list[float]:
        """Return the likelihood ratio of the messages for each victim count, averaged over victims and first
        messages.
        """
        luck = self.luck
        count = len(self.others)
        totals = [0.0] * (count + 1)
        for first in luck.first:
            ratios = [_multiply_ratios(luck.delays, draws[first : first + len(luck.delays)]) for draws in self.numbers]
            for victims, value in enumerate(_elementary_symmetric(ratios)):
                totals[victims] += value / math.comb(count, victims) / len(luck.first)
        return totals


def _multiply_ratios(tilts: Sequence[Tilt | None], numbers: Sequence[float]) -> float:
    pairs = zip(tilts, numbers, strict=False)
    return math.prod(tilt.ratio(number) for tilt, number in pairs if tilt is not None)


def _elementary_symmetric(numbers: Sequence[float]) -> list[float]:
    """Return the elementary symmetric polynomials of `numbers`, indexed by degree."""
    sums = [1.0]
    for number in numbers:
        sums = [current + number * previous for current, previous in zip([*sums, 0.0], [0.0, *sums], strict=True)]
    return sums
