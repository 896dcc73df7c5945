"""Rewrite a quantifier over pairs of messages on one link as two nested quantifiers."""

from dataclasses import replace
from functools import reduce

from oneleader.spec import protocol as ir
from oneleader.spec.types import BOOL

FRESH_LOCAL_OFFSET = 1 << 30
"""The offset that is added to a local's identity to derive a fresh one."""


def expand_pair_quantifier(pair: ir.MessageQuantification) -> ir.MessageQuantification:
    """Expand `forall a(x) from p to q beside b(y): P` into two nested quantifiers.

    This is valid only if the in-flight messages form a set, so that no two of them are equal.
    """
    assert pair.later is not None
    message, parameters = pair.later
    sender, receiver = (
        replace(local, identity=local.identity + FRESH_LOCAL_OFFSET, name=f"{local.name}_too")
        for local in (pair.sender, pair.receiver)
    )
    constraints = [_equal(sender, pair.sender), _equal(receiver, pair.receiver)]
    if message == pair.message:
        same = [_equal(first, second) for first, second in zip(pair.parameters, parameters, strict=True)]
        # A message without parameters can be in flight at most once on a link.
        constraints.append(ir.Not(reduce(_and, same)) if same else ir.Constant(False, BOOL))
    condition = reduce(_and, constraints)
    connective = ir.Connective.IMPLIES if pair.quantifier is ir.Quantifier.FORALL else ir.Connective.AND
    body = ir.Logical(connective, condition, pair.body)
    inner = ir.MessageQuantification(
        pair.quantifier, message, parameters, sender, receiver, body, later=None, span=pair.span
    )
    return replace(pair, later=None, is_beside=False, body=inner)


def _and(left: ir.Expression, right: ir.Expression) -> ir.Expression:
    return ir.Logical(ir.Connective.AND, left, right)


def _equal(left: ir.Local, right: ir.Local) -> ir.Expression:
    return ir.Compare(ir.Comparison.EQUAL, left, right)
