"""`latest(t)` says that no process has a higher term, and reserves no name."""

import pytest

from oneleader import api
from oneleader.modelcheck.source_check.compare import compare_with_text
from oneleader.spec.analysis.latest import calls_latest
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show

pytestmark = pytest.mark.slow

SPEC = """protocol terms
process node:
    term: nat = 0
action advance: term := term + 1
leader if false with token term
check small: 2 nodes, term <= 2
"""


@pytest.mark.parametrize(
    ("condition", "status"), [("exists n in node: latest(n.term)", 0), ("latest(term)", 1), ("latest(2)", 0)]
)
def test_latest_compares_a_number_with_every_term(condition, status):
    protocol = api.parse(f"{SPEC.replace('advance:', 'advance if term < 2:')}safety claim: {condition}\n")
    assert calls_latest(protocol, protocol.properties)
    compare_with_text(protocol)
    assert api.check(protocol).exit_status == status


def test_printed_formula_captures_no_variable():
    (claim,) = api.parse(f"{SPEC}safety claim: forall any_node in node: latest(any_node.term)\n").properties
    assert show(claim.expression).count("forall any_node") == 1


def test_definition_of_the_spec_takes_precedence():
    protocol = api.parse(f"{SPEC}define latest(t: nat): t == 7\nsafety claim: not latest(term)\n")
    assert not calls_latest(protocol, protocol.properties)


@pytest.mark.parametrize(
    "text",
    [
        f"{SPEC}action other if latest(term): pass\n",
        f"{SPEC}safety claim: latest(true)\n",
        f"{SPEC}safety claim: latest(1, 2)\n",
        f"{SPEC.replace('token term', 'token 1')}safety claim: latest(term)\n",
    ],
    ids=["handler", "type", "count", "no term"],
)
def test_misuse_is_an_error(text):
    with pytest.raises(SpecError):
        api.parse(text)
