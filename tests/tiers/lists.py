"""Read and write the lists of the tests that are not in `make test`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from enum import StrEnum
from functools import cache
from pathlib import Path

DIRECTORY = Path("tests/tiers")


class Tier(StrEnum):
    """The cheapest suite that runs a test. A test that is in no list is fast."""

    FAST = "fast"
    SLOW = "slow"
    EXHAUSTIVE = "exhaustive"


LISTED_TIERS = (Tier.SLOW, Tier.EXHAUSTIVE)


def read_tiers(directory: Path) -> dict[str, Tier]:
    """Return the tier of each listed test, by its ID."""
    paths = {tier: directory / f"{tier}.txt" for tier in LISTED_TIERS}
    return {
        test: tier
        for tier, path in paths.items()
        if path.exists()
        for test in path.read_text(encoding="utf-8").splitlines()
    }


def write_tiers(directory: Path, tiers: Mapping[str, Tier]) -> None:
    for tier in LISTED_TIERS:
        lines = sorted(f"{test}\n" for test in tiers if tiers[test] is tier)
        (directory / f"{tier}.txt").write_text("".join(lines), encoding="utf-8")


def read_exempt_functions(directory: Path) -> frozenset[str]:
    """Return the test functions that may have no case in the gate."""
    lines = (directory / "exempt.txt").read_text(encoding="utf-8").splitlines()
    return frozenset(line for line in lines if line and not line.startswith("#"))


def is_defined(root: Path, test: str) -> bool:
    """Return whether a test's module still names its function. This is much faster than collecting the module."""
    module, *_, function = test.partition("[")[0].split("::")
    return function in _read_words(root / module)


@cache
def _read_words(path: Path) -> frozenset[str]:
    return frozenset(re.findall(r"\w+", path.read_text(encoding="utf-8")) if path.exists() else ())
