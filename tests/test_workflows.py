"""The GitHub workflows."""

import os
import re
import subprocess

import pytest
import yaml

from tests.paths import ROOT
from tests.support.tools import PYTHON_VERSIONS

WORKFLOWS = ROOT / ".github" / "workflows"


def read_job(name):
    return yaml.safe_load((WORKFLOWS / "tests.yml").read_text(encoding="utf-8"))["jobs"][name]


def test_every_supported_python_is_tested():
    assert read_job("test")["strategy"]["matrix"]["python"] == PYTHON_VERSIONS


def test_macos_job_runs_the_fast_tests():
    job = read_job("macos")
    assert job["runs-on"].startswith("macos-")
    assert "if" not in job and "continue-on-error" not in job
    assert job["steps"][-1]["run"] == "make test"


@pytest.mark.parametrize("name", ["full", "external"])
def test_nightly_job_runs_every_shard_with_the_drawn_seed(name):
    job = read_job(name)
    shards = job["strategy"]["matrix"]["shard"]
    assert job["strategy"] == {"fail-fast": False, "matrix": {"shard": list(range(1, len(shards) + 1))}}
    command = job["steps"][-1]["run"].replace("make", "make --dry-run", 1)
    environment = {"PATH": os.environ["PATH"], "SEED": "42", "SHARD": "2/3"}
    run = subprocess.run(command, shell=True, cwd=ROOT, env=environment, capture_output=True, text=True, check=True)
    for option in ("PYTHONHASHSEED=42 ", "--hypothesis-seed 42 ", "--exhaustive ", "--shard 2/3 "):
        assert option in run.stdout


def test_make_ignores_a_seed_in_the_environment():
    environment = {"PATH": os.environ["PATH"], "SEED": "42"}
    command = ["make", "--dry-run", "test", "gate", "external"]
    run = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=True)
    assert "--hypothesis-seed" not in run.stdout


def test_full_run_draws_one_new_seed():
    command, environment = ["make", "--dry-run", "full"], {"PATH": os.environ["PATH"]}
    outputs = [subprocess.check_output(command, cwd=ROOT, env=environment, text=True) for _ in range(2)]
    first, second = (re.search(r"PYTHONHASHSEED=(\d+) .*--hypothesis-seed \1 ", output)[1] for output in outputs)
    assert first != second


@pytest.mark.external("actionlint")
def test_actionlint_accepts_the_workflows():
    run = subprocess.run(["actionlint", *WORKFLOWS.glob("*.yml")], cwd=ROOT, capture_output=True, text=True)
    assert (run.returncode, run.stdout) == (0, ""), run.stderr
