"""Limit a sweep over the built-in specs to a few in the gate, if no verdict's soundness depends on it."""

from pathlib import Path

import pytest

VARIED_SPECS = frozenset({"bully_timed", "lock_service", "production_members", "raft_log", "priority"})
"""These have clocks, several process types, changing members, lists of records, and constants."""


def sample_specs(specs):
    """Return a parameter for each name or path, and mark all but `VARIED_SPECS` as exhaustive."""
    return [
        pytest.param(spec, marks=() if Path(spec).stem in VARIED_SPECS else pytest.mark.exhaustive) for spec in specs
    ]
