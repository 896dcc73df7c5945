"""Decide whether the result for a property applies to a particular cluster."""

import math
from collections import Counter

from oneleader.modelcheck.analysis.compared_constants import find_thresholds
from oneleader.modelcheck.evidence.scopes import includes_size
from oneleader.modelcheck.search.verdict import Exploration, Result
from oneleader.modelcheck.semantics.initial_states import Beginning, close_gaps
from oneleader.modelcheck.semantics.model import Model
from oneleader.report.evidence import Evidence
from oneleader.report.model import ClaimStatus
from oneleader.report.subject import Cluster
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.protocol import ProcessKind, Protocol


def find_status(evidence: Evidence, name: str, cluster: Cluster) -> ClaimStatus:
    """Return whether a property or a recovery goal is proved or checked for a cluster, or else `UNKNOWN`.

    A proof covers all constants and founders. A search counts only if it had the cluster's own, and all of the faults
    under which the spec states the property.
    """
    size = cluster.sizes[0]
    if any(includes_size(sizes, cluster.sizes) for sizes in evidence.list_proved_sizes(name)):
        return ClaimStatus.PROVED
    if size is not None and any(
        size >= 2 if own is None else size == own for own in evidence.list_recovery_sizes(name)
    ):
        return ClaimStatus.PROVED
    return ClaimStatus.CHECKED if _collect_results(evidence, name, cluster) == {Result.HOLDS} else ClaimStatus.UNKNOWN


def is_tested(evidence: Evidence, name: str, cluster: Cluster) -> bool:
    """Return whether a property has passed every search for a cluster, but some only on random states."""
    return _collect_results(evidence, name, cluster) - {Result.HOLDS} == {Result.TESTED}


def has_stated_faults(model: Model, protocol: Protocol, name: str) -> bool:
    """Return whether a model has the network and all of the faults under which the spec states a property."""
    excluded = next((claim.without for claim in protocol.properties if claim.name == name), frozenset())
    faults = (fault for fault in protocol.faults if fault.kind not in excluded and fault.up_to != 0)
    return model.network == protocol.network and all(fault in model.faults for fault in faults)


def list_holding_names(exploration: Exploration) -> set[str]:
    """Return the names of the properties that hold in every state within the bounds."""
    return {result.name for result in exploration.properties if result.result is Result.HOLDS}


def _collect_results(evidence: Evidence, name: str, cluster: Cluster) -> set[Result]:
    return {
        result.result
        for search in evidence.explorations
        if _is_model_of(search.model, cluster, evidence.protocol)
        and has_stated_faults(search.model, evidence.protocol, name)
        for result in search.properties
        if result.name == name
    }


def _is_model_of(model: Model, cluster: Cluster, protocol: Protocol) -> bool:
    if model.sizes != cluster.sizes:
        return False
    for variable in find_founder_variables(model.protocol):
        if len(variable.initial) != (cluster.founders or max(model.sizes)):
            return False
    return not cluster.given or any(
        all(_count_constants(kind, model.given) == _count_constants(kind, given) for kind in protocol.kinds)
        for given in (cluster.given, _find_representative(model, cluster.given))
    )


def _find_representative(model: Model, given: Beginning) -> Beginning:
    """Return the assignment that stands for `given` in a check, if that is within the check's bounds."""
    values = dict(given)
    for place, starts in find_thresholds(model.protocol, model.caps).items():
        if place in values and max(values[place]) <= model.caps.declared.get(place, math.inf):
            values[place] = close_gaps(values[place], starts)
    return tuple(values.items())


def _count_constants(kind: ProcessKind, given: Beginning) -> Counter[object]:
    """Count the processes with each combination of constants. Their positions matter only if the type is ordered."""
    rows = zip(*(values for (owner, _), values in sorted(given) if owner == kind.name), strict=True)
    return Counter(enumerate(rows) if kind.ordered else rows)
