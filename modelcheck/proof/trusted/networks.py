"""Choose weaker network models on which a proof may be easier than on the assumed network."""

from collections.abc import Collection, Iterable
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.scope import Assumptions
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults
from oneleader.spec.environment import covers_partitions
from oneleader.spec.protocol import Fault, FaultKind, MessageQuantification, Network, PropertyKind, Protocol
from oneleader.spec.traversal import walk_nodes

WEAKEST_NETWORK = Network(loss=True, duplication=True, reordering=True)
"""The network whose behaviours include those of every other."""
TIMING_FAULTS = frozenset((FaultKind.PAUSE, FaultKind.DRIFT))


def with_weakest_network(settings: dict[int, Setting]) -> dict[int, Setting]:
    """Return the settings with a network that loses, duplicates and reorders messages.

    An invariant for that network that never asserts that a message is in flight holds on every network. It is also
    easier to find, because messages are unordered.
    """
    return {
        size: replace(setting, protocol=replace(setting.protocol, network=WEAKEST_NETWORK), network=WEAKEST_NETWORK)
        for size, setting in settings.items()
    }


def with_reordering(network: Network) -> Network:
    """Return a network that also reorders messages. It has every behaviour of `network`, and simpler formulas."""
    return replace(network, reordering=True)


def covers_unlisted_partitions(
    protocol: Protocol, network: Network, faults: Iterable[Fault], without: Collection[FaultKind]
) -> bool:
    """Return whether a proof covers partitions although `faults` has no entry for them."""
    is_listed = any(fault.kind is FaultKind.PARTITION for fault in faults)
    return not is_listed and covers_partitions(protocol, network, without)


def holds_on_any_network(protocol: Protocol, assumptions: Assumptions) -> bool:
    """Return whether a proof for the least reliable network holds for every network.

    A network that can deliver any message again at any time allows every behaviour of the processes that another
    network allows. The argument does not cover properties about messages in flight or bounds on message delay.
    """
    claims = tuple(claim for claim in protocol.properties if claim.kind is not PropertyKind.REACHABLE)  # Never proved.
    mentions_messages = any(isinstance(part, MessageQuantification) for part in walk_nodes(claims))
    groups = group_by_excluded_faults(protocol, assumptions.faults)
    # Later groups of properties inherit the network of the first. That costs nothing if they are about time, because
    # only the search on this network compares clocks.
    has_other_groups = any(without - TIMING_FAULTS if protocol.timed else without for without in groups)
    has_delay = protocol.timing is not None and protocol.timing.delay is not None
    return not mentions_messages and not has_delay and not has_other_groups and not assumptions.without


def covers_network(protocol: Protocol, requested: Assumptions, network: Network) -> bool:
    """Return whether a proof on the network that a search has chosen holds on the requested one."""
    is_weaker = network.is_growing_set or network == with_reordering(requested.network)
    is_same = network == requested.network or (network.is_growing_set and requested.network.is_growing_set)
    return is_same or (is_weaker and holds_on_any_network(protocol, requested))


def includes_own_network(protocol: Protocol, assumptions: Assumptions) -> bool:
    """Return whether a proof assumes a worse network than the spec's, and therefore holds for the spec's too."""
    own, assumed = protocol.network, assumptions.network
    faults = ("loss", "duplication", "reordering")
    is_worse = assumed.is_growing_set or all(getattr(assumed, fault) >= getattr(own, fault) for fault in faults)
    return own != assumed and is_worse and holds_on_any_network(protocol, assumptions)
