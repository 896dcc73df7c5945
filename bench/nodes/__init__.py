"""Benchmarks of real nodes and locks."""
