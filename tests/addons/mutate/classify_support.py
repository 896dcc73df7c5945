"""Specs and helpers that `test_classify.py` shares with other test modules."""

PROMISES = """protocol promises

process node:
    durable promised: node? = none
    promises: set of node = {}
    leads: bool = false
    heard: bool = false

message ask()
message promise()
message boast()

faults: restart

action stand if promised == none:
    promised := self
    promises := {self}
    broadcast ask()

on ask() from candidate if promised in {none, candidate}:
    promised := candidate
    send promise() to candidate

on promise() from voter if promised == self:
    promises := promises + {voter}
    if quorum(promises):
        leads := true
        promises := {}

on boast() from leading if not heard:
    heard := true

action speak if leads:
    broadcast boast()

leader if leads with token 1

reachable someone_leads: exists n in node: n.leads

check quick: 2 nodes
check more: 4 nodes
"""
