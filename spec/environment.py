"""A table-driven description of the environment: faults and the behaviour of the network.

Each entry gives a step's target, precondition and effects, such as lost state or a restart. The explorer, the prover
and the exporters build their steps from these entries with a few primitives each, so a new fault needs one entry here
instead of code in each of them. The reference semantics implements the same steps independently, and they are tested
against it. See `spec.lowering.clocks` for time.
"""

from collections.abc import Collection, Iterable, Iterator
from enum import Enum

from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, FaultKind, Network, Protocol


class Flag(Enum):
    """A part of a process's status that the environment controls."""

    UP = "up"
    PAUSED = "paused"
    """A variable in timed models (see `spec.lowering.clocks`). It is false otherwise, as any process can be slow."""


type Flags = tuple[tuple[Flag, bool], ...]
"""Flags paired with their required or new values."""

ABLE: Flags = ((Flag.UP, True), (Flag.PAUSED, False))
"""The precondition for a process to take any step: receiving a message, acting or handling a timeout."""


class StateLoss(Enum):
    """The state that a process loses in a step, in addition to its timers."""

    NOTHING = "nothing"
    MEMORY = "all variables that are not durable"
    DISK = "all variables"


@immutable
class ProcessStep:
    """An environment step that affects one process.

    Attributes:
        words: The description of the step, which follows the process name.
        needs: The flags that the process must have.
        forgets: The state that it loses.
        sets: The new values of its flags.
        starts: Whether its `on start` handler runs.
    """

    name: str
    words: str
    needs: Flags
    forgets: StateLoss = StateLoss.NOTHING
    sets: Flags = ()
    starts: bool = False


@immutable
class NetworkStep:
    """A step that creates a new two-way partition of the processes if `splits` is true, or else heals the network."""

    name: str
    words: str
    splits: bool


@immutable
class MessageStep:
    """A step that delivers or drops an in-flight message.

    The message is removed from the network unless `stays` is true. If `arrives` is true, the receiver handles it. That
    requires the receiver to be `ABLE` and on the sender's side of any partition. On a network that preserves order, the
    message must also be first on its link.
    """

    name: str
    arrives: bool
    stays: bool


# Faults --------------------------------------------------------------------------------------------------------------

FAULTS: dict[FaultKind, ProcessStep | NetworkStep] = {
    FaultKind.RESTART: ProcessStep(
        "restart", "crashes and restarts", ((Flag.UP, True),), forgets=StateLoss.MEMORY, starts=True
    ),
    FaultKind.CRASH: ProcessStep(
        "crash", "crashes", ((Flag.UP, True),), forgets=StateLoss.MEMORY, sets=((Flag.UP, False),)
    ),
    FaultKind.DISK_LOSS: ProcessStep(
        "disk loss", "loses its disk and restarts", ((Flag.UP, True),), forgets=StateLoss.DISK, starts=True
    ),
    FaultKind.PARTITION: NetworkStep("partition", "the network is split in two", splits=True),
    FaultKind.PAUSE: ProcessStep("pause", "is paused", ABLE, sets=((Flag.PAUSED, True),)),
}
"""The step for each fault. It increments the fault's counter, if any; a step with no other effect is dropped."""
LIMITS = frozenset({FaultKind.DRIFT})
"""Faults that widen the clock limits instead of adding steps. See `spec.lowering.clock_limits`."""
SLOWNESS = frozenset({FaultKind.PAUSE, FaultKind.DRIFT})
"""Faults that only slow a process down.

An untimed model already lets any process be arbitrarily slow, so its verdict covers these faults for free.
"""
LOSSES = frozenset({FaultKind.CUT})
"""Faults that only lose messages. They add nothing on a lossy network and are rejected on any other."""
KNOWN_FAULTS = LIMITS | LOSSES | FAULTS.keys()
"""The faults that a spec can declare."""

RECOVERY = ProcessStep("recover", "recovers", ((Flag.UP, False),), sets=((Flag.UP, True),), starts=True)
RESUMPTION = ProcessStep("resume", "resumes", ((Flag.PAUSED, True),), sets=((Flag.PAUSED, False),))
HEALING = NetworkStep("heal", "the network heals", splits=False)


class UnknownFaultError(Exception):
    """A fault kind whose semantics is not defined in this module."""


