"""Specs and helpers that `test_checkpoint.py` shares with other test modules."""

TRIES = """
protocol tries
process client:
    tries: nat = 0
    a: int 0..20 = 0
    b: int 0..20 = 0
    c: int 0..20 = 0
    timer retry: 1 s
    timer first: 1 s .. 2 s
    timer second: 1 s .. 2 s
    timer third: 1 s .. 2 s
timed: tick 1 s, delay 1 s
network: loss
on start:
    reset retry
    reset first
    reset second
    reset third
on timeout retry if tries <= 25:
    tries := tries + 1
    reset retry
on timeout first:
    a := if tries > 18 then min(a + 1, 20) else 0
    reset first
on timeout second:
    b := if tries > 18 then min(b + 1, 20) else 0
    reset second
on timeout third:
    c := if tries > 18 then min(c + 1, 20) else 0
    reset third
recovers done within 1 min: exists x in client: x.tries > 25 and x.a + x.b + x.c < 99
"""
"""Only the search with the highest bounds is large."""
