"""Inline the `let` bindings of a majority test, such as `let count = size(votes)`, so that the test is recognized."""

from collections.abc import Mapping
from dataclasses import replace
from functools import lru_cache

from oneleader.modelcheck.proof.trusted.set_sizes import match_peers
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import contains_node, find_nodes, find_reads, substitute_locals, walk_with_callees
from oneleader.spec.types import is_number

Block = tuple[ir.Statement, ...]
type Bindings = Mapping[ir.Local, ir.Expression]


@lru_cache(maxsize=8)
def inline_counts(protocol: Protocol) -> Protocol:
    """Return a protocol with the same steps, in which the tests that count a set mention no named number."""
    if not contains_node(protocol.routines, ir.Let):
        return protocol
    handlers = tuple(replace(item, body=_inline_block(protocol, item.body, {})) for item in protocol.handlers)
    procedures = tuple(replace(item, body=_inline_block(protocol, item.body, {})) for item in protocol.procedures)
    is_same = (handlers, procedures) == (protocol.handlers, protocol.procedures)
    return protocol if is_same else replace(protocol, handlers=handlers, procedures=procedures)


def _inline_block(protocol: Protocol, body: Block, outer: Bindings) -> Block:
    bindings = dict(outer)
    statements: list[ir.Statement] = []
    for statement in body:
        if isinstance(statement, ir.If):  # All conditions are evaluated before any branch runs.
            arms = (replace(arm, condition=_inline(protocol, arm.condition, bindings)) for arm in statement.arms)
            inlined = tuple(replace(arm, body=_inline_block(protocol, arm.body, bindings)) for arm in arms)
            statements.append(replace(statement, arms=inlined))
        elif isinstance(statement, ir.Let | ir.Assign):
            statements.append(_inline(protocol, statement, bindings))
        else:
            statements.append(statement)
        bindings = {local: value for local, value in bindings.items() if not _may_change(protocol, statement, value)}
        if isinstance(statement, ir.Let) and (is_number(statement.value.type) or match_peers(statement.value)):
            bindings[statement.local] = substitute_locals(statement.value, bindings)
    # A proof for any number of processes cannot evaluate a size, even one that nothing uses.
    for index, statement in reversed(list(enumerate(statements))):
        if isinstance(statement, ir.Let) and _counts(protocol, statement):
            later = find_nodes(tuple(statements[index + 1 :]), ir.Local)
            if all(local.identity != statement.local.identity for local in later):
                del statements[index]
    return tuple(statements)


def _inline[NodeT](protocol: Protocol, node: NodeT, bindings: Bindings) -> NodeT:
    inlined: NodeT = substitute_locals(node, bindings)
    return inlined if _counts(protocol, inlined) else node


def _counts(protocol: Protocol, node: object) -> bool:
    return any(isinstance(part, ir.Size) for part in walk_with_callees(protocol, node))


def _may_change(protocol: Protocol, statement: ir.Statement, value: ir.Expression) -> bool:
    """Return whether an expression may have another value after a statement."""
    read = {name for _, name in find_reads(protocol, value)}
    return any(
        (isinstance(node, ir.Assign) and node.variable in read)
        or (isinstance(node, ir.Reset | ir.Stop) and node.timer in read)
        for node in walk_with_callees(protocol, statement)
    )
