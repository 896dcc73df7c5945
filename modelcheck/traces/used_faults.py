"""Name the kinds of fault that occur in a run. Some of them have no step of their own."""

from collections import defaultdict
from collections.abc import Iterator

from oneleader.modelcheck.semantics.model import Name, Packet, StepKind
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.environment import is_covered
from oneleader.spec.protocol import FaultKind, MessageQuantification
from oneleader.spec.traversal import contains_node


def list_used_faults(trace: Trace) -> tuple[str, ...]:
    """Return the faults of processes, and then those of the network. If clocks may drift, that counts as used."""
    model = trace.model
    steps = {successor.step.kind.value for successor in trace.steps} | {FaultKind.DRIFT.value}
    faults = (fault.kind for fault in model.faults if fault.up_to != 0 and fault.kind.value in steps)
    of_network = set(_iter_network_faults(trace))
    if _may_observe_delivered_message(trace):
        of_network.add("duplication")
    return (
        *dict.fromkeys(kind.value for kind in faults if not is_covered(kind, timed=model.protocol.timed)),
        *(name for name in reversed(model.network.faults) if name in of_network),
    )


def _may_observe_delivered_message(trace: Trace) -> bool:
    """Return whether the violated property reads a message set, in which a copy of each delivered message remains."""
    model, name = trace.model, trace.violation and trace.violation.property
    claims = tuple(claim for claim in model.protocol.properties if claim.name == name)
    has_delivery = any(successor.step.packet is not None for successor in trace.steps)
    return model.network.is_growing_set and has_delivery and contains_node(claims, MessageQuantification)


def _iter_network_faults(trace: Trace) -> Iterator[str]:
    """Compare the deliveries with those of reliable links, on which a message may be late but is never skipped."""
    model, clocks = trace.model, trace.model.protocol.clocks
    waiting: dict[tuple[Name, Name], list[Packet]] = defaultdict(list)
    overtaken: list[Packet] = []

    def drop_age(packet: Packet) -> Packet:
        return packet if clocks is None or clocks.delay is None else packet._replace(arguments=packet.arguments[:-1])

    for successor in (take_initial_step(model), *trace.steps):
        if successor.step.packet is not None:
            kind, packet = successor.step.kind, drop_age(successor.step.packet)
            queue = waiting[packet.sender, packet.receiver]
            if kind is StepKind.LOSE:
                yield "loss"
                holder = overtaken if packet in overtaken else queue
                if packet in holder:
                    holder.remove(packet)
            elif packet in queue:
                position = queue.index(packet)
                overtaken += queue[:position]
                del queue[: position + (kind is StepKind.DELIVER)]
            elif packet in overtaken:
                yield "reordering"
                overtaken.remove(packet)
            else:
                yield "duplication"
            if kind is StepKind.DELIVER_AND_KEEP:
                yield "duplication"
        for packet in successor.sent:
            waiting[packet.sender, packet.receiver].append(drop_age(packet))
    if overtaken:  # In a monotonic message set, a loss has no step.
        yield "loss" if model.network.is_growing_set and model.network.loss else "reordering"
