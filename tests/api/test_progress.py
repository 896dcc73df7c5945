"""The progress line of a search."""

from types import SimpleNamespace

from oneleader import api
from oneleader.api import checking
from oneleader.modelcheck.base.outcome import Progress
from oneleader.modelcheck.search.checks import Options, build_models


def test_rate_is_omitted_until_it_is_known(monkeypatch):
    protocol = api.load("raft")
    (model,) = build_models(protocol, protocol.checks[0], Options())
    monkeypatch.setattr(checking, "time", SimpleNamespace(monotonic=iter([10.0, 12.0]).__next__))
    lines: list[str] = []
    watch = checking._watch_search(lines.append)
    watch(model, Progress(100, 1, 1, 0))
    watch(model, Progress(500, 1, 1, 0))
    assert "states/s" not in lines[0]
    assert ", 200 states/s" in lines[1]
