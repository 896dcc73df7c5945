"""`--on`: commands on a cluster of Ray."""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from oneleader.modelcheck.base.ray_cluster import confine_to_localhost
from tests.cli.checking.check_support import LARGE, RAFT
from tests.cli.checking.disk_support import strip_measurements
from tests.compiler import needs_compiler
from tests.modelcheck.sharded.clusters import cluster_of
from tests.paths import PYTHONPATH, ROOT
from tests.support.commands import (
    BAD_INPUT,
    HOLDS,
    UNKNOWN,
    VIOLATED,
    cli_command,
    cli_environment,
    run_cli,
    run_cli_process,
)

run = partial(run_cli_process, "check", cwd=ROOT)


@pytest.mark.parametrize(
    ("options", "said"),
    [
        (("--on", "there"), "--on: invalid cluster address `there`; expected ray://HOST:PORT, auto or local"),
        (("--workers", "2"), "--workers requires --on"),
        (("--on", "local", "--workers", "0"), "--workers: expected 1 to"),
    ],
)
def test_invalid_cluster_options_are_rejected(options: tuple[str, ...], said: str) -> None:
    done = run_cli("check", RAFT, *options, cwd=ROOT)
    assert done.returncode == BAD_INPUT
    assert said in done.stderr


def test_missing_ray_prints_install_hint(tmp_path: Path) -> None:
    (tmp_path / "sitecustomize.py").write_text("import sys\nsys.modules['ray'] = None\n", encoding="utf-8")
    done = run(RAFT, "--on", "local", env={"PYTHONPATH": f"{tmp_path}{os.pathsep}{PYTHONPATH}"})
    assert done.returncode == BAD_INPUT
    assert "--on: Ray is not installed: pip install 'ray[client]'" in done.stderr


@pytest.mark.external("ray")
def test_unreachable_cluster_is_reported() -> None:
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        done = run(RAFT, "--on", f"ray://127.0.0.1:{deaf.getsockname()[1]}")
    assert done.returncode == BAD_INPUT
    assert "cannot be reached" in done.stderr


@pytest.mark.external("ray")
def test_on_auto_without_cluster_is_reported(tmp_path: Path) -> None:
    with confine_to_localhost():
        done = run(RAFT, "--on", "auto", env={"RAY_TMPDIR": str(tmp_path), "RAY_ADDRESS": ""})
    assert done.returncode == BAD_INPUT
    assert "auto cannot be reached" in done.stderr


@pytest.mark.external("ray")
@needs_compiler
def test_a_local_cluster_gives_the_same_verdict() -> None:
    done = run("vote_forgotten", "--on", "local", "--json")
    assert done.returncode == VIOLATED, done.stderr
    assert "2 Ray workers on 1 machine" in done.stdout
    assert strip_measurements(done.stdout) == strip_measurements(run("vote_forgotten", "--json").stdout)


@pytest.mark.external("ray")
@needs_compiler
def test_local_cluster_starts_with_a_long_tmpdir(tmp_path: Path) -> None:
    long_directory = tmp_path / ("d" * 100)
    long_directory.mkdir()
    done = run("vote_forgotten", "--on", "local", "--json", env={"TMPDIR": str(long_directory)})
    assert done.returncode == VIOLATED, done.stderr


@pytest.mark.external("ray")
@needs_compiler
@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("is_client", [True, False])
def test_existing_cluster_gives_same_verdict(tmp_path: Path, is_client: bool) -> None:
    with cluster_of(2, for_clients=is_client) as (_, address):
        asked = ("vote_forgotten", "--on", address if is_client else "auto", "--resume", str(tmp_path), "--json")
        assert run(*asked, "--depth", "5").returncode == UNKNOWN
        done = run(*asked)
    assert "resumed from depth 5" in done.stdout
    assert done.returncode == VIOLATED, done.stderr
    assert "2 Ray workers on 2 machines" in done.stdout
    assert strip_measurements(done.stdout) == strip_measurements(run("vote_forgotten", "--json").stdout)


