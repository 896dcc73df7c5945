"""Who founds a cluster: a set that is named in the configuration of every process, and is the same for all."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations

from oneleader.spec.protocol import ProcessKind, Protocol, Row, Variable
from oneleader.spec.types import ProcessType, SetType

FOUNDERS = "founders"
"""How it is written: `members: set of node = founders`, and `5 nodes, 3 founders`."""


def told(protocol: Protocol) -> tuple[Variable, ...]:
    """The variables that begin with the founders."""
    return tuple(one for kind in protocol.kinds for one in kind.variables if one.founders)


def kind_of(variable: Variable) -> str:
    """Of which kind the founders are."""
    assert isinstance(variable.type, SetType)
    assert isinstance(variable.type.of, ProcessType)
    return variable.type.of.kind


def foundings(protocol: Protocol, row: Row, sizes: tuple[int, ...]) -> list[Row]:
    """The row for each choice of its founders that makes a difference: any does where processes are ordered."""
    size_of = {kind.name: size for kind, size in zip(protocol.kinds, sizes, strict=True)}
    kinds = {kind_of(variable) for variable in told(protocol)}
    if not isinstance(row.founders, int) or not any(protocol.kind(kind).ordered for kind in kinds):
        return [row]
    chosen = combinations(range(min(size_of[kind] for kind in kinds)), row.founders)
    return [replace(row, founders=frozenset(some)) for some in chosen]


def founders_among(protocol: Protocol, kind: str) -> frozenset[int] | None:
    """Those of a kind, in a protocol that is `founded`; None where nobody is told of any."""
    return next((variable.initial for variable in told(protocol) if kind_of(variable) == kind), None)


def founded(protocol: Protocol, sizes: tuple[int, ...], some: int | frozenset[int] | None = None) -> Protocol:
    """The protocol in which the first so many processes are the founders, or those with these numbers; all of them,
    where nothing is said.

    No process begins anew, for disks are not lost where there are founders. So a state and the same state under other
    names have the same future."""
    if not told(protocol):
        return protocol
    sizes_of = {kind.name: size for kind, size in zip(protocol.kinds, sizes, strict=True)}

    def begun(variable: Variable) -> Variable:
        if not variable.founders:
            return variable
        there = sizes_of[kind_of(variable)]
        return replace(
            variable, initial=some if isinstance(some, frozenset) else frozenset(range(there if some is None else some))
        )

    def of(kind: ProcessKind) -> ProcessKind:
        return replace(kind, variables=tuple(map(begun, kind.variables)))

    return replace(protocol, kinds=tuple(map(of, protocol.kinds)))
