"""Map the coverage points that a step takes to the source lines that it executes."""

from collections.abc import Iterable, Iterator, Mapping
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Span

type Lines = Mapping[int, frozenset[int]]
"""Source lines by coverage point."""


def map_points_to_lines(protocol: Protocol) -> Lines:
    """Return the lines of each handler and `if` branch. A procedure's lines belong to its callers."""
    procedures = {procedure.name: procedure for procedure in protocol.procedures}
    by_point: dict[int, set[int]] = {}
    for handler in protocol.handlers:
        by_point.setdefault(handler.point, set()).update(
            _collect_block(handler.span.line, handler.body, procedures, by_point)
        )
    return {point: frozenset(lines) for point, lines in by_point.items()}


def find_executed_lines(known: Lines, taken: Iterable[int]) -> tuple[int, ...]:
    """Return the sorted lines of the coverage points `taken`."""
    return tuple(sorted({line for point in taken for line in known.get(point, ()) if line}))


def _collect_block(
    head: int, body: tuple[ir.Statement, ...], procedures: Mapping[str, ir.Procedure], by_point: dict[int, set[int]]
) -> set[int]:
    """Return the header line and the lines of a body. Nested branches are recorded under their own points."""
    return {head, *_collect_body(body, procedures, by_point)}


def _collect_body(
    body: tuple[ir.Statement, ...], procedures: Mapping[str, ir.Procedure], by_point: dict[int, set[int]]
) -> Iterator[int]:
    for statement in body:
        match statement:
            case ir.If():
                for arm in statement.arms:
                    lines = _collect_block(arm.span.line, arm.body, procedures, by_point)
                    by_point.setdefault(arm.point, set()).update(lines)
            case ir.For():
                yield statement.span.line
                yield from _collect_body(statement.body, procedures, by_point)
            case ir.Call():
                yield statement.span.line
                procedure = procedures[statement.procedure]
                yield from _collect_block(procedure.span.line, procedure.body, procedures, by_point)
            case (ir.Assign() | ir.Send() | ir.Broadcast() | ir.Reset() | ir.Stop() | ir.Let()) | (
                ir.Pass() | ir.Assert() | ir.Unreachable() | ir.Wait() | ir.Choose()
            ):
                yield from _span_lines(statement.span)
            case _:
                assert_never(statement)


def _span_lines(span: Span) -> range:
    """Return all lines that a statement spans."""
    return range(span.line, max(span.line, span.end_line) + 1) if span.line else range(0)
