"""Find a message in a run that predates its receiver's restart. A real restart would close its connection."""

from oneleader.modelcheck.semantics.model import Packet, StepKind
from oneleader.modelcheck.semantics.reference import attempt_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable

_STARTS = (StepKind.RESTART, StepKind.RECOVER, StepKind.DISK_LOSS)
_DELIVERIES = (StepKind.DELIVER, StepKind.DELIVER_AND_KEEP)


@immutable
class StaleMessage:
    """A message that is handled in step `delivery`, although its receiver has restarted in step `restart`.

    If `is_reply`, it answers a request that was sent before the restart. Otherwise it was itself sent by then.
    """

    packet: Packet
    delivery: int
    restart: int
    is_reply: bool


def find_stale_message(trace: Trace) -> StaleMessage | None:
    """Return the last stale message between two process types that has an effect in a run."""
    if not trace.is_initial:
        return None
    numbers = range(len(trace), 0, -1)
    return next(filter(None, (_examine_step(trace, number) for number in numbers)), None)


def _examine_step(trace: Trace, delivery: int) -> StaleMessage | None:
    successor = trace.steps[delivery - 1]
    packet = successor.step.packet
    if successor.step.kind not in _DELIVERIES or packet is None or packet.sender.kind == packet.receiver.kind:
        return None
    earlier = enumerate((item.step for item in trace.steps[: delivery - 1]), 1)
    restarts = [number for number, step in earlier if step.kind in _STARTS and step.process == packet.receiver]
    if not restarts or not (successor.taken or successor.failure):
        return None
    restart, sending = restarts[-1], _find_last_sending(trace, packet, delivery)
    request = trace.steps[sending - 1].step.packet if sending else None
    if request is not None and request.sender == packet.receiver:
        is_stale = _find_last_sending(trace, request, sending) < restart
        return StaleMessage(packet, delivery, restart, is_reply=True) if is_stale else None
    if sending > restart or _could_be_sent_later(trace, sending, restart):
        return None
    return StaleMessage(packet, delivery, restart, is_reply=False)


def _find_last_sending(trace: Trace, packet: Packet, before: int) -> int:
    """Return the latest step that can have sent a message, or 0 for the start."""
    clocks = trace.model.protocol.clocks
    if clocks is not None and clocks.delay is not None:
        packet = packet._replace(arguments=(*packet.arguments[:-1], 0))  # The last argument is the age.
    return max((number for number, item in enumerate(trace.steps[: before - 1], 1) if packet in item.sent), default=0)


def _could_be_sent_later(trace: Trace, sending: int, restart: int) -> bool:
    """Return whether the run reaches the same state if the sending step comes right after the restart."""
    if not sending:  # All processes start at once only in the model.
        return True
    states = {trace.states[sending - 1]}
    for item in (*trace.steps[sending:restart], trace.steps[sending - 1]):
        results = (result for state in states for result in attempt_step(trace.model, state, item.step))
        states = {result.state for result in results if result.state is not None}
    return trace.states[restart] in states
