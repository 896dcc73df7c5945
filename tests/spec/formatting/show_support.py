"""Specs and helpers that `test_show.py` shares with other test modules."""

SPEC = """protocol shown

process node ordered:
    term: nat = 0
    voted_for: node? = none
    role: follower | leader = follower
    votes: set of node = {{}}
    acks: map from node to nat = 0
    timer election: 100 ms

message hello(term: nat)

on start:
    reset election

on timeout election:
    broadcast hello(term)

on hello(t) from sender if t > term:
    term := t

define ahead(other: node): term > acks[other]

network: loss

step shown:
    {expression}
"""
