"""Specs and helpers that `test_threads.py` shares with other test modules."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.hosting.threads import Election
from tests.runtime.node_support import settings

STANDS = {"election": "1 s .. 2 s", "heartbeat": "50 ms"}
"""The timers of the node that is to lead, which outlast any pause of a busy machine."""
FOLLOWS = {"election": "1000 s .. 2000 s", "heartbeat": "50 ms"}
"""Of those that are not."""


@pytest.fixture
def others(tmp_path: Path, ports: list[int]) -> Iterator[contextlib.ExitStack]:
    """Two nodes that vote for the first one."""
    with contextlib.ExitStack() as opened:
        for number in (2, 3):
            opened.enter_context(Election(settings(tmp_path, ports, number, FOLLOWS), PROCESS))
        yield opened
