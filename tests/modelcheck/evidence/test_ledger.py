"""The ledger judges facts by their scopes, and trusts no proof once a run contradicts one."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.evidence import facts
from oneleader.modelcheck.evidence.facts import Method, Open, Proved, Refuted, Scope, Searched
from oneleader.modelcheck.evidence.ledger import Ledger
from oneleader.modelcheck.evidence.scopes import covers, proves_size
from oneleader.modelcheck.evidence.table import Mark
from oneleader.spec.protocol import Fault, FaultKind

SPEC = api.parse("""protocol p
process node:
    x: bool = false
network: loss
faults: restart up to 2
safety s: not x
safety calm without restart: not x
recovers r: not x
""")
THREE, FIVE, ANY = (Scope.of_spec(SPEC, (size,)) for size in (3, 5, None))
CHECKED = {Method.SEARCH: Mark.CHECKED}
OPEN = Open("s", FIVE, Method.SEARCH, "out of time")
PROOF = Proved("s", ANY, Method.INDUCTION)
RECOVERY = Proved("r", ANY, Method.RECOVERY_PROOF)


@pytest.mark.parametrize(
    ("known", "status"),
    [
        ([OPEN], 3),
        ([replace(OPEN, is_optional=True)], 0),
        ([replace(OPEN, method=Method.INDUCTION)], 0),
        ([replace(OPEN, name="")], 3),
        ([OPEN, Searched("s", FIVE, Method.SEARCH)], 3),
        ([OPEN, facts.Tested("s", FIVE, Method.WALKS)], 3),
        ([OPEN, PROOF], 0),
        ([OPEN, replace(PROOF, scope=THREE)], 3),
        ([Refuted("s", THREE, Method.WALKS, "")], 1),
        ([Refuted("s", THREE, Method.WALKS, "", is_optional=True)], 0),
    ],
)
def test_status_follows_from_the_facts_and_the_required_grades(known, status):
    assert Ledger(SPEC, known).tabulate(CHECKED).exit_status == status


@pytest.mark.parametrize(
    ("scope", "is_covered"),
    [
        (FIVE, True),
        (replace(FIVE, faults=(Fault(FaultKind.RESTART, 1),)), True),
        (replace(FIVE, network=replace(SPEC.network, loss=False)), True),
        (replace(FIVE, faults=(Fault(FaultKind.RESTART),)), False),
        (replace(FIVE, faults=(Fault(FaultKind.CRASH, 1),)), False),
        (replace(FIVE, network=replace(SPEC.network, duplication=True)), False),
    ],
)
def test_proof_covers_only_milder_systems(scope, is_covered):
    assert covers(PROOF, "s", scope) is is_covered
    assert not covers(PROOF, "calm", scope)


def test_size_is_proved_only_with_every_safety_property_under_its_own_faults():
    calm = Proved("calm", replace(ANY, faults=()), Method.INDUCTION)
    proofs = [PROOF, replace(PROOF, name="failure"), calm]
    assert proves_size(SPEC, proofs, (5,))
    assert not any(proves_size(SPEC, [other for other in proofs if other is not lost], (5,)) for lost in proofs)
    assert not proves_size(SPEC, [replace(proof, scope=calm.scope) for proof in proofs], (5,))


@pytest.mark.parametrize(
    ("violation", "is_contradiction"),
    [
        (Refuted("s", THREE, Method.SEARCH, ""), True),
        (Refuted("r", THREE, Method.SEARCH, ""), True),
        (Refuted("s", replace(THREE, faults=(Fault(FaultKind.CRASH),)), Method.SEARCH, ""), False),
        (Refuted("s", THREE, Method.COVERAGE, ""), False),
        (Refuted("r", THREE, Method.TIMELY_RUNS, ""), False),
        (Refuted("r", Scope.of_spec(SPEC, (1,)), Method.SEARCH, ""), False),
    ],
    ids=["safety", "dead end", "other faults", "vacuity", "livelock", "single node"],
)
def test_contradiction_withdraws_every_proof(violation, is_contradiction):
    other = Proved("calm", FIVE, Method.INDUCTION)
    ledger = Ledger(SPEC, [PROOF, RECOVERY, other, violation])
    assert ledger.proofs == ([] if is_contradiction else [PROOF, RECOVERY, other])
    assert ledger.tabulate().grade("calm") is (None if is_contradiction else Mark.PROVED)


def test_facts_are_kept_as_they_arrive_unless_they_are_distrusted():
    kept = []
    ledger = Ledger(SPEC, keep=kept.extend)
    violation = Refuted("s", THREE, Method.SEARCH, "")
    for fact in (RECOVERY, violation, PROOF):
        ledger.add(fact)
    assert kept == [RECOVERY, violation]
