"""Compare the figures with plain simulations, and try them on every built-in spec and recipe."""

import math
from random import Random
from statistics import fmean

import pytest

from oneleader import api
from oneleader.report.evidence import Evidence
from oneleader.report.guarantees import find_failover
from oneleader.sizing.compare.check_results import list_refuted
from oneleader.sizing.compare.columns import list_columns
from oneleader.sizing.compare.number_format import DOWNTIME_UNITS, SECONDS_PER_YEAR, format_downtime
from oneleader.sizing.compare.requirements import find_objection
from oneleader.sizing.compare.result import SCHEDULING_MARGIN
from oneleader.sizing.trials.distributions import Exponential
from oneleader.sizing.trials.lapses import JITTER_FACTOR, PROCESSING_SECONDS, estimate_lapse_rate
from oneleader.sizing.trials.world import World
from oneleader.spec.builtin import list_builtin_specs
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.recipes.recipes_support import RECIPES, edit_production

pytestmark = [pytest.mark.slow, needs_compiler]

SAMPLES = 40_000
IN_THE_GATE = ("raft", "ring", "full_disk")
SPECS = [name for name in list_builtin_specs() if (ROOT / f"spec/protocols/{name}.elect").exists()]


def simulate_uptime(random, counts, node, zone):
    def count_running():
        return sum(random.random() < node for count in counts if random.random() < zone for _ in range(count))

    return fmean(2 * count_running() > sum(counts) for _ in range(SAMPLES))


