"""Calculate how often the lease of a healthy leader lapses, which cancels its work although nobody replaces it.

A heartbeat renews the lease, counted from when it was sent, as soon as a quorum has answered it. The lease lapses if
no answer to a later heartbeat arrives before it ends, because messages are late or lost, or because a process pauses.
Pauses of different processes may overlap or follow each other. A process may pause again as soon as it has resumed.
The rate follows from the distributions of the environment, so it needs no sampling. Times are rounded up throughout.
"""

import math
from bisect import bisect_right
from collections.abc import Iterable, Sequence
from functools import cache, lru_cache
from itertools import accumulate, pairwise

from oneleader.sizing.trials.distributions import Distribution
from oneleader.sizing.trials.world import Pauses, World
from oneleader.spec.immutable import immutable

PROCESSING_SECONDS = 0.005
"""The time that is added to each round trip for late timers, sockets and handlers."""
JITTER_FACTOR = 1.25
"""The factor by which a round trip may exceed the stated one."""
PHASES = 48
"""The number of moments within a heartbeat period at which a pause may begin."""
DELAY_STEPS = 256
"""The number of steps in which the delay of a heartbeat is raised to the length of the lease."""
TAIL_LEVELS = (*(1 - step / 32 for step in range(30)), *(0.08 / 1.3**step for step in range(100)))
"""The tail probabilities at which a distribution is cut into discrete values."""
LONGEST_SERIES = 12
"""The number of pauses in a row that is taken to outlast any lease."""
LONGEST_SECONDS = 86_400.0
"""The time that stands for the infinite end of a distribution in its mean."""


@immutable
class _Tail:
    """A discrete distribution. `beyond[i]` is the probability of `values[i]` or more.

    `moments[i]` is the part of the mean that these values contribute.
    """

    values: tuple[float, ...]
    beyond: tuple[float, ...]
    moments: tuple[float, ...]

    def exceeds(self, seconds: float) -> float:
        return self.beyond[bisect_right(self.values, seconds)]

    def average_excess(self, seconds: float) -> float:
        """Return the mean time by which a value exceeds `seconds`."""
        first = bisect_right(self.values, seconds)
        return max(self.moments[first] - seconds * self.beyond[first], 0.0)


@immutable
class _Answers:
    """A decision diagram that tells whether the followers that answer form a quorum with the leader.

    Vertex 0 stands for a quorum, and vertex 1 for none. Each of the further `vertices` has the one-way distance to a
    follower, and the earlier vertices that apply if it answers and if it does not.
    """

    vertices: tuple[tuple[float, int, int], ...]
    root: int


@immutable
class _Place:
    """What a leader needs from its followers, normally and while each of them pauses, and the longest distance."""

    everyone: _Answers
    without_each: tuple[_Answers, ...]
    farthest: float


def estimate_lapse_rate(
    world: World, nodes: int, lease: float, heartbeat: float, quorums: frozenset[int] | None = None
) -> float:
    """Return the lapses per second in a cluster of `nodes`, if the leader is in the least favourable place.

    `quorums` has the bit set of each quorum, or is None for majorities.
    """
    places = _list_places(world.distances or ((0.0,) * nodes,) * nodes, quorums)
    return max(_Leader(world, place, lease, heartbeat).estimate_rate() for place in places)


@lru_cache(maxsize=8)
def _list_places(distances: tuple[tuple[float, ...], ...], quorums: frozenset[int] | None) -> frozenset[_Place]:
    places = set()
    for own, row in enumerate(distances):
        followers = sorted((other for other in range(len(row)) if other != own), key=row.__getitem__)
        rests = ([other for other in followers if other != paused] for paused in followers)
        everyone, *without_each = (_build_answers(row, own, group, quorums) for group in (followers, *rests))
        places.add(_Place(everyone, tuple(without_each), row[followers[-1]]))
    return frozenset(places)


def _build_answers(
    distances: Sequence[float], leader: int, followers: Sequence[int], quorums: frozenset[int] | None
) -> _Answers:
    # For majorities, a count replaces the bit set, so that the work does not grow exponentially.
    weights = [1 if quorums is None else 1 << number for number in range(len(distances))]
    vertices: dict[tuple[float, int, int], int] = {}

    @cache
    def decide(position: int, members: int) -> int:
        if position == len(followers):
            return int(2 * members <= len(distances) if quorums is None else members not in quorums)
        follower = followers[position]
        present, absent = decide(position + 1, members + weights[follower]), decide(position + 1, members)
        if present == absent:
            return present
        return vertices.setdefault((distances[follower], present, absent), len(vertices) + 2)

    root = decide(0, weights[leader])
    return _Answers(tuple(vertices), root)


