"""Two correct elections, and an edit of each for every kind of violation."""

SOUND = """protocol small

process node:
    durable term: nat = 0
    durable voted_for: node? = none
    role: follower | asking | candidate | leader = follower
    votes: set of node = {}
    timer election: 300 ms .. 500 ms
    timer beat: 100 ms

message ask(term: nat)
message agree(term: nat)
message request(term: nat)
message vote(term: nat)
message heartbeat(term: nat)

network: loss, duplication, reordering
faults: restart

on start:
    reset election

on timeout election if role != leader:
    role := asking
    broadcast ask(term)
    reset election

on ask(t) from peer:
    send agree(t) to peer

on agree(t) from peer if role == asking and t == term:
    term := term + 1
    role := candidate
    voted_for := self
    votes := {self}
    broadcast request(term)
    reset election

on request(t) from peer if t > term or t == term and voted_for == none:
    term := t
    role := follower
    voted_for := peer
    send vote(t) to peer
    reset election

on vote(t) from peer if role == candidate and t == term:
    votes := votes + {peer}
    if quorum(votes):
        role := leader
        reset beat

on timeout beat if role == leader:
    broadcast heartbeat(term)
    reset beat

on heartbeat(t) from peer if t >= term:
    term := t
    voted_for := peer
    role := follower
    reset election

leader if role == leader with token term

recovers elects with a quorum: exists n in node: n.role == leader

check quick: 3 nodes, term <= 1
"""


def edit(*changes, text=SOUND):
    for old, new in changes:
        assert text.count(old) == 1, old
        text = text.replace(old, new)
    return text


JAM = """input jam() if role == leader and term == 1: jammed := true
recovers serves: exists n in node: n.role == leader and not n.jammed
"""
BROKEN = {
    "two-leaders": edit(("durable voted_for", "voted_for")),
    "beyond-the-bounds": SOUND + "safety low: term < 3\n",
    "dead-end": edit(("role == asking and t == term", "role == asking and t == term and term == 0")),
    "lost-message": edit(("    broadcast ask(term)\n    reset election\n", "    broadcast ask(term)\n")),
    "livelock": edit(
        ("    timer election", "    jammed: bool = false\n    timer election"),
        (
            "    role := follower\n    voted_for := peer\n",
            "    role := follower\n    jammed := false\n    voted_for := peer\n",
        ),
    )
    + JAM,
    "never-elects": edit(
        ("role == candidate and t == term", "role == candidate and t > term"),
        ("recovers elects with a quorum: exists n in node: n.role == leader\n", ""),
    ),
}

TINY = """protocol tiny

process node ordered:
    leading: bool = false
    durable asked: bool = false
    timer retry: 300 ms

message request()
message vote()

network: loss, duplication, reordering
faults: restart

on start:
    reset retry

on timeout retry if forall n in node: n <= self:
    asked := true
    broadcast request()
    reset retry

on request() from peer:
    send vote() to peer

on vote() from peer if asked:
    leading := true

leader if leading with token 1

recovers elects: exists n in node: n.leading

check quick: 2 nodes
"""
"""Only the highest node campaigns. It has so few states that every command decides it at once."""
TINY_BROKEN = {
    "two-leaders": edit((" if forall n in node: n <= self", ""), text=TINY),
    "beyond-the-bounds": edit(
        ("    timer retry", "    round: nat = 0\n    timer retry"),
        ("    asked := true\n", "    asked := true\n    round := round + 1\n"),
        ("check quick: 2 nodes", "safety few: round < 3\ncheck quick: 2 nodes, round <= 1"),
        text=TINY,
    ),
    "dead-end": edit(("on start:\n", "on start:\n    if not asked:\n    "), text=TINY),
    "lost-message": edit(("    broadcast request()\n    reset retry\n", "    broadcast request()\n"), text=TINY),
    "livelock": edit(
        ("    timer retry", "    timer nag: 100 ms\n    timer retry"),
        ("on start:\n", "on timeout nag:\n    reset nag\n    reset retry\n\non start:\n    reset nag\n"),
        text=TINY,
    ),
    "never-elects": edit(
        ("peer if asked", "peer if asked and peer > self"),
        ("recovers elects: exists n in node: n.leading\n", ""),
        text=TINY,
    ),
}
