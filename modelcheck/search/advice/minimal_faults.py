"""Find the minimal sets of process and network faults under which a safety property is violated.

Sets are tried in order of size. More faults only add states and steps, so supersets of a violating set can be skipped.
Liveness properties are not monotonic in this way, and are not supported.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import combinations

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.model_preparation import is_channel_bound
from oneleader.modelcheck.search.models import DEFAULT_CHANNEL, configure, list_configurations
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Exploration, Result
from oneleader.spec.environment import is_covered
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Check, Network, Protocol, Row

NETWORK_FAULTS = ("loss", "duplication", "reordering")


type Cause = tuple[str, ...]
"""A set of faults, in spec syntax, that suffices to violate a property. It is empty if no fault is needed."""


@immutable
class Causes:
    """The result of a fault analysis.

    Attributes:
        possible: All faults that were considered.
        smallest: The minimal sets that violate the property.
        undecided: The sets whose search did not finish. They may include smaller causes than those found.
        channel: The largest link capacity that cut off a step in a search without a violation, or 0 if none did.
    """

    possible: Cause
    smallest: tuple[Cause, ...]
    undecided: tuple[Cause, ...]
    channel: int


def find_minimal_faults(
    protocol: Protocol, check: Check, options: Options, name: str, notify: Callable[[str], None] = lambda _: None
) -> Causes:
    """Find the minimal sets of faults that violate the property `name`.

    `notify` is called with a description of each set before it is checked.

    Raises:
        SpecError: The check is invalid for the spec.
        ValueError: `name` is a liveness property.
    """
    if any(item.name == name and item.kind in LIVENESS_KINDS for item in protocol.properties):
        raise ValueError(f"{name} is a liveness property; fault analysis supports only safety properties")
    configurations = list_configurations(protocol, check, options)
    faults = protocol.faults if options.faults is None else options.faults
    # Skip faults that add no behaviour: those that are subsumed by other steps, and those that every row excludes.
    faults = tuple(
        fault
        for fault in faults
        if not is_covered(fault.kind, timed=protocol.timed)
        if any(fault in configuration.faults for configuration in configurations)
    )
    of_network = {word for configuration in configurations for word in configuration.network.faults}
    possible = (*(word for word in NETWORK_FAULTS if word in of_network), *map(str, faults))
    smallest: list[Cause] = []
    undecided: list[Cause] = []
    channel = 0
    for subset in _iter_subsets(possible):
        if any(set(known) <= set(subset) for known in smallest):
            continue
        notify(" and ".join(subset) or "no faults")
        explorations = [item for row in check.rows for item in _check_row(protocol, row, options, subset, name)]
        if any(
            result.name == name and result.result is Result.VIOLATED
            for item in explorations
            for result in item.properties
        ):
            smallest.append(subset)
        elif any(item.answer is Answer.UNKNOWN for item in explorations):
            undecided.append(subset)
        else:
            channel = max([channel, *(item.model.channel for item in explorations if _hit_channel_bound(item))])
    return Causes(possible, tuple(smallest), tuple(undecided), channel)


def _hit_channel_bound(exploration: Exploration) -> bool:
    return exploration.outcome is not None and any(map(is_channel_bound, exploration.outcome.reached))


def summarize_causes(causes: Causes, name: str) -> str:
    """Summarize the minimal sets of faults in one sentence."""
    incomplete = f"the search did not finish for {len(causes.undecided)} combinations of faults"
    if not causes.smallest:
        if causes.undecided:
            return f"the faults needed to violate {name} are unknown: {incomplete}"
        return f"{name} is not violated under any combination of these faults: {', '.join(causes.possible) or 'none'}"
    if () in causes.smallest:
        return f"{name} is violated even without faults"
    sets = ", or ".join(" and ".join(cause) for cause in causes.smallest)
    links = f" and with at most {causes.channel} messages per link" if causes.channel else ""
    unknown = f"; {incomplete}" if causes.undecided else ""
    return f"within the bounds{links}, violating {name} requires {sets}{unknown}"


def _iter_subsets(possible: Cause) -> Iterator[Cause]:
    for size in range(len(possible) + 1):
        yield from combinations(possible, size)


def _check_row(protocol: Protocol, row: Row, options: Options, subset: Cause, name: str) -> tuple[Exploration, ...]:
    """Check a row under the faults in `subset`, except those that the row excludes.

    A violation of another property does not stop the search.
    """
    allowed = configure(protocol, row, row.sizes[0], options)
    network = Network(*(word in subset and word in allowed.network.faults for word in NETWORK_FAULTS))
    active_faults = tuple(fault for fault in allowed.faults if str(fault) in subset)
    limits = replace(options.limits, stop_at_violation=False, run=options.run.quiet())
    row_options = replace(options, network=network, faults=active_faults, only=frozenset({name}), limits=limits)
    return run_check(
        protocol, Check(name, (replace(row, channel=row.channel or DEFAULT_CHANNEL),)), row_options
    ).explorations
