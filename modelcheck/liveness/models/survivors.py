"""Choose which processes survive and which are permanently down, for `with a quorum` and `with one`.

If the members can change, each process has its own quorums, and the survivors may disagree on whether they are one.
They must recover if all of them regard them as a quorum. They must also recover if each survivor that disagrees is
*outdated*, which means that it is behind another survivor `p` that agrees and whose members are committed:

- A process is *behind* `p` if none of its progress numbers is greater than that of `p`, and one is smaller. See
  `list_progress_numbers`.
- The members of `p` are *committed* if the processes that have the same numbers as `p`, and that agree too, are a
  quorum for `p`. They need not survive.

A correct protocol can recover from such a state. Protocols order configurations by comparing some of these numbers,
and a process that is behind `p` in all of them is not ahead of `p` in any such order. The survivor with the newest
configuration therefore regards the survivors as a quorum. No survivor has a reason to refuse it, so it can be elected
and bring the others up to date. Commitment restricts the rule to configurations that are in force, whether a protocol
applies a change when it receives it or only after a quorum has it.

A survivor that disagrees without being behind may have a change that is not committed yet. It then refuses the older
candidates and lacks a quorum itself, even in Raft. Such states are skipped.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import combinations
from operator import le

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
    """Return whether the survivors are a minimal quorum, either for all of them or for all that are not outdated.

    The set of all processes also qualifies if no set with one process fewer does, so every state has such a set.
    """
    if not claim.quorum_is_own:
        return True
    assert claim.quorum_of is not None
    survivors = frozenset(name for name in model.names[model.kind_index[claim.quorum_of]] if name not in gone)
    accepts = cache(partial(is_quorum_to, model, state))

    def is_unanimous(group: frozenset[Name]) -> bool:
        return bool(group) and all(accepts(member, group) for member in group)

    def is_committed_quorum(group: frozenset[Name]) -> bool:
        agreeing = {member for member in group if accepts(member, group)}
        return bool(agreeing) and (
            agreeing == group or group - agreeing <= _find_outdated(model, state, group, accepts)
        )

    return any(
        (not gone or is_enough(survivors)) and not any(is_enough(survivors - {member}) for member in survivors)
        for is_enough in (is_unanimous, is_committed_quorum)
    )


def _find_outdated(
    model: Model, state: State, group: frozenset[Name], accepts: Callable[[Name, frozenset[Name]], bool]
) -> set[Name]:
    """Return the processes that are behind a member of the group whose committed members make it a quorum."""
    reads = model.progress_numbers
    index = model.kind_index[next(iter(group)).kind]
    numbers = {
        name: [process.values[model.variable_index[name.kind, read.variable]] for read in reads]
        for name, process in zip(model.names[index], state.processes[index], strict=True)
    }
    outdated = set()
    for member in group:
        own = numbers[member]
        behind = {name for name in group if numbers[name] != own and all(map(le, numbers[name], own))}
        if behind and accepts(member, group):
            holders = frozenset(name for name in numbers if numbers[name] == own and accepts(name, group))
            if accepts(member, holders):
                outdated |= behind
    return outdated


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
