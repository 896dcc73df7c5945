"""The charts of `check`: one for each violated property, of the run with the fewest kinds of fault."""

import json
import re
import shlex
from pathlib import Path

import pytest

from oneleader import api
from oneleader.cli.checking.charts import Charts
from oneleader.modelcheck.search.advice import simplest_run
from oneleader.modelcheck.search.options import EngineKind, EngineOptions, Options
from oneleader.modelcheck.search.random_runs.walks import WalkViolation
from oneleader.modelcheck.traces.trace import Trace, is_behaviour
from oneleader.modelcheck.traces.used_faults import list_used_faults
from tests.golden import assert_golden
from tests.support.budgets import set_budgets
from tests.support.commands import VIOLATED, Result, run_cli

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("simpler_runs")]

PYTHON = Options(choice=EngineOptions(EngineKind.PYTHON))
SHORTCUT = """protocol shortcut

process node:
    durable count: int 0..3 = 0
    is_warm: bool = false

faults: restart
network: reliable

on start: count := min(count + 1, 3)
action warm_up if not is_warm: is_warm := true
action work if is_warm and count < 3:
    count := count + 1
    is_warm := false

safety low: count < 3

check quick: 1 node
"""
ONLY_RESTARTS = SHORTCUT.replace("count < 3:", "count < 2:")
LETTERS = """protocol letters

process writer:
    is_done: bool = false

process reader:
    text: int 0..99 = 0

message letter(digit: int 1..2)

action write at writer if not is_done:
    is_done := true
    broadcast letter(1)
    broadcast letter(2)

on letter(digit) from w if text < 10: text := text * 10 + digit

network: {network}

safety fine at reader: text != {text}

check quick: 1 writer, 1 reader
"""


def check(folder: Path, text: str, *options: str) -> Result:
    (folder / "my.elect").write_text(text, encoding="utf-8")
    result = run_cli("check", "my.elect", "--engine", "python", *options, cwd=folder)
    assert result.returncode == VIOLATED, result.output
    return result


def find_run(folder: Path, text: str) -> Trace:
    check(folder, text, "--json", "--trace", "run.json")
    return api.replay_events(api.parse(text), folder / "run.json").counterexample.trace


def list_charted(result: Result) -> list[str]:
    return re.findall(r"(?m)^\w.*nodes?: (\w+) is false", result.stdout)


def test_chart_has_no_restart_but_the_trace_is_the_shortest_run(tmp_path: Path) -> None:
    result = check(tmp_path, SHORTCUT, "--trace", "shortest.json")
    assert_golden(Path(__file__).parents[1] / "golden/simplest_run.txt", result.output)
    shortest = json.loads((tmp_path / "shortest.json").read_text(encoding="utf-8"))
    assert [step["kind"] for step in shortest["steps"]] == ["restart"] * 2
    advice = next(
        line for line in check(tmp_path, SHORTCUT, "-v").stdout.splitlines() if line.endswith("--trace run.json")
    )
    check(tmp_path, SHORTCUT, *shlex.split(advice))
    simpler = json.loads((tmp_path / "run.json").read_text(encoding="utf-8"))
    assert [step["kind"] for step in simpler["steps"]] == ["action"] * 4


@pytest.mark.parametrize(
    ("network", "text", "used"),
    [
        ("loss, duplication, reordering", 12, ()),
        ("loss, duplication, reordering", 2, ("loss",)),
        ("loss, duplication, reordering", 11, ("duplication",)),
        ("loss, duplication, reordering", 21, ("reordering",)),
        ("loss, duplication, reordering", 22, ("duplication", "loss")),
        ("loss", 2, ("loss",)),
        ("duplication", 11, ("duplication",)),
        ("reordering", 2, ("reordering",)),
    ],
)
def test_faults_of_the_network_are_recognized(network: str, text: int, used: tuple[str, ...], tmp_path: Path) -> None:
    assert list_used_faults(find_run(tmp_path, LETTERS.format(network=network, text=text))) == used


def test_delivered_message_that_a_property_sees_in_flight_is_a_duplicate(tmp_path: Path) -> None:
    text = LETTERS.format(network="loss, duplication, reordering", text=99)
    text += "safety gone: forall letter(digit) from w to r: r.text != 1 or digit != 1\n"
    assert list_used_faults(find_run(tmp_path, text)) == ("duplication",)


def test_statements_about_faults_have_their_scope(tmp_path: Path) -> None:
    needless_with_two = ONLY_RESTARTS.replace("count < 2:", "count <= size(node):").replace("1 node", "1, 2 nodes")
    paused = (
        "protocol p\nprocess node:\n    late: bool = false\n    timer work: 1 s\n    timer limit: 5 s\nfaults: pause\n"
        "on start:\n    reset work\n    reset limit\non timeout work: stop limit\non timeout limit: late := true\n"
        "safety punctual: not late\ncheck quick: 1 node\n"
    )
    outputs = (check(tmp_path, text).stdout for text in (needless_with_two, paused, paused.replace("1 s", "9 s")))
    lines = (line for output in outputs for line in output.splitlines(keepends=True) if line.startswith("Cause:"))
    assert_golden(Path(__file__).parents[1] / "golden/needed_faults.txt", "".join(lines))


