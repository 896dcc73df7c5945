"""The PostgreSQL fence on a real server: partitions, inheritance, concurrent connections and upgrades."""

import itertools
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from oneleader.addons.fence.postgresql import build_fence_sql
from tests.addons.fence.postgresql_support import Writer, waits
from tests.runtime.fencing_support import server

__all__ = ["server"]  # a fixture

pytestmark = [pytest.mark.slow, pytest.mark.external("postgresql")]

RELEASED_SQL = Path(__file__).with_name("fence_0_1_0.sql").read_text(encoding="utf-8")
"""The output of `oneleader fence postgres orders events` in version 0.1.0."""
ISOLATION_LEVELS = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]
BARRIER = "DELETE FROM orders WHERE false"
DOCUMENTED_RESET = "INSERT INTO oneleader.fences VALUES ('leader', 3) ON CONFLICT (name) DO UPDATE SET token = 3"
HIERARCHY = """
CREATE TABLE top (id int) PARTITION BY RANGE (id);
CREATE TABLE middle PARTITION OF top FOR VALUES FROM (0) TO (10) PARTITION BY RANGE (id);
CREATE TABLE leaf PARTITION OF middle FOR VALUES FROM (0) TO (5);
CREATE TABLE sibling PARTITION OF top FOR VALUES FROM (10) TO (20);
INSERT INTO top VALUES (1), (11);
CREATE TABLE parent (id int);
CREATE TABLE other_parent (id int);
CREATE TABLE child () INHERITS (parent, other_parent);
CREATE TABLE grandchild () INHERITS (child);
INSERT INTO grandchild VALUES (1);
CREATE TABLE orders (id int);
CREATE TABLE events (id int) PARTITION BY RANGE (id);
CREATE TABLE events_1 PARTITION OF events FOR VALUES FROM (0) TO (5)
"""


