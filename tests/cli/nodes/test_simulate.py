"""`oneleader simulate` as a person runs it."""

import json
import os
import re
import shlex
import signal
import subprocess
import time
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator
from referencing import Registry, Resource

from tests.docs.schemas import build_exact_schema
from tests.paths import ROOT
from tests.support.commands import cli_command, run_cli

pytestmark = pytest.mark.slow

RAFT = "spec/protocols/raft.elect"
BROKEN = "spec/broken/leader_takes_new_term.elect"
WRONG = (BROKEN, "--runs", "60")
SCHEMAS = {
    name: build_exact_schema(name)
    for name in ("simulate.schema.json", "trace.schema.json", "validate-trace.schema.json")
}
REGISTRY: Registry[Any] = Registry().with_resources(
    (name, Resource.from_contents(schema)) for name, schema in SCHEMAS.items()
)
VALIDATOR = Draft202012Validator(SCHEMAS["simulate.schema.json"], registry=REGISTRY)


run = partial(run_cli, "simulate", cwd=ROOT)


def test_simulate_lets_production_nodes_rejoin() -> None:
    done = run("production", "--runs", "4", "--faults", "wipe,late,list,partition", "--every", "1 s", "--json")
    assert done.returncode == 0
    VALIDATOR.validate(json.loads(done.stdout))


def test_simulate_injects_slow_and_failing_syncs():
    done = run("production", "--runs", "2", "--faults", "slow,sync", "--every", "1 s", "--json")
    assert done.returncode == 0
    VALIDATOR.validate(json.loads(done.stdout))
    assert run("lease", "--faults", "slow").returncode == 2


def test_simulate_passes_correct_spec() -> None:
    done = run(RAFT, "--runs", "8", "--within", "5 nodes", "--seconds", "4", "--drift", "0.01")
    assert (done.returncode, done.stderr) == (0, "")
    lines = done.stdout.splitlines()
    assert re.fullmatch(r"raft: 8 runs of 5 nodes, 32\.0 simulated seconds in .*, first seed 1\)", lines[0])
    assert "faults (kill, power, full, slow, sync, pause, cut, partition, refuse, timers)" in lines[1]
    assert re.fullmatch(r"  all [0-9,]+ steps conform to the spec, and no checked property was violated", lines[2])
    assert "only samples runs" in lines[-1]


def test_simulate_reports_when_no_leader_was_elected() -> None:
    """A run that is over before the first timer fires."""
    seconds = ("--seconds", "0.01", "--runs", "1", "--faults", "none")
    assert "no leader was ever elected" in run(RAFT, *seconds).stdout


def test_simulate_prints_replayable_counterexample(tmp_path: Path) -> None:
    saved = tmp_path / "trace.json"
    done = run(*WRONG, "--every", "150 ms", "--trace", str(saved))
    assert done.returncode == 1
    assert "│" in done.stdout and "now leads with token" in done.stdout
    assert "one_leader_per_token is false" in done.stdout
    assert re.search(
        r"[0-9]+ faults and requests, these are enough to cause the failure:\n +[0-9.]+ ms  [a-z -]+ node[123]",
        done.stdout,
    )
    again = next(line for line in done.stdout.splitlines() if line.startswith("  reproduce with: ")).removeprefix(
        "  reproduce with: "
    )
    assert "--every '150 ms'" in again
    once_more = run(*shlex.split(again)[2:])
    assert once_more.returncode == 1
    assert once_more.stdout.split("\nleader_takes")[0] == done.stdout.split("\nleader_takes")[0]
    replayed = run_cli("replay", BROKEN, saved, cwd=ROOT)
    assert replayed.returncode == 0
    assert "one_leader_per_token is false at the end" in replayed.stdout


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_simulate_result_is_independent_of_job_count() -> None:
    def told(*more: str) -> Any:
        found = json.loads(run(*WRONG, "--json", *more).stdout)
        del found["seconds"]
        return found

    one, two = told("--jobs", "1"), told("--jobs", "2")
    assert one == two
    again = told("--seed", str(one["wrong"]["seed"]))
    assert again["runs"] == 1
    assert again["wrong"] == one["wrong"]


