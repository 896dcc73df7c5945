"""Build a smaller model that has all runs of a given one, as far as the checked safety properties can tell.

*Time abstraction* lets every armed timer fire at any moment. It keeps the clock variables, but time never passes and no
process is paused. It simulates the timed model: map each running counter and message age to 0, and clear the pause
flags. A tick, a pause and a resumption then change nothing. Every other step is still enabled and has the same effect,
because handlers only copy counters and test whether they run. It applies if no checked property reads a clock.

*Slicing* omits the messages whose handlers cannot fail, and only assign variables that nothing else reads. A missing
message blocks neither a link nor a tick, so all other steps stay enabled. Their effect on the other variables is the
same. The leadership history is omitted too, unless a property reads it.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace

from oneleader.modelcheck.analysis.dead_variables import clock_variables
from oneleader.modelcheck.analysis.property_visibility import find_watched
from oneleader.modelcheck.analysis.reductions import steps_commute
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import FAILURE, list_checked_properties
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clocks import freeze_clocks
from oneleader.spec.traversal import find_nodes, find_reads, list_statements, transform_tree, walk_with_callees
from oneleader.spec.types import MapType, Type, in_range

UNTIMED, SLICED = "time abstraction", "slicing"


@immutable
class Abstraction:
    """An abstract model, the `names` of the techniques that made it, and the coverage points that it cannot judge."""

    model: Model
    names: tuple[str, ...]
    omitted_points: frozenset[int]


def find_abstraction(model: Model) -> Abstraction | None:
    """Return the abstraction of a model, or None if no technique applies or partial-order reduction does."""
    if steps_commute(model):
        return None
    checked = list_checked_properties(model)
    claims = tuple(item.declared for item in checked if item.declared is not None)
    protocol = replace(model.protocol, properties=claims)
    parts = list(walk_with_callees(protocol, claims))
    has_standard_claim = any(item.declared is None and item.name != FAILURE for item in checked)
    if not has_standard_claim and not any(isinstance(part, ir.LeaderQuantification) for part in parts):
        protocol = replace(protocol, leader=None)
    names: tuple[str, ...] = ()
    if protocol.clocks is not None and not find_reads(protocol, claims) & clock_variables(protocol):
        protocol, names = freeze_clocks(protocol), (UNTIMED,)
    quantifiers = [part for part in parts if isinstance(part, ir.MessageQuantification)]
    observed = {name for part in quantifiers for name in (part.message, *(part.later or ())[:1])}
    if omitted := _find_irrelevant_messages(protocol, observed):
        protocol, names = _omit_sends(protocol, omitted), (*names, SLICED)
    handlers = tuple(handler for handler in protocol.handlers if _receives(handler, omitted))
    points = frozenset(handler.point for handler in handlers) | {arm.point for arm in find_nodes(handlers, ir.Arm)}
    return Abstraction(replace(model, protocol=protocol), names, points) if names else None


def _receives(handler: ir.Handler, messages: Collection[str]) -> bool:
    return isinstance(handler.event, ir.OnMessage) and handler.event.message in messages


def _find_irrelevant_messages(protocol: ir.Protocol, observed: Collection[str]) -> set[str]:
    """Return the greatest set of sent messages that can affect nothing but their own handlers."""
    sends = [part for part in list_statements(_list_code(protocol)) if isinstance(part, ir.Send | ir.Broadcast)]
    lets = {part.local.identity for part in find_nodes(_list_code(protocol), ir.Let)}
    candidates = {send.message for send in sends if send.message not in observed}
    for send in sends:
        parameters = protocol.message(send.message).parameters
        if not all(
            _is_in_range(value, type_, lets) for value, (_, type_) in zip(send.arguments, parameters, strict=True)
        ):
            candidates.discard(send.message)
    while True:
        others = tuple(handler for handler in protocol.handlers if not _receives(handler, candidates))
        roots = (protocol.properties, protocol.leader, find_local_quorum(protocol), others)
        read = find_reads(protocol, tuple(root for root in roots if root is not None))
        read |= find_watched(protocol, protocol.properties)
        relevant = {
            name
            for name in candidates
            for handler in protocol.handlers
            if _receives(handler, (name,)) and not _is_inert(protocol.kind(handler.kind), handler.body, read)
        }
        if not relevant:
            return candidates
        candidates -= relevant


def _list_code(protocol: ir.Protocol) -> tuple[ir.Statement, ...]:
    return tuple(statement for routine in protocol.routines for statement in routine.body)


def _is_in_range(value: ir.Expression, type_: Type, unchecked: Collection[int] = ()) -> bool:
    """Return whether a value is certain to be in the range of a type. A `let` may have a type that it exceeds."""
    if isinstance(value, ir.Constant):
        return in_range(value.value, type_)
    is_checked = isinstance(value, ir.Read) or (isinstance(value, ir.Local) and value.identity not in unchecked)
    return is_checked and value.type == type_


def _is_inert(kind: ir.ProcessKind, body: Sequence[ir.Statement], read: Collection[tuple[str, str]]) -> bool:
    """Return whether a block cannot fail, and has no effect but on variables that are not `read`."""

    def is_inert(statement: ir.Statement) -> bool:
        if isinstance(statement, ir.Assign):
            is_read = (kind.name, statement.variable) in read
            expected = kind.variable(statement.variable).type
            if isinstance(expected, MapType) and not isinstance(statement.value.type, MapType):
                expected = expected.value
            return not is_read and _is_in_range(statement.value, expected)
        return isinstance(statement, ir.If | ir.Pass)

    return all(map(is_inert, list_statements(tuple(body))))


def _omit_sends(protocol: ir.Protocol, messages: Collection[str]) -> ir.Protocol:
    def omit(part: object) -> object:
        return ir.Pass(part.span) if isinstance(part, ir.Send | ir.Broadcast) and part.message in messages else part

    handlers, procedures = transform_tree((protocol.handlers, protocol.procedures), omit)
    return replace(protocol, handlers=handlers, procedures=procedures)
