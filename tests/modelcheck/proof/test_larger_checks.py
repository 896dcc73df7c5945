"""If a proof is requested for a larger size, the search for a violation adds one process to the spec's own checks."""

import pytest

from oneleader.modelcheck.proof.counterexamples import list_larger_checks
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check

TEXT = "protocol p\nprocess node:\n    leads: bool = false\ncheck small: 2, 3 nodes\n"


@pytest.mark.parametrize(
    ("asked", "explored"),
    [((3, 4, 5, None), [4]), ((3, None), [4]), ((4,), [4]), ((3,), [])],
)
def test_extra_process_is_checked_only_for_larger_proof_sizes(
    asked: tuple[int | None, ...], explored: list[int]
) -> None:
    protocol = check(Source("p.elect", TEXT))[0]
    assert [row.sizes[0][0] for one in list_larger_checks(protocol, asked) for row in one.rows] == explored
