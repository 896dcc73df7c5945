"""Prepare the model in which a liveness property is checked.

It has the steps of the checked model, with three differences. After faults stop (the *calm* phase), a `nat` may exceed
the check's bounds by a margin, so that a bound does not cut off a recovery. The leader history is omitted unless the
property reads it, since no step does. Finally, processes can be down even if the spec has no crashes, for properties
about what the remaining processes can do.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace

from oneleader.modelcheck.analysis.number_bounds import derive_caps
from oneleader.modelcheck.analysis.reductions import ALWAYS_ARMED, DEAD_MESSAGES, REBASED, SYMMETRY
from oneleader.modelcheck.liveness.models.needs import NO_AIDS, ONLY_OLD_MESSAGES
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import (
    Bound,
    Fault,
    FaultKind,
    LeaderQuantification,
    MessageQuantification,
    OnInput,
    Property,
    Protocol,
)
from oneleader.spec.traversal import walk_with_callees

EXTRA_LINK_CAPACITY = 1
"""The amount by which link bounds are raised for a `leads_to` after faults stop."""

LEADS_TO_REDUCTIONS = frozenset((DEAD_MESSAGES, ALWAYS_ARMED, REBASED, SYMMETRY))
"""The reductions that preserve the label of each step, to which fairness assumptions refer. Symmetry does not, so it
is used only before the infinite part of a run."""


def select_leads_to_reductions(wanted: frozenset[str]) -> frozenset[str]:
    """Return the reductions for a `leads_to`. Rebasing is always on, because it defines the meaning of the bounds."""
    return LEADS_TO_REDUCTIONS & (wanted | {REBASED})


def prepare_model(
    model: Model, claim: Property, raised_by: int, *, may_be_down: bool = False, added_capacity: int = 0
) -> Model:
    """Return the model for a property.

    After faults stop, each bound that the check declares is `raised_by` higher. Links have the `added_capacity` from
    then on, or from the start if faults never stop.
    """
    leader = model.protocol.leader if reads_leader_history(model.protocol, claim) else None
    protocol = replace(model.protocol, properties=(claim,), leader=leader)
    # With a maximum delay, the messages on a full link are delivered first, unless both directions are full.
    has_delay = protocol.clocks is not None and protocol.clocks.delay is not None
    room = EXTRA_LINK_CAPACITY if raised_by and has_delay and claim.then is not None else 0
    return replace(
        model,
        protocol=protocol,
        caps=raise_caps(model, raised_by, protocol),
        faults=allow_crashes(model) if may_be_down else model.faults,
        only=None,
        lower=model.caps,
        channel=model.channel + room + added_capacity,
        lower_channel=model.channel if room else model.lower_channel,
    )


def get_leads_to_increment(model: Model) -> int:
    """Return the amount by which a `leads_to` raises the bounds. It does so only if faults eventually stop."""
    return int(model.protocol.fairness is not None and model.protocol.fairness.calm)


def prepare_election_model(model: Model, raised_by: int) -> Model:
    """Return the model for queries about elections. It keeps the leader history and raises link bounds too.

    No election may rely on a message from before the failure if the network can lose it.
    """
    protocol = replace(model.protocol, properties=())
    return replace(
        model,
        protocol=protocol,
        caps=raise_caps(model, raised_by, protocol),
        faults=allow_crashes(model),
        only=None,
        lower=model.caps,
        channel=model.channel + raised_by,
        lower_channel=model.channel,
        withheld=ONLY_OLD_MESSAGES if model.network.loss and model.network.is_growing_set else NO_AIDS,
    )


def remove_inputs(model: Model, names: Collection[str]) -> Model:
    """Return the model without the handlers of these inputs. Its states have the same form."""
    handlers = tuple(
        handler
        for handler in model.protocol.handlers
        if not (isinstance(handler.event, OnInput) and handler.event.name in names)
    )
    return replace(model, protocol=replace(model.protocol, handlers=handlers)) if names else model


def reads_leader_history(protocol: Protocol, claim: Property) -> bool:
    return any(isinstance(part, LeaderQuantification) for part in walk_with_callees(protocol, claim))


def reads_messages(protocol: Protocol, claim: Property) -> bool:
    return any(isinstance(part, MessageQuantification) for part in walk_with_callees(protocol, claim))


def raise_caps(model: Model, amount: int, protocol: Protocol | None = None) -> Caps:
    """Return the model's caps with each declared bound raised by `amount`, for its own protocol or a derived one."""
    bounds = tuple(Bound(*place, limit + amount) for place, limit in model.caps.attainable.items())
    return derive_caps(model.caps, protocol or model.protocol, model.sizes, bounds)


def allow_crashes(model: Model) -> tuple[Fault, ...]:
    """Return the model's faults, with a crash that never occurs if it has none, so that a process can be down."""
    return model.faults if model.fault(FaultKind.CRASH) else (*model.faults, Fault(FaultKind.CRASH, 0))


def list_subjects(model: Model, claim: Property) -> Sequence[Name | None]:
    """Return the processes that a property is about, or only None if it is a closed expression."""
    return (None,) if claim.about is None else model.names[model.kind_index[claim.about]]


def get_initial_state(model: Model) -> State:
    """Return the initial state of a model that has been checked, so that `on start` cannot fail."""
    state = take_initial_step(model).state
    assert state is not None
    return state


def is_channel_bound(bound: str) -> bool:
    return bound.startswith("channel <= ")
