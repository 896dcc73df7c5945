"""Specs as Lean theories: their text, what they refuse, and what Lean's kernel says of them."""

from pathlib import Path

import pytest

from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.lean.module import export_lean
from oneleader.addons.export.lean.theorems import ProofHints
from oneleader.addons.export.lean_export import build_unbounded_instance
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.exported import LOCKS, PARTS, RING, with_network
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.commands import run_cli
from tests.support.lean import run_lean

HERE = Path(__file__).parent
DUEL = (HERE / "duel.elect").read_text(encoding="utf-8")
LEANS_OWN = {"propext", "choice", "Classical.choice", "Quot.sound"}
GROWING = "loss, duplication, reordering"
ONE_VOTE = """
protocol one_vote
process node:
    durable voted: node? = none
    votes: set of node = {}
    leads_now: bool = false
message vote()
input give(whom: node) if voted == none:
    voted := whom
    send vote() to whom
on vote() from voter:
    votes := votes + {voter}
action become_leader if quorum(votes):
    leads_now := true
leader if leads_now with token 1, elected by {v in node if v.voted == self}
invariant votes_are_kept: forall vote() from v to c: v.voted == c
invariant votes_are_counted: forall v, c in node: v in c.votes implies v.voted == c
invariant who_led_has_a_quorum: forall n led with t: quorum({v in node if v.voted == n}) and n.leads_now and t == 1
"""
SERVED = """
protocol served
process client:
    given id: distinct int 1..3
    state: idle | waiting | holding = idle
process server:
    holder: nat = 0
message ask(id: nat) from client to server
message grant(id: nat) from server to client
network: loss, duplication, reordering
action want at client if state == idle:
    state := waiting
    broadcast ask(id)
on ask(i) from c if holder == 0:
    holder := i
    send grant(i) to c
on grant(i) from s:
    state := holding
safety one_holds: forall a, b in client:
    a.state != idle and a.state != waiting and b.state != idle and b.state != waiting implies a == b
invariant a_client_says_its_own: forall ask(i) from c to s: i == c.id
invariant who_is_granted_it_is_known: forall grant(i) from s to c: s.holder == i and c.id == i
invariant who_holds_it_is_known: forall c in client: c.state == holding implies forall s in server: s.holder == c.id
check small: 3 clients, 1 server
"""
"""One server, whatever the number of clients; each goes by a name of its own."""
IN_A_RING = """
protocol in_a_ring
process node ordered:
    given id: distinct nat
    won: bool = false
message candidate(id: nat)
network: loss, duplication, reordering
action stand: send candidate(id) to successor(self)
on candidate(i) from before:
    if i == id:
        won := true
    elif i > id:
        send candidate(i) to successor(self)
safety one_winner: forall a, b in node: a.won and b.won implies a == b
invariant the_winner_is_the_greatest: forall a, b in node: a.won implies b.id <= a.id
invariant who_lies_between_is_less: forall candidate(i) from n to o:
    forall p, q in node: i == p.id and (p < q and q < o or q < o and o <= p or o <= p and p < q) implies q.id <= i
invariant it_began_somewhere: forall candidate(i) from n to o: exists p in node: i == p.id
"""


def theory(text: str, advice: ProofHints | None = None) -> str:
    return export_lean(build_unbounded_instance(check(Source("spec.elect", text))[0], None), advice)


def test_lean_export_of_duel_matches_golden() -> None:
    assert_golden(HERE / "golden" / "duel.lean", theory(DUEL))


def test_lean_export_with_faults_and_optionals_matches_golden() -> None:
    assert_golden(HERE / "golden" / "locks.lean", theory(LOCKS.replace("DISK", "2")))


def test_bound_variable_names_do_not_collide() -> None:
    """The set's member and what is quantified inside both want to be called `n`."""
    text = theory(ONE_VOTE + "safety s: quorum({v in node if exists n in node: n.voted == v}) implies quorum(node)\n")
    assert "quorum (fun n => ∃ n_2 : node, s.voted n_2 = some n)" in text


def test_uncalled_procedure_can_set_failed_flag() -> None:
    assert "failed := " in theory(f"{ONE_VOTE}procedure never(): unreachable\n")


@pytest.mark.parametrize(
    ("condition", "meaning"),
    [
        ("forall n in node: n.votes != {n}", "∀ n : node, ¬(∀ n_2 : node, s.votes n n_2 ↔ n_2 = n)"),
        ("leads_now != forall n in node: n.voted == none", "¬(s.leads_now self ↔ (∀ n : node, s.voted n = none))"),
        ("voted != self", "s.voted self ≠ some self"),
        ("quorum({n in node if true})", "quorum (fun (n : node) => True)"),
    ],
)
def test_inequality_is_translated_correctly(condition: str, meaning: str) -> None:
    assert meaning in theory(f"{ONE_VOTE}safety s: {condition}\n")


def test_beside_requires_distinct_messages() -> None:
    text = theory(f"{DUEL}safety s: forall vote(t) from a to b beside vote(u): false\n")
    assert "(a_too = a ∧ b_too = b) ∧ ¬(t = u) → False" in text


def test_definition_parameter_type_does_not_skip_range_check() -> None:
    text = theory(
        """protocol p
process node:
    level: int 0..3 = 0
    seen: bool = false
define same(x: int 0..3): x
procedure take(t: int 0..3): seen := t == t
action go: take(same(level + 1))
"""
    )
    assert " same (s.level self + 1) > 3 }" in text


