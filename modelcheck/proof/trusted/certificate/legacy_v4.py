"""Recognize the formulas with which certificates up to format 4, and the reports that contain them, quote a spec.

Those quote the typed form, which has since been corrected in two ways. The claim is about the text in either case.
"""

from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show
from oneleader.spec.traversal import transform_tree

VERSION = 4


def list_earlier_formulas(condition: ir.Expression) -> list[str]:
    """Return how a condition may have been quoted. Its left conjunct may be the one that excludes runtime errors."""
    is_conjunction = isinstance(condition, ir.Logical) and condition.connective is ir.Connective.AND
    candidates = [condition, *([condition.right] if is_conjunction and isinstance(condition, ir.Logical) else [])]
    return [show(transform_tree(candidate, _drop_case_for_none)) for candidate in candidates]


def _drop_case_for_none(node: object) -> object:
    """Undo `p == boss or boss == none` in the quantifier that unwraps an option. No text of a spec has its spans."""
    if isinstance(node, ir.Logical) and node.connective is ir.Connective.OR:
        left, right = node.left, node.right
        if isinstance(left, ir.Compare) and isinstance(right, ir.Compare) and left.right == right.left:
            is_unwrapping = isinstance(left.left, ir.Local) and left.left.name.startswith("held_")
            if is_unwrapping and left.span == right.span == node.span:
                option = left.right.operand if isinstance(left.right, ir.Next) else left.right
                return ir.Compare(ir.Comparison.EQUAL, left.left, option)
    return node
