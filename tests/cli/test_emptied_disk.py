"""A node whose disk was emptied takes no part, and says what to do; a new one takes part, whoever else is down."""

from __future__ import annotations

import sys
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from tests.cli.nodes import Nodes, nodes
from tests.paths import PYTHONPATH
from tests.support.waiting import eventually

COMMAND = (sys.executable, "-m", "oneleader.generated.raft")


@pytest.fixture(autouse=True)
def importable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONPATH", PYTHONPATH)


def health(port: int) -> tuple[int, str]:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/healthz", timeout=5) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except urllib.error.URLError:
        return 0, "nobody answers"


def answered(cluster: Nodes) -> bool | None:
    """Whether a leader has heard both others: more than one answer for each two heartbeats."""
    said = [status for number in cluster.running if (status := cluster.status(number)) is not None]
    return any(2 * one["received"].get("heartbeat_ack", 0) > one["sent"].get("heartbeat", 0) for one in said) or None


@pytest.mark.slow
def test_wiped_node_stays_out_until_its_state_is_restored(tmp_path: Path) -> None:
    with nodes(COMMAND, tmp_path) as cluster:
        leader, token = eventually(cluster.leader, "a leader")
        emptied = leader % 3 + 1
        eventually(lambda: answered(cluster), "answers of both others")
        cluster.kill(emptied)
        for path in tmp_path.glob(f"node{emptied}.state*"):
            path.rename(tmp_path / f"kept.{path.name}")
        cluster.start(emptied)
        said = eventually(lambda: (cluster.status(emptied) or {}).get("failure"), "a node that stays out")
        assert f"knows node{emptied} by a different state file" in said
        assert "Bring the old state back" in said
        assert "production_members" in said
        assert "`members replace " in said
        assert health(cluster.http[emptied]) == (503, f"{said}\n")
        assert said in (tmp_path / f"node{emptied}.log").read_text(encoding="utf-8")
        assert cluster.running[emptied].poll() is None
        assert not (cluster.status(emptied) or {})["sent"]
        cluster.kill(emptied)
        for path in tmp_path.glob(f"kept.node{emptied}.state*"):
            path.rename(tmp_path / path.name.removeprefix("kept."))
        cluster.start(emptied)
        eventually(lambda: health(cluster.http[emptied])[0] == 200 or None, "a node that is back")
        cluster.kill(leader)
        assert eventually(lambda: cluster.leader(above=token), "another leader")[0] != leader


def test_cluster_bootstraps_with_node_down_and_admits_it_later(tmp_path: Path) -> None:
    cluster = Nodes(COMMAND, tmp_path)
    try:
        cluster.start(1)
        cluster.start(2)
        leader, token = eventually(cluster.leader, "a leader of two")
        cluster.start(3)
        eventually(lambda: answered(cluster), "a third node that takes part")
        cluster.kill(leader)
        eventually(lambda: cluster.leader(above=token), "a leader with the vote of the third")
    finally:
        for number in tuple(cluster.running):
            cluster.kill(number)
