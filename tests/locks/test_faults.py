"""Three replicas under kills, pauses and cut links, and a check of what they recorded. `-s` prints the totals.

`pytest -s --exhaustive tests/locks/test_faults.py` runs 500 slots. One run on two cores, with about 40 faults for each
store, lost / repeated this many slots:

                    PostgreSQL   Redis    Files
    at-most-once    7 / 0        4 / 0    12 / 0
    at-least-once   0 / 17       0 / 13   0 / 8
    exactly-once    0 / 0
"""

import asyncio
import contextlib
import json
import random
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import psycopg
import pytest

from oneleader.locks.claims import MAX_CLAIMS
from tests.locks.replica import SLOT_SECONDS, TTL_SECONDS
from tests.locks.stores_support import ENVIRONMENT, STORES, Store
from tests.runtime.coordination.standins.proxy import proxy_to

pytestmark = pytest.mark.slow

REPLICAS = 3
SLOTS = 500
MIN_GRANTS = 30
STARTUP_SECONDS = 5
Event = dict[str, Any]


def read_history(path: Path) -> list[Event]:
    return [json.loads(line) for line in path.read_text().split("\n")[:-1]] if path.exists() else []


async def run_under_faults(
    store: Store, history: Path, arguments: list[str], is_done: Callable[[Counter[str]], bool], *, wait: bool
) -> Counter[str]:
    """Inject one fault at a time, mostly into the replica that is working, and return how many there were."""
    faults: Counter[str] = Counter()
    kinds = ["kill", "pause"] + (
        ["kill", "pause", "cut", "cut", "kill server", "pause server"] if store.servers else []
    )
    async with contextlib.AsyncExitStack() as stack:
        proxies = [await stack.enter_async_context(proxy_to(server.port)) for server in store.servers[:1] * REPLICAS]

        def start(number: int) -> subprocess.Popen[bytes]:
            url = store.template.format(port=proxies[number].port) if proxies else store.url
            command = (sys.executable, "-m", "tests.locks.replica", str(history), url, *arguments)
            process = stack.enter_context(subprocess.Popen(command, env=ENVIRONMENT))
            stack.callback(process.kill)
            return process

        replicas = [start(number) for number in range(REPLICAS)]
        await asyncio.sleep(STARTUP_SECONDS)
        while not is_done(faults):
            kind, seconds = kinds[faults.total() % len(kinds)], random.uniform(0.5, 1.6) * TTL_SECONDS
            working = [event["pid"] for event in read_history(history) if "token" in event][-1:]
            number = next((n for n, each in enumerate(replicas) if each.pid in working), random.randrange(REPLICAS))
            faults[kind] += 1
            if kind == "kill":
                replicas[number].kill()
                replicas[number] = start(number)
                await asyncio.sleep(seconds)
            elif kind == "pause":
                replicas[number].send_signal(signal.SIGSTOP)
                await asyncio.sleep(seconds)
                replicas[number].send_signal(signal.SIGCONT)
            elif kind == "cut":
                random.choice((proxies[number].cut, proxies[number].cut_answers))()
                await asyncio.sleep(seconds)
                if random.random() < 0.5:
                    proxies[number].reset()
                proxies[number].heal()
            elif kind == "kill server":
                server = store.servers[faults[kind] % len(store.servers)]
                server.kill()
                await asyncio.to_thread(server.start)
            else:
                store.servers[-1].pause()
                await asyncio.sleep(seconds)
                store.servers[-1].resume()
            await asyncio.sleep(TTL_SECONDS)
        if wait:
            assert [await asyncio.to_thread(process.wait) for process in replicas] == [0] * REPLICAS
    return faults


