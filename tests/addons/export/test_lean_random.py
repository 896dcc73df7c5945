"""Lean reads what the exporter writes of random protocols: the state, the steps, the clauses."""

import random
import re

import pytest

from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.lean.module import export_lean
from oneleader.addons.export.lean_export import build_unbounded_instance
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.properties.declarations import Tape
from tests.properties.relation_support import text_of
from tests.support.lean import run_lean

pytestmark = [pytest.mark.slow, pytest.mark.external("lean")]
EACH = 6


def definitions(chance: random.Random) -> tuple[str, str]:
    """A spec, and its theory up to the theorems."""
    while True:
        drawn = text_of(chance.randbytes(Tape.LENGTH))
        text = re.sub("^network: .*", "network: loss, duplication, reordering", drawn, flags=re.MULTILINE)
        try:
            theory = export_lean(build_unbounded_instance(check(Source("drawn.elect", text))[0], None))
        except SpecError, InexpressibleError:
            continue
        return text, theory.partition("structure Invariant")[0]


@pytest.mark.parametrize("seed", range(4))
def test_lean_accepts_definitions_of_random_specs(seed: int) -> None:
    chance = random.Random(seed)
    for _ in range(EACH):
        text, theory = definitions(chance)
        result = run_lean(theory)
        assert result.accepted, f"{result.errors}\n{text}"
