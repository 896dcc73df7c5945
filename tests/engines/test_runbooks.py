"""The procedures of the manual under systemd, on a follower and on the leader, with and without `run`.

The fixture `cluster` asserts that tokens never fall, and that workers neither overlap nor get SIGHUP.
"""

import shutil

import pytest

from oneleader.runtime.base.version import RUNTIME_VERSION
from tests.engines.hosts_support import APP, NEEDS_ENGINES
from tests.engines.systemd_support import COMMAND, CONFIG, STATE, format_address, quote_guide, read_property
from tests.modelcheck.proof.trusted.runtime_models.edits_support import UP_TO_DATE, edit_text
from tests.released.places import locate_wheel
from tests.support.waiting import eventually

pytestmark = [pytest.mark.slow, *NEEDS_ENGINES]


def start_new_node(cluster, name):
    """Start a node on the spare host, and return its name and address."""
    host = cluster.spare
    cluster.names[host] = name
    cluster.prepare(host)
    cluster.control("enable --now", host)
    return name, format_address(host)


def retire(cluster, host):
    """Wait until the cluster no longer counts the host's node, and make the host a spare."""
    del cluster.names[host]
    names = set(cluster.names.values())
    eventually(lambda: all(set(other.read_status()["state"]["members"]) == names for other in cluster.names))
    cluster.settle()
    cluster.wipe(host)


def test_move_the_leader(cluster):
    cluster.deploy()
    for user, asks_leader in (("root", True), (APP, False)):
        leader = cluster.settle()
        target, other = (host for host in cluster.names if host != leader)
        asked = leader if asks_leader else other
        asked.run(f"runuser -u {user} -- {COMMAND} move-leader {CONFIG} {cluster.names[target]}")
        assert cluster.settle() == target


def test_renew_certificates_and_switch_to_another_authority(cluster):
    def reload():
        cluster.control("reload", *cluster.names)
        return [host.read_status()["certificate"]["ends"] for host in cluster.names]

    def trust(authorities):
        for host in cluster.names:
            host.write(f"/etc/{APP}/authority.pem", authorities)
        reload()

    cluster.copy_environment("production")
    cluster.issue_certificates("--days 10")
    cluster.deploy()
    before, ends = (cluster.settle(), cluster.token), reload()
    cluster.issue_certificates("--renew")
    cluster.copy_certificates(*cluster.names)
    assert min(reload()) > max(ends)

    authority = cluster.shared / "certificates" / "authority.pem"
    old = authority.read_text()
    shutil.rmtree(authority.parent)
    cluster.issue_certificates()
    new = authority.read_text()
    trust(old + new)
    authority.write_text(old + new)
    cluster.copy_certificates(*cluster.names)
    reload()
    trust(new)
    assert (cluster.settle(), cluster.token) == before
    for host in cluster.visit_roles():  # Only new connections use the new certificates.
        cluster.control("restart", host)


@pytest.mark.parametrize(
    ("spec", "keeps_disk"), [("production", True), ("production", False), ("production_members", True)]
)
def test_move_a_node_to_another_host(cluster, spec, keeps_disk):
    cluster.deploy(spec)
    for old in cluster.visit_roles():
        new = cluster.spare
        cluster.control("stop", old)
        if keeps_disk:
            old.run(f"tar -cPf /shared/state.tar {STATE}")
            new.run("tar -xPf /shared/state.tar")
        cluster.wipe(old)
        name, others = cluster.names.pop(old), list(cluster.names)
        cluster.names[new] = name
        cluster.prepare(new)
        cluster.control("enable --now", new)
        if spec == "production":
            cluster.configure(*others)
            cluster.control("reload", *others)
        else:
            cluster.ask(others[0], "members", "add", name, format_address(new))


def test_recover_from_a_lost_disk(cluster):
    cluster.deploy()
    for host in cluster.visit_roles():
        cluster.wipe(host)
        cluster.control("start", host)


def test_rejoin_with_restored_data(cluster, tmp_path):
    (spec := tmp_path / "up_to_date.elect").write_text(edit_text(UP_TO_DATE))
    cluster.deploy(spec)
    for host in cluster.visit_roles():
        cluster.wipe(host)
        cluster.control("start", host)
        eventually(lambda host=host: host.read_status()["unrestored"] == ["last_index"])
        cluster.ask(host, "confirm-restored", "last_index=0")


