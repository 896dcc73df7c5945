"""How the bench of growth chooses, keeps and shows its points."""

from __future__ import annotations

import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from bench.growth import (
    NOT_TRIED,
    Point,
    from_csv,
    has_smaller_unfinished,
    list_instances,
    measure,
    plot,
    tables,
    to_csv,
)

FOUND = Point(3, 2, "restart", "all", "exhausted", 552, 3385, 12, False, 0.01, 0.02, 2 << 20)
CUT = replace(FOUND, nodes=4, status="time", states=9_000)


def test_points_round_trip_through_csv() -> None:
    points = [FOUND, CUT, replace(FOUND, faults="disk loss up to 1", violated=True)]
    assert from_csv(to_csv(points)) == points


def test_instances_larger_than_an_unfinished_one_are_skipped() -> None:
    done = [FOUND, CUT]
    assert has_smaller_unfinished(done, 5, 2, "restart", "all")
    assert has_smaller_unfinished(done, 4, 3, "restart", "all")
    assert not has_smaller_unfinished(done, 3, 4, "restart", "all")
    assert not has_smaller_unfinished(done, 5, 1, "restart", "all")
    assert not has_smaller_unfinished(done, 5, 2, "restart", "symmetry")
    assert not has_smaller_unfinished(done, 5, 2, "crash", "all")


def test_instances_are_unique() -> None:
    asked = list(list_instances())
    assert len(set(asked)) == len(asked)


def test_tables_mark_unfinished_searches() -> None:
    text = tables([FOUND, CUT, replace(FOUND, nodes=5, status=NOT_TRIED)])
    row = next(line for line in text.splitlines() if line.startswith("|     2 |"))
    assert [cell.strip() for cell in row.split("|")[1:-1]] == ["2", "", "552", "> 9,000", "-", "", ""]


@pytest.mark.skipif(shutil.which("cc") is None, reason="there is no C compiler")
def test_measure_starts_with_smallest_instances() -> None:
    points = measure(seconds=60, threads=1, memory=1 << 30)
    first = [next(points) for _ in range(2)]
    assert [(one.nodes, one.terms, one.states, one.finished) for one in first] == [
        (2, 1, 23, True),
        (3, 1, 294, True),
    ]


def test_plot_is_deterministic(tmp_path: Path) -> None:
    for name in ("one.svg", "two.svg"):
        plot([FOUND, CUT], tmp_path / name)
    text = (tmp_path / "one.svg").read_text(encoding="utf-8")
    assert text == (tmp_path / "two.svg").read_text(encoding="utf-8")
    assert "2 terms" in text
