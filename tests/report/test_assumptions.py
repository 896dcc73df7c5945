"""A report names every kind of property that depends on an assumption."""

import re

import pytest

from oneleader.report.assumptions import list_assumptions
from oneleader.report.earlier.format_4 import _convert_disks
from oneleader.report.earlier.wordings import load_wording_for, restrict_to_wording
from oneleader.report.wording import load_brief_wording, load_wording
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load


@pytest.mark.parametrize(("name", "affects_deadlines"), [("raft", False), ("hosted_lock", True)])
def test_fairness_of_timed_actions_is_disclosed_for_deadlines(name, affects_deadlines):
    protocol, _ = load(list_builtin_specs()[name])
    (fairness,) = (fact for fact in list_assumptions(protocol) if fact.about.kind == "topic.fairness")
    assert (fairness.text.kind == "assumption.timed_fairness") is affects_deadlines


@pytest.mark.parametrize("wording", [load_wording, load_brief_wording])
def test_no_phrase_has_an_indefinite_article_before_the_name_of_a_process_type(wording):
    assert [phrase for phrase in wording().phrases.values() if re.search(r"\b[Aa]n? \{kind\}", phrase)] == []


FREE = """protocol free_timer
process node:
    done: bool = false
    timer retry: 3 s
on start:
    reset retry
on timeout retry:
    done := true
network: loss
timed: tick 1 s, free retry
"""


def test_duration_of_a_free_timer_is_disclosed_for_stays_with_a_quorum():
    without, with_stays = (
        list_assumptions(check(Source("p.elect", FREE + claim))[0])
        for claim in ("", "stays kept with a quorum within 1 s: done\n")
    )
    added = [load_wording().format(fact.text) for fact in with_stays if fact.about.kind == "topic.time"][-1]
    assert added == "For `kept`, each `free` timer (`retry`) follows its declared duration instead."
    # A report of an earlier release has no such statement, and must still verify.
    earlier = [fact for fact in restrict_to_wording(with_stays, load_wording_for(2)) if fact.about.kind == "topic.time"]
    assert earlier == [fact for fact in without if fact.about.kind == "topic.time"]


def test_constant_is_said_to_be_written_to_disk_only_in_format_4():
    protocol = check(Source("p.elect", FREE.replace("done: bool", "given heavy: bool\n    durable done: bool")))[0]
    facts = list_assumptions(protocol)
    for assumptions, names in ((facts, ("`done`",)), (_convert_disks(facts, protocol), ("`heavy`", "`done`"))):
        (disks,) = (fact for fact in assumptions if fact.about.kind == "topic.disks")
        assert tuple(map(load_wording().format, disks.text.values["variables"])) == names
