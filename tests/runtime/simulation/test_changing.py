"""Emitted nodes of two specs in one simulated cluster, each of which changes to the other spec and back at restarts."""

import importlib
import sys
from pathlib import Path
from random import Random
from typing import Any

import pytest

from oneleader.codegen.python.package import generate_package
from oneleader.runtime.cluster.state_migration import describe_predecessor_state
from oneleader.runtime.persistence.storage import Identity
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.protocol.wire import name_in
from oneleader.runtime.simulation.cluster import Cluster, TwoLeadersError, cluster_of
from oneleader.runtime.simulation.world import Link
from oneleader.spec.analysis.upgrade import compare_for_upgrade, parse_initializers
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.typecheck import load
from tests.modelcheck.upgrades.specs import CHOICES, VOTES, protocol

pytestmark = pytest.mark.slow

SIZES = {"node": 3}
Pair = tuple[Process[Any, Any], Process[Any, Any]]


def emitted(folder: Path, patch: pytest.MonkeyPatch, name: str, old: Protocol, new: Protocol, *begin: str) -> Any:
    """A node of the new spec that takes the place of one of the old spec."""
    going = compare_for_upgrade(old, new, parse_initializers(begin, old, new))
    (folder / name).mkdir()
    for module in generate_package(new, follows=(going, True)):
        (folder / name / module.name).write_text(module.text, encoding="utf-8")
    patch.syspath_prepend(str(folder))
    for known in [one for one in sys.modules if one.partition(".")[0] == name]:
        patch.delitem(sys.modules, known)
    return importlib.import_module(f"{name}.node").PROCESS


def change(cluster: Cluster, name: Name, to: Process[Any, Any]) -> None:
    """Stops a node, and starts it with another spec from what it has on disk."""
    cluster.kill(name)
    member = cluster.members[name]
    if member.process.protocol != to.protocol:
        before = describe_predecessor_state(
            to, Identity(to.protocol, to.spec, "test", SIZES, name), name, cluster.everyone
        )
        assert before is not None
        member.disk.fields = dict(before.taken(member.disk.fields))
        member.process = to
    cluster.start(name)
    arrive = cluster.network.receivers[name]

    def understood(sender: Name, payload: bytes) -> None:
        """The others write to a node only what it knows, or will take no notice of."""
        if name_in(payload) in {*to.message_types, *(to.predecessor.messages if to.predecessor else ())}:
            arrive(sender, payload)

    cluster.network.receivers[name] = understood


def tokens_of(both: Pair, seed: int, seconds: int = 40) -> set[int]:
    """With which tokens nodes lead while all of them change again and again. Raises TwoLeadersError."""
    random = Random(seed)
    link = Link(0.001, 0.01, loss=0.1, duplication=0.1, late=0.1)
    cluster = cluster_of({"node": both[0]}, SIZES, seed, link, started=False)
    for name in cluster.members:
        change(cluster, name, both[0])
    for _ in range(seconds):
        cluster.run(random.uniform(0.2, 1.8))
        change(cluster, random.choice(list(cluster.members)), random.choice(both))
    cluster.close()
    return set(cluster.led)


def test_upgrades_and_rollbacks_keep_one_leader_per_token(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    raft, production = (load(list_builtin_specs()[name])[0] for name in ("raft", "production"))
    back = emitted(tmp_path, monkeypatch, "changing_raft", production, raft)
    out = emitted(tmp_path, monkeypatch, "changing_production", raft, production)
    for seed in range(8):
        assert len(tokens_of((back, out), seed)) >= 5


def test_upgrade_that_forgets_votes_elects_two_leaders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    old, new = protocol(VOTES), protocol(CHOICES)
    back = emitted(tmp_path, monkeypatch, "forgetful_votes", new, old)
    out = emitted(tmp_path, monkeypatch, "forgetful_choices", old, new)
    with pytest.raises(TwoLeadersError):
        _ = [tokens_of((back, out), seed) for seed in range(200)]
