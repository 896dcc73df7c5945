"""Adapt a protocol to the active faults: encode its clocks as variables, and group its properties by fault set."""

from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.environment import LOSSES
from oneleader.spec.lowering.clock_limits import UnsupportedTimingError
from oneleader.spec.lowering.clocks import with_clocks
from oneleader.spec.protocol import Fault, FaultKind, Network, Property, Protocol


def with_time(protocol: Protocol, network: Network, faults: tuple[Fault, ...]) -> Protocol:
    """Return the protocol with its clocks, if any, encoded as variables.

    Raises:
        SpecError: The timing model does not support the protocol, or links can be cut in a network without loss.
    """
    cut = next((fault for fault in faults if fault.kind in LOSSES), None)
    if cut is not None and not (network.loss or network.is_growing_set):
        label, hint = "a cut link loses messages", "add `loss` to the `network` declaration"
        problem = Diagnostic("E0504", "links cannot be cut in a network without message loss", cut.span, label, hint)
        raise SpecError(protocol.source, (problem,))
    try:
        return with_clocks(protocol, faults, network)
    except UnsupportedTimingError as untimed:
        raise SpecError(protocol.source, (untimed.problem,)) from None


def group_by_excluded_faults(
    protocol: Protocol, faults: tuple[Fault, ...]
) -> dict[frozenset[FaultKind], tuple[Property, ...]]:
    """Group the properties by the active faults that their `without` clauses exclude.

    The first group excludes no faults. It is present even if it is empty.
    """
    kinds = {fault.kind for fault in faults if fault.up_to != 0}
    groups: dict[frozenset[FaultKind], tuple[Property, ...]] = {frozenset(): ()}
    for claim in protocol.properties:
        without = claim.without & kinds
        groups[without] = (*groups.get(without, ()), claim)
    return groups
