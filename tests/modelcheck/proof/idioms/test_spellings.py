"""Equivalent spellings of an election get the same verdict."""

from dataclasses import replace
from itertools import combinations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from oneleader import api
from oneleader.modelcheck.liveness.reference.recovers import holds as holds_in_state
from oneleader.modelcheck.proof.invariants.relational.data_flow import list_tested_atoms
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.rewrites.majorities import declare_majorities, rewrite_majorities
from oneleader.modelcheck.proof.trusted.set_sizes import expand_small_count
from oneleader.modelcheck.semantics.properties import meets_definition
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show
from oneleader.spec.traversal import contains_node, find_nodes
from tests.modelcheck.proof.controls_support import assert_refuted, assert_refuted_for_any_size, prove_as_written
from tests.paths import ROOT
from tests.support.profiles import examples

pytestmark = pytest.mark.slow

ELECTION = """protocol election
process node:
    durable term: nat = 0
    durable voted_for: node? = none
    role: follower | candidate | leader = follower
    votes: set of node = {}
message request_vote(term: nat)
message vote(term: nat)
faults: restart
input stand(skip: int 1..2):
    term := term + 1
    voted_for := self
    role := candidate
    votes := {self}
    broadcast request_vote(term)
on request_vote(t) from sender if t > term:
    term := t
    voted_for := sender
    role := follower
    send vote(t) to sender
on vote(t) from voter if role == candidate and t == term:
    votes := votes + {voter}
    if quorum(votes):
        role := leader
leader if role == leader with token term
check small: 3 nodes, term <= 2
"""
INVARIANT = """invariant reached: forall vote(t) from v to c: t <= v.term and (t == v.term implies v.voted_for == c)
invariant counted: forall n, v in node:
    n.role != follower and v in n.votes implies n.term <= v.term and (n.term == v.term implies v.voted_for == n)
invariant elected: role == leader implies quorum(votes)
"""
"""The clauses about `ELECTION` which say that a leader has a quorum of votes that nobody has withdrawn."""
COMPARISONS = ("<", "<=", ">", ">=", "==")


def parse_test(condition):
    """Return a protocol whose definition `holds` applies a condition to the set `s`."""
    return api.parse(
        f"protocol p\nprocess node:\n    x: bool = false\ndefine holds(s: set of node, unused: bool): {condition}\n"
        "action a if holds({self}, x): x := true\ncheck small: 2 nodes\n"
    )


def assert_equivalent(protocol, rewritten):
    for size in range(1, 6):
        models = [Setting(spec, (size,), spec.network, ()).model for spec in (protocol, rewritten)]
        for members in (frozenset(group) for count in range(size + 1) for group in combinations(range(size), count)):
            before, after = (meets_definition(model, model.protocol.definition("holds"), members) for model in models)
            assert before == after, (size, members)


@pytest.mark.parametrize(
    "condition",
    [
        "2 * size(s) > size(node)",
        "size(node) < size(s) * 2",
        "size(s) + size(s) >= size(node) + 1",
        "size(s) > size(node) - size(s)",
        "size(s) > size(node - s)",
        "size(s) <= size(node - s)",
        "2 * size(s) <= size(node)",
        "2 * size(s) >= size(node)",
        "4 * size(s) > 2 * size(node) + 1",
        "2 * (size(s) - 1) > size(node)",
        "2 * (size(s) + 1) > size(node)",
        "2 * (size(s) + (if exists n in node: n in s then 0 else 1)) <= size(node)",
        "2 * size(s) in {size(node) + 1, size(node) + 2}",
        "2 * size(s) == size(node) + 2 or 2 * size(s) == size(node) + 1",
    ],
)
def test_majority_test_becomes_a_quorum(condition):
    protocol = parse_test(condition)
    rewritten = declare_majorities(protocol)
    assert not contains_node(rewritten.definition("holds"), ir.Size)
    assert_equivalent(protocol, rewritten)


@given(st.integers(1, 3), st.sampled_from(COMPARISONS), st.integers(0, 4), st.integers(0, 4), st.booleans())
def test_rewrite_preserves_the_value_of_a_linear_test(factor, comparison, left, right, is_swapped):
    sides = f"{2 * factor} * size(s) + {left}", f"size(node) * {factor} + {right}"
    protocol = parse_test(f" {comparison} ".join(reversed(sides) if is_swapped else sides))
    assert_equivalent(protocol, declare_majorities(protocol))


