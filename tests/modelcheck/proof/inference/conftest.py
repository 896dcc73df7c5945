import pytest

from oneleader.modelcheck.proof import searches
from oneleader.modelcheck.proof.inference.relational.lemmas import has_paxos_acceptors


@pytest.fixture
def houdini_for_elections(monkeypatch):
    """Leave elections to the Houdini search, which otherwise runs only if the relational search fails."""
    run = searches.RelationalStrategy.run

    def run_for_paxos(strategy, attempts):
        if has_paxos_acceptors(attempts.protocol):
            run(strategy, attempts)

    monkeypatch.setattr(searches.RelationalStrategy, "run", run_for_paxos)
