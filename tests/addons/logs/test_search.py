"""The part of a window's run that the search keeps must not make the next window hard or impossible."""

import pytest

from oneleader.addons.logs.search import Search
from oneleader.addons.logs.timeline import Timeline
from tests.addons.logs.logs_support import read_recording, validate

pytestmark = pytest.mark.slow

# For each node, the ranges of lines of `etcd-json-5-transfers` that its files have.
GAP_AFTER_HEARTBEAT = {
    0: [(102, 130), (130, 273)],
    1: [(62, 209)],
    3: [(10, 168), (168, 253)],
    4: [(76, 86), (140, 244)],
}
RESTART_AFTER_GAP = {
    0: [(76, 202)],
    1: [(10, 24), (69, 146), (146, 209)],
    2: [(10, 201)],
    3: [(10, 238)],
    4: [(86, 228)],
}


def validate_quickly(ranges, folder, monkeypatch):
    """Validate parts of a recording, and fail at the first thorough attempt, which would take minutes."""
    solve = Search._solve

    def solve_quickly(search, top, goals, cut, is_thorough):
        assert not is_thorough
        return solve(search, top, goals, cut, is_thorough)

    monkeypatch.setattr(Search, "_solve", solve_quickly)
    logs = read_recording("etcd-json-5-transfers")
    for node, parts in ranges.items():
        for start, end in parts:
            (folder / f"n{node}-{start}.log").write_text("".join(logs[node][start:end]))
    return validate("etcd", sorted(folder.iterdir()))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("ranges", [GAP_AFTER_HEARTBEAT, RESTART_AFTER_GAP], ids=["heartbeat", "restart"])
def test_logs_with_long_gaps_are_explained_without_going_back(ranges, tmp_path, monkeypatch):
    monkeypatch.setattr(Search, "_roll_back", lambda *_: pytest.fail("the search went back"))
    assert validate_quickly(ranges, tmp_path, monkeypatch)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_quick_attempt_repairs_an_unlucky_choice(tmp_path, monkeypatch):
    monkeypatch.setattr(
        Timeline, "find_waiting_place", lambda _timeline, _start, end: end
    )  # A node may leave a gap early.
    assert validate_quickly(RESTART_AFTER_GAP, tmp_path, monkeypatch)
