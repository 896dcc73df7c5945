"""A cluster of Ray with several nodes, all on this machine."""

import gc
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from oneleader.modelcheck.base.ray_cluster import LOOPBACK, confine_to_localhost, create_temp_directory


@contextmanager
def cluster_of(nodes: int, for_clients: bool = False) -> Iterator[tuple[Any, str]]:
    """Start `nodes` workers of one core each and a head without cores, and yield the cluster and its address."""
    with confine_to_localhost(), create_temp_directory() as folder:
        from ray.cluster_utils import Cluster

        with socket.create_server((LOOPBACK, 0)) as free:
            port = free.getsockname()[1]
        soon = {"health_check_initial_delay_ms": 0, "health_check_period_ms": 1000, "health_check_failure_threshold": 4}
        head = {"num_cpus": 0, "include_dashboard": False, "_system_config": soon}
        head |= {"node_ip_address": LOOPBACK, "ray_client_server_port": port if for_clients else None}
        cluster = Cluster()
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("RAY_TMPDIR", folder)  # for its logs, and for its address, which others would find
            # Ray's server forks for each client while gRPC runs; with gRPC's own handlers the child may not come up.
            patch.setenv("GRPC_ENABLE_FORK_SUPPORT", "0")
            try:
                cluster.add_node(**head)
                for _ in range(nodes):
                    cluster.add_node(node_ip_address=LOOPBACK)
                yield cluster, f"ray://{LOOPBACK}:{port}" if for_clients else cluster.address
            finally:
                cluster.shutdown()
                gc.collect()  # collects the resources that Ray has left open while their warnings are ignored
