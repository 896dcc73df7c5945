"""Only a verdict or a table within the limit counts as an answer."""

import sys

import pytest

from bench.checker.answers import Cell, ProofReader, format_table, merge_cells, read_answer
from bench.support.measure import wait_for_answer

OUT_OF_TIME = "production: unknown for 4 and 5 nodes, because the time was up"


@pytest.mark.parametrize(
    ("command", "line", "answer"),
    [
        ("check", "oneleader: [5 s] 3 nodes, term <= 2: holds", ""),
        ("check", "  Decided:  2 and 3 nodes, term <= 2: holds", ""),
        ("check", "production: unknown", ""),
        ("check", "production (my.elect): holds within bounds", "holds"),
        ("check", f"{OUT_OF_TIME}; so far, it holds within bounds for 1 to 3 nodes", "three nodes decided"),
        ("check", f"{OUT_OF_TIME}; so far, it holds within bounds for 1 and 2 nodes", "unfinished"),
        ("compare", "oneleader: [25 s] 3 nodes: failures tolerated: 1 (tested)", ""),
        ("compare", "failures tolerated    1    unknown", ""),
        ("compare", "  failures tolerated    1    2", "preliminary"),
        ("compare", "failures tolerated    1    2", "final"),
    ],
)
def test_progress_is_not_an_answer(command, line, answer):
    assert read_answer(command, line) == answer


@pytest.mark.parametrize(
    ("progress", "search"),
    [
        ("the search without templates: 5 nodes: 9 of 9 obligations proved", "IC3"),
        ("4 nodes: 9 of 9 obligations proved", "relational search"),
    ],
)
def test_only_a_proof_of_all_properties_and_sizes_is_an_answer(progress, search):
    lines = [
        "searching for an inductive invariant that relates messages to the state of the nodes",
        "oneleader: proved some of the safety properties for 3, 4 and 5 nodes; still open: own",
        "oneleader: proved the safety properties for 3 and 4 nodes",
        progress,
        "oneleader: proved the safety properties for 5 nodes",
    ]
    assert list(map(ProofReader(), lines)) == ["", "", "", "", f"proved by {search}"]


def test_output_after_the_limit_is_not_an_answer():
    program = "import signal, sys; signal.signal(signal.SIGTERM, lambda *_: sys.exit('late')); signal.pause()"
    assert wait_for_answer([sys.executable, "-c", program], "", str.strip, 0.3).answer == ""


def test_earlier_command_shares_the_cache_and_has_its_own_spec():
    cache = "import os, pathlib; cache, spec = map(pathlib.Path, (os.environ['ONELEADER_CACHE'], 'my.elect'))"
    store, show = f"{cache}; cache.write_text(spec.read_text())", f"{cache}; print(cache.read_text(), spec.read_text())"
    earlier = [sys.executable, "-c", store], "proved"
    assert wait_for_answer([sys.executable, "-c", show], "edited", str.strip, 600, earlier).answer == "proved edited"


def test_new_measurement_replaces_only_its_own_cell():
    old, late, new = (
        Cell(name, "check", "", "holds", seconds, 0) for name, seconds in (("a", 70), ("b", 61), ("a", 5))
    )
    assert merge_cells([old, late, new]) == [new, late]
    assert "1 of 2" in format_table([new, late])
    assert "0 of 2" in format_table([new, late], 4)
