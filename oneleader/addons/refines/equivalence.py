"""Compare expressions by meaning, for any number of processes.

Every test here is sound but incomplete: an answer of false means only that nothing was proved. Definitions must have
been inlined, because a name can stand for different things in two specs.
"""

from collections.abc import Hashable, Mapping

import z3

from oneleader.addons.refines.formulas import Formula
from oneleader.modelcheck.proof.trusted.solvers import set_z3_timeout
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import contains_node, field_names, list_bound_locals, transform_tree


def canonicalize(node: object, bound: Mapping[int, int] | None = None, depth: int = 0) -> Hashable:
    """Return a form of an expression that ignores layout, inferred types and the names of bound variables.

    `bound` gives the position of each bound variable among the `depth` that enclose `node`.
    """
    bound = bound or {}
    if isinstance(node, ir.Local):
        return ("bound", bound[node.identity]) if node.identity in bound else ("free", node.identity)
    if isinstance(node, tuple):
        return tuple(canonicalize(element, bound, depth) for element in node)
    if (names := field_names(type(node))) is None:
        return repr(node)
    # These are the only expressions whose value depends on their type.
    ignored = ("span",) if isinstance(node, ir.Everyone | ir.Self | ir.Neighbour) else ("span", "type")
    declared = list_bound_locals(node)
    inner = {**bound, **{local.identity: depth + offset for offset, local in enumerate(declared)}}
    return type(node).__name__, *(
        canonicalize(getattr(node, name), bound if name == "domain" else inner, depth + len(declared))
        for name in names
        if name not in ignored
    )


def are_always_equal(first: ir.Expression, second: ir.Expression) -> bool:
    """Return whether two expressions are proved to have the same value in every state and step."""
    encoder = _Abstraction()
    return _is_valid(encoder.encode_value(first) == encoder.encode_value(second))


def allows_stuttering(condition: ir.Expression) -> bool:
    """Return whether a step condition is proved to hold in every step that changes none of the variables it reads."""
    if contains_node(condition, ir.LeaderQuantification):  # The history of leaders can grow in such a step.
        return False
    condition = transform_tree(condition, lambda node: node.operand if isinstance(node, ir.Next) else node)
    while isinstance(condition, ir.Quantification) and condition.quantifier is ir.Quantifier.FORALL:
        condition = condition.body
    return _is_valid(_Abstraction().encode_condition(condition))


def _is_valid(formula: Formula) -> bool:
    solver = z3.Solver()
    set_z3_timeout(solver, None)
    solver.add(z3.Not(formula))
    answer = solver.check()
    if answer == z3.unknown and "keyboard" in solver.reason_unknown():  # Z3 intercepted the Ctrl-C signal.
        raise KeyboardInterrupt
    return bool(answer == z3.unsat)


class _Abstraction:
    """An encoder that interprets connectives, conditionals and equality. Any other expression is an unknown value."""

    def __init__(self) -> None:
        self._numbers: dict[Hashable, int] = {}

    def _number(self, key: Hashable) -> int:
        return self._numbers.setdefault(key, len(self._numbers))

    def _encode_constant(self, value: object) -> Formula:
        return z3.IntVal(self._number(repr(value)))

    def _encode_truth(self, formula: Formula) -> Formula:
        return z3.If(formula, self._encode_constant(True), self._encode_constant(False))

    def encode_condition(self, node: ir.Expression, is_next: bool = False) -> Formula:
        return self.encode_value(node, is_next) == self._encode_constant(True)

    def encode_value(self, node: ir.Expression, is_next: bool = False) -> Formula:
        """Encode a value as an integer. With `is_next`, variables are read in the state after the step."""
        if isinstance(node, ir.Constant):
            return self._encode_constant(node.value)
        if isinstance(node, ir.Next):
            return self.encode_value(node.operand, True)
        if isinstance(node, ir.Conditional):
            branches = (self.encode_value(branch, is_next) for branch in (node.yes, node.no))
            return z3.If(self.encode_condition(node.condition, is_next), *branches)
        if isinstance(node, ir.Not):
            return self._encode_truth(z3.Not(self.encode_condition(node.operand, is_next)))
        if isinstance(node, ir.Logical):
            connect = {ir.Connective.AND: z3.And, ir.Connective.OR: z3.Or, ir.Connective.IMPLIES: z3.Implies}
            operands = (self.encode_condition(operand, is_next) for operand in (node.left, node.right))
            return self._encode_truth(connect[node.connective](*operands))
        if isinstance(node, ir.OneOf):
            value = self.encode_value(node.value, is_next)
            return self._encode_truth(z3.Or([value == self.encode_value(item, is_next) for item in node.alternatives]))
        unknown = z3.Int(f"value {self._number((canonicalize(node), is_next))}")
        if not isinstance(node, ir.Compare):
            return unknown
        is_equal = self.encode_value(node.left, is_next) == self.encode_value(node.right, is_next)
        if node.comparison in (ir.Comparison.EQUAL, ir.Comparison.DIFFERENT):
            return self._encode_truth(is_equal if node.comparison is ir.Comparison.EQUAL else z3.Not(is_equal))
        is_reflexive = node.comparison in (ir.Comparison.LESS_EQUAL, ir.Comparison.GREATER_EQUAL)
        return z3.If(is_equal, self._encode_constant(is_reflexive), unknown)
