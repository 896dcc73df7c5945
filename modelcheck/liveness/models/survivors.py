"""Choose which processes survive and which are permanently down, for `with a quorum` and `with one`."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from itertools import combinations

from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.modelcheck.semantics.properties import is_quorum
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.protocol import Property


def list_crashable_groups(model: Model, claim: Property) -> tuple[tuple[Name, ...], ...]:
    """Return the groups of processes that may be permanently down.

    With per-process quorums, these are all proper subsets, and `is_least_quorum` selects the states for each.
    """
    if claim.quorum_of is None:
        return ()
    if claim.one_is_enough:
        return all_but_one(model, claim.quorum_of)
    if claim.quorum_is_own:
        names = model.names[model.kind_index[claim.quorum_of]]
        return tuple(group for size in range(len(names)) for group in combinations(names, size))
    return list_quorum_complements(model, claim.quorum_of)


def list_quorum_complements(model: Model, kind: str) -> tuple[tuple[Name, ...], ...]:
    """Return the complement of each minimal quorum of a process type."""
    names = model.names[model.kind_index[kind]]
    quorums = _find_minimal_sets(names, lambda group: is_quorum(model, kind, frozenset(name.number for name in group)))
    return tuple(tuple(name for name in names if name not in group) for group in quorums)


def _find_minimal_sets(names: Sequence[Name], is_enough: Callable[[frozenset[Name]], bool]) -> list[frozenset[Name]]:
    """Return the minimal sets that satisfy `is_enough`."""
    minimal: list[frozenset[Name]] = []
    for size in range(len(names) + 1):
        for group in map(frozenset, combinations(names, size)):
            if not any(smaller <= group for smaller in minimal) and is_enough(group):
                minimal.append(group)
    return minimal


def all_but_one(model: Model, kind: str) -> tuple[tuple[Name, ...], ...]:
    """Return, for each process of a type, all the other processes of that type."""
    names = model.names[model.kind_index[kind]]
    return tuple(tuple(name for name in names if name != member) for member in names)


def is_least_quorum(model: Model, claim: Property, state: State, gone: Sequence[Name]) -> bool:
    """Return whether the survivors are a minimal set that each of them regards as a quorum.

    The set of all processes also qualifies if no set with one process fewer does, so every state has such a set.
    """
    if not claim.quorum_is_own:
        return True
    assert claim.quorum_of is not None
    survivors = {name for name in model.names[model.kind_index[claim.quorum_of]] if name not in gone}

    def is_enough(group: set[Name]) -> bool:
        return bool(group) and all(is_quorum_to(model, state, member, group) for member in group)

    return (not gone or is_enough(survivors)) and not any(is_enough(survivors - {member}) for member in survivors)


def find_minimal_quorums(model: Model, state: State, asker: Name) -> list[frozenset[Name]]:
    """Return the minimal quorums according to the variables of `asker`."""
    return _find_minimal_sets(
        model.names[model.kind_index[asker.kind]], lambda group: is_quorum_to(model, state, asker, group)
    )


def is_quorum_to(model: Model, state: State, asker: Name, some: Collection[Name]) -> bool:
    """Evaluate the spec's quorum definition on a set, with the variables of `asker`."""
    definition = model.protocol.definition(QUORUM)
    given = {definition.parameters[0].identity: frozenset(name.number for name in some)}
    return bool(evaluate(definition.body, replace(build_property_scope(model, state, asker), locals=given)))


def list_crash_groups(model: Model, claim: Property) -> tuple[Sequence[tuple[Name, ...]], Phase]:
    """Return the groups of processes that may be permanently down, and the phase that applies then.

    Usually the only group is the empty one. That is also the case if there is no quorum, or if it needs every process.
    """
    groups = list_crashable_groups(model, claim)
    # In a timed model, time waits for a message at its maximum delay, so it must arrive even if its sender is down.
    left = Phase.LEFT if model.protocol.timed else Phase.CUT_OFF
    return (groups, left) if any(groups) else (((),), Phase.CALM)


def count_max_down(model: Model, claim: Property) -> int:
    """Return the largest number of processes that may be permanently down."""
    return max(map(len, list_crashable_groups(model, claim)), default=0)
