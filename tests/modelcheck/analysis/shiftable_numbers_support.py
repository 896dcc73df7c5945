"""Specs and helpers that `test_shiftable_numbers.py` shares with other test modules."""

COUNTER = """\
protocol counter
process node:
    durable term: nat = 0
    durable other: nat = 0
    level: int 0..3 = 0
    seen: nat? = none
    heard: map from node to nat = 0
    timer tick: 1 s
message tell(term: nat, more: nat)
on start:
    reset tick
on timeout tick:
    term := term + 1
    broadcast tell(term, other)
    reset tick
on tell(t, o) from sender if t > term:
    term := t
    ANYTHING
safety nothing: true
"""
