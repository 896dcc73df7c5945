"""A lost worker costs a level."""

from collections.abc import Callable, Sequence
from pathlib import Path

import pytest

from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.native.bindings.engine import Explorer
from oneleader.modelcheck.sharded.replication import assign_replicas
from oneleader.modelcheck.sharded.worker_pool import WorkerPlacement
from tests.compiler import needs_compiler
from tests.modelcheck.sharded.searches import Mortal, by_team, in_one_table

pytestmark = [pytest.mark.slow, needs_compiler]

LIMITS = Limits(max_depth=8)
RESTART_REMARK = "was restarted"


def at(*fates: tuple[str, int, Sequence[int]]) -> Callable[[int, str], Sequence[int]]:
    """One after another: before the so-manieth call of a method from then on, these workers are lost."""
    left, seen = list(fates), 0

    def fate(_: int, method: str) -> Sequence[int]:
        nonlocal seen
        seen += bool(left) and method == left[0][0]
        if not left or seen < left[0][1]:
            return ()
        seen = 0
        return left.pop(0)[2]

    return fate


def run_search(explorer: Explorer, team: Mortal, kept: Path | None = None, limits: Limits = LIMITS) -> str:
    with team:
        found, remarks = by_team(explorer, limits, team, kept)
    assert found == in_one_table(explorer, limits)
    return remarks


def test_replicas_prefer_another_machine() -> None:
    def keepers(machines: str) -> list[int]:
        return list(assign_replicas([WorkerPlacement(machine, 1) for machine in machines]).values())

    assert (keepers("a"), keepers("aaa"), keepers("aab"), keepers("abab")) == ([], [1, 2, 0], [2, 2, 0], [1, 2, 3, 0])


@pytest.mark.parametrize("moment", [("step", 40), ("finish", 20), ("read", 18), ("keep", 18), ("before", 4)])
def test_lost_worker_repeats_at_most_one_level(holding: Explorer, moment: tuple[str, int]) -> None:
    team = Mortal("abc", at((*moment, [1])))
    remarks = run_search(holding, team)
    assert "1 worker was lost and replaced" in remarks
    assert RESTART_REMARK not in remarks
    assert team.calls.count("finish") <= 3 * (9 + 1)


@pytest.mark.parametrize("moment", [("step", 60), ("keep", 25)])
def test_lost_worker_with_spilled_states_is_replaced(holding: Explorer, moment: tuple[str, int]) -> None:
    remarks = run_search(holding, Mortal("ab", at((*moment, [0]))), limits=Limits(memory_bytes=20_000, max_depth=7))
    assert "1 worker was lost and replaced\nstates were spilled to disk from depth" in remarks


def test_worker_lost_at_startup_needs_no_restart(holding: Explorer) -> None:
    assert RESTART_REMARK not in run_search(holding, Mortal("ab", at(("open", 1, [0]))))


def test_lost_machine_needs_no_restart(holding: Explorer) -> None:
    remarks = run_search(holding, Mortal("abab", at(("step", 50, [0, 2]))))
    assert "2 workers were lost" in remarks
    assert RESTART_REMARK not in remarks


def test_replicas_are_rebuilt_after_each_loss(holding: Explorer) -> None:
    remarks = run_search(holding, Mortal("ab", at(("finish", 9, [0]), ("finish", 3, [1]), ("finish", 3, [0]))))
    assert "3 workers were lost" in remarks
    assert RESTART_REMARK not in remarks


@pytest.mark.parametrize("method", ["restore", "keep"])
def test_lost_replacement_worker_needs_no_restart(holding: Explorer, method: str) -> None:
    assert RESTART_REMARK not in run_search(holding, Mortal("abc", at(("finish", 20, [1]), (method, 2, [1]))))


@pytest.mark.parametrize("moment", [("finish", 12), ("before", 3)])
@pytest.mark.parametrize("is_kept", [False, True])
def test_losing_shard_and_replica_restarts_unless_checkpointed(
    holding: Explorer, tmp_path: Path, moment: tuple[str, int], is_kept: bool
) -> None:
    remarks = run_search(holding, Mortal("abc", at((*moment, [0, 1]))), tmp_path if is_kept else None)
    assert (RESTART_REMARK in remarks) == (not is_kept)


def test_search_gives_up_after_losses_without_progress(holding: Explorer) -> None:
    with Mortal("ab", lambda call, method: [0] if call > 40 and method == "finish" else []) as team:
        (outcome, _), _ = by_team(holding, LIMITS, team)
    assert outcome.status is Status.LOST
    assert 0 < outcome.depth < 8


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
def test_worker_loss_at_any_point_needs_no_restart(holding: Explorer) -> None:
    whole = Mortal("abc", lambda *_: ())
    run_search(holding, whole)
    for moment in range(0, len(whole.calls), 2):
        team = Mortal("abc", lambda call, _, moment=moment: [moment % 3] if call == moment else [])
        assert RESTART_REMARK not in run_search(holding, team)


def test_single_worker_runs_alone_and_restarts_if_lost(holding: Explorer) -> None:
    team = Mortal("a", at(("alone", 4, [0])))
    assert RESTART_REMARK in run_search(holding, team)
    assert not {"step", "finish"} & set(team.calls)
