"""Slow writes are counted and logged, and the log names the disk."""

import pytest

from oneleader.generated.production.node import PROCESS
from oneleader.runtime.node.observability.slow_writes import WriteMonitor
from oneleader.runtime.protocol.process import Name


def test_slow_writes_are_all_counted_but_not_all_logged(caplog: pytest.LogCaptureFixture) -> None:
    monitor = WriteMonitor(Name("node", 0), "/data/state", PROCESS)
    for seconds in (0.01, 0.09, 0.15, 0.2, 0.6):
        monitor.record_write(seconds)
    assert (monitor.slow_count, sum(monitor.durations.counts)) == (3, 5)
    first, second = caplog.messages
    assert "disk" in first and "/data/state" in first and "150 ms" in first
    assert second == monitor.describe_slowness()
    monitor.record_write(0.01)
    assert monitor.describe_slowness() is None
