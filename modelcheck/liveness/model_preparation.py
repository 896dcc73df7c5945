"""Prepare the model in which a liveness property is checked.

It has the steps of the checked model, with three differences. After faults stop (the *calm* phase), a `nat` may exceed
the check's bounds by a margin, so that a bound does not cut off a recovery. The leader history is omitted unless the
property reads it, since no step does. Finally, processes can be down even if the spec has no crashes, for properties
about what the remaining processes can do.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.analysis.reductions import ALWAYS_ARMED, DEAD_MESSAGES, REBASED, SYMMETRY
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.lint import walk_nodes
from oneleader.spec.protocol import Apply, Bound, Fault, FaultKind, LeaderQuantification, Property, Protocol

EXTRA_LINK_CAPACITY = 1
"""The amount by which link bounds are raised for a `leads_to` after faults stop."""

LEADS_TO_REDUCTIONS = frozenset((DEAD_MESSAGES, ALWAYS_ARMED, REBASED, SYMMETRY))
"""The reductions that preserve the label of each step, to which fairness assumptions refer. Symmetry does not, so it
is used only before the infinite part of a run."""


def select_leads_to_reductions(wanted: frozenset[str]) -> frozenset[str]:
    """Return the reductions for a `leads_to`. Rebasing is always on, because it defines the meaning of the bounds."""
    return LEADS_TO_REDUCTIONS & (wanted | {REBASED})


def prepare_model(model: Model, claim: Property, more: int, *, may_be_down: bool = False) -> Model:
    """Return the model for a property. After faults stop, each bound that the check declares is raised by `more`."""
    leader = model.protocol.leader if reads_leader_history(model.protocol, claim) else None
    protocol = replace(model.protocol, properties=(claim,), leader=leader)
    bounds = tuple(
        Bound(kind, variable, model.caps.variables[kind, variable] + more) for kind, variable in model.caps.declared
    )
    faults = model.faults
    if may_be_down and model.fault(FaultKind.CRASH) is None:
        faults = (*faults, Fault(FaultKind.CRASH, 0))
    raised = compute_caps(protocol, model.sizes, bounds)
    clocks = protocol.clocks
    # With a maximum delay, the messages on a full link are delivered first, unless both directions are full.
    room = (
        EXTRA_LINK_CAPACITY
        if more and clocks is not None and clocks.delay is not None and claim.then is not None
        else 0
    )
    return replace(
        model,
        protocol=protocol,
        caps=raised,
        faults=faults,
        only=None,
        lower=model.caps,
        channel=model.channel + room,
        lower_channel=model.channel if room else model.lower_channel,
    )


def prepare_leads_to_model(model: Model, claim: Property, more: int = 1) -> Model:
    """Return the model in which a `leads_to` is checked. Bounds are raised only if faults eventually stop."""
    fairness = model.protocol.fairness
    return prepare_model(model, claim, more if fairness is not None and fairness.calm else 0)


def prepare_election_model(model: Model, more: int) -> Model:
    """Return the model for queries about elections. It keeps the leader history and raises link bounds too."""
    protocol = replace(model.protocol, properties=())
    bounds = tuple(
        Bound(kind, variable, model.caps.variables[kind, variable] + more) for kind, variable in model.caps.declared
    )
    crash = () if model.fault(FaultKind.CRASH) is not None else (Fault(FaultKind.CRASH, 0),)
    return replace(
        model,
        protocol=protocol,
        caps=compute_caps(protocol, model.sizes, bounds),
        faults=(*model.faults, *crash),
        only=None,
        lower=model.caps,
        channel=model.channel + more,
        lower_channel=model.channel,
    )


def reads_leader_history(protocol: Protocol, claim: Property) -> bool:
    return any(isinstance(part, LeaderQuantification) for part in walk_property(protocol, claim))


def walk_property(protocol: Protocol, claim: Property) -> Iterator[object]:
    """Yield every syntax node of a property and of the definitions that it uses."""
    waiting: list[object] = [claim]
    seen: set[str] = set()
    while waiting:
        for part in walk_nodes(waiting.pop()):
            yield part
            if isinstance(part, Apply) and part.definition not in seen:
                seen.add(part.definition)
                waiting.append(protocol.definition(part.definition).body)
