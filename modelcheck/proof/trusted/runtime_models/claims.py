"""State in words what the runtime's guarantees claim and assume.

A certificate's `report.md` quotes the claims and the assumptions, so rewording them needs a new certificate version.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee, GuaranteeResult
from oneleader.modelcheck.proof.trusted.runtime_models.spec_queries import changes_members
from oneleader.spec.protocol import Protocol

CLAIMS = {
    Guarantee.EXCLUSIVE: "at most one leader acts at a time, and tokens never fall",
    Guarantee.REJOIN: "rejoining after a lost disk keeps one leader per term",
}
SOME_STATE = "some node has its state at all times (if all lose theirs, a new cluster starts)"
ASSUMPTIONS = {
    Guarantee.EXCLUSIVE: (
        "every node runs with `exclusive`, and its clock stays within `clock-drift`",
        "a leader stops within `cleanup` of its lease's end (a paused process may not)",
    ),
    Guarantee.REJOIN: (
        SOME_STATE,
        "the peers that a restored node reaches remember a write that its backup lacks",
        "at most one process runs under each name at a time",
    ),
}
TITLES = {Guarantee.EXCLUSIVE: "one leader at a time", Guarantee.REJOIN: "safe rejoining after a lost disk"}
CONSEQUENCES = {
    Guarantee.EXCLUSIVE: "there may be more than one leader at a time",
    Guarantee.REJOIN: "a node cannot rejoin under its name after it loses its disk",
}


def describe_claim(guarantee: Guarantee, largest: int | None) -> str:
    """State a guarantee, with the numbers of nodes that it covers."""
    return f"{CLAIMS[guarantee]} ({'any number of' if largest is None else f'up to {largest}'} nodes)"


def list_assumptions(
    guarantee: Guarantee, proved: Mapping[Guarantee, int | None], restored: Sequence[str] = ()
) -> tuple[str, ...]:
    """Return what a guarantee assumes, given the largest size of each proved one. Only rejoining covers a lost disk."""
    if guarantee is Guarantee.REJOIN:
        return (*ASSUMPTIONS[guarantee], describe_restoring(restored)) if restored else ASSUMPTIONS[guarantee]
    intact = "no node runs again under its name after it loses its disk"
    if Guarantee.REJOIN not in proved:
        return *ASSUMPTIONS[guarantee], intact
    if proved[Guarantee.REJOIN] in (None, proved.get(guarantee)):
        return ASSUMPTIONS[guarantee]
    return *ASSUMPTIONS[guarantee], f"with more than {proved[Guarantee.REJOIN]} nodes, {intact}"


def describe_restoring(restored: Sequence[str]) -> str:
    """State what the spec's own properties assume if a node rejoins with confirmed values."""
    names = ", ".join(f"`{name}`" for name in restored)
    return (
        f"the values of {names} that you confirm after a lost disk include everything that the node had acknowledged "
        "(only the spec's own properties need this, and they are not proved for a node that rejoins)"
    )


def describe_confirmations(
    results: Iterable[GuaranteeResult], optional: Collection[str] = (), from_peers: str | None = None
) -> Iterator[str]:
    """Explain why a node rejoins only once its data is confirmed, which may omit the `optional` variables.

    `from_peers` names the entry of a register, which the other nodes can supply.
    """
    for result in results:
        if not result.unmet and (gap := result.loss) is not None:
            place = f"line {gap.line}: " if gap.line else ""
            remedy = f". To let it rejoin by itself, {gap.remedy}" if gap.remedy else ""
            requested = [name for name in result.basis.restored if name not in optional] or result.basis.restored
            option = f" To take `{from_peers}` from the other nodes, pass --from-peers." if from_peers else ""
            values = ", ".join(f"`{name}`" for name in requested)
            yield (
                f"{place}a node that loses its disk waits for `confirm-restored`, because it is not proved that "
                f"{gap.text}{remedy}.{option} Confirm only values of {values} that include everything that the node "
                "had acknowledged. Leaders stay unique with any values, but no proof covers the other properties"
            )


def map_proved_sizes(results: Iterable[GuaranteeResult]) -> dict[Guarantee, int | None]:
    """Return the largest size of each guarantee that is proved."""
    return {result.guarantee: result.largest for result in results if not result.unmet}


def describe_missing_node(guarantee: Guarantee, obstacle: str) -> str:
    """Explain that a guarantee does not apply, because no node can be generated from the spec."""
    return f"{TITLES[guarantee]}, which only generated nodes guarantee: {obstacle}"


def describe_unmet(protocol: Protocol, results: Iterable[GuaranteeResult]) -> Iterator[str]:
    """Explain each guarantee that was not proved for a spec whose nodes would be expected to have it."""
    if protocol.leader is None or protocol.leader.confirmed_by is None:
        return
    for result in results:
        if result.guarantee is Guarantee.REJOIN and changes_members(protocol):
            continue  # Changing members replace a node instead of letting it rejoin.
        if result.obstacle:
            yield describe_missing_node(result.guarantee, result.obstacle)
        elif result.unmet:
            place = f"line {result.line}: " if result.line else ""
            remedy = f". To restore the guarantee, {result.remedy}" if result.remedy else ""
            yield f"{place}{CONSEQUENCES[result.guarantee]}, because it is not proved that {result.unmet}{remedy}"
