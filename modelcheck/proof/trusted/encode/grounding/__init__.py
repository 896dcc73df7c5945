"""Eliminate quantifiers at a fixed size, for the SAT solver and the bounded model checker."""
