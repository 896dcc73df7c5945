"""What is forced and weighed gives what would be found by waiting."""

import math
from collections.abc import Mapping
from typing import Any

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.sizing.trials.distributions import Constant, Exponential, Uniform
from oneleader.sizing.trials.estimates import estimate_poisson_rate
from oneleader.sizing.trials.importance_sampling import UNBIASED_FRACTION, Windows, sample_windows
from oneleader.sizing.trials.trials import measure_idle_run
from oneleader.sizing.trials.world import Pauses, World

pytestmark = pytest.mark.slow

RAFT: Mapping[str, Any] = {"node": PROCESS}
FIXED = Constant(0.001)


def rate(found: Windows | None) -> tuple[float, float]:
    """Elections a second, and the deviation of that as a part of it."""
    assert found is not None
    total = sum(found.weights)
    squares = sum(weight**2 for weight in found.weights)
    return total / found.seconds, math.sqrt(squares / total**2 - 1 / found.count)


def by_hand(nodes: int, shortest: float, longest: float, period: float, loss: float) -> float:
    """Elections a second where each message is lost alike and all take the same time: after each heartbeat that it
    has received, a follower runs out if all those are lost that come before its timer does, which is drawn once."""
    steps = 20_000
    durations = (shortest + (longest - shortest) * (step + 0.5) / steps for step in range(steps))
    runs_out = sum(loss ** math.floor(duration / period) for duration in durations) / steps
    return (nodes - 1) * (1 - loss) / period * runs_out


@pytest.mark.parametrize(
    ("nodes", "timers", "loss"),
    [
        (3, {"election": (0.15, 0.3), "heartbeat": (0.05, 0.05)}, 0.05),
        (5, {"election": (0.3, 0.5), "heartbeat": (0.1, 0.1)}, 0.001),
        (3, {"election": (0.3, 0.4), "heartbeat": (0.05, 0.05)}, 0.0001),
    ],
)
def test_spurious_election_rate_under_loss_matches_formula(
    nodes: int, timers: dict[str, tuple[float, float]], loss: float
) -> None:
    """From some an hour to one in a thousand million million years."""
    found, deviation = rate(sample_windows(RAFT, {"node": nodes}, World(FIXED, loss), timers, 1, 300, "election"))
    wanted = by_hand(nodes, *timers["election"], timers["heartbeat"][0], loss)
    assert deviation < 0.5
    assert found == pytest.approx(wanted, rel=4 * deviation)


@pytest.mark.exhaustive_cases("world1", "world2")
@pytest.mark.parametrize(
    "world",
    [
        World(FIXED, pauses=Pauses(5.0, Exponential(0.1))),
        World(FIXED, loss=0.15, pauses=Pauses(20.0, Uniform(0.0, 0.5))),
        World(Exponential(0.05), loss=0.05),
    ],
)
def test_importance_sampling_agrees_with_direct_simulation(world: World) -> None:
    timers = {"election": (0.15, 0.3), "heartbeat": (0.05, 0.05)}
    found, deviation = rate(sample_windows(RAFT, {"node": 3}, world, timers, 2, 300, "election"))
    waited = measure_idle_run(RAFT, {"node": 3}, world, timers, 1, 200.0)
    limits = estimate_poisson_rate(waited.false_elections, waited.seconds, 0.9999)
    assert waited.false_elections >= 5
    assert limits.low <= found * (1 + 3 * deviation)
    assert found * (1 - 3 * deviation) <= limits.high


def test_weights_are_bounded_by_inverse_unbiased_fraction() -> None:
    timers = {"election": (0.15, 0.3), "heartbeat": (0.05, 0.05)}
    found = sample_windows(RAFT, {"node": 3}, World(loss=0.2, pauses=Pauses(5.0, Constant(0.3))), timers, 3, 200)
    assert found is not None
    assert found.hits > 20
    assert max(found.weights) <= 1 / UNBIASED_FRACTION


def test_sample_windows_is_deterministic_per_seed() -> None:
    timers = {"election": (0.15, 0.3), "heartbeat": (0.05, 0.05)}
    world = World(loss=0.05, pauses=Pauses(5.0, Exponential(0.1)))
    one = sample_windows(RAFT, {"node": 3}, world, timers, 4, 30)
    assert one == sample_windows(RAFT, {"node": 3}, world, timers, 4, 30)
    assert one != sample_windows(RAFT, {"node": 3}, world, timers, 5, 30)


def test_sample_windows_returns_none_without_faults() -> None:
    timers = {"election": (0.15, 0.3), "heartbeat": (0.05, 0.05)}
    assert sample_windows(RAFT, {"node": 3}, World(), timers, 1, 5) is None