@pytest.mark.external("ray")
@needs_compiler
@pytest.mark.external("strace")
def test_local_cluster_uses_only_loopback(tmp_path: Path) -> None:
    traced = ["strace", "-f", "--seccomp-bpf", "-e", "trace=connect,bind,sendto", "-o", str(tmp_path / "calls")]
    asked = cli_command("check", RAFT, "--check", "quick", "-p", "one_leader_per_token", "--on", "local")
    done = subprocess.run(
        [*traced, *asked], cwd=ROOT, env=cli_environment(), capture_output=True, timeout=300, check=False
    )
    assert done.returncode == HOLDS, done.stderr
    calls = (tmp_path / "calls").read_text(encoding="utf-8")
    addresses = set(re.findall(r'(?:inet_addr\(|inet_pton\(AF_INET6, )"([^"]*)"', calls))
    assert addresses
    assert addresses <= {"127.0.0.1", "::1", "::ffff:127.0.0.1"}


@pytest.mark.external("ray")
@needs_compiler
def test_ctrl_c_on_cluster_leaves_only_checkpoint(tmp_path: Path) -> None:
    asked = (RAFT, "--within", LARGE, "--resume", str(tmp_path / "kept"))
    with tempfile.TemporaryDirectory() as temporary:  # a short name: sockets are made in it
        with subprocess.Popen(
            cli_command("check", *asked, "--on", "local", "--progress"),
            cwd=ROOT,
            env=cli_environment(TMPDIR=temporary),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        ) as process:
            assert process.stderr is not None
            while not re.search(rb"depth ([3-9]|\d\d)", line := process.stderr.readline()):
                assert line
            process.send_signal(signal.SIGINT)
            shown, told = process.communicate(timeout=120)
        assert not list(Path(temporary).iterdir())
    assert process.returncode == UNKNOWN
    assert b"interrupted at depth" in shown
    assert b"Traceback" not in told
    assert "resumed from depth" in run(*asked, "--disk", str(tmp_path), "--depth", "1").stdout


def _strip_times(value: Any) -> Any:
    if isinstance(value, list):
        return list(map(_strip_times, value))
    if isinstance(value, dict):
        return {key: _strip_times(one) for key, one in value.items() if key not in ("seconds", "took", "bytes")}
    return value


@pytest.mark.external("ray")
@pytest.mark.parametrize(
    "asked",
    [
        ("simulate", "raft", "--runs", "4", "--seconds", "3"),
        ("tune", "raft", "--start", "600 ms", "--spread", "150 ms", "--heartbeat", "50 ms"),
        ("compare", "raft", "--nodes", "3", "--trials", "10"),
    ],
    ids=lambda asked: asked[0],
)
def test_sweep_on_cluster_matches_local_run(asked: tuple[str, ...]) -> None:
    def figures(*more: str) -> Any:
        whole = cli_command(*asked, "--json", "--jobs", "1", *more)
        done = subprocess.run(whole, cwd=ROOT, env=cli_environment(), capture_output=True, timeout=600, check=False)
        assert done.returncode == 0, done.stderr
        return _strip_times(json.loads(done.stdout))

    assert figures("--on", "local") == figures()


@pytest.mark.external("ray")
def test_prove_on_cluster_matches_local_run(tmp_path: Path) -> None:
    def proof(*more: str) -> Any:
        asked = "prove", "bench/specs/ported/quorum_leader_election.elect", "--sizes", "3,any", "--json", *more
        whole = cli_command(*asked)
        done = subprocess.run(whole, cwd=ROOT, env=cli_environment(), capture_output=True, timeout=600, check=False)
        assert done.returncode == 0, done.stderr
        return _strip_times(json.loads(done.stdout))

    assert proof("--on", "local", "--out", str(tmp_path / "certificate"), "--resume", str(tmp_path / "kept")) == proof()


@pytest.mark.external("ray")
@needs_compiler
def test_mutate_on_cluster_matches_local_run(tmp_path: Path) -> None:
    spec = tmp_path / "spec.elect"
    spec.write_text(
        "protocol once\nprocess node:\n    led: bool = false\naction lead if not led: led := true\n"
        "reachable somebody: led\ncheck small: 1 node\n",
        encoding="utf-8",
    )

    def fates(*more: str) -> Any:
        whole = [
            sys.executable,
            "-m",
            "oneleader",
            "mutate",
            str(spec),
            "--json",
            "--jobs",
            "1",
            "--time",
            "500",
            *more,
        ]
        done = subprocess.run(whole, cwd=ROOT, env=cli_environment(), capture_output=True, timeout=600, check=False)
        assert done.returncode == 0, done.stderr
        return _strip_times(json.loads(done.stdout))

    assert fates("--on", "local") == fates()
