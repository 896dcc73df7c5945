"""Apply the `without` parts of `--within` to a simulation, so that an excluded fault cannot make it fail."""

from dataclasses import replace

from oneleader.cli.options.nodes import SimulateOptions
from oneleader.cli.output.console import print_note
from oneleader.spec.configuration import configure_row
from oneleader.spec.protocol import FaultKind, Protocol, Row
from oneleader.tools.simulate.world import World, explain_unsupported_fault

COUNTERPARTS = {
    "wipe": FaultKind.DISK_LOSS,
    "pause": FaultKind.PAUSE,
    "cut": FaultKind.CUT,
    "partition": FaultKind.PARTITION,
}
"""The simulator's faults that it also injects if a spec does not declare them, with their names in a spec."""


def exclude_faults(world: World, protocol: Protocol, row: Row, request: SimulateOptions) -> World:
    """Remove the faults that `row` excludes. A fault that another option requests stays, with a warning."""
    configuration = configure_row(protocol, row, world.sizes)
    network = configuration.network
    restricted = replace(protocol, network=network, faults=configuration.faults)

    def is_injected(fault: str) -> bool:
        objection = explain_unsupported_fault(fault, restricted, world.sizes, upgrades=request.upgrades is not None)
        if objection is None and COUNTERPARTS.get(fault) not in row.without:
            return True
        if request.faults is None and fault != "upgrade":
            return False
        print_note(f"warning: `{fault}` is injected as requested, although --within excludes it")
        return True

    def restrict(option: str, value: float, *, is_allowed: bool) -> float:
        if is_allowed or not value:
            return value
        if getattr(request, option) == getattr(SimulateOptions, option):
            return 0.0
        print_note(f"warning: --{option} applies, although --within excludes it")
        return value

    link = replace(
        world.link,
        loss=restrict("loss", world.link.loss, is_allowed=network.loss),
        duplication=restrict("duplication", world.link.duplication, is_allowed=network.duplication),
        in_order=not network.reordering,
    )
    drift = restrict("drift", world.drift, is_allowed=FaultKind.DRIFT not in row.without)
    return replace(world, faults=tuple(filter(is_injected, world.faults)), link=link, drift=drift)
