"""The pytest plugin that gives tests the stored answers.

With `--exhaustive`, or in a test with the marker `real_solvers`, no answer is reused or stored.
"""

import os
import shlex
import sysconfig
import tempfile
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path

import pytest

from oneleader.modelcheck.proof.trusted import solvers
from tests.answers.archive import ARCHIVE, STORE, unpack
from tests.answers.store import LOG_VARIABLE, STORE_VARIABLE, wrap_solvers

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
        self._counts: Counter[str] = Counter()
        self._reusing_modules: set[str] = set()
        self._failures: list[pytest.TestReport] = []

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        with pytest.MonkeyPatch.context() as patch:
            if not item.get_closest_marker("real_solvers"):
                patch.setenv(STORE_VARIABLE, str(STORE))
                patch.setenv(LOG_VARIABLE, str(self._log))
                patch.setenv(STARTUP_VARIABLE, str(Path(__file__).with_name("startup.py")))
            return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "teardown" and self._log.exists():
            events = [line.split() for line in self._log.read_text().split("\n")[:-1]]
            self._log.unlink()
            # xdist sends a report's attributes to the controller.
            report.solver_scripts = dict(Counter(event for event, _ in events))
            report.stored_seconds = sum(float(seconds) for event, seconds in events if event == "stored")
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        scripts = getattr(report, "solver_scripts", {})
        self._counts.update(scripts)
        if "reused" in scripts:
            self._reusing_modules.add(report.fspath)
        if report.failed:
            self._failures.append(report)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if self._counts:
            counts = ", ".join(f"{self._counts[event]} {event}" for event in ("reused", "stored", "discarded"))
            terminalreporter.write_line(f"Solver answers: {counts}.")
        # An earlier test of the module may have put a stored answer into a shared fixture.
        if tests := sorted({report.nodeid for report in self._failures if report.fspath in self._reusing_modules}):
            terminalreporter.write_line(f"To repeat the failed tests without the answers in {STORE}, run:")
            terminalreporter.write_line(f"    {shlex.join(['pytest', '--exhaustive', *tests])}")


def pytest_configure(config: pytest.Config) -> None:
    os.environ.pop(STORE_VARIABLE, None)  # A test may have started this run.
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
