"""Compare the calculated rate of lease lapses with the replicas that a deployed node runs."""

from bisect import bisect_right
from dataclasses import replace
from itertools import pairwise
from random import Random

import pytest

from oneleader import api
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.simulation.cluster import LeaseSettings
from oneleader.sizing.trials.cluster import ReplicaCluster
from oneleader.sizing.trials.distributions import Constant, Exponential, Uniform
from oneleader.sizing.trials.lapses import estimate_lapse_rate
from oneleader.sizing.trials.probe import build_sweep
from oneleader.sizing.trials.timer_roles import infer_timer_roles
from oneleader.sizing.trials.world import Pauses, World
from tests.recipes.recipes_support import edit_production

pytestmark = pytest.mark.slow

PAUSES = 150
RARELY = 1e8
"""The seconds between pauses at which they do not overlap."""


def count_interruptions(world, nodes, lease, heartbeat, paused):
    """Return the fraction of the pauses of the leader or of a follower that interrupt the leader."""
    random, interruptions = Random(1), 0
    timers = {"election": (lease, 2 * lease), "heartbeat": (heartbeat, heartbeat)}
    cluster = ReplicaCluster({"node": PROCESS}, {"node": nodes}, world, timers, 1)
    for name in cluster.processes:
        cluster.start(name)
    for _ in range(PAUSES):
        cluster.run(lease + random.random() * heartbeat)
        while not any(map(cluster.is_confirmed, cluster.processes)):
            cluster.run(lease + random.random() * heartbeat)
        (leader,) = filter(cluster.is_confirmed, cluster.processes)
        victim = leader if paused == "leader" else next(name for name in cluster.processes if name != leader)
        cluster.pause(victim)
        cluster.run(world.pauses.lasting.quantile(random.random()))
        cluster.resume(victim)
        for _ in range(40):
            if not cluster.is_confirmed(leader):
                interruptions += 1
                break
            cluster.run(0.002)
    return interruptions / PAUSES


@pytest.mark.parametrize(
    ("nodes", "lease", "heartbeat", "lasting", "loss"),
    [
        (3, 0.31, 0.05, Constant(0.2), 0.0),
        (3, 0.3, 0.1, Constant(0.2), 0.0),
        (3, 0.25, 0.05, Constant(0.2), 0.0),
        (5, 0.3, 0.06, Uniform(0.1, 0.3), 0.05),
        (2, 0.3, 0.1, Constant(0.2), 0.0),
    ],
)
def test_the_rate_bounds_that_of_replicas_closely(nodes, lease, heartbeat, lasting, loss):
    world = World(Constant(0.02), loss, pauses=Pauses(RARELY, lasting), lease=LeaseSettings())
    observed = count_interruptions(world, nodes, lease, heartbeat, "leader")
    observed += (nodes - 1) * count_interruptions(world, nodes, lease, heartbeat, "follower")
    calculated = estimate_lapse_rate(world, nodes, lease, heartbeat)
    calculated = round(
        RARELY * (calculated - estimate_lapse_rate(replace(world, pauses=None), nodes, lease, heartbeat)), 6
    )
    assert (observed == 0) == (calculated == 0)
    assert observed - 0.1 <= calculated <= 2 * observed


def test_lost_heartbeats_follow_the_closed_form():
    world = World(Constant(0.001), loss=0.1)
    both_followers_fail = (1 - 0.9**2) ** 2
    assert estimate_lapse_rate(world, 3, 0.35, 0.1) == pytest.approx(both_followers_fail**3 / 0.1)


def test_the_leader_in_the_most_distant_zone_counts():
    near = World(Constant(0.001), pauses=Pauses(60, Constant(0.2)))
    far = World(near.delay, pauses=near.pauses, distances=((0, 0, 0.04), (0, 0, 0.04), (0.04, 0.04, 0)))
    assert estimate_lapse_rate(near, 3, 0.3, 0.05) < 1e-5 < 1e-3 < estimate_lapse_rate(far, 3, 0.3, 0.05)


def test_a_longer_lease_lapses_less_often():
    world = World(Exponential(0.01), 0.001, pauses=Pauses(600, Exponential(0.05)))
    rates = [estimate_lapse_rate(world, 3, lease, 0.05) for lease in (0.1, 0.2, 0.4, 0.8)]
    assert rates == sorted(set(rates), reverse=True)


def test_a_paused_follower_does_not_lower_the_quorum_of_an_even_cluster():
    quiet = World(Constant(0.001), 0.1)
    paused = World(quiet.delay, quiet.loss, pauses=Pauses(1.0, Constant(10.0)))
    added = estimate_lapse_rate(paused, 4, 0.35, 0.1) - estimate_lapse_rate(quiet, 4, 0.35, 0.1)
    either_follower_fails = 1 - 0.9**4
    assert added == pytest.approx(1 + 3 * either_follower_fails**3)


