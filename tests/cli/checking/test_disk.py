"""`oneleader check --disk`."""

import resource
import signal
import subprocess
from functools import partial
from pathlib import Path

import pytest

from tests.cli.checking.check_support import LARGE, RAFT
from tests.cli.checking.disk_support import strip_measurements
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.support.commands import BAD_INPUT, HOLDS, UNKNOWN, VIOLATED, cli_command, cli_environment, run_cli

pytestmark = pytest.mark.slow

run = partial(run_cli, "check", cwd=ROOT)

SOME = (RAFT, "--within", "4 nodes, term <= 3", "-p", "one_leader_per_token")
"""46,066 states."""


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@needs_compiler
def test_search_spills_to_disk_at_memory_limit(tmp_path: Path) -> None:
    without = run(*SOME, "--memory", "500K")
    assert without.returncode == UNKNOWN
    assert "pass --disk DIR" in without.stderr
    done = run(*SOME, "--memory", "500K", "--disk", str(tmp_path), "--json")
    assert done.returncode == HOLDS
    assert "states were spilled to disk" in done.stdout
    assert strip_measurements(done.stdout) == strip_measurements(run(*SOME, "--json").stdout)
    assert not list(tmp_path.iterdir())


@needs_compiler
def test_disk_search_finds_same_counterexample(tmp_path: Path) -> None:
    done = run("vote_forgotten", "--memory", "1K", "--disk", str(tmp_path), "--json")
    assert done.returncode == VIOLATED
    assert strip_measurements(done.stdout) == strip_measurements(run("vote_forgotten", "--json").stdout)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@needs_compiler
def test_liveness_does_not_spill_to_disk(tmp_path: Path) -> None:
    done = run(RAFT, "--within", "4 nodes, term <= 3", "--memory", "500K", "--disk", str(tmp_path), "--verbose")
    assert done.returncode == UNKNOWN
    assert "liveness is checked only in this machine's memory" in done.stdout
    assert ["standard", "one_leader_per_token", "holds", "within", "bounds"] in map(str.split, done.stdout.splitlines())


@needs_compiler
def test_disk_search_resumes_from_checkpoint(tmp_path: Path) -> None:
    asked = (*SOME, "--memory", "500K", "--disk", str(tmp_path), "--resume", str(tmp_path / "kept"), "--json")
    assert run(*asked, "--depth", "12").returncode == UNKNOWN
    done = run(*asked)
    assert "resumed from depth 12" in done.stdout
    assert strip_measurements(done.stdout) == strip_measurements(run(*SOME, "--json").stdout)
    assert not list(tmp_path.iterdir())


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@needs_compiler
@pytest.mark.parametrize("end", ["Ctrl-C", "kill", "full"])
def test_disk_files_are_removed_on_interrupt_or_full_disk(tmp_path: Path, end: str) -> None:
    asked = cli_command("check", RAFT, "--within", LARGE, "--memory", "2M", "--disk", str(tmp_path), "--progress")
    with subprocess.Popen(
        asked, cwd=ROOT, env=cli_environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as process:
        assert process.stderr is not None
        while b"states" not in (line := process.stderr.readline()):
            assert line
        if end == "full":
            resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (1000, 1000))
        else:
            process.send_signal(signal.SIGINT if end == "Ctrl-C" else signal.SIGKILL)
        shown, told = process.communicate(timeout=60)
    assert not list(tmp_path.iterdir())
    assert b"Traceback" not in told
    if end != "kill":
        assert process.returncode == UNKNOWN
        assert (b"the disk filled up" if end == "full" else b"interrupted at depth") in shown


@pytest.mark.parametrize(
    ("options", "said"),
    [
        (("--disk", "no/such/folder"), "--disk: cannot create a file in no/such/folder"),
        (("--disk", ".", "--sample"), "--disk needs an exhaustive search by the native engine"),
    ],
)
def test_invalid_disk_options_are_rejected(options: tuple[str, ...], said: str) -> None:
    done = run(RAFT, *options)
    assert done.returncode == BAD_INPUT
    assert said in done.stderr


@needs_compiler
def test_disk_search_restarts_from_scratch_on_in_memory_checkpoint(tmp_path: Path) -> None:
    kept = (*SOME, "--memory", "500K", "--resume", str(tmp_path / "kept"))
    assert "restarted from scratch" not in run(*kept).stdout
    done = run(*kept, "--disk", str(tmp_path))
    assert (done.returncode, "restarted from scratch: a checkpoint" in done.stdout) == (HOLDS, True)
