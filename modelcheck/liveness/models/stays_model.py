"""Prepare the model in which `modelcheck.liveness.searches.stays` checks a property."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, raise_caps
from oneleader.modelcheck.liveness.models.survivors import find_minimal_quorums, list_quorum_complements
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.modelcheck.semantics.renaming import begin_alike
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.spec.analysis.time_assumptions import suggest_smaller_tick
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.environment import (
    LIMITS,
    StateLoss,
    list_faults_losing,
)
from oneleader.spec.protocol import ElapsedTicks, Fault, FaultKind, Network, OnMessage, Property, Protocol, Send, Timing
from oneleader.spec.traversal import walk_with_callees

IN_ORDER = Network(loss=True, duplication=False, reordering=False)
STAYS_FAULTS = LIMITS.union(list_faults_losing(StateLoss.MEMORY, StateLoss.DISK))
"""The faults that may affect processes outside the quorum, and clock drift, which affects all of them.

Partitions are covered by message loss, and no process is paused.
"""
MIN_LINK_CAPACITY = 4
"""The minimum capacity of a link."""
BOUND_INCREMENTS = (2, 6)
"""The amounts by which bounds are raised. The second is used if the first is not enough."""
CONTINUATION_BUDGET_FACTOR = 4
"""The runs that settle only beyond the check's bounds get a further budget, this many times that of the inputs."""


def may_resend(protocol: Protocol) -> bool:
    """Return whether a handler can send the type of message that it receives. A broadcast excludes its own process."""
    return any(
        isinstance(node, Send) and node.message == handler.event.message
        for handler in protocol.handlers
        if isinstance(handler.event, OnMessage)
        for node in walk_with_callees(protocol, handler.body)
    )


def iter_protected_quorums(model: Model, claim: Property) -> Iterator[tuple[Name, ...]]:
    """Yield each process that the property is about, followed by the other members of a minimal quorum.

    The quorum contains the process if any minimal quorum does. If processes start identically, one choice represents
    all of them. Nothing is yielded if there is no quorum. Per-process quorums are taken from the initial state.
    """
    assert claim.about is not None and claim.quorum_of is not None
    of_quorum = model.names[model.kind_index[claim.quorum_of]]
    start = get_initial_state(model)
    for subject in model.names[model.kind_index[claim.about]]:
        if claim.quorum_is_own:
            quorums = find_minimal_quorums(model, start, subject)
        else:
            quorums = [frozenset(of_quorum) - set(others) for others in list_quorum_complements(model, claim.quorum_of)]
        candidates = [quorum for quorum in quorums if subject in quorum] or quorums
        for quorum in candidates[:1] if begin_alike(model, claim.quorum_of) else candidates:
            yield (subject, *sorted(quorum - {subject}))
        if begin_alike(model, claim.about):
            return


def has_protected_quorum(prepared: Model, claim: Property, state: State) -> bool:
    """Return whether the spared processes include a quorum in a state. An input may have changed the membership."""
    if not claim.quorum_is_own:
        return True
    return any(quorum <= set(prepared.spared) for quorum in find_minimal_quorums(prepared, state, prepared.spared[0]))


def build_stays_model(model: Model, claim: Property, spared: tuple[Name, ...], *, history: bool = False) -> Model:
    """Return the timed model in which a `stays` is checked. It keeps the leader history if `history` is true.

    Raises:
        SpecError: The property counts ticks of another length than those of this model.
    """
    written = model.protocol.written or model.protocol
    if model.protocol.clocks is not None:  # The claim then reads the clock variables of another model.
        written_claim = next((item for item in written.properties if item.name == claim.name), claim)
        if model.protocol.clocks.timing.tick != claim.within:
            _reject_tick_counts(written, written_claim)
        claim = replace(claim, expression=written_claim.expression)
    assert claim.within is not None
    # A free timer could fire in any state, and so hide the steady states in which it is always reset in time.
    timing = replace(written.timing or Timing(claim.within), tick=claim.within, delay=claim.within, free=())
    faults = list_stays_faults(model, claim)
    protocol = replace(
        written,
        timing=timing,
        properties=(claim,),
        leader=written.leader if history else None,
    )
    timed = with_time(protocol, IN_ORDER, faults)
    return Model(
        timed,
        model.sizes,
        raise_caps(model, 0, timed),
        IN_ORDER,
        faults,
        max(model.channel, MIN_LINK_CAPACITY),
        given=model.given,
        spared=spared,
    )


def list_stays_faults(model: Model, claim: Property) -> tuple[Fault, ...]:
    """Return the faults of a `stays`. Unless lost messages stand for the downtime of a restart, it becomes a crash.

    There are two crashes then if the model has one for other types of process.
    """
    faults = tuple(fault for fault in model.faults if fault.kind in STAYS_FAULTS)
    restart, crash = model.fault(FaultKind.RESTART), model.fault(FaultKind.CRASH)
    if restart is None or FaultKind.CUT not in claim.without or FaultKind.CRASH in claim.without:
        return faults
    slow = replace(restart, kind=FaultKind.CRASH)
    if crash is not None and crash.of == slow.of:
        slow = replace(slow, up_to=None if slow.up_to is None or crash.up_to is None else slow.up_to + crash.up_to)
        faults = tuple(fault for fault in faults if fault != crash)
    return tuple(slow if fault == restart else fault for fault in faults)


def leave_room(prepared: Model, raised_by: int, extra_capacity: int = 0) -> Model:
    """Raise the bounds of a model from `build_stays_model`. Those of the check become `lower`."""
    return replace(
        prepared,
        caps=raise_caps(prepared, raised_by),
        lower=prepared.caps,
        channel=prepared.channel + extra_capacity,
        lower_channel=prepared.channel if extra_capacity else 0,
    )


def name_lower_bounds(raised: Model, bounds: Iterable[str]) -> frozenset[str]:
    """Return the `lower` bounds that correspond to raised ones, which are all that a compiled model has names for."""
    caps, lower = raised.caps, raised.faulty_caps
    limits = [("channel", raised.channel, raised.lower_channel or raised.channel)]
    limits += [(place[1], caps.variables[place], limit) for place, limit in lower.variables.items()]
    for (message, position), limit in lower.arguments.items():
        parameter, _ = raised.protocol.message(message).parameters[position]
        limits.append((f"{message}.{parameter}", caps.arguments[message, position], limit))
    names = {f"{name} <= {high}": f"{name} <= {low}" for name, high, low in limits}
    return frozenset(names.get(bound, bound) for bound in bounds)


def has_rounded_durations(prepared: Model) -> bool:
    """Return whether rounding to ticks has widened the range of a timer."""
    return any(suggest_smaller_tick(prepared.protocol, prepared.faults))


def describe_free_timers(model: Model) -> tuple[str, ...]:
    """Return a line of a verdict for each timer that the spec declares `free`, because this model does not."""
    timing = model.protocol.timing
    if not timing:
        return ()
    return tuple(f"the `free` timer `{name}` follows its declared duration" for name in timing.free)


def _reject_tick_counts(protocol: Protocol, claim: Property) -> None:
    for node in walk_with_callees(protocol, claim):
        if isinstance(node, ElapsedTicks):
            problem = f"`{claim.name}` uses `elapsed`, but is checked with ticks of its `within` time"
            fix = "make the `within` time equal to the spec's `tick`, or state this as a `safety` property"
            raise SpecError(protocol.source, (Diagnostic("E0509", problem, node.span, "counts the spec's ticks", fix),))
