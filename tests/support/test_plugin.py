"""The markers and the timeout, tested on small test files in a separate pytest process."""

import re
import subprocess
import sys

import pytest

from tests.paths import ROOT
from tests.support.commands import cli_environment

CASES = """
@pytest.mark.sampled(2)
@pytest.mark.slow_except("7")
@pytest.mark.parametrize("number", range(10))
def test_sweep(number): pass

@pytest.mark.slow_for("large")
@pytest.mark.parametrize("size", ["small", "large"])
def test_size(size): pass
"""
MORE_CASES = """
@pytest.mark.slow_beyond(2)
@pytest.mark.parametrize("number", range(4))
def test_sweep(number): pass

@pytest.mark.exhaustive
def test_long(): pass
"""
MISSING_TOOLS = """
@pytest.mark.external("rumur")
def test_packaged(): pass

@pytest.mark.external("mypyvy")
def test_unpackaged(): pass
"""
HANGS = """
import signal, time

@pytest.mark.timeout(0.5, func_only=True)
def test_hangs_after_using_an_alarm():
    signal.alarm(0)
    time.sleep(1000)

@pytest.mark.timeout(0.1, func_only=True)
def test_cannot_be_interrupted():
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR2})
    time.sleep(1000)

def test_still_runs(): pass
"""


@pytest.fixture
def run_pytest(tmp_path):
    def run(source, *options):
        (tmp_path / "test_it.py").write_text(f"import pytest\n{source}", encoding="utf-8")
        configuration = "-c", ROOT / "pyproject.toml", "--rootdir", tmp_path, "-p", "no:hypothesispytest"
        command = [sys.executable, "-m", "pytest", "-q", "-rA", *configuration, *options, "test_it.py"]
        environment = cli_environment(PATH=str(tmp_path), MYPYVY="")
        return subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True).stdout

    return run


def passed(output):
    return re.findall(r"^PASSED \S+::(\S+)", output, re.MULTILINE)


def test_case_markers_select_the_fast_cases(run_pytest):
    assert passed(run_pytest(CASES, "-m", "not slow")) == ["test_sweep[7]", "test_size[small]"]


@pytest.mark.slow
def test_sample_is_repeatable_and_can_be_switched_off(run_pytest):
    sample = passed(run_pytest(CASES, "-m", "slow", "-k", "sweep"))
    assert len(sample) == 2
    assert passed(run_pytest(CASES, "-m", "slow", "-k", "sweep")) == sample
    assert len(passed(run_pytest(CASES, "--exhaustive", "-k", "sweep"))) == 10


@pytest.mark.slow
def test_unknown_case_is_an_error(run_pytest):
    assert "test_size has no case 'huge'" in run_pytest(CASES.replace('slow_for("large")', 'slow_for("huge")'))


@pytest.mark.slow
def test_missing_tool_fails_only_if_required_and_packaged(run_pytest):
    assert "2 skipped in" in run_pytest(MISSING_TOOLS)
    output = run_pytest(MISSING_TOOLS, "--require-tools")
    assert "1 skipped, 1 error in" in output
    assert "ERROR test_it.py::test_packaged" in output


@pytest.mark.slow
def test_timeout_fails_one_test_and_the_run_continues(run_pytest):
    output = run_pytest(HANGS, "-n", "1")
    assert "Timeout: the test did not finish within 0.5 seconds" in output
    assert "2 failed, 1 passed" in output
    assert passed(output) == ["test_still_runs"]


@pytest.mark.slow
def test_slow_beyond_cases_are_deselected_and_run_with_exhaustive(run_pytest):
    assert "2 passed, 2 deselected" in run_pytest(MORE_CASES, "-m", "not slow")
    assert "5 passed" in run_pytest(MORE_CASES, "--exhaustive")
