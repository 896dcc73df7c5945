"""`oneleader tune` as a person runs it."""

import csv
import json
import os
import signal
import subprocess
import sys
import time
from functools import partial
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

from oneleader import api
from oneleader.api.generating import build_package
from oneleader.cli.options.sizing import TuneOptions
from oneleader.cli.sizing.tune import _plan_sweep
from oneleader.modelcheck.base.run import RunContext
from oneleader.sizing.trials.pool import start_workers
from oneleader.sizing.tune.sweep import WINDOWS, measure_setting
from tests.docs.schemas import build_exact_schema
from tests.paths import ROOT
from tests.support.commands import cli_command, run_cli

pytestmark = pytest.mark.slow

RAFT = "spec/protocols/raft.elect"
SCHEMA = build_exact_schema("tune")
VALIDATOR = Draft202012Validator(SCHEMA)
HARMLESS = ("--loss", "0", "--pauses", "none", "--start", "50 ms", "--spread", "50 ms", "--heartbeat", "20 ms")
"""Nothing rare can go wrong, so nothing has to be forced, which is quick."""


run = partial(run_cli, "tune", cwd=ROOT)


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
def test_tune_writes_json_csv_and_plot(tmp_path: Path) -> None:
    rows_file, picture = tmp_path / "all.csv", tmp_path / "all.svg"
    done = run(RAFT, *HARMLESS, "--json", "--csv", str(rows_file), "--plot", str(picture))
    assert (done.returncode, done.stderr) == (0, "")
    found = json.loads(done.stdout)
    VALIDATOR.validate(found)
    assert [one["own"] for one in found["settings"]] == [True, False]
    assert found["recommended"] == 1
    assert found["front"] == [1]
    own, quick = (one["failover"]["mean_seconds"]["value"] for one in found["settings"])
    # Both times include the wait for the promises to the old leader.
    assert 0.35 < own < 0.41
    assert 0.12 < quick < 0.18
    assert {one["false_elections"]["how"] for one in found["settings"]} == {"none seen"}
    assert found["in_words"][0] == "Recommended: election timeout 50 ms .. 100 ms, heartbeat 20 ms"
    with rows_file.open(encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    assert [row["recommended"] for row in rows] == ["False", "True"]
    for row, one in zip(rows, found["settings"], strict=True):
        assert float(row["mean_seconds"]) == one["failover"]["mean_seconds"]["value"]
        assert float(row["p99_high"]) == one["failover"]["p99_seconds"]["high"]
        assert float(row["messages_per_second"]) == one["messages_per_second"]
        assert None not in row
    text = picture.read_text(encoding="utf-8")
    assert text.startswith("<?xml")
    assert "recommended" in text


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_tune_is_deterministic_and_writes_text_and_png(tmp_path: Path) -> None:
    text = run(RAFT, *HARMLESS, "--json").stdout
    assert run(RAFT, *HARMLESS, "--json", "--jobs", "1").stdout == text
    assert run(RAFT, *HARMLESS, "--json", "--seed", "2").stdout != text
    done = run(RAFT, *HARMLESS, "--plot", str(tmp_path / "all.png"), "--progress", "--verbose")
    assert done.stdout.startswith("Recommended: election timeout 50 ms .. 100 ms, heartbeat 20 ms\n    [timers]\n")
    assert max(map(len, done.stdout.splitlines())) <= 120
    assert "No spurious election was observed" in done.stdout
    assert "(round 1, " in done.stderr
    brief = run(RAFT, *HARMLESS).stdout.splitlines()
    assert (len(brief) <= 16, brief[-4:]) == (True, done.stdout.splitlines()[:4])
    assert (tmp_path / "all.png").read_bytes().startswith(b"\x89PNG")


def test_default_timers_are_within_the_default_limit() -> None:
    request, protocol = TuneOptions(), api.load("production")
    parameters, (default, *_) = _plan_sweep(protocol, request)
    with start_workers(
        protocol, build_package(protocol, "tuned", "oneleader.runtime").files, RunContext(jobs=1), None
    ) as work:
        measurement = measure_setting(work, parameters, default, 10, WINDOWS, 1, 0)
    assert 0 < measurement.false_elections.per_day.high <= request.false_elections


def test_tune_rejects_spec_without_timers() -> None:
    done = run("spec/protocols/ring.elect")
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr == "oneleader: spec/protocols/ring.elect: the spec has no timers to tune\n"


def test_tune_reports_safety_violation_in_trial() -> None:
    half = "spec/broken/half_is_enough.elect"
    done = run(half, "--within", "4 nodes", "--start", "20 ms", "--spread", "5 ms", "--loss", "0.3", "--jobs", "2")
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr.startswith(f"oneleader: {half}: a simulated run violated safety: node")
    assert done.stderr.endswith("; run `oneleader check` for a counterexample\n")


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.skipif(sys.platform == "win32", reason="signals are not like this there")
def test_ctrl_c_stops_tune_and_writes_nothing(tmp_path: Path) -> None:
    plot = tmp_path / "all.svg"
    command = cli_command("tune", RAFT, "--plot", str(plot), "--progress")
    process = subprocess.Popen(
        command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True
    )
    assert process.stderr is not None
    seen = b""
    while b"round 1" not in seen:
        seen += os.read(process.stderr.fileno(), 1000)
    time.sleep(0.2)
    os.killpg(process.pid, signal.SIGINT)
    output, errors = process.communicate(timeout=60)
    assert (process.returncode, output) == (130, b"")
    assert b"Traceback" not in errors
    assert not list(tmp_path.iterdir())
