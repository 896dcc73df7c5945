"""The generated Dockerfile and Compose files on the real Docker engine."""

import pytest

from tests.engines.hosts_support import APP, LONG_TIMERS, NEEDS_ENGINES, boot_hosts, bundle, find_settled_leader
from tests.runtime.cluster.runbook_support import format_toml
from tests.support.waiting import eventually

pytestmark = [pytest.mark.slow, *NEEDS_ENGINES]
PORTS = {"node1": 8001, "node2": 8002, "node3": 8003}


def compose(host, arguments):
    return host.run(f"cd /shared/dist; docker compose {arguments}")


def settle(host, without=None):
    ports = [port for name, port in PORTS.items() if name != without]
    return eventually(lambda: find_settled_leader([host.read_status(port) for port in ports]), "the cluster to settle")


def visit_roles(host):
    """Yield a follower, which can fail without an election, and then the leader, which cannot."""
    leader = settle(host)
    yield next(name for name in PORTS if name != leader["node"])
    assert settle(host)["token"] == leader["token"]
    yield leader["node"]
    assert settle(host)["token"] > leader["token"]


def inspect(host, name, field):
    return host.run(f"docker inspect --format '{{{{{field}}}}}' {APP}-{name}-1")


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    with boot_hosts(tmp_path_factory.mktemp("docker"), ["docker"]) as (host,):
        host.write("/etc/docker/daemon.json", '{"dns": ["10.77.0.11"]}')  # Its own address, not a public server.
        host.run("systemctl enable --now docker")
        path = "ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin"
        host.run(f"tar -C /engines/image -c . | docker import --change '{path}' - python:3.15-slim")
        bundle(host.shared / "production", "production")
        yield host


@pytest.fixture
def host(engine):
    engine.run("cd /shared; rm -rf dist; cp -r production dist")
    config = engine.shared / "dist" / "compose.node.toml"
    config.write_text(f"timers = {format_toml(LONG_TIMERS)}\n{config.read_text()}")
    compose(engine, "up --build --detach")
    yield engine
    print(compose(engine, "logs"))  # pytest shows this after a failure.
    compose(engine, "down --volumes")


def test_containers_are_healthy_and_subcommands_need_no_options(host):
    eventually(lambda: all(inspect(host, name, ".State.Health.Status") == "healthy" for name in PORTS))
    settle(host)
    for target in ("node1", "node2", "node3"):
        compose(host, f"exec node1 {APP} move-leader node.toml {target}")
        assert settle(host)["node"] == target
    compose(host, f"exec node1 {APP} reload node.toml")
    compose(host, f"exec node1 {APP} --check node.toml")
    host.run("curl -fs http://127.0.0.1:8001/metrics")


def test_stopped_node_exits_cleanly(host):
    for name in visit_roles(host):
        compose(host, f"stop {name}")
        assert inspect(host, name, ".State.ExitCode") == "0"
        settle(host, without=name)
        compose(host, f"start {name}")


def test_killed_node_is_restarted(host):
    for name in visit_roles(host):
        host.run(f"kill -KILL {inspect(host, name, '.State.Pid')}")
        eventually(lambda name=name: inspect(host, name, ".RestartCount") == "1", "a restart")


def test_node_rejoins_after_a_lost_volume(host):
    for name in visit_roles(host):
        compose(host, f"rm --stop --force {name}")
        host.run(f"docker volume rm {APP}_{name}")
        compose(host, "up --detach")


def test_cluster_returns_after_a_reboot(host):
    token = settle(host)["token"]
    host.reboot()
    assert settle(host)["token"] > token


def test_rebuilt_wheel_replaces_the_code_and_keeps_the_state(host):
    before = settle(host)
    bundle(host.shared / "raft", "raft", "--upgrades", "production")
    host.run("cp /shared/raft/*.whl /shared/dist")
    compose(host, "up --build --detach")
    after = settle(host)
    assert after["spec_identity"] != before["spec_identity"]
    assert after["token"] > before["token"]
