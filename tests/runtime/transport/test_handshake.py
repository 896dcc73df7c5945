"""Two nodes identify each other or give the reason for a refusal, and no input makes the handshake raise."""

from dataclasses import replace

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.handshake import (
    HANDSHAKE_BYTES,
    Handshake,
    ProtocolIdentity,
    Refusal,
    Terms,
    Turn,
    advance_handshake,
    opening,
)
from oneleader.runtime.transport.stats import Reason
from tests.runtime.transport.nodes import ONE, SPEC, THREE, TWO

TERMS = Terms("orders", "raft", (SPEC,), ONE, frozenset({TWO, THREE}))
OTHER = Terms("orders", "raft", (SPEC,), TWO, frozenset({ONE, THREE}))
STRANGER = Name("node", 7)


def talk(dialling: Handshake, accepting: Handshake) -> tuple[Name | Refusal, Name | Refusal]:
    """What a handshake comes to on either side."""
    said = opening(dialling)
    sides: list[Handshake | Name | Refusal] = [dialling, accepting]
    listening = 1
    while said is not None:
        state = sides[listening]
        assert isinstance(state, Handshake)
        turn = advance_handshake(state, said)
        assert turn.say is None or len(turn.say) <= HANDSHAKE_BYTES
        sides[listening], said, listening = turn.then, turn.say, 1 - listening
    first, second = sides
    assert not isinstance(first, Handshake)
    assert not isinstance(second, Handshake)
    return first, second


def test_handshake_succeeds_within_cluster() -> None:
    assert talk(Handshake(TERMS, TWO, None), Handshake(OTHER, None, None)) == (TWO, ONE)
    both = (Handshake(TERMS, TWO, frozenset({TWO})), Handshake(OTHER, None, frozenset({ONE, THREE})))
    assert talk(*both) == (TWO, ONE)


@pytest.mark.parametrize(
    ("reason", "changed", "words"),
    [
        (
            Reason.CLUSTER,
            replace(OTHER, cluster="payments"),
            "node1 is in cluster 'orders', but node2 is in 'payments'",
        ),
        (Reason.PROTOCOL, replace(OTHER, protocol="bully"), "node1 runs protocol 'raft', but node2 runs 'bully'"),
        (
            Reason.CLUSTER,
            replace(OTHER, cluster="payments", peers=frozenset({THREE})),
            "the connecting node is in cluster 'orders', but node2 is in 'payments'",
        ),
        (Reason.SPEC, replace(OTHER, spec=("00" * 32,)), f"node1 runs spec '{SPEC}', but node2 runs '{'00' * 32}'"),
        (Reason.STRANGER, replace(OTHER, peers=frozenset({THREE})), "'node1' is not a peer of node2"),
        (
            Reason.ADDRESSEE,
            replace(OTHER, me=THREE, peers=frozenset({ONE, TWO})),
            "the connection was meant for 'node2', but this is node3",
        ),
    ],
)
def test_mismatched_peer_is_rejected_with_reason(reason: Reason, changed: Terms, words: str) -> None:
    dialled, accepted = talk(Handshake(TERMS, TWO, None), Handshake(changed, None, None))
    assert isinstance(accepted, Refusal)
    assert (accepted.reason, accepted.detail, accepted.by_peer) == (reason, words, False)
    assert isinstance(dialled, Refusal)
    assert (dialled.reason, dialled.by_peer) == (reason, True)
    assert dialled.detail[:99] == words[:99]


@pytest.mark.parametrize(
    ("spec", "is_same"),
    [
        (("1:ab", "another text"), True),
        (("2:cd", "another text", "1:ab"), True),
        (("1:cd", "another text", SPEC), True),
        (("1:cd", "another text"), False),
    ],
)
def test_specs_match_if_they_share_an_identity(spec: tuple[str, ...], is_same: bool) -> None:
    terms = replace(TERMS, spec=("1:ab", SPEC))
    both = talk(Handshake(terms, TWO, None), Handshake(replace(OTHER, spec=spec), None, None))
    assert (both == (TWO, ONE)) is is_same
    both = talk(Handshake(replace(TERMS, spec=spec), TWO, None), Handshake(replace(OTHER, spec=terms.spec), None, None))
    assert (both == (TWO, ONE)) is is_same


