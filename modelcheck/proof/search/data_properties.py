"""Recognize an election to which the user has added application data, and a property about that data."""

from functools import lru_cache

from oneleader.modelcheck.proof.invariants.relational.frame_clauses import is_relational
from oneleader.modelcheck.proof.search.stored_invariants import ELECTIONS, list_stored_invariants
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.networks import holds_on_any_network
from oneleader.modelcheck.proof.trusted.scope import Assumptions
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.founders import find_founder_variables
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
    claims = list_relating_properties(protocol)
    if protocol.timed or not claims or not (clauses := find_election_clauses(protocol)):
        return False
    election = find_reads(protocol, tuple(clause.expression for clause in clauses))
    return not set(find_reads(protocol, claims)) <= set(election)


def suits_data_search(protocol: ir.Protocol, assumptions: Assumptions) -> bool:
    """Return whether a spec is an election that counts votes."""
    has_network = assumptions.network.is_growing_set or holds_on_any_network(protocol, assumptions)
    is_election = protocol.leader is not None and not protocol.timed and not find_founder_variables(protocol)
    return is_election and has_network and is_relational(protocol)


def list_relating_properties(protocol: ir.Protocol) -> tuple[ir.Property, ...]:
    """Return the safety properties for which `relates_processes` holds."""
    kinds = (ir.PropertyKind.SAFETY, ir.PropertyKind.STEP)
    return tuple(item for item in protocol.properties if item.kind in kinds and relates_processes(protocol, item))
