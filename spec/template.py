"""The template for a new spec: a complete leader election that is short enough to read in one sitting."""

import keyword
import re
from pathlib import Path

from oneleader.spec.parsing.tree import RESERVED


def new_spec(name: str) -> str:
    """Return the text of a new spec with the given protocol name. It is formatted and passes its checks.

    Raises:
        ValueError: `name` is not a valid protocol name. The message suggests an alternative where possible.
    """
    if not re.fullmatch("[a-z][a-z0-9_]*", name):
        rule = "a protocol name must start with a lowercase letter and contain only a-z, 0-9 and `_`"
        stem = Path(name).stem if name.endswith(".elect") else name
        suggested = re.sub("[^a-z0-9]+", "_", stem.strip().lower()).strip("_").lstrip("0123456789_")
        advice = f"; try `{suggested}`" if suggested and not _is_reserved(suggested) else ""
        raise ValueError(f"invalid name `{name}`: {rule}{advice}" if name else f"the name is empty: {rule}")
    if _is_reserved(name):
        language = "the spec language" if name in RESERVED else "Python, the language of generated nodes"
        raise ValueError(f"invalid name `{name}`: it is reserved in {language}; try `{name}_election`")
    return _TEMPLATE.replace("{name}", name)


def _is_reserved(name: str) -> bool:
    return name in RESERVED or keyword.iskeyword(name)


_TEMPLATE = """\
protocol {name}

"Elects at most one leader per term by majority vote."

# Each node's state. Durable variables are written to disk before any message is sent; the others
# are reset by a crash. Remove `durable` from `voted_for` to see a node vote twice in one term.
process node:
    durable term: nat = 0
    durable voted_for: node? = none       # in this term
    role: follower | candidate | leader = follower
    votes: set of node = {}               # a set, so a duplicated vote counts once
    timer election: 150 ms .. 300 ms      # randomized at each reset
    timer heartbeat: 50 ms

message request_vote(term: nat)
message vote(term: nat)
message heartbeat(term: nat)
message heartbeat_ack(term: nat)

# The fault model. The checker tries each of these faults at every possible point.
network: loss, duplication, reordering
faults: restart

# The handlers. Each runs as one atomic step, uses only its own node's variables, and communicates
# with other nodes by sending messages.

on start:                                 # also runs after a restart
    reset election

on timeout election:
    term := term + 1
    role := candidate
    voted_for := self
    votes := {self}
    broadcast request_vote(term)
    reset election                        # try again if the election fails

on request_vote(t) from candidate:
    if t > term:
        catch_up(t)
    if t == term and voted_for in {none, candidate}:
        voted_for := candidate
        send vote(term) to candidate
        reset election

on vote(t) from voter if role == candidate and t == term:
    votes := votes + {voter}
    if quorum(votes):                     # more than half of all nodes
        role := leader
        stop election                     # a leader has no election timeout
        broadcast heartbeat(term)
        reset heartbeat

on timeout heartbeat if role == leader:
    broadcast heartbeat(term)             # keeps followers from starting an election
    reset heartbeat

on heartbeat(t) from sender if t >= term:
    catch_up(t)
    send heartbeat_ack(t) to sender
    reset election

on heartbeat_ack(t) from sender:
    pass                                  # the runtime counts acks: see `confirmed by`

procedure catch_up(t: nat):
    if t > term:                          # a higher term replaces the current one
        term := t
        voted_for := none
    role := follower
    votes := {}

# When a node is the leader. Its fencing token lets storage reject writes from a deposed leader.
# `elected by` gives its voters, which must be a quorum. `confirmed by` applies to generated nodes:
# a partitioned leader gets no heartbeat acks, so it soon stops reporting itself as the leader.
leader if role == leader with token term,
    elected by {n in node if n.term > term or n.term == term and n.voted_for == self},
    confirmed by heartbeat_ack from a quorum within election

# The properties. "At most one leader per token" is checked automatically, so add only what is
# specific to your protocol. A property that uses bare variable names applies to every node.
safety a_leader_voted_for_itself: role == leader implies voted_for == self
step a_term_never_decreases: next(term) >= term
reachable someone_leads: exists n in node: n.role == leader

# Cluster sizes and bounds for `oneleader check`. With `term <= 2`, later terms are not explored.
check quick: 3 nodes, term <= 2

check full:
    3 nodes, term <= 3
    4, 5 nodes, term <= 2
"""
