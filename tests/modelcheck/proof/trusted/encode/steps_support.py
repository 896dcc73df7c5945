"""Specs and helpers that `test_steps.py` shares with other test modules."""

from oneleader.modelcheck.proof.trusted.scope import make_proof_setting, resolve_assumptions
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.properties.relation_support import Encoded


def encoded(text: str, *sizes: int) -> Encoded:
    protocol, _ = check(Source("small.elect", text))
    sizes = sizes or (2,) * len(protocol.kinds)
    setting = make_proof_setting(protocol, sizes, resolve_assumptions(protocol))
    return Encoded(setting, 0, setting)
