"""`replay --events` tells a bug that survives an edit from one that the edit fixes, and both from bad input."""

import json
import re
from functools import cache

import pytest

from oneleader import api
from oneleader.modelcheck.replay import regression
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.released.places import V0_5_0
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

PASSES, FAILS, BAD_INPUT, UNKNOWN = range(4)
RELEASED = {
    "safety": "vote_forgotten",
    "lasso": "duty",
    "timed": "shift",
    "stays": "restless",
    "bounded-response": "sluggish",
}
RELAY = """\
protocol relay
process node:
    durable sent: bool = false
    seen: nat = 0
message tell(value: nat)
network: reliable
input write(value: nat) if not sent:
    sent := true
    broadcast tell(value)
on tell(value) from peer:
    seen := value
safety small: seen < 2
check quick: 2 nodes, seen <= 2
"""
STUCK = """\
protocol stuck
process node:
    phase: idle | busy | done = idle
action begin if phase == idle:
    phase := busy
action finish if phase == idle:
    phase := done
recovers finishes: phase == done
check quick: 1 node
"""
FIX = ("not sent:", "not sent and value < 2:")


def declare(line):
    return r"(?m)^process \w+:\n", rf"\g<0>    {line}\n"


def append(text):
    return r"\Z", f"{text}\n"


@pytest.fixture
def replay(tmp_path):
    """Provide a function that edits a spec, and replays the events of a trace in it."""

    def run(text, trace, *edits):
        for pattern, replacement in edits:
            text, count = re.subn(pattern, replacement, text, count=1)
            assert count, pattern
        api.parse(text)
        (tmp_path / "edited.elect").write_text(text)
        (tmp_path / "run.json").write_text(trace)
        return run_cli("replay", "edited.elect", "run.json", "--events", cwd=tmp_path)

    return run


@pytest.fixture(scope="module")
def record(tmp_path_factory):
    @cache
    def run(text, engine="python"):
        spec = tmp_path_factory.mktemp("recorded") / "original.elect"
        spec.write_text(text)
        result = run_cli("check", spec, "--engine", engine, "--format", "json")
        assert result.returncode == FAILS, result
        return result.stdout

    return run


def read_released(name, release=V0_5_0):
    return (release / f"{RELEASED[name]}.elect").read_text(), (release / f"{name}.json").read_text()


@pytest.mark.parametrize(
    "file",
    [file for name in RELEASED for file in sorted(V0_5_0.parent.glob(f"*/{name}.json"))],
    ids=lambda file: f"{file.parent.name}-{file.stem}",
)
def test_released_counterexample_survives_a_new_variable(replay, file):
    assert replay(*read_released(file.stem, file.parent), declare("warm: bool = false")).returncode == FAILS


EDITS = {
    "none": (FAILS,),
    "fix": (PASSES, FIX),
    "assertion instead of a fix": (FAILS, ("seen := value", "assert value < 2")),
    "another property": (FAILS, ("seen := value", "pass"), append("safety silent: not sent")),
    "values beyond the bound": (FAILS, (r"broadcast tell\(value", r"\g<0> + 7")),
    "unbounded counter": (FAILS, declare("calls: nat = 0"), ("sent := true", r"\g<0>\n    calls := calls + 9")),
    "new parameter": (FAILS, (r"write\(value: nat\) if", "write(now: bool, value: nat) if now and")),
    "new field": (FAILS, (r"e tell\(", r"\g<0>a: bool, "), (r"t tell\(", r"\g<0>true, "), (r"n tell\(", r"\g<0>a, ")),
    "message ahead in the queue": (
        FAILS,
        ("sent := true", r"\g<0>\n    broadcast hello()"),
        append("message hello()\non hello() from peer:\n    pass"),
    ),
    "message of the same name ahead": (FAILS, ("sent := true", r"\g<0>\n    broadcast tell(0)")),
    "constant that must be asymmetric": (
        FAILS,
        declare("given rank: int 0..2"),
        ("not sent:", "not sent and rank == 2:"),
        ("from peer:", "from peer if rank == 0:"),
    ),
    "fix with a constant": (PASSES, declare("given rank: int 0..2"), FIX),
    "renamed property": (BAD_INPUT, ("small", "tiny")),
    "renamed input": (BAD_INPUT, ("write", "put")),
    "renamed message": (BAD_INPUT, *[("tell", "say")] * 3),
}


@pytest.mark.parametrize("name", EDITS)
def test_safety_counterexample_after_an_edit(replay, record, tmp_path, name):
    status, *edits = EDITS[name]
    assert replay(RELAY, record(RELAY), *edits).returncode == status
    if status == FAILS:
        result = api.replay_events(api.load(tmp_path / "edited.elect"), tmp_path / "run.json")
        assert not result and result.answer == "still fails"
        (tmp_path / "new.json").write_text(json.dumps(result.to_json()["counterexample"]))
        assert run_cli("replay", "edited.elect", "new.json", cwd=tmp_path).returncode == 0


