"""From text to the typed protocol: what names mean and which types things have."""

import pytest

from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import (
    Apply,
    Assign,
    Bound,
    Comparison,
    Connective,
    Constant,
    Fault,
    FaultKind,
    Handler,
    If,
    LeaderQuantification,
    Local,
    Logical,
    Member,
    MessageQuantification,
    Network,
    Not,
    OneOf,
    OnMessage,
    Protocol,
    Quantification,
    Read,
    Self,
    Subset,
)
from oneleader.spec.source import NOWHERE, Source
from oneleader.spec.typechecking.typecheck import check, load
from oneleader.spec.types import NAT, NUMBER, EnumType, IntType, MapType, OptionType, ProcessType, SetType
from tests.paths import ROOT

RAFT = ROOT / "spec" / "protocols" / "raft.elect"
NODE = ProcessType("node")

HEAD = """protocol p
process node:
    durable term: nat = 0
    vote: node? = none
    role: follower | candidate | leader = follower
    votes: set of node = {}
    seen: map from node to nat = 0
    level: int -2..2 = -1
    timer patience: 1 s .. 2 min
message ask(term: nat)
"""


def protocol(text: str, head: str = HEAD) -> Protocol:
    return check(Source("p.elect", head + text))[0]


def errors(text: str, head: str = HEAD) -> tuple[Diagnostic, ...]:
    with pytest.raises(SpecError) as raised:
        check(Source("p.elect", head + text))
    return raised.value.diagnostics


def claim(expression: str) -> object:
    return protocol(f"safety claim: {expression}\n").properties[0].expression


def test_raft_type_checks_without_warnings() -> None:
    raft, warnings = load(RAFT)
    assert warnings == ()
    assert [kind.name for kind in raft.kinds] == ["node"]
    assert raft.leader is not None
    assert raft.leader.confirmed_by is not None
    assert (raft.leader.confirmed_by.message, raft.leader.confirmed_by.timer) == ("heartbeat_ack", "election")
    assert raft.network == Network(loss=True, duplication=True, reordering=True)


def test_variables_have_their_types_and_initial_values() -> None:
    (kind,) = protocol("").kinds
    found = {v.name: (v.type, v.initial, v.durable) for v in kind.variables}
    assert found == {
        "term": (NAT, 0, True),
        "vote": (OptionType(NODE), None, False),
        "role": (EnumType(("follower", "candidate", "leader")), "follower", False),
        "votes": (SetType(NODE), frozenset(), False),
        "seen": (MapType(NODE, NAT), 0, False),
        "level": (IntType(-2, 2), -1, False),
    }
    assert [(t.name, t.low, t.high) for t in kind.timers] == [("patience", 1000, 120_000)]


@pytest.mark.parametrize(
    ("text", "grouped"),
    [
        ("term == 0 or term == 1 and term == 2", "term == 0 or (term == 1 and term == 2)"),
        ("not term == 0 and term == 1", "(not term == 0) and term == 1"),
        ("term == 0 implies term == 1 implies term == 2", "term == 0 implies (term == 1 implies term == 2)"),
        ("term + 2 * 3 == 7 - 1 - 1", "term + (2 * 3) == (7 - 1) - 1"),
        ("forall n in node: n.term == 0 or term == 1", "forall n in node: (n.term == 0 or term == 1)"),
        (
            "term == 0 and exists n in node: n.term == 0 or term == 1",
            "term == 0 and (exists n in node: (n.term == 0 or term == 1))",
        ),
        ("votes - {self} <= votes + votes & votes", "(votes - {self}) <= ((votes + votes) & votes)"),
        ("if term == 0 then true else term == 1 or term == 2", "if term == 0 then true else (term == 1 or term == 2)"),
    ],
)
def test_operator_precedence_matches_language_reference(text: str, grouped: str) -> None:
    assert claim(text) == claim(grouped)


def test_optional_compares_with_its_value_type() -> None:
    found = claim("vote in {none, self}")
    assert isinstance(found, OneOf)
    assert found.alternatives == (Constant(None, OptionType(NODE)), Self(NODE))
    member = claim("vote in votes")
    assert isinstance(member, Member)
    assert isinstance(claim("vote not in votes"), Not)
    assert isinstance(claim("votes <= node"), Subset)


def test_multi_variable_quantifier_is_nested() -> None:
    found = claim("forall n, m in node: n == m or n.term != m.term")
    assert isinstance(found, Quantification)
    assert isinstance(found.body, Quantification)
    assert found.variable.identity != found.body.variable.identity


