"""Account for a proof of recovery: its goal, its inputs and each group of survivors."""

from collections.abc import Collection, Iterator
from itertools import combinations

from oneleader.modelcheck.proof.trusted.accounting.safety import list_quorums
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import is_quorum
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_reads

Group = tuple[int, ...]


def find_recovery_gaps(
    model: Model, size: int | None, goal: str, groups: Collection[Group | None], calls: Collection[str]
) -> Iterator[str]:
    """Yield what a proof leaves out that covers these groups, and makes these calls. None stands for every majority."""
    spec = model.protocol
    name, _, inputs = goal.partition("-with-")
    claim = next((claim for claim in spec.properties if claim.name == name), None)
    # A schedule ignores time and other process types, and overtakes older messages.
    if len(spec.kinds) > 1 or spec.timed or not model.network.reordering:
        yield f"`{name}` with the spec's process types, time and order of messages"
    if claim is not None and (claim.kind is not ir.PropertyKind.RECOVERS or claim.within is not None):
        yield f"all that `{name}` states"
    allowed = set(inputs.split("-")).difference(() if claim is None else claim.without_inputs)
    yield from (f"`{name}` without `{call}`" for call in calls if call.partition("(")[0] not in allowed)
    if size is None:
        if None not in groups or any(quorum.span.line for quorum in list_quorums(spec)):
            yield f"`{name}` for the quorums of any number of nodes"
        return
    kind = spec.kinds[0]
    for group in _list_survivors(model, size, claim):
        if group not in groups and (kind.ordered or all(len(other or ()) != len(group) for other in groups)):
            yield f"`{name}` for the survivors {', '.join(f'{kind.name}{number + 1}' for number in group)}"


def _list_survivors(model: Model, size: int, claim: ir.Property | None) -> list[Group]:
    spec = model.protocol
    groups = [group for count in range(1, size + 1) for group in combinations(range(size), count)]
    if claim is not None and claim.quorum_of is None:
        return groups[-1:]
    if claim is not None and claim.one_is_enough:
        return groups[:size]
    if any(quorum.kind is not None or find_reads(spec, quorum) for quorum in list_quorums(spec)):
        return groups  # Each of them may be a minimal quorum in some state.
    quorums = {group for group in groups if is_quorum(model, spec.kinds[0].name, frozenset(group))}
    return sorted(group for group in quorums if quorums.isdisjoint(combinations(group, len(group) - 1)))
