"""The markers, the options and the timeout, tested on small test files in a separate pytest process."""

import re
import subprocess
import sys

import pytest

from tests.paths import ROOT
from tests.support.commands import cli_environment
from tests.support.profiles import THOROUGH_EXAMPLES

pytestmark = pytest.mark.slow

CASES = """
@pytest.mark.parametrize("number", range(10))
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

@pytest.mark.timeout(0.5, func_only=True)
def test_swallows_the_timeout():
    with pytest.raises(BaseException):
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
    def run(source, *options, hypothesis=False, target="test_it.py"):
        (tmp_path / "test_it.py").write_text(f"import pytest\n{source}", encoding="utf-8")
        configuration = "-c", ROOT / "pyproject.toml", "--rootdir", tmp_path
        if not hypothesis:
            configuration += "-p", "no:hypothesispytest"
        command = [sys.executable, "-m", "pytest", "-q", "-rA", *configuration, *options, target]
        environment = cli_environment(PATH=str(tmp_path), MYPYVY="")
        result = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
        return result.stdout + result.stderr

    return run


def list_passed_tests(output):
    return re.findall(r"^PASSED \S+::(\S+)", output, re.MULTILINE)


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_fast_suite_does_not_import_a_slow_module(run_pytest, tmp_path):
    (tmp_path / "test_slow.py").write_text("import missing_module, pytest\npytestmark = pytest.mark.slow\n")
    assert "10 passed" in run_pytest(CASES, "--fast", target=".")
    assert "missing_module" in run_pytest(CASES, target=".")


@pytest.mark.parametrize(
    ("marker", "passed", "mistakes"),
    [
        ("exhaustive_cases('0')", [1, 2], 0),
        ("gate_cases('0')", [0], 0),
        ("exhaustive(reason='it is slow')", [], 0),
        ("exhaustive", [], 1),
        ("exhaustive_cases('0', '1', '2')", [], 1),
        ("exhaustive_cases('3')", [0, 1, 2], 1),
    ],
)
def test_markers_choose_the_cases_of_the_gate(marker, passed, mistakes, run_pytest):
    source = f"""
from tests.support.plugin import TIER_MISTAKES
@pytest.mark.{marker}
@pytest.mark.parametrize("number", range(3))
def test_sweep(number): pass
def test_mistakes(pytestconfig): assert len(pytestconfig.stash[TIER_MISTAKES]) == {mistakes}
"""
    assert list_passed_tests(run_pytest(source)) == [*(f"test_sweep[{number}]" for number in passed), "test_mistakes"]


def test_exhaustive_test_runs_only_on_request(run_pytest):
    assert "test_long" not in list_passed_tests(run_pytest(CASES))
    assert "test_long" in list_passed_tests(run_pytest(CASES, "--exhaustive"))
    assert list_passed_tests(run_pytest(CASES, target="test_it.py::test_long")) == ["test_long"]


def test_missing_tool_fails_only_if_required_and_packaged(run_pytest):
    assert "2 skipped in" in run_pytest(MISSING_TOOLS)
    output = run_pytest(MISSING_TOOLS, "--require-tools")
    assert "1 skipped, 1 error in" in output
    assert "ERROR test_it.py::test_packaged" in output


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_timeout_fails_one_test_and_the_run_continues(run_pytest):
    output = run_pytest(HANGS, "-n", "1")
    assert "Timeout: the test did not finish within 0.5 seconds" in output
    assert "3 failed, 1 passed" in output
    assert list_passed_tests(output) == ["test_still_runs"]


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_shards_partition_the_tests(run_pytest):
    shards = [list_passed_tests(run_pytest(CASES, "--exhaustive", "--shard", f"{number}/3")) for number in (1, 2, 3)]
    assert all(shards)
    assert sorted(name for shard in shards for name in shard) == sorted(
        list_passed_tests(run_pytest(CASES, "--exhaustive"))
    )


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
@pytest.mark.parametrize("shard", ["0/3", "4/3", "3"])
def test_invalid_shard_is_an_error(shard, run_pytest):
    assert f"invalid shard '{shard}'" in run_pytest(CASES, "--shard", shard)


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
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
