"""Which answers are stored, when they are reused, and what happens if one is wrong."""

import math
import os
import subprocess
import sys

import pytest

from tests.answers import store
from tests.answers.archive import pack, unpack
from tests.answers.store import KEY_HEX_DIGITS, STORE_VARIABLE, Answer, add_answer, read_answers, recall
from tests.paths import ROOT
from tests.support.commands import cli_environment

pytestmark = [pytest.mark.slow, pytest.mark.real_solvers]


@pytest.mark.parametrize(
    ("output", "wall_seconds", "cpu_seconds", "later_limit", "is_reused"),
    [
        pytest.param("unsat\n(timeout_is_set)\n", 2, 1, 100, True, id="definite"),
        pytest.param("unsat\n", 2, 1, 0.5, False, id="limit too short for the answer"),
        pytest.param("unknown\n", 10, 10, 10, True, id="timeout"),
        pytest.param("unknown\n", 10, 10, 20, False, id="longer limit"),
        pytest.param("unknown\n", 10, 5, 10, False, id="busy machine"),
        pytest.param("unknown\n", 10, 5, 5, True, id="limit extended for load"),
        pytest.param("unsat\n" * 20 + "unknown\n", 100, 90, 10, False, id="one starved query"),
        pytest.param("sat\n", 10, 5, 10, False, id="sat at the limit"),
        pytest.param('(error "push canceled")\n', 10, 5, 10, False, id="canceled"),
        pytest.param("unknown\n", 1, 1, 10, False, id="Ctrl-C"),
    ],
)
def test_answer_is_reused_only_if_an_idle_machine_would_give_it(
    output, wall_seconds, cpu_seconds, later_limit, is_reused, monkeypatch, tmp_path
):
    monkeypatch.setenv(STORE_VARIABLE, str(tmp_path))
    with monkeypatch.context() as patch:
        patch.setattr(store, "monotonic", iter([0, wall_seconds]).__next__)
        patch.setattr(store, "thread_time", iter([0, cpu_seconds]).__next__)
        recall("query", 10, lambda: output)
    assert recall("query", later_limit, lambda: "new") == (output if is_reused else "new")
    assert recall("other query", later_limit, lambda: "other") == "other"


def test_interrupted_answer_is_not_stored(monkeypatch, tmp_path):
    monkeypatch.setenv(STORE_VARIABLE, str(tmp_path))
    recall("query", math.inf, lambda: "sat\n", lambda: True)
    assert not list(tmp_path.iterdir())


def test_archive_keeps_only_the_answers_in_use(tmp_path):
    used, unused = (tmp_path / (digit * KEY_HEX_DIGITS) for digit in "01")
    answers = [Answer(0, 1, "unknown"), Answer(0, 2, "unknown"), Answer(3, math.inf, "unsat")]
    used.write_text('[0, 1, "cut sho')
    for answer in answers:
        add_answer(used, answer)
        add_answer(unused, answer)
    os.utime(unused, (1, 1))
    archive, _ = pack(tmp_path, 2)
    (other := tmp_path / "other").mkdir()
    unpack(archive, other)
    assert read_answers(other / used.name) == answers[1:]
    assert pack(other, 0) == (archive, 1)
    assert pack(other, 2)[1] == 0


TESTS = """
import os, pathlib, subprocess, sys, pytest
from oneleader.modelcheck.proof.trusted import solvers
from tests.answers.archive import STORE

def ask():
    return solvers.z3_answer("(check-sat)", 1000)

@pytest.fixture(scope="module")
def shared():
    return ask()

def test_spoil_the_store():
    assert ask() == "sat"
    for path in STORE.glob("*"):
        path.write_text(path.read_text().replace("sat", "unknown"))

def test_new_interpreter_uses_the_store():
    program = f"import {solvers.__name__} as solvers; print(solvers.z3_answer('(check-sat)', 1000))"
    assert subprocess.check_output([sys.executable, "-c", program]) == b"unknown\\n"

@pytest.mark.real_solvers
def test_marked(): assert ask() == "sat"
def test_fixture_gets_the_wrong_answer(shared): assert shared == "unknown"
def test_needs_the_right_answer(shared): assert shared == "sat"

attempts = []
def test_fails_only_once():
    attempts.append(1)
    assert len(attempts) > 1
"""


def run_pytest(folder, *options):
    (folder / "test_it.py").write_text(TESTS, encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-c", ROOT / "pyproject.toml", "--rootdir", folder, "test_it.py"]
    environment = cli_environment(ONELEADER_CACHE=str(folder / "cache"))
    return subprocess.run([*command, *options], cwd=folder, env=environment, capture_output=True, text=True).stdout


def test_failure_with_stored_answers_is_final(tmp_path):
    output = run_pytest(tmp_path, "-n", "1")
    assert "2 failed, 4 passed" in output
    assert "pytest --exhaustive test_it.py::test_fails_only_once test_it.py::test_needs_the_right_answer\n" in output


def test_exhaustive_run_has_no_store(tmp_path):
    assert "2 passed" in run_pytest(tmp_path, "--exhaustive", "-k", "spoil or right")
    assert not (tmp_path / "cache" / "tests").exists()