def test_reordered_parameters_are_not_a_fix(replay, record):
    text = RELAY.replace("write(value: nat) if", "write(slot: int 0..2, value: int 0..2) if slot == 0 and")
    swap = r"(slot: int 0..2), (value: int 0..2)", r"\2, \1"
    assert replay(text, record(text), swap).returncode == FAILS
    assert replay(text, record(text), swap, FIX).returncode == PASSES


def in_cycle(statement):
    return r"broadcast relieve\(\)", rf"\g<0>\n    {statement}"


TEMPORAL_EDITS = {
    "shorter shift": ("timed", PASSES, ("work: 2 s", "work: 1 s")),
    "longer rest": ("timed", FAILS, ("rest: 1 s", "rest: 4 s")),
    "in time": ("bounded-response", PASSES, ("rest: 3 s", "rest: 1 s")),
    "less late": ("bounded-response", FAILS, ("rest: 3 s", "rest: 2 s")),
    "later": ("bounded-response", FAILS, ("rest: 3 s", "rest: 5 s")),
    "goal in the cycle": ("lasso", PASSES, in_cycle("on_duty := true"), ("leader at.*", "")),
    "flag in the cycle": ("lasso", FAILS, declare("durable odd: bool = false"), in_cycle("odd := not odd")),
    "counter in the cycle": ("lasso", UNKNOWN, declare("durable n: int 0..99 = 0"), in_cycle("n := n + 1")),
    "constant": ("stays", FAILS, declare("given big: bool")),
    "leader stays": ("stays", PASSES, ("if true", "if not leads")),
}


@pytest.mark.parametrize("name", TEMPORAL_EDITS)
def test_timed_or_liveness_counterexample_after_an_edit(replay, name):
    trace, status, *edits = TEMPORAL_EDITS[name]
    result = replay(*read_released(trace), *edits)
    assert result.returncode == status, result.stdout


def test_counterexample_to_stays_with_a_constant_replays(replay, tmp_path):
    text, trace = read_released("stays")
    replay(text, trace.replace('"values": {', '"values": {"big": true,'), declare("given big: bool"))
    assert run_cli("replay", "edited.elect", "run.json", cwd=tmp_path).returncode == 0


def test_dead_end_is_fixed_only_if_the_goal_is_reached(replay, record):
    assert replay(STUCK, record(STUCK), declare("warm: bool = false")).returncode == FAILS
    assert replay(STUCK, record(STUCK), ("finish if phase == idle", "finish")).returncode == PASSES
    for retries, status in ((90, PASSES), (10_000_000, UNKNOWN)):
        slow_exit = append(f"action retry:\n    n := n + 1\n    if n == {retries}:\n        phase := done")
        assert replay(STUCK, record(STUCK), declare("n: nat = 0"), slow_exit).returncode == status


@needs_compiler
@pytest.mark.parametrize("spin", ["pass", "odd := not odd"], ids=["stopped", "cycle"])
@pytest.mark.parametrize(("statement", "status"), [("pass", FAILS), ("phase := done", PASSES)])
def test_run_that_became_unfair_is_continued(replay, record, spin, statement, status):
    text = STUCK.replace("recovers finishes:", "fairness: weak action\nleads_to finishes: phase == busy ~>")
    text = text.replace("= idle\n", "= idle\n    odd: bool = false\n", 1) + f"action spin:\n    {spin}\n"
    action = append(f"action warm_up if phase == busy and not warm:\n    warm := true\n    {statement}")
    result = replay(text, record(text, "native"), declare("warm: bool = false"), action)
    assert result.returncode == status, result.stdout


def test_incomplete_search_is_unknown(replay, record, monkeypatch):
    monkeypatch.setattr(regression, "MAX_VISITS", 10)
    assert replay(RELAY, record(RELAY), *EDITS["fix with a constant"][1:]).returncode == UNKNOWN


def test_bad_file_is_never_a_fix(replay, record, tmp_path):
    saved = json.loads(record(RELAY))
    for change in ({"version": 9}, {"steps": saved["steps"][1:]}, {"sizes": {"node": 3}}):
        assert replay(RELAY, json.dumps(saved | change), FIX).returncode == BAD_INPUT
    assert replay(RELAY, json.dumps(saved | {"steps": []})).returncode == BAD_INPUT
    midway = saved | {"start": saved["steps"][0]["state"], "steps": saved["steps"][1:]}
    assert replay(RELAY, json.dumps(midway), FIX).returncode == BAD_INPUT
    assert replay(RELAY, "{", FIX).returncode == BAD_INPUT
    assert run_cli("replay", "edited.elect", "missing.json", "--events", cwd=tmp_path).returncode == BAD_INPUT
    with pytest.raises(api.InputError):
        api.replay_events(api.parse(RELAY), tmp_path / "missing.json")


def test_wording(replay, record):
    outputs = [
        replay(RELAY, record(RELAY), *EDITS[name][1:]).stdout for name in ("another property", "fix with a constant")
    ]
    assert_golden(ROOT / "tests/cli/golden/replay_events.txt", "\n".join(outputs))
