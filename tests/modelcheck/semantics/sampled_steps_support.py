"""Specs and helpers that `test_sampled_steps.py` shares with other test modules."""

FAILS = """protocol fails
process node:
    durable count: int 0..2 = 0
    seen: map from node to int 0..2 = 0
    timer tick: 1 s
    timer tock: 1 s
message more(by: int 0..2)
network: loss
faults: crash, disk loss
on start:
    reset tick
on timeout tick:
    count := count + 1
    broadcast more(count + 1)
    reset tock
    stop tock
on timeout tock:
    unreachable
on more(by) from other if by != 1:
    seen[other] := seen[other] + by
input ask(by: int 0..2) if by > count:
    assert by != 2 or count == 0
    stop tick
    reset tock
action nothing if count == 1:
    pass
check small: 2 nodes, channel <= 1
"""
