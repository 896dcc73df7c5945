"""Over-approximate the reachable local states of each process, without bounds, by thread-modular analysis.

A bounded search cannot show that something never happens in a protocol whose terms grow, because every run ends at a
bound. This analysis needs no bounds:

- A `nat` above a threshold (by default, every `nat`) is unknown, so a condition on it can go either way.
- Each process is analysed separately. Every local state that it can reach is combined with every message that can ever
  be sent to it, in any order and any number of times, regardless of the states of the others.

The result includes every real behaviour, so a local state that is not found is unreachable. One that is found may or
may not be reachable. See Cormac Flanagan and Shaz Qadeer, "Thread-modular model checking", SPIN 2003.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import assert_never

from oneleader.modelcheck.analysis.partial_eval import UNKNOWN
from oneleader.modelcheck.analysis.possible_effects import (
    AbstractPath,
    AnalysisLimitError,
    abstract_numbers,
    evaluate_if_known,
    execute_abstractly,
    with_entry,
)
from oneleader.modelcheck.semantics.initial_states import read_given_values
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState, State
from oneleader.modelcheck.semantics.reference import enumerate_values
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Handler, OnAction, OnInput, OnMessage, OnStart, OnTimeout
from oneleader.spec.types import Value, is_nat

MAX_STATES_AND_MESSAGES = 20_000
"""The maximum total number of local states and messages."""
MAX_EXACT_STEPS = 20_000
"""The number of steps after which an analysis with exact numbers, which has many more local states, gives up."""


@immutable
class AbstractState:
    """An abstract local state: the variables, which may be `UNKNOWN`, and the armed flags of the timers."""

    values: tuple[Value, ...]
    armed: tuple[bool, ...]


type _Work = tuple[Name, AbstractState, Packet | None]
"""A local state that is to receive a packet, or else to take its own steps."""


def may_hold(
    model: Model,
    side: frozenset[Name],
    state: State,
    until: Callable[[Name, AbstractState], bool] = lambda _name, _held: False,
    exact_up_to: int = -1,
) -> dict[Name, set[AbstractState]] | None:
    """Over-approximate the local states that a group of processes can reach while all others are down or cut off.

    Args:
        model: The model to analyse.
        side: The processes that can act and communicate.
        state: The starting state. It must contain only the messages that can still arrive on this side.
        until: A condition on a local state that ends the analysis.
        exact_up_to: The largest number that is tracked exactly.

    Returns:
        The local states of each process, or None as soon as one satisfies `until`.

    Raises:
        AnalysisLimitError: The analysis exceeded its limits.
    """
    if model.given:
        model = replace(model, given=read_given_values(model, state))
    processes = _ModularAnalysis(model, side, exact_up_to)
    if not processes.explore(state, until):
        return None
    return {name: set(states) for name, states in processes.worklists.items()}


class _ModularAnalysis:
    """The worklist algorithm that collects the local states and messages of a group of processes."""

    def __init__(self, model: Model, side: frozenset[Name], exact_up_to: int) -> None:
        self.model = model
        self.exact_up_to = exact_up_to
        self.side = side
        self.sent: dict[Name, set[Packet]] = defaultdict(set)
        self.waiting: list[_Work] = []
        self.urgent: list[_Work] = []
        """The work on states in which a variable has a new value. It comes first, which reaches `until` much sooner."""
        self.worklists: dict[Name, dict[AbstractState, list[_Work]]] = defaultdict(dict)
        self.seen_values: dict[Name, set[tuple[int, Value]]] = defaultdict(set)
        self.found = 0
        self.clocks: dict[str, set[int]] = defaultdict(set)  # They advance without any handler, so they are unknown.
        for clock in () if model.protocol.clocks is None else model.protocol.clocks.timers:
            self.clocks[clock.kind].add(model.variable_index[clock.kind, clock.variable])

    def explore(self, state: State, until: Callable[[Name, AbstractState], bool]) -> bool:
        """Compute the fixpoint and return True, or return False as soon as a local state satisfies `until`."""
        for name in self.side:
            index = self.model.kind_index[name.kind]
            process = state.processes[index][name.number]
            self._add_local_state(name, self._abstract_process(name, process))
            if not process.up:  # It may recover from its durable state.
                for run in self._run_start(name, process):
                    self._add_local_state(name, AbstractState(run.values, run.armed))
                    self._add_packets(run.sent)
        queues = (packet for link in state.links for packet in link.queue)
        self._add_packets(self._abstract_packet(packet) for packet in (*state.packets, *queues))
        steps = 0
        while self.urgent or self.waiting:
            steps += 1
            if self.exact_up_to >= 0 and steps > MAX_EXACT_STEPS:
                raise AnalysisLimitError
            name, local, packet = (self.urgent or self.waiting).pop()
            if packet is None and until(name, local):
                return False
            runs = self._iter_local_steps(name, local) if packet is None else self._receive(local, packet)
            for run in runs:
                self._add_local_state(name, AbstractState(run.values, run.armed))
                self._add_packets(run.sent)
        return True

    def _add_local_state(self, name: Name, local: AbstractState) -> None:
        if clocks := self.clocks[name.kind]:
            values = (UNKNOWN if position in clocks else value for position, value in enumerate(local.values))
            local = replace(local, values=tuple(values))
        if local not in self.worklists[name]:
            self._count_item()
            is_novel = not self.seen_values[name].issuperset(enumerate(local.values))
            self.seen_values[name].update(enumerate(local.values))
            worklist = self.worklists[name][local] = self.urgent if is_novel else self.waiting
            worklist += [(name, local, packet) for packet in (*self.sent[name], None)]

    def _add_packets(self, packets: Iterable[Packet]) -> None:
        for packet in packets:
            if packet.receiver in self.side and packet not in self.sent[packet.receiver]:
                self._count_item()
                self.sent[packet.receiver].add(packet)
                for local, worklist in self.worklists[packet.receiver].items():
                    worklist.append((packet.receiver, local, packet))

    def _count_item(self) -> None:
        self.found += 1
        if self.found > MAX_STATES_AND_MESSAGES:
            raise AnalysisLimitError

    # Steps

    def _iter_local_steps(self, name: Name, local: AbstractState) -> Iterator[AbstractPath]:
        run = self._begin_run(name, local)
        timers = self.model.kinds[name.kind].timers
        for handler in self.model.protocol.handlers:
            match handler.event:
                case OnMessage() | OnStart():
                    continue
                case OnTimeout(timer) if handler.kind == name.kind:
                    position = next(index for index, item in enumerate(timers) if item.name == timer)
                    if local.armed[position]:
                        yield from self._run_handlers(
                            [handler], replace(run, armed=with_entry(run.armed, position, False))
                        )
                case event if handler.kind == name.kind:
                    parameters = event.parameters if isinstance(event, OnInput) else ()
                    # The result must hold beyond the bounds, so a `nat` stays unbound, which makes it unknown.
                    finite = [parameter for parameter in parameters if not is_nat(parameter.type)]
                    for arguments in product(*(enumerate_values(self.model, parameter.type) for parameter in finite)):
                        bound = {p.identity: a for p, a in zip(finite, arguments, strict=True)}
                        yield from self._run_handlers([handler], replace(run, locals=bound))
                case OnTimeout() | OnInput() | OnAction():
                    pass
                case _:
                    assert_never(handler.event)

    def _receive(self, local: AbstractState, packet: Packet) -> Iterator[AbstractPath]:
        run = self._begin_run(packet.receiver, local)
        for handler, event in self.model.receivers[packet.message]:
            bound = {p.identity: a for p, a in zip(event.parameters, packet.arguments, strict=True) if a is not UNKNOWN}
            bound[event.sender.identity] = packet.sender.number
            received = replace(run, locals=bound)
            yield from self._run_handlers([handler], received)
            if handler.guard is None or evaluate_if_known(self.model, handler.guard, received) is True:
                return  # only the first handler whose guard is true runs

    def _begin_run(self, name: Name, local: AbstractState) -> AbstractPath:
        return AbstractPath(name, local.values, local.armed, {}, exact_up_to=self.exact_up_to)

    def _run_start(self, name: Name, process: ProcessState) -> Iterator[AbstractPath]:
        local = self._abstract_process(name, process)
        starting = self.model.handlers.get((name.kind, OnStart()), ())
        yield from self._run_handlers(starting, self._begin_run(name, local))

    def _run_handlers(self, handlers: Sequence[Handler], run: AbstractPath) -> Iterator[AbstractPath]:
        """Yield the possible results of each handler whose guard may hold, ignoring their order.

        `run` itself is included for the case that no guard holds, in which a timer has still been disarmed.
        """
        yield run
        for handler in handlers:
            if handler.guard is None or evaluate_if_known(self.model, handler.guard, run) is not False:
                yield from execute_abstractly(self.model, handler.body, [run])

    # Values

    def _abstract_process(self, name: Name, process: ProcessState) -> AbstractState:
        variables = self.model.kinds[name.kind].variables
        pairs = zip(variables, process.values, strict=True)
        values = tuple(abstract_numbers(variable.type, value, self.exact_up_to) for variable, value in pairs)
        return AbstractState(values, process.armed)

    def _abstract_packet(self, packet: Packet) -> Packet:
        types = [type_ for _, type_ in self.model.messages[packet.message].parameters]
        values = tuple(
            abstract_numbers(type_, value, self.exact_up_to)
            for type_, value in zip(types, packet.arguments, strict=True)
        )
        return packet._replace(arguments=values)
