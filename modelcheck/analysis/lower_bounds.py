"""Derive a smaller model from a row of a check, for a command that wants an early result."""

from dataclasses import replace

from oneleader.spec.protocol import Protocol, Row


def lower_bounds(protocol: Protocol, row: Row, limit: int) -> Row:
    """Return a row with no bound above `limit`. Constants keep their bounds, and so all their values."""
    constants = {(kind.name, variable.name) for kind in protocol.kinds for variable in kind.variables if variable.given}
    bounds = (
        bound if (bound.kind, bound.variable) in constants else replace(bound, limit=min(bound.limit, limit))
        for bound in row.bounds
    )
    return replace(row, bounds=tuple(bounds))
