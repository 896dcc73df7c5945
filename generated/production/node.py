# Procedures can change variables, which makes the type checker's narrowing unreliable.
# mypy: disable-error-code="comparison-overlap"
"""The state machine of a node in production: Raft leader election with PreVote, CheckQuorum and leadership
transfer.

Generated from production.elect by Oneleader. Do not edit: change the spec and generate again.

This module performs no I/O and reads no clock. Each step is a pure function of a state and an event, and returns the
new state with the effects for the runtime to perform.

Each handler in the spec becomes a function that updates `now`, the working state of the current step, and returns
whether it handled the event. The runtime calls the entry points at the end of the module.
"""

import msgspec

from oneleader.runtime.protocol.process import Confirmation, Everyone, Process, Rejoining, Timer
from oneleader.runtime.protocol.scope import PackageScope
from oneleader.runtime.protocol.steps import Step, Turn

from .messages import (
    KINDS,
    MESSAGES,
    PROTOCOL,
    SPEC_NAMES,
    SPEC_SHA256,
    Ask,
    Heartbeat,
    HeartbeatAck,
    Message,
    Newer,
    RequestVote,
    Role,
    TakeOver,
    Vote,
    Yes,
)


class State(msgspec.Struct, frozen=True):
    """The variables and armed timers of a node. Stored on disk: term, voted_for."""

    term: int = 0
    voted_for: int | None = None
    role: Role = "follower"
    backers: frozenset[int] = frozenset()
    content: bool = True
    armed: frozenset[str] = frozenset()


class Now(Turn[Message]):
    """The mutable state of a node during a step."""

    __slots__ = (
        "backers",
        "content",
        "everyone",
        "role",
        "term",
        "voted_for",
    )

    def __init__(self, me: int, everyone: Everyone, state: State) -> None:
        super().__init__(me, state.armed)
        self.everyone = everyone
        self.term: int = state.term
        self.voted_for: int | None = state.voted_for
        self.role: Role = state.role
        self.backers: frozenset[int] = state.backers
        self.content: bool = state.content

    def done(self) -> Step[State, Message]:
        """Return the finished step."""
        state = State(
            term=self.term,
            voted_for=self.voted_for,
            role=self.role,
            backers=self.backers,
            content=self.content,
            armed=self.armed,
        )
        return Step(state, tuple(self.effects))


# Definitions and procedures


def sole_node(now: Now) -> int | None:
    """production.elect:51

    define sole_node(): if node == {self} then self else none
    """
    return now.me if now.everyone["node"] == frozenset({now.me}) else None


def quorum(now: Now, s: frozenset[int]) -> bool:
    """Return whether the set is a majority."""
    return 2 * len(s) > len(now.everyone["node"])


def start_election(now: Now) -> None:
    """production.elect:71

    procedure start_election():
        term := term + 1
        role := candidate
        voted_for := self
        backers := {self}
        content := false
        send vote(term) to self               # makes every vote a message, which simplifies the proof
        broadcast request_vote(term)
        reset election
    """
    now.term = now.term + 1
    now.role = "candidate"
    now.voted_for = now.me
    now.backers = frozenset({now.me})
    now.content = False
    now.send("node", now.me, Vote(term=now.term))
    now.broadcast("node", now.everyone["node"] - {now.me}, RequestVote(term=now.term))
    now.reset("election")


def become_follower(now: Now, t: int) -> None:
    """production.elect:115

    procedure become_follower(t: nat):
        if t > term:
            term := t
            voted_for := none
        role := follower
        backers := {}
        content := false
        stop heartbeat
        reset election
    """
    if t > now.term:
        now.term = t
        now.voted_for = None
    now.role = "follower"
    now.backers = frozenset()
    now.content = False
    now.stop("heartbeat")
    now.reset("election")


# Handlers


def on_start(now: Now) -> bool:
    """production.elect:43

    on start:
        reset election
    """
    now.reset("election")
    return True


def on_timeout_election_1(now: Now) -> bool:
    """production.elect:46

    on timeout election if role == leader and quorum(backers):
        backers := {self}
        reset election
    """
    if not (now.role == "leader" and quorum(now, now.backers)):
        return False
    now.backers = frozenset({now.me})
    now.reset("election")
    return True


