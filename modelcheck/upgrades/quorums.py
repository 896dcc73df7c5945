"""Look for a cluster in which a quorum of the old spec and a quorum of the new one are disjoint.

An upgrade is checked for a small cluster, but two definitions of `quorum` may first disagree in a larger one. For
example, a majority meets every quorum of nodes with one or two votes each, unless there are five nodes or more.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import combinations

from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.semantics.initial_states import enumerate_given_values, find_given_values, sample_given_values
from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.modelcheck.semantics.properties import is_quorum, meets_definition, quorum_definitions
from oneleader.modelcheck.upgrades.mixed_cluster import MixedCluster, Sizes
from oneleader.spec.analysis.own_quorum import QUORUM, find_local_quorum
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Protocol
from oneleader.spec.types import kind_of

SIZES = range(2, 8)
MAX_ASSIGNMENTS = 40
"""The number of assignments of the constants that are tried for each size, which keeps the search to seconds."""


def find_disjoint_quorums(cluster: MixedCluster, models: Iterable[Model] | None = None) -> str:
    """Describe a cluster in which the specs have disjoint quorums, or return an empty string, which proves nothing.

    The clusters are those of the `models`, or else some of every size.
    """
    if (kind := _find_voter_kind(cluster)) is None:
        return ""
    if models is None:
        models = (model for sizes in list_compared_sizes(cluster) for model in _iter_models(cluster.protocol, sizes))
    old_quorum = cluster.protocol.definition(cluster.renaming.called[QUORUM])
    for model in models:
        everyone = frozenset(range(model.size(kind)))
        for some in (frozenset(group) for size in range(len(everyone) + 1) for group in combinations(everyone, size)):
            if meets_definition(model, old_quorum, some) and is_quorum(model, kind, everyone - some):
                first, second = (", ".join(str(Name(kind, n)) for n in sorted(s)) for s in (some, everyone - some))
                return (
                    f"in a cluster of {describe_sizes(model)}, {{{first}}} is a quorum of the old spec and "
                    f"{{{second}}} is one of the new spec, so fencing tokens may repeat or decrease"
                )
    return ""


def map_disjoint_quorums(cluster: MixedCluster, clusters: Sequence[Sizes]) -> dict[Sizes, str]:
    """Return the result of `find_disjoint_quorums` for each of the sizes that has one."""
    found = {sizes: find_disjoint_quorums(cluster, _iter_models(cluster.protocol, sizes)) for sizes in clusters}
    return {sizes: reason for sizes, reason in found.items() if reason}


def list_compared_sizes(cluster: MixedCluster, like: Sizes | None = None) -> list[Sizes]:
    """Return a cluster for each number of voters. Each other process type has one process, or its number in `like`."""
    if (kind := _find_voter_kind(cluster)) is None:
        return []
    kinds = cluster.protocol.kinds
    counts = list(zip(kinds, like or (1,) * len(kinds), strict=True))
    return [tuple(size if other.name == kind else count for other, count in counts) for size in SIZES]


def _find_voter_kind(cluster: MixedCluster) -> str | None:
    """Return the process type whose quorums the specs define differently, if they can be compared."""
    old, new = cluster.succession.old, cluster.succession.new
    if QUORUM not in cluster.renaming.called or find_local_quorum(old) or find_local_quorum(new):
        return None
    kind = kind_of(cluster.protocol.definition(cluster.renaming.called[QUORUM]).parameters[0].type)
    return kind if kind in dict(quorum_definitions(_make_model(new, (1,) * len(new.kinds)))) else None


def _iter_models(protocol: Protocol, sizes: Sizes) -> Iterator[Model]:
    places = ((owner.name, variable.name) for owner in protocol.kinds for variable in owner.variables)
    try:
        assignments = enumerate_given_values(protocol, sizes, Caps(dict.fromkeys(places, max(sizes)), {}, 0))
    except SpecError:  # There are too many assignments, or none.
        exists = find_given_values(protocol, sizes) is not None
        assignments = list(sample_given_values(protocol, sizes, MAX_ASSIGNMENTS)) if exists else []
    model = _make_model(protocol, sizes)
    yield from (replace(model, given=given) for given in assignments[:: 1 + len(assignments) // MAX_ASSIGNMENTS])


def _make_model(protocol: Protocol, sizes: Sizes) -> Model:
    return Model(protocol, sizes, Caps({}, {}, 0), protocol.network, (), 1)
