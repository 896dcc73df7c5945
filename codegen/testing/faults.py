"""Determine the faults that generated tests may inject, which are only those that the spec allows."""

from dataclasses import dataclass

from oneleader.spec.environment import (
    StateLoss,
    list_faults_losing,
)
from oneleader.spec.protocol import FaultKind, Protocol


@dataclass(frozen=True)
class AllowedFaults:
    """The allowed faults.

    Attributes:
        words: The faults that apply to a single process.
        limits: The maximum number of times that a fault occurs, if the spec limits it.
        told: A description of all allowed faults.
    """

    words: tuple[str, ...]
    limits: dict[str, int]
    paused: bool
    drift: bool
    told: tuple[str, ...]


def find_allowed_faults(protocol: Protocol) -> AllowedFaults:
    """Return the faults that a protocol allows.

    A process that is killed and restarted later loses the messages sent to it in between, as a cut link does. If the
    network is lossless, processes therefore restart immediately and no link is cut. In an untimed model, any process
    may be arbitrarily slow and any timer may fire at any moment, so pauses and clock drift are allowed.
    """
    faults = {fault.kind: fault.up_to for fault in protocol.faults}
    network = protocol.network
    words: list[str] = ["nothing"]
    limits: dict[str, int] = {}
    descriptions = [_describe_network(protocol)]
    if network.loss:
        descriptions.append("links are cut and the network is partitioned, for any length of time")
    if crash_kinds := [word for word in list_faults_losing(StateLoss.MEMORY) if word in faults]:
        word = "kill" if network.loss else "restart"
        words += ["kill", "start"] if network.loss else ["restart"]
        counts = [faults[kind] for kind in crash_kinds]
        if None not in counts:
            limits[word] = sum(count or 0 for count in counts)
        description = (
            "processes are killed and restarted later"
            if network.loss
            else "processes are killed and restarted immediately"
        )
        descriptions.append(description + _describe_limit(limits.get(word)))
    if counts := [faults[kind] for kind in list_faults_losing(StateLoss.DISK) if kind in faults]:
        words.append("lose the disk")
        if None not in counts:
            limits["lose the disk"] = sum(count or 0 for count in counts)
        descriptions.append(
            "processes lose their disks and restart with empty state" + _describe_limit(limits.get("lose the disk"))
        )
    paused = not protocol.timed or FaultKind.PAUSE in faults
    if paused:
        words += ["pause", "resume"]
        descriptions.append("processes are paused, and may never resume")
    drift = not protocol.timed or FaultKind.DRIFT in faults
    return AllowedFaults(tuple(words), limits, paused, drift, tuple(descriptions))


def _describe_network(protocol: Protocol) -> str:
    network = protocol.network
    behaviours = ["may be lost"] if network.loss else []
    behaviours += ["may be duplicated"] if network.duplication else []
    behaviours += ["may be reordered"] if network.reordering else []
    ordering = "" if network.reordering else "; each link delivers them in order"
    return f"messages {', '.join(behaviours) or 'all arrive'}{ordering}"


def _describe_limit(limit: int | None) -> str:
    return "" if limit is None else f", at most {limit} {'time' if limit == 1 else 'times'}"
