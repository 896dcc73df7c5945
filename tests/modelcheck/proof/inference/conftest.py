import pytest

from oneleader.modelcheck.proof import prove
from oneleader.modelcheck.proof.inference.relational.lemmas import has_paxos_acceptors


@pytest.fixture
def houdini_for_elections(monkeypatch):
    """Leave elections to the Houdini search, which otherwise runs only if the relational search fails."""
    monkeypatch.setattr(prove, "is_relational", has_paxos_acceptors)