def simulate_write(random, counts, leader_zone, hop, distance, store):
    """The leader stores an entry while it waits for the fastest answers that make a majority."""
    zones = [zone for zone, count in enumerate(counts) for _ in range(count - (zone == leader_zone))]
    answers = sorted(
        random.expovariate(1 / hop) + random.uniform(0, store) + random.expovariate(1 / hop) + distance * is_far
        for is_far in (zone != leader_zone for zone in zones)
    )
    return max(random.uniform(0, store), answers[sum(counts) // 2 - 1])


def read_downtime(text):
    number, unit = text.removeprefix("< ").split()
    return float(number) * dict(DOWNTIME_UNITS).get(unit, 1)


@pytest.mark.exhaustive_cases("0")
@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.exhaustive) for seed in range(2, 8))])
def test_availability_downtime_and_write_latency_agree_with_a_plain_simulation(seed):
    random = Random(seed)
    layouts = random.sample([(1, 1, 1), (2, 1), (1, 2), (2, 2), (2, 1, 1), (2, 2, 1), (3, 1, 1)], 2)
    node, zone = random.uniform(0.6, 0.9), random.uniform(0.7, 0.95)
    hop, distance, store = (random.randint(1, 5) for _ in range(3))
    comparison = api.compare(
        api.load("raft"),
        zones=layouts,
        availability=node,
        zone_availability=zone,
        zone_round_trips=[f"{distance} ms"],
        delay=f"exponential {hop} ms",
        store=f"0 ms .. {store} ms",
        trials=2,
    ).comparison
    for counts, placement in zip(layouts, comparison.placements, strict=True):
        uptime = simulate_uptime(random, counts, node, zone)
        assert placement.availability.least == placement.availability.most == pytest.approx(uptime, abs=0.01)
        downtime = read_downtime(format_downtime(placement.availability))
        assert downtime == pytest.approx((1 - uptime) * SECONDS_PER_YEAR, rel=0.1)
        for number, own in enumerate(placement.zones):
            latency = fmean(simulate_write(random, counts, number, hop, distance, store) for _ in range(SAMPLES // 4))
            assert 1000 * own.writes.mean.value == pytest.approx(latency, rel=0.03)


@pytest.mark.parametrize("seed", range(6))
def test_lapses_from_late_and_lost_messages_agree_with_a_plain_simulation(seed):
    """The simulated round trips have the allowances that the calculation makes for a real network."""
    random, nodes = Random(seed), 2 + seed % 4
    hop, loss, heartbeat = random.uniform(0.02, 0.04), random.uniform(0.1, 0.2), random.uniform(0.08, 0.1)
    lease = random.uniform(2.3, 2.9) * heartbeat

    def draw_trip():
        if random.random() < 1 - (1 - loss) ** 2:
            return math.inf
        return JITTER_FACTOR * (random.expovariate(1 / hop) + random.expovariate(1 / hop)) + PROCESSING_SECONDS

    renewals = [sorted(draw_trip() for _ in range(nodes - 1))[nodes // 2 - 1] for _ in range(SAMPLES)]
    lapses = sum(
        renewals[beat] < lease and all(later * heartbeat + renewals[beat + later] > lease for later in (1, 2))
        for beat in range(SAMPLES - 2)
    )
    calculated = SAMPLES * heartbeat * estimate_lapse_rate(World(Exponential(hop), loss), nodes, lease, heartbeat)
    assert lapses > 200
    assert lapses <= calculated <= 2.5 * lapses


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
def test_timers_without_a_margin_are_replaced():
    """A pause of 200 ms, a heartbeat and a round trip leave 55 ms of this lease."""
    timers = {"election": "320 ms .. 500 ms"}
    result = api.compare(api.load("production"), nodes=[3], pauses="200 ms every 10 min", timers=timers, trials=2)
    advice = result.comparison.timers
    assert advice.lacks_margin
    assert find_failover(Evidence(result.comparison.protocol), result.comparison).kind == "lease.unsuited"
    assert advice.recommended.setting.start > 0.2 + advice.recommended.setting.heartbeat + SCHEDULING_MARGIN


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
def test_no_timers_are_recommended_that_break_a_deadline():
    text = (ROOT / "spec/protocols/raft.elect").read_text(encoding="utf-8")
    text += "recovers soon with a quorum within 3 s: exists n in node: n.role == leader\n"
    arguments = {"nodes": [3], "pauses": "3 s every 1 min", "trials": 2, "prove": False, "bounds": "term <= 1"}
    advice = api.compare(api.parse(text), **arguments).comparison.timers
    assert (advice.recommended, advice.failing_goal) == (None, "soon")


def test_given_timers_that_break_a_deadline_fail_the_comparison():
    text = (ROOT / "spec/protocols/raft.elect").read_text(encoding="utf-8")
    text += "recovers soon with a quorum within 3 s: exists n in node: n.role == leader\n"
    arguments = {"nodes": [3], "pauses": "1 ms every 1 h", "trials": 2, "prove": False, "bounds": "term <= 1"}
    result = api.compare(api.parse(text), timers={"election": "4s..6s"}, **arguments)
    assert [(cell.name, cell.size) for cell in result.table.violations] == [("soon", (3,))]
    assert (result.exit_status, result.comparison.timers.recommended) == (1, None)


@pytest.mark.exhaustive_cases("full_disk-True")
@pytest.mark.parametrize(
    ("name", "is_recipe"),
    [
        pytest.param(name, is_recipe, marks=() if name in IN_THE_GATE else pytest.mark.exhaustive)
        for names, is_recipe in ((SPECS, False), (RECIPES, True))
        for name in names
        if is_recipe or not find_objection(api.load(name))
    ],
)
def test_figures_are_possible_for_every_spec(name, is_recipe):
    protocol = api.parse(edit_production(name)) if is_recipe else api.load(name)
    result = api.compare(protocol, nodes=[3], trials=20, samples=200, prove=False)
    for column in list_columns(result.comparison):
        availability, elections, size = column.availability, column.elections, column.size
        assert 0 <= availability.least <= availability.most <= 1 + 1e-12
        downtimes = () if availability.is_unknown else format_downtime(availability).split(" .. ")
        assert all(read_downtime(part) <= SECONDS_PER_YEAR for part in downtimes)
        assert (size.tolerance.largest or 0) < sum(size.sizes)
        if size.tolerance.largest is not None:
            assert availability.least >= 0.99 ** sum(size.sizes) - 1e-12
        if elections is not None:
            assert 0 <= elections.median.value <= elections.percentile_99.value <= elections.worst
        if not list_refuted(size.searched) and elections is not None and not elections.limited:
            assert availability.most > 0.9
        assert size.writes is None or 0 < size.writes.mean.value < 0.01
