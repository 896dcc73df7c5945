"""What the Raft paper demands of an election, sentence by sentence, is what the shipped spec does.

The sentences are those of section 5.2 of "In Search of an Understandable Consensus Algorithm (Extended Version)" by
Diego Ongaro and John Ousterhout, in their order; each is named by a few of its words. A demand looks at the end of a
run that the reference semantics takes. The same run ends differently in a spec in which one place is changed."""

from collections.abc import Callable
from dataclasses import dataclass

import pytest

from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Name, State, Value
from oneleader.modelcheck.semantics.reference import get_leader_token, process_state
from oneleader.modelcheck.semantics.sampled_steps import sample_steps
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check
from oneleader.tools.explorer.steps import Replayer
from tests.paths import ROOT

pytestmark = pytest.mark.slow

RAFT = (ROOT / "spec" / "protocols" / "raft.elect").read_text(encoding="utf-8")

STAND_1, STAND_2, STAND_3 = (f"node{number}: timeout election" for number in (1, 2, 3))
ELECTED = (STAND_1, "node2 receives request_vote(1) from node1", "node1 receives vote(1) from node2")
"""After this, the first node leads in term 1."""


@dataclass(frozen=True)
class Ran:
    """The end of a run, and what its last step sent."""

    trace: Trace

    @property
    def state(self) -> State:
        last = self.trace.steps[-1].state if self.trace.steps else self.trace.start
        assert last is not None
        return last

    def of(self, number: int, variable: str) -> Value:
        """A variable of `node1`, `node2`, ..."""
        kind = self.trace.model.protocol.kinds[0]
        place = [one.name for one in kind.variables].index(variable)
        return process_state(self.trace.model, self.state, Name("node", number - 1)).values[place]

    def role(self, number: int) -> str:
        return str(self.of(number, "role"))

    def armed(self, number: int, timer: str) -> bool:
        kind = self.trace.model.protocol.kinds[0]
        place = [one.name for one in kind.timers].index(timer)
        return process_state(self.trace.model, self.state, Name("node", number - 1)).armed[place]

    def leaders(self) -> int:
        names = self.trace.model.names[0]
        return sum(get_leader_token(self.trace.model, self.state, name) is not None for name in names)

    def sent(self) -> set[tuple[str, int]]:
        """The messages of the last step, and to whom they went."""
        return {(packet.message, packet.receiver.number + 1) for packet in self.trace.steps[-1].sent}


def protocol_of(text: str) -> Protocol:
    return check(Source("raft.elect", text))[0]


def ran(text: str, keys: tuple[str, ...], nodes: int) -> Ran:
    """A run, as far as it goes: what would change nothing is no step."""
    protocol = protocol_of(text)
    model = build_models(protocol, check_from(f"{nodes} nodes, term <= 3", protocol, "test"), Options())[0]
    return Ran(Replayer(model).replay(keys).trace)


@dataclass(frozen=True)
class Demand:
    words: str
    keys: tuple[str, ...]
    holds: Callable[[Ran], bool]
    old: str
    new: str
    nodes: int = 3


