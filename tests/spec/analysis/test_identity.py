"""Specs with the same meaning have the same identity, which never changes."""

from pathlib import Path

import pytest

from oneleader.spec.analysis.identity import COMPATIBLE, RELEASED, identity, spec_names
from oneleader.spec.formatting.format import format_source
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.sweeps import sample_specs

pytestmark = pytest.mark.slow

RAFT = (ROOT / "spec/protocols/raft.elect").read_text(encoding="utf-8")
LEASE = (ROOT / "spec/protocols/lease.elect").read_text(encoding="utf-8")
SHIPPED = sorted([*(ROOT / "spec/protocols").glob("*.elect"), *(ROOT / "spec/broken").glob("*.elect")])


def identity_of(text: str) -> str:
    return identity(check(Source("changed.elect", text))[0])


def edit_spec(text: str, old: str, new: str) -> str:
    assert text.count(old) >= 1
    return text.replace(old, new)


def test_builtin_spec_identities_match_golden() -> None:
    """What differs here is refused by every node and every disk that has the older one: give the spec another name, or
    keep its older form (`spec.analysis.identity.FORM`) among the names."""
    lines = [f"{identity(load(path)[0])} {path.relative_to(ROOT).as_posix()}\n" for path in SHIPPED]
    assert_golden(Path(__file__).parents[1] / "golden" / "identities.txt", "".join(lines))


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("# written to disk before any message is sent", "# kept"),
        ("step_down", "resign"),
        ("catch_up(t", "follow(t"),
        ("on vote(t) from voter", "on vote(with_term) from voter"),
        ("message vote(term: nat)", "message vote(in_term: nat)"),
        ("safety a_leader_voted_for_itself:", "invariant it_voted_for_itself:"),
        ("reachable someone_leads: exists n in node: n.role == leader\n", ""),
        (
            "step term_never_decreases: next(term) >= term",
            "define is(t: nat): t == 0\nsafety new: is(term) or term > 0",
        ),
        ("network: loss, duplication, reordering", "network: loss"),
        ("faults: restart", "faults: crash up to 2, partition"),
        ("timer election: 300 ms .. 500 ms", "timer election: 1 s .. 2 s"),
        ("    elected by {n in node if n.term > term or n.term == term and n.voted_for == self},\n", ""),
        ("check quick: 3 nodes, term <= 2", "check other: 2 nodes, term <= 1"),
        ("follower | candidate | leader = follower", "candidate | leader | follower = follower"),
        ('"Leader election of the Raft consensus algorithm (Ongaro and Ousterhout 2014, section 5.2)."', '"Raft."'),
    ],
)
def test_identity_ignores_behaviour_preserving_edits(old: str, new: str) -> None:
    text = edit_spec(RAFT, old, new)
    if old == "on vote(t) from voter":
        text = edit_spec(text, "role == candidate and t == term", "role == candidate and with_term == term")
    assert identity_of(text) == identity_of(RAFT)


def test_identity_ignores_declaration_order() -> None:
    parts = RAFT.split("\n\n")
    first = next(at for at, part in enumerate(parts) if part.startswith("on start"))
    last = next(at for at, part in enumerate(parts) if part.startswith("leader"))
    bodies = parts[first:last]
    timeouts = [part for part in bodies if "on timeout election" in part]
    assert len(timeouts) == 2
    others = [part for part in bodies if part not in timeouts]
    again = "\n\n".join([*parts[:first], *reversed(others), *timeouts, *parts[last:]])
    assert identity_of(again) == identity_of(RAFT)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("durable voted_for", "voted_for"),
        ("durable term: nat = 0", "durable term: nat = 1"),
        ("role: follower | candidate | leader", "role: follower | candidate | leader | learner"),
        ("timer heartbeat: 100 ms", "timer heartbeat: 100 ms\n    timer other: 1 s"),
        ("message vote(term: nat)", "message vote(term: int 0..9)"),
        ("if t > term:", "if t >= term:"),
        ("voted_for in {none, candidate}", "voted_for in {none}"),
        ("term := term + 1", "term := term + 2"),
        ("votes := {self}", "votes := {}"),
        ("    if quorum(votes):", "    if size(votes) >= 2:"),
        ("send heartbeat_ack(term) to sender", "send heartbeat_ack(t) to sender"),
        ("    answered := {}\n    stop heartbeat", "    answered := {}"),
        ("with token term,", "with token term + 1,"),
        ("confirmed by heartbeat_ack from", "confirmed by vote from"),
        ("on timeout heartbeat if role == leader", "on timeout heartbeat"),
    ],
)
def test_identity_changes_with_behaviour(old: str, new: str) -> None:
    assert identity_of(edit_spec(RAFT, old, new)) != identity_of(RAFT)


def test_identity_depends_on_order_of_same_event_handlers() -> None:
    one = "on timeout rest if here: here := false\n"
    other = "on timeout rest if not gone: gone := true\n"
    head = "protocol order\nprocess node:\n    here: bool = true\n    gone: bool = false\n    timer rest: 1 s\n"
    assert identity_of(head + one + other) != identity_of(head + other + one)


def test_identity_of_timed_spec_includes_timer_durations() -> None:
    assert "timed:" in LEASE
    longer = edit_spec(LEASE, "timer lease: ", "timer lease: 1")
    assert identity_of(longer) != identity_of(LEASE)


@pytest.mark.parametrize("path", sample_specs(SHIPPED), ids=lambda path: path.stem)
def test_identity_ignores_layout_and_comments(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    bare = "\n".join(line.partition("  #")[0] for line in text.split("\n") if not line.startswith("#"))
    assert bare != text
    formatted = format_source(Source("a.elect", f"# Another.\n{text}"))
    assert identity_of(bare) == identity_of(formatted) == identity_of(text)


def test_spec_names_include_released_versions() -> None:
    again = check(Source("raft.elect", f"{RAFT}# One more line.\n"))[0]
    first, *released, own = spec_names(again)
    assert (first, own) == (COMPATIBLE[identity_of(RAFT)], again.source.sha256)
    assert tuple(released) == RELEASED[first]  # Older nodes use the first identifier that they receive.
    assert len(spec_names(check(Source("raft.elect", edit_spec(RAFT, "durable voted_for", "voted_for")))[0])) == 2


def test_identity_includes_leader_confirmation_quorum() -> None:
    text = """protocol confirmed
process node:
    leads: bool = false
    timer election: 300 ms
message pong()
define quorum(s: set of node): 2 * size(s) > size(node)
on timeout election:
    leads := true
    broadcast pong()
on pong() from other:
    reset election
leader if leads with token 1, confirmed by pong from a quorum within election
"""
    one, other = (check(Source("confirmed.elect", each))[0] for each in (text, text.replace("2 * size", "3 * size")))
    assert identity(one) != identity(other)
