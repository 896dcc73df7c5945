"""The specs, scripts, services, wheels and stored files of releases debf372c and later keep working."""

import json
import os
import shutil
import subprocess
import sys
from functools import reduce
from importlib import import_module

import pytest

from oneleader.spec.analysis.identity import spec_names
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from tests.cli.nodes.nodes_support import PATIENCE
from tests.paths import ROOT
from tests.released.nodes import cluster
from tests.released.places import DEBF372C, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0, locate_programs
from tests.released.questions import describe_interface, keys_of, names_of_metrics, told
from tests.released.today import answer
from tests.support.ports import free_ports
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

RELEASES = (DEBF372C, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0)
with_each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)


def read_recording(name, release=DEBF372C):
    return json.loads((release / f"{name}.json").read_text(encoding="utf-8"))


def released_package(protocol, release=DEBF372C):
    (wheel,) = locate_programs(release).glob(f"{protocol}_election-*.whl")
    return f"{protocol}_election", str(wheel)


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
    for release in RELEASES:
        released = read_recording("identities", release)
        assert {name: current.get(name) for name in released} == released, release.name


@with_each_release
def test_documented_runtime_modules_keep_their_public_names(release):
    for module, names in read_recording("runtime_names", release).items():
        imported = import_module(f"oneleader.runtime.{module}")
        for name in names:
            *owners, attribute = name.split(".")
            assert hasattr(reduce(getattr, owners, imported), attribute), f"{module}.{name}"


@pytest.mark.parametrize(
    ("release", "path"),
    [
        pytest.param(release, path, id=f"{release.name} {path}")
        for release in (V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0)
        for path in read_recording("api", release)
    ],
)
def test_documented_name_keeps_its_interface(release, path):
    module, _, name = path.rpartition(".")
    before, now = read_recording("api", release)[path], describe_interface(getattr(import_module(module), name))
    assert now["positional"][: len(before["positional"])] == before["positional"]
    assert set(before["keywords"]) <= {*now["keywords"], *now["positional"]}
    assert set(now["required"]) <= set(before["required"])
    assert set(before["attributes"]) <= set(now["attributes"])
    assert set(before["bases"]) <= set(now["bases"])


def test_refuted_spec_and_refused_lock_fail_as_they_did(tmp_path):
    output = subprocess.check_output([sys.executable, "failures.py", tmp_path], cwd=V0_5_0)
    assert json.loads(output) == read_recording("failures", V0_5_0)


@with_each_release
@pytest.mark.parametrize(("spec", "trace"), [("vote_forgotten", "safety"), ("duty", "lasso"), ("shift", "timed")])
def test_saved_counterexample_replays(spec, trace, release):
    assert answer("replay", str(release / f"{spec}.elect"), str(release / f"{trace}.json"))[0] == 0


@pytest.mark.parametrize(("spec", "trace", "version"), [("restless", "stays", 2), ("sluggish", "bounded-response", 3)])
@pytest.mark.parametrize("release", RELEASES[1:], ids=lambda release: release.name)
def test_saved_counterexample_in_a_later_format_replays(release, spec, trace, version):
    assert read_recording(trace, release)["version"] == version
    assert answer("replay", str(release / f"{spec}.elect"), str(release / f"{trace}.json"))[0] == 0


@pytest.mark.parametrize("log_map", ["etcd", str(V0_3_0 / "logs" / "etcd.toml")], ids=["by name", "released copy"])
def test_released_log_map_explains_a_real_cluster(log_map):
    logs = sorted(map(str, (ROOT / "tests/addons/logs/recordings/etcd-text-3").glob("*.log.xz")))
    status, output = answer("validate-trace", "etcd_raft", "--logs", log_map, *logs)
    assert status == 0, output


@pytest.mark.parametrize("runtime", ["released", "current"])
def test_service_runs_on_the_documented_api(runtime, current_package, tmp_path):
    _, wheel = (released_package if runtime == "released" else current_package)("production")
    members = "".join(f'node{number} = "127.0.0.1:{port}"\n' for number, port in enumerate(free_ports(3), 1))
    config = f'cluster = "orders"\nnode = "node1"\nstate = "{{node}}.state"\n[members]\n{members}'
    (tmp_path / "node.toml").write_text(config, encoding="utf-8")
    command = [sys.executable, str(DEBF372C / "service.py"), "node.toml"]
    environment = {**os.environ, "PYTHONPATH": wheel}
    observed = json.loads(subprocess.check_output(command, cwd=tmp_path, env=environment, timeout=PATIENCE))
    assert observed["tokens"][0] in observed["changes"]
    assert observed["tokens"][0] != observed["tokens"][1]
    assert observed["status"]["node"] == "node1"
    assert observed["simulated_leaders"] == 1


