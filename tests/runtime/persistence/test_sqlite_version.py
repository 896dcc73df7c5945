"""Old SQLite libraries.

To test a real one, set ONELEADER_TEST_SQLITE to the path of its `libsqlite3.so.0` (Linux only)."""

import os
import re
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cli.main import main
from oneleader.runtime.fencing import Fenced, SQLiteTokens, fenced
from oneleader.runtime.persistence.sqlite_version import UnsupportedSQLiteError
from oneleader.runtime.persistence.storage import Identity, Storage
from oneleader.runtime.protocol.process import Name
from tests.paths import ROOT

NEWER_SYNTAX = re.compile(
    r"\b(sqlite_(temp_)?schema|ON CONFLICT|RETURNING|STRICT|VACUUM INTO|OVER|FILTER|iif|TRUE|FALSE|pragma_\w+)\b",
    re.IGNORECASE,
)
CONFIG = """
cluster = "orders"
node = "node1"
state = "node1.state"
members = { node1 = "127.0.0.1:1", node2 = "127.0.0.1:2", node3 = "127.0.0.1:3" }
"""


def use_sqlite(folder: Path) -> None:
    """Run every SQL statement of the state file and of the fences."""
    for spec in (("old",), ("new", "old")):
        with Storage.open(folder / "state", Identity("raft", spec, "orders", {"node": 3}, Name("node", 0))) as storage:
            storage.store({"term": spec[0].encode()})
            assert storage.load() == {"term": spec[0].encode()}
    tokens = SQLiteTokens(folder / "fence")
    for token in (1, 1, 2, 3):
        if tokens._reserve("all", token, "request"):
            tokens._settle("all", token, "request", is_accepted=token < 3)
    connection = sqlite3.connect(folder / "fence")
    with pytest.raises(Fenced), fenced(connection, "all", 1):
        pass
    connection.close()


def test_statements_use_no_newer_syntax(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    statements: list[str] = []
    connect = sqlite3.connect

    def connect_traced(*arguments: object, **options: object) -> sqlite3.Connection:
        connection = connect(*arguments, **options)
        connection.set_trace_callback(statements.append)
        return connection

    monkeypatch.setattr(sqlite3, "connect", connect_traced)
    use_sqlite(tmp_path)
    assert "VACUUM" in statements
    assert [text for text in statements if not text.startswith("--") and NEWER_SYNTAX.search(text)] == []


@pytest.mark.parametrize("options", [[], ["--check"]])
def test_unsupported_sqlite_is_reported_before_any_file_is_created(
    options: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 7, 17))
    monkeypatch.chdir(tmp_path)
    Path("node.toml").write_text(CONFIG)
    assert main({"node": PROCESS}, [*options, "node.toml"]) == 2
    assert "3.7.17" in caplog.text
    assert "3.13.0" in caplog.text
    with pytest.raises(UnsupportedSQLiteError):
        SQLiteTokens("fence")
    assert [path.name for path in tmp_path.iterdir()] == ["node.toml"]


@pytest.mark.external("old-sqlite")
def test_storage_works_with_real_old_sqlite_library(tmp_path: Path) -> None:
    # Python's extension module may need symbols that the old library lacks; the usual library supplies them.
    usual = next(word for word in Path("/proc/self/maps").read_text().split() if "/libsqlite3.so" in word)
    environment = {**os.environ, "LD_PRELOAD": f"{os.environ['ONELEADER_TEST_SQLITE']} {usual}"}
    program = (
        "import pathlib, sqlite3, sys; from tests.runtime.persistence.test_sqlite_version import use_sqlite; "
        "use_sqlite(pathlib.Path(sys.argv[1])); print(sqlite3.sqlite_version)"
    )
    done = subprocess.run(
        [sys.executable, "-c", program, str(tmp_path)], env=environment, cwd=ROOT, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout.strip() != sqlite3.sqlite_version