def on_timeout_election_2(now: Now) -> bool:
    """production.elect:54

    on timeout election:
        role := asking
        backers := {self}
        content := false
        stop heartbeat
        broadcast ask(term + 1)
        send yes(term + 1) to sole_node()
        reset election
    """
    now.role = "asking"
    now.backers = frozenset({now.me})
    now.content = False
    now.stop("heartbeat")
    now.broadcast("node", now.everyone["node"] - {now.me}, Ask(next_term=now.term + 1))
    now.send("node", sole_node(now), Yes(next_term=now.term + 1))
    now.reset("election")
    return True


def on_ask(now: Now, pre_candidate: int, t: int) -> bool:
    """production.elect:63

    on ask(t) from pre_candidate if t > term and not content and role != leader:
        send yes(t) to pre_candidate
    """
    if not (t > now.term and not now.content and now.role != "leader"):
        return False
    now.send("node", pre_candidate, Yes(next_term=t))
    return True


def on_yes(now: Now, voter: int, t: int) -> bool:
    """production.elect:66

    on yes(t) from voter if role == asking and t == term + 1:
        backers := backers + {voter}
        if quorum(backers):
            start_election()
    """
    if not (now.role == "asking" and t == now.term + 1):
        return False
    now.backers = now.backers | frozenset({voter})
    if quorum(now, now.backers):
        start_election(now)
    return True


def on_request_vote(now: Now, candidate: int, t: int) -> bool:
    """production.elect:81

    on request_vote(t) from candidate if t > term or t == term and voted_for in {none, candidate}:
        become_follower(t)
        voted_for := candidate
        send vote(t) to candidate
    """
    if not (t > now.term or t == now.term and now.voted_for in (None, candidate)):
        return False
    become_follower(now, t)
    now.voted_for = candidate
    now.send("node", candidate, Vote(term=t))
    return True


def on_vote(now: Now, voter: int, t: int) -> bool:
    """production.elect:86

    on vote(t) from voter if role == candidate and t == term:
        backers := backers + {voter}
        if quorum(backers):
            role := leader
            backers := {self}
            broadcast heartbeat(term)
            reset heartbeat
            reset election
    """
    if not (now.role == "candidate" and t == now.term):
        return False
    now.backers = now.backers | frozenset({voter})
    if quorum(now, now.backers):
        now.role = "leader"
        now.backers = frozenset({now.me})
        now.broadcast("node", now.everyone["node"] - {now.me}, Heartbeat(term=now.term))
        now.reset("heartbeat")
        now.reset("election")
    return True


def on_timeout_heartbeat(now: Now) -> bool:
    """production.elect:95

    on timeout heartbeat if role == leader:
        broadcast heartbeat(term)
        reset heartbeat
    """
    if now.role != "leader":
        return False
    now.broadcast("node", now.everyone["node"] - {now.me}, Heartbeat(term=now.term))
    now.reset("heartbeat")
    return True


def on_heartbeat_1(now: Now, sender: int, t: int) -> bool:
    """production.elect:99

    on heartbeat(t) from sender if t >= term:
        become_follower(t)
        content := true
        send heartbeat_ack(term) to sender
    """
    if t < now.term:
        return False
    become_follower(now, t)
    now.content = True
    now.send("node", sender, HeartbeatAck(term=now.term))
    return True


def on_heartbeat_2(now: Now, stale_leader: int, t: int) -> bool:
    """production.elect:106

    on heartbeat(t) from stale_leader if t < term:
        send newer(term) to stale_leader
    """
    if t >= now.term:
        return False
    now.send("node", stale_leader, Newer(term=now.term))
    return True


def on_newer(now: Now, peer: int, t: int) -> bool:
    """production.elect:109

    on newer(t) from peer if t > term:
        become_follower(t)
    """
    if t <= now.term:
        return False
    become_follower(now, t)
    return True


def on_heartbeat_ack(now: Now, peer: int, t: int) -> bool:
    """production.elect:112

    on heartbeat_ack(t) from peer if role == leader and t == term:
        backers := backers + {peer}
    """
    if not (now.role == "leader" and t == now.term):
        return False
    now.backers = now.backers | frozenset({peer})
    return True


def on_transfer(now: Now, target: int) -> bool:
    """production.elect:126

    input transfer(target: node) if role == leader and target in backers - {self}:
        send take_over(term) to target
        become_follower(term)
    """
    if not (now.role == "leader" and target in now.backers - frozenset({now.me})):
        return False
    now.send("node", target, TakeOver(term=now.term))
    become_follower(now, now.term)
    return True


