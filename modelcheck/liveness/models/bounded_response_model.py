"""Prepare the model in which `modelcheck.liveness.searches.bounded_response` measures the time to reach a goal.

It differs from the checked model in its timing assumptions. For safety, a `free` timer may have any duration. Here it
has its declared duration, or no process would ever have to act. Likewise, a message without a maximum delay is assumed
to arrive instantly, or it would never have to be delivered.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.liveness.models.fair_actions import (
    is_promised,
    replace_fair_actions_with_timers,
    withdraw_promises,
)
from oneleader.modelcheck.liveness.models.model_preparation import allow_crashes, raise_caps, reads_leader_history
from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.protocol import Fault, FaultKind, Network, Property, PropertyKind, Protocol, Timing

BOUND_INCREMENTS = (2, 6, 14)
"""The successive amounts by which variable bounds are raised after faults stop, while they block relevant steps."""
EXTRA_LINK_CAPACITY = 1
"""The amount by which link bounds are raised."""
NO_FAULTS = "no faults"
"""What the deadline of a `leads_to` assumes."""
DISPLAY_LINK_CAPACITY = 16
"""The capacity of a link in the model that is used to display a trace."""


def find_unsupported_properties(
    protocol: Protocol, network: Network, claims: Sequence[Property]
) -> Iterator[Diagnostic]:
    """Yield an error for each property that depends on time although messages have no delivery deadline."""
    waits = next((item for item in protocol.handlers if item.waits), None)
    if network.is_growing_set:
        reason = "a network with both duplication and reordering can redeliver a message at any time"
        fix = "use `network: loss`, which keeps messages in order as TCP connections do"
    elif waits is not None:
        reason = f"a message can `wait` indefinitely (line {waits.span.line})"
        fix = (
            "handle the message immediately, or use `recovers` without `within` to check that the goal stays reachable"
        )
    else:
        return
    for claim in claims:
        if protocol.timing is not None and has_stricter_timing(claim):
            is_settling = claim.kind is PropertyKind.STAYS
            problem = "when the system reaches a steady state" if is_settling else f"how long `{claim.name}` can take"
            yield Diagnostic("E0509", f"cannot determine {problem}", claim.span, reason, fix)


def adapt_timing(timing: Timing) -> Timing:
    """Return the timing assumptions for this analysis: no timer is `free`, and the delay defaults to zero."""
    return replace(timing, free=(), delay=timing.delay or 0)


def has_stricter_timing(claim: Property) -> bool:
    """Return whether a property of a timed spec is checked under the assumptions of this module."""
    is_settling = claim.kind is PropertyKind.STAYS and claim.quorum_of is None
    return is_settling or (claim.kind is not PropertyKind.STAYS and claim.within is not None)


def exclude_faults[WorldT: (Model, Protocol)](model: WorldT, claim: Property) -> WorldT:
    """Return the model of a deadline. That of a `leads_to` is about runs without faults, although clocks may drift."""
    if claim.kind is not PropertyKind.LEADS_TO:
        return model
    faults = tuple(fault for fault in model.faults if fault.kind is FaultKind.DRIFT)
    return replace(model, faults=faults, network=replace(model.network, loss=False, duplication=False))


def list_omitted_causes(protocol: Protocol) -> tuple[str, ...]:
    """Return what a spec allows but this analysis does not, not even before faults have stopped."""
    written = protocol.written or protocol
    if written.timing is None:
        return ()
    has_fair_step = any(is_promised(written, handler.event) for handler in written.handlers)
    return (
        *(["a slow message"] if written.timing.delay is None and written.messages else []),
        *(["an early or late `free` timer"] if written.timing.free else []),
        *(["a late action or input"] if has_fair_step else []),
    )


def describe_omitted_runs(protocol: Protocol) -> tuple[str, ...]:
    """Return a line of a verdict about `list_omitted_causes`, if there are any."""
    causes = " or ".join(list_omitted_causes(protocol))
    return (f"not checked from states that only {causes} can lead to",) if causes else ()


def build_timed_protocol(
    protocol: Protocol, claim: Property, network: Network, faults: tuple[Fault, ...], *, history: bool
) -> Protocol:
    """Return the protocol with only the property `claim`, and with clocks as `adapt_timing` defines them.

    The leader history is kept if `history` is true or the property reads it.

    Raises:
        SpecError: Messages may arrive at any time.
    """
    written = protocol.written or protocol
    assert written.timing is not None
    written_claim = next(item for item in written.properties if item.name == claim.name)
    leader = written.leader if history or reads_leader_history(written, written_claim) else None
    assumed = replace(
        replace_fair_actions_with_timers(withdraw_promises(written, claim.without_inputs)),
        timing=adapt_timing(written.timing),
        properties=(written_claim,),
        leader=leader,
    )
    return replace(with_time(assumed, network, faults), timing=written.timing, written=written)


def build_bounded_response_model(
    model: Model, claim: Property, raised_by: int = BOUND_INCREMENTS[0], *, added_capacity: int = 0
) -> Model:
    """Return the model for `claim`, with variable bounds raised by `raised_by` and links by the `added_capacity`.

    Raise `SpecError` as `build_timed_protocol` does.
    """
    faults = model.faults if claim.quorum_of is None else allow_crashes(model)
    protocol = build_timed_protocol(model.protocol, claim, model.network, faults, history=False)
    return replace(
        model,
        protocol=protocol,
        caps=raise_caps(model, raised_by, protocol),
        faults=faults,
        channel=model.channel + EXTRA_LINK_CAPACITY + added_capacity,
        only=None,
        lower=raise_caps(model, 0, protocol),
        lower_channel=model.channel,
    )


def build_display_model(model: Model, claim: Property, gone: Sequence[Name], min_capacity: int = 0) -> Model:
    """Return the model for displaying a trace, in which `gone` may crash and messages to them stay queued."""
    faults = model.faults
    if gone:
        faults = (*(fault for fault in faults if fault.kind is not FaultKind.CRASH), Fault(FaultKind.CRASH))
    protocol = build_timed_protocol(model.protocol, claim, model.network, faults, history=True)
    raised = raise_caps(model, BOUND_INCREMENTS[-1], protocol)
    capacity = max(DISPLAY_LINK_CAPACITY, min_capacity)
    return replace(model, protocol=protocol, caps=raised, faults=faults, channel=capacity, only=None)
