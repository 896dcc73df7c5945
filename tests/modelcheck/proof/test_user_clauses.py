"""Users can write definitions and pair tokens in their clauses."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.search.schedule.checks import run_check
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

SPEC = """protocol ballots
process node ordered:
    durable round: nat = 0
    leads: bool = false
action stand:
    round := round + 1
    leads := true
leader if leads with token (round, self)
check small: 2 nodes, round <= 3
"""
ENCODED = "n.round * size(node) + size({some_node in node if some_node < n})"


def parse_clause(body, spec=SPEC):
    return check(Source("spec", f"{spec}invariant clause: {body}\n"))[0].properties[-1].expression


@pytest.mark.parametrize(("written", "meant"), [("t <= (n.round, n)", "t <= {}"), ("(n.round, n) > t", "{} > t")])
def test_past_token_is_compared_with_an_encoded_pair(written, meant):
    assert show(parse_clause(f"forall n led with t: {written}")) == f"forall n led with t: {meant.format(ENCODED)}"


@pytest.mark.parametrize(
    ("body", "token"),
    [
        ("forall n led with t: t <= (n, n.round)", "(round, self)"),
        ("forall n in node: n.round <= (n.round, n)", "(round, self)"),
        ("forall n led with t: t <= (n.round, n)", "round"),
    ],
    ids=["wrong parts", "not a token", "the token is a number"],
)
def test_other_comparisons_of_a_number_with_a_pair_are_rejected(body, token):
    with pytest.raises(SpecError):
        parse_clause(body, SPEC.replace("(round, self)", token))


def test_clauses_file_may_start_with_a_definition(tmp_path):
    clauses = tmp_path / "my.invariant"
    clauses.write_text("define own(): (round, self)\ninvariant bounded: forall n led with t: t <= n.own()\n")
    assert api.prove(api.parse(SPEC), sizes=["any"], clauses=clauses, search=False).answer == "proved"


def test_definition_with_parameters_leaves_the_locals_of_the_spec_unchanged(tmp_path):
    clauses = tmp_path / "my.invariant"
    clauses.write_text("define of(m: node): (m.round, m)\ninvariant bounded: forall n led with t: t <= of(n)\n")
    spec = SPEC + "input rest(flag: bool):\n    leads := leads and flag\n"
    assert api.prove(api.parse(spec), sizes=["any"], clauses=clauses, search=False).answer == "proved"


@pytest.mark.parametrize(
    "text", ["define last(l: list 0..1 of nat): 0", "define yes(): true\nrefines raft"], ids=["last", "refines"]
)
def test_clauses_file_cannot_change_the_spec(tmp_path, text):
    clauses = tmp_path / "my.invariant"
    clauses.write_text(f"{text}\n")
    spec = SPEC.replace("    leads: bool", "    log: list 0..1 of nat = {}\n    leads: bool")
    with pytest.raises(api.InputError):
        api.prove(api.parse(spec + "safety empty: last(log) == 0\n"), clauses=clauses)


def test_clauses_file_cannot_redefine_the_quorum(tmp_path):
    clauses = tmp_path / "my.invariant"
    clauses.write_text("define quorum(s: set of node): true\ninvariant any_set: quorum({})\n")
    with pytest.raises(api.InputError):
        api.prove(api.parse(SPEC), clauses=clauses)


def test_false_clause_without_a_trace_is_not_a_violation_of_the_spec(tmp_path, monkeypatch):
    def check_without_traces(*arguments, **options):
        verdict = run_check(*arguments, **options)
        return replace(verdict, explorations=tuple(replace(item, trace=None) for item in verdict.explorations))

    monkeypatch.setattr("oneleader.modelcheck.search.schedule.checks.run_check", check_without_traces)
    clauses = tmp_path / "my.invariant"
    clauses.write_text("invariant small_rounds: forall n in node: n.round < 2\n")
    with pytest.raises(api.InputError, match="small_rounds"):
        api.prove(api.parse(SPEC), clauses=clauses)


def test_clause_that_is_false_only_in_a_later_check_is_rejected(tmp_path):
    clauses = tmp_path / "my.invariant"
    clauses.write_text("invariant small_rounds: forall n in node: n.round < 5\n")
    with pytest.raises(api.InputError, match="small_rounds") as raised:
        api.prove(api.parse(SPEC + "check large: 2 nodes, round <= 6\n"), sizes=[3], clauses=clauses)
    assert len(raised.value.counterexample) == 5


OPTIONAL_OWNER = (
    SPEC.replace("    leads: bool", "    owner: node? = none\n    leads: bool")
    + """
input point(n: node): owner := n
"""
)


@pytest.mark.parametrize("template", ["{0} {1} (m.round, m.owner)", "(m.round, m.owner) {1} {0}"])
def test_token_compares_with_an_optional_pair_as_its_parts_do(template):
    text = OPTIONAL_OWNER.replace("round <= 3", "round <= 2")
    for index, operator in enumerate(("<", "<=", "==", "!=", ">=", ">")):
        by_token, by_parts = (template.format(side, operator) for side in ("t", "(n.round, n)"))
        agreement = f"t == (n.round, n) implies ({by_token}) == ({by_parts})"
        text += f"safety same_{index}: forall n led with t: forall m in node: {agreement}\n"
    assert api.check(api.parse(text)).answer == "holds within bounds"


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_search_supports_a_clause_that_compares_a_token_with_a_pair():
    text = OPTIONAL_OWNER.replace("input point(n: node): owner := n", "action claim: owner := self")
    text = text.replace("action stand:", "action stand if owner != none:")
    text += "invariant owned: forall n led with t: t <= (n.round, n.owner)\n"
    assert api.prove(api.parse(text), sizes=[3]).answer == "proved"


def test_unsupported_clause_is_named_and_does_not_affect_other_sizes(tmp_path):
    clauses = tmp_path / "my.invariant"
    clauses.write_text("invariant counted:\n    size({n in node if n.leads}) + round >= 0\n")
    spec = "protocol p\nprocess node:\n    round: nat = 0\n    leads: bool = false\naction rest: leads := false\n"
    spec += "leader if leads with token round\nsafety idle: not leads\n"
    fixed, general = api.prove(api.parse(spec), sizes=[2, "any"], clauses=clauses, search=False).to_json()["sizes"]
    assert fixed["proved"]
    assert "counted" in general["refused"]