def test_properties_quantify_over_in_flight_messages() -> None:
    found = claim("forall ask(t) from a to b before ask(u): t <= u and a != b")
    assert isinstance(found, MessageQuantification)
    assert (found.message, [p.type for p in found.parameters]) == ("ask", [NAT])
    assert (found.sender.type, found.receiver.type) == (NODE, NODE)
    assert found.later is not None
    message, (behind,) = found.later
    assert (message, behind.name, behind.type) == ("ask", "u", NAT)


def test_properties_quantify_over_past_leaders() -> None:
    found = protocol("leader if role == leader with token term\nsafety a: exists n led with t: n.term > t\n")
    expression = found.properties[0].expression
    assert isinstance(expression, LeaderQuantification)
    assert (expression.process.type, expression.token.type) == (NODE, NAT)
    # The clause may stand behind the property, and `led`, `with` and `before` may be names.
    behind = protocol(
        "safety a: exists led led with before: led.term > before\nleader if role == leader with token term\n"
    )
    assert isinstance(behind.properties[0].expression, LeaderQuantification)


TWO_KINDS = """protocol two
process node:
    term: nat = 0
process client:
    waiting: bool = false
message ask(term: nat) from node to node
message ping() from client to node
"""


@pytest.mark.parametrize(
    ("text", "code", "message"),
    [
        ("safety a: forall ask() from a to b: true", "E0311", "`ask` has 1 argument, not 0"),
        ("safety a: forall ask(t) from a to b before ask(): true", "E0311", "`ask` has 1 argument, not 0"),
        ("safety a: forall ping(t) from a to b: true", "E0311", "`ping` has 0 arguments, not 1"),
        (
            "safety a: forall ask(t) from a to b before ping(): true",
            "E0304",
            "`ping` and `ask` do not travel on the same link",
        ),
        ("safety a: forall aks(t) from a to b: true", "E0404", "there is no message `aks`"),
        ("safety a: forall ask(t) from a to a: true", "E0211", "`a` would shadow another local name"),
        ("safety a: forall ask(t) from a to b: t", "E0304", "unexpected type `nat`"),
        ("safety a: forall ping() from c to n: c == n", "E0304", "unexpected type `node`"),
        ("safety a: forall n led with t: true", "E0316", "`led with` needs a `leader` declaration"),
        (
            "step a: forall ask(t) from a to b: true",
            "E0310",
            "cannot quantify over messages in flight here",
        ),
        (
            "recovers a: exists ask(t) from a to b: true",
            "E0310",
            "cannot quantify over messages in flight here",
        ),
        (
            "define a(): exists ask(t) from a to b: true",
            "E0310",
            "cannot quantify over messages in flight here",
        ),
        (
            "action a at node if exists n led with t: true: pass",
            "E0310",
            "cannot quantify over past leaders here",
        ),
    ],
)
def test_invalid_message_or_leader_quantifier_is_rejected(text: str, code: str, message: str) -> None:
    (found,) = errors(f"{text}\n", TWO_KINDS)
    assert (found.code, found.message) == (code, message)


@pytest.mark.parametrize("condition", ["exists n in s: n.term > 1", "forall n in s: up(n)"])
def test_state_dependent_quorum_is_rejected(condition: str) -> None:
    (found,) = errors(f"define quorum(s: set of node): {condition}\n")
    assert found.code == "E0313"


def test_arithmetic_types_track_signedness() -> None:
    assert claim("min(term, 3) == 1").left.type == NAT  # type: ignore[attr-defined]
    assert claim("term - 1 == 1").left.type == NUMBER  # type: ignore[attr-defined]
    assert claim("level + 1 == 1").left.type == NUMBER  # type: ignore[attr-defined]


def test_sender_name_can_shadow_enum_value() -> None:
    found = protocol("on ask(t) from candidate:\n    vote := candidate\n    role := leader\n").handlers[0]
    assert isinstance(found.event, OnMessage)
    assert found.event.sender.name == "candidate"
    assert found.body[0] == Assign("vote", None, found.event.sender)


def test_the_built_in_quorum_is_the_majority_unless_defined() -> None:
    built_in = protocol("safety q: quorum(votes)\n").definition("quorum")
    assert built_in.span == NOWHERE
    assert show(built_in.body) == "2 * size(s) > size(node)"
    own = protocol("define quorum(s: set of node): size(s) >= 2\nsafety q: quorum(votes)\n")
    assert show(own.definition("quorum").body) == "size(s) >= 2"


