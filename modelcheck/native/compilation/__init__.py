"""Arrange C code into translation units, compile them into shared libraries, and cache the results."""
