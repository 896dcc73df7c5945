"""The fault tolerance, availability and write latency of a cluster whose nodes are spread over zones."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import accumulate, combinations, pairwise, product
from math import prod

from oneleader.modelcheck.fault_tolerance.scenarios import SURVIVED, ScenarioResult, describe_group
from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.sizing.compare.tolerance import Availability, Tolerance, discount_test, sum_availability
from oneleader.sizing.compare.trials import Elections
from oneleader.sizing.compare.write_latency import Writes, sample_writes
from oneleader.sizing.trials.world import World
from oneleader.spec.immutable import immutable


@immutable
class Layout:
    """The number of nodes in each zone, the uptime of a zone, and the seconds of a round trip between zones.

    `round_trips` has a value for each pair of zones, in the order 1-2, 1-3, ..., 2-3, ...
    """

    counts: tuple[int, ...]
    uptime: float
    round_trips: tuple[float, ...]

    def __str__(self) -> str:
        return ",".join(map(str, self.counts))

    def list_zones(self) -> list[int]:
        """Return the index of each node's zone. The zones receive the nodes in order."""
        return [index for index, count in enumerate(self.counts) for _ in range(count)]

    def compute_round_trips(self) -> tuple[tuple[float, ...], ...]:
        """Return the round-trip time that the zones add between any two nodes."""
        zone_of = self.list_zones()
        times = dict(zip(map(frozenset, combinations(range(len(self.counts)), 2)), self.round_trips, strict=True))
        return tuple(tuple(times.get(frozenset({here, there}), 0.0) for there in zone_of) for here in zone_of)

    def spread(self, world: World) -> World:
        """Return the environment in which each message between zones takes half a round trip longer."""
        return replace(world, distances=tuple(tuple(time / 2 for time in row) for row in self.compute_round_trips()))


@immutable
class Zone:
    """What happens if one zone is down, if it is cut off from the others, and if the leader is in it."""

    nodes: int
    loss: ScenarioResult
    isolation: ScenarioResult
    writes: Writes | None
    leads_alone: bool
    """Whether only this zone can elect a leader when it is cut off, so that the other zones cannot reach one."""


@immutable
class Placement:
    layout: Layout
    zones: tuple[Zone, ...]
    availability: Availability
    elections: Elections | None = None
    """The simulated failovers with the round trips between zones. If there are none, `problem` gives the reason."""
    problem: str = ""
    is_unstable: bool = False

    @property
    def tolerates_any_zone(self) -> bool:
        """Whether exactly one group has a leader after the loss or the isolation of any one zone."""
        results = [result for zone in self.zones for result in (zone.loss, zone.isolation)]
        return all(result.answer in SURVIVED and len(result.winners) <= 1 for result in results)

    def without_tests(self) -> Placement:
        zones = (
            replace(zone, loss=discount_test(zone.loss), isolation=discount_test(zone.isolation)) for zone in self.zones
        )
        return replace(self, zones=tuple(zones), availability=self.availability.without_tests())


def analyze_placement(
    model: Model, tolerance: Tolerance, layout: Layout, node_uptime: float, world: World, samples: int, seed: int
) -> Placement:
    """Evaluate a layout for a spec with one process type. The zones receive the nodes in order."""
    round_trips = layout.compute_round_trips()

    def sample(group: frozenset[Name]) -> Writes | None:
        leaders = sorted(name.number for name in group)
        return sample_writes(model, world.delay, world.store, samples, seed, leaders, lambda a, b: round_trips[a][b])

    writes = [sample(group) for group in _group_nodes(model, layout)]
    return Placement(layout, *_judge_zones(model, tolerance, layout, node_uptime, writes))


def apply_tolerance(placement: Placement, model: Model, tolerance: Tolerance, node_uptime: float) -> Placement:
    """Return a placement with other results for its fault scenarios."""
    writes = [zone.writes for zone in placement.zones]
    zones, availability = _judge_zones(model, tolerance, placement.layout, node_uptime, writes)
    return replace(placement, zones=zones, availability=availability)


def _group_nodes(model: Model, layout: Layout) -> list[frozenset[Name]]:
    return [frozenset(model.names[0][start:end]) for start, end in pairwise(accumulate(layout.counts, initial=0))]


def _judge_zones(
    model: Model, tolerance: Tolerance, layout: Layout, node_uptime: float, writes: Sequence[Writes | None]
) -> tuple[tuple[Zone, ...], Availability]:
    protocol, names, groups = model.protocol, model.names[0], _group_nodes(model, layout)
    crashes = {describe_group(protocol, result.scenario.down): result for result in tolerance.crashes}
    partitions = {_sort_shapes(model, result.scenario.sides): result for result in tolerance.partitions}

    def judge_zone(group: frozenset[Name], own_writes: Writes | None) -> Zone:
        others = frozenset(names) - group
        isolation = partitions[_sort_shapes(model, (group, others))]
        winners = {describe_group(protocol, isolation.scenario.sides[index]) for index in isolation.winners}
        leads_alone = bool(winners) and describe_group(protocol, others) not in winners
        return Zone(len(group), crashes[describe_group(protocol, group)], isolation, own_writes, leads_alone)

    outcomes = []
    for flags in product((False, True), repeat=len(names)):
        down = frozenset(name for name, is_down in zip(names, flags, strict=True) if is_down)
        probability = prod(_probability(len(group), len(group & down), node_uptime, layout.uptime) for group in groups)
        outcomes.append((probability, crashes[describe_group(protocol, down)]))
    return tuple(map(judge_zone, groups, writes)), sum_availability(outcomes)


def _sort_shapes(model: Model, sides: Sequence[frozenset[Name]]) -> tuple[str, ...]:
    return tuple(sorted(describe_group(model.protocol, side) for side in sides))


def _probability(nodes: int, down: int, node_uptime: float, zone_uptime: float) -> float:
    """Return the probability that exactly one given set of `down` nodes in a zone is down."""
    independent_failures = zone_uptime * (1 - node_uptime) ** down * node_uptime ** (nodes - down)
    return independent_failures + (1 - zone_uptime if down == nodes else 0.0)
