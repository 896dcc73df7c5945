"""A small election, and what may become of it in the next version."""

from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

VOTES = """protocol votes

process node:
    durable term: nat = 0
    durable voted_for: node? = none
    leads: bool = false
    backers: set of node = {}
    timer election: 300 ms .. 500 ms

message request_vote(term: nat)
message vote(term: nat)

network: loss, duplication, reordering
faults: restart

on start:
    reset election

on timeout election:
    term := term + 1
    voted_for := self
    leads := false
    backers := {self}
    broadcast request_vote(term)
    reset election

on request_vote(t) from candidate if t > term or t == term and voted_for in {none, candidate}:
    if t > term:
        leads := false
        backers := {}
    term := t
    voted_for := candidate
    send vote(t) to candidate

on vote(t) from voter if t == term and voted_for == self:
    backers := backers + {voter}
    if quorum(backers):
        leads := true

leader if leads with token term

check quick: 3 nodes, term <= 2
"""

CHOICES = VOTES.replace("protocol votes", "protocol choices").replace("voted_for", "choice")
"""Keeps its votes under another name."""

FOUNDED = VOTES.replace("protocol votes", "protocol founded").replace(
    "    leads: bool", "    durable members: set of node = founders\n    leads: bool"
)
"""A spec with `founders`."""

PLEAS = VOTES.replace("protocol votes", "protocol pleas").replace("request_vote", "plea")
"""Asks for votes with a message that nobody knows yet."""

_BEFORE, _, _AFTER = VOTES.replace("protocol votes", "protocol asks_first").partition("on request_vote")
ASKS_FIRST = (
    _BEFORE.replace("message vote(term: nat)\n", "message vote(term: nat)\nmessage confirm(term: nat)\n")
    + """on request_vote(t) from candidate if t > term or t == term and voted_for in {none, candidate}:
    send vote(t) to candidate

on vote(t) from voter if t == term and voted_for == self:
    send confirm(t) to voter

on confirm(t) from candidate if t > term or t == term and voted_for in {none, candidate}:
    if t > term:
        leads := false
        backers := {}
    term := t
    voted_for := candidate
    send confirmed(t) to candidate

on confirmed(t) from voter if t == term and voted_for == self:
    backers := backers + {voter}
    if quorum(backers):
        leads := true

leader if leads with token term
message confirmed(term: nat)
check quick: 3 nodes, term <= 2
"""
)
"""A vote promises nothing any more: a second question does."""


def protocol(text: str) -> Protocol:
    return check(Source("spec.elect", text))[0]
