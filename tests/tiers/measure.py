"""A pytest plugin that measures the time and the coverage of each test, including its child processes.

With `-p tests.tiers.measure`, each process that runs tests appends its measurements to a file in `build/tiers`.
"""

from __future__ import annotations

import json
import os
import resource
import sys
import sysconfig
import tempfile
import time
from collections.abc import Generator
from pathlib import Path

import pytest

from tests.tiers import tracer
from tests.tiers.measurements import pack_bits

OUTPUT = Path(tracer.ROOT, "build", "tiers")
CHEAP_SECONDS = 0.15
"""A test that needs less CPU time always runs by default, so the next test need not report its locations again."""
STARTUP_FILE = Path(sysconfig.get_path("purelib"), "oneleader_tracer.pth")
STARTUP_CODE = f"""
from importlib.machinery import SourceFileLoader
tracer = type(os)("tracer")
tracer.__file__ = {tracer.__file__!r}
SourceFileLoader("tracer", tracer.__file__).exec_module(tracer)
tracer.start()
"""
"""Starts the tracer in a child process, which may be unable to import the package `tests`."""


def _get_cpu_seconds() -> tuple[float, float]:
    own, children = map(resource.getrusage, (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
    return own.ru_utime + own.ru_stime, children.ru_utime + children.ru_stime


class Recorder:
    """The measurements of one process. Locations are numbered in the order in which they first appear in its file."""

    def __init__(self) -> None:
        self._directory = tempfile.TemporaryDirectory(prefix="coverage-")
        self._path = OUTPUT / f"{os.getpid()}.jsonl"
        self._reached: list[bytes] = []
        self._numbers: dict[bytes, int] = {}
        self._read_bytes: dict[Path, int] = {}
        self._outcome = "passed"
        os.environ[tracer.LOG_VARIABLE] = self._directory.name
        tracer.start(self._reached.append)

    def _take_locations(self) -> set[bytes]:
        text = b"".join(self._reached)
        self._reached.clear()
        for log in Path(self._directory.name).iterdir():
            with log.open("rb") as file:
                file.seek(self._read_bytes.get(log, 0))
                written = b""
                while (block := file.read(1 << 16)) and b"\0" not in block:
                    written += block
            written = (written + block).rpartition(b"\n")[0]
            text += written + b"\n"
            self._read_bytes[log] = self._read_bytes.get(log, 0) + len(written)
            if not Path("/proc", log.name).exists():
                log.unlink()
                del self._read_bytes[log]
        return set(text.split())

    def _write(self, **measurement: object) -> None:
        locations = self._take_locations()
        new = sorted(locations - self._numbers.keys())
        self._numbers.update(zip(new, range(len(self._numbers), len(self._numbers) + len(new)), strict=True))
        measurement["new"] = [location.decode() for location in new]
        measurement["covered"] = f"{pack_bits([self._numbers[location] for location in locations]):x}"
        with self._path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(measurement) + "\n")

    def pytest_collection_finish(self) -> None:
        self._write(test=None)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed:
            self._outcome = report.outcome

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        self._outcome = "passed"
        before, started = _get_cpu_seconds(), time.monotonic()
        result = yield
        own, children = (end - start for start, end in zip(before, _get_cpu_seconds(), strict=True))
        self._write(
            test=item.nodeid,
            outcome=self._outcome,
            own=round(own, 3),
            children=round(children, 3),
            wall=round(time.monotonic() - started, 3),
            markers=sorted({marker.name for marker in item.iter_markers()}),
        )
        if own + children >= CHEAP_SECONDS:
            sys.monitoring.restart_events()
        return result

    def pytest_unconfigure(self) -> None:
        self._directory.cleanup()


def pytest_configure(config: pytest.Config) -> None:
    if sys.version_info < (3, 14):
        raise pytest.UsageError("measuring the tests needs Python 3.14 (run `make clean`, then add PYTHON=python3.14)")
    is_worker = hasattr(config, "workerinput")
    if not is_worker:
        OUTPUT.mkdir(parents=True, exist_ok=True)
        STARTUP_FILE.write_text(f"import os; {tracer.LOG_VARIABLE!r} in os.environ and exec({STARTUP_CODE!r})\n")
        config.add_cleanup(lambda: STARTUP_FILE.unlink(missing_ok=True))
    if is_worker or not config.getoption("numprocesses", None):
        config.pluginmanager.register(Recorder())
