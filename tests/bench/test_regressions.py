"""Every fixed fault can still be put back, and only a test that the fault breaks counts as a catch."""

import json
import shutil
import subprocess
from contextlib import nullcontext
from pathlib import Path

import pytest

from bench.soundness import regressions
from bench.soundness.regressions import Edit, Fault, Result
from bench.support.measure import FinishedProcess
from tests.paths import ROOT

pytestmark = pytest.mark.slow

FAULTS = regressions.read_faults()
TEST = "test_a.py::test_b[c - d]"
# Each run of pytest is its exit status, its output and what it records as failed.
PASSES, FAILS, SKIPS = (0, "1 passed", []), (1, "1 failed", [TEST]), (0, "1 skipped", [])

needs_clone = pytest.mark.skipif(not (ROOT / ".git").exists() or not shutil.which("git"), reason="needs a git clone")


@pytest.mark.parametrize("name", FAULTS)
def test_fault_applies_once_and_its_tests_exist(name):
    fault = FAULTS[name]
    for file, faulty in regressions.edit_sources(fault.edits).items():
        assert faulty != (ROOT / file).read_text(encoding="utf-8")
        if file.endswith(".py"):
            compile(faulty, file, "exec")
    assert fault.tests and all((ROOT / path.partition("::")[0]).exists() for path in fault.tests)


@pytest.mark.parametrize("old", ["no such text", "import "])
def test_outdated_or_ambiguous_edit_is_rejected(old):
    with pytest.raises(ValueError, match=r"occurs \d+ times"):
        regressions.edit_sources([Edit("bench/support/saved.py", old, "")])


@needs_clone
def test_child_without_pythonpath_imports_the_copy(tmp_path):
    with regressions.copy_repository({"spec/cache.py": "print('faulty')"}) as copy:
        command = [copy / ".venv/bin/python", "-I", "-c", "import msgspec, oneleader.spec.cache"]
        assert subprocess.check_output(command, cwd=tmp_path, text=True) == "faulty\n"


@pytest.mark.parametrize(
    ("runs", "result"),
    [
        pytest.param([FAILS, PASSES], Result.CAUGHT, id="caught"),
        pytest.param([PASSES, FAILS, PASSES], Result.ONLY_EXHAUSTIVE, id="only exhaustive"),
        pytest.param([PASSES, PASSES], Result.MISSED, id="missed"),
        pytest.param([FAILS, FAILS], Result.INCONCLUSIVE, id="always fails"),
        pytest.param([FAILS, SKIPS], Result.INCONCLUSIVE, id="control is skipped"),
        pytest.param([(1, "1 error", ["test_a.py"])], Result.INCONCLUSIVE, id="collection error"),
        pytest.param([(-11, "", [])], Result.INCONCLUSIVE, id="crash"),
    ],
)
def test_measure_classifies_the_runs_of_pytest(runs, result, tmp_path, monkeypatch):
    commands = []

    def run_process(command, *_):
        status, output, failed = runs[len(commands)]
        commands.append(command)
        record = Path(command[command.index("-o") + 1].removeprefix("cache_dir="), "v/cache/lastfailed")
        record.parent.mkdir(parents=True)
        record.write_text(json.dumps(dict.fromkeys(failed, True)), encoding="utf-8")
        return FinishedProcess(status, output, 0, 0, 0)

    monkeypatch.setattr(regressions, "run_process", run_process)
    monkeypatch.setattr(regressions, "copy_repository", lambda _: nullcontext(tmp_path))
    assert regressions.measure("fault", Fault("", ("test_a.py",), ())).result is result
    assert ["--exhaustive" in command for command in commands] == [False] + [runs[0] == PASSES] * (len(runs) - 1)
