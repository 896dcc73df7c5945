"""Specs and helpers that `test_check.py` shares with other test modules."""

RAFT = "spec/protocols/raft.elect"
LARGE = "6 nodes, term <= 4"
"""More states than any limit of these tests lets pass."""
