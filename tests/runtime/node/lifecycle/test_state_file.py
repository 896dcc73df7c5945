"""`--check` rejects the state files that the node rejects, and changes nothing."""

import contextlib
import sqlite3
import subprocess
import sys
import tomllib
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cli.main import main
from oneleader.runtime.cluster.rejoin import rollback_detection
from oneleader.runtime.configuration.reading import Config, ConfigError, settings_of
from oneleader.runtime.node.lifecycle import state_file
from oneleader.runtime.persistence.recovery_advice import Recovery, advise_on_lost_state
from oneleader.runtime.persistence.storage import Identity, Storage, StorageInUseError
from oneleader.runtime.protocol.process import Name

pytestmark = pytest.mark.slow

IDENTITY = Identity("raft", PROCESS.spec, "orders", {"node": 3}, Name("node", 0))
CONFIG = """
cluster = "orders"
node = "node1"
state = "node1.state"
members = { node1 = "127.0.0.1:1", node2 = "127.0.0.1:2", node3 = "127.0.0.1:3" }
"""
CHECK = ["--check", "node.toml"]


@pytest.fixture
def state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    Path("node.toml").write_text(CONFIG)
    return tmp_path / "node1.state"


def create(path: Path, fields: dict[str, bytes] | None = None, **identity: object) -> None:
    with Storage.open(path, replace(IDENTITY, **identity)) as storage:
        storage.store(fields or {"term": msgspec.msgpack.encode(7)})


def execute(path: Path, statement: str) -> None:
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
        connection.execute(statement)


def read_directory(path: Path) -> dict[str, tuple[bytes, int]]:
    return {file.name: (file.read_bytes(), file.stat().st_mtime_ns) for file in path.iterdir() if file.is_file()}


CANNOT_REJOIN = replace(PROCESS, rejoining=None)
DAMAGED: dict[str, Callable[[Path], object]] = {
    "empty": Path.touch,
    "text": lambda path: path.write_text("text " * 200),
    "journal only": lambda path: (create(path), path.unlink()),
    "truncated": lambda path: (create(path), path.write_bytes(path.read_bytes()[:600])),
    "checksum": lambda path: (create(path), execute(path, "UPDATE kept SET value = x'08' WHERE name = 'term'")),
    "wal": lambda path: (create(path), execute(path, "PRAGMA journal_mode = WAL")),
    "wrong type": lambda path: create(path, {"term": msgspec.msgpack.encode("seven")}),
    "unknown field": lambda path: create(path, {"epoch": msgspec.msgpack.encode(7)}),
    "undecodable ages": lambda path: create(path, {rollback_detection.ROW: b"\xc1"}),
    "size": lambda path: create(path, sizes={"node": 5}),
}
MISPLACED: dict[str, Callable[[Path], object]] = {
    "directory": Path.mkdir,
    "application": lambda path: execute(path, "CREATE TABLE orders (id)"),
    "format": lambda path: (create(path), execute(path, "PRAGMA user_version = 99")),
    "cluster": lambda path: create(path, cluster="payments"),
    "process": lambda path: create(path, process=Name("node", 1)),
    "spec": lambda path: create(path, spec=("other",)),
}


@pytest.mark.parametrize("fault", [*DAMAGED, *MISPLACED])
def test_check_rejects_what_the_node_rejects(fault: str, state: Path, caplog: pytest.LogCaptureFixture) -> None:
    (DAMAGED | MISPLACED)[fault](state)
    before = read_directory(state.parent)
    process = CANNOT_REJOIN if fault == "journal only" else PROCESS
    assert main({"node": process}, CHECK) == 2
    assert read_directory(state.parent) == before
    assert main({"node": process}, ["node.toml"]) == 2
    checked, started = caplog.messages
    assert checked.replace(f"{state.parent}/", "") == f"state: {started}".replace(f"{state.parent}/", "")
    problem, *advice = started.splitlines()
    assert state.name in problem
    assert all(len(line) <= 120 for line in advice)
    assert len("".join(advice)) <= 500
    assert "docs/" not in started
    if fault == "size":
        assert "Change the number of nodes" in started
    elif fault in DAMAGED:
        assert "`members replace" in started
        assert "It rejoins" in started
        assert "reset the fencing tokens" in started


