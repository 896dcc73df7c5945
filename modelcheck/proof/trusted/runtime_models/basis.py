"""Define what the proof of a guarantee relies on: the variables that play each part, and an invariant."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import product

from oneleader.modelcheck.proof.trusted.runtime_models.gaps import UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.roles import (
    ElectionRoles,
    Flags,
    find_election_roles,
    find_token_variable,
    list_flags,
    list_stored,
)
from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes, find_reads, walk_nodes, walk_with_callees
from oneleader.spec.types import NatType, ProcessType

NOT_LOCAL = ir.MessageQuantification | ir.LeaderQuantification | ir.IsUp | ir.IsPaused | ir.ElapsedTicks


@immutable
class Basis:
    """What the obligations of a guarantee rely on. A certificate stores it, so that `recheck` need not search.

    Attributes:
        term: The durable variable that orders the leaders. If it is empty, the token does.
        vote: The durable variable that holds the vote. If it is empty, the first that fits does.
        granting: The arguments with which a reply grants a vote. Any other reply is a refusal.
        has_refusals: Whether a node may answer an old heartbeat with the acknowledgement. The runtime must then compare
            the terms before it grants.
        invariant: The clauses that the obligations assume of the node that takes a step.
        needs_disk: Whether the invariant holds only while no node loses its disk.
        lemmas: The clauses which help to prove that the spec's properties survive the loss of further variables.
        elected: The roles other than the leader's in which a node has won its term.
        restored: The further durable variables, if a node rejoins only with confirmed values for them. The proof then
            says nothing about the spec's own properties.
    """

    term: str = ""
    vote: str = ""
    granting: Flags = ()
    has_refusals: bool = False
    invariant: tuple[str, ...] = ()
    needs_disk: bool = False
    lemmas: tuple[str, ...] = ()
    elected: tuple[str, ...] = ()
    restored: tuple[str, ...] = ()


PLAIN = Basis()


def find_roles(protocol: Protocol, basis: Basis) -> ElectionRoles:
    """Return the roles of the election under a basis. Raises UnmetError."""
    roles = find_election_roles(protocol, basis.term, basis.vote, basis.elected)
    if basis.granting and basis.granting not in list_flags(protocol, roles.ballot):
        raise UnmetError(f"`{roles.ballot}` has the argument that grants a vote")
    return replace(roles, flags=basis.granting)


def list_local_clauses(protocol: Protocol, basis: Basis) -> dict[str, ir.Expression]:
    """Return the clauses about a single node from which an invariant is chosen, by name.

    They say that a variable copies the term or the vote, or that only a leader runs a timer. The spec's own properties
    of a single node are candidates too.
    """
    leader = protocol.leader
    assert leader is not None
    kind = protocol.kind(leader.kind)
    me = ir.Self(ProcessType(kind.name))
    originals, conditions = [basis.term or find_token_variable(protocol)], [leader.condition]
    try:
        roles = find_election_roles(protocol, basis.term, basis.vote, basis.elected)
        originals.append(roles.vote or "")
        conditions.append(roles.is_candidate)
    except UnmetError:
        pass  # The lease layer does not need an election of this form.
    clauses: list[ir.Expression] = []
    for original, copy in product(map(kind.variable, filter(None, originals)), kind.variables):
        if copy.type == original.type and copy != original and copy.given is None and copy.whole is None:
            left, right = (ir.Read(me, variable.name, variable.type) for variable in (copy, original))
            is_equal = ir.Compare(ir.Comparison.EQUAL, left, right)
            clauses += [is_equal, *(imply(condition, is_equal) for condition in conditions)]
            if isinstance(copy.type, NatType):
                clauses.append(ir.Compare(ir.Comparison.LESS_EQUAL, left, right))
    starts = tuple(handler for handler in protocol.handlers if isinstance(handler.event, ir.OnStart))
    running = {node.timer for node in walk_with_callees(protocol, starts) if isinstance(node, ir.Reset)}
    clauses += (
        imply(ir.IsArmed(me, timer.name), leader.condition) for timer in kind.timers if timer.name not in running
    )
    declared = {
        claim.name: claim.expression
        for claim in protocol.properties
        if claim.kind in ir.IN_EVERY_STATE and claim.about == kind.name and _is_local(protocol, claim.expression)
    }
    return {show(clause): clause for clause in clauses} | declared


def imply(condition: ir.Expression, consequence: ir.Expression) -> ir.Expression:
    return ir.Logical(ir.Connective.IMPLIES, condition, consequence)


def _is_local(protocol: Protocol, expression: ir.Expression) -> bool:
    """Return whether an expression reads only the variables and timers of `self`."""
    return not any(
        isinstance(node, NOT_LOCAL)
        or (isinstance(node, ir.Read | ir.IsArmed | ir.Apply) and not isinstance(node.process, ir.Self | None))
        for node in walk_with_callees(protocol, expression)
    )


def select_clauses[T](candidates: Mapping[str, T], names: Sequence[str]) -> dict[str, T]:
    """Return the candidates with the given names. Raises UnmetError for any other name, as in a forged certificate."""
    for name in names:
        if name not in candidates:
            raise UnmetError(f"{name!r} is a clause on which the proof can rely")
    return {name: candidates[name] for name in names}


def list_terms(protocol: Protocol) -> list[str]:
    """Return the values that `Basis.term` can have: the token, and the durable numbers that it may stand for.

    Those are the ones that are assigned together with the token, or that messages carry.
    """
    token = find_token_variable(protocol)
    stored = [variable.name for variable in list_stored(protocol) if isinstance(variable.type, NatType)]
    sends = (node for node in walk_nodes(protocol.routines) if isinstance(node, ir.Send | ir.Broadcast))
    sources = set[str]()
    companions = {name for _, name in find_reads(protocol, tuple(send.arguments for send in sends))}
    for routine in protocol.routines:
        assignments = list(find_nodes(routine.body, ir.Assign))
        if own := tuple(assignment.value for assignment in assignments if assignment.variable == token):
            sources |= {name for _, name in find_reads(protocol, own)}
            companions |= {assignment.variable for assignment in assignments}
    others = [name for name in stored if name != token and name in sources | companions]
    is_copy = token not in stored and not sources.isdisjoint(others)
    return others if is_copy else ["", *others]