@pytest.mark.parametrize("dialled", [None, TWO])
@pytest.mark.parametrize(
    ("entries", "more", "is_accepted"),
    [
        (7, [], False),
        (16, [], False),
        (16, [[0, 10, 0]], True),
        (16, [[0, 9, 0]], False),
        (16, [[0, 12, 0], "later"], True),
    ],
    ids=["first release", "without a release", "previous release", "older release", "next release"],
)
def test_peer_that_is_too_old_is_refused(entries, more, is_accepted, dialled):
    hello = msgspec.msgpack.decode(opening(Handshake(OTHER, ONE, None)))[:entries] + more
    outcome = advance_handshake(Handshake(TERMS, dialled, None), msgspec.msgpack.encode(hello)).then
    assert isinstance(outcome, Refusal) != is_accepted
    if not is_accepted:
        assert (outcome.reason, outcome.claimed) == (Reason.VERSION, TWO)
        assert "too old" in outcome.detail


def test_certificate_must_match_claimed_name() -> None:
    dialled, accepted = talk(Handshake(TERMS, TWO, None), Handshake(OTHER, None, frozenset({THREE})))
    assert isinstance(accepted, Refusal)
    assert accepted.reason is Reason.CERTIFICATE
    dialled, accepted = talk(Handshake(TERMS, TWO, frozenset({THREE})), Handshake(OTHER, None, None))
    assert isinstance(dialled, Refusal)
    assert (dialled.reason, dialled.by_peer) == (Reason.CERTIFICATE, False)
    assert isinstance(accepted, Refusal)
    assert (accepted.reason, accepted.by_peer) == (Reason.CERTIFICATE, True)


def test_responder_must_be_the_dialled_node() -> None:
    answer = msgspec.msgpack.decode(opening(Handshake(replace(OTHER, me=THREE), ONE, None)))
    turn = advance_handshake(Handshake(TERMS, TWO, None), msgspec.msgpack.encode(answer))
    assert isinstance(turn.then, Refusal)
    assert turn.then.reason is Reason.ADDRESSEE


@pytest.mark.parametrize("more", [[], ["of", {"another": "shape"}]])
def test_other_wire_version_is_rejected(more: list[object]) -> None:
    turn = advance_handshake(Handshake(TERMS, None, None), msgspec.msgpack.encode(["hello", 2, *more]))
    assert isinstance(turn.then, Refusal)
    assert (turn.then.reason, turn.then.detail) == (Reason.VERSION, "wire version 2, not 1")
    assert turn.say is not None
    assert msgspec.msgpack.decode(turn.say) == ["refuse", 1, "version", "wire version 2, not 1"]


def test_rejection_from_other_wire_version_is_parsed() -> None:
    body = msgspec.msgpack.encode(["refuse", 9, "mood", "not\ntoday" + "!" * 500, "more"])
    turn = advance_handshake(Handshake(TERMS, TWO, None), body)
    assert turn.say is None
    assert isinstance(turn.then, Refusal)
    assert (turn.then.reason, turn.then.by_peer) == (Reason.OTHER, True)
    assert turn.then.detail.startswith("not\\ntoday!!")
    assert len(turn.then.detail) < 120


def test_echoed_peer_text_is_short_and_printable() -> None:
    said = opening(Handshake(replace(OTHER, cluster="\x1b[2J\n" * 300), ONE, None))
    turn = advance_handshake(Handshake(TERMS, None, None), said)
    assert isinstance(turn.then, Refusal)
    assert turn.then.reason is Reason.CLUSTER
    assert turn.then.detail.isprintable()
    assert turn.say is not None
    assert len(turn.say) < HANDSHAKE_BYTES


@pytest.mark.parametrize(
    "body",
    [
        b"\xc1",
        b"GET / HTTP/1.1\r\n",
        b"\x91" * 4000,
        b"\x97\xa5hello\x01" + b"\xa1\xff" * 5,
        msgspec.msgpack.encode(["ready"]),
        msgspec.msgpack.encode(["hello", 1]),
        msgspec.msgpack.encode(["hello", 1, "orders", "raft", SPEC, ["node", -1], ["node", 0]]),
        msgspec.msgpack.encode(["hello", 1, "orders", "raft", SPEC, ["node", 2**64 - 1], ["node", "0"]]),
        msgspec.msgpack.encode(["hello", True, "orders"]),
    ],
)
def test_malformed_handshake_is_rejected(body: bytes) -> None:
    turn = advance_handshake(Handshake(TERMS, None, None), body)
    assert isinstance(turn.then, Refusal)
    assert turn.then.reason is Reason.MALFORMED
    assert turn.say is not None


