"""Move the tests whose IDs are on standard input to the exhaustive tier, which only `make full` runs."""

import sys

from tests.paths import ROOT
from tests.tiers.lists import DIRECTORY, Tier, is_defined, read_tiers, write_tiers


def main() -> None:
    tests = sys.stdin.read().splitlines()
    if unknown := [test for test in tests if "::" not in test or not is_defined(ROOT, test)]:
        sys.exit(f"no test has the ID {unknown[0]!r}")
    write_tiers(ROOT / DIRECTORY, read_tiers(ROOT / DIRECTORY) | dict.fromkeys(tests, Tier.EXHAUSTIVE))


if __name__ == "__main__":
    main()
