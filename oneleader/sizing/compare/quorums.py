"""Compute the smallest quorum and the number of acknowledgements that a leader needs.

Both are found by evaluating the spec's quorum definition on sets of processes in order of increasing size.
"""

from collections.abc import Iterable, Iterator
from itertools import combinations

from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import are_quorums_counted, is_quorum, quorum_definitions
from oneleader.spec.immutable import immutable


@immutable
class Quorum:
    """The quorum sizes for one process type.

    `smallest` is the size of the smallest quorum. `acknowledgements` is the smallest number of other processes that
    form a quorum with the leader, for the leader that needs the most. Each is None if no such set exists.
    """

    kind: str
    smallest: int | None
    acknowledgements: int | None


def quorum_kind(model: Model) -> str | None:
    """Return the process type that forms quorums, preferring the leader's, or None if the spec has no quorums."""
    kinds = [kind for kind, _ in quorum_definitions(model)]
    leader = model.protocol.leader
    if leader is not None and leader.kind in kinds:
        return leader.kind
    return kinds[0] if kinds else None


def compute_quorum(model: Model) -> Quorum | None:
    """Compute the quorum sizes, or return None if the spec has no quorums."""
    kind = quorum_kind(model)
    if kind is None:
        return None
    everyone = frozenset(range(model.size(kind)))
    needed = [
        _count_needed(model, kind, everyone - leader, leader) for leader in iter_leader_contributions(model, kind)
    ]
    acknowledgements = None if None in needed else max((count for count in needed if count is not None), default=None)
    return Quorum(kind, _count_needed(model, kind, everyone, frozenset()), acknowledgements)


def iter_leader_contributions(model: Model, kind: str) -> Iterator[frozenset[int]]:
    """Yield what each possible leader contributes to a quorum of type `kind`, up to symmetry.

    That is the leader itself, or the empty set if leaders are of another process type.
    """
    leader = model.protocol.leader
    if leader is None or leader.kind != kind:
        yield frozenset()
        return
    count = 1 if are_quorums_counted(model.protocol, kind) else model.size(kind)
    yield from (frozenset({number}) for number in range(count))


def _count_needed(model: Model, kind: str, candidates: Iterable[int], together_with: frozenset[int]) -> int | None:
    """Return the smallest number of candidates that form a quorum with `together_with`, or None if none do."""
    members = sorted(candidates)
    for size in range(len(members) + 1):
        if any(is_quorum(model, kind, frozenset(subset) | together_with) for subset in combinations(members, size)):
            return size
    return None
