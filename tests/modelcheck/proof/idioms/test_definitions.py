"""Definitions in proofs."""

from __future__ import annotations

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

TEXT = """protocol p
process node:
    steps: nat = 0
    level: int 0..3 = 0
define twice(x: int 0..1): 2 * x
action work:
    steps := steps + 1
    if steps > 5: level := 3
leader if false with token 1
safety small: twice(level) <= 2
check a: 1 node, steps <= 3
"""


@pytest.mark.parametrize("size", [2, None])
def test_definition_parameter_range_is_not_assumed(size: int | None) -> None:
    """Its parameter's range is no promise: nothing fails where it is passed."""
    protocol = check(Source("p.elect", TEXT))[0]
    (found,) = prove(protocol, ProofOptions((size,), search=False, seconds=1.0)).sizes
    assert not found.proved
