"""Proofs under assumptions and with quorums that read constants, each with a negative control."""

from functools import partial

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.constant_quorums import has_only_proper_quorums
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import encode_is_quorum
from oneleader.modelcheck.proof.trusted.encode.grounding.propositional import CnfBuilder
from oneleader.modelcheck.proof.trusted.encode.quorums import build_quorum_obligations
from oneleader.modelcheck.proof.trusted.encode.values import Members
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solvers import z3_values
from oneleader.modelcheck.proof.trusted.solving.size_problem import describe_disjoint_quorums
from tests.constants_support import CHIEF, ELECTION, INVARIANT, MANY_CHIEFS, WEIGHTS, parse
from tests.modelcheck.proof.controls_support import assert_refuted

pytestmark = pytest.mark.slow

ZONES = ELECTION.format(
    constant="zone: east | west | north",
    rule="""define holds_zone(s: set of node, z: node): {n in node if n.zone == z.zone} <= s
define quorum(s: set of node): exists a, b in s: a.zone != b.zone and holds_zone(s, a) and holds_zone(s, b)
assume spread: exists a, b in node: a.zone != b.zone""",
)
"""A quorum holds two whole zones of three."""


def prove_size(text, size):
    (result,) = prove(parse(text), ProofOptions((size,), search=False, recovery_seconds=0.01)).sizes
    return result


def list_failed_obligations(text, size):
    obligations = build_quorum_obligations(make_untimed_setting(parse(text), size))
    answers = {name.rpartition("-")[2]: z3_values(script, 60.0)[0] for name, _, script in obligations}
    assert "intersect" in answers and set(answers.values()) <= {"sat", "unsat"}
    return [name for name, answer in answers.items() if answer == "sat"]


@pytest.mark.parametrize("size", [4, None])
@pytest.mark.parametrize(
    ("text", "old", "new"),
    [
        (WEIGHTS, "total(s) > total", "total(s) >= total"),
        (CHIEF, "}) == 1", "}) >= 1"),
        (ZONES, "| north", "| north | south"),
    ],
    ids=["weights", "chief", "zones"],
)
def test_intersection_is_proved_only_if_it_holds(text, old, new, size):
    assert list_failed_obligations(text, size) == []
    assert list_failed_obligations(text.replace(old, new), size) == ["intersect"]


def test_any_size_needs_a_quorum_to_exist():
    assert list_failed_obligations(CHIEF.replace("}) == 1", "}) <= 1"), None) == ["exist"]


def test_any_size_needs_supersets_to_be_quorums():
    assert "grow" in list_failed_obligations(CHIEF.replace("exists n in s:", "size(s) < 3 and exists n in s:"), None)


def test_unbounded_constant_needs_a_fixed_size():
    text = WEIGHTS.replace("int 1..3", "nat")
    assert list_failed_obligations(text, 3) == []
    with pytest.raises(UnprovableError):
        list_failed_obligations(text, None)


def test_disjoint_quorums_are_shown_with_the_constants():
    description = describe_disjoint_quorums(make_untimed_setting(parse(MANY_CHIEFS), 3))
    assert "chief false, true, true" in description


@pytest.mark.parametrize("size", [3, None])
def test_election_is_proved_only_under_its_assumption(size):
    assert prove_size(CHIEF + INVARIANT, size).proved
    refusal = None if size is None else "do not intersect"
    assert_refuted(prove_size(MANY_CHIEFS + INVARIANT, size), refusal=refusal)


def test_property_may_rely_on_an_assumption():
    claim = INVARIANT + "safety light: forall n in node: n.weight <= 2\n"
    assert prove_size(WEIGHTS + "assume a: size({n in node if n.is_heavy()}) == 0\n" + claim, 3).proved
    assert_refuted(prove_size(WEIGHTS + "assume a: size({n in node if n.is_heavy()}) <= 1\n" + claim, 3), "light")


@pytest.mark.parametrize("size", [3, None])
def test_unsatisfiable_assumption_proves_nothing(size):
    result = prove_size(CHIEF + "assume nobody: forall n in node: not n.chief\n" + INVARIANT, size)
    assert_refuted(result, refusal="assum")


def test_recovery_is_not_proved_if_there_may_be_no_quorum():
    assert has_only_proper_quorums(make_untimed_setting(parse(CHIEF), 3))
    assert not has_only_proper_quorums(make_untimed_setting(parse(CHIEF.replace("}) == 1", "}) <= 1")), 3))


def test_weighted_quorum_has_a_small_propositional_encoding():
    setting = make_untimed_setting(parse(WEIGHTS), 5)
    clauses = CnfBuilder(setting)
    clauses.require(encode_is_quorum(setting, Members("node", partial(logic.apply, "inside", logic.BOOL))))
    assert len(clauses.clauses) < 10_000
