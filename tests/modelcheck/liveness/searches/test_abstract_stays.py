"""The over-approximation of `stays ... with a quorum` says "holds" or leaves the property to the exact search."""

import json
from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.compilation_check import requests
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs import compilation
from oneleader.modelcheck.liveness.graphs.stays_graphs import StaysGraphs
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches.stays import check_stays
from oneleader.modelcheck.source_check.result import SourceMismatchError
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.modelcheck.liveness.searches.stays_support import approximate, list_cases
from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

FIRST = """protocol first
process node:
    durable role: idle | following | leading | retired = idle
    durable is_angry: bool = false
    timer patience: 20 ms .. 30 ms
message claim()
message back(is_hostile: bool)
faults: restart
on start:
    if role == idle: reset patience
    else: broadcast back(is_angry)
on timeout patience if role == idle:
    role := leading
    broadcast claim()
on claim() from peer if role == idle: role := following
on back(is_hostile) from peer if role == leading: role := if is_hostile then retired else leading
stays keeps with a quorum within 10 ms: role == leading
check quick: 3 nodes
"""
"""The first node to time out leads, until an angry one restarts."""
ANGER = "input annoy() if role == {}: is_angry := true\n"
FOUR = FIRST.replace("3 nodes", "4 nodes")

EDITS = {
    "not_sticky": (" and not content and role != leader:", " and role != leader:"),
    "leader_grants": ("not content and role != leader:", "(not content or role == leader):"),
    "slow_heartbeat": ("heartbeat: 60 ms", "heartbeat: 280 ms"),
    "needs_every_ack": ("role == leader and quorum(backers):", "role == leader and backers == node:"),
    "restart_raises_term": ("on start:\n", "on start:\n    if term == 1:\n        term := 2\n"),
    "follower_yields": (
        "on yes(t) from",
        "on ask(t) from peer if role == follower and term == 1:\n    become_follower(t)\n\non yes(t) from",
    ),
    "barely_in_time": ("heartbeat: 60 ms", "heartbeat: 240 ms"),
}


@pytest.mark.exhaustive_cases("leader_grants", "needs_every_ack", "follower_yields")
@pytest.mark.parametrize("name", EDITS)
def test_abstraction_accepts_only_correct_edit_of_production(name):
    text = api.load("production").source.text
    assert text.count(EDITS[name][0]) == 1
    case = next(case for case in list_cases(text.replace(*EDITS[name])) if case[0].sizes == (3,))
    assert bool(approximate(*case)) == (name == "barely_in_time")


def test_abstraction_accepts_harmless_input():
    (case,) = list_cases(FIRST + ANGER.format("leading"))
    for result in (check_stays(*case, Limits()), approximate(*case)):
        assert (result.reason, result.omits_input_states) == (Reason.STAYS_TRUE, False)


@pytest.mark.parametrize(("hostile", "holds"), [("heavy", True), ("not heavy", False)])
def test_quorums_follow_renamed_constants(hostile, holds):
    text = FIRST.replace("process node:", "process node:\n    given heavy: bool").replace("(is_angry)", f"({hostile})")
    text += "define quorum(s: set of node): size(s) >= 2 and exists n in s: n.heavy\n"
    (case,) = list_cases(text + "assume one_is_heavy: size({n in node if n.heavy}) == 1\n")
    assert bool(approximate(*case)) == holds


@pytest.mark.parametrize(("guard", "holds"), [("term >= 2", True), ("term == 2 and false", False)])
def test_abstraction_accepts_endless_elections_if_an_action_can_end_them(guard, holds):
    text = (ROOT / "tests/modelcheck/shortcuts/specs/stays/settles_by_choice.elect").read_text(encoding="utf-8")
    (case,) = list_cases(text.replace("if term > 1:", "if term > 9:").replace("term >= 2", guard))
    assert bool(approximate(*case)) == bool(check_stays(*case, Limits()).holds) == holds


def test_result_names_assumption_beyond_input_budget():
    assert approximate(*list_cases(FIRST + ANGER.format("leading"))[0], input_budget=1).omits_input_states


def test_abstraction_gives_up_beyond_budget(monkeypatch):
    monkeypatch.setattr(budgets, "ABSTRACT_STAYS_STATES", 10)
    assert approximate(*list_cases(FIRST)[0], input_budget=0) is None


def test_cancelled_abstraction_does_not_fall_back(monkeypatch):
    expand = StaysGraphs.expand_settling

    def cancel_and_expand(graphs, graph):
        graphs.compiled.core.graph_cancel(graph.handle)
        return expand(graphs, graph)

    monkeypatch.setattr(StaysGraphs, "expand_settling", cancel_and_expand)
    result = check_stays(*list_cases(FOUR)[0], Limits(), may_abstract=True)
    assert (result.holds, result.stopped) == (None, Status.CANCELLED)


def test_small_search_stays_exact():
    (case,) = list_cases(FOUR)
    assert approximate(*case).holds
    first, second = (replace(check_stays(*case, Limits(), may_abstract=flag), seconds=0) for flag in (True, False))
    assert first == second


@pytest.mark.parametrize("field", ["phase", "subject", "is_timed", "is_incoming", "sent_mask"])
def test_compilation_check_detects_wrong_projection(monkeypatch, field):
    build = StaysGraphs._build_projection

    def build_wrongly(graphs, start, *arguments):
        projection = build(graphs, start, *arguments)
        if field in ("is_incoming", "sent_mask"):
            for index in range(len(start) if field == "sent_mask" else 9):
                getattr(projection, field)[index] = 0
        else:
            setattr(projection, field, {"phase": Phase.CALM, "subject": -1, "is_timed": True}[field])
        return projection

    monkeypatch.setattr(requests, "BUDGET_STEPS", requests.DEFAULT_BUDGET_STEPS)
    assert approximate(*list_cases(FIRST)[0]).holds
    monkeypatch.setattr(StaysGraphs, "_build_projection", build_wrongly)
    with pytest.raises(SourceMismatchError):
        approximate(*list_cases(f"{FIRST}# A check of another text is not cached: {field}\n")[0])


def test_verdict_names_method_unless_disabled(monkeypatch, tmp_path):
    monkeypatch.setattr(budgets, "SMALL_ABSTRACT_STAYS_STATES", 0)
    (tmp_path / "first.elect").write_text(FOUR)

    def check(*options):
        return run_cli("check", "first.elect", "--jobs", "1", *options, cwd=tmp_path).stdout

    for options, method in (((), "clock abstraction"), (("--without", "flooding"), None)):
        (result,) = json.loads(check("--json", *options))["explorations"][0]["future"]
        assert (result["holds"], result.get("method")) == (True, method)
    assert_golden(ROOT / "tests/cli/golden/check_abstract_stays.txt", check())
    assert "`stays` by clock abstraction for 4 nodes" in check("--verbose")


def test_small_abstract_graph_does_not_wait_for_an_optimized_build(monkeypatch):
    expected = []
    load_tiered = compilation.load_tiered

    def load(program, run, *, expect_long_search):
        expected.append(expect_long_search)
        return load_tiered(program, run)

    monkeypatch.setattr(compilation, "load_tiered", load)
    (case,) = list_cases(FOUR)
    assert check_stays(*case, Limits(), may_abstract=True).holds
    assert expected and not any(expected)
