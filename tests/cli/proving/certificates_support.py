"""Specs and helpers that `test_certificates.py` shares with other test modules."""

FILES = {"certificate": "{node}.pem", "key": "{node}.key", "authority": "authority.pem"}
