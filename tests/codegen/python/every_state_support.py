"""Specs and helpers that `test_every_state.py` shares with other test modules."""

from pathlib import Path

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.semantics.model import Model
from tests.codegen.python.emitted import protocol_at


def model_at(path: Path) -> Model:
    """The model of the smallest check of a protocol, the first one."""
    protocol = protocol_at(path)
    row = protocol.checks[0].rows[0]
    sizes = row.sizes[0]
    limits = compute_caps(protocol, sizes, row.bounds)
    return Model(protocol, sizes, limits, protocol.network, protocol.faults, row.channel or 1)
