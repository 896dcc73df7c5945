"""Several systems of quorums, as in flexible Paxos: each set of the one kind meets each of the other, where it does."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.trusted.encode.quorums import build_quorum_obligations
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solvers import z3_answer
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import assert_refuted_for_any_size, prove_as_written

TEXT = """protocol flexible
process node:
    durable sealed: bool = false
    durable stored: bool = false
    closed: bool = false
    entered: bool = false

define enough_to_seal(s: set of node): SEAL
define enough_to_store(s: set of node): STORE

action seal if not sealed and not stored: sealed := true
action store if not sealed and not stored: stored := true
input close(a: node) if a == self: closed := true
input enter(a: node) if a == self: entered := true

invariant one_of_two: forall n in node: not (n.sealed and n.stored)
safety closed_or_entered:
    not (enough_to_seal({n in node if n.sealed}) and enough_to_store({n in node if n.stored}))
"""


def flexible(seal: str, store: str) -> Protocol:
    return check(Source("flexible", TEXT.replace("SEAL", seal).replace("STORE", store)))[0]


@pytest.mark.exhaustive_cases(
    "4 * size(s) >= 3 * size(node)-4 * size(s) >= size(node)-False",
    "7 * size(s) > 4 * size(node)-7 * size(s) > 2 * size(node)-False",
)
@pytest.mark.parametrize(
    ("seal", "store", "is_proved"),
    [
        ("4 * size(s) >= 3 * size(node)", "2 * size(s) >= size(node)", True),
        ("size(s) == size(node)", "size(s) >= 1", True),
        ("4 * size(s) >= 3 * size(node)", "4 * size(s) >= size(node)", False),
        ("7 * size(s) > 4 * size(node)", "7 * size(s) > 2 * size(node)", False),
    ],
)
def test_two_quorum_systems_are_proved_iff_they_intersect(seal: str, store: str, is_proved: bool) -> None:
    if is_proved:
        assert prove_as_written(flexible(seal, store), None).proved
    else:
        assert_refuted_for_any_size(
            flexible(seal, store), flexible(seal, "2 * size(s) >= size(node)"), size=4 if seal.startswith("4") else 3
        )


def test_intersection_is_checked_for_all_sizes() -> None:
    """At up to five nodes any seven tenths meet any three tenths and a bit; of more nodes it is asked as well."""
    setting = make_untimed_setting(flexible("10 * size(s) >= 7 * size(node)", "100 * size(s) >= 31 * size(node)"), None)
    answers = {name: z3_answer(text, 5.0) for name, _, text in build_quorum_obligations(setting)}
    assert answers["enough_to_seal-meets-enough_to_store-of-node"] == "unsat"
    setting = make_untimed_setting(flexible("10 * size(s) >= 7 * size(node)", "100 * size(s) >= 29 * size(node)"), None)
    answers = {name: z3_answer(text, 5.0) for name, _, text in build_quorum_obligations(setting)}
    assert answers["enough_to_seal-meets-enough_to_store-of-node"] == "sat"


@pytest.mark.exhaustive_cases("n.sealed-False", "up(n)-False")
@pytest.mark.parametrize(("condition", "is_safe"), [("n.stored", True), ("n.sealed", False), ("up(n)", False)])
def test_state_dependent_definition_is_not_a_quorum_system(condition: str, is_safe: bool) -> None:
    members = f"{{n in node if {condition}}}"
    protocol = flexible(f"2 * size(s & {members}) > size({members})", "size(s) >= 1")
    assert list(make_untimed_setting(protocol, None).quorum_systems) == ["enough_to_store"]
    if is_safe:
        assert prove_as_written(protocol, None).proved
    else:
        assert_refuted_for_any_size(
            protocol, api.parse(protocol.source.text.replace(members, "{n in node if n.stored}", 2)), size=3
        )


def test_non_monotonic_definition_is_not_a_quorum_system() -> None:
    assert not make_untimed_setting(flexible("size(s) == 1", "size(s) >= 2"), None).quorum_systems
