"""Phrases that the descriptions of a proof share."""

from __future__ import annotations

from collections.abc import Sequence

from oneleader.modelcheck.proof.counters.analysis import VoteCounter
from oneleader.modelcheck.proof.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.statements import extract_claim_names, format_fault_kinds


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
