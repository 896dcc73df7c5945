"""Specs and helpers that `test_since.py` shares with other test modules."""

SMALL = """protocol small
process node:
    done: bool = false
    timer first: 1 s
    timer second: 2 s
    timer third: 3 s
timed
network: loss
on start:
    reset first
    reset third
on timeout first if not done:
    done := true
on timeout second: pass
on timeout third:
    reset second since first
    reset first
    reset third since second
safety fine: true
"""