def step_of(kind: FaultKind, *, timed: bool) -> ProcessStep | NetworkStep | None:
    """Return the step that models a fault, or None if the fault adds no step.

    `timed` specifies whether the model has clock variables.

    Raises:
        UnknownFaultError: The fault has no defined semantics.
    """
    if kind in LIMITS | LOSSES or (kind in SLOWNESS and not timed):
        return None
    if kind not in FAULTS:
        raise UnknownFaultError(f"the fault `{kind.value}` has no defined semantics")
    return FAULTS[kind]


def is_covered(kind: FaultKind, *, timed: bool) -> bool:
    """Return whether the model already includes all the behaviours of a fault. May raise `UnknownFaultError`."""
    return kind in LOSSES or (step_of(kind, timed=timed) is None and kind in SLOWNESS and not timed)


def steps_of_faults(faults: Iterable[Fault], *, timed: bool) -> Iterator[tuple[Fault, ProcessStep | NetworkStep]]:
    """Yield each fault that is modelled as a step, with that step, in order. May raise `UnknownFaultError`."""
    for fault in faults:
        if (step := step_of(fault.kind, timed=timed)) is not None:
            yield fault, step


def may_be_down(faults: Iterable[Fault], kind: str | None = None) -> bool:
    """Return whether any process, or any process of `kind`, can be down. May raise `UnknownFaultError`."""
    return any(
        isinstance(step, ProcessStep) and (Flag.UP, False) in step.sets and (kind is None or fault.happens_to(kind))
        for fault, step in steps_of_faults(faults, timed=True)
    )


def may_be_split(faults: Iterable[Fault]) -> bool:
    """Return whether the network can be partitioned. May raise `UnknownFaultError`."""
    return any(isinstance(step, NetworkStep) for _, step in steps_of_faults(faults, timed=True))


def covers_partitions(protocol: Protocol, network: Network, without: Collection[FaultKind]) -> bool:
    """Return whether a claim about `network` that excludes the faults `without` also holds in runs with partitions.

    A partition drops the messages that cross it, or holds them back until it heals. The network must therefore be free
    to lose any message, and to delay any message without limit.
    """
    has_delay_limit = protocol.timing is not None and protocol.timing.delay is not None
    is_excluded = FaultKind.PARTITION in without or FaultKind.CUT in without
    return (network.loss or network.is_growing_set) and not has_delay_limit and not is_excluded


def find_state_losses(faults: Iterable[Fault], kind: str | None = None) -> frozenset[StateLoss]:
    """Return the kinds of state that any process, or any process of `kind`, can lose. May raise `UnknownFaultError`."""
    steps = ((fault, step) for fault, step in steps_of_faults(faults, timed=True) if isinstance(step, ProcessStep))
    losses = frozenset(step.forgets for fault, step in steps if kind is None or fault.happens_to(kind))
    return losses - {StateLoss.NOTHING}


def list_faults_losing(*losses: StateLoss) -> tuple[FaultKind, ...]:
    """Return the kinds of fault in which a process loses one of these kinds of state."""
    return tuple(kind for kind, step in FAULTS.items() if isinstance(step, ProcessStep) and step.forgets in losses)


def find_step(name: str) -> ProcessStep | NetworkStep | None:
    """Return the process or network step with this name, or None if there is none."""
    steps = (*FAULTS.values(), RECOVERY, RESUMPTION, HEALING)
    return next((step for step in steps if step.name == name), None)


# Messages ------------------------------------------------------------------------------------------------------------

DELIVERY = MessageStep("deliver", arrives=True, stays=False)
DUPLICATION = MessageStep("deliver a duplicate", arrives=True, stays=True)
LOSS = MessageStep("lose", arrives=False, stays=False)
OF_A_GROWING_SET = MessageStep("deliver", arrives=True, stays=True)
"""Delivery from a monotonic message set. Nothing is removed: a lost message is just one that is never delivered."""


def steps_of_messages(network: Network) -> tuple[MessageStep, ...]:
    """Return the steps that can apply to an in-flight message on this network."""
    if network.is_growing_set:
        return (OF_A_GROWING_SET,)
    return (DELIVERY, *((DUPLICATION,) if network.duplication else ()), *((LOSS,) if network.loss else ()))
