"""State in words what the runtime's guarantees claim and assume.

A certificate's `report.md` quotes the claims and the assumptions, so rewording them needs a new certificate version.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from oneleader.modelcheck.proof.layers.guarantees import Guarantee, GuaranteeResult
from oneleader.spec.protocol import Protocol

CLAIMS = {
    Guarantee.EXCLUSIVE: "at most one leader acts at a time, and tokens never fall",
    Guarantee.REJOIN: "rejoining after a lost disk keeps one leader per term",
}
ASSUMPTIONS = {
    Guarantee.EXCLUSIVE: (
        "every node runs with `exclusive`, and its clock stays within `clock-drift`",
        "a leader stops within `cleanup` of its lease's end (a paused process may not)",
    ),
    Guarantee.REJOIN: (
        "a node without its state file reaches a peer that remembers it within a second",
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


def list_assumptions(guarantee: Guarantee, proved: Collection[Guarantee]) -> tuple[str, ...]:
    """Return what one of the `proved` guarantees assumes. Only rejoining covers a lost disk."""
    if guarantee is Guarantee.REJOIN or Guarantee.REJOIN in proved:
        return ASSUMPTIONS[guarantee]
    return *ASSUMPTIONS[guarantee], "no node runs again under its name after it loses its disk"


def describe_missing_node(guarantee: Guarantee, obstacle: str) -> str:
    """Explain that a guarantee does not apply, because no node can be generated from the spec."""
    return f"{TITLES[guarantee]}, which only generated nodes guarantee: {obstacle}"


def describe_unmet(protocol: Protocol, results: Iterable[GuaranteeResult]) -> Iterator[str]:
    """Explain each guarantee that was not proved for a spec whose nodes would be expected to have it."""
    if protocol.leader is None or protocol.leader.confirmed_by is None:
        return
    for result in results:
        if result.guarantee is Guarantee.REJOIN and result.largest is not None:
            continue  # Changing members replace a node instead of letting it rejoin.
        if result.obstacle:
            yield describe_missing_node(result.guarantee, result.obstacle)
        elif result.unmet:
            yield f"{CONSEQUENCES[result.guarantee]}, because it is not proved that {result.unmet}"