@given(st.integers(1, 4), st.integers(0, 5), st.integers(0, 5))
def test_rewrite_preserves_the_value_of_a_test_for_two_numbers(factor, first, second):
    protocol = parse_test(f"{factor} * size(s) + 1 in {{size(node) + {first}, size(node) + {second}}}")
    assert_equivalent(protocol, declare_majorities(protocol))


@given(
    st.sampled_from(("size(s)", "size(node)", "size(node) - size(s)", "size(s) - size(node)")),
    st.sampled_from((*COMPARISONS, "!=")),
    st.integers(0, 2),
    st.integers(0, 2),
    st.booleans(),
)
def test_small_count_is_restated_with_the_same_value(count, comparison, left, right, is_swapped):
    sides = f"{count} + {left}", str(right)
    protocol = parse_test(f" {comparison} ".join(reversed(sides) if is_swapped else sides))
    holds = protocol.definition("holds")
    restated = expand_small_count(protocol, holds.body)
    assert not contains_node(restated, ir.Size)
    assert_equivalent(protocol, replace(protocol, definitions=(replace(holds, body=restated),)))


def assert_same_for_every_set(text, restated):
    """Compare a condition with `wins()` in the reference semantics, for each node and each value of its `s`."""
    protocol = api.parse(f"{text}safety same: ({restated}) == wins()\n")
    (claim,) = protocol.properties
    for size in range(1, 5):
        model = Setting(protocol, (size,), protocol.network, ()).model
        start = take_initial_step(model).state
        for members in (frozenset(group) for count in range(size + 1) for group in combinations(range(size), count)):
            processes = tuple(process._replace(values=(members,)) for process in start.processes[0])
            assert holds_in_state(model, claim, claim.expression, start._replace(processes=(processes,)))


def test_own_vote_is_added_with_the_same_value():
    counted = "2 * (size(s) + 1) > size(node)"
    text = "protocol p\nprocess node:\n    s: set of node = {}\ninput add(n: node): s := s + {n}\n"
    text += f"define wins(): {counted}\n"
    restated = show(declare_majorities(api.parse(text)).definition("wins").body)
    assert "self" in restated
    assert_same_for_every_set(text, restated)


@pytest.mark.exhaustive_cases(
    "2 * size(s) > size({})-node - {self}",
    "2 * size(s) > size({})-peers()",
    "2 * size(s) > size({})-{n in node if self != n}",
)
@pytest.mark.parametrize("peers", ["node - {self}", "{n in node if self != n}", "peers()"])
@pytest.mark.parametrize("template", ["2 * size(s) > size({})", "2 * size(s) < size({})", "2 * size(s) > size({}) + 1"])
def test_count_of_peers_is_restated_with_the_same_value(peers, template):
    text = "protocol p\nprocess node:\n    s: set of node = {}\ninput add(n: node): s := s + {n}\n"
    text += f"define peers(): node - {{self}}\ndefine wins(): {template.format(peers)}\n"
    restated = show(declare_majorities(api.parse(text)).definition("wins").body)
    assert "size" not in restated
    assert_same_for_every_set(text, restated)


@pytest.mark.parametrize(
    ("between", "is_inlined"),
    [
        ("term := term + 1", True),
        ("votes := {}", False),
        ("forget()", False),
        ("if term > 1:\n        votes := {}", False),
    ],
)
def test_named_count_is_inlined_only_while_its_value_is_unchanged(between, is_inlined):
    test = f"let count = size(votes)\n    let total = size(node)\n    {between}\n    if 2 * count > total:"
    protocol = api.parse(ELECTION.replace("if quorum(votes):", test) + "procedure forget(): votes := {}\n")
    assert contains_node(declare_majorities(protocol).handlers, ir.Size) != is_inlined


def test_named_count_is_not_inlined_after_a_change_in_the_same_branch():
    test = "let count = size(votes)\n    if t > 0:\n        votes := {}\n        if 2 * count > size(node):\n    "
    protocol = api.parse(ELECTION.replace("if quorum(votes):\n", test))
    assert declare_majorities(protocol).handlers == protocol.handlers


def test_complement_of_all_processes_counts_as_zero():
    text = """protocol p
process node:
    s: set of node = {}
define missing(x: set of node): size(node - x)
safety claim: 4 * size(s + {self}) + missing(node) > size(node) implies quorum(s + {self})
"""
    assert api.prove(api.parse(text), sizes=[3], search=False).answer == "violated"