def test_repeated_hello_is_rejected() -> None:
    hello = opening(Handshake(OTHER, ONE, None))
    assert hello is not None
    turn = advance_handshake(Handshake(TERMS, None, None), hello)
    assert isinstance(turn.then, Handshake)
    again = advance_handshake(turn.then, hello)
    assert isinstance(again.then, Refusal)
    assert again.then.reason is Reason.MALFORMED


VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-(2**63), 2**64 - 1) | st.text(max_size=8) | st.binary(max_size=8),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(max_size=3), inner, max_size=3),
    max_leaves=12,
)
TAGS = st.sampled_from(["hello", "ready", "refuse", "?"])


@given(
    st.binary(max_size=200)
    | st.builds(lambda tag, rest: msgspec.msgpack.encode([tag, *rest]), TAGS, st.lists(VALUES, max_size=8)),
    st.sampled_from([Handshake(TERMS, None, None), Handshake(TERMS, TWO, None), Handshake(TERMS, None, None, TWO)]),
)
def test_handshake_never_raises_on_arbitrary_input(body: bytes, handshake: Handshake) -> None:
    turn = advance_handshake(handshake, body)
    assert isinstance(turn, Turn)
    if isinstance(turn.then, Name):  # all that ends a handshake well is a hello that is right in all, or ready
        assert handshake.claimed == turn.then
        assert msgspec.msgpack.decode(body)[0] == "ready"


FIRST, SECOND, ANOTHER = (
    ProtocolIdentity("raft", (SPEC,)),
    ProtocolIdentity("second", ("1:2",)),
    ProtocolIdentity("another", ("1:3",)),
)


def terms_of(terms: Terms, runs: ProtocolIdentity, beside: ProtocolIdentity | None = None) -> Terms:
    return replace(terms, protocol=runs.protocol, spec=runs.spec, beside=beside)


def meets(one: Terms, other: Terms) -> bool:
    """Whether one node that dials another is taken by it in the end, as one or the other."""
    tries = [talk(Handshake(one, TWO, None, tried=tried), Handshake(other, None, None)) for tried in range(4)]
    return (TWO, ONE) in tries


def test_upgraded_and_old_nodes_connect_in_both_directions() -> None:
    old, new = terms_of(OTHER, FIRST), terms_of(TERMS, SECOND, beside=FIRST)
    assert meets(new, old)
    turned = terms_of(TERMS, FIRST), terms_of(OTHER, SECOND, beside=FIRST)
    assert talk(Handshake(turned[0], TWO, None), Handshake(turned[1], None, None)) == (TWO, ONE)


def test_upgrade_that_adds_constants_connects_only_to_nodes_that_agree() -> None:
    def configure(terms: Terms, constants: str) -> Terms:
        upgraded = terms_of(terms, SECOND, beside=replace(FIRST, cluster=terms.cluster))
        return replace(upgraded, cluster=f"{terms.cluster}, with {constants}")

    assert meets(configure(TERMS, "weight 1 2"), terms_of(OTHER, FIRST))
    assert meets(terms_of(TERMS, FIRST), configure(OTHER, "weight 1 2"))
    assert meets(configure(TERMS, "weight 1 2"), configure(OTHER, "weight 1 2"))
    assert not meets(configure(TERMS, "weight 1 2"), configure(OTHER, "weight 2 1"))
    assert not meets(configure(TERMS, "weight 1 2"), replace(terms_of(OTHER, FIRST), cluster="another"))


def test_two_upgrades_of_same_spec_reject_each_other() -> None:
    one, other = terms_of(TERMS, SECOND, beside=FIRST), terms_of(OTHER, ANOTHER, beside=FIRST)
    assert not meets(one, other)
    assert not meets(one, terms_of(OTHER, ANOTHER))


def test_a_node_knows_whether_a_peer_runs_the_older_spec() -> None:
    new = Handshake(terms_of(TERMS, SECOND, beside=FIRST), TWO, None, tried=1)
    for theirs, is_old in ((terms_of(OTHER, FIRST), True), (terms_of(OTHER, SECOND, beside=FIRST), False)):
        answer = advance_handshake(Handshake(theirs, None, None), opening(new) or b"").say
        assert advance_handshake(new, answer or b"").beside is is_old
