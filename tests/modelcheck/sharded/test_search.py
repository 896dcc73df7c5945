"""A search in parts comes to what one in a single table comes to, however it is split, and whatever ends it."""

import os
import resource
import tempfile
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import pytest

from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.native.bindings.engine import Explorer
from oneleader.modelcheck.sharded import worker
from oneleader.modelcheck.sharded.search import Distribution, ShardedSearch
from oneleader.modelcheck.sharded.worker_pool import LocalPool
from tests.compiler import needs_compiler
from tests.modelcheck.sharded.searches import Mortal, by_team, by_workers, in_one_table

pytestmark = [pytest.mark.slow, needs_compiler]

ON_DISK = "states were spilled to disk"


@pytest.mark.parametrize(
    ("workers", "threads", "memory"), [(1, 1, 0), (1, 3, 0), (1, 1, 1), (1, 2, 200_000), (3, 1, 0), (2, 2, 20_000)]
)
def test_sharded_search_matches_single_table(holding: Explorer, workers: int, threads: int, memory: int) -> None:
    limits = Limits(threads, memory)
    found, remarks = by_workers(holding, limits, workers)
    assert found == in_one_table(holding, limits)
    assert (found[0].status, found[0].states) == (Status.EXHAUSTED, 6_140)
    assert found[1]
    assert (ON_DISK in remarks) == bool(memory)


@pytest.mark.parametrize("stops", [True, False])
@pytest.mark.parametrize(("workers", "memory"), [(1, 20_000), (3, 0)])
def test_shortest_trace_matches_single_table(violated: Explorer, workers: int, memory: int, stops: bool) -> None:
    limits = Limits(2, memory, max_depth=in_one_table(violated, Limits())[0].depth + 1, stop_at_violation=stops)
    (outcome, ways), _ = by_workers(violated, limits, workers)
    assert (outcome, ways) == in_one_table(violated, limits)
    assert outcome.violations
    assert None not in ways


@pytest.mark.parametrize("depth", [0, 4, 13, 14])
def test_depth_limited_search_matches_single_table(holding: Explorer, depth: int) -> None:
    limits = Limits(memory_bytes=1, max_depth=depth)
    assert by_workers(holding, limits)[0] == in_one_table(holding, limits)


def test_time_limit_stops_search(holding: Explorer) -> None:
    (outcome, _), _ = by_workers(holding, Limits(seconds=1e-9))
    assert (outcome.status, outcome.states) == (Status.TIME, 0)


def test_cancelled_search_leaves_no_files(holding: Explorer, tmp_path: Path) -> None:
    def fate(call: int, _: str) -> Sequence[int]:
        assert not list(tmp_path.iterdir())
        if call == 8:
            search.cancel()
        return ()

    with (
        Mortal("a", fate) as team,
        ShardedSearch(holding, Limits(memory_bytes=1), Distribution(team, tmp_path)) as search,
    ):
        outcome = search.run()
    assert outcome.status is Status.CANCELLED
    assert 0 < outcome.states < 6_140
    assert not list(tmp_path.iterdir())


@pytest.mark.skipif(not Path("/proc/self/fd").exists(), reason="asks Linux for what is open")
@pytest.mark.parametrize("memory", [0, 1])
def test_reported_disk_bytes_match_file_sizes(holding: Explorer, tmp_path: Path, memory: int) -> None:
    with (
        LocalPool(1) as team,
        ShardedSearch(holding, Limits(memory_bytes=memory), Distribution(team, tmp_path)) as search,
    ):
        search.run()
        part = team.workers[0].part
        assert part.read_statistics().is_on_disk == bool(memory)
        assert part.read_statistics().disk_bytes == sum(os.fstat(file).st_size for file in part._files)


def test_level_order_files_are_empty_after_spilling(holding: Explorer) -> None:
    with LocalPool(1) as team, ShardedSearch(holding, Limits(memory_bytes=200_000), Distribution(team)) as search:
        search.run()
        assert "from depth 0:" not in (said := search.remarks[0]) and ON_DISK in said
        assert [os.fstat(file).st_size for file in team.workers[0].part._files[-2:]] == [0, 0]


