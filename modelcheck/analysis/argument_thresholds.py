"""Find the arguments of inputs that a spec only compares with constants, so that a few values stand for all.

The constants divide the numbers into intervals. If an argument and its copies meet nothing else, then replacing it with
the lowest number of its interval changes the outcome of no comparison, in a handler or in a property.
"""

from collections import defaultdict
from itertools import product
from typing import NamedTuple

from oneleader.modelcheck.semantics.evaluate import apply_operator
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.input_flow import Place, iter_bindings, iter_flows, iter_quantified_flows, iter_sources
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.traversal import find_nodes, walk_with_callees
from oneleader.spec.types import MAX_NUMBER, is_nat

MAX_VALUES = 64
"""An expression with more possible values does not count as constant."""


class Thresholds(NamedTuple):
    """The constants that an argument meets in the handlers, and those that it meets anywhere."""

    in_handlers: frozenset[int]
    everywhere: frozenset[int]


def find_argument_thresholds(protocol: ir.Protocol, parameter: ir.Local) -> Thresholds | None:
    """Return the constants with which an argument is compared, or None if anything else depends on its value."""
    flow = _Flow(protocol, parameter)
    if flow.is_value_used() or flow.is_compared_implicitly():
        return None
    in_handlers = flow.list_thresholds(protocol.handlers)
    everywhere = flow.list_thresholds((protocol.handlers, protocol.definitions, protocol.properties, protocol.leader))
    return None if in_handlers is None or everywhere is None else Thresholds(in_handlers, everywhere)


def list_values_around(thresholds: frozenset[int], cap: int) -> tuple[int, ...]:
    """Return 0, the thresholds and their neighbours, up to a cap."""
    values = {0, *(threshold + offset for threshold in thresholds for offset in (-1, 0, 1))}
    return tuple(sorted(value for value in values if 0 <= value <= min(cap, MAX_NUMBER)))


def _needs_progress(claim: ir.Property) -> bool:
    """Return whether a property may rely on fairness."""
    if claim.kind is ir.PropertyKind.STAYS:
        return claim.quorum_of is None
    return claim.kind is ir.PropertyKind.LEADS_TO or claim.within is not None


class _Flow:
    """The places that receive an argument, including the locals of properties."""

    def __init__(self, protocol: ir.Protocol, parameter: ir.Local) -> None:
        self._protocol = protocol
        self._code = protocol.routines, protocol.definitions, protocol.properties, protocol.leader
        self._bindings: dict[Place, list[ir.Expression]] = defaultdict(list)
        for target, value in iter_bindings(protocol):
            self._bindings[target].append(value)
        flows = list(iter_flows(protocol))
        for call in find_nodes((protocol.properties, protocol.leader), ir.Apply):
            for local, value in zip(protocol.definition(call.definition).parameters, call.arguments, strict=True):
                self._bindings[local.identity].append(value)
                flows += [(source, local.identity) for source in iter_sources(protocol, value)]
        flows += iter_quantified_flows(protocol, self._code)
        self._reached: set[Place] = {parameter.identity}
        while added := {target for source, target in flows if source in self._reached} - self._reached:
            self._reached |= added

    def is_value_used(self) -> bool:
        """Return whether the argument takes part in arithmetic, in a range check or in the token."""
        protocol = self._protocol
        choices = ir.Operator.MINIMUM, ir.Operator.MAXIMUM
        used: list[ir.Expression] = [] if protocol.leader is None else [protocol.leader.token]
        used += [node for node in find_nodes(self._code, ir.Arithmetic) if node.operator not in choices]
        ranged: set[Place] = {
            *((kind.name, item.name) for kind in protocol.kinds for item in kind.variables if not is_nat(item.type)),
            *((m.name, at) for m in protocol.messages for at, (_, of) in enumerate(m.parameters) if not is_nat(of)),
            *(local.identity for item in protocol.procedures for local in item.parameters if not is_nat(local.type)),
        }
        return any(map(self._is_reached, used)) or not ranged.isdisjoint(self._reached)

    def is_compared_implicitly(self) -> bool:
        """Return whether a property can tell two values of one interval apart without an operator.

        A `step` property applies only if a variable changes. Two equal messages may count as one, and so form no pair.
        Fairness counts only the steps that change the state, so it compares every copy in a variable or a message.
        """
        if any(map(_needs_progress, self._protocol.properties)) and any(isinstance(p, tuple) for p in self._reached):
            return True
        steps = (claim for claim in self._protocol.properties if claim.kind is ir.PropertyKind.STEP)
        compared: set[Place] = {place for claim in steps for place in reads_of_step(self._protocol, claim)}
        for node in find_nodes(self._code, ir.MessageQuantification):
            if node.later is not None and node.later[0] == node.message:
                compared.update(local.identity for local in node.parameters)
        return not compared.isdisjoint(self._reached)

    def list_thresholds(self, code: object) -> frozenset[int] | None:
        """Return what some code compares the argument with, or None unless these are all constants."""
        nodes = list(walk_with_callees(self._protocol, code))
        pairs = [(node.left, node.right) for node in nodes if isinstance(node, ir.Compare)]
        pairs += [(node.value, other) for node in nodes if isinstance(node, ir.OneOf) for other in node.alternatives]
        return self._unite([other for pair in pairs for own, other in (pair, pair[::-1]) if self._is_reached(own)])

    def _is_reached(self, expression: ir.Expression) -> bool:
        return not self._reached.isdisjoint(iter_sources(self._protocol, expression))

    def _unite(self, expressions: list[ir.Expression]) -> frozenset[int] | None:
        parts = [self._list_values(expression) for expression in expressions]
        return None if None in parts else frozenset[int]().union(*filter(None, parts))

    def _list_values(self, expression: ir.Expression) -> frozenset[int] | None:
        """Return the few values that an expression can have, or None if it depends on a number that varies."""
        if isinstance(expression, ir.Constant):
            return frozenset(() if expression.value is None else (expression.value,))
        if isinstance(expression, ir.Conditional):
            return self._unite([expression.yes, expression.no])
        if isinstance(expression, ir.Apply):
            return self._list_values(self._protocol.definition(expression.definition).body)
        if isinstance(expression, ir.Local) and (bound := self._bindings.pop(expression.identity, None)):
            values = self._unite(bound)  # The removal ends a cycle, as in `twice(twice(1))`.
            self._bindings[expression.identity] = bound
            return values
        if isinstance(expression, ir.Arithmetic):
            left, right = self._list_values(expression.left), self._list_values(expression.right)
            if left is not None and right is not None and len(left) * len(right) <= MAX_VALUES:
                return frozenset(apply_operator(expression.operator, *pair) for pair in product(left, right))
        return None
