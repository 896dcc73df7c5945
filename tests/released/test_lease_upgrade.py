"""A cluster of 0.2.0 gets the lease layer and rejoining node by node, and can roll back."""

import pytest

from tests.paths import ROOT
from tests.released.nodes import Cluster, cluster
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

FIXTURES = ROOT / "tests" / "released" / "5a99942a"
CONFIG = FIXTURES / "production" / "cluster.toml"
OLD = ("production_election", str(next(FIXTURES.glob("production_election-*.whl"))))
NEW = ("oneleader.generated.production", str(ROOT))
SETTING = "exclusive = true\n"


def restart(nodes: Cluster, name, package, *, exclusive=False):
    if name in nodes.running:
        assert nodes.stop(name) == 0
    path = nodes.folder / f"{name}.toml"
    path.write_text(SETTING * exclusive + path.read_text().removeprefix(SETTING))
    nodes.packages[name] = package
    nodes.start(name)
    eventually(lambda: nodes.status(name) or None)


def get_mode(nodes, name):
    exclusive = nodes.status(name).get("exclusive", {})
    return exclusive.get("enabled"), exclusive.get("in_force")


def test_rolling_upgrade_enabling_and_rollback(tmp_path):
    with cluster(tmp_path, [OLD] * 3, CONFIG) as nodes:
        tokens = []
        for package, exclusive in ((NEW, False), (NEW, True), (NEW, False), (OLD, False)):
            for name in nodes.packages:
                tokens.append(nodes.status(nodes.leader())["state"]["term"])
                restart(nodes, name, package, exclusive=exclusive)
            nodes.leader()
            expected = (None, None) if package == OLD else (exclusive, exclusive)
            eventually(lambda expected=expected: all(get_mode(nodes, name) == expected for name in nodes.packages))
        assert tokens == sorted(tokens)
        assert "`exclusive = true`" in nodes.logs()


def test_node_with_a_new_state_file_follows_its_old_peers(tmp_path):
    nodes = Cluster(tmp_path, [OLD, OLD, NEW], CONFIG)
    try:
        for name in ("node1", "node2"):
            nodes.start(name)
        nodes.leader()
        restart(nodes, "node3", NEW)
        eventually(lambda: get_mode(nodes, "node3") == (False, False))
        assert "WARNING two leaders can overlap" in (tmp_path / "node3.log").read_text()
        while (leader := nodes.leader()) != "node3":
            restart(nodes, leader, OLD)

        restart(nodes, "node3", NEW, exclusive=True)
        assert "node1" in eventually(lambda: (text := nodes.status("node3")["failure"]) and "node1" in text and text)
        assert get_mode(nodes, "node3") == (True, False)
        token = nodes.status(leader := nodes.leader())["state"]["term"]
        nodes.stop(leader)
        assert nodes.leader(above=token) != "node3"
    finally:
        for process in nodes.running.values():
            process.kill()
            process.wait()


def test_wiped_node_rejoins_once_its_peers_are_upgraded(tmp_path):
    with cluster(tmp_path, [OLD] * 3, CONFIG) as nodes:
        token = nodes.status(nodes.leader())["state"]["term"]
        nodes.stop("node1")
        for path in tmp_path.glob("node1.state*"):
            path.unlink()
        restart(nodes, "node1", NEW)
        assert nodes.status("node1")["rejoining"]["waiting_for"] == ["node2", "node3"]
        restart(nodes, "node2", NEW)
        eventually(lambda: nodes.status("node1")["rejoining"]["waiting_for"] == ["node3"])
        restart(nodes, "node1", OLD)
        assert nodes.status("node1")["failure"] is not None
        restart(nodes, "node1", NEW)
        restart(nodes, "node3", NEW)
        eventually(lambda: nodes.status("node1")["rejoining"] is None)
        assert nodes.status("node1")["state"]["term"] >= token
        restart(nodes, "node2", OLD)
        nodes.stop("node3")
        nodes.leader(above=token)
