"""Execute the rounds of a schedule in the reference semantics."""

from collections.abc import Iterator, Sequence
from functools import cache

from oneleader.modelcheck.proof.trusted.recovery.schedule import Event, Round, list_calls, list_events
from oneleader.modelcheck.semantics import handlers
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.modelcheck.semantics.model import Model, Packet, ProcessState
from oneleader.spec.protocol import OnAction, OnTimeout

type Processes = tuple[ProcessState, ...]
type Mail = frozenset[tuple[tuple[str, int, int], Packet]]
"""The newest undelivered message for each message type, sender and receiver."""


class ConcreteRounds:
    """The counterpart of `SymbolicRounds` in the reference semantics."""

    def __init__(self, model: Model, side: Sequence[int], inputs: Sequence[str] = ()) -> None:
        self.model = model
        self.side = side
        self.events = list_events(model.protocol, inputs)
        self._calls = list_calls(model.protocol)
        self._handle = cache(self._handle_uncached)

    def list_rounds(self, mail: Mail, coordinator: int) -> Iterator[Round]:
        """Yield the rounds that can have an effect, with deliveries first."""
        for message, to_coordinator in sorted({(message, to == coordinator) for (message, _, to), _ in mail}):
            if ("deliver", message) in self.events:
                yield Round("deliver", message, "coordinator" if to_coordinator else "others")
        for kind, name in self.events:
            if kind != "deliver":
                yield from (Round(kind, name, "others"), Round(kind, name, "coordinator"))

    def run(self, processes: Processes, mail: Mail, round_: Round, coordinator: int) -> tuple[Processes, Mail]:
        states = list(processes)
        waiting = dict(mail)
        if round_.at == "others":
            steps = [(actor, coordinator) for actor in self.side if actor != coordinator]
        else:
            steps = [(coordinator, sender) for sender in (self.side if round_.kind == "deliver" else (coordinator,))]
        for actor, sender in steps:
            packet = waiting.pop((round_.name, sender, actor), None) if round_.kind == "deliver" else None
            result = self._handle(round_.event, actor, states[actor], packet)
            if result is None or result.process is None:
                continue
            states[actor] = result.process
            for sent in result.sent:
                if sent.receiver.number in self.side and coordinator in (actor, sent.receiver.number):
                    waiting[sent.message, actor, sent.receiver.number] = sent
        return tuple(states), frozenset(waiting.items())

    def _handle_uncached(
        self, event: Event, actor: int, state: ProcessState, packet: Packet | None
    ) -> handlers.EventEffect | None:
        (kind, name), process = event, self.model.names[0][actor]
        if kind == "timeout":
            # A schedule skips a timeout that no handler accepts. A handler that does nothing still disarms the timer.
            scope = handlers.HandlerExecution(self.model, process, state).scope
            guards = (handler.guard for handler, _ in handlers.match_handlers(self.model, process, OnTimeout(name)))
            is_handled = any(guard is None or evaluate(guard, scope) for guard in guards)
            return handlers.on_timeout(self.model, process, state, name) if is_handled else None
        if kind == "input":
            return handlers.on_request(self.model, process, state, *self._calls[event])
        if kind == "action":
            return handlers.on_request(self.model, process, state, OnAction(name), ())
        return None if packet is None else handlers.on_packet(self.model, state, packet)
