"""Replicas are upgraded one at a time, so `Lock` and `Once` share their stores with the previous release.

They also continue from the data of every release.
"""

import contextlib
import json
import re
import secrets
import subprocess
import sys
import time
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import psycopg
import pytest

from bench.support.servers import RedisServer
from oneleader import Lock, Once, __version__
from tests.paths import PYTHONPATH
from tests.released.places import (
    PREVIOUS,
    V0_2_0,
    V0_3_0,
    V0_4_0,
    V0_5_0,
    V0_6_0,
    V0_7_0,
    V0_8_0,
    V0_9_0,
    V0_10_0,
    locate_programs,
    make_environment,
)
from tests.runtime.coordination.servers import started
from tests.support.postgresql import run_postgresql

pytestmark = pytest.mark.slow

RELEASES = {
    "0.2.0": V0_2_0,
    "0.3.0": V0_3_0,
    "0.4.0": V0_4_0,
    "0.5.0": V0_5_0,
    "0.6.0": V0_6_0,
    "0.7.0": V0_7_0,
    "0.8.0": V0_8_0,
    "0.9.0": V0_9_0,
    "0.10.0": V0_10_0,
}
VERSIONS = list(RELEASES)
with_previous_release = pytest.mark.parametrize("released_version", VERSIONS[-1:])
CALENDARS = ("day", "week", "month", "30_2_*_*_*")
STORES = [
    "file",
    pytest.param("redis", marks=pytest.mark.external("redis")),
    pytest.param("postgresql", marks=pytest.mark.external("postgresql")),
]


@pytest.fixture(params=RELEASES)
def released_version(request):
    return request.param


@pytest.fixture(params=STORES)
def store(request, released_version, tmp_path):
    """Yield an empty store: its URL, the release's recording, and a function that loads the recorded data."""
    recording = json.loads((RELEASES[released_version] / "stores.json").read_text(encoding="utf-8"))[request.param]

    def restore_files():
        for name, text in recording["files"].items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_text(text, encoding="utf-8")

    def restore_keys():
        for command in recording["commands"]:
            subprocess.run(["redis-cli", "-e", "-p", str(server.port), *command], check=True)

    def restore_tables():
        with psycopg.connect(server.url) as connection:
            connection.execute("\n".join(recording["sql"]))

    if request.param == "file":
        yield SimpleNamespace(url=tmp_path.as_uri(), recording=recording, restore=restore_files)
    elif request.param == "redis":
        with contextlib.contextmanager(started)(RedisServer, tmp_path) as server:
            yield SimpleNamespace(url=f"redis://127.0.0.1:{server.port}/0", recording=recording, restore=restore_keys)
    else:
        with run_postgresql() as server:
            yield SimpleNamespace(url=server.url, recording=recording, restore=restore_tables)


@pytest.fixture
def start_client(store):
    """Yield a function that starts a client of a version, and returns a function that sends it a command."""

    def start(version, name):
        environment = make_environment(PYTHONPATH if version == __version__ else str(locate_programs()))
        program = (PREVIOUS / "lock_client.py").read_text(encoding="utf-8")
        if version == __version__:  # The upgrade step for a block that tests its claim.
            program = re.sub(r"(?m)(claim = blocks\.enter_context\(.*)\)$", r"\1.claim_or_none())", program)
        command = [sys.executable, "-P", "-c", program, store.url, name]
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment)
        processes.enter_context(process)
        processes.callback(process.kill)

        def send(line):
            print(line, file=process.stdin, flush=True)
            return json.loads(process.stdout.readline())

        assert send("version") == version
        return send

    with contextlib.ExitStack() as processes:
        yield start


@pytest.fixture(params=[1, -1], ids=["released first", "current first"])
def turns(request, released_version, start_client):
    """Return two clients as pairs of a holder and a rival. The first holder creates the store's files or tables."""
    name = f"../it's 100% a+b&é/{secrets.token_hex(4)}"
    first, second = (start_client(version, name) for version in (released_version, __version__)[:: request.param])
    return [(first, second), (second, first)] * 2


