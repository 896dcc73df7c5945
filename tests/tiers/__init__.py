"""Measure the tests, and assign each to the suite that runs it."""
