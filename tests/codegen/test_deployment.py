"""The files that deploy nodes: as they were found good, and read by what will read them, where that is at hand."""

import re
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import msgspec
import pytest

from oneleader.codegen.deployment.files import NodeRules, list_groups, render_deployment
from oneleader.codegen.python.wheel import Wheel
from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.configuration.reading import Config, read_config, settings_of
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.codegen.deployment_support import RAFT, documents, files
from tests.golden import assert_golden
from tests.paths import ROOT

pytestmark = pytest.mark.slow

GOLDEN = Path(__file__).parent / "golden" / "deployment"
INSTRUCTION = re.compile(
    r"FROM \S+|RUN .+|COPY \S+ \S+|VOLUME \S+|USER [0-9]+:[0-9]+|EXPOSE( [0-9]+)+|STOPSIGNAL SIG[A-Z]+"
    r"|HEALTHCHECK( --\S+)* +CMD \[.+\]|ENTRYPOINT \[.+\]|CMD \[.+\]",
    re.DOTALL,
)


@pytest.mark.parametrize("name", sorted(RAFT))
def test_deployment_files_match_golden(name: str) -> None:
    assert_golden(GOLDEN / name, files("raft")[name])


@pytest.mark.parametrize("name", ["raft", "prevote", "ring", "lock_service"])
def test_every_protocol_renders_all_deployment_files(name: str) -> None:
    made = files(name)
    assert len(made) == len(RAFT)
    for text in made.values():
        assert "{{" not in text
        assert text.endswith("\n")
        assert not re.search(r"[ \t]$", text, flags=re.MULTILINE)


def test_singleton_process_types_get_one_replica() -> None:
    protocol, _ = load(ROOT / "spec" / "protocols" / "lock_service.elect")
    groups = list_groups(protocol, "locks")
    assert [(group.kind, group.count) for group in groups] == [("client", 3), ("lock_service", 1), ("storage", 1)]
    assert groups[1].set == "locks-lock-service"


# Configurations


ALIKE = """protocol alike
process a_b:
    x: bool = false
process a__b:
    x: bool = false
check one: 3 a_b, 3 a__b
"""


def test_member_hostnames_are_unique() -> None:
    protocol, _ = check(Source("alike.elect", ALIKE))
    made = {one.name: one.text for one in render_deployment(protocol, Wheel("alike", "1.0"), NodeRules(None, ""))}
    members = tomllib.loads(made["compose.node.toml"])["members"]
    assert len(set(members.values())) == len(members) == 6
    assert {address.split(":")[0] for address in members.values()} == set(
        documents(made["compose.yaml"])[0]["services"]
    )
    assert len({one.set for one in list_groups(protocol, "alike")}) == 2


def _uncomment_settings(text: str) -> str:
    """With the settings that stand behind a `#`, as they are shown."""
    return re.sub(r"^#(?=[a-z-]+ = )", "", text, flags=re.MULTILINE)


@pytest.mark.parametrize("change", [str, _uncomment_settings])
def test_example_config_is_valid(change: Any, tmp_path: Path) -> None:
    path = tmp_path / "node.toml"
    path.write_text(change(RAFT["node.example.toml"]), encoding="utf-8")
    for name in ("node1", "node2", "node3"):
        settings = settings_of(read_config(path, name), {"node": PROCESS})
        assert settings.warnings == ()
        assert settings.config.state.endswith(f"/{name}.state")


def test_the_example_has_every_setting_with_its_default() -> None:
    shown = tomllib.loads(_uncomment_settings(RAFT["node.example.toml"]))
    changing = tomllib.loads(_uncomment_settings(files("production_members")["node.example.toml"]))
    constants = tomllib.loads(files("priority")["node.example.toml"].replace("#given.", "given."))
    # What stands instead of members stands in a sentence.
    keys = {*changing, *constants, "coordination", "lock"}
    assert keys == {field.encode_name for field in msgspec.structs.fields(Config)}
    assert set(shown) == set(changing) - {"founders", "wanted-members"}
    assert (shown["hints"], shown["insecure"]) == (True, False)
    for timer in PROCESS.timers.values():
        assert timer.name in shown["timers"]


def test_compose_node_config_is_valid(tmp_path: Path) -> None:
    path = tmp_path / "node.toml"
    path.write_text(RAFT["compose.node.toml"], encoding="utf-8")
    assert settings_of(read_config(path, "node3"), {"node": PROCESS}).warnings == ()


def test_kubernetes_config_members_match_pods(tmp_path: Path) -> None:
    found = documents(RAFT["kubernetes.yaml"])
    (config,) = (one for one in found if one["kind"] == "ConfigMap")
    (pods,) = (one for one in found if one["kind"] == "StatefulSet")
    path = tmp_path / "node.toml"
    path.write_text(config["data"]["node.toml"], encoding="utf-8")
    settings = settings_of(read_config(path, "node2"), {"node": PROCESS})
    assert settings.warnings == ()
    assert settings.listen.host == "*"
    name, service, first = pods["metadata"]["name"], pods["spec"]["serviceName"], pods["spec"]["ordinals"]["start"]
    assert [address.host for address in settings.addresses.values()] == [
        f"{name}-{first + number}.{service}" for number in range(pods["spec"]["replicas"])
    ]


# What runs nodes