class Database:
    """A database whose tables belong to the ordinary role `app`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.connections: list[Writer] = []
        self.admin = self.connect(role="postgres")
        self.version = int(self.admin.ask("SHOW server_version_num")[0]) // 10000

    def connect(self, token: int | None = None, role: str = "app") -> Writer:
        connection = Writer(self.folder, token)
        self.connections.append(connection)
        connection.ask(f"\\set VERBOSITY verbose\nSET statement_timeout = '60s'; SET ROLE {role}")
        return connection

    def apply(self, script: str, role: str = "postgres") -> str:
        """Run a script, and return its warnings."""
        output = self.connect(role=role).tries(script.rstrip(";\n"))
        assert "ERROR" not in output, output
        return output

    def fence(self, *tables: str, role: str = "postgres") -> str:
        """Fence tables, let a leader write with token 42, and return the warnings."""
        output = self.apply(build_fence_sql(tables, "leader"), role)
        self.connect(42).ask(f"DELETE FROM {tables[0]} WHERE false")
        return output

    def commit_beside_open_write(self, token: int, statement: str, isolation: str = "READ COMMITTED") -> Writer:
        """Commit `statement` while the first write with `token` is still open, and return that first connection."""
        first = self.connect(token)
        first.ask("BEGIN; INSERT INTO orders VALUES (1)")
        self.connect(token).ask(f"BEGIN ISOLATION LEVEL {isolation}; {statement}; COMMIT")
        return first

    def crash(self) -> None:
        """Restart the server without writing its buffers, and reconnect."""
        data = self.folder / "data"
        command = ["pg_ctl", "-w", "-D", str(data), "-l", str(self.folder / "log"), "-m", "immediate", "restart"]
        subprocess.run(command, user=data.stat().st_uid, cwd=self.folder, check=True, stdout=subprocess.DEVNULL)
        self.admin = self.connect(role="postgres")

    def list_writes(self, table: str, value: int = 1) -> list[str]:
        merge = (
            f"MERGE INTO {table} USING (VALUES ({value})) AS source (id) ON {table}.id = source.id "
            f"WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES ({value})"
        )
        return [
            f"INSERT INTO {table} VALUES ({value})",
            f"\n\\copy {table} FROM PROGRAM 'echo {value}'\n",
            f"UPDATE {table} SET id = id",
            f"DELETE FROM {table}",
            f"TRUNCATE {table}",
            *([merge] if self.version >= 15 else []),
        ]

    def assert_fenced(self, statements: list[str]) -> None:
        """Assert that only the current leader can run each statement."""
        for token, code in ((41, "OL412"), (None, "OL428"), (42, "")):
            connection = self.connect(token)
            for statement in statements:
                output = connection.tries(f"BEGIN; {statement}; ROLLBACK")
                assert (code in output) if code else output == "", (token, statement, output)


@pytest.fixture
def database(server: Path) -> Iterator[Database]:
    database = Database(server)
    database.admin.ask("CREATE ROLE app; GRANT ALL ON DATABASE postgres TO app; GRANT ALL ON SCHEMA public TO app")
    database.apply(HIERARCHY, "app")
    yield database
    for connection in database.connections:
        connection.end()
    cleanup = Writer(server)
    cleanup.ask("SET client_min_messages = error; DROP SCHEMA IF EXISTS oneleader CASCADE")
    assert cleanup.ask("SELECT tgname FROM pg_trigger UNION ALL SELECT evtname FROM pg_event_trigger") == []
    cleanup.ask("DROP OWNED BY app CASCADE; DROP ROLE app")
    cleanup.end()


@pytest.fixture
def subscriber(database: Database) -> Iterator[Writer]:
    """A connection to a second database that subscribes to `orders` and its fence, which is at token 42."""
    database.fence("orders")
    database.admin.ask("CREATE DATABASE subscriber; CREATE PUBLICATION fenced FOR TABLE orders, oneleader.fences")
    database.admin.ask("SELECT 1 FROM pg_create_logical_replication_slot('fenced', 'pgoutput')")
    connection = database.connect(role="postgres")
    connection.ask("\\connect subscriber\nSET client_min_messages = warning; CREATE TABLE orders (id int)")
    connection.ask(build_fence_sql(["orders"], "leader").rstrip(";\n"))
    source = f"host={database.folder} port={(database.folder / 'port').read_text()} user=postgres dbname=postgres"
    connection.ask(f"CREATE SUBSCRIPTION fenced CONNECTION '{source}' PUBLICATION fenced WITH (create_slot = false)")
    wait_for_rows(connection, "SELECT DISTINCT srsubstate FROM pg_subscription_rel", ["r"])
    yield connection
    connection.ask("DROP SUBSCRIPTION fenced;\n\\connect postgres\nDROP DATABASE subscriber; DROP PUBLICATION fenced")


def wait_for_rows(connection: Writer, query: str, expected: list[str]) -> None:
    deadline = time.monotonic() + 120
    while (rows := connection.ask(query)) != expected:
        assert time.monotonic() < deadline, rows
        time.sleep(0.02)


@pytest.mark.parametrize(("fenced", "role"), list(itertools.product(["top", "middle", "leaf"], ["postgres", "app"])))
def test_partition_is_fenced_through_every_level(database: Database, fenced: str, role: str) -> None:
    database.fence(fenced, role=role)
    writes = [write for table in ("top", "middle", "leaf") for write in database.list_writes(table)]
    database.assert_fenced([*writes, "UPDATE top SET id = 12 WHERE id = 1", "UPDATE top SET id = 2 WHERE id = 11"])
    assert (database.connect(41).tries("INSERT INTO top VALUES (12)") == "") == (fenced != "top")


@pytest.mark.parametrize("fenced", ["parent", "child", "grandchild"])
def test_child_table_is_fenced_through_every_ancestor(database: Database, fenced: str) -> None:
    database.fence(fenced, role="app")
    ancestors = ("parent", "other_parent", "child")
    changes = [write for table in ancestors for write in database.list_writes(table)[2:]]  # inserts are not routed
    database.assert_fenced([*changes, *database.list_writes("grandchild")])


@pytest.mark.parametrize(
    "ddl",
    [
        "CREATE TABLE later PARTITION OF middle FOR VALUES FROM (5) TO (10)",
        "CREATE TABLE later (id int); ALTER TABLE middle ATTACH PARTITION later FOR VALUES FROM (5) TO (10)",
        (
            "CREATE TABLE tree (id int) PARTITION BY LIST (id); CREATE TABLE later PARTITION OF tree DEFAULT; "
            "ALTER TABLE middle ATTACH PARTITION tree DEFAULT"
        ),
        "CREATE TABLE later () INHERITS (grandchild)",
        "CREATE TABLE later (id int); ALTER TABLE later INHERIT parent",
        "CREATE SCHEMA app CREATE TABLE later () INHERITS (public.parent)",
    ],
)
def test_table_added_later_is_fenced(database: Database, ddl: str) -> None:
    assert database.fence("top", "parent") == ""
    assert database.connect().ask(ddl) == []
    database.connect(42).ask("INSERT INTO later VALUES (7)")
    database.assert_fenced(database.list_writes("later", 7))


def test_without_superuser_the_gaps_are_reported_and_close_on_reapplying(database: Database) -> None:
    assert "WARNING" in database.fence("top", "parent", role="app")
    database.connect(42).ask(
        "CREATE TABLE later PARTITION OF middle DEFAULT; INSERT INTO later VALUES (7); "
        "CREATE TABLE heir () INHERITS (parent)"
    )
    database.assert_fenced([write for write in database.list_writes("later", 7) if "TRUNCATE" not in write])
    database.fence("top", role="app")
    database.assert_fenced(["TRUNCATE later", *database.list_writes("heir")])


def test_owner_and_superuser_can_apply_in_turn(database: Database) -> None:
    database.fence("top", role="app")
    assert database.apply(build_fence_sql(["orders"], "other")) == ""
    assert database.fence("top", role="app") == ""
    database.connect(1).ask("INSERT INTO orders VALUES (1); CREATE TABLE later PARTITION OF middle DEFAULT")
    database.assert_fenced(["TRUNCATE later"])


def test_child_of_another_owner_is_reported(database: Database) -> None:
    database.admin.ask("CREATE TABLE foreign_child () INHERITS (parent)")
    assert "the fence on public.foreign_child is incomplete" in database.fence("parent", role="app")


def test_foreign_partition_is_fenced_or_reported(database: Database) -> None:
    database.admin.ask(
        "CREATE FOREIGN DATA WRAPPER dummy; CREATE SERVER remote FOREIGN DATA WRAPPER dummy; "
        "CREATE FOREIGN TABLE archive PARTITION OF events DEFAULT SERVER remote"
    )
    warnings = database.apply(build_fence_sql(["events"], "leader"))
    triggers = database.admin.ask("SELECT count(*) FROM pg_trigger WHERE tgrelid = 'archive'::regclass")
    database.admin.ask("SET client_min_messages = error; DROP FOREIGN DATA WRAPPER dummy CASCADE")
    assert triggers == ["2"]
    assert ("TRUNCATE of foreign table public.archive" in warnings) == (database.version < 16)


def test_fenced_table_can_be_attached_and_detached(database: Database) -> None:
    database.fence("orders", "middle", role="app")
    owner = database.connect()
    owner.ask("ALTER TABLE events ATTACH PARTITION orders DEFAULT")
    database.assert_fenced(["INSERT INTO events VALUES (7)"])
    owner.ask("ALTER TABLE events DETACH PARTITION orders; ALTER TABLE middle ATTACH PARTITION orders DEFAULT")
    owner.ask("ALTER TABLE middle DETACH PARTITION orders")
    database.assert_fenced(["INSERT INTO orders VALUES (7)"])


def test_derived_triggers_follow_the_named_table(database: Database) -> None:
    database.fence("top")
    owner = database.connect()
    owner.ask("ALTER TABLE top DETACH PARTITION sibling; INSERT INTO sibling VALUES (12)")
    database.apply(build_fence_sql(["top"], "leader", optional=True))
    owner.ask("INSERT INTO leaf VALUES (2)")
    stale = database.connect(41)
    assert "OL412" in stale.tries("INSERT INTO leaf VALUES (2)")
    owner.ask("DROP TRIGGER oneleader_fence ON top")
    stale.ask("INSERT INTO leaf VALUES (2)")


def test_names_are_escaped_in_derived_triggers(database: Database) -> None:
    database.apply(build_fence_sql(["top"], "it's $sync$ \\ %s"))
    table = '"a\'""; %I $$"'
    database.connect(42).ask(f"CREATE TABLE {table} PARTITION OF middle DEFAULT; INSERT INTO top VALUES (7)")
    database.assert_fenced([f"TRUNCATE {table}", f"INSERT INTO {table} VALUES (7)"])
    assert database.admin.ask("SELECT name FROM oneleader.fences") == ["it's $sync$ \\ %s"]


@pytest.mark.parametrize("isolation", ISOLATION_LEVELS)
@pytest.mark.parametrize("ending", ["COMMIT", "ROLLBACK"])
def test_new_leader_does_not_wait_for_itself(database: Database, isolation: str, ending: str) -> None:
    database.fence("orders", "leaf")
    stale, first, second = database.connect(42), database.connect(50), database.connect(50)
    for connection in (stale, first, second):
        connection.ask(f"BEGIN ISOLATION LEVEL {isolation}; SELECT 1")
    first.ask("INSERT INTO orders VALUES (1)")
    second.ask("INSERT INTO top VALUES (2); COMMIT")
    first.ask(ending)
    assert "OL412" in stale.tries("INSERT INTO orders VALUES (3)")


@pytest.mark.parametrize("isolation", ISOLATION_LEVELS)
def test_snapshot_older_than_the_leaders_first_commit_can_write(database: Database, isolation: str) -> None:
    database.fence("orders")
    early = database.connect(50)
    early.ask(f"BEGIN ISOLATION LEVEL {isolation}; SELECT 1")
    database.connect(50).ask(f"BEGIN ISOLATION LEVEL {isolation}; INSERT INTO orders VALUES (1); COMMIT")
    early.ask("INSERT INTO orders VALUES (2); COMMIT")


def test_every_connection_of_a_new_leader_waits_for_older_writes(database: Database) -> None:
    database.fence("orders", "leaf")
    stale, *newer = (database.connect(token) for token in (42, 50, 50, 50))
    stale.ask("BEGIN; INSERT INTO top VALUES (1)")
    for count, connection in enumerate(newer, 1):
        connection.ask("BEGIN")
        connection.send("INSERT INTO orders VALUES (50)")
        waits(database.admin, count)
    stale.ask("INSERT INTO orders VALUES (42); COMMIT")
    assert [connection.said() for connection in newer] == ["", "", ""]
    for connection in newer:
        connection.ask("COMMIT")
    assert "OL412" in stale.tries("INSERT INTO orders VALUES (42)")
    assert database.admin.ask("SELECT token FROM oneleader.fences") == ["50", "50", "50"]  # one slot each
    assert database.admin.ask("SELECT * FROM oneleader.tokens()") == ["leader|50|50"]


def test_admission_ends_with_its_savepoint_or_token(database: Database) -> None:
    database.fence("leaf")
    writer = database.connect(42)
    writer.ask("BEGIN; SAVEPOINT start; INSERT INTO top VALUES (1); ROLLBACK TO start")
    database.connect(50).ask("INSERT INTO top VALUES (1)")
    assert "OL412" in writer.tries("INSERT INTO top VALUES (1); ROLLBACK")
    writer.ask("BEGIN; SET LOCAL oneleader.token = 50; INSERT INTO top VALUES (1); SET LOCAL oneleader.token = 42")
    assert "OL412" in writer.tries("INSERT INTO top VALUES (1); ROLLBACK")


def test_token_above_bigint_is_invalid(database: Database) -> None:
    database.fence("orders")
    assert "OL400" in database.connect().tries(f"SET oneleader.token = '{2**63}'; DELETE FROM orders")


@pytest.mark.parametrize(("installer", "upgrader"), [("postgres", "postgres"), ("app", "app"), ("app", "postgres")])
def test_upgrade_keeps_the_highest_token_and_covers_every_fenced_table(
    database: Database, installer: str, upgrader: str
) -> None:
    database.apply(RELEASED_SQL, installer)
    database.connect(42).ask("INSERT INTO orders VALUES (1)")
    database.apply(build_fence_sql(["orders"], "leader"), upgrader)
    database.assert_fenced(["INSERT INTO orders VALUES (1)", "INSERT INTO events_1 VALUES (1)"])
    database.connect(50).ask("INSERT INTO orders VALUES (1)")
    database.apply(RELEASED_SQL, installer)
    assert "OL412" in database.connect(42).tries("INSERT INTO events_1 VALUES (1)")


def test_upgrade_keeps_a_token_that_is_committed_while_it_runs(database: Database) -> None:
    database.apply(RELEASED_SQL)
    stale, leader, upgrader = database.connect(41), database.connect(42), database.connect(role="postgres")
    stale.ask("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    leader.ask("BEGIN; INSERT INTO events VALUES (1)")
    upgrader.send(build_fence_sql(["orders"], "leader").rstrip(";\n"))
    waits(database.admin, 1)
    leader.ask("COMMIT")
    assert upgrader.said() == ""
    assert "OL412" in stale.tries("INSERT INTO orders VALUES (1)")


@pytest.mark.parametrize(
    "reset",
    [
        DOCUMENTED_RESET,
        "UPDATE oneleader.fences SET token = 3 WHERE name = 'leader'",
        "UPDATE oneleader.fences SET token = 3",
        "DELETE FROM oneleader.fences WHERE name = 'leader'",
        "DELETE FROM oneleader.fences",
        "TRUNCATE oneleader.fences",
    ],
)
def test_changing_the_table_resets_the_token(database: Database, reset: str) -> None:
    database.fence("orders")
    database.commit_beside_open_write(50, BARRIER).ask("ROLLBACK")
    database.admin.ask(f"BEGIN; {reset}; ROLLBACK")
    writer = database.connect(3)
    assert "OL412" in writer.tries("INSERT INTO orders VALUES (1)")
    database.admin.ask(reset)
    writer.ask("INSERT INTO orders VALUES (1)")
    assert "OL412" in database.connect(2).tries("INSERT INTO orders VALUES (1)")


def test_fence_survives_dump_and_restore(database: Database) -> None:
    database.fence("middle")
    where = ["-h", str(database.folder), "-p", (database.folder / "port").read_text(), "-U", "postgres"]
    dump = subprocess.run(["pg_dump", *where], capture_output=True, text=True, check=True).stdout
    database.admin.ask("SET client_min_messages = error; DROP SCHEMA oneleader CASCADE; DROP OWNED BY app CASCADE")
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", *where], input=dump, text=True, check=True)
    database.connect().ask("CREATE TABLE later PARTITION OF middle DEFAULT")
    database.assert_fenced([*database.list_writes("top"), "TRUNCATE later"])


@pytest.mark.parametrize("isolation", ISOLATION_LEVELS)
def test_committed_barrier_survives_a_crash(database: Database, isolation: str) -> None:
    database.fence("orders")
    database.commit_beside_open_write(50, BARRIER, isolation)
    database.crash()
    assert "OL412" in database.connect(42).tries("INSERT INTO orders VALUES (1)")


def test_barrier_after_an_asynchronous_commit_survives_a_crash(database: Database) -> None:
    database.fence("orders")
    asynchronous, durable = database.connect(50), database.connect(50)
    asynchronous.ask(f"SET synchronous_commit = off; {BARRIER}")
    durable.ask(BARRIER)
    database.crash()
    assert "OL412" in database.connect(42).tries("INSERT INTO orders VALUES (1)")


def test_logical_subscriber_enforces_every_committed_token(database: Database, subscriber: Writer) -> None:
    assert "has written with token 42" in subscriber.tries(f"SET oneleader.token = 41; {BARRIER}")
    stale = database.connect(role="postgres")
    stale.ask("\\connect subscriber\nSET oneleader.token = 42; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    database.commit_beside_open_write(50, "INSERT INTO orders VALUES (2)").ask("ROLLBACK")
    wait_for_rows(subscriber, "TABLE orders", ["2"])
    refusal = stale.tries(f"{BARRIER}; ROLLBACK;\n\\connect postgres\n")
    assert "has written with token 50" in refusal
    assert "has written with token 50" in subscriber.tries(f"SET oneleader.token = 42; {BARRIER}")

    database.admin.ask(DOCUMENTED_RESET)
    wait_for_rows(subscriber, "SELECT * FROM oneleader.tokens()", ["leader|3|3"])
    database.admin.ask("TRUNCATE oneleader.fences")
    wait_for_rows(subscriber, "SELECT * FROM oneleader.tokens()", ["leader||"])


def test_token_is_stored_if_older_leader_committed_after_snapshot(database: Database) -> None:
    database.fence("orders")
    early = database.connect(50)
    early.ask("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    database.connect(45).ask(BARRIER)
    early.ask(f"{BARRIER}; COMMIT")
    assert database.admin.ask("SELECT max(token) FROM oneleader.fences") == ["50"]


def test_tokens_reports_a_token_that_was_rolled_back(database: Database) -> None:
    database.fence("orders")
    database.connect(50).ask(f"BEGIN; {BARRIER}; ROLLBACK")
    assert "oneleader.tokens()" in database.connect(42).tries(BARRIER)
    database.admin.ask("GRANT USAGE ON SCHEMA oneleader TO app")
    assert database.connect().ask("SELECT * FROM oneleader.tokens()") == ["leader|50|42"]


def test_reset_works_before_any_token_is_committed(database: Database) -> None:
    database.apply(build_fence_sql(["orders"], "leader"))
    database.connect(50).ask(f"BEGIN; {BARRIER}; ROLLBACK")
    database.admin.ask(DOCUMENTED_RESET)
    assert database.admin.ask("SELECT * FROM oneleader.tokens()") == ["leader|3|3"]


def test_reset_waits_for_writers_without_deadlock(database: Database) -> None:
    database.fence("orders")
    first, second, operator = database.connect(42), database.connect(42), database.connect(role="postgres")
    first.ask(f"BEGIN; {BARRIER}")
    operator.send("UPDATE oneleader.fences SET token = 60")
    waits(database.admin, 1)
    second.send(BARRIER)
    waits(database.admin, 2)
    first.ask("COMMIT")
    assert operator.said() == ""
    assert "has written with token 60" in second.said()


def test_slots_are_reused(database: Database) -> None:
    database.fence("orders")
    for token in (50, 50, 51, 52):
        database.commit_beside_open_write(token, BARRIER).ask("COMMIT")
    assert database.admin.ask("SELECT token FROM oneleader.fences") == ["52", "52"]


def test_transaction_marked_for_abort_fails_instead_of_trying_every_slot(database: Database) -> None:
    database.fence("orders")
    winner, loser = database.connect(42), database.connect(42)
    for connection in (winner, loser):
        connection.ask("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM parent")
    for connection in (winner, loser):
        connection.ask("INSERT INTO parent VALUES (1)")
    winner.ask("COMMIT")
    assert "40001" in loser.tries("SET LOCAL oneleader.token = 50; INSERT INTO orders VALUES (1)")
