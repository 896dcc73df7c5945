"""Compute the read set of a property, split between the processes that it singles out and all others.

Partial-order reduction uses this to limit the combinations of local states on which it evaluates the property.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import islice

from oneleader.modelcheck.semantics.properties import LEADER_HOLDS_QUORUM, TOKEN_NEVER_GOES_BACKWARDS, CheckedProperty
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.analysis.own_quorum import is_own_quorum
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes, find_reads, walk_nodes

type Places = frozenset[tuple[str, str]]
"""Variables and timers as (process type, name). The name `up` stands for whether a process is up."""
MAX_NAMED_PROCESSES = 2


@immutable
class ReadSet:
    """The read set of a property.

    The property is evaluated for each process of type `about`, or once if that is None. A violation or witness involves
    that process and `named` more, such as `a` and `b` in `safety forall a, b in node: ...`. `own` is everything that
    the property reads or watches, and `others` is what it may read of the remaining processes.

    Messages and the leadership history are not listed. Only state properties read them, and invisible steps do not
    change them.
    """

    about: str | None
    own: Places
    others: Places
    named: int = 0

    @property
    def is_alone(self) -> bool:
        """Whether the property reads only the process that it is about."""
        return self.about is not None and not self.others and not self.named


def find_watched(protocol: Protocol, claims: Iterable[ir.Property]) -> Places:
    """Return the places whose change makes one of the step properties among `claims` apply to a step.

    They include the parts of a record, a list or a map that the property does not read, so no reduction may hide those.
    """
    steps = (claim for claim in claims if claim.kind is ir.PropertyKind.STEP)
    return frozenset(place for claim in steps for place in reads_of_step(protocol, claim))


def compute_read_set(protocol: Protocol, checked: CheckedProperty) -> ReadSet:
    if checked.declared is not None:
        expression = checked.declared.expression
        named = frozenset(
            islice(_iter_witness_variables(expression, is_wanted=not checked.is_violation), MAX_NAMED_PROCESSES)
        )
        read_set = _build_read_set(protocol, checked.declared.about, (expression,), named)
        return replace(read_set, own=read_set.own | find_watched(protocol, (checked.declared,)))
    leader = protocol.leader
    if leader is None or checked.name not in (TOKEN_NEVER_GOES_BACKWARDS, LEADER_HOLDS_QUORUM):
        return ReadSet(None, frozenset(), frozenset())
    parts: tuple[object, ...] = (leader.condition, leader.token)
    if checked.name == LEADER_HOLDS_QUORUM and leader.elected_by is not None:
        parts = (leader.condition, is_own_quorum(protocol, leader.elected_by) or leader.elected_by)
        if (quorum := find_constant_quorum(protocol)) is not None:
            parts += (quorum.body,)
    read_set = _build_read_set(protocol, leader.kind, parts, frozenset())
    return replace(read_set, own=read_set.own | {(leader.kind, "up")})


def _build_read_set(protocol: Protocol, about: str | None, parts: tuple[object, ...], named: frozenset[int]) -> ReadSet:
    # A definition that is inlined twice binds the same variable twice, possibly to different processes.
    bound = [part.variable.identity for part in find_nodes(parts, ir.Quantification)]
    named = frozenset(identity for identity in named if bound.count(identity) == 1)
    return ReadSet(
        about,
        frozenset(find_reads(protocol, parts)),
        frozenset(_iter_reads_of_others(protocol, parts, named)),
        len(named),
    )


def _iter_witness_variables(part: ir.Expression, *, is_wanted: bool) -> Iterator[int]:
    """Yield the quantified variables for which one witness suffices to give a condition the value `is_wanted`."""
    if isinstance(part, ir.Not):
        yield from _iter_witness_variables(part.operand, is_wanted=not is_wanted)
    elif isinstance(part, ir.Logical):
        yield from _iter_witness_variables(part.left, is_wanted=is_wanted != (part.connective is ir.Connective.IMPLIES))
        yield from _iter_witness_variables(part.right, is_wanted=is_wanted)
    elif isinstance(part, ir.Quantification) and (part.quantifier is ir.Quantifier.EXISTS) == is_wanted:
        yield part.variable.identity
        yield from _iter_witness_variables(part.body, is_wanted=is_wanted)


def _iter_reads_of_others(
    protocol: Protocol, parts: tuple[object, ...], named: frozenset[int]
) -> Iterator[tuple[str, str]]:
    def is_own(process: ir.Expression | None) -> bool:
        return (
            process is None
            or isinstance(process, ir.Self)
            or (isinstance(process, ir.Local) and process.identity in named)
        )

    for part in walk_nodes(parts):
        if isinstance(part, ir.Read | ir.IsArmed | ir.IsUp) and not is_own(part.process):
            yield from find_reads(protocol, (part,))
        elif isinstance(part, ir.Apply):
            body = (protocol.definition(part.definition).body,)
            yield from (
                _iter_reads_of_others(protocol, body, frozenset())
                if is_own(part.process)
                else find_reads(protocol, body)
            )
