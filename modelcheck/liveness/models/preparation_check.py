"""Check that a prepared model has everything that the verdict of its property claims to cover.

Both engines search the same prepared model, so comparing them cannot show that it lacks something. The requirements
here are stated from the checked model and the property alone.
"""

from collections.abc import Iterator, Sequence
from itertools import combinations

from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.modelcheck.semantics.properties import is_quorum
from oneleader.modelcheck.source_check.result import report_mismatch
from oneleader.spec.analysis.founders import founders_among
from oneleader.spec.protocol import FaultKind, LeaderQuantification, Property, PropertyKind
from oneleader.spec.traversal import walk_with_callees

NOT_IN_STAYS = (FaultKind.PAUSE, FaultKind.PARTITION, FaultKind.CUT)
"""A `stays` with a quorum assumes no pauses, and covers the other two by message loss."""


def check_preparation(model: Model, prepared: Model, claim: Property | None = None) -> None:
    """Raise SourceMismatchError if the model for a property, or else for elections, lacks a part of the checked one."""
    for part, is_kept in _iter_requirements(model, prepared, claim):
        _require(model, claim, part, is_kept=is_kept)


def check_survivors(model: Model, claim: Property, groups: Sequence[Sequence[Name]]) -> None:
    """Raise SourceMismatchError unless each set that must recover alone is the complement of one of the `groups`."""
    if claim.quorum_of is None:
        return
    everyone = frozenset(range(model.size(claim.quorum_of)))
    searched = {everyone - {name.number for name in group} for group in groups}
    for survivors in _list_smallest_sets(model, claim):
        part = f"the case that only {_name_all(claim.quorum_of, survivors)} survive"
        _require(model, claim, part, is_kept=survivors in searched)


def check_protected_quorums(model: Model, claim: Property, choices: Sequence[tuple[Name, ...]]) -> None:
    """Raise SourceMismatchError unless a `stays` is checked for each process with each of its minimal quorums.

    Each choice starts with that process. Choices may stand for each other if nothing tells their processes apart.
    """
    assert claim.about is not None and claim.quorum_of is not None
    if claim.quorum_is_own:
        return

    def describe(name: Name) -> str:
        is_founder = name.number in (founders_among(model.protocol, name.kind) or ())
        constants = [values[name.number] for (kind, _), values in model.given if kind == name.kind]
        return str(name) if model.kinds[name.kind].ordered else repr((name.kind, is_founder, constants))

    searched = [(describe(choice[0]), sorted(map(describe, choice[1:]))) for choice in choices]
    quorums = [{Name(claim.quorum_of, number) for number in group} for group in _list_smallest_sets(model, claim)]
    for subject in model.names[model.kind_index[claim.about]]:
        for quorum in [quorum for quorum in quorums if subject in quorum] or quorums:
            is_kept = (describe(subject), sorted(map(describe, quorum - {subject}))) in searched
            part = f"the case that {subject} reaches only {', '.join(map(str, sorted(quorum)))}"
            _require(model, claim, part, is_kept=is_kept)


def _iter_requirements(model: Model, prepared: Model, claim: Property | None) -> Iterator[tuple[str, bool]]:
    is_stays = claim is not None and claim.kind is PropertyKind.STAYS and claim.quorum_of is not None
    protocol = prepared.protocol
    yield "the processes and their constants", (prepared.sizes, prepared.given) == (model.sizes, model.given)
    yield "the network", prepared.network.loss if is_stays else prepared.network == model.network
    yield f"links with {model.channel} messages", (prepared.lower_channel or prepared.channel) >= model.channel
    for fault in model.faults:
        is_crash = fault.kind in (FaultKind.RESTART, FaultKind.CRASH) and any(  # A recovery may follow at once.
            other.up_to is None or (fault.up_to is not None and other.up_to >= fault.up_to)
            for other in prepared.faults
            if (other.kind, other.of) == (FaultKind.CRASH, fault.of)
        )
        is_implied = is_stays and (fault.kind in NOT_IN_STAYS or is_crash)
        yield f"the fault {fault.kind.value}", fault in prepared.faults or is_implied
    limits = {place: model.caps.variables[place] for place in model.caps.declared_variables}
    for place, limit in limits.items():
        yield f"states with {place[1]} = {limit}", prepared.faulty_caps.variables[place] >= limit
    for place, limit in model.caps.inputs.items():
        yield f"calls with {place[1]} = {limit}", prepared.faulty_caps.inputs.get(place, -1) >= limit
    if claim is not None and claim.within is None:
        yield "the inputs that may not help", prepared.withheld == claim.without_inputs
    points = {handler.point for handler in protocol.handlers}
    for handler in (model.protocol.written or model.protocol).handlers:
        yield f"the handler on line {handler.span.line}", handler.point in points
    if claim is None or any(isinstance(p, LeaderQuantification) for p in walk_with_callees(model.protocol, claim)):
        yield "the history of leaders", protocol.leader is not None


def _list_smallest_sets(model: Model, claim: Property) -> list[frozenset[int]]:
    """Return the minimal sets that a property calls enough. With quorums of each process, any set can be one."""
    kind = claim.quorum_of
    assert kind is not None
    everyone = range(model.size(kind))
    if claim.one_is_enough:
        return [frozenset((number,)) for number in everyone]
    subsets = [frozenset(group) for size in range(len(everyone) + 1) for group in combinations(everyone, size)]
    if claim.quorum_is_own:
        return subsets[1:]
    quorums = [group for group in subsets if is_quorum(model, kind, group)]
    return [group for group in quorums if not any(other < group for other in quorums)]


def _name_all(kind: str, numbers: frozenset[int]) -> str:
    return ", ".join(str(Name(kind, number)) for number in sorted(numbers))


def _require(model: Model, claim: Property | None, part: str, *, is_kept: bool) -> None:
    if not is_kept:
        line = (claim or model.protocol.kinds[0]).span.line
        raise report_mismatch(model.protocol.source, line, part, "nothing of the kind", form="the prepared model")
