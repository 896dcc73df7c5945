"""The specs and stored files of every release still work, and nodes of the previous one run beside today's."""

import itertools
import json
import os
import shutil
import subprocess
import sys

import pytest

from oneleader.spec.analysis.identity import spec_names
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from tests.cli.nodes.nodes_support import PATIENCE
from tests.paths import ROOT
from tests.released.nodes import cluster, previous_package
from tests.released.places import (
    PREVIOUS,
    RELEASES,
    V0_3_0,
    V0_6_0,
    V0_7_0,
    V0_8_0,
    V0_9_0,
    V0_10_0,
    locate_nodes,
    make_environment,
)
from tests.released.questions import keys_of, names_of_metrics, told
from tests.released.today import answer
from tests.support.ports import free_ports
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

with_each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)


def read_recording(name, release):
    return json.loads((release / f"{name}.json").read_text(encoding="utf-8"))


def find_highest_token(traces):
    """Return the last term that had a leader. A later term that only had a candidate can still elect one."""
    lines = [line for trace in traces for line in trace.read_text(encoding="utf-8").splitlines()]
    states = [json.loads(line).get("state", {}) for line in lines]
    return max(state["term"] for state in states if state.get("role") == "leader")


@pytest.fixture(scope="module")
def current_package(tmp_path_factory):
    """Return a function that bundles a built-in spec once, and returns the package's name and path."""
    directory = tmp_path_factory.mktemp("wheels")

    def bundle(protocol):
        pattern = f"{protocol}_election-*.whl"
        if not any(directory.glob(pattern)):
            status, output = answer("bundle", protocol, "--out", str(directory))
            assert status == 0, output
        return f"{protocol}_election", str(next(directory.glob(pattern)))

    return bundle


def test_built_in_specs_keep_their_identities():
    current = {name: spec_names(load(path)[0])[0] for name, path in list_builtin_specs().items()}
    for release in RELEASES[1:]:
        released = read_recording("identities", release)
        assert {name: current.get(name) for name in released} == released, release.name


@with_each_release
@pytest.mark.parametrize(("spec", "trace"), [("vote_forgotten", "safety"), ("duty", "lasso"), ("shift", "timed")])
def test_saved_counterexample_replays(spec, trace, release):
    assert answer("replay", str(release / f"{spec}.elect"), str(release / f"{trace}.json"))[0] == 0


@pytest.mark.parametrize(("spec", "trace", "version"), [("restless", "stays", 2), ("sluggish", "bounded-response", 3)])
@pytest.mark.parametrize("release", RELEASES[2:], ids=lambda release: release.name)
def test_saved_counterexample_in_a_later_format_replays(release, spec, trace, version):
    assert read_recording(trace, release)["version"] == version
    assert answer("replay", str(release / f"{spec}.elect"), str(release / f"{trace}.json"))[0] == 0


@pytest.mark.parametrize("log_map", ["etcd", str(V0_3_0 / "logs" / "etcd.toml")], ids=["by name", "released copy"])
def test_released_log_map_explains_a_real_cluster(log_map):
    logs = sorted(map(str, (ROOT / "tests/addons/logs/recordings/etcd-text-3").glob("*.log.xz")))
    status, output = answer("validate-trace", "etcd_raft", "--logs", log_map, *logs)
    assert status == 0, output


def test_application_continues_from_its_released_data(tmp_path):
    def run_application(path):
        command = [sys.executable, V0_6_0 / "application.py", str(free_ports(1)[0])]
        return json.loads(subprocess.check_output(command, cwd=data, env={**os.environ, "PYTHONPATH": path}))

    data = shutil.copytree(locate_nodes(V0_6_0) / "replica", tmp_path / "data")
    assert answer("generate", str(V0_6_0 / "replica.elect"), "--out", str(tmp_path / "replica_election"))[0] == 0
    expected, upgraded = read_recording("application", V0_6_0), run_application(str(tmp_path))
    assert upgraded["node"]["token"] >= expected["node"]["token"]
    # A slow disk can cost an election, and so raise the token.
    expected["node"]["token"] = expected["node"]["watched"]["token"] = upgraded["node"]["token"]
    assert upgraded == expected


@pytest.mark.parametrize("release", [V0_7_0, V0_8_0, V0_9_0, V0_10_0], ids=lambda release: release.name)
def test_register_continues_from_its_released_value_and_rolls_back(release, current_package, tmp_path):
    data = shutil.copytree(locate_nodes(release) / "register", tmp_path / "data")
    before = read_recording("register", release)
    for _, path in (current_package("production_register"), previous_package("production_register")):
        command = [sys.executable, PREVIOUS / "register.py", *map(str, free_ports(3))]
        after = json.loads(subprocess.check_output(command, cwd=data, env={**os.environ, "PYTHONPATH": path}))
        # A leader that a slow disk deposes may have written once more.
        assert after["written"] > after["read"] >= before["written"] > 0
        assert after["token"] > before["token"]
        before = after


