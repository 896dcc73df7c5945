"""The runs with realistic timing use the delays and the timers of a deployment."""

import json
from dataclasses import replace
from random import Random
from statistics import median

import pytest

from oneleader import api
from oneleader.generated.production.node import PROCESS
from oneleader.modelcheck.liveness.timely import node_failovers
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.pace import CLEANUP, CLOCK_DRIFT, Pace
from oneleader.runtime.replica import fast_failover
from oneleader.runtime.simulation.cluster import LeaseSettings
from oneleader.sizing.trials.distributions import Uniform
from oneleader.sizing.trials.environment import tabulate_delays
from oneleader.sizing.trials.trials import measure_failovers
from oneleader.sizing.trials.world import World
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

# The standby takes over after 300 ms of silence and two round trips.
HANDSHAKE = """\
protocol handshake
process primary:
    timer beat: 50 ms
process standby:
    active: bool = false
    timer silence: 300 ms
process arbiter:
    timer idle: 50 ms
message alive() from primary to standby
message ask(again: bool) from standby to arbiter
message grant(again: bool) from arbiter to standby
network: reliable
on start at primary: reset beat
on start at standby: reset silence
on start at arbiter: reset idle
on timeout idle: pass
on timeout beat: broadcast alive()
on alive() from sender if not active: reset silence
on timeout silence: broadcast ask(false)
on ask(again) from sender: send grant(again) to sender
on grant(again) from sender:
    if again:
        active := true
    else:
        send ask(true) to sender
recovers takes_over within 500 ms: exists s in standby: s.active
check quick: 1 primary, 1 standby, 1 arbiter
"""


def test_deadline_is_tested_with_the_round_trips_and_the_saved_run_replays(tmp_path):
    (spec := tmp_path / "handshake.elect").write_text(HANDSHAKE)
    run = tmp_path / "run.json"
    passed = run_cli("check", spec, "--round-trips", "40ms", "--json")
    assert passed.returncode == 0
    assert "a round trip takes 40 ms" in passed.stdout
    assert run_cli("check", spec, "--round-trips", "120ms", "--trace", run).returncode == 1
    saved = json.loads(run.read_text())
    assert (saved["version"], saved["pace"]) == (5, {"delays_ms": [60.0], "timers_ms": {}})
    replayed = run_cli("replay", spec, run)
    assert replayed.returncode == 0
    assert "a round trip takes 120 ms" in replayed.stdout


@pytest.mark.parametrize(("spec", "round_trips"), [("bully_timed", "12ms"), ("raft", "12"), ("raft", "missing.txt")])
def test_unusable_round_trips_are_refused(spec, round_trips):
    result = run_cli("check", spec, "--round-trips", round_trips)
    assert result.returncode == 2
    assert "--round-trips" in result.stderr


@pytest.mark.usefixtures("full_walks")
@pytest.mark.parametrize(("round_trip", "lapses"), [("100ms", False), ("280ms", True)])
def test_no_failover_of_nodes_is_stated_if_they_cannot_keep_the_lease(round_trip, lapses):
    result = run_cli("check", "production", "--nodes", "3", "--round-trips", round_trip, "--json")
    first = json.loads(result.stdout)["outages"][0]
    assert ("node_failover_ms" in first, first.get("lapsing_lease_ms")) == (not lapses, 300 if lapses else None)


def test_constants_are_those_of_the_runtime():
    assert LeaseSettings(CLEANUP / 1000, CLOCK_DRIFT) == LeaseSettings()
    assert node_failovers.STAGGER_FRACTION == fast_failover.STAGGER_FRACTION


@pytest.mark.exhaustive_cases("1", "4", "5")
@pytest.mark.parametrize("seed", range(6))
def test_failover_agrees_with_that_of_generated_nodes(seed):
    random, protocol, nodes = Random(seed), api.load("production"), (3, 5)[seed % 2]
    hop, lease, cleanup = random.uniform(0.001, 0.02), random.randint(300, 1500), random.choice([0, 100, 1000])
    timers = {"election": (lease, int(lease * random.uniform(1.3, 2))), "heartbeat": (lease // 5, lease // 5)}
    world = World(Uniform(hop, 1.5 * hop), lease=LeaseSettings(cleanup / 1000))
    pace = Pace(tabulate_delays(world.delay), tuple((name, *times) for name, times in timers.items()), cleanup)
    model = replace(build_models(protocol, protocol.checks[0], Options(pace=pace))[0], sizes=(nodes,))
    seconds = {name: (low / 1000, high / 1000) for name, (low, high) in timers.items()}
    real = median(own.seconds for own in measure_failovers({"node": PROCESS}, {"node": nodes}, world, seconds, 1, 80))
    modelled = median(node_failovers.measure_node_failovers(model))
    assert modelled == pytest.approx(1000 * real, rel=0.06)