def test_chart_leaves_out_deliveries_that_only_keep_a_link_in_order(tmp_path: Path) -> None:
    text = LETTERS.format(network="loss, duplication, reordering", text=2).replace("text < 10", "digit == 2")
    assert len(simplest_run.find_simplest_run(find_run(tmp_path, text), PYTHON).trace) == 3
    assert re.findall(r"after (?:step )?(\d+)", check(tmp_path, text).stdout) == ["2"] * 3


def test_loss_that_the_chart_does_not_show_is_not_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(simplest_run, "MAX_QUEUED_STEPS", 1)
    assert "Cause:" not in check(tmp_path, LETTERS.format(network="loss, duplication, reordering", text=2)).stdout
    assert "Cause:" in check(tmp_path, LETTERS.format(network="loss, duplication, reordering", text=11)).stdout


def test_needed_fault_keeps_the_run(tmp_path: Path) -> None:
    trace = find_run(tmp_path, ONLY_RESTARTS)
    assert simplest_run.find_simplest_run(trace, PYTHON) == simplest_run.SimplestRun(trace, needed=("restart",))


def test_fault_that_another_can_replace_is_not_called_needed(tmp_path: Path) -> None:
    trace = find_run(tmp_path, ONLY_RESTARTS.replace("faults: restart", "faults: restart, crash"))
    assert simplest_run.find_simplest_run(trace, PYTHON) == simplest_run.SimplestRun(trace, replaceable=("restart",))


def test_search_over_budget_decides_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    trace = find_run(tmp_path, SHORTCUT)
    set_budgets(monkeypatch, simpler_run_states=1)
    assert simplest_run.find_simplest_run(trace, PYTHON) == simplest_run.SimplestRun(trace)


@pytest.mark.parametrize(("limit", "withheld"), [(12, ("loss",)), (1, ())], ids=["short run", "long run"])
def test_queues_replace_a_message_set_only_for_a_short_run(
    limit: int, withheld: tuple[str, ...], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = LETTERS.format(network="loss, duplication, reordering", text="2 and text != 12")
    monkeypatch.setattr(simplest_run, "MAX_QUEUED_STEPS", limit)
    found = simplest_run.find_simplest_run(find_run(tmp_path, text), PYTHON)
    assert (found.withheld, found.needed) == (withheld, ())


def test_timed_run_is_simplified_in_a_model_with_its_own_clocks(tmp_path: Path) -> None:
    timed = SHORTCUT.replace("action warm_up if not is_warm: is_warm := true", "on timeout heat: is_warm := true")
    timed = timed.replace("    is_warm: bool", "    timer heat: 2 s\n    is_warm: bool")
    timed = timed.replace("on start: count", "on start:\n    reset heat\n    count")
    timed = timed.replace("    is_warm := false", "    is_warm := false\n    reset heat")
    trace = find_run(tmp_path, timed.replace("restart", "restart, drift\ntimed: tick 1 s, drift 1 in 10"))
    found = simplest_run.find_simplest_run(trace, PYTHON)
    assert (found.withheld, list_used_faults(found.trace)) == (("restart", "drift"), ())
    assert is_behaviour(found.trace)


def test_ctrl_c_in_the_search_keeps_the_counterexample(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(simplest_run, "search_briefly", interrupt)
    assert list_charted(check(tmp_path, SHORTCUT)) == ["low"]


@pytest.mark.parametrize("options", [(), ("--verbose",)], ids=["short", "verbose"])
def test_each_violated_property_has_one_chart(options: tuple[str, ...], tmp_path: Path) -> None:
    text = (
        "protocol two\nprocess node:\n    left: bool = false\n    right: bool = false\naction go_left: left := true\n"
        "action go_right: right := true\nsafety not_left: not left\nsafety not_right: not right\n"
        "safety still_not_left: not left\ncheck quick: 1 node\n"
    )
    assert list_charted(check(tmp_path, text, *options)) == ["not_left", "not_right"]


def test_run_beyond_the_bounds_gives_way_to_a_simpler_one_within_them(capsys: pytest.CaptureFixture[str]) -> None:
    protocol = api.parse(SHORTCUT)
    within, beyond = (api.check(protocol, within=sizes).findings.violated for sizes in ("1 node", "2 nodes"))
    charts = Charts(PYTHON, is_verbose=False)
    charts.show_beyond_bounds(WalkViolation(beyond.outcome, beyond.trace, "deeper", "2 nodes"), [within.model])
    charts.show(within.trace)
    assert list_charted(Result(VIOLATED, capsys.readouterr().out, "")) == ["low"]
    assert (charts.shown["low"].model.sizes, list_used_faults(charts.shown["low"])) == ((1,), ())
