"""One node that the workers of a real uvicorn or gunicorn share."""

import contextlib
import os
import signal
import subprocess
import sys

import pytest

from tests.released.questions import told
from tests.support.ports import free_ports
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

ASGI = """
import asyncio, os
from oneleader import AsyncElection

election = AsyncElection()

async def lead():
    async for term in election.leadership():
        async with term as token:
            with open("leaders", "a") as file:
                print(os.getpid(), token, file=file)
            await asyncio.Event().wait()

async def app(scope, receive, send):
    if scope["type"] == "http":
        await send({"type": "http.response.start", "status": 200})
        return await send({"type": "http.response.body", "body": f"token {election.token()}".encode()})
    await receive()
    async with election:
        task = asyncio.create_task(lead())
        await send({"type": "lifespan.startup.complete"})
        await receive()
        task.cancel()
    await send({"type": "lifespan.shutdown.complete"})
"""
WSGI = """
import os, threading
from oneleader import Election

election = Election()

def lead():
    while True:
        with election.leadership() as leading:
            with open("leaders", "a") as file:
                print(os.getpid(), leading.token, file=file)
            while leading.wait(1):
                pass

def start():
    election.start()
    threading.Thread(target=lead, daemon=True).start()

def app(environ, respond):
    body = f"token {election.token()}".encode()
    respond("200 OK", [])
    return [body]
"""
HOOK = "def post_fork(server, worker):\n    import app\n    app.start()\n"
UVICORN = "uvicorn app:app --workers 4 --host 127.0.0.1 --port {port}"
GUNICORN = "gunicorn app:app --workers 4 --bind 127.0.0.1:{port} --no-control-socket"


@contextlib.contextmanager
def serve(directory, command, source):
    port, node_port = free_ports(2)
    (directory / "app.py").write_text(source)
    (directory / "hook.py").write_text(HOOK)
    (directory / "leaders").touch()
    settings = {"CLUSTER": "test", "STATE": "node.state", "MEMBERS": f"web-0=127.0.0.1:{node_port}"}
    environment = {**os.environ, **{f"ONELEADER_{key}": value for key, value in settings.items()}}
    line = [sys.executable, "-m", *command.format(port=port).split()]
    with (
        (directory / "log").open("w") as log,
        subprocess.Popen(line, cwd=directory, env=environment, stderr=log, start_new_session=True) as server,
    ):
        try:
            yield server, port
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGKILL)


@pytest.mark.external("gunicorn")
@pytest.mark.parametrize(
    ("command", "source"),
    [(UVICORN, ASGI), (GUNICORN, WSGI + "start()\n"), (GUNICORN + " --preload --config hook.py", WSGI)],
    ids=["uvicorn", "gunicorn", "gunicorn-preload"],
)
def test_another_worker_takes_over_when_the_leader_is_killed(tmp_path, command, source):
    def find_leader(above):
        leaders = [tuple(map(int, line.split())) for line in (tmp_path / "leaders").read_text().splitlines()]
        assert len({token for _, token in leaders}) == len(set(leaders))
        return next(((pid, token) for pid, token in leaders if token > above), None)

    with serve(tmp_path, command, source) as (server, port):
        pid, token = eventually(lambda: find_leader(0), "a leader")
        for _ in range(2):
            assert eventually(lambda: told(port, "/"), "a response").startswith("token")
            os.kill(pid, signal.SIGKILL)
            killed = pid
            pid, token = eventually(lambda above=token: find_leader(above), "a successor")
            assert pid != killed
        server.terminate()
        assert server.wait(60) in (0, -signal.SIGTERM)
    assert "StorageInUse" not in (tmp_path / "log").read_text()


@pytest.mark.external("gunicorn")
def test_election_started_before_the_fork_raises_in_the_workers(tmp_path):
    with serve(tmp_path, GUNICORN + " --preload", WSGI + "election.start()\n") as (_, port):

        def is_reported():
            told(port, "/")
            return "before a fork" in (tmp_path / "log").read_text()

        assert eventually(is_reported, "the error")
