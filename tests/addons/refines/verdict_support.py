"""Specs and helpers that `test_verdict.py` shares with other test modules."""

CORE = """protocol core

process node:
    durable count: nat = 0
    mode: idle | busy = idle

message tick(count: nat)

network: loss, duplication, reordering
faults: restart

action work if mode == idle:
    mode := busy
    count := count + 1
    broadcast tick(count)

on tick(c) from other if c > count:
    count := c

leader if mode == busy with token count

safety counted: mode == busy implies count > 0
safety sent: forall tick(c) from a to b: c <= a.count
reachable works: exists n in node: n.mode == busy
"""

FULL = """protocol full

process node:
    durable count: nat = 0
    mode: idle | ready | busy = idle
    timer soon: 1 s

message tick(count: nat)
message hello()

network: reliable
faults: restart

on start:
    reset soon

on timeout soon if mode == idle:
    mode := ready
    broadcast hello()

on hello() from other if mode == ready and other != self:
    mode := busy
    count := count + 1
    send tick(count) to other

on tick(c) from other if c > count:
    count := c

leader if mode == busy with token count

refines core, mode = (if mode == ready then idle else mode)
"""
