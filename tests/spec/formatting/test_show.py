import pytest

from oneleader.spec.formatting.show import show, show_duration, show_value
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import BOOL, NAT, EnumType, MapType, OptionType, ProcessType, SetType, Type, Value
from tests.spec.formatting.show_support import SPEC


def parse_and_show(text: str) -> str:
    protocol, _ = check(Source("shown.elect", SPEC.format(expression=text)))
    return show(protocol.properties[0].expression)


@pytest.mark.parametrize(
    "text",
    [
        "role == leader",
        "forall n, m in node: n.role == leader and m.role == leader and n.term == m.term implies n == m",
        "forall n in node: exists m in node: n.term <= m.term",
        "exists n in {n2 in node if n2.role == leader}: up(n) and n.armed(election) or armed(election)",
        "next(term) >= term",
        "(term == 1 implies term == 2) implies term == 3",
        "term == 1 implies term == 2 implies term == 3",
        "(term == 1 or term == 2) and not (term == 3 and term == 4)",
        "term - (1 - 2) - 3 == -term * (2 + 3)",
        "(exists n in node: n.term == 1) and forall n2 in node: n2.term == 1",
        "term == 1 and (exists n in node: n.term == 1) or term == 2",
        "term == 1 or exists n in node: n.term == 1",
        "(if role == leader then term else 0) + 1 == 1",
        "term == if role == leader then 1 else 2",
        "voted_for not in {none, self} or self not in votes",
        "votes + {self} - (node & votes) <= node",
        "size(votes) + min(term, 2) < max(1, 2)",
        "quorum(votes) or ahead(successor(self)) and successor(self).ahead(predecessor(self))",
        "acks[successor(self)] == successor(self).acks[self]",
        "votes == {}",
        "(term == 1) == true",
        "false",
    ],
)
def test_minimal_expression_is_shown_unchanged(text: str) -> None:
    assert parse_and_show(text) == text


LOOKS = SPEC.replace("step shown", "invariant shown").replace("hello(t)", "hello(t, w)") + (
    "\nleader if role == leader with token term\n"
)
LOOKS = LOOKS.replace("(term: nat)", "(term: nat, whom: node)").replace("hello(term)", "hello(term, self)")


@pytest.mark.parametrize(
    "text",
    [
        "forall hello(t, w) from a to b: t >= a.term and b != w",
        "(exists hello(t, w) from a to b: t == 1) or term == 1",
        "term == 1 or exists hello(t, w) from a to b before hello(t2, w2): t == t2 and w != w2",
        "forall n led with t: forall m led with u: n == m or t != u",
        "(forall n led with t: t > 0) and exists n led with t: n.term > t",
        "size({n in node if exists hello(t, w) from a to b: n == w}) == 1",
    ],
)
def test_message_and_leader_quantifiers_are_shown_unchanged(text: str) -> None:
    protocol, _ = check(Source("shown.elect", LOOKS.format(expression=text)))
    assert show(protocol.properties[0].expression) == text


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("((term)) == (1)", "term == 1"),
        ("self.role == leader", "role == leader"),
        ("forall n in node: forall m in node: n == m", "forall n, m in node: n == m"),
        ("node >= votes", "votes <= node"),
        ("not (self in votes)", "self not in votes"),
        ("0 - term == 1", "-term == 1"),
    ],
)
def test_show_shortens_redundant_syntax(text: str, shown: str) -> None:
    assert parse_and_show(text) == shown


NODE = ProcessType("node")


@pytest.mark.parametrize(
    ("value", "of", "shown"),
    [
        (True, BOOL, "true"),
        (7, NAT, "7"),
        ("leader", EnumType(("follower", "leader")), "leader"),
        (0, NODE, "node1"),
        (None, OptionType(NODE), "none"),
        (2, OptionType(NODE), "node3"),
        (frozenset({2, 0}), SetType(NODE), "{node1, node3}"),
        (frozenset(), SetType(NODE), "{}"),
        ((0, 4), MapType(NODE, NAT), "{node1: 0, node2: 4}"),
        ((None, 1), MapType(NODE, OptionType(NODE)), "{node1: none, node2: node2}"),
    ],
)
def test_values_are_shown_in_the_syntax_of_the_language(value: Value, of: Type, shown: str) -> None:
    assert show_value(value, of) == shown


def test_long_durations_are_shown_to_the_last_digit() -> None:
    assert [show_duration(length) for length in (100_000_100, 1_234_567_000)] == ["100000.1 s", "1234567 s"]