def test_application_continues_from_its_released_data_and_rolls_back(tmp_path):
    def run_application(path):
        command = [sys.executable, V0_6_0 / "application.py", str(free_ports(1)[0])]
        return json.loads(subprocess.check_output(command, cwd=data, env={**os.environ, "PYTHONPATH": path}))

    data = shutil.copytree(locate_programs(V0_6_0) / "replica", tmp_path / "data")
    assert answer("generate", str(V0_6_0 / "replica.elect"), "--out", str(tmp_path / "replica_election"))[0] == 0
    expected, upgraded = read_recording("application", V0_6_0), run_application(str(tmp_path))
    rolled_back = run_application(released_package("replica", V0_6_0)[1])
    assert rolled_back["node"]["stored"] == upgraded["node"]["watched"]["outputs"]["lsn"]
    assert rolled_back["node"]["token"] > upgraded["node"]["token"] >= expected["node"]["token"]
    # A slow disk can cost an election, and so raise the token.
    expected["node"]["token"] = expected["node"]["watched"]["token"] = upgraded["node"]["token"]
    assert upgraded == expected


def test_register_continues_from_its_released_value_and_rolls_back(current_package, tmp_path):
    data = shutil.copytree(locate_programs(V0_7_0) / "register", tmp_path / "data")
    before = read_recording("register", V0_7_0)
    for _, path in (current_package("production_register"), released_package("production_register", V0_7_0)):
        command = [sys.executable, V0_7_0 / "register.py", *map(str, free_ports(3))]
        after = json.loads(subprocess.check_output(command, cwd=data, env={**os.environ, "PYTHONPATH": path}))
        # A leader that a slow disk deposes may have written once more.
        assert after["written"] > after["read"] >= before["written"] > 0
        assert after["token"] > before["token"]
        before = after


def test_register_that_has_restored_itself_stays_a_member_and_rolls_back(current_package, tmp_path):
    def run_nodes(path):
        command = [sys.executable, V0_8_0 / "rejoined.py", *map(str, free_ports(3))]
        environment = {**os.environ, "PYTHONPATH": path}
        return json.loads(subprocess.check_output(command, cwd=data, env=environment, timeout=PATIENCE))

    data = shutil.copytree(locate_programs(V0_8_0) / "restored", tmp_path / "data")
    *_, restored = read_recording("restored", V0_8_0)
    kept = restored | {"has_rejoined": False}
    assert restored["has_rejoined"] and restored["value"] > 0
    for path in data.glob("node1.*"):  # The restored node must now vouch for another.
        path.unlink()
    assert run_nodes(current_package("production_register")[1]) == [restored, kept, kept]
    assert run_nodes(released_package("production_register", V0_8_0)[1]) == [kept, kept, kept]


def test_saved_stall_replays_and_still_fails():
    paths = str(V0_8_0 / "watchdog.elect"), str(V0_8_0 / "stall.json")
    assert read_recording("stall", V0_8_0)["version"] == 4
    assert (answer("replay", *paths)[0], answer("replay", *paths, "--events")[0]) == (0, 1)


def test_released_scenario_reaches_its_violation():
    paths = (str(V0_7_0 / name) for name in ("vote_forgotten.elect", "scenario.txt"))
    assert answer("replay", *paths, "--events")[0] == 1


@pytest.mark.parametrize(
    ("release", "protocol"),
    [
        pytest.param(release, protocol, id=f"{release.name} {protocol}")
        for release in RELEASES
        for protocol in read_recording("served", release)
        if protocol in list_builtin_specs()
    ],
)
def test_cluster_upgrades_node_by_node_from_released_state(release, protocol, current_package, tmp_path):
    for path in (locate_programs(release) / protocol).glob("node*"):
        shutil.copy(path, tmp_path)
    traces = sorted(tmp_path.glob("*.trace"))
    token = find_highest_token(traces)
    assert token >= 2
    expected = read_recording("served", release)[protocol]
    old, new = released_package(protocol, release), current_package(protocol)
    with cluster(tmp_path, [new, old, old], release / protocol / "cluster.toml") as nodes:
        leader = nodes.leader(above=token)
        for name in ("node2", "node3"):
            assert nodes.stop(name) == 0
            nodes.packages[name] = new
            nodes.start(name)
            leader = nodes.leader(above=token)
        # A leader that has just taken over may not have had a timeout yet, and then has no sample of that counter.
        eventually(lambda: "oneleader_timeouts_total{" in (told(nodes.http[leader], "/metrics") or ""))
        served = {path: told(nodes.http[leader], path) or "{}" for path in expected}
        assert [nodes.stop(name) for name in tuple(nodes.running)] == [0, 0, 0]
        assert "handshake_refused" not in nodes.logs()
    assert served["/healthz"] == expected["/healthz"]
    for path in ("/status", "/leader"):
        assert {key for key in expected[path] if key.count(".") == 1} <= set(keys_of(json.loads(served[path])))
    metrics = names_of_metrics(served["/metrics"])
    assert {name: metrics.get(name) for name in expected["/metrics"]} == expected["/metrics"]
    status, output = answer("validate-trace", protocol, *map(str, traces))
    assert status == 0, output