@pytest.mark.parametrize(("zones", "followers"), [(("east", "east", "west"), 1), (("east", "west", "north"), 2)])
def test_the_quorums_are_those_of_the_spec(zones, followers):
    protocol = api.parse(edit_production("zones"))
    given = ((("node", "zone"), zones),)
    world = World(Constant(0.001), loss=0.1)
    ground, _ = build_sweep(protocol, {"node": 3}, given, world, infer_timer_roles(protocol), 1, {})
    rate = estimate_lapse_rate(world, 3, 0.35, 0.1, ground.lease.quorums)
    assert rate == pytest.approx((1 - 0.9**2) ** (3 * followers) / 0.1)


def simulate_lapses(random, nodes, lease, heartbeat, hop, pause, apart, seconds):
    """Count the lapses in a plain timeline of heartbeats."""
    starts = [[-apart * (1 + random.random())] for _ in range(nodes)]
    for own in starts:
        while own[-1] < seconds:
            own.append(own[-1] + pause + random.expovariate(1 / (apart - pause)))

    def wake(node, time):
        return max(time, starts[node][bisect_right(starts[node], time) - 1] + pause)

    sent, renewals = 0.0, []
    while sent < seconds:
        answers = sorted(wake(node, sent + hop) + hop for node in range(1, nodes))
        renewals.append((wake(0, answers[nodes // 2 - 1]), sent + lease))
        sent = wake(0, sent + heartbeat)
    # The answers that a pause has held up arrive together, and end one lapse.
    return len({arrival for (_, end), (arrival, _) in pairwise(renewals) if arrival > end})


@pytest.mark.parametrize("seed", range(8))
def test_overlapping_pauses_agree_with_a_plain_simulation(seed):
    random, nodes = Random(seed), 2 + seed % 4
    pause, hop, heartbeat = random.uniform(0.4, 0.6), random.uniform(0.001, 0.01), random.uniform(0.06, 0.1)
    lease, apart, seconds = pause + heartbeat + 2 * hop + random.uniform(0.03, 0.1), random.uniform(2, 3), 3000
    observed = simulate_lapses(random, nodes, lease, heartbeat, hop, pause, apart, seconds)
    world = World(Constant(hop), pauses=Pauses(apart, Constant(pause)))
    assert observed >= 10
    assert 0.7 * observed <= seconds * estimate_lapse_rate(world, nodes, lease, heartbeat) <= 2 * observed


@pytest.mark.parametrize("seed", range(4))
def test_repeated_pauses_of_the_leader_agree_with_a_plain_simulation(seed):
    """With short pauses and a long round trip, most lapses come from two pauses of the leader in a row."""
    random, nodes = Random(seed), (5, 7)[seed % 2]
    pause, hop, heartbeat = random.uniform(0.3, 0.4), random.uniform(0.02, 0.04), random.uniform(0.08, 0.1)
    lease, apart, seconds = pause + heartbeat + 2.5 * hop + 0.05, random.uniform(4, 6), 15_000
    observed = simulate_lapses(random, nodes, lease, heartbeat, hop, pause, apart, seconds)
    world = World(Constant(hop), pauses=Pauses(apart, Constant(pause)))
    assert observed >= 20
    assert 0.7 * observed <= seconds * estimate_lapse_rate(world, nodes, lease, heartbeat) <= 2 * observed


def test_rare_overlaps_are_counted():
    """The leader pauses again within the 22 ms that are allowed for a round trip in one of 2,700 cases."""
    world = World(Constant(0.00675), pauses=Pauses(60, Constant(0.3)))
    repeated = 1440 * 0.021875 / 60
    assert 30 < 1 / (86_400 * estimate_lapse_rate(world, 3, 0.47, 0.047) - repeated) < 50


@pytest.mark.parametrize(("ticks", "lapses"), [(0, False), (3, True)])
def test_the_interval_between_heartbeats_is_measured(ticks, lapses):
    text = edit_production().replace("    timer heartbeat", "    ticks: int 0..3 = 0\n    timer heartbeat")
    counting = (
        f"on timeout heartbeat if role == leader and ticks < {ticks}:\n    ticks := ticks + 1\n    reset heartbeat\n"
    )
    head = "on timeout heartbeat if role == leader:\n"
    protocol = api.parse(text.replace(head, f"{counting}{head}    ticks := 0\n"))
    ground, own = build_sweep(protocol, {"node": 3}, (), World(Constant(0.05)), infer_timer_roles(protocol), 1, {})
    assert ground.lease.find_interval(own) == pytest.approx(0.06 * (ticks + 1))
    assert (ground.start_measurement(own).lapses_per_day > 1) == lapses
