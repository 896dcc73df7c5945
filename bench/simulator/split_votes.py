"""Model Raft's split votes as a Markov chain, as an independent check of the simulator.

Timeouts are uniform, latency is constant, no message is lost and there are no disk writes. In each round, the first
running server to time out requests votes. Servers that time out before the request arrives vote for themselves, and all
others vote for the first. The round elects the first if enough voters remain, and is split otherwise. The candidates'
timers have then run since they became candidates, and the voters' since they voted, so the next round depends only on
the number of candidates. The states of the chain are that number and the initial state, in which the last heartbeat has
reset all timers at once.

D. Ongaro ("Consensus: Bridging Theory and Practice", 2014, chapter 9) treats the rounds as independent and gives a
closed form for the first (`closed_form`). The only approximation here is that the candidates after the first time out
at independent, uniform times. This is exact in the first round and nearly so later.
"""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

INTEGRATION_STEPS = 20_000
"""The number of steps in the numerical integration over the time of the first timeout."""

Numbers = NDArray[np.float64]


@dataclass(frozen=True)
class Cluster:
    """A cluster in which `up` of `servers` servers run. Times are in seconds. `shortest` must exceed a round trip."""

    servers: int
    up: int
    shortest: float
    longest: float
    latency: float

    @property
    def most_candidates(self) -> int:
        """The largest number of candidates with which the first one still wins."""
        return self.up - self.servers // 2


@dataclass(frozen=True)
class Round:
    """The outcome of a round.

    `candidates[n]` is the probability of n candidates. `begins` is the expected start of the round, measured from the
    first timeout of the previous round or from the arrival of the last heartbeat.
    """

    candidates: tuple[float, ...]
    begins: float


@dataclass(frozen=True)
class Elections:
    """The solution of the chain.

    `rounds` is the expected number of rounds, and `at_most` has the probabilities that 1, 2, ... rounds suffice.
    `until_won` is the expected seconds from the arrival of the last heartbeat to the winner's timeout.
    """

    split: float
    """The probability that the first round is split."""
    split_again: tuple[float, ...]
    """The probability of another split, by the previous round's number of candidates, from the fewest that split."""
    rounds: float
    at_most: tuple[float, ...]
    until_won: float

    def seconds(self, latency: float) -> float:
        """Return the expected seconds from sending the last heartbeat until a new leader is confirmed.

        That heartbeat, the vote request, the votes, the new heartbeat and its replies each take one latency.
        """
        return latency + self.until_won + 4 * latency


def closed_form(cluster: Cluster) -> float:
    """Return the probability that the first round is split.

    That happens if the first `most_candidates + 1` timeouts lie within one latency. This is the binomial tail Pr(D(c,
    s) <= l) in Ongaro, section 9.2.
    """
    part = cluster.latency / (cluster.longest - cluster.shortest)
    up = cluster.up
    return math.fsum(
        math.comb(up, k) * part**k * (1 - part) ** (up - k) for k in range(cluster.most_candidates, up + 1)
    )


def expected_earliest(cluster: Cluster) -> float:
    """Return the expected earliest timeout among the running servers (Ongaro, section 9.1)."""
    return cluster.shortest + (cluster.longest - cluster.shortest) / (cluster.up + 1)


def first_round(cluster: Cluster) -> Round:
    """Compute the first round, in which all timers were reset at the same time."""
    return _compute_round(cluster, [(cluster.up, "at once")])


def next_round(cluster: Cluster, candidates: int) -> Round:
    """Compute the round after a split among `candidates` candidates.

    The first candidate timed out at time 0, and the others up to one latency later. The remaining servers voted one
    latency after time 0.
    """
    groups = [(1, "at once"), (candidates - 1, "up to a latency later"), (cluster.up - candidates, "a latency later")]
    return _compute_round(cluster, [group for group in groups if group[0]])


