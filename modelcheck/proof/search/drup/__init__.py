"""Obtain DRUP refutations from a SAT solver, and trim them for the checker in `trusted.certificate`."""
