"""The counterexamples that show why each clause of an invariant is needed."""

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.report import clauses
from oneleader.report.certificates import build_certificate
from tests.report.made import RAFT

pytestmark = pytest.mark.slow


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_worker_processes_justify_the_same_clauses(monkeypatch):
    certificate = build_certificate(RAFT, DEFAULT_RUN)
    (group,) = certificate.claimed.groups

    def list_needed(min_clauses_to_fork):
        monkeypatch.setattr(clauses, "MIN_CLAUSES_TO_FORK", min_clauses_to_fork)
        justifications = clauses.justify_clauses(group, certificate.whole, DEFAULT_RUN)
        return [name for name, justification in justifications.items() if justification.counterexample is not None]

    needed = list_needed(1)
    assert "leaders_were_elected" in needed
    assert list_needed(1000) == needed
