"""The markers, the options and the timeout, tested on small test files in a separate pytest process."""

import re
import subprocess
import sys

import pytest

from tests.paths import ROOT
from tests.support.commands import cli_environment
from tests.support.profiles import THOROUGH_EXAMPLES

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
PROPERTY = """
from hypothesis import given, settings, strategies

def test_import():
    import constants

@given(strategies.lists(strategies.integers(), min_size=5))
def test_property(numbers):
    print("example", settings().max_examples, numbers)
"""


@pytest.fixture
def run_pytest(tmp_path):
    def run(source, *options, hypothesis=False):
        (tmp_path / "test_it.py").write_text(f"import pytest\n{source}", encoding="utf-8")
        configuration = "-c", ROOT / "pyproject.toml", "--rootdir", tmp_path
        if not hypothesis:
            configuration += "-p", "no:hypothesispytest"
        command = [sys.executable, "-m", "pytest", "-q", "-rA", *configuration, *options, "test_it.py"]
        environment = cli_environment(PATH=str(tmp_path), MYPYVY="")
        result = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
        return result.stdout + result.stderr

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


@pytest.mark.slow
def test_shards_partition_the_tests(run_pytest):
    shards = [passed(run_pytest(CASES, "--exhaustive", "--shard", f"{number}/3")) for number in (1, 2, 3)]
    assert all(shards)
    assert sorted(name for shard in shards for name in shard) == sorted(passed(run_pytest(CASES, "--exhaustive")))


@pytest.mark.slow
@pytest.mark.parametrize("shard", ["0/3", "4/3", "3"])
def test_invalid_shard_is_an_error(shard, run_pytest):
    assert f"invalid shard '{shard}'" in run_pytest(CASES, "--shard", shard)


@pytest.mark.slow
def test_seed_determines_the_examples_whichever_tests_ran_before(run_pytest, tmp_path):
    (tmp_path / "conftest.py").write_text(
        "import sys\nfrom tests.support.profiles import register_profiles\n"
        f"sys.path.append({str(tmp_path)!r})\nregister_profiles()\n"
    )
    (tmp_path / "constants.py").write_text(f"NUMBERS = {tuple(range(7000, 7100))}\n")

    def draw_examples(seed, *options):
        options = "--hypothesis-profile", "thorough", "--hypothesis-seed", seed, *options
        output = run_pytest(PROPERTY, *options, hypothesis=True)
        assert f"SEED={seed} " in output
        assert "failed" not in output
        return re.findall(rf"^example {THOROUGH_EXAMPLES} (.*)", output, re.MULTILINE)

    examples = draw_examples("1")
    assert len(examples) == THOROUGH_EXAMPLES
    assert draw_examples("1", "-k", "test_property") == examples
    assert draw_examples("2") != examples