def test_definition_owner_is_inferred_from_variables_read() -> None:
    found = protocol(
        "define leads(): role == leader\n"
        "define twice(n: nat): n + n\n"
        "safety a: forall n in node: n.leads() implies twice(n.term) >= 0\n"
    )
    assert (found.definition("leads").kind, found.definition("twice").kind) == ("node", None)
    body = found.properties[0].expression
    assert isinstance(body, Quantification)
    assert isinstance(body.body, Logical)
    assert body.body.connective is Connective.IMPLIES
    assert isinstance(body.body.left, Apply)
    assert isinstance(body.body.left.process, Local)


def test_per_process_property_applies_to_every_process() -> None:
    assert protocol("safety a: term >= 0\n").properties[0].about == "node"
    assert protocol("safety a: forall n in node: n.term >= 0\n").properties[0].about is None


def test_checks_name_sizes_and_bounds() -> None:
    found = protocol("check full:\n    3, 4 nodes, term <= 2, channel <= 1\n    5 nodes, seen <= 1\n").checks[0]
    assert [row.sizes for row in found.rows] == [((3,), (4,)), ((5,),)]
    assert found.rows[0].bounds == (Bound("node", "term", 2),)
    assert found.rows[0].channel == 1
    assert found.rows[1].bounds == (Bound("node", "seen", 1),)


def test_repeated_sizes_in_a_check_accumulate() -> None:
    assert protocol("check full: 3 nodes, 4 nodes, term <= 2, seen <= 1\n").checks[0].rows[0].sizes == ((3,), (4,))


@pytest.mark.parametrize("twice", ["term <= 2, term <= 1", "term <= 2, node.term <= 3", "channel <= 1, channel <= 2"])
def test_duplicate_bound_is_rejected(twice: str) -> None:
    (problem,) = errors(f"check full: 3 nodes, {twice}\n")
    assert (problem.code, problem.message.partition(" is ")[2]) == ("E0209", "bounded twice")


def test_network_and_fault_declarations_are_parsed() -> None:
    found = protocol("network: reordering\nfaults: crash up to 2, disk loss, pause\n")
    assert found.network == Network(loss=False, duplication=False, reordering=True)
    assert found.faults == (Fault(FaultKind.CRASH, 2), Fault(FaultKind.DISK_LOSS), Fault(FaultKind.PAUSE))
    assert protocol("").network == Network(loss=True, duplication=True, reordering=True)


def test_multiple_process_types_are_resolved() -> None:
    head = """protocol lock
process client:
    token: nat? = none
process service:
    holder: client? = none
    next_token: nat = 1
message acquire() from client to service
message grant(token: nat) from service to client
"""
    found = protocol(
        "action want at client if token == none:\n    for s in service:\n        send acquire() to s\n"
        "on acquire() from c if holder == none:\n"
        "    holder := c\n    send grant(next_token) to c\n    next_token := next_token + 1\n"
        "on grant(t) from s:\n    token := t\n"
        "safety one: forall c, d in client: c.token == d.token and c.token != none implies c == d\n"
        "check quick: 2 clients, 1 service, next_token <= 3\n",
        head,
    )
    assert [handler.kind for handler in found.handlers] == ["client", "service", "client"]
    assert found.checks[0].rows[0].sizes == ((2, 1),)


def test_coverage_points_are_handlers_and_arms() -> None:
    found = protocol(
        "on ask(t) from other if t > 0:\n"
        "    if t == term:\n        pass\n    elif t > 5:\n        unreachable\n    else:\n        term := t\n"
    )
    handler = found.handlers[0]
    assert isinstance(handler, Handler)
    assert [(point.label, point.unreachable) for point in found.points] == [
        ("on ask(t) from other if t > 0", False),
        ("if t == term", False),
        ("elif t > 5", True),
        ("else", False),
    ]
    branch = handler.body[0]
    assert isinstance(branch, If)
    assert [arm.point for arm in branch.arms] == [1, 2, 3]


def test_layout_does_not_matter() -> None:
    flat = protocol("safety a: term == 0 and role == leader implies vote == self\n")
    tall = protocol(
        "# a remark\nsafety a:\n    term == 0  # why\n    and role == leader\n    implies (vote ==\n  self)\n"
    )
    assert flat.properties == tall.properties


def test_all_type_errors_are_reported_together() -> None:
    found = errors(
        "on ask(t) from other:\n    trem := t\n    role := lead\n    if vote:\n        votes := other\n"
        "safety a: term == none\n"
        "check quick: 3 nodes, trm <= 2\n"
    )
    assert [(problem.code, problem.span.line) for problem in found] == [
        ("E0201", 12),
        ("E0201", 13),
        ("E0304", 14),
        ("E0304", 15),
        ("E0303", 16),
        ("E0201", 17),
    ]
    assert found[0].help == "did you mean `term`?"
    assert found[1].help == "did you mean `leader`?"


