"""Recognize the properties that state one leader at a time, and add one to a timed spec that has none."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial, reduce
from itertools import chain, count

from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.analysis.conditions import conjuncts
from oneleader.spec.traversal import find_nodes, inline_definitions, substitute_self
from oneleader.spec.types import ProcessType, SetType, Type

PAUSES = frozenset({ir.FaultKind.PAUSE})
"""No timeout can stop a paused leader, so a spec need not have one leader at a time with these faults."""
NAMES = (ir.ONE_LEADER_AT_A_TIME, f"leader.{ir.ONE_LEADER_AT_A_TIME}")
"""The name of the standard property, and the name that it gets if the spec uses that one for another claim."""


def require_exclusion(protocol: ir.Protocol, create_local: Callable[[syntax.Word, Type], ir.Local]) -> ir.Protocol:
    """Add the standard property to a timed spec with a leader, unless it states that itself or accepts overlap."""
    leader = protocol.leader
    if leader is None or not protocol.timed or leader.may_overlap or protocol.source.omits_exclusion:
        return protocol
    if (stated := next(find_exclusions(protocol, leader, PAUSES), None)) is not None:
        return replace(protocol, leader=replace(leader, exclusion=stated))
    span, process = leader.span, ProcessType(leader.kind)
    first, second = (create_local(syntax.Word(choose_unused_name(protocol, stem), span), process) for stem in "ab")
    # The options can add crashes to any spec, and a process that is down does not lead.
    leading = [
        part
        for local in (first, second)
        for part in (ir.IsUp(local, span), *conjuncts(substitute_self(leader.condition, local)))
    ]
    both_lead = reduce(partial(ir.Logical, ir.Connective.AND, span=span), leading)
    claim: ir.Expression = ir.Logical(
        ir.Connective.IMPLIES, both_lead, ir.Compare(ir.Comparison.EQUAL, first, second, span), span
    )
    for local in (second, first):
        claim = ir.Quantification(ir.Quantifier.FORALL, local, ir.Everyone(SetType(process), span), claim, span)
    name = next(name for name in NAMES if all(item.name != name for item in protocol.properties))
    text = f"at most one {leader.kind} leads at a time"
    added = ir.Property(ir.PropertyKind.SAFETY, name, text, None, claim, span=span, without=PAUSES)
    return replace(protocol, leader=replace(leader, exclusion=name), properties=(*protocol.properties, added))


def find_standard_exclusion(protocol: ir.Protocol) -> ir.Property | None:
    """Return the property that `require_exclusion` has added, if any."""
    span = protocol.leader and protocol.leader.span
    return next((claim for claim in protocol.properties if claim.name in NAMES and claim.span == span), None)


def omit_standard_exclusion(protocol: ir.Protocol) -> ir.Protocol:
    """Return the spec as it is read with `Source.omits_exclusion`."""
    if protocol.leader is None or (added := find_standard_exclusion(protocol)) is None:
        return protocol
    return replace(
        protocol,
        source=replace(protocol.source, omits_exclusion=True),
        leader=replace(protocol.leader, exclusion=None),
        properties=tuple(claim for claim in protocol.properties if claim is not added),
    )


def choose_unused_name(protocol: ir.Protocol, stem: str) -> str:
    """Return `stem`, with a number if the spec or its leader's condition already uses that name."""
    taken = {
        *(variable.name for kind in protocol.kinds for variable in kind.variables),
        *(timer.name for kind in protocol.kinds for timer in kind.timers),
        *(value for enumeration in protocol.types for value in enumeration.values),
        *(kind.name for kind in protocol.kinds),
        *(claim.name for claim in protocol.properties),
        *(assumption.name for assumption in protocol.assumptions),
        *(definition.name for definition in protocol.definitions),
        *(local.name for local in find_nodes(protocol.leader.condition if protocol.leader else (), ir.Local)),
    }
    return next(name for name in chain([stem], (f"{stem}_{n}" for n in count(2))) if name not in taken)


def find_exclusions(
    protocol: ir.Protocol, leader: ir.Leader, excused: frozenset[ir.FaultKind] = frozenset()
) -> Iterator[str]:
    """Yield the safety properties whose form shows that two processes never lead at once, except with `excused` faults.

    The forms are `forall a, b in KIND: ... implies a == b` and `size({a in KIND if ...}) <= 1`, with conditions that
    every leader meets. An equivalent property in another form is not recognized.
    """
    condition = inline_definitions(leader.condition, protocol)

    def covers_leaders(premise: ir.Expression, *binders: ir.Quantification | ir.Comprehension) -> bool:
        if not all(isinstance(item.domain, ir.Everyone) for item in binders):
            return False
        processes = [item.variable for item in binders]
        known = [part for item in processes for part in (ir.IsUp(item), *conjuncts(substitute_self(condition, item)))]
        is_leading_kind = all(item.type == ProcessType(leader.kind) for item in processes)
        return is_leading_kind and all(part in known for part in conjuncts(premise))

    def is_exclusion(claim: ir.Expression) -> bool:
        if isinstance(claim, ir.Compare) and claim.comparison.value == "<=" and isinstance(claim.left, ir.Size):
            counted, is_one = claim.left.set, isinstance(claim.right, ir.Constant) and claim.right.value == 1
            return is_one and isinstance(counted, ir.Comprehension) and covers_leaders(counted.condition, counted)
        if not isinstance(claim, ir.Quantification) or not isinstance(inner := claim.body, ir.Quantification):
            return False
        body = inner.body
        return (
            claim.quantifier is inner.quantifier is ir.Quantifier.FORALL
            and isinstance(body, ir.Logical)
            and body.connective is ir.Connective.IMPLIES
            and isinstance(body.right, ir.Compare)
            and body.right.comparison.value == "=="
            and {body.right.left, body.right.right} == {claim.variable, inner.variable}
            and covers_leaders(body.left, claim, inner)
        )

    for claim in protocol.properties:
        applies = claim.kind is ir.PropertyKind.SAFETY and claim.without <= excused
        if applies and is_exclusion(inline_definitions(claim.expression, protocol)):
            yield claim.name
