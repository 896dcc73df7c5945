"""Specs and helpers that `test_murphi_specs.py` shares with other test modules."""

from __future__ import annotations

from oneleader.modelcheck.search.checks import Options
from oneleader.modelcheck.search.models import build_models, describe_sizes
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.typecheck import load
from tests.spec.broken_support import BROKEN, promised

SMALLER = {
    **dict.fromkeys(
        ("paxos", "prevote", "production", "raft_log", "viewstamped", "witness", "zookeeper_election"), (2,)
    ),
    "lease": (1, 1, 1),
}
"""Sizes for Rumur, where it would take many minutes over those of the check."""


def model_of_broken(name: str) -> Model:
    """The model in which the header has counted."""
    protocol, _ = load(BROKEN / f"{name}.elect")
    (only,) = protocol.checks
    sizes = promised(name).sizes
    return next(model for model in build_models(protocol, only, Options()) if describe_sizes(model) == sizes)
