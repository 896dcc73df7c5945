"""A cluster that the previous release runs without leases gets them node by node, and keeps them after a rollback."""

import shutil

import pytest

from tests.paths import ROOT
from tests.released.nodes import cluster, previous_package
from tests.released.places import V0_2_0
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

RECORDED = V0_2_0 / "production"
"""These state files are older than leader leases, so the previous release runs them without."""
NEW = ("oneleader.generated.production", str(ROOT))


def list_modes(nodes):
    modes = (nodes.status(name).get("exclusive", {}) for name in nodes.packages)
    return [(mode.get("enabled"), mode.get("in_force")) for mode in modes]


def test_cluster_without_leases_gets_them_in_a_rolling_upgrade(tmp_path):
    shutil.copytree(RECORDED, tmp_path, dirs_exist_ok=True)
    old = previous_package("production")
    with cluster(tmp_path, [old] * 3, RECORDED / "cluster.toml") as nodes:
        token = nodes.status(nodes.leader(above=2))["state"]["term"]
        assert list_modes(nodes) == [(False, False)] * 3
        for count, name in enumerate(nodes.packages, 1):
            nodes.restart(name, NEW)
            token = nodes.status(nodes.leader(above=token - 1))["state"]["term"]
            expected = [(True, count == 3)] * count + [(False, False)] * (3 - count)
            eventually(lambda expected=expected: list_modes(nodes) == expected)
        for name in nodes.packages:
            nodes.restart(name, old)
            token = nodes.status(nodes.leader(above=token - 1))["state"]["term"]
            eventually(lambda: list_modes(nodes) == [(True, True)] * 3)
        assert "handshake_refused" not in nodes.logs()
