"""A liveness check that resumes from its checkpoint gives the same result as an uninterrupted one."""

import resource
import time
from dataclasses import replace
from pathlib import Path

import pytest

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.check import CheckpointSettings, check_liveness
from oneleader.modelcheck.liveness.graphs.checkpoint import checkpoint_graphs, seconds_left
from oneleader.modelcheck.liveness.graphs.packed_graph import Graph, compute_liveness_reductions
from oneleader.modelcheck.native.compilation import tiers
from oneleader.modelcheck.search.answers import add_liveness_answers
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.graphs.checkpoint_support import TRIES
from tests.modelcheck.liveness.specs import RAFT, model

pytestmark = [pytest.mark.slow, needs_compiler]


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("name", ["a_leader_emerges", "there_is_a_leader"])
@pytest.mark.parametrize("harm", ["none", "torn", "changed"])
def test_each_resume_makes_progress(name: str, harm: str, tmp_path: Path) -> None:
    of = replace(model(RAFT, "4 nodes, term <= 2"), only=frozenset({name}))
    (whole,) = check_liveness(of, Limits(), ALL, native=True)
    sizes: list[int] = []
    said: list[str] = []
    checkpoints = CheckpointSettings(tmp_path, said.append)
    while True:
        # So little time that it ends wherever it looks at the clock.
        (found,) = check_liveness(
            of, Limits(seconds=1e-9 if len(sizes) < 4 else 0), ALL, native=True, checkpoints=checkpoints
        )
        if found.stopped is None:
            break
        assert found.stopped is Status.TIME
        (file,) = tmp_path.iterdir()
        kept = bytearray(file.read_bytes())
        sizes.append(len(kept))
        assert said[-1] == f"{name}: a checkpoint of {len(kept) / 2**20:,.1f} MiB is saved in {file}"
        if len(sizes) == 4 and harm == "torn":
            file.write_bytes(kept[:-5])
        if len(sizes) == 4 and harm == "changed":
            kept[len(kept) // 2 :: 97] = bytes(one ^ 1 for one in kept[len(kept) // 2 :: 97])
            file.write_bytes(kept)
    assert len(sizes) == 4 and sizes == sorted(set(sizes))
    assert replace(found, seconds=0) == replace(whole, seconds=0)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(("folder", "why"), [(".", "File too large"), ("gone", "No such file or directory")])
def test_failure_to_save_latest_progress_is_reported(
    folder: str, why: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    of = replace(model(RAFT, "4 nodes, term <= 2"), only=frozenset({"a_leader_emerges"}))
    (whole,) = check_liveness(of, Limits(), ALL, native=True)  # it is compiled, too, while files may be large
    # The later searches count as long, and so ask for an optimized build, which cannot be written either.
    monkeypatch.setitem(tiers.OPTIMIZE_AFTER_CPU_SECONDS, tiers.QUICKLY_COMPILED, 0.0)
    said: list[str] = []
    checkpoints, before = CheckpointSettings(tmp_path / folder, said.append), resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1000, before[1]))
    try:
        (early,) = check_liveness(of, Limits(seconds=1e-9), ALL, native=True, checkpoints=checkpoints)
        (found,) = check_liveness(of, Limits(), ALL, native=True, checkpoints=checkpoints)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)
    assert early.stopped is Status.TIME and replace(found, seconds=0) == replace(whole, seconds=0)
    (remark,) = said
    assert remark.startswith("a_leader_emerges: the latest progress could not be saved to") and remark.endswith(why)


@pytest.mark.parametrize(("limit", "spent"), [(1e-9, 0.0), (1e-9, 1.0), (5.0, 5.0), (5.0, 60.0)])
def test_later_search_gets_no_more_time_than_is_left(limit: float, spent: float) -> None:
    assert 0 < seconds_left(Limits(seconds=limit), spent) <= 1e-9


def test_checkpointed_reductions_ignore_time_limit(tmp_path: Path) -> None:
    of, hurried = model(RAFT, "3 nodes, term <= 2"), Limits(seconds=1e-9)
    assert compute_liveness_reductions(of, ALL, hurried).left_out
    with checkpoint_graphs(tmp_path / "tape", hurried, pytest.fail) as taped:
        assert not compute_liveness_reductions(of, ALL, taped).left_out


GRID = """
protocol grid
process node:
    a: int 0..59 = 0
    b: int 0..59 = 0
    timer right: 1 s
    timer down: 1 s
on start:
    reset right
    reset down
on timeout right:
    a := min(a + 1, 58)
    reset right
on timeout down:
    b := min(b + 1, 58)
    reset down
recovers far: exists n in node: n.a + n.b == 117
"""


def test_states_after_dead_end_are_counted_despite_time_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    """Though time is over as soon as the answer is there."""
    seconds, future = 1.0, Graph.count_reachable
    monkeypatch.setattr(Graph, "count_reachable", lambda *arguments: time.sleep(seconds) or future(*arguments))
    found = None
    while found is None or found.stopped is not None:
        seconds *= 2
        (found,) = check_liveness(model(GRID, "1 node"), Limits(seconds=seconds), ALL, native=True)
    assert f"{59 * 59:,} states can be reached" in found.trace.violation.clauses[0]


def test_limit_in_follow_up_search_is_reported_and_resumable(tmp_path: Path) -> None:
    of, checkpoints = model(TRIES, "1 client, tries <= 12"), CheckpointSettings(tmp_path, lambda _: None)
    (found,) = check_liveness(of, Limits(memory_bytes=200_000), ALL, native=True, checkpoints=checkpoints)
    _, reason = add_liveness_answers((found,), Answer.HOLDS, "", is_distributed=False)
    assert reason.endswith("(tries <= 18); with higher bounds, the memory limit was reached")
    assert list(tmp_path.iterdir())
    (found,) = check_liveness(of, Limits(), ALL, native=True, checkpoints=checkpoints)
    assert found.holds and not list(tmp_path.iterdir())
