"""Ctrl-C stops a command at whatever moment it arrives."""

import os
import random
import signal
import subprocess
import time
from contextlib import suppress

import pytest

from tests.paths import ROOT
from tests.support.commands import cli_command, cli_environment
from tests.support.waiting import TIMEOUT_SECONDS

pytestmark = pytest.mark.slow

COMMANDS = {
    "check": ("check", "bench/specs/edits/draining.elect", "--nodes", "5", "--property", "a_leader_is_followed"),
    "prove": ("prove", "bench/specs/edits/flexible.elect", "--fresh", "--nodes", "3,9,11"),
    "compare": ("compare", "bench/specs/edits/bully.elect", "--trials", "10000000"),
}
"""Commands that need far longer than the test waits."""
MAX_DELAY_SECONDS = 8


@pytest.mark.exhaustive_cases("check-1", "compare-1")
@pytest.mark.real_solvers
@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.exhaustive) for seed in range(2, 13))])
@pytest.mark.parametrize("name", COMMANDS)
def test_command_stops_after_one_interrupt(name, seed):
    command = cli_command(*COMMANDS[name], "--progress")
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, cwd=ROOT, env=cli_environment(), process_group=0, **pipes) as process:
        try:
            assert process.stderr.readline()
            time.sleep(random.Random(seed).uniform(0, MAX_DELAY_SECONDS))
            os.killpg(process.pid, signal.SIGINT)  # A terminal signals the workers too.
            output, errors = process.communicate(timeout=TIMEOUT_SECONDS)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
    assert "Traceback" not in errors, errors
    # `check` ends an interrupted search with a partial verdict.
    assert process.returncode in ((3, 130) if name == "check" else (130,)), output + errors
