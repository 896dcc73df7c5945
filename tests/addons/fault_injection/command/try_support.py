"""Specs and helpers that `test_try.py` shares with other test modules."""

from tests.paths import ROOT

ELECTORS = ROOT / "tests/addons/fault_injection/command/electors"
