"""Measurement code and servers that the benchmarks and the tests share."""
