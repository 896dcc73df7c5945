"""Specs and helpers that `test_recovers.py` shares with other test modules."""

FORKS = """\
protocol forks
process node:
    holds: int 0..2 = 0
    ate: bool = false
    timer hunger: 1 s
message want()
message have()
on start:
    reset hunger
on timeout hunger if holds == 0:
    holds := 1
    broadcast want()
on want() from other if holds == 0:
    send have() to other
on have() from other if holds == 1:
    holds := 2
    ate := true
safety nothing: true
reachable somebody_eats: exists n in node: n.ate
recovers eats: exists n in node: n.ate
recovers mine: ate
check quick: 2 nodes
"""
"""Each takes one and waits forever for the other's."""

COUNTS = """\
protocol counts
process node:
    count: nat = 0
action more:
    count := count + 1
safety nothing: true
recovers high: exists n in node: n.count >= 5
check low: 1 node, count <= 2
check higher: 1 node, count <= 3
check enough: 1 node, count <= 5
"""
