"""Specs and helpers that `test_certificates.py` shares with other test modules."""

from __future__ import annotations

FILES = {"certificate": "{node}.pem", "key": "{node}.key", "authority": "authority.pem"}
