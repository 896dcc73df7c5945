"""Recognize a leadership transfer, which starts an election that the promises behind a lease do not prevent.

Only a leader starts a transfer, and it gives up its own lease first. A promise to another node therefore binds until
that node is *superseded*, which means that some process has led with a later token. The search gets this condition as
a column, and states what it knows about grants only for holders that are not superseded.
"""

from functools import lru_cache

from oneleader.modelcheck.proof.invariants.relational.data_flow import list_quorum_tests
from oneleader.modelcheck.proof.invariants.relational.lease_timers import list_timer_pairs
from oneleader.modelcheck.proof.trusted.effects import list_effects
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import substitute_self, walk_nodes
from oneleader.spec.types import NAT, ProcessType


@lru_cache(maxsize=16)
def list_transfer_messages(protocol: Protocol) -> tuple[str, ...]:
    """Return the messages that make their receiver increment its token without a quorum, if the spec has a lease."""
    leader = protocol.leader
    if leader is None or not isinstance(token := leader.token, ir.Read) or not list_timer_pairs(protocol):
        return ()
    messages = (
        effect.trigger.message
        for effect in list_effects(protocol)
        if effect.trigger is not None and effect.handler.kind == leader.kind
        if isinstance(effect.statement, ir.Assign) and effect.statement.variable == token.variable
        if isinstance(value := effect.statement.value, ir.Arithmetic) and value.operator is ir.Operator.PLUS
        if not list_quorum_tests(protocol, effect.tests)
        if any(node == token or node in effect.trigger.parameters for node in walk_nodes(value))
    )
    return tuple(dict.fromkeys(messages))


def list_superseded_conditions(protocol: Protocol, process: ir.Local) -> list[ir.Expression]:
    """Return the condition that a process is superseded, or nothing if no transfer can affect it."""
    leader = protocol.leader
    if leader is None or process.type != ProcessType(leader.kind) or not list_transfer_messages(protocol):
        return []
    successor = make_variable(Purpose.SUCCESSOR, "n", process.type)
    token = make_variable(Purpose.TRANSFER_TOKEN, "token", NAT)
    is_later = ir.Compare(ir.Comparison.GREATER, token, substitute_self(leader.token, process))
    return [ir.LeaderQuantification(ir.Quantifier.EXISTS, successor, token, is_later)]