def solve_chain(cluster: Cluster, most_rounds: int = 40) -> Elections:
    """Solve the absorbing Markov chain."""
    states = list(range(cluster.most_candidates + 1, cluster.up + 1))
    first, following = first_round(cluster), [next_round(cluster, state) for state in states]
    start = np.array([first.candidates[state] for state in states])
    move = np.array([[outcome.candidates[state] for state in states] for outcome in following]).reshape(len(states), -1)
    visits = start @ np.linalg.inv(np.eye(len(states)) - move)
    left, at_most = start, []
    for _ in range(most_rounds):
        at_most.append(1.0 - float(left.sum()))
        left = left @ move
    return Elections(
        split=float(start.sum()),
        split_again=tuple(float(row.sum()) for row in move),
        rounds=1.0 + float(visits.sum()),
        at_most=tuple(at_most),
        until_won=first.begins + float(visits @ np.array([outcome.begins for outcome in following])),
    )


def _compute_round(cluster: Cluster, groups: list[tuple[int, str]]) -> Round:
    """Integrate over the time and group of the first timeout, counting the servers that time out within one latency."""
    low, high = cluster.shortest, cluster.longest + cluster.latency
    width = (high - low) / INTEGRATION_STEPS
    moments: Numbers = np.linspace(low, high, INTEGRATION_STEPS, endpoint=False, dtype=np.float64) + width / 2
    later: Numbers = moments + cluster.latency
    chances = np.zeros((cluster.up + 1, INTEGRATION_STEPS))
    for place, (count, how) in enumerate(groups):
        others = [(number - (at == place), name) for at, (number, name) in enumerate(groups)]
        more = _count_distribution(cluster, others, moments, later)
        chances[1 : len(more) + 1] += count * _density(cluster, how, moments) * more
    total = chances.sum() * width
    return Round(
        tuple(float(row.sum() * width / total) for row in chances),
        float((chances.sum(axis=0) * moments).sum() * width / total),
    )


def _count_distribution(cluster: Cluster, groups: list[tuple[int, str]], moments: Numbers, later: Numbers) -> Numbers:
    """Return, for each n, the probability that exactly n servers time out between two times and none earlier."""
    probabilities = np.ones((1, len(moments)))
    for count, how in groups:
        before, after = _timeout_cdf(cluster, how, moments), _timeout_cdf(cluster, how, later)
        for _ in range(count):
            longer = np.zeros((len(probabilities) + 1, len(moments)))
            longer[:-1] += probabilities * (1 - after)
            longer[1:] += probabilities * (after - before)
            probabilities = longer
    return probabilities


def _density(cluster: Cluster, how: str, moments: Numbers) -> Numbers:
    """Return the probability density of the timeout of a server in a group."""
    spread = cluster.longest - cluster.shortest
    match how:
        case "at once" | "a latency later":
            since = moments - (cluster.latency if how == "a latency later" else 0.0)
            inside = (since >= cluster.shortest) & (since <= cluster.longest)
            return np.where(inside, 1 / spread, 0.0)
        case _:
            return (_uniform_cdf(cluster, moments) - _uniform_cdf(cluster, moments - cluster.latency)) / cluster.latency


def _timeout_cdf(cluster: Cluster, how: str, moments: Numbers) -> Numbers:
    """Return the probability that a server in a group has timed out by each time."""
    match how:
        case "at once":
            return _uniform_cdf(cluster, moments)
        case "a latency later":
            return _uniform_cdf(cluster, moments - cluster.latency)
        case _:
            earlier = moments - cluster.latency
            return (
                _integrate_uniform_cdf(cluster, moments) - _integrate_uniform_cdf(cluster, earlier)
            ) / cluster.latency


def _uniform_cdf(cluster: Cluster, moments: Numbers) -> Numbers:
    probabilities: Numbers = np.clip((moments - cluster.shortest) / (cluster.longest - cluster.shortest), 0.0, 1.0)
    return probabilities


def _integrate_uniform_cdf(cluster: Cluster, moments: Numbers) -> Numbers:
    """Return the integral of `_uniform_cdf`."""
    spread = cluster.longest - cluster.shortest
    inside = np.clip(moments, cluster.shortest, cluster.longest) - cluster.shortest
    integral: Numbers = inside**2 / (2 * spread) + np.maximum(moments - cluster.longest, 0.0)
    return integral