def on_take_over(now: Now, old_leader: int, t: int) -> bool:
    """production.elect:130

    on take_over(t) from old_leader if t == term and role == follower:
        start_election()
    """
    if not (t == now.term and now.role == "follower"):
        return False
    start_election(now)
    return True


# Entry points


def initial(everyone: Everyone) -> State:
    """Return the state of a new node."""
    return State()


def restarted(everyone: Everyone, state: State) -> State:
    """Return the state after a crash, in which only the durable variables survive."""
    return State(
        term=state.term,
        voted_for=state.voted_for,
    )


def start(me: int, everyone: Everyone, state: State) -> Step[State, Message]:
    """Return the step of a node that starts or restarts."""
    now = Now(me, everyone, state)
    _ = on_start(now)
    return now.done()


def receive(me: int, everyone: Everyone, state: State, sender: int, message: Message) -> Step[State, Message]:
    """Return the step of a node that receives a message. An unhandled message changes nothing."""
    now = Now(me, everyone, state)
    match message:
        case Ask():
            _ = on_ask(now, sender, message.next_term)
        case Yes():
            _ = on_yes(now, sender, message.next_term)
        case RequestVote():
            _ = on_request_vote(now, sender, message.term)
        case Vote():
            _ = on_vote(now, sender, message.term)
        case Heartbeat():
            _ = on_heartbeat_1(now, sender, message.term) or on_heartbeat_2(now, sender, message.term)
        case HeartbeatAck():
            _ = on_heartbeat_ack(now, sender, message.term)
        case Newer():
            _ = on_newer(now, sender, message.term)
        case TakeOver():
            _ = on_take_over(now, sender, message.term)
        case _:
            raise TypeError(f"a node cannot receive {type(message).__name__}")
    return now.done()


def timeout(me: int, everyone: Everyone, state: State, timer: str) -> Step[State, Message]:
    """Return the step of a node whose timer fires. The timer is disarmed first."""
    now = Now(me, everyone, state)
    now.armed -= {timer}
    match timer:
        case "election":
            _ = on_timeout_election_1(now) or on_timeout_election_2(now)
        case "heartbeat":
            _ = on_timeout_heartbeat(now)
        case _:
            raise TypeError(f"a node has no timer {timer}")
    return now.done()


def transfer(me: int, everyone: Everyone, state: State, target: int) -> Step[State, Message] | None:
    """Handle an input from the application. Return None if no handler is enabled."""
    now = Now(me, everyone, state)
    return now.done() if on_transfer(now, target) else None


def leader(me: int, everyone: Everyone, state: State) -> int | None:
    """Return the fencing token if the node is the leader in this state, and otherwise None."""
    now = Now(me, everyone, state)
    return now.term if now.role == "leader" else None


def is_quorum(everyone: Everyone, some: frozenset[int]) -> bool:
    """Return whether the processes that have replied are enough to confirm leadership."""
    return quorum(Now(0, everyone, initial(everyone)), some)


PROCESS: Process[State, Message] = Process(
    protocol=PROTOCOL,
    kind="node",
    spec_sha256=SPEC_SHA256,
    spec_names=SPEC_NAMES,
    kinds=KINDS,
    initial=initial,
    state_type=State,
    message_types=MESSAGES,
    receives={
        "ask": "node",
        "yes": "node",
        "request_vote": "node",
        "vote": "node",
        "heartbeat": "node",
        "heartbeat_ack": "node",
        "newer": "node",
        "take_over": "node",
    },
    durable=(
        "term",
        "voted_for",
    ),
    names={
        "voted_for": "node",
        "backers": "node",
    },
    timers={
        "election": Timer("election", 0.3, 0.5),
        "heartbeat": Timer("heartbeat", 0.06, 0.06),
    },
    restarted=restarted,
    start=start,
    receive=receive,
    timeout=timeout,
    leader=leader,
    confirmation=Confirmation("heartbeat_ack", "election", is_quorum),
    rejoining=Rejoining(term="term", vote="voted_for"),
    shifts_terms=True,
    restarts=True,
    scope=PackageScope(spec="production.elect", sized="node", proved=((None,),)),
    arguments={
        "transfer": (("node",),),
    },
    parameters={
        "transfer": ("target",),
    },
    inputs={
        "transfer": transfer,
    },
)
