"""Find out whether a protocol elects a leader in a cluster of one, by running a process without any peers."""

from collections import deque
from typing import Any

from oneleader.runtime.protocol.process import Everyone, Process
from oneleader.runtime.protocol.steps import Impossible, Send

MAX_STEPS = 100


def warn_about_sole_member(process: Process[Any, Any], everyone: Everyone) -> list[str]:
    """Return a warning if the cluster has one process, and its timers and messages do not make it the leader."""
    process_count = sum(len(everyone.get(kind, ())) for kind in process.kinds)
    if process_count > 1 or process.actions or _leads_alone(process, everyone):
        return []
    advice = "add members, or use the `production` spec"
    return [f"{process.protocol} does not elect a leader by itself in a cluster of one; {advice}"]


def _leads_alone(process: Process[Any, Any], everyone: Everyone) -> bool:
    """Return whether process 0 becomes leader when it receives its own messages and its timers fire in turn."""
    inbox: deque[Any] = deque()
    try:
        step = process.start(0, everyone, process.initial(everyone))
        for count in range(MAX_STEPS):
            state = step.state
            if process.leader(0, everyone, state) is not None:
                return True
            sent = (effect for effect in step.effects if isinstance(effect, Send))
            inbox.extend(send.message for send in sent if (send.kind, send.to) == (process.kind, 0))
            if inbox:
                step = process.receive(0, everyone, state, 0, inbox.popleft())
            elif timers := sorted(state.armed):
                step = process.timeout(0, everyone, state, timers[count % len(timers)])
            else:
                break
    except Impossible:
        pass
    return False
