"""Real nodes under faults for a few seconds; `make chaos` does it for an hour."""

import asyncio
import errno
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

from tests.chaos.__main__ import Request, suffer
from tests.chaos.blocks import History, judge_blocks
from tests.chaos.disks import DiskImageError
from tests.chaos.judgement import judge_run
from tests.chaos.leftovers import RUN, mounts_under, namespaces_of, remove_leftovers, run_name
from tests.chaos.namespaces import NamespaceError
from tests.chaos.syncs import Syncs
from tests.paths import ROOT
from tests.support.processes import command_lines
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

COMMAND = (sys.executable, "-m", "tests.chaos")
PATIENCE = 60.0
REAL = ("--network", "namespaces", "--disks", "images")
TRIES = 6


@pytest.fixture
def killed() -> Iterator[list[subprocess.Popen[str]]]:
    """Runs that are killed at the end of a test, and what is left of them removed."""
    processes: list[subprocess.Popen[str]] = []
    yield processes
    for process in processes:
        process.kill()
        process.communicate()
    remove_leftovers()


def start_chaos(folder: Path, killed: list[subprocess.Popen[str]]) -> subprocess.Popen[str]:
    """A long run with namespaces and images, whose nodes are there."""
    command = [*COMMAND, *REAL, "--seconds", "600", "--seed", "1", "--folder", str(folder)]
    process = subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    killed.append(process)
    until = time.monotonic() + PATIENCE
    while not list(folder.glob("*.ndjson")):
        if process.poll() == 2:
            pytest.skip(process.communicate()[1])
        assert time.monotonic() < until
        time.sleep(0.05)
    return process


def left(pid: int, folder: Path) -> list[str]:
    """What there is of a process's run: nodes, namespaces and mounts."""
    pattern = f"oneleader-chaos-{pid}-"
    commands = command_lines().values()
    folders = [str(path) for path in (*RUN.glob(f"{pattern}*"), *RUN.glob(f"netns/{pattern}*"))]
    return [*folders, *(line for line in commands if str(folder) in line)]


@pytest.mark.exhaustive_cases("2")
@pytest.mark.parametrize("seed", [1, 2])
def test_chaos_run_has_no_split_brain(tmp_path: Path, seed: int) -> None:
    disks = "limits" if sys.platform == "linux" else "sound"
    request = Request(tmp_path, 8.0, seed, network="proxy", disks=disks, has_inputs=seed == 1)
    found = judge_run(asyncio.run(suffer(request)))
    assert (b'"reached"' in (tmp_path / "node1.ndjson").read_bytes()) == request.has_inputs
    assert found.problems == []
    assert found.tokens > 0
    assert found.blocks > 0
    assert any(b"\nassured " in log.read_bytes() for log in tmp_path.glob("*.log"))


def test_no_mishap_of_the_whole_cluster_lowers_a_token(tmp_path: Path) -> None:
    world = asyncio.run(suffer(Request(tmp_path, 1.0, 1, network="proxy", disks="sound", has_mishaps=True)))
    found = judge_run(world)
    assert found.problems == []
    assert world.faults["volumes missed one start"] == 1
    assert found.tokens >= 6


@pytest.mark.parametrize(
    ("first_log", "explained", "problem_count"),
    [
        ("entered 1.0 1\nexited 2.0", 0, 0),
        ("entered 1.0 1\nkilled 2.0", 0, 0),
        ("entered 1.0 1\nexited 4.0", 0, 1),
        ("entered 1.0 1\npaused 1.5\nresumed 2.0\nexited 4.0", 0, 1),
        ("entered 1.0 1\npaused 2.5\nkilled 4.0", 1, 0),
        ("entered 1.0 1\nstalled 3.5 1.0\nexited 3.55", 1, 0),
        ("entered 1.0 1\nstalled 3.01 0.04\nexited 4.0", 0, 1),
        ("entered 1.0 1\nkilled 2.0\nassured 2.9 1", 0, 0),
        ("entered 1.0 1\npaused 2.0\nassured 3.1 1\nkilled 2.5", 0, 1),
        ("entered 1.0 3\nexited 2.0", 0, 1),
    ],
)
def test_only_a_pause_excuses_an_overlap(first_log, explained, problem_count):
    history = History()
    history.add_log("node1", first_log)
    history.add_log("node2", "entered 3.0 2\nexited 5.0")
    count, problems = judge_blocks(history)
    assert (count, len(problems)) == (explained, problem_count)


