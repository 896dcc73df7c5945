"""The wording of a violation in the verdict line."""

import pytest

from oneleader.modelcheck.render.violation import format_violation


@pytest.mark.parametrize(
    ("reason", "expected"),
    [
        ("3 nodes: small: violated after 4 steps", "small fails after 4 steps with 3 nodes"),
        ("1 node: failure: violated after 1 step", "a runtime error occurs after 1 step with 1 node"),
        ("2 clients, 1 owner: small: violated; a remark", "small fails with 2 clients, 1 owner; a remark"),
        ("3 nodes: leads: a fair run never ends", "leads fails with 3 nodes: a fair run never ends"),
        ("3 nodes: kept: is lost if a link breaks", "kept fails with 3 nodes: it is lost if a link breaks"),
        ("3 nodes: the time limit was reached at depth 4", "3 nodes: the time limit was reached at depth 4"),
    ],
)
def test_only_violations_are_reworded(reason: str, expected: str) -> None:
    assert format_violation(reason) == expected
