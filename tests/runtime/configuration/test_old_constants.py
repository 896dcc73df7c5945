"""State files across an upgrade that adds, keeps or drops `given` constants."""

import contextlib

import msgspec
import pytest

from oneleader import api
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.runtime.configuration.reading import load_settings
from oneleader.runtime.node.lifecycle.state_file import open_state
from oneleader.runtime.persistence.storage import ForeignStateError
from oneleader.spec.analysis.upgrade import IncompatibleSpecsError, compare_for_upgrade, parse_initializers
from oneleader.spec.diagnostics import SpecError

RANK, ZONE = "given rank: int 1..3", "given zone: east | west"
RANKS, ZONES = {"rank": {"node1": 3, "node2": 1}}, {"zone": {"node1": "west", "node2": "east"}}


def declare(*members):
    lines = "".join(f"    {member}\n" for member in members)
    return api.parse(
        f"protocol p\nprocess node:\n{lines}    durable term: nat = 0\naction stand: term := term + 1\n"
        "leader if term > 0 with token term\n"
    )


@contextlib.contextmanager
def open_with(path, spec, given, old=None, begin=()):
    follows = old and (compare_for_upgrade(old, spec, parse_initializers(begin, old, spec)), True)
    with load_modules(spec, {module.name: module.text for module in generate_package(spec, follows=follows)}) as loaded:
        config = {"cluster": "c", "state": path, "members": ["node1=a:1", "node2=b:1"], "given": given}
        settings = load_settings(
            config | {"actions": [], "exclusive": False}, {"node": loaded["node"].PROCESS}, "node1"
        )
        with open_state(settings, loaded["node"].PROCESS, path) as storage:
            yield storage


def read_variables(storage):
    return {name: msgspec.msgpack.decode(value) for name, value in storage.load().items() if " " not in name}


@pytest.mark.parametrize(
    ("before", "old_values", "after", "new_values"),
    [
        ((), {}, (RANK,), RANKS),
        ((RANK,), RANKS, (), {}),
        ((RANK,), RANKS, (RANK, "other: bool = false"), RANKS),
        ((ZONE,), ZONES, (RANK,), RANKS),
    ],
    ids=["added", "dropped", "kept", "replaced"],
)
def test_state_is_migrated(tmp_path, before, old_values, after, new_values):
    old, new, path = declare(*before), declare(*after), tmp_path / "state"
    with open_with(path, old, old_values) as storage:
        storage.store({"term": msgspec.msgpack.encode(7)})
    for given in (old_values | new_values, new_values):
        with open_with(path, new, given, old) as storage:
            assert read_variables(storage) == {"term": 7}


@pytest.mark.parametrize("after", [(), (RANK, ZONE)], ids=["dropped", "kept"])
def test_constant_cannot_change_in_an_upgrade(tmp_path, after):
    old, path = declare(RANK), tmp_path / "state"
    with open_with(path, old, RANKS):
        pass
    changed = {"rank": {"node1": 1, "node2": 3}} | (ZONES if after else {})
    with pytest.raises(ForeignStateError, match=r"\[given\]"), open_with(path, declare(*after), changed, old):
        pass
    with open_with(path, old, RANKS):
        pass


def test_initializer_reads_the_configured_constant(tmp_path):
    old, new, path = declare(RANK), declare("durable level: int 1..3 = 1"), tmp_path / "state"
    with open_with(path, old, RANKS):
        pass
    with open_with(path, new, RANKS, old, ["level = rank"]) as storage:
        assert read_variables(storage) == {"level": 3}


def test_constant_has_no_initializer():
    with pytest.raises(SpecError):
        parse_initializers(["rank = 2"], declare(), declare(RANK))


def test_constant_cannot_become_a_variable_of_the_same_name():
    with pytest.raises(IncompatibleSpecsError):
        compare_for_upgrade(declare(RANK), declare("durable rank: int 1..3 = 1"))
