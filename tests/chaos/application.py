"""A service on a node: while it leads it writes its token into a table that is guarded by a fence, and for a moment
longer, as one that was paused would.

python -m tests.chaos.application NODE.TOML WRITES.DB

Without a file for the trace, it goes to standard output. The events for `tests.chaos.blocks` go to standard error.
"""

import asyncio
import contextlib
import ctypes
import logging
import os
import random
import signal
import sqlite3
import sys
import threading
import time
from collections.abc import Callable, Coroutine, Iterator
from pathlib import Path
from typing import Any

import msgspec

from oneleader.generated.production.node import PROCESS
from oneleader.runtime.configuration.reading import Settings, read_config, settings_of
from oneleader.runtime.fencing import TABLE, Fenced, fenced
from oneleader.runtime.node.api import Node, NodeFailedError, open_node
from oneleader.runtime.persistence.storage import StorageError, StorageInUseError
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.replica.replica import TakenStep
from oneleader.runtime.replica.trace import header_of, line_of, record_trace
from tests.chaos.sidecar import ask_sidecar
from tests.support.steady_inputs import INPUT, report_steadily

PERIOD = 0.01
LATE_WRITES = 20
MAX_CLEANUP_SECONDS = 0.05
"""Half of the default allowance. A stall that would use up the other half is reported."""
MIN_STALL_SECONDS = 0.025
READINESS_INTERVAL_SECONDS = 0.25
MEAN_SECONDS_BEFORE_TRANSFER = 2.0
RESOURCE = "orders"
STORE_FAILED = 3
"""The status with which a node ends whose disk has failed."""
TABLES = """
CREATE TABLE IF NOT EXISTS writes (number INTEGER PRIMARY KEY, token INTEGER, node TEXT);
CREATE TABLE IF NOT EXISTS rejected (number INTEGER PRIMARY KEY, token INTEGER, node TEXT);
"""


def open_database(path: Path) -> sqlite3.Connection:
    # A node that is stopped in the middle of a write holds up the others: they do not wait for it for long.
    connection = sqlite3.connect(path, timeout=0.05, isolation_level=None)
    with contextlib.suppress(sqlite3.OperationalError):  # a node may have no room even for that, and goes on
        connection.execute("PRAGMA synchronous = OFF")  # not what is tested here
    return connection


def create_tables(path: Path) -> None:
    """Makes the tables, before there is any node."""
    with contextlib.closing(open_database(path)) as connection:
        connection.execute("PRAGMA journal_mode = WAL")
        connection.executescript(TABLE + ";" + TABLES)


def write(connection: sqlite3.Connection, token: int, name: str) -> None:
    """Write once behind the fence, or note the refusal. A wait for the database counts as a stall of the process."""
    before = time.monotonic()
    with contextlib.suppress(sqlite3.OperationalError):  # locked, or its disk is full
        try:
            with fenced(connection, RESOURCE, token):
                connection.execute("INSERT INTO writes (token, node) VALUES (?, ?)", (token, name))
        except Fenced:
            connection.execute("INSERT INTO rejected (token, node) VALUES (?, ?)", (token, name))
    if (now := time.monotonic()) - before > MIN_STALL_SECONDS:
        report("stalled", now, now - before)


def count_writes(path: Path) -> int:
    """How many writes were taken."""
    with contextlib.closing(sqlite3.connect(path)) as connection:
        return int(connection.execute("SELECT count(*) FROM writes").fetchone()[0])


def report(event: str, *numbers: float) -> None:
    os.write(2, f"\n{event} {' '.join(f'{number:.6f}' for number in numbers)}\n".encode())


def report_stalls() -> None:
    """Report when the process is not scheduled. A thread keeps running if the runtime blocks the event loop."""
    while True:
        before = time.monotonic()
        time.sleep(PERIOD)
        if (now := time.monotonic()) - before > PERIOD + MIN_STALL_SECONDS:
            report("stalled", now, now - before)


async def report_readiness(node: Node) -> None:
    while True:
        if node.assess_readiness().ready:
            report("ready", time.monotonic())
        await asyncio.sleep(READINESS_INTERVAL_SECONDS)


async def follow_addresses(node: Node, config: Path) -> None:
    """Reload the addresses whenever the file has changed. A signal could kill a process that is still starting."""
    changed_at = 0
    while node.electorate is None:
        if changed_at != (changed_at := config.stat().st_mtime_ns):
            node.reload_addresses(read_config(config).members)
        await asyncio.sleep(READINESS_INTERVAL_SECONDS)