DEMANDS = (
    Demand(
        "begin as followers",
        (),
        lambda end: {end.role(number) for number in (1, 2, 3)} == {"follower"},
        "leader = follower",
        "leader = candidate",
    ),
    Demand(
        "periodic heartbeats",
        (*ELECTED, "node1: timeout heartbeat"),
        lambda end: end.sent() == {("heartbeat", 2), ("heartbeat", 3)} and end.armed(1, "heartbeat"),
        "if role == leader:\n    broadcast heartbeat(term)\n    reset heartbeat\n",
        "if role == leader:\n    broadcast heartbeat(term)\n",
    ),
    Demand(
        "begins an election",
        (STAND_1,),
        lambda end: end.role(1) == "candidate",
        "on timeout election if role != leader:",
        "on timeout election if role == candidate:",
    ),
    Demand(
        "increments its current term",
        (STAND_1,),
        lambda end: (end.of(1, "term"), end.role(1)) == (1, "candidate"),
        "    term := term + 1\n",
        "",
    ),
    Demand(
        "votes for itself",
        (STAND_1,),
        lambda end: end.of(1, "voted_for") == 0 and end.of(1, "votes") == frozenset({0}),
        "    voted_for := self\n",
        "",
    ),
    Demand(
        "RequestVote RPCs in parallel",
        (STAND_1,),
        lambda end: end.sent() == {("request_vote", 2), ("request_vote", 3)},
        "broadcast request_vote(term)",
        "send request_vote(term) to self",
    ),
    Demand(
        "continues in this state until",
        (STAND_1, STAND_2, "node1 receives request_vote(1) from node2"),
        lambda end: end.role(1) == "candidate",
        "    if t == term and voted_for",
        "    step_down()\n    if t == term and voted_for",
    ),
    Demand(
        "votes from a majority",
        ELECTED,
        lambda end: end.role(1) == "candidate",
        "    if quorum(votes):",
        "    if size(votes) >= 2:",
        nodes=5,
    ),
    Demand(
        "for the same term",
        (*ELECTED[:2], STAND_1, ELECTED[2]),
        lambda end: (end.of(1, "term"), end.role(1)) == (2, "candidate"),
        "if role == candidate and t == term:",
        "if role == candidate:",
    ),
    Demand(
        "first-come-first-served",
        (STAND_1, STAND_2, "node3 receives request_vote(1) from node1", "node3 receives request_vote(1) from node2"),
        lambda end: end.of(3, "voted_for") == 0,
        "if t == term and voted_for in {none, candidate}:",
        "if t == term:",
    ),
    Demand(
        "at most one candidate can win",
        (
            *(STAND_1, STAND_2),
            *("node3 receives request_vote(1) from node1", "node4 receives request_vote(1) from node2"),
            *("node1 receives vote(1) from node3", "node2 receives vote(1) from node4"),
        ),
        lambda end: end.leaders() <= 1,
        "    if quorum(votes):",
        "    if 2 * size(votes) >= size(node):",
        nodes=4,
    ),
    Demand("becomes leader", ELECTED, lambda end: end.leaders() == 1, "        role := leader\n", ""),
    Demand(
        "establish its authority",
        ELECTED,
        lambda end: end.sent() == {("heartbeat", 2), ("heartbeat", 3)},
        "        broadcast heartbeat(term)\n",
        "",
    ),
    Demand(
        "at least as large as",
        (STAND_3, *ELECTED, "node3 receives heartbeat(1) from node1"),
        lambda end: end.role(3) == "follower",
        "on heartbeat(t) from sender if t >= term:",
        "on heartbeat(t) from sender if t > term:",
    ),
    Demand(
        "rejects the RPC",
        (*ELECTED, STAND_3, STAND_3, "node3 receives heartbeat(1) from node1"),
        lambda end: (end.of(3, "term"), end.role(3)) == (2, "candidate"),
        "on heartbeat(t) from sender if t >= term:",
        "on heartbeat(t) from sender:",
    ),
    Demand(
        "votes could be split",
        (STAND_1, STAND_2, STAND_3, STAND_1),
        lambda end: end.of(1, "term") == 2 and end.sent() == {("request_vote", 2), ("request_vote", 3)},
        "on timeout election if role != leader:",
        "on timeout election if role == follower:",
    ),
    Demand(
        "restarts its randomized election timeout",
        (STAND_1,),
        lambda end: end.armed(1, "election"),
        "    broadcast request_vote(term)\n    reset election\n",
        "    broadcast request_vote(term)\n",
    ),
)


@pytest.mark.parametrize("demand", DEMANDS, ids=lambda demand: demand.words)
def test_raft_spec_meets_each_rule_of_the_paper(demand: Demand) -> None:
    assert demand.holds(ran(RAFT, demand.keys, demand.nodes))
    assert RAFT.count(demand.old) == 1
    assert not demand.holds(ran(RAFT.replace(demand.old, demand.new), demand.keys, demand.nodes))


# What no single run shows ---------------------------------------------------------------------------------------------


def resets_election_timer(text: str, message: str) -> bool:
    """Whether whoever accepts this message waits for a whole election timeout again."""
    protocol = protocol_of(text)
    model = build_models(protocol, check_from("3 nodes, term <= 2", protocol, "test"), Options())[0]
    received = [one for one in sample_steps(model, 1000, 300).samples if one.step.packet is not None]
    accepted = [one for one in received if one.step.packet.message == message and one.sent]
    assert accepted
    return all("election" in one.reset for one in accepted)


@pytest.mark.parametrize(
    ("message", "old"),
    [
        ("heartbeat", "    send heartbeat_ack(term) to sender\n    reset election\n"),
        ("request_vote", "        send vote(term) to candidate\n        reset election\n"),
    ],
)
def test_heartbeat_or_granted_vote_resets_election_timer(message: str, old: str) -> None:
    assert resets_election_timer(RAFT, message)
    assert RAFT.count(old) == 1
    assert not resets_election_timer(RAFT.replace(old, old.replace("reset election", "pass")), message)


def starters(text: str) -> set[str]:
    """The events by which a node comes to be a candidate."""
    protocol = protocol_of(text)
    model = build_models(protocol, check_from("3 nodes, term <= 2", protocol, "test"), Options())[0]
    role = [one.name for one in protocol.kinds[0].variables].index("role")
    return {
        one.step.name
        for one in sample_steps(model, 1000, 300).samples
        if one.after is not None and one.before.values[role] != "candidate" and one.after.values[role] == "candidate"
    }


def test_only_election_timeout_starts_election() -> None:
    assert starters(RAFT) == {"election"}
    hasty = f"{RAFT}\naction stand_at_once if role == follower:\n    term := term + 1\n    role := candidate\n"
    assert starters(hasty) == {"election", "stand_at_once"}


def drawn(text: str) -> bool:
    """Whether an election timeout is one of several."""
    (timer,) = (one for one in protocol_of(text).kinds[0].timers if one.name == "election")
    return timer.low < timer.high


def test_randomized_election_timeouts_come_from_a_fixed_interval() -> None:
    assert drawn(RAFT)
    assert not drawn(RAFT.replace("timer election: 300 ms .. 500 ms", "timer election: 300 ms"))
