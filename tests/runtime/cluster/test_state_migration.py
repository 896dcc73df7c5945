"""A process that finds the state of one that ran another spec."""

import importlib
import sqlite3
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import msgspec
import pytest

from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.runtime.cluster.state_migration import (
    describe_predecessor_state,
    find_concurrent_predecessor,
    make_migration,
)
from oneleader.runtime.persistence.storage import ForeignStateError, Identity, Storage, StorageError
from oneleader.runtime.protocol.process import Name, Process
from oneleader.spec.analysis.identity import spec_names
from oneleader.spec.analysis.upgrade import compare_for_upgrade, parse_initializers
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.modelcheck.upgrades.specs import CHOICES, FOUNDED, VOTES, protocol
from tests.successor import SPEC, successor

pytestmark = pytest.mark.slow

ME, EVERYONE, SIZES = Name("node", 0), {"node": frozenset(range(3))}, {"node": 3}
OLD = Identity("votes", spec_names(protocol(VOTES)), "blue", SIZES, ME)
NOTE = b"of the node"


@pytest.fixture
def process(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Process[Any, Any]:
    """Emitted from a spec that keeps its votes under another name."""
    old, new = protocol(VOTES), protocol(CHOICES)
    going = compare_for_upgrade(old, new, parse_initializers(["choice = voted_for"], old, new))
    (tmp_path / "emitted_choices").mkdir()
    for module in generate_package(new, follows=(going, True)):
        (tmp_path / "emitted_choices" / module.name).write_text(module.text, encoding="utf-8")
    monkeypatch.syspath_prepend(str(tmp_path))
    for name in [name for name in sys.modules if name.startswith("emitted_choices")]:
        monkeypatch.delitem(sys.modules, name)
    found: Process[Any, Any] = importlib.import_module("emitted_choices.node").PROCESS
    return found


def left_by_the_old_one(path: Path, **fields: object) -> None:
    with Storage.open(path, OLD) as state:
        state.store({name: msgspec.msgpack.encode(value) for name, value in fields.items()} | {"states met": NOTE})


def opened(path: Path, process: Process[Any, Any], cluster: str = "blue") -> dict[str, Any]:
    own = Identity(process.protocol, process.spec, cluster, SIZES, ME)
    with Storage.open(path, own, inherited=describe_predecessor_state(process, own, ME, EVERYONE)) as state:
        found = state.load()
    assert found.pop("states met") == NOTE
    return {name: msgspec.msgpack.decode(value) for name, value in found.items()}


def test_migration_carries_over_durable_state(tmp_path: Path, process: Process[Any, Any]) -> None:
    left_by_the_old_one(tmp_path / "state", term=7, voted_for=2)
    assert opened(tmp_path / "state", process) == {"term": 7, "choice": 2}
    assert opened(tmp_path / "state", process) == {"term": 7, "choice": 2}  # its own by now
    with pytest.raises(ForeignStateError, match="holds the state of another protocol"):
        Storage.open(tmp_path / "state", OLD)


def test_migration_keeps_founders_when_membership_never_changed(tmp_path: Path) -> None:
    old, new = load(SPEC)[0], load(successor(tmp_path))[0]
    with load_modules(
        new, {one.name: one.text for one in generate_package(new, follows=(compare_for_upgrade(old, new), True))}
    ) as modules:
        process = modules["node"].PROCESS
        taken = make_migration(process, process.predecessor, ME, {**EVERYONE, "founders": frozenset({0, 1})})
        assert taken({"term": b"\x07"}) == {"term": b"\x07"}


def test_empty_state_migrates_to_empty_state(tmp_path: Path, process: Process[Any, Any]) -> None:
    left_by_the_old_one(tmp_path / "state")
    assert opened(tmp_path / "state", process) == {}


def test_migration_rejects_state_of_another_cluster(tmp_path: Path, process: Process[Any, Any]) -> None:
    left_by_the_old_one(tmp_path / "state", term=7)
    before = (tmp_path / "state").read_bytes()
    with pytest.raises(ForeignStateError, match="cluster"):
        opened(tmp_path / "state", process, "green")
    assert (tmp_path / "state").read_bytes() == before


def test_failed_migration_keeps_old_state(
    tmp_path: Path, process: Process[Any, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    left_by_the_old_one(tmp_path / "state", term=7, voted_for=2)

    def fails(*_: object) -> None:
        raise sqlite3.OperationalError("no room")

    with monkeypatch.context() as patch:
        patch.setattr("oneleader.runtime.persistence.database.build_checksum_row", fails)
        with pytest.raises(StorageError):
            opened(tmp_path / "state", process)
    with Storage.open(tmp_path / "state", OLD) as state:
        assert msgspec.msgpack.decode(state.load()["term"]) == 7


def test_migration_copies_all_record_fields() -> None:
    old = load(list_builtin_specs()["paxos"])[0]
    new = check(Source("new", old.source.text.replace("promised", "pledged")))[0]
    going = compare_for_upgrade(old, new, parse_initializers(["pledged = promised"], old, new))
    text = next(one.text for one in generate_package(new, follows=(going, True)) if one.name == "predecessor.py")
    assert '"pledged_round": now.promised_round,\n        "pledged_proposer": now.promised_proposer,' in text


def test_old_spec_peers_are_accepted_only_if_upgrade_was_checked(process: Process[Any, Any]) -> None:
    before = process.predecessor
    assert before is not None
    beside, understood = find_concurrent_predecessor(process)
    assert beside is not None and beside.protocol == "votes"
    assert understood(msgspec.msgpack.encode([1, 0, ["vote", 2]]))
    assert not understood(msgspec.msgpack.encode([1, 0, ["another", 2]]))
    assert find_concurrent_predecessor(replace(process, predecessor=replace(before, side_by_side=False)))[0] is None


@pytest.mark.parametrize(
    ("founders", "refusal"),
    [
        ({0, 1, 2}, ""),
        ({0, 1}, "found `3 node`.\nSet `founders` to exactly the previous members"),
        ({0, 1, 3}, '"node1", "node2", "node3"'),
    ],
)
def test_migration_requires_founders_to_match_fixed_members(tmp_path: Path, founders: set[int], refusal: str) -> None:
    old, new = protocol(VOTES), protocol(FOUNDED)
    left_by_the_old_one(tmp_path / "state", term=7)
    files = {
        one.name: one.text for one in generate_package(new, follows=(compare_for_upgrade(old, new, talk=False), False))
    }
    with load_modules(new, files) as modules:
        process = modules["node"].PROCESS
        own = Identity(process.protocol, process.spec, "blue, founded by some", {"node": len(founders)}, ME)
        before = describe_predecessor_state(process, own, ME, {**EVERYONE, "founders": frozenset(founders)})
        if refusal:
            with pytest.raises(ForeignStateError, match=refusal):
                Storage.open(tmp_path / "state", own, inherited=before)
        with Storage.open(tmp_path / "state", OLD if refusal else own, inherited=None if refusal else before) as state:
            assert state.load()["term"] == b"\x07"


def test_changed_founders_are_reported(tmp_path: Path) -> None:
    Storage.open(tmp_path / "state", replace(OLD, cluster="blue, founded by node1, node4")).close()
    with pytest.raises(ForeignStateError, match="Restore the `founders` that the node was started with"):
        Storage.open(tmp_path / "state", replace(OLD, cluster="blue, founded by node1, node2"))
