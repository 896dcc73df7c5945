"""The explorer's verdict is that of plain `check`."""

import msgspec
import pytest
from msgspec.structs import replace

from oneleader import api
from oneleader.modelcheck.render.table_json import convert_table
from oneleader.tools.explorer.server import RunRequest, analyze_spec, run_of
from oneleader.tools.explorer.settings import Settings
from oneleader.tools.explorer.trace_files import load_trace_files
from oneleader.tools.explorer.verdict import check_spec
from tests.tools.explorer.specs import CANDIDATES, FAILING, SOUND, settings

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("default_walks")]


def check(text: str, **overrides: str):
    return check_spec(Settings(name="my.elect", text=text, **overrides), lambda _: None)


@pytest.mark.parametrize("name", FAILING)
def test_spec_that_check_rejects_is_violated(name):
    found, expected = check(FAILING[name]), api.check(api.parse(FAILING[name], "my.elect"))
    assert (found.answer, expected.answer, found.narrowed) == ("violated", "violated", "")
    assert msgspec.to_builtins(list(found.table)) == msgspec.to_builtins(convert_table(expected.table))
    assert found.run is not None or found.details


def test_each_size_is_reported_before_the_result():
    reports = []
    found = check_spec(Settings(name="my.elect", text=SOUND), reports.append)
    assert {report.passed.size for report in reports if report.passed} == {"1 node", "2 nodes"}
    assert [(size.size, size.mark) for size in found.sizes] == [("1 node", "checked"), ("2 nodes", "checked")]


def test_only_the_users_sizes_narrow_the_check():
    text = FAILING["second check"]
    assert check(text, run_within="1 node, count <= 2").answer == "violated"
    narrowed = check(text, within="1 node")
    assert (narrowed.answer, narrowed.narrowed) == ("holds within bounds", "1 node, count <= 2")


@pytest.mark.parametrize("name", ["second check", "beyond the bounds"])
def test_keys_of_a_counterexample_give_its_conclusion_again(name):
    found = check(FAILING[name])
    shown = replace(Settings(name="my.elect", text=FAILING[name]), run_within=found.within)
    assert run_of(RunRequest(settings=shown, keys=found.keys)).run.ending == found.run.ending


@pytest.mark.parametrize(
    ("text", "shown", "then"),
    [
        (CANDIDATES, "2 nodes", ""),
        (SOUND, "1 node, count <= 9", ""),
        (SOUND, "2 nodes, count <= 9", "2 nodes, count <= 2"),
        (SOUND, "4 nodes, count <= 2", ""),
    ],
    ids=["smaller", "other bounds", "larger", "not checked"],
)
def test_cluster_of_a_fixed_counterexample_gives_way_to_one_of_the_checks(text, shown, then):
    assert check(text, run_within=shown).within == then
    spec = analyze_spec(Settings(name="my.elect", text=text, run_within=shown))
    assert spec.within == spec.rows[0]


def test_livelock_ends_with_its_lasting_fault_and_can_be_opened_again():
    spec = settings("prevote_always_refused")
    found = check_spec(spec, lambda _: None)
    again = load_trace_files(api.parse(spec.text), [("link", found.trace.encode())])
    for run in (found.run, again.run):
        assert [process.token for process in run.frames[-1].processes.values() if not process.up] == [None]
        assert run.frames[-1].notes and any(frame.is_key is True for frame in run.frames)