@pytest.mark.parametrize("release", [V0_8_0, V0_9_0, V0_10_0], ids=lambda release: release.name)
def test_register_that_has_restored_itself_stays_a_member_and_rolls_back(release, current_package, tmp_path):
    def run_nodes(path):
        command = [sys.executable, PREVIOUS / "rejoined.py", *map(str, free_ports(3))]
        environment = {**os.environ, "PYTHONPATH": path}
        return json.loads(subprocess.check_output(command, cwd=data, env=environment, timeout=PATIENCE))

    data = shutil.copytree(locate_nodes(release) / "restored", tmp_path / "data")
    *_, restored = read_recording("restored", release)
    kept = restored | {"has_rejoined": False}
    assert restored["has_rejoined"] and restored["value"] > 0
    for path in data.glob("node1.*"):  # The restored node must now vouch for another.
        path.unlink()
    assert run_nodes(current_package("production_register")[1]) == [restored, kept, kept]
    assert run_nodes(previous_package("production_register")[1]) == [kept, kept, kept]


@pytest.mark.parametrize("release", [V0_8_0, V0_9_0, V0_10_0], ids=lambda release: release.name)
def test_saved_stall_replays_and_still_fails(release):
    paths = str(release / "watchdog.elect"), str(release / "stall.json")
    assert read_recording("stall", release)["version"] == 4
    assert (answer("replay", *paths)[0], answer("replay", *paths, "--events")[0]) == (0, 1)


def test_released_scenario_reaches_its_violation():
    paths = (str(V0_7_0 / name) for name in ("vote_forgotten.elect", "scenario.txt"))
    assert answer("replay", *paths, "--events")[0] == 1


def copy_cluster(release, protocol, directory):
    """Copy the files of a recorded cluster, and return its traces and its highest token."""
    for path in (locate_nodes(release) / protocol).glob("node*"):
        shutil.copy(path, directory)
    traces = sorted(directory.glob("*.trace"))
    token = find_highest_token(traces)
    assert token >= 2
    return traces, token


@pytest.mark.exhaustive_cases(
    "3831fd6d production",
    "3831fd6d production_members",
    "5a99942a production",
    "5a99942a production_members",
    "5a99942a raft",
)
@pytest.mark.parametrize(
    ("release", "protocol"),
    [
        pytest.param(release, protocol, id=f"{release.name} {protocol}")
        for release in RELEASES
        for protocol in ("raft", "production", "production_members")
        if (release / protocol).is_dir()
    ],
)
def test_cluster_continues_from_released_state(release, protocol, current_package, tmp_path):
    traces, token = copy_cluster(release, protocol, tmp_path)
    with cluster(tmp_path, [current_package(protocol)] * 3, release / protocol / "cluster.toml") as nodes:
        nodes.leader(above=token)
        assert [nodes.status(name)["rejoining"] for name in nodes.running] == [None] * 3
        assert [nodes.stop(name) for name in tuple(nodes.running)] == [0, 0, 0]
        assert "handshake_refused" not in nodes.logs()
    status, output = answer("validate-trace", protocol, *map(str, traces))
    assert status == 0, output


@pytest.mark.parametrize("protocol", ["production", "production_register"])
def test_new_cluster_of_the_previous_release_keeps_its_tokens_and_its_value(protocol, current_package, tmp_path):
    """The first has tokens from the clock, and the second small ones. Neither jumps while it is rolled."""
    members = "".join(f'node{number} = "127.0.0.1:710{number}"\n' for number in (1, 2, 3))
    config = tmp_path / "cluster.toml"
    config.write_text(f'cluster = "c"\nstate = "{{node}}.state"\nbootstrap = "all"\n[members]\n{members}')
    old, new, has_value = previous_package(protocol), current_package(protocol), protocol == "production_register"

    def write_value():
        leader = nodes.leader()
        command = [sys.executable, "-m", old[0], "write", f"{leader}.toml", "--node", leader, "42", "--token"]
        command.append(str(nodes.status(leader)["token"]))
        return subprocess.run(command, cwd=tmp_path, env=make_environment(old[1]), check=False).returncode == 0

    with cluster(tmp_path, [old] * 3, config) as nodes:
        if has_value:
            eventually(write_value)
        first = token = eventually(lambda: nodes.status(nodes.leader()).get("token"))
        for package, name in itertools.product((new, old), nodes.packages):
            nodes.restart(name, package)
            state = nodes.status(nodes.leader(above=token - 1))["state"]
            token = state["term"]
            assert token < first + 1000
            assert not has_value or state["stored_value"] == 42