def test_check_rejects_a_state_identified_as_an_older_copy(state: Path, caplog: pytest.LogCaptureFixture) -> None:
    create(
        state, {rollback_detection.ROW: msgspec.msgpack.encode(rollback_detection.StoredAges(found_by=Name("node", 1)))}
    )
    assert main({"node": CANNOT_REJOIN}, CHECK) == 2
    assert "start over" in caplog.text
    assert main({"node": PROCESS}, CHECK) == 0


def test_check_accepts_a_deleted_state_file_if_the_node_can_rejoin(state: Path) -> None:
    DAMAGED["journal only"](state)
    before = read_directory(state.parent)
    assert main({"node": PROCESS}, CHECK) == 0
    assert read_directory(state.parent) == before


def test_check_rejects_a_large_foreign_file(state: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(state_file, "MAX_FOREIGN_FILE_BYTES", 1024)
    create(state)
    assert main({"node": PROCESS}, CHECK) == 0
    state.write_bytes(bytes(2048))
    assert main({"node": PROCESS}, CHECK) == 2


def test_check_does_not_rename_the_spec_in_a_valid_state(state: Path) -> None:
    create(state, spec=PROCESS.spec[-1:])
    before = read_directory(state.parent)
    assert main({"node": PROCESS}, CHECK) == 0
    assert read_directory(state.parent) == before


def test_check_accepts_a_state_that_needs_crash_recovery(state: Path) -> None:
    create(state)
    crash = (
        "import os, sqlite3; db = sqlite3.connect('node1.state'); db.execute('PRAGMA cache_size = 1'); "
        "db.execute('UPDATE kept SET value = zeroblob(200000)'); os._exit(0)"
    )
    subprocess.run([sys.executable, "-c", crash], check=True)
    before = read_directory(state.parent)
    assert len(before[state.name][0]) > 200_000
    assert main({"node": PROCESS}, CHECK) == 0
    assert read_directory(state.parent) == before


def test_check_rereads_a_state_that_changes(state: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    create(state)
    read_files, torn = state_file._read_files, [(bytes(600), None)]
    monkeypatch.setattr(state_file, "_read_files", lambda path: torn.pop() if torn else read_files(path))
    assert main({"node": PROCESS}, CHECK) == 0


def test_check_works_while_the_state_is_in_use(state: Path) -> None:
    command = [sys.executable, "-m", "oneleader.generated.raft", *CHECK]
    with Storage.open(state, IDENTITY) as storage:
        assert subprocess.run(command, capture_output=True).returncode == 0
        Path("node.toml").write_text(CONFIG.replace("orders", "payments"))
        assert subprocess.run(command, capture_output=True).returncode == 2
        storage.store({"term": msgspec.msgpack.encode(8)})
        with pytest.raises(StorageInUseError):
            Storage.open(state, IDENTITY)


@pytest.mark.parametrize(
    ("recovery", "remedy"),
    [
        (None, "`members replace node2 "),
        (Recovery(members_change=True), "`members replace node2 "),
        (Recovery(("lsn",)), "`confirm-restored CONFIG lsn=VALUE`"),
        (Recovery(), "`tokens-above`"),
    ],
)
def test_advice_names_a_remedy_that_keeps_the_spec(recovery: Recovery | None, remedy: str) -> None:
    advice = advise_on_lost_state(Name("node", 1), recovery)
    assert remedy in advice
    assert "production" not in advice


def test_check_says_whether_the_configuration_is_valid(state: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main({"node": PROCESS}, CHECK) == 0
    assert capsys.readouterr().out.endswith("\nthe configuration is valid\n")
    state.write_bytes(bytes(2048))
    assert main({"node": PROCESS}, CHECK) == 2
    assert "is valid" not in capsys.readouterr().out


@pytest.mark.parametrize(("value", "is_valid"), [("18b896b2a10a", True), ("18b896", False), ("1:18b896b2a10a", False)])
def test_previous_spec_must_be_a_text_hash(value: str, is_valid: bool) -> None:
    document = {**tomllib.loads(CONFIG), "previous-spec": value}
    with contextlib.nullcontext() if is_valid else pytest.raises(ConfigError, match=r"^previous-spec: "):
        settings_of(msgspec.convert(document, Config), {"node": PROCESS})