@pytest.mark.exhaustive_cases("arguments1", "arguments0")
@pytest.mark.parametrize("arguments", [WRONG, (RAFT, "--runs", "3"), (RAFT, "--faults", "lie", "--runs", "20")])
def test_simulate_json_matches_schema(arguments: tuple[str, ...]) -> None:
    done = run(*arguments, "--json")
    found = json.loads(done.stdout)
    VALIDATOR.validate(found)
    assert found["exit_status"] == done.returncode == (0 if found["wrong"] is None else 1)
    if "lie" in arguments:
        assert found["wrong"]["refused"]["reason"] == "the step leads to a different state"


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ((RAFT, "--faults", "kil"), "--faults: unknown fault `kil`; expected any of kill, "),
        (("production_members", "--faults", "wipe"), "--faults: cannot inject `wipe`: it needs one process type with"),
        (("spec/protocols/ring.elect", "--faults", "kill"), "declares neither the `restart` nor the `crash` fault"),
        (("spec/protocols/ring.elect", "--loss", "0.1"), "--loss: the spec's network does not allow loss"),
        ((RAFT, "--loss", "1.5"), "--loss: expected a number from 0 to 1"),
        ((RAFT, "--within", "3 nodes, term <= 2"), "--within: a simulation has no bounds"),
        ((RAFT, "--within", "3 leaders"), "leaders"),
        ((RAFT, "--within", "3, 5 nodes"), "--within: expected one size"),
        ((RAFT, "--timer", "election"), "--timer: invalid value 'election'; expected NAME=DURATION"),
        ((RAFT, "--timer", "vote=1 s"), "--timer: unknown timer `vote`; the spec has election, heartbeat"),
        ((RAFT, "--timer", "election=soon"), "--timer: election: invalid duration 'soon'"),
        ((RAFT, "--every", "0 ms"), "--every: expected a single duration greater than 0"),
        ((RAFT, "--delay", "2 ms .. 1 ms"), "--delay: invalid range '2 ms .. 1 ms'"),
        ((RAFT, "--seconds", "0"), "--seconds: expected a finite number greater than 0"),
        ((RAFT, "--seconds", "inf"), "--seconds: expected a finite number greater than 0"),
        ((RAFT, "--seconds", "nan"), "--seconds: expected a finite number greater than 0"),
        ((RAFT, "--runs", "0"), "--runs: expected 1 or more"),
        ((RAFT, "--jobs", "0"), "--jobs: expected 1 or more"),
        ((RAFT, "--drift", "1"), "--drift: expected a fraction from 0 to less than 1"),
    ],
)
def test_simulate_rejects_invalid_options(arguments: tuple[str, ...], said: str) -> None:
    done = run(*arguments)
    assert done.returncode == 2
    assert said in done.stderr
    assert done.stdout == ""


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_ctrl_c_stops_simulate_and_its_workers() -> None:
    process = subprocess.Popen(
        cli_command("simulate", RAFT, "--runs", "1000000", "--progress"),
        cwd=ROOT,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.default_int_handler),
    )
    assert process.stderr is not None
    while "runs" not in process.stderr.read(20):
        assert process.poll() is None
    time.sleep(0.2)
    process.send_signal(signal.SIGINT)
    _, said = process.communicate(timeout=30)
    assert process.returncode == 130
    assert "Traceback" not in said
    with pytest.raises(ProcessLookupError):
        os.killpg(process.pid, 0)


@pytest.mark.parametrize(
    ("more", "why"),
    [
        (("--faults", "members"), "the spec has fixed membership"),
        (("--faults", "upgrade"), "--upgrades OLD"),
        (("--faults", "kill", "--upgrades", "production"), "--upgrades has no effect"),
    ],
)
def test_simulate_rejects_inapplicable_membership_and_upgrade_options(more: tuple[str, ...], why: str) -> None:
    done = run(RAFT, *more)
    assert (done.returncode, why in done.stderr) == (2, True), done.stderr


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_simulate_runs_upgrades_with_parallel_jobs() -> None:
    done = run("production", "--upgrades", RAFT, "--runs", "2", "--jobs", "2", "--json")
    said = json.loads(done.stdout)
    VALIDATOR.validate(said)
    assert (done.returncode, said["changes_of_spec"] > 0) == (0, True)
