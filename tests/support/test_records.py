"""Recorded results, tested with a fake tool."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.paths import ROOT
from tests.support import lean, rumur, tlc
from tests.support.commands import cli_environment
from tests.support.records import RECORDS_PATH, Record, read_records, update_records

pytestmark = pytest.mark.slow

TESTS = """
import os, pytest
from dataclasses import dataclass
from tests.support.records import ToolResult, recall

@dataclass(frozen=True)
class Words(ToolResult):
    words: tuple[str, ...]

@pytest.mark.parametrize("text", os.environ["TEXTS"].split(","))
def test_split(text):
    result = recall(Words, [text], lambda: Words((*text.split(), os.environ["EXTRA"]), output="log"))
    assert result.words[:-1] == tuple(text.split())
    assert text != "wrong"
"""


@pytest.fixture
def run_pytest(tmp_path):
    (tmp_path / "test_it.py").write_text(TESTS, encoding="utf-8")
    (tmp_path / "conftest.py").write_text(
        "def pytest_addoption(parser): parser.addoption('--exhaustive', action='store_true')", encoding="utf-8"
    )

    def run(*options, **variables):
        defaults = {"TEXTS": "a b,c", "EXTRA": "", "UPDATE_GOLDEN": ""}
        environment = cli_environment(PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", **defaults | variables)
        command = [sys.executable, "-m", "pytest", "-q", "-p", "tests.support.records", *options]
        return subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True).stdout

    return run


def list_recorded_tests(root):
    return sorted(record.test.removeprefix("test_it.py::test_split") for record in read_records(root / RECORDS_PATH))


def test_results_are_written_only_on_request_and_only_by_passing_tests(run_pytest, tmp_path):
    assert "0 from records, 2 from real runs" in run_pytest()
    assert not (tmp_path / RECORDS_PATH).exists()
    assert "1 failed, 2 passed" in run_pytest(UPDATE_GOLDEN="1", TEXTS="a b,c,wrong")
    assert list_recorded_tests(tmp_path) == ["[a b]", "[c]"]


def test_tool_runs_only_for_new_input(run_pytest):
    run_pytest(UPDATE_GOLDEN="1")
    output = run_pytest(TEXTS="a b,c,d")
    assert "2 from records, 1 from real runs" in output
    assert "3 passed" in output


def test_exhaustive_run_fails_if_it_contradicts_a_record(run_pytest):
    run_pytest(UPDATE_GOLDEN="1", TEXTS="c")
    output = run_pytest("--exhaustive", EXTRA="changed")
    assert 'the tool returned {"words":["c","changed"]}, but record' in output
    assert "1 failed, 1 passed" in output


def test_update_drops_obsolete_records_and_keeps_those_of_deselected_tests(run_pytest, tmp_path):
    tests = ["test_it.py::test_split[a b]", "test_it.py::test_split[c]", "test_it.py::test_split[d]", "test_old.py::a"]
    old = {Record(test, "old", "{}") for test in tests}
    update_records(tmp_path / RECORDS_PATH, bool, old)
    run_pytest("test_it.py::test_split[c]", UPDATE_GOLDEN="1")
    assert list_recorded_tests(tmp_path) == ["[a b]", "[c]"]
    assert [record.test for record in read_records(tmp_path / RECORDS_PATH) & old] == tests[:1]


def test_concurrent_updates_lose_no_record(tmp_path):
    path = tmp_path / RECORDS_PATH
    added = [Record(f"test_{number:03}", "key", "{}") for number in range(50)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda record: update_records(path, lambda _: False, {record}), reversed(added)))
    assert path.read_text(encoding="utf-8").splitlines() == ["\t".join(record) for record in added]


@pytest.fixture
def keyed_inputs(monkeypatch):
    """Collect the inputs from which the tools' keys would be computed, without running a tool."""
    inputs = []
    for module, name in ((tlc, "_hash_jar"), (rumur, "_read_version"), (lean, "_read_version")):
        monkeypatch.setattr(module, name, lambda: "version 1")
        monkeypatch.setattr(module, "recall", lambda kind, key, run: inputs.append(repr(key)))
    return inputs


def test_keys_cover_version_options_and_text(keyed_inputs):
    for module, configuration in (("a", "a"), ("a", "b"), ("b", "a")):
        tlc.run_tlc(module, configuration)
    for text, symmetry in (("a", False), ("a", True), ("b", False)):
        rumur.run_rumur(text, symmetry)
    for text in "ab":
        lean.run_lean(text)
    assert len(set(keyed_inputs)) == 8
    assert all("version 1" in key for key in keyed_inputs)


def test_keys_do_not_depend_on_the_location_of_the_clone(keyed_inputs):
    for spec in (ROOT / "spec" / "a.elect", Path("spec") / "a.elect"):
        tlc.run_tlc(f"from {spec}", f"from {spec}")
        rumur.run_rumur(f"from {spec}")
        lean.run_lean(f"from {spec}")
    assert keyed_inputs[:3] == keyed_inputs[3:]


@pytest.mark.parametrize(
    ("check", "status", "output"),
    [
        (lambda: tlc._check("MODULE a", ""), 1, "7 distinct states found\nError: Java ran out of memory."),
        (lambda: tlc._check("MODULE a", ""), -9, "7 distinct states found\nInvariant a is violated"),
        (lambda: rumur._check("", []), -11, "7 states, 9 rules fired"),
        (lambda: rumur._check("", []), 1, "out of memory"),
        (lambda: lean._check(""), 134, "theory.lean:1:1: error: unsolved goals\nStack overflow detected."),
        (lambda: lean._check(""), 1, "out of memory"),
    ],
    ids=["tlc memory", "tlc killed", "rumur signal", "rumur memory", "lean abort", "lean memory"],
)
def test_crash_of_a_tool_is_not_a_result(check, status, output, monkeypatch):
    monkeypatch.setattr(rumur, "_run", lambda *_: None)
    monkeypatch.setattr(
        subprocess, "run", lambda command, **_: subprocess.CompletedProcess(command, status, output, "")
    )
    with pytest.raises(AssertionError):
        check()


def test_committed_records_are_sorted_and_consistent():
    path = ROOT / RECORDS_PATH
    committed = read_records(path)
    assert path.read_text(encoding="utf-8").splitlines() == ["\t".join(record) for record in sorted(committed)]
    assert len({(record.key, record.result) for record in committed}) == len({record.key for record in committed})