def test_restore_a_deleted_state_directory(cluster):
    cluster.deploy()
    for host in cluster.visit_roles():
        host.run(f"rm -r {STATE}")
        eventually(lambda host=host: host.read_status()["failure"], "the node to notice")
        cluster.settle(without=host)
        host.run(quote_guide("systemctl bind", "replace-a-lost-disk"))
        eventually(lambda host=host: read_property(host, "NRestarts") == "1", "a restart")
        cluster.settle()
        assert "has rejoined" not in host.run(f"journalctl --unit {APP}")


@pytest.mark.parametrize(
    ("spec", "numbers"), [("production", "123"), ("production", "1234"), ("production_members", "456")]
)
def test_start_over(cluster, spec, numbers):
    cluster.deploy(spec)
    cluster.wipe(*cluster.names)
    cluster.config["tokens-above"] = floor = cluster.token + 1_000_000
    cluster.names = {host: f"node{number}" for host, number in zip(cluster.hosts, numbers, strict=False)}
    cluster.deploy(spec)
    assert cluster.token > floor


def test_correct_a_mistyped_cluster_name(cluster):
    mistyped = cluster.hosts[2]
    cluster.copy_environment("production")
    cluster.prepare(*cluster.names)
    cluster.configure(mistyped, cluster="prodcution-election")
    cluster.control("start", *cluster.names)
    cluster.configure(mistyped)
    assert not mistyped.succeeds(f"systemctl restart {APP}")
    cluster.wipe(mistyped)
    cluster.bootstrap()


def test_upgrade_the_runtime(cluster):
    (released := cluster.shared / "released").mkdir(exist_ok=True)
    shutil.copy(locate_wheel("production"), released)
    cluster.copy_environment("released")
    cluster.config["bootstrap"] = "disposable"
    cluster.bootstrap()
    cluster.restart_in_turn("production")
    assert {host.read_status()["runtime_version"] for host in cluster.names} == {RUNTIME_VERSION}


def test_upgrade_to_another_spec_with_the_same_wheel_version_and_roll_back(cluster):
    cluster.deploy("raft")
    for new, old in (("production", "raft"), ("raft", "production")):
        before = cluster.settle().read_status()["spec_identity"]
        cluster.restart_in_turn(cluster.build(new, "--upgrades", old))
        (after,) = {host.read_status()["spec_identity"] for host in cluster.names}
        assert after != before


def test_upgrade_with_a_full_cluster_restart(cluster):
    cluster.deploy()
    cluster.control("stop", *cluster.names)
    cluster.copy_environment(cluster.build("production_members", "--upgrades", "production"))
    cluster.config["founders"] = list(cluster.names.values())
    cluster.configure(*cluster.names)
    for host in cluster.names:
        cluster.control("start", host)
    cluster.ask(cluster.settle(above=cluster.token), "members", "add", *start_new_node(cluster, "node4"))
    cluster.settle()


@pytest.mark.parametrize("method", ["add-and-remove", "replace", "wanted-members"])
def test_replace_a_running_member(cluster, method):
    cluster.deploy("production_members")
    for number, old in enumerate(cluster.visit_roles(), start=4):
        other = next(host for host in cluster.names if host != old)
        new = start_new_node(cluster, f"node{number}")
        if method == "replace":
            cluster.ask(other, "members", "replace", cluster.names[old], *new)
        elif method == "add-and-remove":
            cluster.ask(old, "members", "add", *new)
            cluster.ask(old, "members", "remove", cluster.names[old])
        else:
            wanted = [name for host, name in cluster.names.items() if host != old]
            cluster.configure(other, **{"wanted-members": wanted})
            cluster.control("reload", other)
        retire(cluster, old)


def test_replace_a_member_that_has_lost_its_disk_at_its_address(cluster):
    cluster.deploy("production_members")
    for number, host in enumerate(cluster.visit_roles(), start=4):
        cluster.wipe(host)
        lost = cluster.names.pop(host)
        cluster.ask(next(iter(cluster.names)), "members", "replace", lost, *start_new_node(cluster, f"node{number}"))
