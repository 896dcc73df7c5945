"""The process types that declarations leave out are inferred from the variables that they use."""

import re

import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.analysis.identity import identity
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check
from oneleader.tools.lsp.rename import plan_rename, replace_spans
from tests.paths import ROOT
from tests.tools.lsp.texts import CURSOR, locate_in_text

pytestmark = pytest.mark.slow

PRODUCTION = list_builtin_specs()["production"].read_text(encoding="utf-8")
LEARNER = """
process learner:
    known_term: nat = 0

message announce(term: nat) from node to learner

on announce(t) from sender if t >= known_term:
    known_term := t
"""
HEAD = """protocol p
process node:
    term: int 0..2 = 0
    leads: bool = false
process client:
    term: int 0..2 = 0
    asked: bool = false
"""


def load(text):
    return check(Source("p.elect", text))[0]


def list_errors(text):
    with pytest.raises(SpecError) as raised:
        load(text)
    return raised.value.diagnostics


def test_learner_in_production_lacks_only_its_count():
    (error,) = list_errors(PRODUCTION + LEARNER)
    assert error.code == "E0502"


def test_learner_leaves_the_other_declarations_with_the_node():
    protocol = load((PRODUCTION + LEARNER).replace("nodes, term", "nodes, 1 learner, term"))
    assert protocol.leader.kind == "node"
    assert [handler.kind for handler in protocol.handlers].count("learner") == 1
    assert {message.name for message in protocol.messages if message.receiver != "node"} == {"announce"}
    assert [claim.about for claim in protocol.properties] == [claim.about for claim in load(PRODUCTION).properties]


def test_learner_from_the_manual_holds():
    manual = (ROOT / "docs/reference/language.md").read_text(encoding="utf-8")
    declarations = re.search(r"(?s)```text\n(process learner:.*?)```", manual)[1]
    head = "on timeout heartbeat if role == leader:\n"
    protocol = load(
        PRODUCTION.replace(head, f"{head}    broadcast announce(term)\n").partition("check quick")[0] + declarations
    )
    row = check_from("2 nodes, 1 learner, term <= 2, known_term <= 2", protocol, "test")
    (exploration,) = run_check(protocol, row, Options()).explorations
    assert exploration.answer is Answer.HOLDS


def test_inferred_spec_equals_the_explicit_one():
    text = """
message hello(){route}
define is_new(){client}: term == 0
procedure greet(){client}: broadcast hello()
procedure advance(){node}: term := 1
action ask{client} if is_new():
    asked := true
    greet()
on hello() from sender:
    leads := true
    advance()
leader{node} if leads with token 1
"""
    explicit = text.format(route=" from client to node", client=" at client", node=" at node")
    assert identity(load(HEAD + text.format(route="", client="", node=""))) == identity(load(HEAD + explicit))


@pytest.mark.parametrize("formula", ["forall asked in node: asked.term < 2", "forall n in node: not n.leads"])
def test_property_about_the_cluster_gets_no_process_type(formula):
    assert load(f"{HEAD}safety s: {formula}\n").properties[0].about is None


def test_ambiguous_declarations_are_reported_once():
    text = """action up_one: term := 1
action up_two: term := 2
leader if term == 2 with token 1
safety small: term < 2
safety few: forall n led with t: t < 2
recovers led with a quorum: true
"""
    (error,) = list_errors(HEAD + text)
    assert (error.code, error.span.line) == ("E0203", 8)
    assert error.help.endswith("9, 10, 11, 13")


def test_variables_of_two_process_types_select_neither():
    (error,) = list_errors(f"{HEAD}action mix: leads := asked\n")
    assert error.code == "E0203"


def test_rename_reaches_a_declaration_with_an_inferred_type():
    text = f"{HEAD}action ask: asked := true\n"
    for old, new in (("asked", "sent"), ("client", "user")):
        reading, place = locate_in_text(text, f"{CURSOR}{old}:")
        assert replace_spans(text, plan_rename(reading, place, new), new) == text.replace(old, new)
