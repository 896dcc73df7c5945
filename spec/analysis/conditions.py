"""Helpers for decomposing boolean conditions."""

from collections.abc import Mapping
from typing import Final

from oneleader.spec.protocol import Comparison, Connective, Expression, Logical

MIRRORED: Final[Mapping[Comparison, Comparison]] = {
    Comparison.EQUAL: Comparison.EQUAL,
    Comparison.DIFFERENT: Comparison.DIFFERENT,
    Comparison.LESS: Comparison.GREATER,
    Comparison.LESS_EQUAL: Comparison.GREATER_EQUAL,
    Comparison.GREATER: Comparison.LESS,
    Comparison.GREATER_EQUAL: Comparison.LESS_EQUAL,
}
"""The equivalent of each comparison when its operands are swapped."""


def conjuncts(condition: Expression) -> list[Expression]:
    """Split a condition at its top-level `and` operators."""
    if isinstance(condition, Logical) and condition.connective is Connective.AND:
        return [*conjuncts(condition.left), *conjuncts(condition.right)]
    return [condition]
