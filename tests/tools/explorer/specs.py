"""Settings of shipped specs, as the page has them."""

from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import read_text
from oneleader.tools.explorer.settings import Settings


def settings(name: str, **words: str) -> Settings:
    return Settings(name=name, text=read_text(list_builtin_specs()[name]), **words)


SOUND = """protocol counter

process node:
    count: nat = 0

action raise_count:
    count := count + 1

check first: 1 node, count <= 2
check second: 2 nodes, count <= 2
"""
FAILING = {
    "second check": SOUND + "safety alone: size({n in node if n.count > 0}) < 2\n",
    "beyond the bounds": SOUND + "safety small: count < 4\n",
    "dead code": SOUND + "action idle if count < 0:\n    count := 0\n",
    "never reached": SOUND + "reachable negative: exists n in node: n.count < 0\n",
    "vacuous": SOUND + "safety empty: count < 0 implies count == 7\n",
}
"""Specs that `check` rejects, although the first size of their first check has no counterexample."""

CANDIDATES = """protocol candidates

process node:
    role: follower | candidate = follower

action stand:
    role := candidate

check quick: 3 nodes
check small: 2 nodes
"""
FAILS_WITH_TWO = CANDIDATES + "safety few: size({n in node if true}) > 2 or role == follower\n"
THREE_CANDIDATES = "size({n in node if n.role == candidate}) == 3"

SPLIT_VOTE = (
    "node1: timeout election",
    "node2 receives request_vote(1) from node1",
    "node2 crashes and restarts",
    "node3: timeout election",
    "node2 receives request_vote(1) from node3",
    "node3 receives vote(1) from node2",
    "node1 receives vote(1) from node2",
)
"""A shortest counterexample of `vote_forgotten`."""
