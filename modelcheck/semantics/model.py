"""Define models, states and steps. A model is a protocol with fixed sizes, bounds, network and faults."""

from enum import Enum
from functools import cached_property, lru_cache
from typing import Any, NamedTuple

from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.semantics.unknown_numbers import UnknownNumber
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import list_progress_numbers
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Caps, Instance
from oneleader.spec.source import Span
from oneleader.spec.types import Value


class Name(NamedTuple):
    """A process identifier: the process type and an index, which is 0-based but displayed 1-based."""

    kind: str
    number: int

    def __str__(self) -> str:
        return f"{self.kind}{self.number + 1}"


class Packet(NamedTuple):
    """A message in flight."""

    message: str
    sender: Name
    receiver: Name
    arguments: tuple[Value, ...]


class Link(NamedTuple):
    """The messages in flight from one process to another, unless the network is a monotonic message set.

    The queue is oldest first, or sorted if the network reorders messages. A state omits empty links.
    """

    sender: Name
    receiver: Name
    queue: tuple[Packet, ...]


class ProcessState(NamedTuple):
    """The local state of a process. `values` and `armed` follow the declaration order of variables and timers."""

    values: tuple[Value, ...]
    armed: tuple[bool, ...]
    up: bool


class State(NamedTuple):
    """A global state.

    Attributes:
        processes: The local states, by process type and index.
        packets: The messages sent so far, if the network is a monotonic message set.
        links: The non-empty message queues, for any other network.
        sides: Whether each process is partitioned from the first process. Empty if there is no partition.
        spent: How often each bounded fault has occurred, in the protocol's order of faults.
        led: The leadership history: every (process index, fencing token) that has ever led.
    """

    processes: tuple[tuple[ProcessState, ...], ...]
    packets: frozenset[Packet]
    links: frozenset[Link]
    sides: tuple[tuple[bool, ...], ...]
    spent: tuple[int, ...]
    led: frozenset[tuple[int, int]]


def value_order(value: Value) -> Any:
    """Return a sort key for values of one type. `none` sorts first."""
    match value:
        case None:
            return ()
        case frozenset():
            return (tuple(sorted(value)),)
        case tuple():
            return tuple(value_order(entry) for entry in value)
        case UnknownNumber():
            return value.low, value.high
        case _:
            return (value,)


@lru_cache(maxsize=4096)
def packet_order(packet: Packet) -> Any:
    """Return a sort key for packets, used to normalize unordered links and to order deliveries."""
    return packet.message, value_order(packet.arguments), packet.sender, packet.receiver


def link_order(link: Link) -> Any:
    """Return a sort key for the links of a state."""
    return link.sender, link.receiver


class StepKind(Enum):
    DELIVER = "deliver"
    DELIVER_AND_KEEP = "deliver a duplicate"
    LOSE = "lose"
    TIMEOUT = "timeout"
    ACTION = "action"
    INPUT = "input"
    RESTART = "restart"
    CRASH = "crash"
    RECOVER = "recover"
    DISK_LOSS = "disk loss"
    PARTITION = "partition"
    HEAL = "heal"
    PAUSE = "pause"
    RESUME = "resume"
    TICK = "tick"


class Step(NamedTuple):
    """The label of a transition.

    Attributes:
        process: The acting process, or None for the environment.
        name: The name of the timer, action or input.
        arguments: The arguments of an input, followed by the processes that the handler chose. For an indexed timer,
            that is its index.
        packet: The packet that is delivered or lost.
        sides: The new partition, as in `State.sides`.
    """

    kind: StepKind
    process: Name | None = None
    name: str = ""
    arguments: tuple[Value, ...] = ()
    packet: Packet | None = None
    sides: tuple[tuple[bool, ...], ...] = ()

    @property
    def given(self) -> tuple[Value, ...]:
        return tuple(argument for argument in self.arguments if not isinstance(argument, Name))

    @property
    def chosen(self) -> tuple[Name, ...]:
        return tuple(argument for argument in self.arguments if isinstance(argument, Name))


class Failure(NamedTuple):
    """A runtime error in a step: a value out of range, a failed assertion, or an `unreachable` that was reached."""

    reason: str
    span: Span


class Successor(NamedTuple):
    """The result of taking a step.

    Attributes:
        state: The next state, or None if the step fails.
        beyond: The bound that the step exceeds, if any. Such a state is not explored.
        taken: The coverage points that the step hits.
        sent: The packets that the step sends, in order.
    """

    step: Step
    state: State | None
    failure: Failure | None
    beyond: str | None
    taken: frozenset[int]
    sent: tuple[Packet, ...]


