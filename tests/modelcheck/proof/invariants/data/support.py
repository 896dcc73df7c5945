"""The election and the search that the tests of this folder share."""

from pathlib import Path

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.data_proofs import prove_data_properties
from oneleader.modelcheck.proof.search.attempts import Attempts, ProofOptions
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions

RUN = RunContext(jobs=1)
ACKED = Path(__file__).with_name("acked.elect").read_text(encoding="utf-8")
OWN = "nothing_is_lost"
EDITS = [(" and position >= lsn", ""), ("if quorum(holders):", "if peer == self:")]


def search(protocol, sizes, **options):
    """Return the proofs that the search emits, and its lines of progress."""
    proofs, lines = [], []
    attempts = Attempts(protocol, ProofOptions(sizes, seconds=600.0, **options), resolve_assumptions(protocol))
    prove_data_properties(attempts, proofs.append, RunContext(jobs=1, report=lines.append))
    return proofs, lines
