"""The progress line of a search."""

from types import SimpleNamespace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Progress
from oneleader.modelcheck.search.safety import searcher


def test_rate_is_omitted_until_it_is_known(monkeypatch):
    monkeypatch.setattr(searcher, "time", SimpleNamespace(monotonic=iter([10.0, 12.0]).__next__))
    lines: list[str] = []
    watch = searcher.watch_search(RunContext(report=lines.append))
    watch(Progress(100, 1, 1, 0))
    watch(Progress(500, 1, 1, 0))
    assert "states/s" not in lines[0]
    assert ", 200 states/s" in lines[1]
