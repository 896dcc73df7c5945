"""The advice for a lost guarantee points to the handler that has to change."""

from pathlib import Path

from oneleader import api
from oneleader.modelcheck.proof.search.guarantees.prove import prove_guarantees
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee

TEXT = Path(__file__).with_name("view_change.elect").read_text(encoding="utf-8")
GUARD = "from peer if s == seat and"


def prove_lease(text):
    results = prove_guarantees(api.parse(text), with_models=False)
    return next(result for result in results if result.guarantee is Guarantee.EXCLUSIVE)


def test_guard_is_blamed_and_not_the_message_that_carries_the_token():
    result = prove_lease(TEXT)
    assert result.unmet
    assert GUARD in TEXT.splitlines()[result.line - 1]
    assert not prove_lease(TEXT.replace(GUARD, f"{GUARD} status != primary and")).unmet
