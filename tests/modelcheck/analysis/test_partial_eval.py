"""Numbers that are known to be above a limit, and no more."""

from itertools import product

import pytest

from oneleader.modelcheck.analysis.partial_eval import UNKNOWN, KnownScope, UnknownAbove, evaluate_partially
from oneleader.modelcheck.semantics.evaluate import apply_operator, compare
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec.protocol import Arithmetic, Compare, Comparison, Local, Operator
from oneleader.spec.types import NatType, Value
from tests.modelcheck.liveness.specs import RAFT, model

LIMIT = 3
VALUES: tuple[Value, ...] = (0, 2, 3, 4, 6, UnknownAbove(LIMIT), UNKNOWN)
MODEL = model(RAFT, "3 nodes, term <= 1")


def meant(value: Value) -> range:
    """Enough of the numbers that it may be."""
    if isinstance(value, int):
        return range(value, value + 1)
    return range(LIMIT + 1 if isinstance(value, UnknownAbove) else 0, 14)


@pytest.mark.parametrize(("left", "right"), list(product(VALUES, VALUES)))
def test_partial_evaluation_is_sound(left: Value, right: Value) -> None:
    one, other = (Local(number, name, NatType()) for number, name in enumerate("ab"))
    scope = KnownScope(MODEL, Name("node", 0), {}, {0: left, 1: right})
    pairs = list(product(meant(left), meant(right)))
    for comparison in Comparison:
        found = evaluate_partially(Compare(comparison, one, other), scope)
        assert found is UNKNOWN or {compare(comparison, *pair) for pair in pairs} == {found}
    for operator in Operator:
        found = evaluate_partially(Arithmetic(operator, one, other, NatType()), scope)
        results = {apply_operator(operator, *pair) for pair in pairs}
        if isinstance(found, UnknownAbove):
            assert min(results) > found.limit
        else:
            assert found is UNKNOWN or results == {found}
