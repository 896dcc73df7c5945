"""A proof for some sizes or properties is reported even if others fail."""

from dataclasses import replace
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide import explanations
from oneleader.modelcheck.decide.proof_plan import open_proof, prove_or_refute
from oneleader.modelcheck.proof import induction
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search.searches import plan_searches
from oneleader.modelcheck.proof.task import ProofTask
from oneleader.modelcheck.proof.trusted.clauses import omit_properties
from oneleader.modelcheck.render.proof.as_text import describe_proof
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import prove_as_written
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC

pytestmark = pytest.mark.slow

ONE_VOTE = """
protocol counted

process node:
    voted: bool = false
    votes: set of node = {}
    leads: bool = false

message vote()

network: reordering

input vote_for(n: node) if not voted:
    voted := true
    send vote() to n

on vote() from who:
    votes := votes + {who}
    if 3 * size(votes) > 2 * size(node):
        leads := true

safety one_leads: forall a, b in node: a.leads and b.leads implies a == b

check small: 2 nodes, channel <= 1
"""


TWO_THIRDS = """protocol two_thirds
process node:
    votes: set of node = {}
    is_ready: bool = false
    has_won: bool = false
    leads: bool = false
input count(n: node): votes := votes + {n}
action prepare: is_ready := true
action win if is_ready and 3 * size(votes) > 2 * size(node): has_won := true
action lead if has_won: leads := true
safety prepared: leads implies is_ready
"""


def test_search_stops_when_remaining_sizes_are_unsupported() -> None:
    told: list[str] = []
    proof = prove(api.parse(TWO_THIRDS), ProofOptions((3, None)), RunContext(report=told.append))
    three, any_number = proof.sizes
    assert three.proved
    assert any_number.refused
    assert len([line for line in told if "not covered" in line]) == 1


LATE_BUG = """
safety few_terms "false, but only beyond every search for a counterexample":
    term != 40
"""


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_unprovable_property_does_not_withhold_the_others(monkeypatch) -> None:
    monkeypatch.setattr(induction, "plan_searches", lambda *given: plan_searches(*given)[:1])
    monkeypatch.setattr(explanations, "EXPLANATIONS", explanations.EXPLANATIONS[-1:])
    monkeypatch.setattr("oneleader.modelcheck.base.budgets.EXPLANATION_SECONDS", 3600.0)
    text = Path(__file__).with_name("idioms").joinpath("rounds/vote_terms.elect").read_text(encoding="utf-8")
    protocol = check(Source("late_bug", text.replace("\nleader if", f"{LATE_BUG}\nleader if")))[0]
    task = ProofTask(protocol, protocol, ProofOptions((3,), search_seconds=3600.0), use_stored=False)
    proof, failure = prove_or_refute(open_proof(task, RunContext()), RunContext())
    assert not proof.proved
    assert proof.not_decided == ["few_terms"]
    assert not proof.is_certifiable
    assert any(line.lstrip().startswith("Proved") for line in describe_proof(proof, failure, 0.0, ()))


def test_property_that_is_proved_separately_is_not_listed_as_a_problem() -> None:
    proved, failed = (prove_as_written(api.parse(text), 3) for text in (SPEC, SPEC.partition("invariant ")[0]))

    def count_mentions(proof):
        problems = " ".join(describe_proof(proof, None, 0.0, ())).partition("Problem:")[2]
        return problems.count("one_leader_per_token")

    assert count_mentions(failed) > 0
    assert count_mentions(replace(failed, reduced=proved)) == 0


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_omitted_property_leaves_none_of_its_lines_to_the_one_before(newline) -> None:
    longer = ONE_VOTE.replace("check small", "safety open: false\n\n    or true\ncheck small")
    protocol, expected = (check(Source("counted", text.replace("\n", newline)))[0] for text in (longer, ONE_VOTE))
    assert omit_properties(protocol, ["open"]).properties == expected.properties
