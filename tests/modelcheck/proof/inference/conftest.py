import pytest

from oneleader.modelcheck.proof import searches


@pytest.fixture
def templates_only(monkeypatch):
    """Leave elections to the templates, which are otherwise used only if the frames fail."""
    run = searches.Strategy.run
    monkeypatch.setattr(
        searches.Strategy, "run", lambda strategy, attempts: strategy.effort is None or run(strategy, attempts)
    )
