"""Update the lists of tiers from the measurements in `build/tiers`. Tests that were not measured keep their tiers."""

from __future__ import annotations

from tests.paths import ROOT
from tests.tiers.choice import assign_tiers, unite_coverage
from tests.tiers.lists import DIRECTORY, Tier, is_defined, read_tiers, write_tiers
from tests.tiers.measure import OUTPUT
from tests.tiers.measurements import load_measurements


def main() -> None:
    positions: dict[str, int] = {}
    measurements = load_measurements(OUTPUT, positions)
    assigned = assign_tiers(measurements)
    listed = {test: tier for test, tier in read_tiers(ROOT / DIRECTORY).items() if is_defined(ROOT, test)}
    write_tiers(ROOT / DIRECTORY, listed | assigned)
    lines = sum(1 << position for location, position in positions.items() if ">" not in location)
    print(f"{'tier':10} {'tests':>6} {'CPU s':>6} {'lines':>7} {'branches':>8}  (coverage includes the tiers above)")
    covered = 0
    for tier in Tier:
        members = [measurement for measurement in measurements if assigned[measurement.test] is tier]
        seconds = sum(measurement.cpu_seconds for measurement in members)
        covered |= unite_coverage(members)
        counts = (covered & lines).bit_count(), (covered & ~lines).bit_count()
        print(f"{tier:10} {len(members):6} {seconds:6.0f} {counts[0]:7} {counts[1]:8}")


if __name__ == "__main__":
    main()
