"""Provide the phrases that the results of `prove` and `recheck` share."""

from collections.abc import Callable, Iterator, Sequence
from typing import assert_never

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.trusted.answers import PROVED, UNKNOWN, VIOLATED
from oneleader.modelcheck.proof.trusted.recovery.claims import (
    describe_recovery,
)
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import VoteCounter
from oneleader.modelcheck.proof.trusted.runtime_models import claims
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee, GuaranteeResult
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names, format_fault_kinds
from oneleader.modelcheck.render.claims import Claim


def list_claim_names(proof: Proof) -> list[str]:
    return [name for part in proof.parts for name in extract_claim_names(describe_proof_claims(part))]


def describe_restriction(part: Proof) -> str:
    return f" (without {format_fault_kinds(part.without)})" if part.without else ""


def name_counters(counters: Sequence[VoteCounter]) -> str:
    return " and ".join(f"`{counter.variable}`" for counter in counters)


def join_sizes(descriptions: Sequence[str]) -> str:
    """Join sizes of one process type as in `3, 4 and any number of nodes`, and any others with semicolons."""
    if len(descriptions) < 2 or any("," in description for description in descriptions):
        return "; ".join(descriptions)
    *leading, last = descriptions
    if not all(description[0].isdigit() for description in leading):
        return "; ".join(descriptions)
    return f"{', '.join(description.split()[0] for description in leading)} and {last}"


ANSWERS = {Answer.HOLDS: PROVED, Answer.VIOLATED: VIOLATED, Answer.UNKNOWN: UNKNOWN}
"""The words of `prove` for the answer of its table."""
NEEDS_CHECK = "these liveness and reachability properties, which need `oneleader check`:"
PARTITIONS = "partitions: covered for safety, because any message may be lost or delayed"
EXCLUSIVE_CONDITIONS = dict(
    zip(
        claims.ASSUMPTIONS[Guarantee.EXCLUSIVE],
        (
            "all use `exclusive`, clocks keep to `clock-drift`",
            "no leader is paused or needs longer than `cleanup` to stop its work",
        ),
        strict=True,
    )
)
"""The short form of each assumption of one leader at a time."""


def _list_guarantees(results: Sequence[GuaranteeResult]) -> Iterator[tuple[GuaranteeResult, tuple[str, ...]]]:
    """Yield each guarantee of generated nodes that is proved, with its assumptions."""
    proved = claims.map_proved_sizes(results)
    for result in (result for result in results if not result.unmet):
        yield result, claims.list_assumptions(result.guarantee, proved, result.basis.restored)


def list_guarantee_claims(results: Sequence[GuaranteeResult], restoring: Sequence[str]) -> Iterator[Claim]:
    """State the guarantees of generated nodes. The usual conditions on lost disks are only counted."""
    for result, assumptions in _list_guarantees(results):
        nodes = f"Up to {result.largest} generated nodes" if result.largest else "Generated nodes"
        match result.guarantee:
            case Guarantee.EXCLUSIVE:
                conditions = ", and ".join(EXCLUSIVE_CONDITIONS.get(text, text) for text in assumptions)
                yield Claim(f"{nodes} have one leader at a time, if {conditions}")
            case Guarantee.REJOIN:
                usual = claims.ASSUMPTIONS[Guarantee.REJOIN]
                limit = ["the other properties are not proved after a lost disk"] if result.basis.restored else []
                notes = f"{len(usual)} conditions: see -v", *limit, *restoring
                yield Claim(f"{nodes} keep their leaders unique when they rejoin after a lost disk", notes)
            case _:
                assert_never(result.guarantee)


def list_recovery(proved: Sequence[tuple[str, int | None]], label: Callable[[str], str] = str) -> list[str]:
    meaning = "Each of these is possible from every reachable state, but may take arbitrarily long."
    return [*describe_recovery(proved, label), meaning] if proved else []


def describe_guarantees(results: Sequence[GuaranteeResult]) -> Iterator[str]:
    for result, assumptions in _list_guarantees(results):
        yield f"among generated nodes, {claims.describe_claim(result.guarantee, result.largest)}, if:"
        yield from (f"  - {assumption}" for assumption in assumptions)
