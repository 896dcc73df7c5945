"""A pytest plugin that runs a deterministic tool only on inputs for which `tests/records` has no result.

A record's key is a hash of the tool's version, its options and its complete input. Each line also names the test that
uses the record, which makes diffs readable and shows when a record is obsolete.

With `UPDATE_GOLDEN=1`, a test that passes replaces its records with the results that it used, and the records of tests
that no longer exist are dropped. With `--exhaustive`, the tools always run, and must agree with the records.
"""

import fcntl
import hashlib
import json
import os
from collections import Counter
from collections.abc import Callable, Generator
from dataclasses import asdict, dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.paths import ROOT

RECORDS_PATH = Path("tests/records/results.tsv")
KEY_HEX_DIGITS = 24


@dataclass(frozen=True)
class ToolResult:
    """The base of a parsed result. A subclass's fields are recorded, and must be scalars or tuples of scalars."""

    output: str = field(
        default="This result was recorded. Pass --exhaustive to run the tool and see its output.",
        kw_only=True,
        compare=False,
        repr=False,
    )


class Record(NamedTuple):
    test: str
    key: str
    result: str


def read_records(path: Path) -> set[Record]:
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return {Record(*line.split("\t")) for line in lines}


def update_records(path: Path, is_obsolete: Callable[[Record], bool], added: set[Record]) -> None:
    """Drop and add records. Other processes may read or update the file at the same time."""
    path.parent.mkdir(parents=True, exist_ok=True)
    directory = os.open(path.parent, os.O_RDONLY)
    try:
        fcntl.flock(directory, fcntl.LOCK_EX)  # A lock on the file would not survive its replacement.
        before = read_records(path)
        after = {record for record in before if not is_obsolete(record)} | added
        if after != before:
            temporary = path.with_suffix(".tmp")
            temporary.write_text("".join("\t".join(record) + "\n" for record in sorted(after)), encoding="utf-8")
            temporary.replace(path)
    finally:
        os.close(directory)


def _encode(result: ToolResult) -> str:
    return json.dumps({name: value for name, value in asdict(result).items() if name != "output"}, separators=",:")


def _decode[Result: ToolResult](kind: type[Result], text: str) -> Result:
    return kind(**{name: tuple(value) if type(value) is list else value for name, value in json.loads(text).items()})


class Recorder:
    """The records of one pytest process, and the hooks that maintain them."""

    def __init__(self, root: Path, *, must_run: bool, may_write: bool) -> None:
        self._root = root
        self._path = root / RECORDS_PATH
        self._must_run = must_run
        self._may_write = may_write
        self._used: dict[str, str] = {}
        self._test_counts: Counter[str] = Counter()
        self._total_counts: Counter[str] = Counter()
        self._collected: dict[str, set[str]] = {}

    @cached_property
    def _results(self) -> dict[str, str]:
        return {record.key: record.result for record in read_records(self._path)}

    def recall[Result: ToolResult](self, kind: type[Result], inputs: object, run: Callable[[], Result]) -> Result:
        key = hashlib.sha256(json.dumps([kind.__name__, inputs]).encode()).hexdigest()[:KEY_HEX_DIGITS]
        recorded = self._results.get(key)
        if recorded is not None and not self._must_run:
            self._test_counts["recorded"] += 1
            self._used[key] = recorded
            return _decode(kind, recorded)
        result = run()
        self._test_counts["real"] += 1
        self._used[key] = actual = _encode(result)
        if recorded not in (None, actual) and not self._may_write:
            raise AssertionError(f"the tool returned {actual}, but record {key} has {recorded}\n{result.output}")
        return result

    @pytest.hookimpl(wrapper=True)
    def pytest_make_collect_report(self, collector: pytest.Collector) -> Generator[None, Any, pytest.CollectReport]:
        report = yield
        if self._may_write and report.passed and isinstance(collector, pytest.Module):
            self._collected[collector.nodeid] = {node.name for node in report.result}
        return report

    def pytest_runtest_logstart(self) -> None:
        self._used.clear()
        self._test_counts.clear()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, Any, pytest.TestReport]:
        report = yield
        if report.when == "call":
            report.tool_results = dict(self._test_counts)  # xdist sends a report's attributes to the controller
            if self._may_write and report.passed and (self._used or item.get_closest_marker("external")):
                used = {Record(item.nodeid, key, result) for key, result in self._used.items()}
                update_records(self._path, lambda record: record.test == item.nodeid, used)
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._total_counts.update(getattr(report, "tool_results", {}))

    def pytest_sessionfinish(self) -> None:
        if self._may_write and self._path.exists():
            update_records(self._path, self._is_orphaned, set())

    def _is_orphaned(self, record: Record) -> bool:
        module, _, name = record.test.partition("::")
        if module not in self._collected:
            return not (self._root / module).exists()
        return self._collected[module].isdisjoint({name, name.partition("::")[0]})

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        recorded, real = self._total_counts["recorded"], self._total_counts["real"]
        if recorded or real:
            hint = " UPDATE_GOLDEN=1 records them." if real and not (self._may_write or self._must_run) else ""
            terminalreporter.write_line(f"Tool results: {recorded} from records, {real} from real runs.{hint}")


_recorder = Recorder(ROOT, must_run=True, may_write=False)
"""Outside pytest, the tools always run."""


def pytest_configure(config: pytest.Config) -> None:
    global _recorder
    may_write = bool(os.environ.get("UPDATE_GOLDEN"))
    _recorder = Recorder(config.rootpath, must_run=config.getoption("exhaustive"), may_write=may_write)
    config.pluginmanager.register(_recorder)


def recall[Result: ToolResult](kind: type[Result], inputs: object, run: Callable[[], Result]) -> Result:
    """Return the recorded result for `inputs`, or call `run`.

    Args:
        kind: The class of the result.
        inputs: Everything on which the result depends, as JSON data: the tool's version, its options and its input.
        run: Runs the tool. It must raise an exception if the tool crashes or times out, so that nothing is recorded.
    """
    return _recorder.recall(kind, inputs, run)


def strip_root(text: str) -> str:
    """Make the paths in an export's comments relative, so that every clone gives the tool the same input."""
    return text.replace(f"{ROOT}{os.sep}", "")
