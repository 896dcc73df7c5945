"""Compare `oneleader.Lock` with the lock of redis-py, and count what many locks need in one process.

    python -m bench.nodes.locks [--save bench/results/locks.json] [--shown FILE] [--document]

The libraries take turns on the same server, so that the load on the machine affects both alike. Requires Linux.
"""

import argparse
import contextlib
import logging
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import msgspec
import psycopg
import redis

import oneleader
from bench.support.measure import describe_machine
from bench.support.servers import RedisServer
from bench.support.tables import document, markdown_table
from tests.support.postgresql import run_postgresql

COMMAND = "python -m bench.nodes.locks"
MAX_RATIO = 2.0
TTL_SECONDS = 10
HANDOVERS_PER_ROUND = 5
HOLD_SECONDS = 5.0

type Guard = Callable[[], contextlib.AbstractContextManager[object]]


class Comparison(msgspec.Struct, frozen=True):
    """The median seconds of one operation."""

    operation: str
    server: str
    oneleader: float
    redis_py: float


class Usage(msgspec.Struct, frozen=True):
    """What a process needs while it holds `locks` locks. `cpu` is 1.0 for a full core."""

    store: str
    locks: int
    threads: int
    connections: int
    cpu: float


class Results(msgspec.Struct, frozen=True):
    machine: str
    comparisons: list[Comparison]
    usages: list[Usage]


@contextlib.contextmanager
def run_redis(*, is_durable: bool) -> Iterator[str]:
    with tempfile.TemporaryDirectory() as folder:
        server = RedisServer(Path(folder))
        server.start()
        try:
            url = f"redis://{server.hosts}"
            if not is_durable:
                with redis.Redis.from_url(url) as client:
                    client.config_set("appendonly", "no")
            yield url
        finally:
            server.kill()


def time_cycles(guard: Guard, count: int) -> Iterator[float]:
    for _ in range(count):
        started_at = time.perf_counter()
        with guard():
            pass
        yield time.perf_counter() - started_at


def time_handovers(guard: Guard, count: int) -> Iterator[float]:
    """Yield the times from the end of a block to the start of a waiting thread's block."""

    def wait() -> float:
        with guard():
            return time.perf_counter()

    with ThreadPoolExecutor(1) as pool:
        for number in range(count):
            with guard():
                waiter = pool.submit(wait)
                time.sleep(0.11 + 0.1 * number / count)  # spread over the 0.1 s at which redis-py polls
                ended_at = time.perf_counter()
            yield waiter.result() - ended_at


def compare(url: str, server: str, rounds: int, operations: int) -> Iterator[Comparison]:
    with redis.Redis.from_url(url) as client:
        guards: list[Guard] = [
            lambda: oneleader.Lock(url, "ours", ttl=TTL_SECONDS),
            lambda: client.lock("theirs", timeout=TTL_SECONDS),
        ]
        for guard in guards:  # this also waits until a server without persistence grants locks
            list(time_cycles(guard, 1))
        for operation, measure, count in (
            ("acquire and release", time_cycles, operations),
            ("hand-over", time_handovers, HANDOVERS_PER_ROUND),
        ):
            samples: list[list[float]] = [[], []]
            for _ in range(rounds):
                for guard, times in zip(guards, samples, strict=True):
                    times += measure(guard, count)
            yield Comparison(operation, server, *map(statistics.median, samples))


def list_threads() -> set[str]:
    return {task.name for task in Path("/proc/self/task").iterdir()}


def measure_usage(store: str, url: str, locks: int, count_connections: Callable[[], int]) -> Usage:
    while threading.active_count() > 1:  # the thread of the previous measurement
        time.sleep(0.1)
    # The kernel can still list a thread that has just ended, so a difference of two counts could be too low.
    threads, connections = list_threads(), count_connections()
    with contextlib.ExitStack() as stack:
        for number in range(locks):
            stack.enter_context(oneleader.Lock(url, f"lock {number}", ttl=TTL_SECONDS))
        cpu_seconds = time.process_time()
        time.sleep(HOLD_SECONDS)
        cpu = (time.process_time() - cpu_seconds) / HOLD_SECONDS
        return Usage(store, locks, len(list_threads() - threads), count_connections() - connections, cpu)


def measure(rounds: int, operations: int, locks: int) -> Results:
    with run_redis(is_durable=False) as url:
        comparisons = list(compare(url, "no persistence", rounds, operations))
    with run_redis(is_durable=True) as url, redis.Redis.from_url(url) as client:
        comparisons += compare(url, "appendfsync always", rounds, operations)
        usages = [measure_usage("Redis", url, count, lambda: len(client.client_list())) for count in (1, locks)]
    with run_postgresql() as server, psycopg.connect(server.url, autocommit=True) as connection:
        query = "SELECT FROM pg_stat_activity WHERE application_name = 'oneleader'"
        usages += [
            measure_usage("PostgreSQL", server.url, count, lambda: connection.execute(query).rowcount)
            for count in (1, locks)
        ]
    return Results(describe_machine(), comparisons, usages)


def format_results(results: Results) -> str:
    times = [
        (row.operation, row.server, *(f"{x:.2f}" for x in (1000 * row.oneleader, 1000 * row.redis_py, ratio)))
        for row in results.comparisons
        for ratio in [row.oneleader / row.redis_py]
    ]
    usages = [
        (row.store, f"{row.locks:,}", str(row.threads), str(row.connections), f"{row.cpu:.0%}")
        for row in results.usages
    ]
    return (
        f"{results.machine}.\n\n"
        + markdown_table(("operation", "Redis", "Oneleader ms", "redis-py ms", "ratio"), times)
        + "\n"
        + markdown_table(("store", "locks held", "threads", "connections", "CPU"), usages)
    )


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the results. Return 1 if a ratio exceeds `MAX_RATIO`."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n\n")[0])
    parser.add_argument("--rounds", type=int, default=5, help="turns of each library")
    parser.add_argument("--operations", type=int, default=100, help="acquisitions in each turn")
    parser.add_argument("--locks", type=int, default=1000, help="locks to hold at once")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results")
    options = parser.parse_args(arguments)
    logging.getLogger("oneleader").setLevel(logging.ERROR)  # it warns about the server without persistence
    if options.shown is not None:
        results = msgspec.json.decode(options.shown.read_bytes(), type=Results)
    else:
        results = measure(options.rounds, options.operations, options.locks)
    if options.save is not None:
        options.save.write_bytes(msgspec.json.format(msgspec.json.encode(results), indent=1) + b"\n")
    if options.document:
        document(COMMAND, format_results(results))
    print(format_results(results))
    return int(any(row.oneleader > MAX_RATIO * row.redis_py for row in results.comparisons))


if __name__ == "__main__":
    sys.exit(main())
