"""Measurements that are saved together."""

from pathlib import Path

import msgspec

from bench.support import saved


class Row(msgspec.Struct, frozen=True):
    name: str
    value: int


def test_remeasuring_one_row_keeps_the_others(tmp_path: Path) -> None:
    file = tmp_path / "rows.json"
    every = ["a", "b"]
    saved.write(file, saved.measure_and_merge([], every, file, Row, lambda name: Row(name, 1)))
    saved.write(file, saved.measure_and_merge(["a"], every, file, Row, lambda name: Row(name, 2)))
    assert sorted(saved.read(file, Row), key=lambda row: row.name) == [Row("a", 2), Row("b", 1)]
    assert saved.measure_and_merge([], every, file, Row, lambda name: Row(name, 3)) == [Row("a", 3), Row("b", 3)]
