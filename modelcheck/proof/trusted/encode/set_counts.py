"""Translate a predicate on a set of processes to integer arithmetic over member counts.

The counts are the size of the set and of its intersection with each fixed group, such as the nodes whose votes have
extra weight.
"""

from dataclasses import dataclass, field, replace
from typing import Any, assert_never

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import inline_definitions, map_children, walk_nodes
from oneleader.spec.types import is_number


@dataclass
class CountTranslator:
    """Translates a predicate on one set to SMT-LIB over member counts.

    `everyone` is the term for the number of processes. `groups` collects the fixed sets that the predicate mentions, in
    order of appearance.
    """

    protocol: Protocol
    definition: ir.Definition
    everyone: str = "n"
    groups: dict[str, ir.Expression] = field(default_factory=dict)

    def condition(self, some: str) -> str:
        """Translate the definition for a set whose size is the term `some`."""
        return self._translate(inline_calls(self.protocol, self.definition.body), some)

    def _translate(self, part: ir.Expression, count: str) -> str:
        match part:
            case ir.Constant(bool() as truth, _):
                return "true" if truth else "false"
            case ir.Constant(int() as number, _):
                return str(number) if number >= 0 else f"(- {-number})"
            case ir.Size(of_set):
                return self._translate_size(of_set, count)
            case ir.Subset(left, right) if not self._is_parameter(left) or not self._is_parameter(right):
                both = ir.SetOperation(ir.SetOperator.INTERSECTION, left, right, left.type)  # type: ignore[arg-type]
                return f"(= {self._translate_size(both, count)} {self._translate_size(left, count)})"
            case ir.Arithmetic(operator, left, right):
                return format_arithmetic(operator, self._translate(left, count), self._translate(right, count))
            case ir.Compare(ir.Comparison.DIFFERENT, left, right) if is_number(left.type):
                return f"(not (= {self._translate(left, count)} {self._translate(right, count)}))"
            case ir.Compare(comparison, left, right) if is_number(left.type):
                sign = "=" if comparison is ir.Comparison.EQUAL else comparison.value
                return f"({sign} {self._translate(left, count)} {self._translate(right, count)})"
            case ir.Not(operand):
                return f"(not {self._translate(operand, count)})"
            case ir.Logical(connective, left, right):
                sign = "=>" if connective is ir.Connective.IMPLIES else connective.value
                return f"({sign} {self._translate(left, count)} {self._translate(right, count)})"
            case ir.Conditional(test, yes, no):
                return (
                    f"(ite {self._translate(test, count)} {self._translate(yes, count)} {self._translate(no, count)})"
                )
            case _:
                raise self._unsupported_error(part)

    def _translate_size(self, of_set: ir.Expression, count: str) -> str:
        if of_set.type != self.definition.parameters[0].type:
            raise self._unsupported_error(of_set)  # The size of another process type is unrelated to these counts.
        match of_set:
            case ir.Everyone():
                return self.everyone
            case ir.Local() if self._is_parameter(of_set):
                return count
            case ir.SetOperation(ir.SetOperator.INTERSECTION, ir.Everyone(), other) | ir.SetOperation(
                ir.SetOperator.INTERSECTION, other, ir.Everyone()
            ):
                return self._translate_size(other, count)
            case _ if not self._mentions_parameter(of_set):
                return f"{self.everyone}.{self._number_group(of_set)}"
            case ir.SetOperation(ir.SetOperator.INTERSECTION, left, right) if self._is_parameter(left):
                if not self._mentions_parameter(right):
                    return f"{count}.{self._number_group(right)}"
                raise self._unsupported_error(of_set)
            case ir.SetOperation(ir.SetOperator.INTERSECTION, left, right) if self._is_parameter(right):
                return self._translate_size(
                    ir.SetOperation(ir.SetOperator.INTERSECTION, right, left, of_set.type), count
                )
            case ir.SetOperation(ir.SetOperator.DIFFERENCE, left, right) if not (
                self._mentions_parameter(left) and self._mentions_parameter(right)
            ):
                both = ir.SetOperation(ir.SetOperator.INTERSECTION, left, right, of_set.type)
                return f"(- {self._translate_size(left, count)} {self._translate_size(both, count)})"
            case _:
                raise self._unsupported_error(of_set)

    def _number_group(self, fixed: ir.Expression) -> int:
        name = show(_rename_apart(fixed))
        self.groups.setdefault(name, fixed)
        return list(self.groups).index(name) + 1

    def _is_parameter(self, part: ir.Expression) -> bool:
        return isinstance(part, ir.Local) and part.identity == self.definition.parameters[0].identity

    def _mentions_parameter(self, part: ir.Expression) -> bool:
        return any(isinstance(node, ir.Local) and self._is_parameter(node) for node in walk_nodes(part))

    def _unsupported_error(self, part: ir.Expression) -> UnprovableError:
        return UnprovableError(
            f"a quorum that does not depend only on member counts: `{show(part)}`", self.definition.span
        )


def format_arithmetic(operator: ir.Operator, left: str, right: str) -> str:
    match operator:
        case ir.Operator.PLUS | ir.Operator.MINUS | ir.Operator.TIMES:
            return f"({operator.value} {left} {right})"
        case ir.Operator.MINIMUM:
            return f"(ite (<= {left} {right}) {left} {right})"
        case ir.Operator.MAXIMUM:
            return f"(ite (<= {left} {right}) {right} {left})"
        case _:
            assert_never(operator)


# Inlining ------------------------------------------------------------------------------------------------------------


def inline_calls(protocol: Protocol, expression: ir.Expression) -> ir.Expression:
    """Replace the calls of global definitions in an expression with their bodies."""
    return inline_definitions(expression, protocol, {local.name for local in protocol.definitions if local.kind})


def _rename_apart(part: Any) -> Any:
    """Give each local a unique name.

    Inlining can bring together locals of the same name, and two different sets would then print alike. An example is
    `exists n in node: n < m` where the argument for m is also called `n`.
    """
    names: dict[int, str] = {}
    for node in walk_nodes(part):
        if isinstance(node, ir.Local) and node.identity not in names:
            name = node.name
            while name in names.values():
                name += "'"
            names[node.identity] = name

    def rename(inner: Any) -> Any:
        if isinstance(inner, ir.Local):
            return replace(inner, name=names[inner.identity])
        return map_children(inner, rename)

    return rename(part)
