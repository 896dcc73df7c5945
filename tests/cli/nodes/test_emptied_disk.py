"""A node whose disk was emptied rejoins, and a new one takes part, whoever else is down."""

import sys
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from tests.cli.nodes.nodes_support import Nodes, nodes
from tests.paths import PYTHONPATH
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

COMMAND = (sys.executable, "-m", "oneleader.generated.raft")


@pytest.fixture(autouse=True)
def importable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONPATH", PYTHONPATH)


def health(port: int, path: str = "/healthz") -> tuple[int, str]:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=5) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()
    except urllib.error.URLError:
        return 0, "nobody answers"


def has_heard_both_peers(cluster: Nodes) -> bool | None:
    """Whether a leader has heard both others: more than one answer for each two heartbeats."""
    said = [status for number in cluster.running if (status := cluster.status(number)) is not None]
    return any(2 * one["received"].get("heartbeat_ack", 0) > one["sent"].get("heartbeat", 0) for one in said) or None


def test_wiped_node_is_alive_but_not_ready_until_it_has_rejoined(tmp_path: Path) -> None:
    with nodes(COMMAND, tmp_path) as cluster:
        leader, token = eventually(cluster.leader, "a leader")
        emptied, other = leader % 3 + 1, (leader + 1) % 3 + 1
        eventually(lambda: has_heard_both_peers(cluster), "answers of both others")
        cluster.kill(emptied)
        cluster.kill(other)
        for path in tmp_path.glob(f"node{emptied}.state*"):
            path.unlink()
        cluster.start(emptied)
        log = tmp_path / f"node{emptied}.log"
        eventually(lambda: f"every member. node{other}: cannot connect" in log.read_text(encoding="utf-8"))
        status = cluster.status(emptied) or {}
        assert (status["rejoining"]["waiting_for"], status["sent"]) == ([f"node{other}"], {})
        assert [health(cluster.http[emptied], path)[0] for path in ("/healthz", "/readyz")] == [200, 503]
        cluster.start(other)
        eventually(lambda: health(cluster.http[emptied], "/readyz")[0] == 200, "a node that is back")
        cluster.kill(leader)
        assert eventually(lambda: cluster.leader(above=token), "another leader")[0] != leader


def test_cluster_bootstraps_only_with_its_last_member(tmp_path: Path) -> None:
    cluster = Nodes(COMMAND, tmp_path)
    try:
        cluster.start(1)
        cluster.start(2)
        eventually(lambda: ((cluster.status(1) or {}).get("rejoining") or {}).get("waiting_for") == ["node3"])
        assert cluster.leader() is None
        cluster.start(3)
        leader, token = eventually(cluster.leader, "a leader")
        eventually(lambda: all(cluster.status(number)["state"]["term"] >= token for number in cluster.running))
        cluster.kill(leader)
        eventually(lambda: cluster.leader(above=token), "a leader with the vote of the third")
    finally:
        for number in tuple(cluster.running):
            cluster.kill(number)