def test_an_unknown_local_is_reported_once() -> None:
    found = errors("on ask(t) from other:\n    let x = trem\n    term := x\n    term := x + 1\n")
    assert len(found) == 1


def test_comparison_resolves_to_operator_and_operands() -> None:
    found = claim("term <= 3")
    assert found.comparison is Comparison.LESS_EQUAL  # type: ignore[attr-defined]
    assert isinstance(found.left, Read)  # type: ignore[attr-defined]


def test_missing_timed_declaration_is_reported_once() -> None:
    text = """protocol p
process node:
    timer rest: 1 s
on timeout rest:
    reset rest
safety one: elapsed(rest) <= 1
safety two: elapsed(rest) <= 2
"""
    with pytest.raises(SpecError) as refused:
        check(Source("p.elect", text))
    (problem,) = refused.value.diagnostics
    assert (problem.code, problem.span.line) == ("E0217", 6)
    check(Source("p.elect", f"{text}timed: tick 1 s\n"))


@pytest.mark.parametrize("word", ["delay", "tick", "free"])
def test_timed_spec_rejects_reserved_timer_names(word: str) -> None:
    text = f"protocol p\nprocess node:\n    timer {word}: 1 s\non timeout {word}:\n    reset {word}\n"
    check(Source("p.elect", text))
    with pytest.raises(SpecError) as refused:
        check(Source("p.elect", f"{text}timed: tick 1 s\n"))
    assert [(problem.code, problem.span.line) for problem in refused.value.diagnostics] == [("E0209", 3)]


def test_variable_cannot_clash_with_clock_of_other_process_type() -> None:
    text = "protocol p\nprocess a:\n    timer t: 1 s\nprocess b:\n    elapsed_t: nat = 0\ntimed: tick 1 s\n"
    with pytest.raises(SpecError) as refused:
        check(Source("p.elect", text))
    assert [(problem.code, problem.span.line) for problem in refused.value.diagnostics] == [("E0209", 5)]


def test_ordering_optional_number_suggests_sentinel_value() -> None:
    text = "protocol p\nprocess node:\n    asked: nat? = none\nsafety s: asked != none implies asked > 1\n"
    with pytest.raises(SpecError) as refused:
        check(Source("p.elect", text))
    assert "use a number such as 0 instead of `none`" in refused.value.diagnostics[0].help


def test_timed_spec_rejects_names_that_clash_with_clocks() -> None:
    text = """protocol p
process node:
    elapsed_rest: bool = false
    timer rest: 1 s
message m(age: int 0..2)
TIMED
on m(a) from other:
    elapsed_rest := a == 1
    reset rest
on timeout rest:
    broadcast m(1)
"""
    check(Source("p.elect", text.replace("TIMED", "")))
    with pytest.raises(SpecError) as refused:
        check(Source("p.elect", text.replace("TIMED", "timed: tick 1 s, delay 1 s\nnetwork: loss")))
    assert [(problem.code, problem.span.line) for problem in refused.value.diagnostics] == [("E0209", 3), ("E0209", 5)]


@pytest.mark.parametrize("ends", ["", " at node", " from node"])
def test_message_between_process_types_needs_both_endpoints(ends: str) -> None:
    two = "protocol p\nprocess node\nprocess client\n"
    (problem,) = errors(f"message ask(){ends}\n", two)
    assert "from PROCESS_TYPE to PROCESS_TYPE`" in problem.help
    protocol("message ask() from client to node\n", two)


def test_duplicate_start_handler_error_suggests_merging() -> None:
    """`on start` takes no `if`."""
    (problem,) = errors("on start:\n    term := 1\non start:\n    reset patience\n")
    assert (problem.code, problem.help) == (
        "E0405",
        "move these statements into the first `on start`, which cannot have a guard",
    )
    protocol("on start:\n    term := 1\n    reset patience\n")


def test_token_may_be_a_range_without_negative_numbers():
    text = "protocol p\nprocess node:\n    given rank: distinct int {}..3\nleader if true with token rank\n"
    assert check(Source("p.elect", text.format(0)))[0].leader is not None
    with pytest.raises(SpecError) as refused:
        check(Source("p.elect", text.format(-1)))
    assert [problem.code for problem in refused.value.diagnostics] == ["E0304"]
