"""Walk, query and rewrite the immutable trees of a spec.

The functions that take any `root` work on both the syntax tree and the typed representation, and on tuples of nodes.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import fields, is_dataclass, replace
from itertools import chain
from types import UnionType
from typing import Any, assert_never, get_args

from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Span


class _FieldNameCache(dict[type, tuple[str, ...] | None]):
    def __missing__(self, node_type: type) -> tuple[str, ...] | None:
        self[node_type] = names = tuple(field.name for field in fields(node_type)) if is_dataclass(node_type) else None
        return names


field_names: Callable[[type], tuple[str, ...] | None] = _FieldNameCache().__getitem__
"""Return the field names of a dataclass, or None for any other type.

Traversals call this for every value, so a cached result is returned without running any Python code."""


# Walking -------------------------------------------------------------------------------------------------------------


_MAX_CACHED_WALKS = 2048
_walks_by_id: dict[int, tuple[object, ...]] = {}
"""Recent results of `walk_nodes`. Each contains its root, so no other object can have that `id`."""


def walk_nodes(root: object) -> Iterator[object]:
    """Yield `root` and all tuples and dataclass nodes in it, in preorder. The nodes must be immutable."""
    if isinstance(root, tuple):
        return chain((root,), *map(walk_nodes, root))
    # The analyses walk the same handlers and properties for every model. Hashing a node would cost as much as a walk.
    nodes = _walks_by_id.get(id(root))
    if nodes is None:
        if len(_walks_by_id) >= _MAX_CACHED_WALKS:
            _walks_by_id.clear()
        nodes = _walks_by_id[id(root)] = tuple(_iter_nodes(root))
    return iter(nodes)


def _iter_nodes(root: object) -> Iterator[object]:
    stack = [root]
    while stack:
        node = stack.pop()
        yield node
        if isinstance(node, tuple):
            stack.extend(reversed(node))
            continue
        if type(node) is Span:  # Spans are frequent, and contain only numbers.
            continue
        for name in reversed(field_names(type(node)) or ()):
            value = getattr(node, name)
            if isinstance(value, tuple) or field_names(type(value)) is not None:
                stack.append(value)


def find_nodes[NodeT](root: object, node_type: type[NodeT]) -> Iterator[NodeT]:
    """Yield the nodes of one type in preorder."""
    return (node for node in walk_nodes(root) if isinstance(node, node_type))


def contains_node(root: object, node_type: type | UnionType) -> bool:
    """Return whether a tree has a node of a type."""
    return any(isinstance(node, node_type) for node in walk_nodes(root))


def walk_with_callees(protocol: Protocol, root: object) -> Iterator[object]:
    """Yield the nodes of `root`, and once those of each definition and procedure that it uses, even indirectly."""
    pending = [root]
    seen: set[tuple[type, str]] = set()
    while pending:
        for node in walk_nodes(pending.pop()):
            yield node
            if isinstance(node, ir.Apply) and (ir.Apply, node.definition) not in seen:
                seen.add((ir.Apply, node.definition))
                pending.append(protocol.definition(node.definition).body)
            elif isinstance(node, ir.Call) and (ir.Call, node.procedure) not in seen:
                seen.add((ir.Call, node.procedure))
                pending.append(protocol.procedure(node.procedure).body)


_EXPRESSION_CLASSES = frozenset(get_args(ir.Expression))


def iter_subexpressions(expression: ir.Expression) -> Iterator[ir.Expression]:
    """Yield the direct subexpressions. The variables that a quantifier declares are not among them."""
    if isinstance(expression, ir.MessageQuantification | ir.LeaderQuantification):
        yield expression.body
        return
    for name in field_names(type(expression)) or ():
        value = getattr(expression, name)
        for child in value if isinstance(value, tuple) else (value,):
            if type(child) in _EXPRESSION_CLASSES and name != "variable":
                yield child


def walk_expression(expression: ir.Expression) -> Iterator[ir.Expression]:
    """Yield an expression and all its subexpressions in preorder."""
    yield expression
    for child in iter_subexpressions(expression):
        yield from walk_expression(child)


# Queries -------------------------------------------------------------------------------------------------------------


def list_bound_locals(node: object) -> tuple[ir.Local, ...]:
    """Return the locals that a node binds if it is a quantifier or a comprehension."""
    if isinstance(node, ir.Comprehension | ir.Quantification):
        return (node.variable,)
    if isinstance(node, ir.MessageQuantification):
        return (*node.parameters, node.sender, node.receiver, *(node.later[1] if node.later else ()))
    return (node.process, node.token) if isinstance(node, ir.LeaderQuantification) else ()


def list_free_locals(expression: ir.Expression) -> tuple[ir.Local, ...]:
    """Return the free variables of an expression, without duplicates, in source order."""
    bound = {local.identity for node in walk_nodes(expression) for local in list_bound_locals(node)}
    free = {local.identity: local for local in find_nodes(expression, ir.Local) if local.identity not in bound}
    return tuple(free.values())


def find_reads(protocol: Protocol, root: object) -> set[tuple[str, str]]:
    """Return what `root` reads, including through calls, as pairs of a process type and a variable, a timer or "up"."""
    locations: set[tuple[str, str]] = set()
    for node in walk_with_callees(protocol, root):
        if isinstance(node, ir.Read | ir.IsArmed | ir.IsUp):
            name = node.variable if isinstance(node, ir.Read) else node.timer if isinstance(node, ir.IsArmed) else "up"
            locations.add((getattr(node.process.type, "kind", ""), name))
    return locations


def list_statements(body: tuple[ir.Statement, ...]) -> list[ir.Statement]:
    """Return the statements and all statements nested in them, in source order."""
    return [node for node in walk_nodes(body) if isinstance(node, ir.Statement)]


def list_operands(statement: ir.Statement) -> list[ir.Expression]:
    """Return the expressions of a statement, excluding those of nested statements."""
    match statement:
        case ir.Assign(_, key, value):
            return [value] if key is None else [key, value]
        case ir.If(arms):
            return [arm.condition for arm in arms if arm.condition is not None]
        case ir.Send(_, arguments, receiver):
            return [*arguments, receiver]
        case ir.Broadcast(_, arguments) | ir.Call(_, arguments):
            return list(arguments)
        case ir.Let(_, value):
            return [value]
        case ir.For(_, domain, _) | ir.Choose(_, domain):
            return [domain]
        case ir.Assert(condition):
            return [condition]
        case ir.Reset() | ir.Stop() | ir.Pass() | ir.Unreachable() | ir.Wait():
            return []
        case _:
            assert_never(statement)


def sort_callees_first[CalleeT: (ir.Definition, ir.Procedure)](declarations: Sequence[CalleeT]) -> list[CalleeT]:
    """Return definitions or procedures in declaration order, except that each comes after those that it calls."""
    by_name = {declaration.name: declaration for declaration in declarations}
    ordered: dict[str, CalleeT] = {}

    def add(declaration: CalleeT) -> None:
        for name in _list_callees(declaration):
            if name in by_name and name not in ordered:
                add(by_name[name])
        ordered.setdefault(declaration.name, declaration)

    for declaration in declarations:
        add(declaration)
    return list(ordered.values())


def _list_callees(declaration: ir.Definition | ir.Procedure) -> list[str]:
    if isinstance(declaration, ir.Definition):
        return [call.definition for call in find_nodes(declaration.body, ir.Apply)]
    return [call.procedure for call in find_nodes(declaration.body, ir.Call)]


def list_bodies(protocol: Protocol, kind: str) -> tuple[tuple[ir.Statement, ...], ...]:
    """Return the bodies of all handlers and procedures of a process type."""
    return tuple(routine.body for routine in protocol.routines if routine.kind == kind)


# Rewriting -----------------------------------------------------------------------------------------------------------


def map_children(node: Any, change: Callable[[Any], Any]) -> Any:
    """Return `node` with `change` applied to each element of a tuple, or to each tuple or dataclass field of a node."""
    if isinstance(node, tuple):
        return tuple([change(element) for element in node])
    names = field_names(type(node))
    if names is None:
        return node
    field_values = ((name, getattr(node, name)) for name in names)
    changed = {
        name: change(value)
        for name, value in field_values
        if isinstance(value, tuple) or field_names(type(value)) is not None
    }
    return replace(node, **changed) if changed else node


def transform_tree(node: Any, change: Callable[[Any], Any]) -> Any:
    """Apply `change` bottom-up to every dataclass node in `node`, sharing the subtrees that do not change."""
    if isinstance(node, tuple):
        elements = tuple(transform_tree(element, change) for element in node)
        return node if all(new is old for new, old in zip(elements, node, strict=True)) else elements
    names = field_names(type(node))
    if names is None or isinstance(node, Span):
        return node
    field_values = ((name, getattr(node, name)) for name in names)
    updates = {name: new for name, value in field_values if (new := transform_tree(value, change)) is not value}
    return change(replace(node, **updates) if updates else node)


def renumber_locals(root: Any) -> Any:
    """Return a copy with locals numbered in order of appearance, because an added definition shifts their numbers."""
    numbers: dict[int, int] = {}

    def renumber(node: object) -> object:
        if isinstance(node, ir.Local):
            return replace(node, identity=numbers.setdefault(node.identity, len(numbers)))
        return node

    return transform_tree(root, renumber)


def substitute_self(node: Any, process: ir.Expression) -> Any:
    """Substitute `process` for `Self` in an expression."""
    if isinstance(node, ir.Self):
        return process
    return map_children(node, lambda child: substitute_self(child, process))


def substitute_locals(node: Any, values: Mapping[ir.Local, ir.Expression]) -> Any:
    """Substitute `values` for variables in an expression."""
    if isinstance(node, ir.Local):
        return values.get(node, node)
    return map_children(node, lambda child: substitute_locals(child, values))


def substitute_part(node: Any, old: object, new: object) -> Any:
    """Substitute `new` for every occurrence of `old` in an expression."""
    return new if node == old else map_children(node, lambda child: substitute_part(child, old, new))


def inline_definitions(expression: ir.Expression, protocol: Protocol, keep: Collection[str] = ()) -> ir.Expression:
    """Replace each use of a definition with its body, except for the definitions named in `keep`.

    Names cannot be captured, because every local has a unique identity. Inlining terminates because no definition is
    recursive.
    """

    def inline(node: Any, process: ir.Expression | None, arguments: Mapping[int, ir.Expression]) -> Any:
        if isinstance(node, ir.Local):
            return arguments.get(node.identity, node)
        if isinstance(node, ir.Self):
            return process or node
        if not isinstance(node, ir.Apply) or node.definition in keep:
            return map_children(node, lambda child: inline(child, process, arguments))
        definition = protocol.definition(node.definition)
        values = inline(node.arguments, process, arguments)
        bound = {parameter.identity: value for parameter, value in zip(definition.parameters, values, strict=True)}
        return inline(definition.body, inline(node.process, process, arguments) or process, bound)

    inlined: ir.Expression = inline(expression, None, {})
    return inlined


def inline_all_definitions(protocol: Protocol) -> Protocol:
    """Return a protocol whose code and properties use no definition. Only `quorum` remains, for `with a quorum`."""
    parts: dict[str, Any] = {
        name: getattr(protocol, name) for name in ("handlers", "procedures", "leader", "properties")
    }
    parts["definitions"] = tuple(item for item in protocol.definitions if item.name == "quorum")
    inlined: dict[str, Any] = {name: inline_definitions(part, protocol) for name, part in parts.items()}
    return replace(protocol, **inlined)
