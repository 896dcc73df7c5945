"""Definitions in proofs."""

from oneleader import api
from tests.modelcheck.proof.controls_support import assert_refuted, assert_refuted_for_any_size, prove_as_written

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


def test_definition_parameter_range_is_not_assumed() -> None:
    """Its parameter's range is no promise: nothing fails where it is passed."""
    assert_refuted(prove_as_written(api.parse(TEXT), 2), "small")
    assert_refuted(prove_as_written(api.parse(TEXT), None), refusal="not covered")
    linear = TEXT.replace("2 * x", "x + 1")
    assert_refuted_for_any_size(api.parse(linear), api.parse(linear.replace("level := 3", "level := 1")), "small")
