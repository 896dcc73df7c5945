"""The generated unit under the real systemd."""

import pytest

from tests.engines.hosts_support import APP, NEEDS_ENGINES, run_on_all
from tests.engines.systemd_support import quote_guide, read_property
from tests.support.waiting import eventually

pytestmark = [pytest.mark.slow, *NEEDS_ENGINES]
under_run = pytest.mark.parametrize("cluster", ["run"], indirect=True)


@pytest.mark.parametrize("bootstrap", ["command", None])
def test_hosts_of_a_new_cluster_start_one_after_another(cluster, bootstrap):
    cluster.config |= {"bootstrap": bootstrap} if bootstrap else {}
    cluster.copy_environment("production")
    cluster.prepare(*cluster.names)
    for host in cluster.names:
        host.run(quote_guide("systemctl enable"))
        assert host.read_status() is not None
    if bootstrap == "command":
        assert [host.read_status()["leader"] for host in cluster.names] == [None] * 3
        cluster.hosts[0].run(quote_guide(f"{APP} init"))
    assert "oneleader_leader" in cluster.settle().run("curl -fs http://127.0.0.1:8000/metrics")
    assert {read_property(host, "NRestarts") for host in cluster.names} == {"0"}


def test_restart_returns_only_when_the_next_host_may_restart(cluster):
    cluster.deploy()
    for host in sorted(cluster.names, key=cluster.settle().__ne__) * 2:
        host.run(f"systemctl restart {APP}; curl -s --fail-with-body http://127.0.0.1:8000/readyz")
    cluster.settle()


def test_stopped_unit_has_not_failed(cluster):
    cluster.deploy()
    for host in cluster.visit_roles():
        cluster.control("stop", host)
        assert read_property(host, "ActiveState") == "inactive"
        cluster.settle(without=host)
        cluster.control("start", host)


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_killed_or_hung_node_is_restarted(cluster, signal):
    cluster.deploy()
    for host in cluster.visit_roles():
        cluster.control(f"kill --kill-whom main --signal {signal}", host)
        eventually(lambda host=host: read_property(host, "NRestarts") == "1", "a restart")
    # After SIGSTOP, the third node has outlived two periods of its watchdog.
    assert sorted(read_property(host, "NRestarts") for host in cluster.names) == ["0", "1", "1"]


def test_nodes_return_after_a_reboot(cluster):
    cluster.deploy()
    for host in cluster.visit_roles():
        host.reboot()
    run_on_all(lambda host: host.reboot(), cluster.names)
    cluster.settle(above=cluster.token)


def test_reload_and_restart_report_an_unreadable_key(cluster):
    cluster.deploy()
    for host in cluster.visit_roles():
        host.run(f"chmod 600 /etc/{APP}/*.key")
        assert not host.succeeds(f"systemctl reload {APP}")
        assert host.read_status()["readiness"]["ready"]
        assert not host.succeeds(f"systemctl restart {APP}")
        host.run(f"chmod 640 /etc/{APP}/*.key")


@under_run
def test_node_returns_after_its_worker_exits_with_2(cluster):
    cluster.deploy()
    for _ in cluster.names:
        leader = cluster.settle()
        cluster.control("kill --kill-whom main --signal USR1", leader)
        cluster.settle(above=cluster.token)
        assert "status=2/" in leader.run(f"journalctl --unit {APP}")


@under_run
def test_stop_sends_one_signal_to_the_worker_and_none_to_its_child(cluster):
    cluster.deploy()
    cluster.control("stop", cluster.settle())
    assert cluster.list_tokens("child-terminated") == []
    assert cluster.list_tokens("terminated") == cluster.list_tokens("finished") == [cluster.token]