@with_previous_release
def test_lock_excludes_the_other_version_and_tokens_rise(turns):
    tokens = []
    for holder, rival in turns:
        tokens.append(holder("acquire 60"))
        assert rival("acquire 0") is None
        holder("leave")
    assert None not in tokens
    assert tokens == sorted(set(tokens))


@with_previous_release
def test_job_runs_in_one_version_only_and_tokens_rise(turns, store):
    guarantees = ["at-most-once", "at-least-once", *(["exactly-once"] if store.url.startswith("postgresql") else [])]
    slots = [(guarantee, *turn) for guarantee in guarantees for turn in turns[:2]]
    tokens = []
    for hour, (guarantee, runner, rival) in enumerate(slots):
        tokens.append(runner(f"claim {hour} {guarantee}"))
        assert rival(f"claim {hour} at-most-once") is None  # the other guarantees would wait for the runner
        runner("leave")
        assert rival(f"claim {hour} {guarantee}") is None
        rival("leave")
    assert None not in tokens
    assert tokens == sorted(set(tokens))


def test_stored_data_keeps_its_tokens_and_completed_slots(store, start_client):
    store.restore()
    client = start_client(__version__, store.recording["name"])
    assert client("acquire 60") > store.recording["lock_token"]
    assert client("claim 1 at-most-once") is None
    assert client("claim 2 at-least-once") is None
    assert client("claim 3 at-most-once") > store.recording["job_token"]


@pytest.mark.parametrize("released_version", VERSIONS[1:])
def test_stored_claims_by_calendar_and_by_arguments_stay_completed(store, start_client):
    store.restore()
    client = start_client(__version__, store.recording["name"])
    for per in CALENDARS:
        assert client(f"claim-calendar 2020-03-29T21:59Z {per}") is None
        assert client(f"claim-calendar 2020-04-01T12:00Z {per}") is not None
    assert client("call 7") is None
    assert client("call 8") is not None


@with_previous_release
def test_call_by_arguments_runs_in_one_version_only(turns):
    for customer, (runner, rival) in enumerate(turns):
        assert runner(f"call {customer}") is not None
        assert rival(f"call {customer}") is None


@pytest.mark.parametrize("released_version", ["0.3.0"])
def test_stored_claim_by_arguments_survives_a_new_optional_parameter(store):
    store.restore()
    at = datetime(2020, 1, 1, tzinfo=UTC)

    @Once(store.url, store.recording["name"], per="1h", at=at, by_arguments=True)
    def bill(customer, details, currency="EUR", dry_run=False):
        return customer

    assert [bill(customer, {"é": [1.5, None], "due": at.date()}) for customer in (7, 8)] == [None, 8]


@pytest.mark.parametrize("released_version", VERSIONS[2:])
def test_stored_claims_by_key_and_with_tolerance_stay_completed(store, start_client):
    store.restore()
    client = start_client(__version__, store.recording["name"])
    assert client("call-by-key 7 second") is None
    assert client("call-by-key 8 first") is not None
    slot = datetime.fromisoformat(store.recording["early_slot"])
    for at, is_completed in ((slot, True), (slot + timedelta(seconds=4), False)):
        with Once(store.url, f"{store.recording['name']} early", per="4s", at=at).claim_or_none() as claim:
            assert (claim is None) == is_completed


@with_previous_release
def test_call_by_key_runs_in_one_version_only(turns):
    for customer, (runner, rival) in enumerate(turns):
        assert runner(f"call-by-key {customer} first") is not None
        assert rival(f"call-by-key {customer} second") is None


@pytest.mark.parametrize("timeout", [0, None])
def test_stored_reservation_of_a_killed_waiter_keeps_nobody_out(timeout, tmp_path):
    recording = json.loads((V0_5_0 / "stores.json").read_text(encoding="utf-8"))["reservation"]
    for name, text in recording["files"].items():
        if text:
            state = json.loads(text)
            state["reservation"]["renewed_at"] = time.time()
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text and json.dumps(state), encoding="utf-8")
    with Lock(tmp_path.as_uri(), recording["name"], ttl=600, timeout=timeout) as lease:
        assert lease.token > state["token"]
