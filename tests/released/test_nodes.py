"""Today's nodes continue from the state files and traces of the first release."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.cli.nodes.nodes_support import package_in_place_of
from tests.paths import ROOT
from tests.released.nodes import NEW, cluster
from tests.released.places import AB86A01
from tests.released.today import answer
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

SERVICE = Path(__file__).with_name("duty_service.py")
COMMENT = "\n# Another comment than before.\n"
ON_IDLE_CLOCK = """
import asyncio, runpy, sys
from duty.runtime.node.lifecycle import node_disk, wiring
from tests.support.idle_clock import run_at_once, run_on_idle_clock

asyncio.run, node_disk._start_disk_thread, wiring.get_suspended_seconds = run_on_idle_clock, run_at_once, lambda: 0.0
runpy.run_path(sys.argv.pop(1))
"""
"""Runs the service, which asks for a second token if the first takes more than 50 ms."""


def emitted(spec: str, folder: Path, package: str, more: str = "", *options: str) -> None:
    """Emits a package from a spec of the release with something written below it."""
    path = folder / spec
    path.write_text((AB86A01 / spec).read_text(encoding="utf-8") + more, encoding="utf-8")
    status, said = answer("generate", str(path), "--out", str(folder / package), *options)
    assert status == 0, said


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
def test_comment_change_in_spec_keeps_nodes_compatible(tmp_path: Path) -> None:
    emitted("raft.elect", tmp_path, "commented", COMMENT)
    for path in AB86A01.glob("*.state*"):
        shutil.copy(path, tmp_path)
    with cluster(tmp_path, (("commented", str(tmp_path)), NEW, NEW)) as nodes:
        leader = nodes.leader()
        said = {name: nodes.status(name) for name in nodes.running}
    assert said[leader]["token"] > 2
    assert said["node1"]["spec_sha256"] != said["node3"]["spec_sha256"]
    assert said["node1"]["spec_identity"] == said["node3"]["spec_identity"]


def test_nodes_resume_from_released_state_and_trace(tmp_path: Path) -> None:
    for path in (*AB86A01.glob("*.state*"), *AB86A01.glob("*.trace")):
        shutil.copy(path, tmp_path)
    traces = [tmp_path / f"node{number}.trace" for number in (1, 2, 3)]
    terms = [json.loads(trace.read_text(encoding="utf-8").splitlines()[-1])["state"]["term"] for trace in traces]
    assert max(terms) >= 2
    with cluster(tmp_path, [NEW] * 3) as nodes:
        nodes.leader(above=max(terms))
        assert [nodes.stop(name) for name in tuple(nodes.running)] == [0, 0, 0]
    checked, said = answer("validate-trace", str(AB86A01 / "raft.elect"), *map(str, traces))
    assert checked == 0, said


def test_service_resumes_with_regenerated_package(tmp_path: Path) -> None:
    """It begins with a state that the release's own runtime has written, and a comment is changed in between."""
    shutil.copytree(AB86A01 / "duty", tmp_path, dirs_exist_ok=True)
    roster, worker = free_ports(2)
    for name in ("roster1", "worker1"):
        (tmp_path / f"{name}.toml").write_text(
            f'cluster = "rota"\nnode = "{name}"\nstate = "{{node}}.state"\nexclusive = false\n\n[members]\n'
            f'roster1 = "127.0.0.1:{roster}"\nworker1 = "127.0.0.1:{worker}"\n',
            encoding="utf-8",
        )
    command = [sys.executable, "-c", ON_IDLE_CLOCK, str(SERVICE), "roster1.toml", "worker1.toml"]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join([str(tmp_path), str(ROOT)])}
    tokens = [41]
    for more in ("", COMMENT):
        emitted("duty.elect", tmp_path, "duty", more, "--allow-unsafe")  # A lost message leaves nobody on duty.
        done = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=120, check=False
        )
        assert done.returncode == 0, done.stderr
        said = json.loads(done.stdout)
        assert said["token"] == said["same"] == said["status"]["token"] == said["changes"][-2]
        assert said["changes"][-1] is None
        tokens.append(said["token"])
    assert tokens[0] < tokens[1] < tokens[2]  # the roster has remembered how many watches it gave


def test_released_state_rolls_over_to_another_spec(tmp_path: Path) -> None:
    newer = (
        package_in_place_of(tmp_path, "newer", AB86A01 / "raft.elect", "production"),
        os.pathsep.join([str(tmp_path), NEW[1]]),
    )
    for path in AB86A01.glob("*.state*"):
        shutil.copy(path, tmp_path)
    with cluster(tmp_path, [NEW] * 3) as nodes:
        token = nodes.status(nodes.leader())["token"]
        for name in nodes.packages:
            assert nodes.stop(name) == 0
            nodes.packages[name] = newer
            nodes.start(name)
            token = nodes.status(nodes.leader(above=token - 1))["token"]
        assert {nodes.status(name)["protocol"] for name in nodes.running} == {"production"}
        assert "frame_dropped" not in nodes.logs()