@immutable
class _Leader:
    world: World
    place: _Place
    lease: float
    heartbeat: float

    def estimate_rate(self) -> float:
        rate = self._miss_all(self.lease - self.heartbeat, self.place.everyone) / self.heartbeat
        if (pauses := self.world.pauses) is not None:
            chance = self._lapse_in_own_pause(pauses) + self._lapse_in_other_pauses(pauses)
            rate += (chance + self._lapse_in_repeated_pauses(pauses)) / pauses.apart
        return rate

    def _miss_one(self, seconds: float, answers: _Answers) -> float:
        """Return the probability that no quorum answers a heartbeat within `seconds`."""
        answered, trips = (1 - self.world.loss) ** 2, _tabulate_round_trips(self.world.delay)
        chances = [0.0, 1.0]
        for distance, present, absent in answers.vertices:
            longest = (seconds - PROCESSING_SECONDS) / JITTER_FACTOR - 2 * distance
            late = min(1 - answered + answered * trips.exceeds(longest), 1.0)
            chances.append(late * chances[absent] + (1 - late) * chances[present])
        return chances[answers.root]

    def _miss_all(self, seconds: float, answers: _Answers) -> float:
        """Return the probability that neither the next heartbeat nor a later one is answered within `seconds`."""
        chance = 1.0
        while seconds > 0 and chance > 0:
            chance *= self._miss_one(seconds, answers)
            seconds -= self.heartbeat
        return chance

    def _lapse_in_own_pause(self, pauses: Pauses) -> float:
        """Return the probability that a pause of the leader, which delays its next heartbeat, causes a lapse."""
        lost = self._miss_one(self.lease, self.place.everyone)
        step, chance = self.lease / DELAY_STEPS, 0.0
        delays = [self._end_after(pauses, number * step) for number in range(DELAY_STEPS + 1)]
        for number, (earlier, later) in enumerate(pairwise(delays), 1):
            if earlier > later:
                left = self.lease - max(number * step, self.heartbeat)
                # Each lost heartbeat before the pause leaves one period less.
                losses = range(max(math.ceil(left / self.heartbeat), 0) + 1 if lost else 1)
                misses = (lost**n * self._miss_all(left - n * self.heartbeat, self.place.everyone) for n in losses)
                # The followers may hold up the first heartbeat after the pause, or the last ones before it.
                overlaps = 2 * self._miss_in_pauses(pauses, self.lease - number * step)
                chance += (earlier - later) * min(sum(misses) + overlaps, 1.0)
        return min(chance + delays[-1], 1.0)

    def _miss_in_pauses(self, pauses: Pauses, seconds: float) -> float:
        """Return how much likelier the followers' pauses make it that no quorum answers within `seconds` from now."""
        lengths, answers = _tabulate_lengths(pauses.lasting), self.place.everyone
        lost, delay = 1 - (1 - self.world.loss) ** 2, self.world.delay.quantile(0.5)
        with_pauses, without_pauses = [0.0, 1.0], [0.0, 1.0]
        for distance, present, absent in answers.vertices:
            slack = seconds - 2 * JITTER_FACTOR * (delay + distance) - PROCESSING_SECONDS
            silent = lost ** max(math.ceil(slack / self.heartbeat), 0)
            paused = min(lengths.average_excess(slack) / pauses.apart, 1.0)
            for chances, late in ((with_pauses, silent + (1 - silent) * paused), (without_pauses, silent)):
                chances.append(late * chances[absent] + (1 - late) * chances[present])
        return max(with_pauses[answers.root] - without_pauses[answers.root], 0.0)

    def _lapse_in_other_pauses(self, pauses: Pauses) -> float:
        """Return the sum over the followers of the probability that one of its pauses causes a lapse."""
        return self._count_needed_followers() * self._end_after(pauses, self.lease - self._trip)

    def _lapse_in_repeated_pauses(self, pauses: Pauses) -> float:
        """Return a bound on the probability that a pause causes a lapse only together with the next ones.

        The lease is not renewed between two pauses if the leader runs for less than a round trip, or if a follower has
        no time to answer. A series can outlast the lease only if one of its pauses outlasts an equal share of it.
        """
        chance, alone = 0.0, self._end_after(pauses, self.lease - self._trip)
        for processes, gap in ((1.0, self._trip), (self._count_needed_followers(), PROCESSING_SECONDS)):
            again = -math.expm1(-gap / pauses.apart)
            for count in range(2, LONGEST_SERIES + 1):
                seconds = self.lease - self._trip - (count - 1) * gap
                is_long = min(count * self._end_after(pauses, seconds, count), 1.0) if count < LONGEST_SERIES else 1.0
                chance += processes * again ** (count - 1) * min(is_long, 1 - alone)
        return chance

    @property
    def _trip(self) -> float:
        return 2 * JITTER_FACTOR * (self.world.delay.quantile(0.5) + self.place.farthest) + PROCESSING_SECONDS

    def _count_needed_followers(self) -> float:
        """Return the sum over the followers of the probability that the others do not renew the lease."""
        return sum(self._miss_all(self.lease - self.heartbeat, others) for others in self.place.without_each)

    def _end_after(self, pauses: Pauses, seconds: float, repeats: int = 1) -> float:
        """Return the probability that `repeats` times a pause ends more than `seconds` after the last heartbeat."""
        lengths = _tabulate_lengths(pauses.lasting)
        phases = (self.heartbeat * (number + 1) / PHASES for number in range(PHASES))
        return sum(lengths.exceeds((seconds - phase) / repeats) for phase in phases) / PHASES


def _discretize(distribution: Distribution) -> list[tuple[float, float]]:
    """Return pairs of a time and its probability."""
    return [(distribution.quantile(1 - low), high - low) for high, low in pairwise((*TAIL_LEVELS, 0.0))]


def _tabulate(outcomes: Iterable[tuple[float, float]]) -> _Tail:
    values, chances = zip(*sorted(outcomes), strict=True)
    parts = [min(value, LONGEST_SECONDS) * chance for value, chance in zip(values, chances, strict=True)]
    beyond, moments = (tuple(accumulate(reversed(terms), initial=0.0))[::-1] for terms in (chances, parts))
    return _Tail(values, beyond, moments)


@lru_cache(maxsize=8)
def _tabulate_lengths(distribution: Distribution) -> _Tail:
    return _tabulate(_discretize(distribution))


@lru_cache(maxsize=8)
def _tabulate_round_trips(delay: Distribution) -> _Tail:
    outcomes = _discretize(delay)
    return _tabulate((there + back, first * second) for there, first in outcomes for back, second in outcomes)
