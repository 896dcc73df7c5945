"""The timers and clocks that a liveness check adds leave the meaning of the spec alone, or the verdict says how not."""

import json

import pytest

from tests.support.commands import BAD_INPUT, HOLDS, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

HEAD = """protocol added
process node:
    done: bool = false
    noted: bool = false
    {variable}: int -1..1 = -1
    timer retry: 3 s
on start:
    reset retry
on timeout retry:
    done := true
    reset retry
network: loss
check small: 1 node
"""


@pytest.fixture
def check(tmp_path):
    def run(declarations, variable="other"):
        (tmp_path / "added.elect").write_text(HEAD.format(variable=variable) + declarations)
        return run_cli("check", tmp_path / "added.elect", "--json", "--engine", "python")

    return run


def write_deadline(name, goal):
    return f"timed: tick 1 s\nfairness: weak action {name}\nrecovers soon within 2 s: {goal}\n"


@pytest.mark.parametrize(("goal", "status"), [("done", VIOLATED), ("noted", HOLDS)])
def test_fair_action_is_not_the_timer_of_the_same_name(check, goal, status):
    assert check("action retry if not noted: noted := true\n" + write_deadline("retry", goal)).returncode == status


def test_clock_of_a_fair_action_is_not_a_variable_of_the_spec(check):
    declarations = "action go if not noted: noted := true\n" + write_deadline("go", "elapsed_go >= 0")
    assert check(declarations, variable="elapsed_go").returncode == VIOLATED


def test_clock_in_an_untimed_spec_is_not_a_variable_of_the_spec(check):
    result = check("stays fresh with a quorum within 1 s: elapsed_retry < 0\n", variable="elapsed_retry")
    assert result.returncode == BAD_INPUT
    assert "E0209" in result.stdout + result.stderr


@pytest.mark.parametrize(("tick", "status"), [("100 ms", BAD_INPUT), ("1 s", HOLDS)])
def test_elapsed_in_stays_counts_the_ticks_of_the_spec(check, tick, status):
    claim = "stays fresh with a quorum within 1 s: elapsed(retry) <= 3"
    assert check(f"timed: tick {tick}\n{claim}\n").returncode == status


@pytest.mark.parametrize("claim", ["recovers soon within 3 s: done", "stays settled: done"])
def test_verdict_names_the_states_that_its_timing_leaves_out(check, claim):
    strict, free = (check(f"timed: tick 1 s{more}\n{claim}\n") for more in ("", ", free retry"))
    assert (strict.returncode, free.returncode) == (HOLDS, HOLDS)
    assert ["`free`" in json.dumps(json.loads(result.stdout)) for result in (strict, free)] == [False, True]


@pytest.mark.exhaustive_cases(", free retry-True")
@pytest.mark.parametrize(("more", "is_named"), [("", False), (", free retry", True)])
def test_report_names_the_states_that_a_deadline_leaves_out(more, is_named, tmp_path):
    spec, report = tmp_path / "added.elect", tmp_path / "added.html"
    claims = "safety quiet: not noted\nrecovers soon within 3 s: done\n"
    spec.write_text(HEAD.format(variable="other") + f"timed: tick 1 s{more}\n{claims}")
    assert run_cli("report", spec, "--out", report).returncode == HOLDS
    assert ('"kind":"not_claimed.untimely"' in report.read_text().replace(" ", "")) is is_named
