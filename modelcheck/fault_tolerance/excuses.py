"""Find the states in which a spec's own goal asks for no leader, such as those in which every disk is full.

Only the application can lead a cluster into such a state, or out of it. Counting them would make every failure fatal.
"""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import PropertyKind, Protocol
from oneleader.spec.traversal import find_reads, walk_with_callees

HISTORY = ir.IsArmed | ir.IsPaused | ir.ElapsedTicks | ir.MessageQuantification | ir.LeaderQuantification


@immutable
class Excuse:
    """An alternative in the goal of the `recovers` property `claim` that depends only on what inputs have set."""

    claim: str
    condition: ir.Expression
    variables: tuple[tuple[str, str], ...]


def list_excuses(protocol: Protocol) -> tuple[Excuse, ...]:
    """Return the excuses of the goals that otherwise ask about the leader."""
    if protocol.leader is None:
        return ()
    by_inputs, by_others = (_find_assigned(protocol, by_inputs=flag) for flag in (True, False))
    leadership, excuses = find_reads(protocol, protocol.leader.condition), []
    for claim in protocol.properties:
        if claim.kind is not PropertyKind.RECOVERS or claim.about is not None:
            continue
        parts = [(part, find_reads(protocol, part)) for part in _split_alternatives(claim.expression)]
        if not any(name in by_others for _, reads in parts for _, name in reads & leadership):
            continue
        for part, reads in parts:
            names = {name for _, name in reads}
            has_history = any(isinstance(node, HISTORY) for node in walk_with_callees(protocol, part))
            if names & by_inputs and not names & by_others and not has_history:
                excuses.append(Excuse(claim.name, part, tuple(sorted(read for read in reads if read[1] != "up"))))
    return tuple(excuses)


def is_excused(excuses: Sequence[Excuse], model: Model, state: State, side: frozenset[Name]) -> bool:
    """Return whether a goal asks for no leader if exactly the processes of `side` are up."""
    if not excuses:
        return False
    processes = tuple(
        tuple(process._replace(up=name in side) for name, process in zip(names, group, strict=True))
        for names, group in zip(model.names, state.processes, strict=True)
    )
    scope = build_property_scope(model, state._replace(processes=processes))
    return any(evaluate(excuse.condition, scope) for excuse in excuses)


def _find_assigned(protocol: Protocol, *, by_inputs: bool) -> set[str]:
    """Return the variables that inputs assign, or those that the other handlers do."""
    bodies = tuple(own.body for own in protocol.handlers if isinstance(own.event, ir.OnInput) is by_inputs)
    return {node.variable for node in walk_with_callees(protocol, bodies) if isinstance(node, ir.Assign)}


def _split_alternatives(goal: ir.Expression) -> Iterator[ir.Expression]:
    if isinstance(goal, ir.Logical) and goal.connective is not ir.Connective.AND:
        yield from _split_alternatives(goal.left) if goal.connective is ir.Connective.OR else [ir.Not(goal.left)]
        yield from _split_alternatives(goal.right)
    else:
        yield goal
