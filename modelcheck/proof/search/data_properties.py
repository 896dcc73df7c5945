"""Recognize an election to which the user has added application data, and a property about that data."""

from __future__ import annotations

from functools import lru_cache

from oneleader.modelcheck.proof.search.stored_invariants import ELECTIONS, list_stored_invariants
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_reads, list_bound_locals, walk_with_callees


def relates_processes(protocol: ir.Protocol, claim: ir.Property) -> bool:
    """Return whether a property has several bound variables or counts processes. Templates often miss such a one."""
    nodes = walk_with_callees(protocol, claim)
    return sum(len(list_bound_locals(node)) + isinstance(node, ir.Comprehension) for node in nodes) > 1


def find_election_clauses(protocol: ir.Protocol) -> tuple[ClauseDeclaration, ...]:
    """Return the clauses of the built-in election from which a spec was derived, if any. They may no longer hold."""
    return next((clauses for _, clauses in list_stored_invariants(protocol, ELECTIONS)), ())


@lru_cache(maxsize=4)
def has_data_property(protocol: ir.Protocol) -> bool:
    """Return whether an edit of a built-in election relates the processes in a variable of its own."""
    kinds = (ir.PropertyKind.SAFETY, ir.PropertyKind.STEP)
    claims = tuple(item for item in protocol.properties if item.kind in kinds and relates_processes(protocol, item))
    if protocol.timed or not claims or not (clauses := find_election_clauses(protocol)):
        return False
    election = find_reads(protocol, tuple(clause.expression for clause in clauses))
    return not set(find_reads(protocol, claims)) <= set(election)
