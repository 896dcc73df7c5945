"""A search that resumes from its checkpoint gives the same result as an uninterrupted one."""

from pathlib import Path

import pytest

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.native.bindings.checkpoint import (
    CheckpointedSearch,
    CheckpointError,
    compile_with_checkpoints,
)
from oneleader.modelcheck.native.bindings.engine import Explorer
from oneleader.modelcheck.native.generation.emit import emit
from tests.compiler import needs_compiler
from tests.modelcheck.native import models
from tests.modelcheck.native.bindings.checkpoint_support import figures, run_checkpointed, whole

pytestmark = [needs_compiler, pytest.mark.usefixtures("quickly_compiled")]


@pytest.fixture(scope="module")
def explorer(quickly_compiled: None) -> Explorer:
    return compile_with_checkpoints(emit(models.model(models.VOTING, (3,), {"term": 2}), Reductions()))


@pytest.mark.parametrize("threads", [1, 3])
def test_search_resumes_from_depth_limit(explorer: Explorer, tmp_path: Path, threads: int) -> None:
    for depth in (5, 5, 9):
        assert run_checkpointed(explorer, tmp_path, Limits(threads, max_depth=depth)).status is Status.DEPTH
    assert figures(run_checkpointed(explorer, tmp_path, Limits(threads))) == figures(whole(explorer))


def test_search_resumes_mid_level(explorer: Explorer, tmp_path: Path) -> None:
    statuses = []
    while not statuses or statuses[-1] is not Status.EXHAUSTED:
        # More memory each time, so that each search ends at some moment of a later level.
        limits = Limits(2, memory_bytes=200_000 + len(statuses) * 30_000)
        outcome = run_checkpointed(explorer, tmp_path, limits)
        statuses.append(outcome.status)
    assert statuses.count(Status.MEMORY) > 1
    assert figures(outcome) == figures(whole(explorer))


def test_checkpoint_is_written_during_search(explorer: Explorer, tmp_path: Path) -> None:
    assert run_checkpointed(explorer, tmp_path, Limits(), every=0).status is Status.EXHAUSTED
    with CheckpointedSearch(explorer, Limits(), tmp_path) as search:
        assert search.resumed_from is not None
        assert search.resumed_from.depth == whole(explorer).depth
        assert figures(search.run()) == figures(whole(explorer))


def test_corrupt_checkpoint_is_rejected(explorer: Explorer, tmp_path: Path) -> None:
    run_checkpointed(explorer, tmp_path, Limits(max_depth=5))
    (file,) = tmp_path.iterdir()
    content = file.read_bytes()
    for damaged in (b"", content[:-8], content[:-20] + b"x" + content[-19:], b"{}\n" + content):
        file.write_bytes(damaged)
        with pytest.raises(CheckpointError, match="is corrupt"):
            CheckpointedSearch(explorer, Limits(), tmp_path)
