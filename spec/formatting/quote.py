"""Print expressions about records, lists and maps as their author wrote them, and not in their flattened form.

Flattening keeps source spans, but a selection such as `slot.term` gets the span of one of its operands, and all parts
of a comparison share the span of the whole. The syntax tree tells what was written there.
"""

import re
from functools import lru_cache

from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.compound import PART_SEPARATOR, SIZE
from oneleader.spec.formatting.show import show
from oneleader.spec.parsing.parser import parse_items
from oneleader.spec.source import NOWHERE, Source, Span
from oneleader.spec.traversal import walk_expression, walk_nodes
from oneleader.spec.types import BoolType, kind_of


def quote(protocol: ir.Protocol, expression: ir.Expression) -> str:
    """Return the source text of an expression that involves a compound value, or else the result of `show`."""
    tree = _find_syntax(protocol, expression)
    return show(expression) if tree is None else _read_span(protocol.source, tree.span)


def quote_as_written(protocol: ir.Protocol, expression: ir.Expression) -> str:
    """Return the source text of any expression that has one, or else the result of `quote`."""
    tree = _find_syntax(protocol, expression) or _index_syntax(protocol.source)[0].get(expression.span)
    return quote(protocol, expression) if tree is None else _read_span(protocol.source, tree.span)


def is_expansion(protocol: ir.Protocol, expression: ir.Expression) -> bool:
    """Return whether a condition stands for one written comparison or lookup, so that its operands have no text."""
    if not isinstance(expression, ir.Logical | ir.Not | ir.Conditional):
        return False
    tree = _find_syntax(protocol, expression)
    if isinstance(tree, syntax.Binary):
        return tree.operator not in {connective.value for connective in ir.Connective}
    return isinstance(tree, syntax.IndexOf | syntax.FieldOf)


def select_part(whole: str, field: str, *, is_list: bool) -> str:
    """Return the syntax that selects a part of a compound value."""
    if is_list and field == SIZE:
        return f"size({whole})"
    return f"{whole}.{field}" if field.isidentifier() else f"{whole}[{field}]"


def _find_syntax(protocol: ir.Protocol, expression: ir.Expression) -> syntax.Expression | None:
    if not any(_is_flattened(protocol, node) for node in walk_expression(expression)):
        return None
    trees, selections = _index_syntax(protocol.source)
    span = expression.span
    # Nothing can be selected from a condition, so a condition at the span of an operand is the selection itself.
    while isinstance(expression.type, BoolType) and span in selections:
        span = selections[span]
    return trees.get(span)


def _is_flattened(protocol: ir.Protocol, node: ir.Expression) -> bool:
    if isinstance(node, ir.Read):
        variables = protocol.kind(kind_of(node.process.type)).variables
        return any(variable.name == node.variable and variable.whole for variable in variables)
    if isinstance(node, ir.Local):
        return node.span != NOWHERE and node.name.startswith(f"{_read_span(protocol.source, node.span)}_")
    if isinstance(node, ir.Apply):
        return PART_SEPARATOR in node.definition and not node.definition.startswith("quorum:")
    return isinstance(node, ir.Logical) and node.span == node.left.span != NOWHERE


@lru_cache(maxsize=4)
def _index_syntax(source: Source) -> tuple[dict[Span, syntax.Expression], dict[Span, Span]]:
    """Return the expressions by their spans, and the span of the selection of which a span is an operand."""
    items = tuple(item for _, item in parse_items(source).items)
    trees = {node.span: node for node in walk_nodes(items) if isinstance(node, syntax.Expression)}
    selections = {}
    for tree in trees.values():
        operands = [tree.object] if isinstance(tree, syntax.FieldOf | syntax.IndexOf) else []
        for operand in [*operands, tree.key] if isinstance(tree, syntax.IndexOf) else operands:
            selections[operand.span] = selections[_strip_parentheses(operand).span] = tree.span
    return trees, selections


def _strip_parentheses(tree: syntax.Expression) -> syntax.Expression:
    return _strip_parentheses(tree.inner) if isinstance(tree, syntax.Group) else tree


def _read_span(source: Source, span: Span) -> str:
    """Return a range of the text on one line, without its comments."""
    lines = [source.line(number) for number in range(span.line, span.end_line)]
    text = "\n".join([*lines, source.line(span.end_line)[: span.end_column - 1]])[span.column - 1 :]
    return re.sub(r"(?<=[(\[{]) | (?=[)\]}])", "", " ".join(re.sub(r"#.*", "", text).split()))
