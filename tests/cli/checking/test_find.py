"""`check --find`, the run of a `reachable` property, and the table of the last state."""

import json

import pytest
from jsonschema import validate

from oneleader import api
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.commands import run_cli

SPEC = """\
protocol climb
process node:
    given fast: bool
    height: nat = 0
message done(height: nat)
action climb:
    height := height + (if fast then 2 else 1)
    send done(height) to self
on done(h) from peer:
    assert h != 1
safety low: height < 1
reachable high: height == 2
check quick: 1 node, height <= 3
"""
WAIT = """\
protocol waiting
process node:
    timer nap: 1 s
timed: tick 1 s
faults: pause
on start:
    reset nap
on timeout nap:
    reset nap
check quick: 1 node
"""


@pytest.fixture
def check(tmp_path):
    def run(*arguments, text=SPEC):
        (tmp_path / "my.elect").write_text(text)
        return run_cli("check", "my.elect", "--engine", "python", *arguments, cwd=tmp_path)

    return run


@pytest.mark.parametrize("option", ["--property", "--find"])
def test_witness_is_saved_and_every_earlier_counterexample_is_kept(option, check, tmp_path):
    saved, fixed = tmp_path / "run.json", SPEC.replace("h != 1", "h != 9").replace("height < 1", "height < 9")
    assert check("--trace", saved.name).returncode == 1
    first = saved.read_text()
    assert saved.name in check("--trace", saved.name, text=fixed).stderr
    assert saved.read_text() == first
    second = first + "\n"
    edited = first.replace('"violated"', '"witnessed"')
    for earlier in (first, second, first, "", edited):
        saved.write_text(earlier)
        assert check(option, "high", "--trace", saved.name, text=fixed).returncode == 0
        assert saved.read_text() != earlier
    copies = {path.name: path.read_text() for path in tmp_path.glob("run.*.json")}
    assert copies == {
        "run.counterexample-1.json": first,
        "run.counterexample-2.json": second,
        "run.kept-1.json": edited,
    }


@pytest.mark.parametrize(
    ("arguments", "status", "length"),
    [
        (["high"], 0, 1),
        (["high", "--given", "fast=false"], 0, 2),
        (["height == 0"], 0, 0),
        (["height == 3"], 0, 3),
        (["height == 4"], 1, None),
        (["height == 3", "--depth", "1"], 3, None),
        (["height == 3", "--depth", "2"], 3, None),
    ],
)
def test_find_ignores_violations_and_tries_all_constants(check, arguments, status, length):
    result = check("--json", "--find", *arguments)
    document = json.loads(result.stdout)
    validate(document, json.loads((ROOT / "docs/schemas/find.schema.json").read_text()))
    assert (result.returncode, document["run"] and len(document["run"]["steps"])) == (status, length)
    assert document["is_shortest"] is (status == 0)
    assert {search["bounds"] for search in document["searches"]} == {"height <= 3"}


@pytest.mark.parametrize(
    "arguments", [[""], ["low"], ["hight > 1"], ["height"], ["high", "--sample"], ["high", "-p", "low"]]
)
def test_bad_goal_is_bad_input(check, arguments):
    assert check("--find", *arguments).returncode == 2


@pytest.mark.parametrize(
    ("text", "arguments"),
    [
        (SPEC, ["--find", "height == 3"]),
        (SPEC, ["--find", "high"]),
        (SPEC.replace("assert h != 1", "pass"), ["-p", "high"]),
        (WAIT, ["--find", "elapsed(nap) > 5"]),
    ],
    ids=["expression", "name", "property", "long wait"],
)
def test_saved_run_replays_in_the_unedited_spec(check, tmp_path, text, arguments):
    assert check(*arguments, "--trace", "run.json", text=text).returncode == 0
    assert json.loads((tmp_path / "run.json").read_text())["spec"]["sha256"] == api.parse(text).source.sha256
    assert run_cli("replay", "my.elect", "run.json", "-v", cwd=tmp_path).returncode == 0
    assert run_cli("replay", "my.elect", "run.json", "--events", cwd=tmp_path).returncode == (0 if text == WAIT else 1)


def test_api_finds_the_shortest_run():
    result = api.find(api.parse(SPEC), "high")
    assert result and len(result.run) == 1 and result.to_json()["is_shortest"]
    with pytest.raises(api.InputError):
        api.find(api.parse(SPEC), "low")


def test_wording(check):
    requests = (["height == 2", "-v"], ["height == 4"], ["height == 3", "--depth", "1"])
    assert_golden(
        ROOT / "tests/cli/golden/check_find.txt", "\n".join(check("--find", *words).stdout for words in requests)
    )
