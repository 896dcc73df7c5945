"""Tests of random states agree with the search of all states, and `compare` never presents them as more than tests."""

import csv

import pytest
from jsonschema import Draft202012Validator

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.fault_tolerance import engines
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.reference import ReferenceEngine
from oneleader.modelcheck.fault_tolerance.sampled import SampledTolerance
from oneleader.modelcheck.fault_tolerance.scenarios import SURVIVED, Answer, ScenarioResult
from oneleader.modelcheck.liveness.graphs import samples
from oneleader.modelcheck.native.generation import checks
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.sizing.compare import safety
from oneleader.sizing.compare.as_csv import comparison_to_csv
from oneleader.sizing.compare.tolerance import Tolerance, evaluate_tolerance
from oneleader.spec.protocol import Protocol, Row
from tests.compiler import needs_compiler
from tests.docs.schemas import build_exact_schema
from tests.golden import assert_golden
from tests.modelcheck.fault_tolerance.reference_support import spec
from tests.paths import ROOT

pytestmark = [pytest.mark.slow, needs_compiler]
SCHEMA = Draft202012Validator(build_exact_schema("compare"))
QUICK = {"trials": 5, "samples": 50, "jobs": 1, "prove": False}
VOTING = """protocol voting
process node:
    durable term: nat = 0
    role: follower | candidate | leader = follower
    backers: set of node = {{}}
    {variable}
    timer election: 1 s .. 2 s
message request(term: nat)
message vote(term: nat)
{items}
on start: reset election
on timeout election if {guard}:
    term := term + 1
    role := candidate
    backers := {{self}}
    broadcast request(term)
    reset election
on request(t) from other if t > term:
    term := t
    role := follower
    send vote(t) to other
on vote(t) from other if role == candidate and t == term:
    backers := backers + {{other}}
    if quorum(backers):
        role := leader
leader if role == leader with token term
check small: {size} nodes, term <= 1{row}
"""


def build_voting(variable: str = "", items: str = "", guard: str = "true", row: str = "", size: int = 3) -> Protocol:
    return api.parse(VOTING.format(variable=variable, items=items, guard=guard, row=row, size=size))


