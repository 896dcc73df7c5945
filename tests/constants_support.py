"""Small elections whose quorums read `given` constants."""

from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

ELECTION = """protocol p
process node:
    given {constant}
    durable voted_for: node? = none
    votes: set of node = {{}}
    leads: bool = false
message ask()
message vote()
{rule}
action stand if voted_for == none:
    voted_for := self
    send vote() to self
    broadcast ask()
on ask() from candidate if voted_for == none:
    voted_for := candidate
    send vote() to candidate
on vote() from voter:
    votes := votes + {{voter}}
    if quorum(votes):
        leads := true
leader if leads with token 1, elected by {{n in node if n.voted_for == self}}
network: loss, duplication, reordering
faults: none
check small: 3 nodes
"""
INVARIANT = """invariant sent: forall vote() from v to c: v.voted_for == c
invariant counted: forall n, v in node: v in n.votes implies v.voted_for == n
invariant backed: forall n led with t: t == 1 and quorum({v in node if v.voted_for == n})
"""
WEIGHTS = ELECTION.format(
    constant="weight: int 1..3",
    rule="""define is_heavy(): weight >= 3
define total(s: set of node): size(s) + size({n in s if n.weight >= 2}) + size({n in s if n.is_heavy()})
define quorum(s: set of node): 2 * total(s) > total(node)""",
)
ASSUMPTION = 'assume one_chief "exactly one node is the chief": size({n in node if n.chief}) == 1'
CHIEF = ELECTION.format(
    constant="chief: bool", rule=f"define quorum(s: set of node): exists n in s: n.chief\n{ASSUMPTION}"
)
"""Quorums intersect only under the assumption."""
MANY_CHIEFS = CHIEF.replace("n.chief}) == 1", "n.chief}) >= 1")


def parse(text: str) -> Protocol:
    return check(Source("p.elect", text))[0]
