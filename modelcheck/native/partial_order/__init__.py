"""Partial order reduction: the explorer whose states stand for all that their processes can do unheard."""