@pytest.fixture(autouse=True)
def _few_samples(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(budgets, "SAMPLE_COUNT", 300)


def sample(protocol: Protocol, row: Row, given=()) -> Tolerance:
    def give_up(_protocol, _sizes, scenario):
        return ScenarioResult(scenario, Answer.UNKNOWN, (), 0, 0.0, "")

    with SampledTolerance(ReferenceEngine(protocol, row, given=given), give_up, DEFAULT_RUN) as engine:
        return evaluate_tolerance(protocol, row.sizes[0], engine)


def assert_agreement(protocol: Protocol, row: Row, given=()) -> Tolerance:
    def summarize(result: ScenarioResult) -> object:
        return result.answer, result.winners, [need.aids for need in result.needs]

    tested = sample(protocol, row, given)
    assert not tested.unknown
    with NativeEngine(protocol, row, given=given) as search:
        for result in (*tested.crashes, *tested.partitions):
            searched = search(protocol, row.sizes[0], result.scenario)
            assert searched.answer is Answer.UNKNOWN or summarize(result) == summarize(searched)
    assert all(result.is_tested == (result.answer in SURVIVED) for result in tested.crashes)
    return tested


@pytest.mark.parametrize(
    ("name", "row"),
    [
        ("protocols/raft", "4 nodes, term <= 1"),
        ("protocols/ring", "3 nodes, channel <= 1"),
        ("broken/half_is_enough", "2 nodes, term <= 1"),
        ("protocols/lock_service", "2 clients, 1 lock_service, 1 storage, last_token <= 2, channel <= 1"),
    ],
)
def test_samples_agree_with_search(name: str, row: str) -> None:
    assert_agreement(*spec(name, row))


PAUSING = {"variable": "resting: bool = false", "guard": "not resting"}
MEMBERS = {
    "variable": "durable members: set of node = founders",
    "items": "define quorum(s: set of node): 2 * size(s & members) > size(members)",
}
PARTS = {
    "input": ({**PAUSING, "items": "input rest(on_: bool):\n    resting := on_\n    reset election"}, 1),
    "dead end": ({**PAUSING, "items": "input rest(): resting := true"}, None),
    "crashes": ({"items": "faults: crash", "size": 2}, 0),
    "queues": ({"items": "network: loss", "row": ", channel <= 1"}, 1),
    "time": ({"items": "network: loss\ntimed: tick 1 s, delay 1 s", "row": ", channel <= 1"}, 1),
    "founders": ({**MEMBERS, "row": ", 2 founders"}, 0),
}


@pytest.mark.parametrize("part", PARTS)
def test_samples_use_each_part_of_the_check(part: str) -> None:
    edits, largest = PARTS[part]
    protocol = build_voting(**edits)
    assert assert_agreement(protocol, protocol.checks[0].rows[0]).largest == largest


@pytest.mark.parametrize("part", ["input", "crashes", "queues", "time"])
def test_drafted_steps_give_the_same_samples(part: str, monkeypatch: pytest.MonkeyPatch) -> None:
    protocol = build_voting(**PARTS[part][0])
    row = protocol.checks[0].rows[0]

    def draw(words: int) -> object:
        monkeypatch.setattr(samples, "DRAFT_WORDS", words)
        reference = ReferenceEngine(protocol, row)
        with SampledTolerance(reference, reference, DEFAULT_RUN) as engine:
            drawn = engine._prepare_test(row.sizes[0])._samples
            assert bool(drawn._sampler.completed) == bool(words)
            withheld = frozenset({"rest"})
            return [(drawn.walks.words(number), drawn.try_runs(number, (), withheld, 1)) for number in drawn.numbers]

    assert draw(samples.DRAFT_WORDS) == draw(100) == draw(0)


def test_wrong_draft_gives_no_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    emit = checks._emit_draft
    monkeypatch.setattr(checks, "_emit_draft", lambda when, arguments: emit(when, arguments.replace(" me,", " 0,")))
    protocol = build_voting(variable="is_unused: bool = false")
    with pytest.raises(SourceMismatchError):
        sample(protocol, protocol.checks[0].rows[0])


@pytest.mark.parametrize(("values", "largest"), [((True, False, False), 0), ((True, False, True), 1)])
def test_samples_use_the_constants(values: tuple[bool, ...], largest: int) -> None:
    protocol = build_voting("given eager: bool", guard="eager")
    assert assert_agreement(protocol, protocol.checks[0].rows[0], ((("node", "eager"), values),)).largest == largest


def test_dead_end_beyond_the_bounds_has_a_run() -> None:
    protocol = build_voting(guard="term < 5")
    result = sample(protocol, protocol.checks[0].rows[0]).crashes[1]
    assert (result.answer, result.is_tested) == (Answer.DOES_NOT, False)
    assert len(result.run) > 5


def test_unfinished_search_is_no_dead_end() -> None:
    protocol = build_voting(items="on vote(t) from other if t < 40: pass", size=2)
    assert sample(protocol, protocol.checks[0].rows[0]).crashes[0].answer is Answer.UNKNOWN


def test_states_that_a_search_left_open_are_tested_too(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(budgets, "SAMPLE_COUNT", 1)
    items = "action jam: jammed := true\non vote(t) from other if jammed: pass"
    protocol = build_voting("jammed: bool = false", items, size=2)
    row = protocol.checks[0].rows[0]
    assert sample(protocol, row).crashes[0].is_tested
    with NativeEngine(protocol, row) as search, SampledTolerance(search.plain, search, DEFAULT_RUN) as engine:
        assert evaluate_tolerance(protocol, (2,), search).crashes[0].answer is Answer.UNKNOWN
        assert evaluate_tolerance(protocol, (2,), engine).crashes[0].answer is Answer.DOES_NOT


def test_compare_keeps_tests_apart_from_its_other_results(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engines, "DEFAULT_STATES", 100)
    monkeypatch.setattr(budgets, "COMPARISON_STATES", 1)
    monkeypatch.setattr(budgets, "MIN_COMPARISON_STATES", 200)
    monkeypatch.setattr(safety, "CHECK_THRESHOLD_STATES", None)
    result = api.compare(api.load("raft"), zones=[(1, 1, 1)], bounds="term <= 3", **QUICK)
    document = result.to_json()
    SCHEMA.validate(document)
    (size,), (placement,) = document["sizes"], document["placements"]
    assert (result.exit_status, size["evidence"], size["tested"]["crashes"]["survived"]) == (0, "tested", 1)
    assert (size["crashes"]["survived"], size["partitions"]["survived"], size["availability"]["least"]) == (None, 0, 0)
    assert (placement["tolerates_any_zone"], placement["tested"]["tolerates_any_zone"]) == (False, True)
    assert (size["check"]["answer"], size["check"]["safety"]["lower_bounds"]) == ("unknown", "term <= 1")
    (row,) = csv.DictReader(comparison_to_csv(result.comparison).splitlines())
    assert (row["crashes_survived"], row["crashes_survived_tested"], row["tolerance_evidence"]) == ("", "1", "tested")
    assert_golden(ROOT / "tests" / "cli" / "golden" / "compare_tested.txt", result.to_text())


@pytest.mark.parametrize(
    ("states", "bounds"),
    [(200, "term <= 1, without restart"), (5, "term <= 3, without restart")],
    ids=["lower bounds", "few steps"],
)
def test_partial_safety_check_names_all_its_restrictions(states, bounds, monkeypatch):
    monkeypatch.setattr(engines, "DEFAULT_STATES", 5)
    monkeypatch.setattr(budgets, "COMPARISON_STATES", 1)
    monkeypatch.setattr(budgets, "MIN_COMPARISON_STATES", states)
    monkeypatch.setattr(safety, "CHECK_THRESHOLD_STATES", None)
    lines = {}
    result = api.compare(
        api.load("raft"), nodes=[3], bounds="term <= 3, without restart", on_size=lines.__setitem__, **QUICK
    )
    scope = result.to_json()["sizes"][0]["check"]["safety"]
    assert scope["lower_bounds"] == (None if scope["steps"] else bounds)
    assert bounds in lines[3]
    assert bounds in result.to_text()


def test_compare_is_unknown_if_safety_is_checked_only_for_some_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engines, "DEFAULT_STATES", 5)
    monkeypatch.setattr(budgets, "COMPARISON_STATES", 1)
    monkeypatch.setattr(budgets, "MIN_COMPARISON_STATES", 5)
    monkeypatch.setattr(safety, "CHECK_THRESHOLD_STATES", None)
    monkeypatch.setattr(safety, "refute", lambda *_: (None, False))  # It would find the violation.
    result = api.compare(build_voting(items="safety no_leader: role != leader"), nodes=[5], **QUICK)
    assert result.exit_status == 3
    assert 0 < result.to_json()["sizes"][0]["check"]["safety"]["steps"] < 5


def test_compare_finds_violation_beyond_its_first_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engines, "DEFAULT_STATES", 5)
    protocol = build_voting(items="safety nobody_leads: role != leader")
    assert api.compare(protocol, nodes=[3], **QUICK).answer == "violated"


def test_compare_answers_for_a_timed_spec() -> None:
    (size,) = api.compare(build_voting(**PARTS["time"][0]), nodes=[3], **QUICK).to_json()["sizes"]
    assert (size["evidence"], size["crashes"]["survived"]) == ("checked", 1)
