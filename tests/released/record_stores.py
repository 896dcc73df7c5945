"""Record a release's client of `Lock` and `Once`, and what it stores. `record.py` calls this module."""

import json
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from bench.support.servers import RedisServer
from oneleader import Lock
from tests.support.postgresql import run_postgresql

NAME = "released/it's 100% é"
CALENDARS = ("day", "week", "month", "30_2_*_*_*")
COMMANDS = (
    *("acquire 60", "leave") * 3,
    *("claim 1 at-most-once", "leave", "claim 2 at-least-once", "leave"),
    # In Berlin, this day has 23 hours and no 02:30.
    *(command for per in CALENDARS for command in (f"claim-calendar 2020-03-29T12:00Z {per}", "leave")),
    "call 7",
    "call-by-key 7 first",
    "claim-early",
    "leave",
)
CLIENT_SOURCES = (
    "oneleader/__init__.py",
    "oneleader/locks",
    "runtime",
    "generated",
)


def add_client(archive, checkout):
    """Add the part of the package that `Lock`, `Once` and `Election` import, laid out as in a wheel."""
    for source in CLIENT_SOURCES:
        target = f"oneleader/{source.removeprefix('oneleader/')}"
        archive.add(checkout / source, target, filter=lambda entry: None if "__pycache__" in entry.name else entry)


def use_store(url):
    """Take the lock and run the jobs, and return their last tokens and the slot that was claimed early."""
    command = [sys.executable, "lock_client.py", url, NAME]
    answers = subprocess.check_output(command, input="\n".join(COMMANDS), text=True).splitlines()
    positions = {"lock_token": 4, "job_token": 8, "early_slot": -2}
    return {"name": NAME, **{key: json.loads(answers[position]) for key, position in positions.items()}}


def record_directory():
    directory = Path("stores/file").resolve()
    shutil.rmtree(directory, ignore_errors=True)
    recording = use_store(directory.as_uri())
    files = {str(path.relative_to(directory)): path.read_text(encoding="utf-8") for path in directory.glob("*/*")}
    shutil.rmtree(directory.parent)
    return {**recording, "files": files}


def record_reservation():
    """Return the files of a lock that was released after its waiter had reserved it and had been killed."""
    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(temporary)

        def read_files():
            return {str(path.relative_to(directory)): path.read_text("utf-8") for path in directory.glob("*/*")}

        command = [sys.executable, "lock_client.py", directory.as_uri(), NAME]
        with Lock(directory.as_uri(), NAME), subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as waiter:
            print("acquire 600", file=waiter.stdin, flush=True)
            while not any("reservation" in text for text in read_files().values()):
                time.sleep(0.1)
            waiter.kill()
        return {"name": NAME, "files": read_files()}


def record_redis():
    def ask(*words):
        return json.loads(subprocess.check_output(["redis-cli", "-p", str(server.port), "-3", "--json", *words]))

    def make_restore_command(key):
        if ask("TYPE", key) == "hash":
            return ["HSET", key, *(word for pair in ask("HGETALL", key).items() for word in pair)]
        return ["SET", key, ask("GET", key)]

    with tempfile.TemporaryDirectory() as directory:
        server = RedisServer(Path(directory))
        try:
            server.start()
            recording = use_store(f"redis://127.0.0.1:{server.port}/0")
            return {**recording, "commands": [make_restore_command(key) for key in sorted(ask("KEYS", "*"))]}
        finally:
            server.kill()


def record_postgresql():
    with run_postgresql() as server:
        recording = use_store(server.url)
        dump = subprocess.check_output(["pg_dump", "--inserts", "--no-owner", server.url], text=True)
    return {**recording, "sql": [line for line in dump.splitlines() if line and not line.startswith(("--", "\\"))]}


def record_stores(checkout):
    stores = {"file": record_directory(), "redis": record_redis(), "postgresql": record_postgresql()}
    stores["reservation"] = record_reservation()
    Path("stores.json").write_text(json.dumps(stores, indent=1) + "\n", encoding="utf-8")
