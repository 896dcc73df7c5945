"""On a cluster of several nodes, while workers and nodes are killed."""

import logging
import os
import re
import signal
import socket
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

from oneleader import __version__
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base import ray_cluster
from oneleader.modelcheck.base.executor import open_workers
from oneleader.modelcheck.base.ray_cluster import ClusterError, connect_to_cluster, list_machines
from oneleader.modelcheck.base.ray_executor import map_on_cluster
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.native.bindings.engine import Explorer
from oneleader.modelcheck.native.compilation.build import CompilerNotFoundError
from oneleader.modelcheck.sharded.ray_pool import RayPool
from oneleader.modelcheck.sharded.search import Distribution, ShardedSearch
from oneleader.modelcheck.sharded.worker_pool import Promise
from tests.compiler import needs_compiler
from tests.modelcheck.native.bindings.search_support import oracle
from tests.modelcheck.sharded.clusters import cluster_of
from tests.modelcheck.sharded.searches import by_team, in_one_table, parted_explorer

# Ray leaves files open, and warns of its own future.
pytestmark = [pytest.mark.slow, pytest.mark.external("ray"), needs_compiler, pytest.mark.filterwarnings("ignore")]

HOST = re.escape(f"{socket.gethostname()} (127.0.0.1)")
RESTART_REMARK = "was restarted"


def before_call(team: Any, method: str, number: int, act: Callable[[], None]) -> None:
    """Has something happen just before the so-manieth call of a method."""
    call, calls = team.call, []

    def called(worker: int, name: str, *arguments: object, results: int = 1) -> list[Promise]:
        calls.append(name)
        if name == method and calls.count(name) == number:
            act()
        promises: list[Promise] = call(worker, name, *arguments, results=results)
        return promises

    team.call = called


def kill(team: Any, worker: int) -> None:
    import ray

    os.kill(ray.get(team.actors[worker].__ray_call__.remote(lambda _: os.getpid())), signal.SIGKILL)


class TestSearch:
    @pytest.fixture(scope="class")
    def cluster(self) -> Iterator[Any]:
        with cluster_of(3) as (cluster, address), connect_to_cluster(address):
            yield cluster

    @pytest.fixture
    def team(self, cluster: Any) -> Iterator[Any]:
        with RayPool() as team:
            yield team

    def test_ray_search_matches_single_table(
        self, team: Any, holding: Explorer, violated: Explorer, tmp_path: Path
    ) -> None:
        kept = tmp_path / "kept"
        kept.mkdir()
        by_team(holding, Limits(max_depth=9), team, kept)
        assert by_team(holding, Limits(), team, kept)[0] == in_one_table(holding, Limits())
        for explorer, limits in ((holding, Limits()), (violated, Limits()), (holding, Limits(memory_bytes=50_000))):
            found, remarks = by_team(explorer, limits, team)
            assert found == in_one_table(explorer, limits)
            assert "3 Ray workers on 3 machines, with 3 threads in total" in remarks
        with ShardedSearch(holding, Limits(), Distribution(team, tmp_path / "none")) as search:
            assert search.run().status is Status.DISK
            assert "does not exist on a worker's machine" in search.remarks[0]

    def test_machine_without_a_compiler_is_named(self, team: Any, holding: Explorer) -> None:
        import ray

        ray.get(team.actors[1].__ray_call__.remote(lambda _: os.environ.update(ONELEADER_CC="no-such-compiler")))
        with pytest.raises(CompilerNotFoundError, match=HOST):
            by_team(holding, Limits(), team)

    def test_machine_with_another_version_is_named(self, cluster: Any, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(ray_cluster, "__version__", "0.0.1")
        with pytest.raises(ClusterError, match=f"{HOST} has Oneleader {__version__}"):
            ray_cluster._check_versions()

    def test_task_that_always_kills_its_worker_fails_without_details_of_ray(self, cluster: Any) -> None:
        with pytest.raises(ClusterError, match="lost repeatedly"):
            next(map_on_cluster(lambda *_: os.kill(os.getpid(), signal.SIGKILL), None)([1]))

    def test_too_many_workers_are_refused(self, cluster: Any) -> None:
        with pytest.raises(ClusterError, match="at most 24 workers"):
            RayPool(25)

    def test_search_survives_killed_workers(
        self,
        team: Any,
        holding: Explorer,
        capfd: pytest.CaptureFixture[str],
        caplog: pytest.LogCaptureFixture,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        monkeypatch.setattr(logging.getLogger("ray"), "propagate", True)
        before_call(team, "step", 32, lambda: kill(team, 0))
        before_call(team, "keep", 30, lambda: kill(team, 1))
        before_call(team, "before", 5, lambda: kill(team, 2))
        found, remarks = by_team(holding, Limits(), team)
        assert found == in_one_table(holding, Limits())
        assert "3 workers were lost and replaced" in remarks
        assert RESTART_REMARK not in remarks
        assert (*capfd.readouterr(), caplog.text) == ("", "", "")

    def test_search_survives_killed_ray_node(self, cluster: Any, team: Any, capfd: pytest.CaptureFixture[str]) -> None:
        """With batches that are large enough to be in its object store."""
        explorer = parted_explorer(oracle(3, 3), Reductions())
        node = next(node for node in cluster.worker_nodes if node.node_id == team.places[1].machine)
        before_call(team, "finish", 31, lambda: cluster.remove_node(node, allow_graceful=False))
        found, remarks = by_team(explorer, Limits(), team)
        assert found == in_one_table(explorer, Limits())
        assert found[0].states == 194_179
        assert "3 Ray workers on 2 machines" in remarks
        assert "lost and replaced" in remarks
        assert RESTART_REMARK not in remarks
        assert len(list_machines()) == 2
        assert tuple(capfd.readouterr()) == ("", "")


def test_sweep_survives_killed_worker_process(tmp_path: Path) -> None:
    def open_worker():
        os.environ["PREPARED"] = os.environ.get("PREPARED", "") + "once"
        return nullcontext(one)

    def one(number: int) -> str:
        if number == 3 and not (tmp_path / "killed").exists():
            (tmp_path / "killed").touch()
            os.kill(os.getpid(), signal.SIGKILL)
        if number < 0:
            raise KeyError(number)
        return f"{os.environ['PREPARED']} {number}"

    with open_workers(open_worker, RunContext(jobs=1), "local") as mapped:
        first, second = mapped(range(6)), mapped([6, -1])
        assert [*first, next(second)] == [f"once {number}" for number in range(7)]
        with pytest.raises(KeyError):
            next(second)
    assert (tmp_path / "killed").exists()
