"""A sharded search resumes from its journal with any number of workers, however the previous run ended."""

from collections.abc import Sequence
from pathlib import Path

import pytest

from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.native.bindings.checkpoint import CheckpointError
from oneleader.modelcheck.native.bindings.engine import Explorer
from oneleader.modelcheck.sharded.journal import HEADER, Journal
from oneleader.modelcheck.sharded.search import Distribution, ShardedSearch
from oneleader.modelcheck.sharded.worker_pool import LocalPool
from tests.compiler import needs_compiler
from tests.modelcheck.sharded.searches import Mortal, by_workers, in_one_table

pytestmark = [pytest.mark.slow, needs_compiler]


def test_search_resumes_with_different_workers_and_limits(holding: Explorer, tmp_path: Path) -> None:
    for workers, memory, depth in ((1, 0, 4), (3, 1, 4), (2, 0, 7), (2, 1, 9)):
        limits = Limits(memory_bytes=memory, max_depth=depth)
        found, remarks = by_workers(holding, limits, workers, tmp_path)
        assert found == in_one_table(holding, limits)
        assert "a checkpoint is saved in" in remarks
    for depth in (9, 13):
        found, remarks = by_workers(holding, Limits(), 1, tmp_path)
        assert found == in_one_table(holding, Limits())
        assert f"resumed from depth {depth}" in remarks


def test_resumed_search_finds_same_violation(violated: Explorer, tmp_path: Path) -> None:
    by_workers(violated, Limits(max_depth=2), 2, tmp_path)
    for _ in range(2):
        assert by_workers(violated, Limits(), 1, tmp_path)[0] == in_one_table(violated, Limits())


@pytest.mark.parametrize("moment", [1, 60, 63, 65])
def test_search_resumes_mid_level(holding: Explorer, tmp_path: Path, moment: int) -> None:
    def fate(call: int, _: str) -> Sequence[int]:
        if call == moment:
            search.cancel()
        return ()

    with Mortal("ab", fate) as team, ShardedSearch(holding, Limits(), Distribution(team), tmp_path) as search:
        assert search.run().status is Status.CANCELLED
    assert by_workers(holding, Limits(), 1, tmp_path)[0] == in_one_table(holding, Limits())


def test_truncated_journal_resumes_from_last_record(holding: Explorer, tmp_path: Path) -> None:
    with (
        LocalPool(1) as team,
        ShardedSearch(holding, Limits(max_depth=9), Distribution(team), tmp_path, every=0) as search,
    ):
        search.run()
    (file,) = tmp_path.iterdir()
    content = file.read_bytes()
    for length in (len(HEADER) + 3, len(content) // 2, len(content) - 1):
        file.write_bytes(content[:length])
        found, remarks = by_workers(holding, Limits(), 1, tmp_path)
        assert found == in_one_table(holding, Limits())
        assert ("resumed from" in remarks) == (length > 100)


def test_corrupt_journal_is_rejected(holding: Explorer, tmp_path: Path) -> None:
    by_workers(holding, Limits(max_depth=7), 1, tmp_path)
    (file,) = tmp_path.iterdir()
    content = file.read_bytes()
    for at in (3, len(content) // 2, len(content) - 10):
        file.write_bytes(content[:at] + bytes([content[at] ^ 1]) + content[at + 1 :])
        with pytest.raises(CheckpointError, match="is corrupt; delete it"):
            by_workers(holding, Limits(), 1, tmp_path)


def test_journal_rejects_concurrent_writer(tmp_path: Path) -> None:
    first = Journal.open_at(tmp_path / "levels")
    with pytest.raises(CheckpointError, match="another check"):
        Journal.open_at(tmp_path / "levels")
    first.close()
    Journal.open_at(tmp_path / "levels").close()
