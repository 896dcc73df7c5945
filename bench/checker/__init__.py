"""Benchmarks of the model checker."""