@pytest.mark.skipif(sys.platform != "linux", reason="the library is preloaded only on Linux")
def test_injected_sync_fault_reaches_sqlite(tmp_path):
    syncs = Syncs(tmp_path, 1, Random(0))
    program = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).execute('CREATE TABLE t (c)')"

    def write(name):
        started_at = time.monotonic()
        command = [sys.executable, "-c", program, tmp_path / name]
        status = subprocess.run(command, env=os.environ | syncs.prepare(0), capture_output=True, check=False).returncode
        return status, time.monotonic() - started_at

    syncs.set_fault(0, error=errno.EIO)
    assert write("failing")[0] == 1
    syncs.set_fault(0, delay_ms=300)
    status, seconds = write("slow")
    assert status == 0 and seconds >= 0.6


def test_chaos_with_lost_disks_has_no_split_brain(tmp_path):
    world = asyncio.run(suffer(Request(tmp_path, 12.0, 3, nodes=5, network="proxy", disks="sound", loses_disks=True)))
    assert judge_run(world).problems == []
    assert world.list_rejoin_seconds()


@pytest.mark.external("network-tools", "mount")
def test_chaos_with_namespaces_and_full_disks_has_no_split_brain(tmp_path: Path) -> None:
    try:
        world = asyncio.run(suffer(Request(tmp_path, 10.0, 1, network="namespaces", disks="images")))
    except (NamespaceError, DiskImageError) as problem:
        pytest.skip(str(problem))
    found = judge_run(world)
    assert found.problems == []
    assert found.tokens > 0
    assert left(os.getpid(), tmp_path) == []


def test_chaos_with_membership_and_spec_changes_has_no_split_brain(tmp_path: Path) -> None:
    disks = "limits" if sys.platform == "linux" else "sound"
    request = Request(tmp_path, 40.0, 1, nodes=5, network="proxy", disks=disks, members=True)
    world = asyncio.run(suffer(request))
    found = judge_run(world)
    assert found.problems == []
    assert found.electorates > 1
    assert world.faults["node restarted with the other spec"] > 0


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
@pytest.mark.parametrize("mistake", ["forget_the_vote", "send_before_store", "go_on_after_a_failed_store"])
def test_chaos_detects_injected_runtime_bug(tmp_path: Path, mistake: str) -> None:
    """By the very checks that a run without one passes."""
    disks = "limits" if sys.platform == "linux" else "sound"
    for seed in range(TRIES):
        folder = tmp_path / str(seed)
        folder.mkdir()
        application = ("tests.chaos.mistaken", mistake)
        request = Request(folder, 10.0, seed, network="proxy", disks=disks, application=application)
        if problems := judge_run(asyncio.run(suffer(request))).problems:
            assert any("no behaviour of the model" in problem or "lost state" in problem for problem in problems)
            return
    pytest.fail(f"{TRIES} runs have not found it")


@pytest.mark.external("network-tools", "mount")
def test_interrupted_chaos_run_reports_and_cleans_up(tmp_path: Path, killed: list[subprocess.Popen[str]]) -> None:
    process = start_chaos(tmp_path, killed)
    eventually(lambda: any(path.stat().st_size for path in tmp_path.glob("*.ndjson")), "a recorded step")
    eventually(lambda: len(left(process.pid, tmp_path)) > 3, "the nodes and their namespaces")
    process.send_signal(signal.SIGINT)
    said, error = process.communicate(timeout=PATIENCE)
    assert (process.returncode, error) == (0, "")
    assert re.search(r"traces: [0-9]+ steps validated", said)
    assert left(process.pid, tmp_path) == []


@pytest.mark.external("network-tools", "mount")
def test_leftovers_of_killed_chaos_run_are_removed(tmp_path: Path, killed: list[subprocess.Popen[str]]) -> None:
    process = start_chaos(tmp_path / "first", killed)
    process.kill()
    process.communicate()
    (name,) = {path.name for path in RUN.glob(f"oneleader-chaos-{process.pid}-*")}
    assert namespaces_of(name)
    assert mounts_under(RUN / name)
    assert name in remove_leftovers()
    assert left(process.pid, tmp_path) == []
    assert run_name() != name