def test_lock_history_has_one_holder_per_token_and_rising_tokens(store: Store, name: str, tmp_path: Path) -> None:
    path = tmp_path / "history"

    def list_grants() -> list[int]:
        return [event["token"] for event in read_history(path) if event["event"] == "granted"]

    def is_done(faults: Counter[str]) -> bool:
        return faults.total() >= (16 if store.servers else 4) and len(list_grants()) >= MIN_GRANTS

    faults = asyncio.run(run_under_faults(store, path, [name], is_done, wait=False))
    grants = list_grants()
    samples = sorted((event["at"], event["token"]) for event in read_history(path) if event["event"] == "held")
    tokens = [token for _, token in samples]
    print(f"\n{len(grants)} grants, {len(samples)} samples, faults: {dict(faults)}")
    assert len(grants) == len(set(grants))
    assert len(set(tokens)) > 1 and tokens == sorted(tokens)  # so no two leases were valid at the same time


@pytest.mark.parametrize("store", [STORES["postgresql"]], indirect=True)
def test_500_slots_keep_their_guarantees_on_postgresql(store: Store, name: str, tmp_path: Path) -> None:
    assert_slots_keep_their_guarantees(store, name, tmp_path)


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
@pytest.mark.parametrize("store", [STORES["pgbouncer"], STORES["redis"], STORES["file"]], indirect=True)
def test_500_slots_keep_their_guarantees_on_other_stores(store: Store, name: str, tmp_path: Path) -> None:
    assert_slots_keep_their_guarantees(store, name, tmp_path)


def count_late_returns(events: list[Event]) -> Counter[int]:
    """Count the calls that a busy machine delayed until `Once` no longer remembered their slot, and so skipped it."""
    late, newest = Counter[int](), 0
    for event in events:
        if event["event"] == "called":
            newest = max(newest, event["slot"])
        elif event["event"] == "returned" and newest - event["slot"] >= MAX_CLAIMS:
            late[event["slot"]] += 1
    return late


def assert_slots_keep_their_guarantees(store: Store, name: str, tmp_path: Path) -> None:
    guarantees = ["at-most-once", "at-least-once"]
    if store.url.startswith("postgresql"):
        guarantees.append("exactly-once")
        with psycopg.connect(store.url) as connection:
            connection.execute("CREATE TABLE IF NOT EXISTS effects (job text, slot bigint)")
    first = int((time.time() + STARTUP_SECONDS) / SLOT_SECONDS)
    slots, path = range(first, first + SLOTS), tmp_path / "history"
    arguments = [name, str(first), str(SLOTS), *guarantees]
    faults = asyncio.run(
        run_under_faults(store, path, arguments, lambda _: time.time() > slots.stop * SLOT_SECONDS, wait=True)
    )
    print(f"\n{SLOTS} slots, faults: {dict(faults)}")
    history = read_history(path)
    for guarantee in guarantees:
        events = [event for event in history if event["guarantee"] == guarantee]
        called, started, finished, returned = (
            Counter(event["slot"] for event in events if event["event"] == kind)
            for kind in ("called", "started", "finished", "returned")
        )
        late = count_late_returns(events)
        completed = Counter(event["slot"] for event in events if event.get("ran"))
        effects = finished
        if guarantee == "exactly-once":
            with psycopg.connect(store.url) as connection:
                rows = connection.execute("SELECT slot FROM effects WHERE job = %s", [name])
                effects = Counter(slot for (slot,) in rows)
        lost, repeated = [slot for slot in slots if not effects[slot]], [slot for slot in slots if effects[slot] > 1]
        errors = Counter(event["error"] for event in events if event["event"] == "raised")
        print(
            f"{guarantee}: {len(lost)} lost, {len(repeated)} repeated, {len(started)} slots started "
            f"{started.total()} times, errors: {dict(errors)}"
        )
        assert len(effects) > SLOTS / 2
        assert max(completed.values()) == 1
        tokens = [event["token"] for event in events if event["event"] == "started"]
        assert len(tokens) == len(set(tokens))
        if guarantee == "at-most-once":
            assert max(started.values()) == 1
            assert [slot for slot in lost if 0 < called[slot] == returned[slot] > late[slot]] == []
        else:
            assert [slot for slot in lost if returned[slot] > late[slot]] == []
            assert started.total() > len(started), "no fault interrupted a job"
        if guarantee != "at-least-once":
            assert repeated == []
