"""Load what `tests.tiers.measure` has recorded."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

import numpy as np


@dataclass(frozen=True)
class Measurement:
    """The cost of one test, and the set of locations that it reached, as the bits of a number."""

    test: str
    cpu_seconds: float
    covered: int
    has_passed: bool = True
    markers: frozenset[str] = frozenset()
    wall_seconds: float = 0.0

    @property
    def function(self) -> str:
        """The ID of the test without its parameters."""
        return self.test.partition("[")[0]


def pack_bits(positions: Iterable[int]) -> int:
    indices = np.asarray(positions, dtype=np.int64)
    bits = np.zeros(indices.max(initial=0) + 1, dtype=bool)
    bits[indices] = True
    return int.from_bytes(np.packbits(bits, bitorder="little").tobytes(), "little")


def unpack_bits(number: int) -> np.ndarray:
    octets = np.frombuffer(number.to_bytes(number.bit_length() // 8 + 1, "little"), dtype=np.uint8)
    return np.flatnonzero(np.unpackbits(octets, bitorder="little"))


def load_measurements(directory: Path, positions: dict[str, int]) -> list[Measurement]:
    """Load all files of a directory. `positions` gives each location its bit, and is extended with new locations."""
    measurements = []
    for path in sorted(directory.glob("*.jsonl")):
        translation = np.zeros(0, dtype=np.int64)
        for line in path.read_text(encoding="utf-8").splitlines():
            entry = json.loads(line)
            if added := [positions.setdefault(location, len(positions)) for location in entry["new"]]:
                translation = np.concatenate((translation, added))
            if entry["test"] is not None:
                covered = pack_bits(translation[unpack_bits(int(entry["covered"], 16))])
                cpu_seconds, has_passed = entry["own"] + entry["children"], entry["outcome"] != "failed"
                markers = frozenset(entry["markers"])
                measurements.append(
                    Measurement(entry["test"], cpu_seconds, covered, has_passed, markers, entry["wall"])
                )
    return measurements
