"""`oneleader bmc` as people and scripts run it."""

import json
import os
import re
import signal
import subprocess
import time
from functools import partial
from pathlib import Path

import pytest

from tests.paths import PYTHONPATH, ROOT
from tests.support.commands import cli_command, cli_environment, run_cli, run_cli_process

pytestmark = pytest.mark.slow

RAFT = "spec/protocols/raft.elect"
BROKEN = "spec/broken/takeover.elect"
CLEAN, VIOLATED, BAD_INPUT, UNKNOWN = 0, 1, 2, 3


run = partial(run_cli, cwd=ROOT)


def test_bmc_clean_result_states_its_depth_bound() -> None:
    done = run("bmc", RAFT, "--depth", "3")
    assert done.returncode == CLEAN
    assert done.stdout.startswith("raft: no violation within 3 steps (spec ")
    assert "3 nodes; no bound on terms" in done.stdout
    assert "network: loss, duplication, reordering; faults: restart" in done.stdout
    assert "z3 " in done.stdout and " queries, " in done.stdout
    assert "runs longer than 3 steps are not covered" in done.stdout
    assert done.stderr == ""


def test_bmc_prints_and_saves_shortest_counterexample(tmp_path: Path) -> None:
    saved = tmp_path / "trace.json"
    done = run("bmc", BROKEN, "--trace", str(saved))
    assert done.returncode == VIOLATED
    assert "takeover, 3 nodes: one_leader_per_token is false after step 2" in done.stdout
    assert "takeover: violated: one_leader_per_token, after 2 steps" in done.stdout
    replayed = run("replay", BROKEN, str(saved))
    assert replayed.returncode == CLEAN
    assert "one_leader_per_token is false after step 2" in replayed.stdout


@pytest.mark.parametrize("form", ["json", "svg"])
def test_bmc_supports_other_output_formats(form: str) -> None:
    done = run("bmc", BROKEN, "--format", form)
    assert done.returncode == VIOLATED
    assert "one_leader_per_token" in done.stdout
    assert "no bound on terms" not in done.stdout


def test_bmc_json_includes_counterexample() -> None:
    done = run("bmc", BROKEN, "--json")
    found = json.loads(done.stdout)
    assert done.returncode == VIOLATED == found["exit_status"]
    assert (found["answer"], found["clean_steps"], len(found["counterexample"]["steps"])) == ("violated", 1, 2)


def test_bmc_applies_size_network_fault_and_property_options() -> None:
    done = run(
        "bmc", RAFT, "--within", "2, 4 nodes", "--depth", "2", "--network", "reliable", "--faults", "crash up to 1",
        "--property", "one_leader_per_token",
    )  # fmt: skip
    assert done.returncode == CLEAN
    assert "  2 nodes; no bound on terms" in done.stdout and "  4 nodes; no bound on terms" in done.stdout
    assert "network: reliable, in order on each link; faults: crash (at most once in a run)" in done.stdout
    assert "violations of: no_runtime_errors, one_leader_per_token" in done.stdout


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (("--within", "3 nodes, term <= 2"), "remove `term <= 2`"),
        (("--within", "3 nodes, channel <= 2"), "remove `channel <= 2`"),
        (("--depth", "-1"), "--depth: expected 0 or more"),
        (("--time", "0"), "--time: expected more than 0 seconds"),
        (("--property", "someone_leads"), "is a `reachable` property"),
        (("--property", "a_leader_emerges"), "is a `recovers` property"),
        (("--property", "there_is_a_leader"), "is a `leads_to` property"),
        (("--property", "nothing"), "unknown property `nothing`"),
    ],
)
def test_bmc_rejects_invalid_options(arguments: tuple[str, ...], said: str) -> None:
    done = run("bmc", RAFT, *arguments)
    assert done.returncode == BAD_INPUT
    assert said in done.stderr
    assert done.stdout == ""


def test_bmc_failed_induction_is_unknown() -> None:
    done = run("bmc", RAFT, "--depth", "0", "--induction")
    assert done.returncode == UNKNOWN
    assert "no violation within 0 steps, and no proof by k-induction up to k = 1" in done.stdout


def test_bmc_time_limit_gives_unknown() -> None:
    done = run("bmc", RAFT, "--depth", "100", "--time", "1")
    assert done.returncode == UNKNOWN
    assert re.search(
        "raft: unknown: the time limit was reached; no (violation within |depth was completed)", done.stdout
    )


def test_bmc_without_z3_prints_install_hint(tmp_path: Path) -> None:
    (tmp_path / "z3.py").write_text("raise ModuleNotFoundError('there is none', name='z3')\n", encoding="utf-8")
    done = run_cli_process("bmc", RAFT, cwd=ROOT, env={"PYTHONPATH": f"{tmp_path}{os.pathsep}{PYTHONPATH}"})
    assert done.returncode == UNKNOWN
    assert "pip install z3-solver" in done.stderr


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_bmc_exits_cleanly_on_interrupt() -> None:
    running = subprocess.Popen(
        cli_command("bmc", RAFT, "--depth", "100", "--progress"),
        cwd=ROOT,
        env=cli_environment(),
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    assert running.stderr is not None
    told = ""
    while "no violation within" not in told:
        told += running.stderr.read(1)
    time.sleep(0.5)
    running.send_signal(signal.SIGINT)
    out, err = running.communicate(timeout=60)
    assert running.returncode == UNKNOWN
    assert "raft: unknown: interrupted; no violation within " in out
    assert "Traceback" not in err
