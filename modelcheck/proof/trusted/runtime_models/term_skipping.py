"""Find the variables that `tokens-above` raises in a spec whose nodes cannot rejoin.

One leader at a time is unaffected, because the obligations of a restart hold for any durable values. If the basis
`needs_disk`, they hold for those that satisfy its invariant, so the durable copies of the term must rise with it.
"""

from oneleader.modelcheck.proof.trusted.runtime_models.basis import (
    Basis,
    list_local_clauses,
    select_clauses,
)
from oneleader.modelcheck.proof.trusted.runtime_models.roles import find_token_variable, list_stored
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes, find_reads, walk_with_callees
from oneleader.spec.types import NAT


def list_skipped_variables(protocol: Protocol, lease: Basis | None) -> tuple[str, ...]:
    """Return the durable term followed by its copies, or nothing if the token is not a term.

    `lease` is the basis on which one leader at a time is proved, if it is.
    """
    if not (token := find_token_variable(protocol)):
        return ()
    stored = {variable.name for variable in list_stored(protocol, NAT)}
    term = _trace_token(protocol, token, stored) if lease is None else lease.term or token
    if term not in stored or not _is_counted_up(protocol, {term, token}):
        return ()
    if lease is None or not lease.needs_disk:
        return (term,)
    clauses = select_clauses(list_local_clauses(protocol, lease), lease.invariant).values()
    relations = [_match_relation(clause, term) for clause in clauses]
    copies = sorted({name for name, is_equal in filter(None, relations) if is_equal} & (stored - {term}))
    others = tuple(clause for clause, relation in zip(clauses, relations, strict=True) if relation is None)
    return (term, *copies) if _list_reads(protocol, others).isdisjoint((term, token, *copies)) else ()


def _trace_token(protocol: Protocol, token: str, stored: set[str]) -> str:
    """Return the only durable number that is copied into the token, unless the token is a durable term itself."""
    if token in stored and _is_counted_up(protocol, {token}):
        return token
    values = (node.value for node in find_nodes(protocol.routines, ir.Assign) if node.variable == token)
    sources = {value.variable for value in values if isinstance(value, ir.Read)} & stored
    return min(sources) if len(sources) == 1 else ""


def _list_reads(protocol: Protocol, root: object) -> set[str]:
    return {name for _, name in find_reads(protocol, root)}


def _is_counted_up(protocol: Protocol, names: set[str]) -> bool:
    """Return whether nodes compute the next term from their own, unlike a token that a lock service hands out."""
    assert protocol.leader is not None
    sums = tuple(node for node in walk_with_callees(protocol, protocol.routines) if isinstance(node, ir.Arithmetic))
    return any((protocol.leader.kind, name) in find_reads(protocol, sums) for name in names)


def _match_relation(clause: ir.Expression, term: str) -> tuple[str, bool] | None:
    """Return the variable that a clause bounds by the term or equates with it, and whether it equates them."""
    match clause:
        case ir.Logical(ir.Connective.IMPLIES, _, ir.Compare(ir.Comparison.EQUAL) as consequence):
            return _match_relation(consequence, term)
        case ir.Compare(ir.Comparison.EQUAL, ir.Read(_, left), ir.Read(_, right)) if term in (left, right):
            return left if right == term else right, True
        case ir.Compare(ir.Comparison.LESS_EQUAL, ir.Read(_, left), ir.Read(_, right)) if right == term:
            return left, False
        case _:
            return None
