"""Specs and helpers that `test_murphi_specs.py` shares with other test modules."""

from dataclasses import replace

from oneleader.modelcheck.search.models import build_models, describe_sizes
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import load
from tests.spec.broken_support import BROKEN, promised

SMALLER = {
    **dict.fromkeys(
        ("paxos", "prevote", "production", "raft_log", "viewstamped", "witness", "zookeeper_election"), (2,)
    ),
    "lease": (1, 1, 1),
}
"""Sizes for Rumur, where it would take many minutes over those of the check."""
SMALLER_ROWS = {
    "etcd_raft": "2 nodes, term <= 2",
    "hashicorp_raft": "2 nodes, term <= 2",
    "nats_raft": "2 nodes, term <= 1",
    "production_register": "2 nodes, term <= 1, stored.version <= 1, stored.value <= 0",
    "zookeeper_epochs": "2 servers, accepted_epoch <= 2",
    "redis_sentinel": "2 sentinels, epoch <= 1",
    "members": "2 nodes, 1 founders, term <= 1, version <= 2",
}
"""Rows for the specs that have too many unreduced states even with two nodes."""


def build_quick_model(protocol):
    """Return the first model of a built-in spec's quick check, or a smaller one that Rumur and TLC can finish."""
    quick = next(declared for declared in protocol.checks if declared.name == "quick")
    row = SMALLER_ROWS.get(protocol.name)
    model = build_models(protocol, quick if row is None else check_from(row, protocol, "row"), Options())[0]
    return replace(model, sizes=SMALLER.get(protocol.name, model.sizes))


def model_of_broken(name: str) -> Model:
    """The model in which the header has counted."""
    protocol, _ = load(BROKEN / f"{name}.elect")
    (only,) = protocol.checks
    sizes = promised(name).sizes
    return next(model for model in build_models(protocol, only, Options()) if describe_sizes(model) == sizes)
