"""Benchmarks that inject faults, and count how many the self-checks, the tests and the specs' properties detect."""
