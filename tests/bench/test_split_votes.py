"""The chain of split votes: known values, and the simulation beside it."""

import pytest

from bench.simulator.split_votes import Cluster, closed_form, expected_earliest, first_round, next_round, solve_chain
from oneleader.generated.raft.node import PROCESS
from oneleader.sizing.trials.distributions import Constant
from oneleader.sizing.trials.estimates import estimate_mean, estimate_probability
from oneleader.sizing.trials.trials import measure_failovers
from oneleader.sizing.trials.world import World

pytestmark = pytest.mark.slow

CONFIDENCE = 0.9999
"""The confidence level of each comparison, which is high enough for a few dozen of them. The seeds are fixed."""
CHAINS = (
    Cluster(3, 2, 0.150, 0.300, 0.005),
    Cluster(3, 2, 0.150, 0.200, 0.010),
    Cluster(5, 4, 0.150, 0.250, 0.001),
    Cluster(5, 4, 0.150, 0.250, 0.010),
    Cluster(5, 4, 0.150, 0.250, 0.020),
    Cluster(5, 3, 0.150, 0.250, 0.020),
    Cluster(5, 4, 0.150, 0.170, 0.012),
    Cluster(7, 6, 0.150, 0.200, 0.010),
    Cluster(9, 5, 0.150, 0.250, 0.020),
)


def chain_name(cluster: Cluster) -> str:
    low, high = cluster.shortest * 1000, cluster.longest * 1000
    return f"{cluster.up} of {cluster.servers} up, {low:g}-{high:g} ms, {cluster.latency * 1000:g} ms one way"


@pytest.mark.parametrize(("latency", "published"), [(0.001, 0.0006), (0.010, 0.052), (0.020, 0.181)])
def test_closed_form_matches_published_values(latency: float, published: float) -> None:
    """Of four servers of five, with a range of 100 ms (Ongaro's dissertation, section 9.2)."""
    assert closed_form(Cluster(5, 4, 0.150, 0.250, latency)) == pytest.approx(published, rel=0.02)


@pytest.mark.parametrize("cluster", CHAINS, ids=chain_name)
def test_first_round_split_rate_matches_closed_form(cluster: Cluster) -> None:
    assert solve_chain(cluster).split == pytest.approx(closed_form(cluster), abs=1e-6)
    assert first_round(cluster).begins == pytest.approx(expected_earliest(cluster), rel=1e-6)


@pytest.mark.parametrize("cluster", CHAINS, ids=chain_name)
def test_candidate_counts_form_probability_distribution(cluster: Cluster) -> None:
    for one in (first_round(cluster), *(next_round(cluster, state) for state in range(2, cluster.up + 1))):
        assert sum(one.candidates) == pytest.approx(1.0)
        assert min(one.candidates) >= 0
        assert one.candidates[0] == 0
        assert one.begins >= cluster.shortest


def test_split_rate_is_zero_without_latency_and_one_at_high_latency() -> None:
    assert solve_chain(Cluster(5, 4, 0.15, 0.25, 1e-9)).rounds == pytest.approx(1.0)
    assert closed_form(Cluster(5, 4, 0.15, 0.25, 0.1)) == pytest.approx(1.0)


@pytest.mark.exhaustive_cases("4 of 5 up, 150-170 ms, 12 ms one way", "4 of 5 up, 150-250 ms, 20 ms one way")
@pytest.mark.parametrize("cluster", [CHAINS[1], CHAINS[4], CHAINS[6]], ids=chain_name)
def test_simulation_agrees_with_markov_chain(cluster: Cluster) -> None:
    chain = solve_chain(cluster)
    timers = {"election": (cluster.shortest, cluster.longest), "heartbeat": (0.05, 0.05)}
    found = list(
        measure_failovers(
            {"node": PROCESS},
            {"node": cluster.servers},
            World(Constant(cluster.latency)),
            timers,
            1,
            600,
            down=cluster.servers - 1 - cluster.up,
            after_heartbeat=True,
        )
    )
    split = estimate_probability(sum(one.split for one in found), len(found), CONFIDENCE)
    rounds = estimate_mean([float(one.rounds) for one in found], CONFIDENCE)
    seconds = estimate_mean([one.seconds for one in found], CONFIDENCE)
    assert split.low <= chain.split <= split.high
    # The chain's one approximation, of when candidates besides the first became so, is good to two in a hundred.
    assert rounds.low * 0.98 <= chain.rounds <= rounds.high * 1.02
    assert seconds.low * 0.98 <= chain.seconds(cluster.latency) <= seconds.high * 1.02
    for number in (1, 2, 3):
        enough = estimate_probability(sum(one.rounds <= number for one in found), len(found), CONFIDENCE)
        assert enough.low - 0.02 <= chain.at_most[number - 1] <= enough.high + 0.02
