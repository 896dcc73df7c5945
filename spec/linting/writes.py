"""Warn about writes that escape `writes at KIND with token VARIABLE`, which observes only that variable."""

from collections.abc import Iterator
from itertools import product
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.protocol import Protocol

WRITES_FOLLOW_TOKENS = "writes_follow_tokens"
"""The name of the property that a `writes` declaration generates."""

type _PathSummary = tuple[bool, bool]
"""Whether one control-flow path assigns the token variable, and whether it assigns any other variable."""


def find_unfenced_writes(protocol: Protocol) -> Iterator[Diagnostic]:
    """Warn if the storage never records a fencing token, or if a handler that does can also write without it."""
    claim = next((claim for claim in protocol.properties if claim.name == WRITES_FOLLOW_TOKENS), None)
    if claim is None or not isinstance(claim.expression, ir.Compare) or not isinstance(claim.expression.right, ir.Read):
        return
    token = claim.expression.right.variable
    handlers = [handler for handler in protocol.handlers if handler.kind == claim.about]
    paths_by_handler = {handler: _summarize_block(handler.body, token, protocol) for handler in handlers}
    if not any(sets_token for paths in paths_by_handler.values() for sets_token, _ in paths):
        yield Diagnostic(
            "W0610",
            f"`{token}` is never assigned, so stale writes cannot be detected",
            claim.span,
            "this property holds vacuously",
            "in the handler that accepts a write, set it to the write's token",
        )
    for handler, paths in paths_by_handler.items():
        if (
            isinstance(handler.event, ir.OnMessage)
            and any(sets_token for sets_token, _ in paths)
            and (False, True) in paths
        ):
            yield Diagnostic(
                "W0610",
                f"this handler can apply a write without updating `{token}`",
                handler.span,
                f"`{WRITES_FOLLOW_TOKENS}` checks only `{token}`",
                "make no changes when the token is stale",
            )


def _summarize_block(body: tuple[ir.Statement, ...], token: str, protocol: Protocol) -> frozenset[_PathSummary]:
    """Return the summaries of all control-flow paths through a block."""
    paths = frozenset({(False, False)})
    for statement in body:
        paths = frozenset(
            (token_before or token_here, other_before or other_here)
            for (token_before, other_before), (token_here, other_here) in product(
                paths, _summarize_statement(statement, token, protocol)
            )
        )
    return paths


def _summarize_statement(statement: ir.Statement, token: str, protocol: Protocol) -> frozenset[_PathSummary]:
    no_writes: frozenset[_PathSummary] = frozenset({(False, False)})
    match statement:
        case ir.Assign(variable):
            return frozenset({(variable == token, variable != token)})
        case ir.If(arms):
            paths = frozenset(path for arm in arms for path in _summarize_block(arm.body, token, protocol))
            return paths if arms[-1].condition is None else paths | no_writes
        case ir.For(body=body):
            return no_writes | _summarize_block(body, token, protocol)
        case ir.Call(procedure):
            return _summarize_block(protocol.procedure(procedure).body, token, protocol)
        case (
            ir.Send()
            | ir.Broadcast()
            | ir.Reset()
            | ir.Stop()
            | ir.Let()
            | ir.Pass()
            | ir.Assert()
            | ir.Unreachable()
            | ir.Wait()
            | ir.Choose()
        ):
            return no_writes
        case _:
            assert_never(statement)