OWN_VOTE = {
    "left out of the peers": ("votes := {self}", "votes := {}", "2 * size(votes) > size(node - {self})"),
    "counted by name": ("    if quorum", "    let count = size(votes)\n    if quorum", "2 * count > size(node)"),
    "added to the others": ("votes := {self}", "votes := {}", "2 * (size(votes) + 1) > size(node)"),
    "added if it was cast": (
        "",
        "",
        "2 * (size(votes - {self}) + (if voted_for == self then 1 else 0)) > size(node)",
    ),
}


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("spelling", OWN_VOTE)
def test_election_that_adds_its_own_vote_is_proved(spelling):
    old, new, test = OWN_VOTE[spelling]
    protocol = api.parse(ELECTION.replace(old, new).replace("quorum(votes)", test))
    assert api.prove(protocol, sizes=["any"], query_seconds=120, recovery_seconds=0.01).answer == "proved"


COUNTDOWN = """protocol countdown
process node:
    left: nat = 0
action begin: left := size(node) - 1
action step_on if left > 0: left := left - 1
safety below: left < size(node)
"""


@pytest.mark.exhaustive_cases(" if left > 0--False", "(node) - 1-(node) - 2-False")
@pytest.mark.parametrize(
    ("old", "new", "is_safe"),
    [("", "", True), (" if left > 0", "", False), ("(node) - 1", "(node) - 2", False), ("(node) - 1", "(node)", False)],
)
def test_countdown_is_proved_for_any_number_unless_it_leaves_its_range(old, new, is_safe):
    if is_safe:
        assert prove_as_written(api.parse(COUNTDOWN), None).proved
    else:
        assert_refuted_for_any_size(api.parse(COUNTDOWN.replace(old, new)), api.parse(COUNTDOWN), size=1)


@pytest.mark.parametrize("condition", ["3 * size(s) > 2 * size(node)", "2 * size(s) > size(node) + 1", "size(s) > 1"])
def test_other_threshold_is_not_rewritten(condition):
    protocol = parse_test(condition)
    assert declare_majorities(protocol) is protocol


def test_majority_is_not_confused_with_the_specs_own_quorum():
    text = ELECTION.replace("quorum(votes)", "2 * size(votes) > size(node)")
    protocol = api.parse(text + "define quorum(s: set of node): s == node\nsafety all: quorum(node)\n")
    assert declare_majorities(protocol) is protocol


def test_call_of_a_test_for_exactly_a_majority_is_rewritten():
    text = ELECTION
    for old, new in REWRITES["exactly a majority"]:
        text = text.replace(old, new)
    calls = find_nodes(declare_majorities(api.parse(text)).handlers, ir.Apply)
    assert {call.definition for call in calls} == {"quorum"}


TWO_TYPES = """protocol two_types
process node:
    nodes: set of node = {}
    witnesses: set of witness = {}
    has_won: bool = false
process witness:
    is_idle: bool = false
define are_majorities(x: nat, y: nat): 2 * x > size(node) and 2 * y > size(witness)
input add(n: node, w: witness) at node:
    nodes := nodes + {n}
    witnesses := witnesses + {w}
action win at node if are_majorities(size(nodes), size(witnesses)): has_won := true
safety claim at node: has_won implies quorum(nodes)
"""


def test_one_test_may_count_two_process_types():
    protocol = api.parse(TWO_TYPES)
    assert rewrite_majorities(protocol) is protocol
    assert prove(declare_majorities(protocol), ProofOptions((None,), search=False, seconds=60.0)).proved


@pytest.mark.parametrize("argument", ["flag", "paused(self)"])
def test_step_property_still_applies_when_an_unused_argument_changes(argument):
    text = f"""protocol unused_argument
process node:
    votes: set of node = {{}}
    flag: bool = false
timed: tick 1 s
faults: pause
define wins(n: nat, unused: bool): 2 * n > size(node)
action flip: flag := not flag
step claim: wins(size(votes), {argument})
safety has_quorum: quorum(node)
"""
    proof = prove_as_written(api.parse(text), 3)
    assert_refuted(proof, "claim")
    assert proof.unproved == ("claim",)


def test_majority_test_may_contain_another():
    nested = "2 * n + (if 2 * size(s) > size(node) then 0 else 2) > size(node)"
    protocol = parse_test(f"wins(size(s), s)\ndefine wins(n: nat, s: set of node): {nested}")
    assert_equivalent(protocol, declare_majorities(protocol))


