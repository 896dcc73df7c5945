"""A fake compiler that never finishes, for tests that compilers are stopped."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

import pytest


class BlockedCompiler:
    """Its subprocess holds a named pipe open, which shows when that process starts and exits."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self._pipe = directory / "pipe"
        os.mkfifo(self._pipe)
        script = directory / "blocked-cc"
        script.write_text(f"#!/bin/sh\nsleep 1000 > {self._pipe} &\nwait\n")
        script.chmod(0o755)
        self.cache = directory / "blocked-cache"
        monkeypatch.setenv("ONELEADER_CC", str(script))
        monkeypatch.setenv("ONELEADER_CACHE", str(self.cache))

    @contextmanager
    def started(self) -> Iterator[BinaryIO]:
        """Wait until the subprocess runs. Reading from the yielded pipe blocks until it has exited."""
        with self._pipe.open("rb", buffering=0) as pipe:
            yield pipe

    def assert_stopped(self, pipe: BinaryIO) -> None:
        assert pipe.read() == b""
        assert list(self.cache.iterdir()) == []
