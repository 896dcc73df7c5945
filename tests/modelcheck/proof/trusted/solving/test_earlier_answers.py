"""Z3's output is reused only for the same script and version, and only if it is definite."""

import threading
from contextlib import suppress

import pytest

from oneleader.modelcheck.base.store import earlier_runs
from oneleader.modelcheck.proof.trusted import solvers
from oneleader.modelcheck.proof.trusted.earlier_answers import recall_or_solve

CONTRADICTION = "(declare-const p Bool)\n(assert p)\n(assert (not p))\n(check-sat)\n"
TWO_QUERIES = "(check-sat)\n(check-sat)\n"


@pytest.fixture
def scripts(monkeypatch, tmp_path):
    """Enable reuse with an empty store, and return the list of the scripts that Z3 runs."""
    solved, run = [], solvers._run_z3

    def record(text, *arguments):
        solved.append(text)
        return run(text, *arguments)

    monkeypatch.setenv(earlier_runs.REUSE_VARIABLE, "1")
    monkeypatch.setattr(earlier_runs, "cache_directory", lambda: tmp_path)
    monkeypatch.setattr(solvers, "_run_z3", record)
    return solved


def call_in_pool(function, *arguments):
    with solvers.open_z3_pool() as pool:
        return pool.call(function, *arguments)


def ask(text, seconds):
    return call_in_pool(solvers.z3_answer, text, seconds)


def test_same_script_is_solved_once(scripts):
    assert [ask(CONTRADICTION, seconds) for seconds in (600, 900)] == ["unsat"] * 2
    assert len(scripts) == 1


def test_changed_script_is_solved_again(scripts):
    texts = (CONTRADICTION, CONTRADICTION.replace("(not p)", "p"))
    assert [ask(text, 600) for text in texts] == ["unsat", "sat"]


def test_core_and_values_are_reused(scripts):
    named = "(set-option :produce-unsat-cores true)\n(assert (! false :named a))\n(check-sat)\n(get-unsat-core)\n"
    satisfiable = "(declare-const n Int)\n(assert (= n 7))\n(check-sat)\n(eval n)\n"
    for _ in range(2):
        assert call_in_pool(solvers.z3_answers, named, 600) == [("unsat", ("a",))]
        assert solvers.z3_values(satisfiable, 600) == ("sat", ["7"])
    assert len(scripts) == 2


def test_other_version_of_z3_solves_again(scripts, monkeypatch):
    ask(CONTRADICTION, 600)
    monkeypatch.setattr(solvers, "z3_version", lambda: "z3 0")
    ask(CONTRADICTION, 600)
    assert len(scripts) == 2


def test_reuse_can_be_turned_off(scripts, monkeypatch):
    ask(CONTRADICTION, 600)
    monkeypatch.setenv(earlier_runs.REUSE_VARIABLE, "0")
    ask(CONTRADICTION, 600)
    assert len(scripts) == 2


def test_damaged_answer_is_ignored(scripts, tmp_path):
    satisfiable = "(check-sat)\n"
    ask(satisfiable, 600)
    (entry,) = tmp_path.glob("*/*")
    entry.write_bytes(entry.read_bytes().replace(b"sat", b"unsat"))
    assert ask(satisfiable, 600) == "sat"


@pytest.mark.parametrize(
    "output",
    [
        "",
        "unsat\n",
        "unsat\nunknown\n",
        "unsat\ntimeout\n",
        'unsat\nsat\n(error "line 3 column 1: canceled")\n',
        '(error "line 1 column 9: unknown constant p")\nunsat\nunsat\n',
    ],
)
def test_indefinite_output_is_not_stored(scripts, output):
    assert recall_or_solve("z3", TWO_QUERIES, lambda: (output, True)) == output
    assert recall_or_solve("z3", TWO_QUERIES, lambda: ("sat\nsat\n", True)) == "sat\nsat\n"


def test_answer_of_an_interrupted_query_is_discarded(scripts, monkeypatch):
    started = threading.Event()

    def answer_wrongly(*_):
        started.set()
        solvers._thread.stopped.wait()
        return "sat\n"

    with monkeypatch.context() as patch:
        patch.setattr(solvers, "_run_z3", answer_wrongly)
        with suppress(KeyboardInterrupt), solvers.open_z3_pool() as pool:
            future = pool.executor.submit(solvers.z3_answer, CONTRADICTION, 600)
            started.wait()
            raise KeyboardInterrupt
    assert (future.result(), ask(CONTRADICTION, 600)) == ("unknown", "unsat")


def test_answer_that_came_at_the_time_limit_is_not_stored(scripts, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(solvers, "_run_z3", lambda *_: "sat\n")
        assert ask(CONTRADICTION, 0) == "sat"
    assert ask(CONTRADICTION, 600) == "unsat"