def test_proof_without_a_quorum_keeps_its_encoding():
    protocol = api.parse(ELECTION.replace("quorum(votes)", "2 * size(votes) > size(node)"))
    assert rewrite_majorities(protocol) is protocol


def test_search_sees_the_tests_inside_a_conditional_definition():
    text = ELECTION.replace("if role == candidate and t == term:", "if is_expected(t):")
    protocol = api.parse(text + "define is_expected(t: nat): if role == candidate then t == term else false\n")
    tested = {show(atom) for atom in list_tested_atoms(protocol, "node")}
    assert {"role == candidate", "t == term"} <= tested


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize(
    ("majority", "increment"),
    [("2 * size(votes) > size(node)", "1"), ("size(node) - size(votes) < size(votes)", "skip")],
)
def test_spelling_is_proved_for_any_number_of_nodes(majority, increment, tmp_path):
    text = ELECTION.replace("quorum(votes)", majority).replace("term + 1", f"term + {increment}")
    result = api.prove(api.parse(text), sizes=[3, "any"], use_stored=False)
    assert result.answer == "proved", result.to_text()
    result.write_certificate(tmp_path / "proof")
    assert api.recheck(tmp_path / "proof")


@pytest.mark.exhaustive_cases("half is enough")
@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("quorum(votes)", "2 * size(votes) >= size(node)"),
        ("skip: int 1..2):\n    term := term + 1", "skip: int 0..1):\n    term := term + skip"),
    ],
    ids=["half is enough", "term may stay"],
)
def test_broken_spelling_is_not_proved(old, new):
    text = ELECTION.partition("leader if")[0] + INVARIANT
    broken = text.replace(old, new, 1)
    twin = broken.replace(">= size(node)", "> size(node)").replace("int 0..1", "int 1..2")
    assert_refuted_for_any_size(api.parse(broken), api.parse(twin), size=4)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_election_in_which_the_collector_appoints_another_node_is_proved():
    text = ELECTION.replace(
        "        role := leader\n", "        role := follower\n        send appoint(term) to voter\n"
    )
    text += (
        "message appoint(term: nat)\non appoint(t) from collector if t >= term:\n    term := t\n    role := leader\n"
    )
    result = api.prove(api.parse(text), sizes=["any"], use_stored=False)
    assert result.answer == "proved", result.to_text()


REWRITES = {
    "spelled-out majority": [("quorum(votes)", "size(votes) + size(votes) >= size(node) + 1")],
    "majority in a definition": [
        ("if quorum(votes)", "if is_majority(size(votes))"),
        ("leader if", "define is_majority(n: nat): size(node) < 2 * n\nleader if"),
    ],
    "exactly a majority": [
        ("if quorum(votes)", "if is_exact(votes)"),
        ("leader if", "define is_exact(s: set of node): 2 * size(s) in {size(node) + 1, size(node) + 2}\nleader if"),
    ],
    "conditional guard": [("role == candidate and t == term", "(if role == candidate then t == term else false)")],
    "mirrored comparison": [("if t > term:", "if not t <= term:")],
    "reversed sum": [("term + 1", "1 + term")],
    "procedure": [
        ("    term := t\n    voted_for := sender\n", "    follow(t, sender)\n"),
        ("leader if", "procedure follow(t: nat, other: node):\n    term := t\n    voted_for := other\nleader if"),
    ],
}
"""Edits that preserve the meaning of `ELECTION`. One that finds nothing to replace has no effect."""


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@settings(max_examples=examples(10))
@given(st.lists(st.sampled_from(sorted(REWRITES)), min_size=2, unique=True), st.booleans())
def test_rewrites_that_preserve_the_meaning_preserve_the_verdict(names, forgets_term):
    text = ELECTION.replace("durable term", "term") if forgets_term else ELECTION
    for old, new in (replacement for name in names for replacement in REWRITES[name]):
        text = text.replace(old, new)
    result = api.prove(api.parse(text), sizes=["any"], use_stored=False, recovery_seconds=0.01)
    assert result.answer == ("violated" if forgets_term else "proved"), result.to_text()


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_invariant_is_repaired_if_its_counterexample_needs_four_replies():
    protocol = api.load(ROOT / "bench/specs/ported/ratis.elect")
    assert prove(protocol, ProofOptions((3, 4), seconds=120.0, search_seconds=3600.0)).proved
