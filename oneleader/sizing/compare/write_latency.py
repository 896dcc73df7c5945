"""Estimate the latency of a quorum write by Monte Carlo sampling of message and disk latencies.

The leader writes to its disk and simultaneously sends the write to all other processes of the quorum's type. Each of
them writes to disk and replies. The write completes when the leader's disk write is done and the processes that have
replied form a quorum with the leader, by the spec's definition. All latencies are sampled independently.
"""

from collections.abc import Callable, Sequence
from random import Random

from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import is_quorum
from oneleader.sizing.compare.quorums import iter_leader_contributions, quorum_kind
from oneleader.sizing.trials.distributions import Distribution
from oneleader.sizing.trials.estimates import Estimate, estimate_mean, estimate_quantile
from oneleader.spec.immutable import immutable


@immutable
class Writes:
    """Write latencies in seconds, with 95 % confidence intervals."""

    mean: Estimate
    percentile_99: Estimate
    samples: int


def writes_of(model: Model, delay: Distribution, store: Distribution, samples: int, seed: int) -> Writes | None:
    """Sample the latency of writes by any leader. The result is None if no leader can gather a quorum."""
    return sample_writes(model, delay, store, samples, seed, None, lambda _leader, _follower: 0.0)


def sample_writes(
    model: Model,
    delay: Distribution,
    store: Distribution,
    samples: int,
    seed: int,
    leader_numbers: Sequence[int] | None,
    distance: Callable[[int, int], float],
) -> Writes | None:
    """Sample the latency of writes by some leaders. `distance` is added to the round trip from leader to follower."""
    kind = quorum_kind(model)
    memo: dict[frozenset[int], bool] = {}
    if kind is None or not _contains_quorum(model, kind, frozenset(range(model.size(kind))), memo):
        return None
    random = Random(f"writes {seed} {model.sizes}")
    candidates = (
        list(iter_leader_contributions(model, kind))
        if leader_numbers is None
        else [frozenset({n}) for n in leader_numbers]
    )
    followers = {
        leader: [
            (number, sum(distance(own, number) for own in leader))
            for number in range(model.size(kind))
            if number not in leader
        ]
        for leader in candidates
    }
    uniform, to_delay, to_store = random.random, delay.quantile, store.quantile
    times = []
    for _ in range(samples):
        leader = random.choice(candidates)
        disk_latency = to_store(uniform())
        replies = [
            (to_delay(uniform()) + to_store(uniform()) + to_delay(uniform()) + extra, number)
            for number, extra in followers[leader]
        ]
        replies.sort()
        times.append(max(disk_latency, _time_to_quorum(model, kind, leader, replies, memo)))
    times.sort()
    return Writes(estimate_mean(times), estimate_quantile(times, 0.99), len(times))


def _time_to_quorum(
    model: Model,
    kind: str,
    leader: frozenset[int],
    replies: list[tuple[float, int]],
    memo: dict[frozenset[int], bool],
) -> float:
    """Return the time at which the replies complete a quorum, or 0 if the leader alone is a quorum."""
    members, elapsed = leader, 0.0
    for arrival, number in replies:
        if _contains_quorum(model, kind, members, memo):
            break
        members, elapsed = members | {number}, arrival
    return elapsed


def _contains_quorum(model: Model, kind: str, members: frozenset[int], memo: dict[frozenset[int], bool]) -> bool:
    """Return whether some subset of `members` is a quorum."""
    if members not in memo:
        memo[members] = is_quorum(model, kind, members) or any(
            _contains_quorum(model, kind, members - {member}, memo) for member in members
        )
    return memo[members]
