"""Provide the phrases that the results of `prove` and `recheck` share."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from oneleader.modelcheck.proof.trusted.recovery.claims import (
    describe_recovery,
)
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import VoteCounter
from oneleader.modelcheck.proof.trusted.runtime_models import claims
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import GuaranteeResult
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names, format_fault_kinds
from oneleader.modelcheck.render.facts import Fact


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


NEEDS_CHECK = "these liveness properties and sanity checks, which need `oneleader check`:"
PARTITIONS = "partitions: covered for safety, because any message may be lost or delayed"
RUN_TIME_SUMMARIES = dict(
    zip(
        (assumption for assumptions in claims.ASSUMPTIONS.values() for assumption in assumptions),
        (
            "all have `exclusive` on and clocks within `clock-drift`",
            "a leader stops within `cleanup` of losing its lease (a paused process may not)",
            "a node without its state reaches a peer that remembers it within 1 s",
            "the peers of a restored node can tell that its backup is old",
            "no two processes share a name",
        ),
        strict=True,
    )
)
"""The short form of each assumption of the runtime's guarantees."""


def list_guarantees(results: Sequence[GuaranteeResult]) -> Iterator[tuple[Fact, list[Fact]]]:
    """Yield each guarantee of generated nodes that is proved, with its assumptions."""
    proved = claims.map_proved_sizes(results)
    for result in results:
        if not result.unmet:
            limit = f"up to {result.largest} " if result.largest else ""
            claim = Fact(
                f"among generated nodes, {claims.describe_claim(result.guarantee, result.largest)}",
                f"{claims.TITLES[result.guarantee]} among {limit}generated nodes",
            )
            assumptions = claims.list_assumptions(result.guarantee, proved, result.basis.restored)
            yield claim, [Fact(text, RUN_TIME_SUMMARIES.get(text, "")) for text in assumptions]


def list_recovery(proved: Sequence[tuple[str, int | None]], label: Callable[[str], str] = str) -> list[str]:
    meaning = "Each of these is possible from every reachable state, but may take arbitrarily long."
    return [*describe_recovery(proved, label), meaning] if proved else []


def describe_guarantees(results: Sequence[GuaranteeResult]) -> Iterator[str]:
    for claim, assumptions in list_guarantees(results):
        yield f"{claim.long}, if:"
        yield from (f"  - {assumption.long}" for assumption in assumptions)
