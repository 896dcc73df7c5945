"""Pausing and resuming the servers that benchmarks and tests start."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from bench.support.servers import Server
from tests.support.processes import process_state


class SleepingServer(Server):
    def command(self) -> list[str]:
        return ["sleep", "600"]

    def ready(self) -> bool:
        return True


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    started = SleepingServer(tmp_path)
    started.start()
    yield started
    started.kill()


def is_stopped(server: Server) -> bool:
    assert server.process is not None
    return process_state(server.process.pid) == "T"


def test_pause_and_resume_can_be_repeated(server: Server) -> None:
    for _ in range(2):
        server.pause()
        server.pause()
        assert is_stopped(server)
        server.resume()
        assert not is_stopped(server)


def test_pause_stops_a_server_that_was_restarted_while_paused(server: Server) -> None:
    server.pause()
    server.kill()
    server.start()
    server.pause()
    assert is_stopped(server)


def test_pause_keeps_the_exit_status_of_a_dead_server(server: Server) -> None:
    assert server.process is not None
    server.process.kill()
    server.pause()
    assert server.process.wait() == -9