@pytest.mark.parametrize("name", ["raft", "lock_service"])
def test_kubernetes_manifests_are_consistent(name: str) -> None:
    found = documents(files(name)["kubernetes.yaml"])
    kinds = [one["kind"] for one in found]
    assert kinds[:3] == ["ConfigMap", "Service", "NetworkPolicy"]
    assert set(kinds[3:]) == {"PodDisruptionBudget", "StatefulSet"}
    service = found[1]["spec"]
    assert (service["clusterIP"], service["publishNotReadyAddresses"]) == ("None", True)
    policy = found[2]["spec"]
    nodes, http = policy["ingress"]
    assert policy["podSelector"] == {"matchLabels": service["selector"]}
    assert nodes == {"ports": [{"port": 7000}], "from": [{"podSelector": policy["podSelector"]}]}
    assert [list(source["podSelector"]["matchLabels"].values()) for source in http["from"]] == [["true"]]
    for budget, pods in zip(found[3::2], found[4::2], strict=True):
        labels = pods["spec"]["template"]["metadata"]["labels"]
        chosen = pods["spec"]["selector"]["matchLabels"]
        assert budget["spec"]["selector"]["matchLabels"].items() == chosen.items() <= labels.items()
        assert service["selector"].items() <= labels.items()
        spec = pods["spec"]["template"]["spec"]
        (container,) = spec["containers"]
        for probe, path in (("startup", "/healthz"), ("readiness", "/readyz"), ("liveness", "/healthz")):
            assert container[f"{probe}Probe"]["httpGet"] == {"path": path, "port": "http"}
        volumes = {one["name"] for one in spec["volumes"]}
        volumes |= {one["metadata"]["name"] for one in pods["spec"]["volumeClaimTemplates"]}
        assert {mount["name"] for mount in container["volumeMounts"]} == volumes
        (secret,) = (volume["name"] for volume in spec["volumes"] if "secret" in volume)
        (key,) = (mount for mount in container["volumeMounts"] if mount["name"] == secret)
        assert key["subPathExpr"] == f"{container['args'][1]}.key"
        assert key["mountPath"] == tomllib.loads(found[0]["data"]["node.toml"])["tls"]["key"]
        assert pods["spec"]["podManagementPolicy"] == "Parallel" and "affinity" not in spec
        (term,) = spec["topologySpreadConstraints"]
        assert term["labelSelector"]["matchLabels"] == chosen
        assert term["minDomains"] == pods["spec"]["replicas"]


def test_compose_runs_each_member() -> None:
    (whole,) = documents(RAFT["compose.yaml"])
    members = tomllib.loads(RAFT["compose.node.toml"])["members"]
    assert {f"{host}:7000" for host in whole["services"]} == set(members.values())
    for host, service in whole["services"].items():
        assert (service["environment"], service["restart"]) == ({"ONELEADER_NODE": host}, "unless-stopped")
        assert host in whole["volumes"]


def test_compose_builds_no_image_tag_twice() -> None:
    (compose,) = documents(RAFT["compose.yaml"])
    tags = [service.get("image", name) for name, service in compose["services"].items() if "build" in service]
    assert len(set(tags)) == len(tags) == 3


@pytest.mark.external("docker-compose")
def test_docker_reads_the_compose_file(tmp_path: Path) -> None:
    for name, text in RAFT.items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    done = subprocess.run(
        ["docker-compose", "config", "--quiet"], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr


def test_dockerfile_contains_only_valid_instructions() -> None:
    lines = [line for line in RAFT["Dockerfile"].splitlines() if line and not line.startswith("#")]
    found = re.split(r"(?<!\\)\n", "\n".join(lines))
    assert found[0].startswith("FROM ")
    for instruction in found:
        assert INSTRUCTION.fullmatch(instruction.replace("\\\n", "")), instruction
    for instruction in found:
        if instruction.startswith(("ENTRYPOINT", "CMD")):
            msgspec.json.decode(instruction.partition(" ")[2], type=list[str])


@pytest.mark.external("systemd")
def test_systemd_unit_passes_verification(tmp_path: Path) -> None:
    unit = tmp_path / "raft-election.service"
    # The command of a unit has to be there, and so has its user.
    unit.write_text(
        re.sub(r"(?m)^(Exec\w+)=\S+", rf"\1={sys.executable}", RAFT["raft-election.service"]), encoding="utf-8"
    )
    done = subprocess.run(["systemd-analyze", "verify", str(unit)], capture_output=True, text=True, check=False)
    told = [line for line in done.stderr.splitlines() if unit.name in line]
    assert (done.returncode, told) == (0, []), done.stderr


def list_configurations(name: str) -> list[str]:
    rendered = files(name)
    config_map = documents(rendered["kubernetes.yaml"])[0]
    return [rendered["node.example.toml"], rendered["compose.node.toml"], config_map["data"]["node.toml"]]


@pytest.mark.parametrize(
    ("name", "needs_init"),
    [("production", False), ("production_register", True), ("production_members", True), ("ring", False)],
)
def test_files_mention_init_only_if_the_spec_needs_it_and_never_run_it(name: str, needs_init: bool) -> None:
    lines = [line for text in files(name).values() for line in text.splitlines() if "-election init" in line]
    assert len(lines) == (4 if needs_init else 0)
    assert all(line.startswith("#") for line in lines)
    assert not any("bootstrap" in tomllib.loads(text) for text in list_configurations(name))


@pytest.mark.parametrize(("name", "may_overlap"), [("production", False), ("prevote", True), ("ring", True)])
def test_overlap_is_left_for_the_user_to_accept(name: str, may_overlap: bool) -> None:
    for text in list_configurations(name):
        assert "exclusive" not in tomllib.loads(text)
        assert ("exclusive" in tomllib.loads(text.replace("#exclusive = false", "exclusive = false"))) == may_overlap


def test_systemd_restarts_a_node_however_it_has_ended() -> None:
    assert "RestartPreventExitStatus" not in RAFT["raft-election.service"]
    assert "\nRestart=always\n" in RAFT["raft-election.service"]
