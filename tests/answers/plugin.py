"""The pytest plugin that gives tests the stored answers, and repeats a test without them if it fails.

With `--exhaustive`, or in a test with the marker `real_solvers`, no answer is reused or stored.
"""

from __future__ import annotations

import os
import sysconfig
import tempfile
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path

import pytest
from _pytest.runner import runtestprotocol

from oneleader.modelcheck.proof.trusted import solvers
from tests.answers.archive import ARCHIVE, STORE, unpack
from tests.answers.store import LOG_VARIABLE, REFRESH_VARIABLE, STORE_VARIABLE, wrap_solvers

STARTUP_VARIABLE = "ONELEADER_TEST_STARTUP"
STARTUP_FILE = Path(sysconfig.get_path("purelib"), "oneleader_answers.pth")
STARTUP_LINE = (
    f"import os; (script := os.environ.get({STARTUP_VARIABLE!r})) and os.access(script, os.R_OK) and "
    "exec(__import__('importlib.machinery').machinery.SourceFileLoader('startup', script).get_code('startup'), "
    "{'__file__': script})\n"
)
"""Does nothing outside a test. The file stays in place, because another run may share the virtual environment."""


class StoredAnswers:
    """The hooks of one pytest process."""

    def __init__(self, log: Path) -> None:
        self._log = log
        self._is_retrying = False
        self._reusing_modules: set[Path] = set()
        self._counts: Counter[str] = Counter()
        self._retried: list[str] = []

    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
        if item.get_closest_marker("real_solvers"):
            return None
        if not self._is_retrying:
            item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        reports = self._run(item, nextitem)
        # An earlier test of the module may have put a stored answer into a shared fixture.
        if any(report.failed for report in reports) and item.path in self._reusing_modules and not self._is_retrying:
            self._retry(item, nextitem)
        else:
            for report in reports:
                item.ihook.pytest_runtest_logreport(report=report)
            item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True

    def _run(self, item: pytest.Item, nextitem: pytest.Item | None) -> list[pytest.TestReport]:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(STORE_VARIABLE, str(STORE))
            patch.setenv(LOG_VARIABLE, str(self._log))
            patch.setenv(STARTUP_VARIABLE, str(Path(__file__).with_name("startup.py")))
            if self._is_retrying:
                patch.setenv(REFRESH_VARIABLE, "1")
            return runtestprotocol(item, log=False, nextitem=nextitem)

    def _retry(self, item: pytest.Item, nextitem: pytest.Item | None) -> None:
        """Run a test with new fixtures. Going through the hook gives it a new timeout too."""
        item.session._setupstate.teardown_exact(None)
        self._is_retrying = True
        try:
            item.config.hook.pytest_runtest_protocol(item=item, nextitem=nextitem)
        finally:
            self._is_retrying = False

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        report.was_retried = self._is_retrying  # xdist sends a report's attributes to the controller
        if report.when == "teardown" and self._log.exists():
            events = [line.split() for line in self._log.read_text().split("\n")[:-1]]
            self._log.unlink()
            report.solver_scripts = dict(Counter(event for event, _ in events))
            report.stored_seconds = sum(float(seconds) for event, seconds in events if event == "stored")
            if "reused" in report.solver_scripts:
                self._reusing_modules.add(item.path)
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._counts.update(getattr(report, "solver_scripts", {}))
        if report.when == "call" and report.passed and getattr(report, "was_retried", False):
            self._retried.append(report.nodeid)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if self._counts:
            counts = ", ".join(f"{self._counts[event]} {event}" for event in ("reused", "stored", "discarded"))
            terminalreporter.write_line(f"Solver answers: {counts}.")
        for test in self._retried:
            terminalreporter.write_line(f"RETRIED {test} failed with stored answers, and passed without them.")


def pytest_configure(config: pytest.Config) -> None:
    for name in (STORE_VARIABLE, REFRESH_VARIABLE):  # A test may have started this run.
        os.environ.pop(name, None)
    if config.getoption("exhaustive"):
        return
    if not hasattr(config, "workerinput"):
        STORE.mkdir(parents=True, exist_ok=True)
        if (archive := config.rootpath / ARCHIVE).exists():
            unpack(archive.read_bytes(), STORE)
        with suppress(OSError):  # In a read-only environment, new interpreters run the solvers.
            if not STARTUP_FILE.exists() or STARTUP_FILE.read_text() != STARTUP_LINE:
                STARTUP_FILE.write_text(STARTUP_LINE)
    wrap_solvers(solvers)
    scratch = tempfile.TemporaryDirectory(prefix="answers-")
    config.add_cleanup(scratch.cleanup)
    config.pluginmanager.register(StoredAnswers(Path(scratch.name, "log")))
