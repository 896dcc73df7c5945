"""The properties of quorums are proved from their definition, even if that does not depend on their size."""

from functools import cache

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode import quorums
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.quorums import build_quorum_obligations
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solvers import z3_answer
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProof
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import assert_refuted
from tests.paths import ROOT

WITH_VOTES = (ROOT / "tests" / "modelcheck" / "proof" / "votes_with_invariant.elect").read_text(encoding="utf-8")

ROWS = """define rank(n: node): size({m in node if m < n})
define row(i: int 0..1): {n in node if rank(n) == 2 * i or rank(n) == 2 * i + 1}
"""
FIRST = "define first(): {n in node if forall m in node: n <= m}\n"

GRID = ROWS + (
    "define quorum(s: set of node): (row(0) <= s or row(1) <= s) and size(s & row(0)) >= 1 and size(s & row(1)) >= 1"
)
WEIGHTS = FIRST + "define quorum(s: set of node): 2 * (size(s) + size(s & first())) > size(node) + 1"

NOT_LAST = """define some(): {n in node if exists m in node: n < m}
define weight(s: set of node): size(s) + 3 * size(s & some())
"""

ALL_BUT_ONE = """define has_lower(m: node): exists n in node: n < m
define has_higher(m: node): exists n in node: m < n
define upper(): {n in node if has_lower(n)}
define lower(): {n in node if has_higher(n)}
define most(s: set of node, all: set of node): 2 * size(s & all) > size(all)
define quorum(s: set of node): most(s, upper()) or most(s, lower()) or size(s) == size(node)
"""


@cache
def protocol_with(definitions: str) -> Protocol:
    return check(Source("votes.elect", WITH_VOTES.replace("on start:", f"{definitions}\n\non start:", 1)))[0]


def proof_of(definitions: str, size: int | None) -> SizeProof:
    return prove(protocol_with(definitions), ProofOptions((size,), search=False)).sizes[0]


@pytest.mark.parametrize("definitions", [GRID, WEIGHTS], ids=["grid", "weights"])
@pytest.mark.parametrize("size", [3, 4])
def test_non_cardinality_quorums_are_proved(definitions: str, size: int) -> None:
    assert proof_of(definitions, size).proved


@pytest.mark.parametrize(
    ("definitions", "size"),
    [
        (ROWS + "define quorum(s: set of node): row(0) <= s or row(1) <= s", 4),
        (GRID.replace(">= 1", ">= 0"), 4),
        (WEIGHTS.replace(">", ">="), 3),
        (WEIGHTS.replace("size(node) + 1", "size(node)"), 3),
    ],
    ids=["two rows", "none of the other row", "a tie", "a weight that is not counted"],
)
def test_disjoint_quorums_are_rejected(definitions: str, size: int) -> None:
    assert_refuted(proof_of(definitions, size), refusal="two quorums do not intersect")


@pytest.mark.parametrize("definitions", [GRID, WEIGHTS], ids=["grid", "weights"])
@pytest.mark.parametrize("wrong", [[{0, 1}], [{0, 1}, {1, 2}, {0, 2}], []])
def test_wrong_minimal_quorums_are_detected(
    definitions: str, wrong: list[set[int]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(quorums, "minimal_quorums", lambda _, kind: tuple(map(frozenset, wrong)))
    files = build_quorum_obligations(make_untimed_setting(protocol_with(definitions), 3))
    answers = {name: z3_answer(text, 10.0) for name, _, text in files}
    assert answers["quorum-of-node-is-as-defined"] == "sat"


@pytest.mark.parametrize("clients", ["client", "{c in client if true}"])
def test_quorum_depending_on_unbounded_type_is_rejected(clients: str) -> None:
    text = """protocol two_kinds

process node ordered:
    x: bool = false

process client:
    y: bool = false

define quorum(s: set of node): size(CLIENTS) == 1 and 2 * size(s) > size(node)

action a at node if quorum({self}): x := true
""".replace("CLIENTS", clients)
    protocol = check(Source("two_kinds.elect", text))[0]
    with pytest.raises(UnprovableError, match="depends on the number of clients"):
        build_quorum_obligations(Setting(protocol, (3, None), protocol.network, protocol.faults))
    with pytest.raises(UnprovableError, match="does not depend only on member counts"):
        build_quorum_obligations(Setting(protocol, (None, 1), protocol.network, protocol.faults))


def answers_for_any_number(definitions: str) -> dict[str, str]:
    files = build_quorum_obligations(make_untimed_setting(protocol_with(definitions), None))
    return {name.removeprefix("quorums-of-node-"): z3_answer(text, 10.0) for name, _, text in files}


@pytest.mark.parametrize(
    "definitions",
    [
        WEIGHTS,
        FIRST + "define quorum(s: set of node): first() <= s",
        FIRST
        + "define quorum(s: set of node): size(node - s) + size(first() - s) <= (if size(node) > 2 then 1 else 0)",
        NOT_LAST + "define quorum(s: set of node): 2 * weight(s) > weight(node)",
    ],
    ids=["one that weighs more", "the first", "all but one", "all but the last weigh more"],
)
def test_weighted_quorums_are_proved_for_any_size(definitions: str) -> None:
    assert set(answers_for_any_number(definitions).values()) == {"unsat"}


@pytest.mark.parametrize(
    ("definitions", "wrong"),
    [
        (WEIGHTS.replace(">", ">="), "intersect"),
        (WEIGHTS.replace("size(node) + 1", "size(node)"), "intersect"),
        (WEIGHTS.replace("n <= m", "n == n"), "intersect"),
        (FIRST + "define quorum(s: set of node): first() <= s and (size(s) < 3 or size(s) == size(node))", "grow"),
        (ALL_BUT_ONE, "intersect"),
    ],
    ids=["a tie", "a weight that is not counted", "more than one that weighs more", "not too many", "called alike"],
)
def test_disjoint_weighted_quorums_are_detected_for_any_size(definitions: str, wrong: str) -> None:
    assert answers_for_any_number(definitions)[wrong] == "sat"


def test_quorum_unsatisfiable_when_small_is_rejected_for_any_size() -> None:
    with pytest.raises(UnprovableError, match="a quorum definition that 1 node cannot satisfy"):
        answers_for_any_number(GRID)
