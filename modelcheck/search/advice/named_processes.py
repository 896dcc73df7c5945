"""Let a goal name processes, as in `node3.role == leader`, although the language has no such literals.

Each name becomes an existential variable for any process that is interchangeable with the named one. A search can
therefore use symmetry, and its run is renamed afterwards.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import product

from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Name
from oneleader.modelcheck.semantics.properties import CheckedProperty, is_hit_in_state
from oneleader.modelcheck.semantics.renaming import permute_given_values, permute_state, permute_successor
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show_value
from oneleader.spec.traversal import transform_tree


def find_process_names(protocol: ir.Protocol, text: str) -> tuple[Name, ...]:
    """Return the processes that a text names, whether or not a cluster has them."""
    matches = ((kind.name, re.findall(rf"(?<![\w.]){kind.name}([1-9][0-9]{{0,3}})\b", text)) for kind in protocol.kinds)
    return tuple(sorted({Name(kind, int(number) - 1) for kind, numbers in matches for number in numbers}))


def format_binder(protocol: ir.Protocol, names: Sequence[Name], fixed: Beginning) -> str:
    """Return the text that declares the names before an expression. `fixed` has the constants that the user chose."""
    if not names:
        return ""
    quantifiers = "".join(f"exists {name} in {name.kind}: " for name in names)
    conditions = (condition for name in names for condition in _list_conditions(protocol, name, names, fixed))
    return f"{quantifiers}if not ({' and '.join(conditions)}) then false else "


def _list_conditions(protocol: ir.Protocol, name: Name, names: Sequence[Name], fixed: Beginning) -> Iterator[str]:
    kind = protocol.kind(name.kind)
    if kind.ordered:
        yield f"size({{before_{name} in {name.kind} if before_{name} < {name}}}) == {name.number}"
        return
    yield f"size({name.kind}) > {name.number}"
    yield from (f"{name} != {other}" for other in names if other.kind == name.kind and other < name)
    for (owner, constant), values in fixed:
        if owner == name.kind and name.number < len(values):
            yield f"{name}.{constant} == {show_value(values[name.number], kind.variable(constant).type)}"


def bind_names(claim: ir.Property, names: Sequence[Name]) -> ir.Property:
    """Return a property without its binder, about exactly the named processes. Only `evaluate` supports the result."""
    return replace(claim, expression=_substitute(claim, [name.number for name in names]).no) if names else claim


def _substitute(claim: ir.Property, numbers: Sequence[int]) -> ir.Conditional:
    body, values = claim.expression, {}
    for number in numbers:
        assert isinstance(body, ir.Quantification)
        values[body.variable.identity], body = number, body.body

    def substitute(node: object) -> object:
        if isinstance(node, ir.Local) and node.identity in values:
            return ir.Constant(values[node.identity], node.type, node.span)
        return node

    body = transform_tree(body, substitute)
    assert isinstance(body, ir.Conditional)
    return body


def rename_witnesses(trace: Trace, claim: ir.Property, names: Sequence[Name]) -> Trace:
    """Permute a run that reaches a goal, so that the processes for which the goal is true get the names in it."""
    model = trace.model

    def is_witness(numbers: Sequence[int]) -> bool:
        goal = CheckedProperty(claim.name, False, False, replace(claim, expression=_substitute(claim, numbers)))
        return is_hit_in_state(model, goal, trace.states[-1])

    witnesses = next(filter(is_witness, product(*(range(model.size(name.kind)) for name in names))))
    renaming = {kind: tuple(range(model.size(kind))) for kind in model.kinds}
    for name, witness in zip(names, witnesses, strict=True):
        # An exchange involves no third process, whose constants might differ.
        old = renaming[name.kind]
        exchange = {old[witness]: name.number, name.number: old[witness]}
        renaming[name.kind] = tuple(exchange.get(number, number) for number in old)
    return replace(
        trace,
        model=permute_given_values(model, renaming),
        start=permute_state(model, trace.start, renaming),
        steps=tuple(permute_successor(model, step, renaming) for step in trace.steps),
    )
