"""Specs and helpers that `test_cluster.py` shares with other test modules."""

from typing import Any

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.simulation.cluster import Cluster, cluster_of
from oneleader.runtime.simulation.world import Link

QUICK = {"election": (0.15, 0.3), "heartbeat": (0.05, 0.05)}
LOSSY = Link(0.0005, 0.02, loss=0.1, duplication=0.05)


def raft(seed: int, nodes: int = 3, link: Link = Link(), **more: Any) -> Cluster:
    return cluster_of({"node": PROCESS}, {"node": nodes}, seed, link, QUICK, **more)