@immutable
class Model(Instance):
    """A protocol instance to explore. `only` names the properties to check, or is None for all of them."""

    only: frozenset[str] | None = None
    for_proofs: bool = False
    """Whether the model checks only invariants that support a proof. Its search gets a short time limit."""

    fixed: tuple[str, ...] = ()
    """The constants whose values the user has chosen, so that the check does not cover their other values."""

    lower: Caps | None = None
    """The caps that apply while faults occur, if others apply after stabilization. See `modelcheck.liveness`."""

    lower_channel: int = 0
    """The link capacity while faults occur, or 0 if it equals `channel`."""

    spared: tuple[Name, ...] = ()
    """The processes that are exempt from faults.

    Messages between the first of them and the others are neither lost nor duplicated.
    """

    withheld: frozenset[str] = frozenset()
    """The inputs that are not called after faults stop, and any other aids that are withheld from then on."""

    pace: Pace = Pace()
    """The delays and the timers of the runs with realistic timing."""

    def is_spared(self, sender: Name, receiver: Name) -> bool:
        """Return whether a link is exempt from loss and duplication."""
        ends = {sender, receiver}
        return bool(self.spared) and self.spared[0] in ends and ends <= set(self.spared)

    @property
    def has_intact_links(self) -> bool:
        """Whether only the messages to a crashed process can be lost, as in `stays ... with a quorum without cut`."""
        return bool(self.spared) and all(ir.FaultKind.CUT in claim.without for claim in self.protocol.properties)

    @property
    def faulty_caps(self) -> Caps:
        return self.caps if self.lower is None else self.lower

    @cached_property
    def names(self) -> tuple[tuple[Name, ...], ...]:
        return tuple(
            tuple(Name(kind.name, number) for number in range(size))
            for kind, size in zip(self.protocol.kinds, self.sizes, strict=True)
        )

    @cached_property
    def variable_index(self) -> dict[tuple[str, str], int]:
        return {(k.name, v.name): i for k in self.protocol.kinds for i, v in enumerate(k.variables)}

    @cached_property
    def progress_numbers(self) -> tuple[ir.Read, ...]:
        return list_progress_numbers(self.protocol)

    @cached_property
    def timer_index(self) -> dict[tuple[str, str], int]:
        return {(k.name, t.name): i for k in self.protocol.kinds for i, t in enumerate(k.timers)}

    @cached_property
    def kinds(self) -> dict[str, ir.ProcessKind]:
        return {kind.name: kind for kind in self.protocol.kinds}

    @cached_property
    def messages(self) -> dict[str, ir.Message]:
        return {message.name: message for message in self.protocol.messages}

    @cached_property
    def definitions(self) -> dict[str, ir.Definition]:
        return {definition.name: definition for definition in self.protocol.definitions}

    @cached_property
    def procedures(self) -> dict[str, ir.Procedure]:
        return {procedure.name: procedure for procedure in self.protocol.procedures}

    @cached_property
    def handlers(self) -> dict[tuple[str, ir.Event], tuple[ir.Handler, ...]]:
        """The handlers of each event other than a message, by process type and event, in declaration order."""
        by_event: dict[tuple[str, ir.Event], tuple[ir.Handler, ...]] = {}
        for handler in self.protocol.handlers:
            if not isinstance(handler.event, ir.OnMessage):
                key = handler.kind, handler.event
                by_event[key] = (*by_event.get(key, ()), handler)
        return by_event

    @cached_property
    def receivers(self) -> dict[str, tuple[tuple[ir.Handler, ir.OnMessage], ...]]:
        """The (handler, event) pairs of each message, in declaration order."""
        by_message: dict[str, tuple[tuple[ir.Handler, ir.OnMessage], ...]] = dict.fromkeys(self.messages, ())
        for handler in self.protocol.handlers:
            if isinstance(handler.event, ir.OnMessage):
                by_message[handler.event.message] = (*by_message[handler.event.message], (handler, handler.event))
        return by_message

    @cached_property
    def messages_with_choices(self) -> frozenset[str]:
        """The messages for which some handler contains `choose`."""
        return frozenset(name for name, pairs in self.receivers.items() if any(handler.choices for handler, _ in pairs))

    @cached_property
    def spontaneous(self) -> dict[str, tuple[ir.OnAction | ir.OnInput, ...]]:
        """The actions and inputs of each process type, in declaration order."""
        return {
            kind: tuple(
                handler.event
                for handler in self.protocol.handlers
                if handler.kind == kind and isinstance(handler.event, ir.OnAction | ir.OnInput)
            )
            for kind in self.kinds
        }

    @cached_property
    def reads_of_steps(self) -> dict[str, frozenset[tuple[str, str]]]:
        """The read set of each step property, by property name."""
        claims = (claim for claim in self.protocol.properties if claim.kind is ir.PropertyKind.STEP)
        return {claim.name: reads_of_step(self.protocol, claim) for claim in claims}

    def get_input(self, kind: str, name: str) -> ir.OnInput:
        return next(event for event in self.spontaneous[kind] if isinstance(event, ir.OnInput) and event.name == name)

    def fault(self, kind: ir.FaultKind) -> ir.Fault | None:
        return next((f for f in self.faults if f.kind is kind), None)

    @property
    def drifts(self) -> bool:
        return self.fault(ir.FaultKind.DRIFT) is not None