async def transfer_at_random(node: Node) -> None:
    while True:
        await asyncio.sleep(random.expovariate(1 / MEAN_SECONDS_BEFORE_TRANSFER))
        if node.token() is not None and await node.transfer():
            report("transferred", time.monotonic())


async def serve(node: Node, connection: sqlite3.Connection) -> None:
    name = str(node.settings.me)
    late: set[asyncio.Task[None]] = set()
    try:
        async for term in node.leadership():
            async with term as token:
                entered_at = time.monotonic()
                if node.token() == token:  # Otherwise, the process was paused before it read the clock.
                    report("entered", entered_at, token)
                try:
                    while True:
                        write(connection, token, name)
                        await asyncio.sleep(PERIOD)
                finally:
                    await asyncio.sleep(random.uniform(0.0, MAX_CLEANUP_SECONDS))
                    report("exited", time.monotonic())
            task = asyncio.create_task(_too_late(connection, term.token, name))
            late.add(task)
            task.add_done_callback(late.discard)
    finally:
        for task in late:  # The caller is about to close the connection.
            task.cancel()


async def _too_late(connection: sqlite3.Connection, token: int, name: str) -> None:
    """What a leader would do that has not looked at the clock."""
    for _ in range(LATE_WRITES):
        write(connection, token, name)
        await asyncio.sleep(2 * PERIOD)


@contextlib.contextmanager
def piped(settings: Settings, process: Process[Any, Any]) -> Iterator[Callable[[TakenStep], None]]:
    """As `record_trace`, to standard output."""
    encode = msgspec.json.Encoder(order="deterministic").encode

    def put(line: object) -> None:
        rest = encode(line) + b"\n"
        while rest:
            rest = rest[os.write(1, rest) :]

    def record(took: TakenStep) -> None:
        if took.number == 1:
            put(header_of(process, settings.config.cluster, settings.me, settings.sizes, settings.founders))
        put(line_of(took))

    yield record


async def main(
    config: Path,
    writes: Path,
    process: Process[Any, Any] = PROCESS,
    beside: Callable[[Node], Coroutine[Any, Any, None]] | None = None,
) -> int:
    """Runs the service, and something `beside` it."""
    logging.basicConfig(level=logging.WARNING, format="%(asctime)s %(message)s")
    logging.getLogger("oneleader").setLevel(logging.INFO)
    logging.getLogger("oneleader.runtime").setLevel(logging.WARNING)
    settings = settings_of(msgspec.structs.replace(read_config(config), http="127.0.0.1:0"), {"node": process})
    trace = settings.config.trace
    record = record_trace(Path(trace), settings, process) if trace is not None else piped(settings, process)
    node: Node | None = None
    threading.Thread(target=report_stalls, daemon=True).start()
    try:
        with contextlib.closing(open_database(writes)) as connection:
            async with open_node(settings, process, record, has_services=True) as node:
                work = [report_readiness(node), transfer_at_random(node), *([] if beside is None else [beside(node)])]
                work += [report_steadily(node, pause_seconds=4 * PERIOD)] if INPUT in process.inputs else []
                work.append(ask_sidecar(node, report))
                more = [asyncio.create_task(coroutine) for coroutine in (*work, follow_addresses(node, config))]
                try:
                    await serve(node, connection)
                finally:
                    for task in more:
                        task.cancel()
    except StorageInUseError:
        raise
    except StorageError as problem:
        print(problem, file=sys.stderr)
        return STORE_FAILED
    except NodeFailedError as problem:
        if node is None or not isinstance(node.replica.failure, StorageError):
            raise
        print(problem, file=sys.stderr)
        return STORE_FAILED
    return 0


def locate_clock(config: Path) -> Path:
    """Return the file that has the error of a node's time of day, in seconds, while there is one."""
    return config.with_suffix(".clock")


def follow_clock(path: Path) -> None:
    read_time = time.time_ns

    def read_wrong_time() -> int:
        try:
            return read_time() + int(path.read_text(encoding="utf-8")) * 10**9
        except FileNotFoundError:
            return read_time()

    time.time_ns = read_wrong_time


def end_with_parent() -> None:
    """Where the system can do that: nothing is left of a run that was killed, not even what it had stopped."""
    if sys.platform == "linux":
        parent_died = 1
        ctypes.CDLL(None).prctl(parent_died, signal.SIGKILL)


if __name__ == "__main__":
    end_with_parent()
    follow_clock(locate_clock(Path(sys.argv[1])))
    with contextlib.suppress(KeyboardInterrupt):
        sys.exit(asyncio.run(main(Path(sys.argv[1]), Path(sys.argv[2]))))
