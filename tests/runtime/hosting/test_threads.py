"""Leading from threads, without asyncio."""

import contextlib
import threading
from pathlib import Path

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.hosting.threads import Election, leadership
from oneleader.runtime.node.api import Node, NodeFailedError
from oneleader.runtime.persistence.storage import StorageInUseError
from tests.runtime.hosting.threads_support import STANDS, others
from tests.runtime.node_support import settings

pytestmark = pytest.mark.slow

__all__ = ["others"]  # a fixture

SECONDS = 20.0


def test_a_thread_leads_until_the_leadership_is_lost(
    tmp_path: Path, ports: list[int], others: contextlib.ExitStack
) -> None:
    with Election(settings(tmp_path, ports, 1, STANDS), PROCESS) as election:
        with election.leadership(SECONDS) as leading:
            assert leading.leads()
            assert leading.token == election.token() == election.call(Node.token)
            others.close()
            assert not leading.wait(SECONDS)
        assert election.token() is None
    with pytest.raises(NodeFailedError, match="node1 is not running"):
        election.call(Node.status)
    assert election.token() is None


def test_one_shot_leadership_stops_node_on_exit(tmp_path: Path, ports: list[int], others: contextlib.ExitStack) -> None:
    earlier = set(threading.enumerate())
    with leadership(settings(tmp_path, ports, 1, STANDS), PROCESS, SECONDS) as leading:
        assert leading.wait(0.0)
        (node_thread,) = (thread for thread in set(threading.enumerate()) - earlier if thread.name == "oneleader node1")
    assert not leading.leads()
    assert not node_thread.is_alive()


def test_leadership_raises_timeout_error_if_not_elected(tmp_path: Path, ports: list[int]) -> None:
    with (
        pytest.raises(TimeoutError, match=r"node1 did not become the leader within 0\.05 s"),
        leadership(settings(tmp_path, ports, 1, STANDS), PROCESS, timeout=0.05),
    ):
        pytest.fail("nobody is there to vote for it")


def test_startup_error_is_raised_in_calling_thread(tmp_path: Path, ports: list[int]) -> None:
    with (
        Election(settings(tmp_path, ports, 1, STANDS), PROCESS),
        pytest.raises(StorageInUseError),
        Election(settings(tmp_path, ports, 1, STANDS), PROCESS),
    ):
        pass


def test_exception_in_leadership_block_propagates(
    tmp_path: Path, ports: list[int], others: contextlib.ExitStack
) -> None:
    with (
        pytest.raises(ZeroDivisionError),
        leadership(settings(tmp_path, ports, 1, STANDS), PROCESS, SECONDS),
    ):
        raise ZeroDivisionError