def test_all_files_are_closed(holding: Explorer, tmp_path: Path) -> None:
    with LocalPool(1, 2) as team, ShardedSearch(holding, Limits(), Distribution(team, tmp_path)) as search:
        search.run()
        assert _open_in(tmp_path) > 0
    assert _open_in(tmp_path) == 0


@pytest.mark.skipif(not Path("/proc/self/fd").exists(), reason="asks Linux for what is open")
@pytest.mark.parametrize(("in_memory", "taken"), [("", "usual"), ("usual", "large"), ("usual large", "usual")])
def test_spill_files_avoid_tmpfs_if_possible(
    holding: Explorer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, in_memory: str, taken: str
) -> None:
    for name in ("usual", "large"):
        (tmp_path / name).mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "usual"))
    monkeypatch.setattr(worker, "FOR_LARGE_FILES", tmp_path / "large")
    monkeypatch.setattr(worker, "is_in_memory", lambda folder: folder.name in in_memory)
    with LocalPool(1, 2) as team, ShardedSearch(holding, Limits(max_depth=2), Distribution(team)) as search:
        search.run()
        assert [folder.name for folder in tmp_path.iterdir() if _open_in(folder)] == [taken]


def _open_in(folder: Path) -> int:
    return sum(file.resolve().parent == folder for file in Path("/proc/self/fd").iterdir())


@pytest.mark.parametrize("memory", [0, 1])
def test_full_disk_stops_search_and_keeps_results(holding: Explorer, memory: int) -> None:
    whole, ways = in_one_table(holding, Limits())
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    with LocalPool(2) as team, ShardedSearch(holding, Limits(memory_bytes=memory), Distribution(team)) as search:
        resource.setrlimit(resource.RLIMIT_FSIZE, (60 * 8 * holding.emitted.layout.words, before[1]))
        try:
            outcome = search.run()
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, before)
        assert outcome.status is Status.DISK
        assert "could not be written to or read from disk: File too large" in search.remarks[0]
        assert outcome.levels[:-1] == whole.levels[: outcome.depth]
        assert outcome.hits
        assert search.trace(outcome.hits[0]) == ways[whole.hits.index(outcome.hits[0])]


def test_search_continues_if_level_order_cannot_be_written(holding: Explorer) -> None:
    whole, _ = in_one_table(holding, Limits())
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    with LocalPool(2) as team:
        by_team(holding, Limits(), team)  # The worker's thread may have to copy the library, which exceeds the limit.
        with ShardedSearch(holding, Limits(), Distribution(team)) as search:
            room = max(whole.levels) // 2  # for all states of a bucket, and not for those of the largest levels
            resource.setrlimit(resource.RLIMIT_FSIZE, (room * 8 * holding.emitted.layout.words, before[1]))
            try:
                outcome = search.run()
            finally:
                resource.setrlimit(resource.RLIMIT_FSIZE, before)
    assert (outcome.status, outcome.levels, outcome.steps) == (Status.EXHAUSTED, whole.levels, whole.steps)


def test_missing_spill_directory_is_reported(holding: Explorer, tmp_path: Path) -> None:
    with LocalPool(1) as team, ShardedSearch(holding, Limits(), Distribution(team, tmp_path / "none")) as search:
        assert search.run().status is Status.DISK
        assert "does not exist on a worker's machine" in search.remarks[0]


def test_worker_pool_is_reusable_across_models(holding: Explorer, violated: Explorer) -> None:
    limits = Limits(memory_bytes=50_000)
    with LocalPool(1, 2) as team:
        for explorer, own in ((holding, replace(limits, max_depth=3)), (violated, limits), (holding, limits)):
            assert by_team(explorer, own, team)[0] == in_one_table(explorer, own)
