"""A pytest plugin that measures the CPU time of each test, including the child processes that it waits for.

With `-p tests.support.cpu_times`, the run ends with the most expensive tests. Unlike `--durations`, the result hardly
depends on what else the machine is doing. Each finished test adds a line to `build/cpu-times.tsv`, with these columns:

1. The CPU seconds that remain once the solvers' answers are stored.
2. The solvers' CPU seconds for the answers that this run has stored.
3. The wall seconds.
4. The test's ID.
"""

import resource
from collections import Counter
from collections.abc import Generator

import pytest

from tests.paths import ROOT

OUTPUT = ROOT / "build" / "cpu-times.tsv"
BUDGET_SECONDS = 2_500
EXPENSIVE_SECONDS = 10

_START = pytest.StashKey[float]()


def _cpu_seconds() -> float:
    usages = map(resource.getrusage, (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
    return sum(usage.ru_utime + usage.ru_stime for usage in usages)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    item.stash[_START] = _cpu_seconds()
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    report.cpu_seconds = _cpu_seconds() - item.stash[_START]  # xdist sends a report's attributes to the controller
    return report


class TimeTable:
    """The hooks of the process that receives all reports."""

    def __init__(self) -> None:
        self._cpu_seconds: Counter[str] = Counter()
        self._wall_seconds: Counter[str] = Counter()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        test = report.nodeid
        self._wall_seconds[test] += report.duration
        if report.when == "teardown":
            self._cpu_seconds[test] = report.cpu_seconds
            stored = getattr(report, "stored_seconds", 0.0)
            columns = max(report.cpu_seconds - stored, 0), stored, self._wall_seconds[test]
            with OUTPUT.open("a", encoding="utf-8") as file:
                print(*(f"{seconds:.2f}" for seconds in columns), test, sep="\t", file=file)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        total = self._cpu_seconds.total()
        terminalreporter.section(f"{total:,.0f} CPU seconds in tests; the gate's budget is {BUDGET_SECONDS:,}")
        for test, seconds in self._cpu_seconds.most_common():
            if seconds > EXPENSIVE_SECONDS:
                terminalreporter.line(f"{seconds:5.1f} s  {test}")


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):
        OUTPUT.parent.mkdir(exist_ok=True)
        OUTPUT.write_bytes(b"")
        config.pluginmanager.register(TimeTable())
