"""Look briefly for a run with fewer kinds of fault that violates the same safety property.

The shortest run often has a fault only because that saves steps, as a restart does if it skips a timer. Each kind that
the run has is therefore withheld in turn. Unlike `minimal_faults`, this tries no other combinations.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.search.advice.brief_search import limit_effort, search_briefly
from oneleader.modelcheck.search.advice.minimal_faults import NETWORK_FAULTS
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.modelcheck.traces.trace import Trace
from oneleader.modelcheck.traces.used_faults import list_used_faults
from oneleader.spec.environment import LOSSES
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Network

MAX_QUEUED_STEPS = 12
"""Queues have far more states than a message set, so a brief search with them would only delay a longer run."""


@immutable
class SimplestRun:
    """The run with the fewest kinds of fault that was found, and what is known about those faults.

    Attributes:
        withheld: The kinds that were removed from the model of the run.
        needed: The kinds without which there is no violation within the bounds.
        then_needed: Those for which that is known only once the `withheld` ones are absent.
        replaceable: Those without which there is a violation too, but none was found with fewer kinds.
        is_moved: Whether the run belongs to the smaller model that the caller has offered.
    """

    trace: Trace
    withheld: tuple[str, ...] = ()
    needed: tuple[str, ...] = ()
    then_needed: tuple[str, ...] = ()
    replaceable: tuple[str, ...] = ()
    is_moved: bool = False
    is_interrupted: bool = False


def find_simplest_run(trace: Trace, options: Options, smaller: Sequence[Model] = ()) -> SimplestRun | None:
    """Return None unless the run violates a safety property in a model with faults. Ctrl-C ends only the searches.

    The first of the `smaller` models that checks the property is tried before that of the run.
    """
    model, name = trace.model, "" if trace.violation is None else trace.violation.property
    budgets = options.run.budgets
    if not _checks(model, name) or not (model.faults or model.network.faults) or not budgets.simpler_run_states:
        return None
    brief = limit_effort(options, budgets.simpler_run_seconds).with_limits(max_states=budgets.simpler_run_states)
    offered = next((other for other in smaller if _checks(other, name)), None)
    best = current = SimplestRun(trace)
    tried: set[str] = set()

    def search(base: Model, kind: str) -> Trace | bool:
        """Return a run without the fault, or else whether there is certainly none."""
        reduced = _withhold_fault(base, kind, list_used_faults(current.trace), name)
        has_same_links = reduced.network.is_growing_set == model.network.is_growing_set
        if not has_same_links and len(current.trace) > MAX_QUEUED_STEPS:
            return False
        if (result := search_briefly(reduced, brief)) is None or result.outcome is None:
            return False
        if result.trace is not None and result.trace.violation and result.trace.violation.property == name:
            return result.trace
        # Queues have a capacity, so they say nothing about a message set.
        return result.outcome.status is Status.EXHAUSTED and has_same_links

    try:
        while kind := next((kind for kind in list_used_faults(current.trace) if kind not in tried), None):
            options.run.report(f"{name} is violated; looking for a run without {kind}")
            found = False if tried or offered is None else search(offered, kind)
            is_moved = current.is_moved or isinstance(found, Trace)
            found = found if isinstance(found, Trace) else search(current.trace.model, kind)
            tried.add(kind)
            if isinstance(found, Trace):
                current = replace(current, trace=found, withheld=(*current.withheld, kind), is_moved=is_moved)
                is_simpler = len(list_used_faults(found)) < len(list_used_faults(best.trace))
                best = current if is_simpler else replace(best, replaceable=(*best.replaceable, kind))
            elif found:
                if current.withheld:
                    current = replace(current, then_needed=(*current.then_needed, kind))
                else:
                    current = replace(current, needed=(*current.needed, kind))
                best = current if current.trace is best.trace else best
    except STOP_ERRORS:
        return replace(best, is_interrupted=True)
    return best


def _checks(model: Model, name: str) -> bool:
    return any(item.name == name for item in list_checked_properties(model))


def _withhold_fault(model: Model, kind: str, used: Collection[str], name: str) -> Model:
    """Return a model without one of the kinds of fault that a run has `used`, and with only the property `name`."""
    # In a message set, reordering hides a loss, so the run's other network faults are all that may remain.
    is_set = kind in NETWORK_FAULTS and model.network.is_growing_set
    allowed = used if is_set else model.network.faults
    network = Network(*(word in allowed and word != kind for word in NETWORK_FAULTS))
    can_lose = network.loss or network.is_growing_set
    faults = tuple(item for item in model.faults if item.kind.value != kind and (can_lose or item.kind not in LOSSES))
    timed = with_time(model.protocol.written or model.protocol, network, faults)
    protocol = replace(timed, properties=tuple(claim for claim in timed.properties if claim.name == name))
    return replace(model, protocol=protocol, network=network, faults=faults, only=frozenset({name}))
