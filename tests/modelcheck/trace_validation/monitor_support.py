"""Specs and helpers that `test_monitor.py` shares with other test modules."""

from oneleader.runtime.simulation.world import Link
from oneleader.spec.protocol import Protocol
from oneleader.tools.simulate.world import World, possible_faults


def world(protocol: Protocol, seconds: float = 10.0, faults: tuple[str, ...] | None = None) -> World:
    network = protocol.network
    some = 0.02
    link = Link(
        0.0005,
        0.001,
        some if network.loss else 0.0,
        some if network.duplication else 0.0,
        some,
        in_order=not network.reordering,
    )
    sizes = protocol.checks[0].rows[0].sizes[0]
    chosen = possible_faults(protocol, sizes) if faults is None else faults
    return World(sizes, seconds, chosen, 0.2, 0.3, 0.05, link, (0.0, 0.002), 0.0, {})
