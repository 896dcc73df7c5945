import pytest

from oneleader.modelcheck.proof import prove


@pytest.fixture
def houdini_for_elections(monkeypatch):
    """Leave elections to the Houdini search, which otherwise runs only if the relational search fails."""
    monkeypatch.setattr(prove, "list_collected_messages", lambda _: [])
