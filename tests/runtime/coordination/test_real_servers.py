"""What every back end promises, with a real API server of Kubernetes and a real agent of Consul, where these are
installed. Elsewhere stand-ins have to do."""

from collections.abc import Iterator
from dataclasses import replace

import pytest

from bench.support.servers import Server
from tests.runtime.coordination import worlds
from tests.runtime.coordination.servers import ConsulServer, KubernetesServer, started
from tests.runtime.coordination.test_contract import *  # noqa: F403
from tests.runtime.coordination.worlds import World

pytestmark = [
    pytest.mark.slow,
    pytest.mark.external("consul", "kubernetes"),
    pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning"),
]
"""A client that gives up on a paused server leaves its TLS connection to the garbage collector."""


@pytest.fixture(scope="module")
def consul_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    yield from started(ConsulServer, tmp_path_factory.mktemp("consul"))


@pytest.fixture(scope="module")
def kubernetes_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    yield from started(KubernetesServer, tmp_path_factory.mktemp("kubernetes"))


@pytest.fixture(params=["kubernetes", "consul"])
def world(request: pytest.FixtureRequest) -> World:
    """In the place of the stand-ins."""
    if request.param == "consul":
        return replace(worlds.consul(request.getfixturevalue("consul_server"), speed=1), short=1)
    server = request.getfixturevalue("kubernetes_server")
    return World("kubernetes", server, server.lock, short=1, long=60)
