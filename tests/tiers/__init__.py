"""Assign each test to the suite that runs it."""