@pytest.mark.parametrize("protocol", ["production", "production_members"])
def test_previous_release_upgrades_node_by_node_and_rolls_back(protocol, current_package, tmp_path):
    traces, token = copy_cluster(PREVIOUS, protocol, tmp_path)
    expected = read_recording("served", PREVIOUS)[protocol]
    old, new = previous_package(protocol), current_package(protocol)
    with cluster(tmp_path, [new, old, old], PREVIOUS / protocol / "cluster.toml") as nodes:
        leader = nodes.leader(above=token)
        for name in ("node2", "node3"):
            nodes.restart(name, new)
            leader = nodes.leader(above=token)
        # A leader that has just taken over may not have had a timeout yet, and then has no sample of that counter.
        eventually(lambda: "oneleader_timeouts_total{" in (told(nodes.http[leader], "/metrics") or ""))
        served = {path: told(nodes.http[leader], path) or "{}" for path in expected}
        nodes.running[leader].kill()  # A crash leaves another format of the state file than a normal stop.
        nodes.running.pop(leader).wait()
        nodes.packages[leader] = old
        nodes.start(leader)
        for name in sorted(set(nodes.packages) - {leader}):
            nodes.leader(above=token)
            nodes.restart(name, old)
        nodes.leader(above=token)
        assert [nodes.status(name)["rejoining"] for name in nodes.running] == [None] * 3
        assert [nodes.stop(name) for name in tuple(nodes.running)] == [0, 0, 0]
        assert "handshake_refused" not in nodes.logs()
    assert served["/healthz"] == expected["/healthz"]
    for path in ("/status", "/leader"):
        assert {key for key in expected[path] if key.count(".") == 1} <= set(keys_of(json.loads(served[path])))
    metrics = names_of_metrics(served["/metrics"])
    assert {name: metrics.get(name) for name in expected["/metrics"]} == expected["/metrics"]
    status, output = answer("validate-trace", protocol, *map(str, traces))
    assert status == 0, output


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
def test_register_keeps_its_value_while_it_upgrades_node_by_node_and_rolls_back(current_package, tmp_path):
    """The previous release founds the cluster with its own defaults, and a write follows each restart."""
    old, new = previous_package("production_register"), current_package("production_register")

    def run(*arguments):
        package, path = nodes.packages[leader := nodes.leader()]
        command = [sys.executable, "-m", package, arguments[0], f"{leader}.toml", "--node", leader, *arguments[1:]]
        return subprocess.run(command, cwd=tmp_path, env=make_environment(path), capture_output=True, check=False)

    def read():
        # A slow disk can depose the leader between two commands, which is status 4.
        return eventually(lambda: (done := run("read", "--json")).returncode == 0 and json.loads(done.stdout))

    def write(value):
        eventually(lambda: run("write", "--token", str(read()["token"]), str(value)).returncode == 0)

    with cluster(tmp_path, [old] * 3, PREVIOUS / "production" / "cluster.toml") as nodes:
        command = [sys.executable, "-m", old[0], "init", "node1.toml"]
        eventually(lambda: subprocess.call(command, cwd=tmp_path, env=make_environment(old[1])) == 0)
        write(42)
        tokens = []
        for value, (package, name) in enumerate(itertools.product((new, old), nodes.packages), 42):
            nodes.restart(name, package)
            entry = read()
            assert entry["entry"]["value"] == str(value)
            tokens.append(int(entry["token"]))
            write(value + 1)
    assert tokens == sorted(tokens) and tokens[-1] < 1000


def test_node_of_the_previous_release_cannot_found_a_mixed_cluster_with_small_tokens(current_package, tmp_path):
    old, new = previous_package("production_register"), current_package("production_register")

    def start_init(package, name):
        command = [sys.executable, "-m", package[0], "init", f"{name}.toml", "--node", name]
        return subprocess.Popen(
            command, cwd=tmp_path, env=make_environment(package[1]), stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        )

    def list_awaited(name):
        return (nodes.status(name).get("rejoining") or {}).get("waiting_for")

    with cluster(tmp_path, [old, new, old], PREVIOUS / "production" / "cluster.toml") as nodes:
        eventually(lambda: list_awaited("node2") == [] and list_awaited("node1") == ["node2"])
        with start_init(old, "node1") as held:
            assert b"node2" in held.stdout.readline()
            with start_init(new, "node2") as successful:
                assert successful.wait() == 0
        assert int(eventually(lambda: nodes.status(nodes.leader()).get("token"))) > 10**15
