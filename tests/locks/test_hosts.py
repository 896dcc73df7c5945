"""`Lock` and `Once` in the workers of Celery, gunicorn and uWSGI."""

import contextlib
import os
import signal
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from bench.support.servers import Server
from tests.locks.stores_support import ENVIRONMENT, STORES, Store
from tests.support.commands import cli_command
from tests.support.ports import free_ports
from tests.support.tools import UWSGI
from tests.support.waiting import TIMEOUT_SECONDS, eventually

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("store", [STORES["postgresql"], STORES["redis"]], indirect=True),
]
CALLS = 8
WORK = """
import asyncio, os, time, oneleader
url, name = os.environ["LOCK_URL"], os.environ["LOCK_NAME"]
lock = oneleader.Lock(url, name)

def record(file, value):
    with open(file, "a") as output:
        output.write(f"{value}\\n")

@oneleader.Once(url, name, per="270000h", guarantee="at-least-once", by_arguments=True)
def report(number):
    record("reports", number)

def work(number):
    report(number % 2)
    with lock as lease:
        record("tokens", lease.token)
        time.sleep(0.05)
        record("tokens", lease.token)

def wsgi(environ, start_response):
    work(int(environ["PATH_INFO"][1:]))
    start_response("200 OK", [])
    return []

async def asgi(scope, receive, send):
    if scope["type"] == "http":
        await asyncio.to_thread(report, int(scope["path"][1:]) % 2)
        async with lock as lease:
            record("tokens", lease.token)
            await asyncio.sleep(0.05)
            record("tokens", lease.token)
        await send({"type": "http.response.start", "status": 200})
        await send({"type": "http.response.body"})

with oneleader.Lock(url, name + " at startup"):  # so that the workers are forked from a process with connections
    pass
"""
CELERY = """
from celery import Celery, signals
app = Celery("app", broker=os.environ["BROKER_URL"])
app.conf.task_default_queue = os.environ["QUEUE"]
task = app.task(work)
signals.worker_ready.connect(lambda **_: [task.delay(number) for number in range({calls})], weak=False)
"""


@contextlib.contextmanager
def run_host(directory: Path, store: Store, name: str, *arguments: str, **variables: str) -> Iterator[None]:
    """Run a program, then check what its workers recorded, and that SIGTERM ends it cleanly."""
    environment = {**ENVIRONMENT, "LOCK_URL": store.url, "LOCK_NAME": name, "HOME": str(directory), **variables}
    command = arguments if arguments[0] == str(UWSGI) else (sys.executable, "-m", *arguments)
    tokens = directory / "tokens"
    with subprocess.Popen(command, cwd=directory, env=environment, start_new_session=True) as process:
        try:
            yield
            eventually(lambda: process.poll() or (tokens.exists() and len(tokens.read_text().split()) == 2 * CALLS))
            process.terminate()
            assert process.wait(TIMEOUT_SECONDS) == 0
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
    recorded = list(map(int, tokens.read_text().split()))
    assert recorded == sorted(recorded) and len(set(recorded)) == CALLS
    assert sorted((directory / "reports").read_text().split()) == ["0", "1"]


@pytest.mark.external("redis")
@pytest.mark.parametrize("pool", ["prefork", "threads", "gevent"])
def test_celery_workers(store: Store, name: str, tmp_path: Path, redis_server: Server, pool: str) -> None:
    (tmp_path / "app.py").write_text(WORK + CELERY.format(calls=CALLS))
    arguments = f"celery -A app worker -P {pool} -c 3 --without-mingle --without-gossip".split()
    with run_host(tmp_path, store, name, *arguments, BROKER_URL=f"redis://{redis_server.hosts}/5", QUEUE=name[-8:]):
        pass


WARM_SHUTDOWN = """
import os, pathlib, time
from celery import Celery, signals
app = Celery("app", broker=os.environ["BROKER_URL"])
app.conf.task_default_queue = os.environ["QUEUE"]

@app.task
def work():
    pathlib.Path("started").touch()
    while not pathlib.Path("stopping").exists():
        time.sleep(0.05)
    pathlib.Path("finished").touch()

signals.worker_ready.connect(lambda **_: work.delay(), weak=False)
signals.worker_shutting_down.connect(lambda **_: pathlib.Path("stopping").touch(), weak=False)
"""


@pytest.mark.external("redis")
def test_celery_finishes_its_task_under_run(store: Store, name: str, tmp_path: Path, redis_server: Server) -> None:
    (tmp_path / "app.py").write_text(WARM_SHUTDOWN)
    environment = {**ENVIRONMENT, "BROKER_URL": f"redis://{redis_server.hosts}/5", "QUEUE": name[-8:]}
    worker = "-m celery -A app worker -c 1 --without-mingle --without-gossip"
    command = cli_command("run", store.url, "--name", name, "--ttl", "1h", "--", sys.executable, *worker.split())
    with subprocess.Popen(command, cwd=tmp_path, env=environment) as process:
        try:
            eventually((tmp_path / "started").exists)
            process.terminate()
            assert process.wait(TIMEOUT_SECONDS) == 0 and (tmp_path / "finished").exists()
        finally:
            process.kill()


@pytest.mark.parametrize(
    "options",
    [
        "-k sync --preload app:wsgi",
        "-k gevent app:wsgi",
        "-k gevent --preload app:wsgi",
        "-k uvicorn_worker.UvicornWorker --preload app:asgi",
    ],
)
def test_gunicorn_workers(store: Store, name: str, tmp_path: Path, options: str) -> None:
    (port,) = free_ports(1)
    (tmp_path / "app.py").write_text(WORK)
    arguments = "gunicorn", "--no-control-socket", "-w", "2", "-b", f"127.0.0.1:{port}", *options.split()
    with run_host(tmp_path, store, name, *arguments):
        send_requests(port)


@pytest.mark.external("uwsgi")
@pytest.mark.parametrize("options", ["--enable-threads", "--threads 2"])
def test_uwsgi_workers(store: Store, name: str, tmp_path: Path, options: str) -> None:
    (port,) = free_ports(1)
    (tmp_path / "app.py").write_text(WORK)
    arguments = f"--master --die-on-term --processes 2 --http-socket 127.0.0.1:{port} -w app:wsgi {options}".split()
    with run_host(tmp_path, store, name, str(UWSGI), *arguments, "--virtualenv", sys.prefix):
        send_requests(port)


def send_requests(port: int) -> None:
    def request(number: int) -> int | None:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"http://127.0.0.1:{port}/{number}", timeout=TIMEOUT_SECONDS) as response:
                return response.status
        except OSError as error:
            assert isinstance(error.reason, ConnectionRefusedError)  # noqa: PT017
            return None

    with ThreadPoolExecutor(CALLS) as pool:
        assert set(pool.map(lambda number: eventually(lambda: request(number)), range(CALLS))) == {200}
