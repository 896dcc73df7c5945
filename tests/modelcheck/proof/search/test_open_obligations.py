"""The quick test of whether clauses are inductive agrees with a proof."""

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.search.open_obligations import guess_inductive, only_implications_fail
from oneleader.modelcheck.proof.trusted.scope import make_proof_setting, resolve_assumptions
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge

SPEC = """protocol p

process node:
    first: bool = false
    second: bool = false

action copy:
    second := first

action clear:
    first := false

safety never_first: not first
safety never_second: not second
"""


@pytest.mark.parametrize(
    ("clauses", "expected"),
    [(("never_first", "never_second"), True), (("never_first",), True), (("never_second",), False)],
)
def test_guess_inductive_agrees_with_proof(clauses: tuple[str, ...], expected: bool) -> None:
    protocol = api.parse(SPEC)
    setting = make_proof_setting(protocol, (3,), resolve_assumptions(protocol, None, None))
    assert guess_inductive(setting, clauses, 60.0, DEFAULT_RUN) is expected
    assert only_implications_fail(discharge({3: setting}, clauses, 60.0, DEFAULT_RUN)) is expected
