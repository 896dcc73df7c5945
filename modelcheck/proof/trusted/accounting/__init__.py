"""List what a proof must cover, from the spec and the claim alone, and find what its obligations leave out.

This package imports nothing from the code that builds obligations. It deliberately repeats some of that code's
decisions, so that a mistake in either place withholds the verdict.
"""
