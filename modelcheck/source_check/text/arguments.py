"""Derive from the text some values that a check must try for a `nat` argument which it does not bound.

The argument is followed only through plain copies. That gives a subset of what the language reference requires.
"""

from collections.abc import Iterator, Mapping

from oneleader.modelcheck.source_check.text.declarations import Declarations, iter_nodes
from oneleader.modelcheck.source_check.text.process_types import list_bound_words
from oneleader.spec import syntax

COMPARISONS = ("==", "!=", "<", "<=", ">", ">=")
SMALL_NUMBER = 16

Routine = syntax.HandlerItem | syntax.ProcedureItem | syntax.DefinitionItem
type Place = tuple[Routine | None, str]
"""A parameter with its declaration, or a variable with None."""


def derive_arguments(
    spec: Declarations, handler: syntax.HandlerItem, name: str, limits: Mapping[str, int]
) -> tuple[int, set[int]]:
    """Return the least bound of an argument, and values to try. `limits` has the largest value of bounded variables."""
    routines = tuple(item for item in spec.items if isinstance(item, Routine))
    places: list[Place] = [(handler, name)]
    compared: list[syntax.Expression] = []
    stored: list[int] = []
    is_lost = False
    for owner, own in places:
        if owner is None and own in limits:
            stored.append(limits[own])
            continue
        nodes = list(iter_nodes(owner or routines))
        copies = [targets for node in nodes for value, targets in _iter_copies(spec, node) if _is_name(value, own)]
        tests = (node for node in nodes if isinstance(node, syntax.Binary) and node.operator in COMPARISONS)
        others = [
            b for test in tests for a, b in ((test.left, test.right), (test.right, test.left)) if _is_name(a, own)
        ]
        uses = sum(
            _is_name(node, own) or (isinstance(node, syntax.FieldOf) and node.name.text == own) for node in nodes
        )
        is_lost |= uses > len(copies) + len(others)
        compared += others
        for target in (target for targets in copies for target in targets):
            places += [] if target in places else [target]
    numbers = {other.value for other in compared if isinstance(other, syntax.Number)}
    if stored or is_lost:  # A copy that was not followed may end in a bounded variable too.
        numbers = {number for number in numbers if number <= SMALL_NUMBER}
    else:
        stored = [limit for variable, limit in limits.items() if any(_is_name(other, variable) for other in compared)]
    values = {number + offset for number in numbers for offset in (-1, 0, 1) if 0 <= number + offset < 2**63}
    return max([*stored, *numbers], default=-1) + 1, {0, *values}


def is_unambiguous(spec: Declarations, name: str) -> bool:
    """Return whether a name stands for one variable without parts everywhere. It could also be a local."""
    owners = [own[name] for own in spec.variables.values() if name in own]
    locals_ = (str(word) for node in spec.nodes for word in list_bound_words(node)) if len(spec.kinds) > 1 else ()
    return len(owners) == 1 and not spec.list_parts(owners[0].type)[0][0] and name not in locals_


def _is_name(node: object, name: str) -> bool:
    return isinstance(node, syntax.NameOf) and node.word.text == name


def _iter_copies(spec: Declarations, node: object) -> Iterator[tuple[syntax.Expression, list[Place]]]:
    """Yield each value that a statement passes on, with the places that receive it."""
    if isinstance(node, syntax.AssignStatement) and is_unambiguous(spec, node.target.text):
        value = node.value
        operands = value.arguments if isinstance(value, syntax.CallOf) and value.function.text == "max" else (value,)
        for operand in operands:
            yield operand, [(None, node.target.text)]
    elif isinstance(node, syntax.CallStatement):
        procedure = spec.procedures[node.procedure.text]
        for value, parameter in zip(node.arguments, procedure.parameters, strict=True):
            yield value, [(procedure, parameter.name.text)]
    elif isinstance(node, syntax.SendStatement | syntax.BroadcastStatement):
        handlers = spec.select(syntax.HandlerItem)
        receivers = [item for item in handlers if (item.event, str(item.name)) == ("message", node.message.text)]
        for position, value in enumerate(node.arguments):
            yield value, [(item, str(item.parameters[position])) for item in receivers]