def test_out_of_range_definition_call_in_conditional_is_rejected() -> None:
    text = """protocol p
process node:
    level: int 0..3? = none
define same(x: int 0..3?): x
action go: level := if level == none then same(5) else same(4)
"""
    with pytest.raises(InexpressibleError, match="a value that may be out of range"):
        theory(text)


def test_single_property_gets_theorem() -> None:
    text = theory("protocol p\nprocess node:\n    x: bool = false\naction a: x := true\nsafety s: x or not x\n")
    assert "(reached : Reachable s) :\n    s_2 s :=\n  always_s_2 s reached\n" in text


def test_export_notes_vacuity_when_processes_outnumber_values() -> None:
    assert "-- The theorem is vacuous for more than 3 clients" in theory(SERVED)
    assert "The theorem is vacuous" not in theory(SERVED.replace("distinct int 1..3", "distinct nat"))


def test_definition_over_all_processes_takes_state_argument() -> None:
    text = theory(f"{ONE_VOTE}define anyone(): exists n in node: n.voted == none\nsafety free: anyone()\n")
    assert "def free (s : State node) : Prop :=\n  anyone s\n" in text


def test_lean_keywords_are_escaped() -> None:
    text = theory(ONE_VOTE + "type mood = end | rec | fine\n")
    assert "inductive Mood | end' | rec' | fine" in text


def test_singleton_process_type_becomes_unit() -> None:
    text = theory(SERVED)
    assert "abbrev server := Unit" in text
    assert "theorem for_any_number (number_of_clients : Nat) [Given_to_client (Fin number_of_clients)]" in text


@pytest.mark.parametrize(
    ("text", "construct"),
    [
        (with_network(RING, "reliable"), "`network: reliable`"),
        (with_network(PARTS, GROWING), "`size("),
        (DUEL + "safety less: term - 1 < term\n", "`term - 1`"),
        (DUEL.replace("faults: restart", "faults: restart\ntimed: tick 1 s"), "`timed`"),
        (DUEL + "\ndefine quorum(s: set of node): node <= s\n", "a quorum that is not defined by its size"),
    ],
    ids=["order", "size", "difference", "time", "quorum"],
)
def test_unsupported_construct_is_rejected_by_name(text: str, construct: str) -> None:
    with pytest.raises(InexpressibleError) as refused:
        theory(text)
    assert refused.value.construct.startswith(construct)


@pytest.mark.parametrize(
    ("line", "there"),
    [
        ("process node:\n    given id: int -1..0\n", "id"),
        ("process node:\n    low: int -1..0? = none\n", "low"),
        ("process node:\n    low: map from node to int -1..0 = 0\n", "low"),
        ("type pair = (a: nat, b: int -1..0)\nprocess node:\n    low: pair = (0, 0)\n", "low"),
        ("process node:\n    leads: bool = false\ninput set(low: int -1..0): leads := low < 0\n", "low: int"),
        ("process node:\n    leads: bool = false\nmessage low(is: int -1..0)\n", "low(is"),
    ],
    ids=["given", "option", "map", "record", "input", "message"],
)
def test_negative_numbers_are_rejected_with_location(line: str, there: str) -> None:
    text = f"protocol low\nnetwork: {GROWING}\n{line}safety s: true\n"
    with pytest.raises(InexpressibleError, match="supports only natural numbers") as refused:
        theory(text)
    assert text.splitlines()[refused.value.span.line - 1][refused.value.span.column - 1 :].startswith(there)


# Lean ----------------------------------------------------------------------------------------------------------------


@pytest.mark.external("lean")
def test_lean_accepts_inferred_invariant(tmp_path: Path) -> None:
    """The whole way, of a spec without an invariant."""
    spec = ROOT / "bench/specs/ported/quorum_leader_election.elect"
    certificate = tmp_path / "certificate"
    assert run_cli("prove", spec, "--sizes", "any", "--out", certificate).returncode == 0
    done = run_cli("export", certificate / "proof.elect", "--to", "lean")
    assert done.returncode == 0
    assert done.stderr == ""
    result = run_lean(done.stdout)
    assert result.accepted, result.errors
    assert result.axioms
    assert set(result.axioms) <= LEANS_OWN


@pytest.mark.external("lean")
@pytest.mark.parametrize(
    "text",
    [ONE_VOTE, f"{ONE_VOTE}define quorum(s: set of node): size(s) == size(node)", SERVED, IN_A_RING],
    ids=["one vote", "all have to agree", "one server", "a ring"],
)
def test_lean_accepts_handwritten_invariant(text: str) -> None:
    result = run_lean(theory(text))
    assert result.accepted, result.errors


@pytest.mark.external("lean")
def test_lean_rejects_ring_with_duplicate_ids() -> None:
    assert not run_lean(theory(IN_A_RING.replace("distinct nat", "nat"))).accepted


@pytest.mark.external("lean")
@pytest.mark.parametrize(
    ("there", "instead"),
    [
        (" if voted == none:", ":"),
        ("if quorum(votes)", "if votes != {}"),
        ("process node:\n    durable", "faults: disk loss\nprocess node:\n    durable"),
        ("invariant votes_are_kept: forall vote() from v to c: v.voted == c\n", ""),
        ("leads_now := true", "leads_now := true\ndefine quorum(s: set of node): 2 * size(s) >= size(node)"),
    ],
    ids=["votes twice", "no quorum", "forgets", "a clause is missing", "quorums apart"],
)
def test_lean_rejects_mutated_specs(there: str, instead: str) -> None:
    assert there in ONE_VOTE
    result = run_lean(theory(ONE_VOTE.replace(there, instead)))
    assert not result.accepted
    assert result.errors
