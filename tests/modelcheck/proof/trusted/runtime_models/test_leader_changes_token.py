"""The advice for a lost guarantee points to the handler that has to change."""

from pathlib import Path

from oneleader import api
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from tests.modelcheck.proof.trusted.runtime_models.guarantees_support import decide_guarantees

TEXT = Path(__file__).with_name("view_change.elect").read_text(encoding="utf-8")
GUARD = "from peer if s == seat and"


def prove_lease(text):
    return decide_guarantees(api.parse(text))[Guarantee.EXCLUSIVE]


def test_guard_is_blamed_and_not_the_message_that_carries_the_token():
    result = prove_lease(TEXT)
    assert result.unmet
    assert GUARD in TEXT.splitlines()[result.line - 1]
    assert not prove_lease(TEXT.replace(GUARD, f"{GUARD} status != primary and")).unmet
