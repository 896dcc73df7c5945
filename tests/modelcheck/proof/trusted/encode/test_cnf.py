"""The obligations that are encoded in conjunctive normal form."""

import pytest

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.cnf import obligation_to_cnf
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.questions import questions
from tests.paths import ROOT

PROOFS = ROOT / "tests" / "modelcheck" / "proof" / "idioms"


def test_cnf_encoding_rejects_products() -> None:
    """Encoding them would take so large a formula that writing a certificate would take minutes."""
    text = (PROOFS / "owned_ballots.elect").read_text(encoding="utf-8")
    asked = questions(check(Source("owned_ballots.elect", text))[0], 3)
    led = [one for (_, goal), one in asked.asked.items() if goal == "led_before" and one.unit is not None]
    assert led
    for one in led:
        with pytest.raises(UnprovableError, match="a product of numbers"):
            obligation_to_cnf(asked.setting, one)
