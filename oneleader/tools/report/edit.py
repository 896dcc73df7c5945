"""State what the author has added to a baseline, which is usually the reason for a review."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.premises import find_unmet_premises
from oneleader.modelcheck.search.verdict import Result, UnmetPremise
from oneleader.spec.protocol import Apply, OnInput, Property, PropertyKind, Protocol
from oneleader.spec.traversal import walk_with_callees
from oneleader.tools.report.claims import describe_proof_environment, disclaim_idle_inputs, stamp_claim
from oneleader.tools.report.evidence import Evidence
from oneleader.tools.report.example_runs import Purpose
from oneleader.tools.report.model import (
    ChangesSection,
    ClaimStatus,
    EditSection,
    OwnClaim,
    PropertyRow,
    Statement,
    state,
)
from oneleader.tools.report.phrases import quote_names
from oneleader.tools.report.properties import PROVED, REACHABLE

CLAIMED_KINDS = frozenset(kind.value for kind in PropertyKind) - {PropertyKind.INVARIANT.value}
GRADES = {
    PROVED: (ClaimStatus.PROVED, "proved"),
    Result.HOLDS.value: (ClaimStatus.CHECKED, "checked"),
    Result.TESTED.value: (ClaimStatus.UNKNOWN, "tested"),
    Result.WITNESSED.value: (ClaimStatus.CHECKED, "reached"),
    Result.NOT_WITNESSED.value: (ClaimStatus.REFUTED, "not_reached"),
    Result.VIOLATED.value: (ClaimStatus.REFUTED, "violated"),
    Result.UNDECIDED.value: (ClaimStatus.UNKNOWN, "unknown"),
}


def list_added_properties(protocol: Protocol, changes: ChangesSection | None) -> list[Property]:
    """Return the properties that the baseline lacks, except for the clauses of an invariant."""
    claims = (claim for claim in protocol.properties if claim.kind.value in CLAIMED_KINDS)
    return [claim for claim in claims if changes is None or _format_title(claim) in changes.added]


def choose_purpose(protocol: Protocol, changes: ChangesSection | None) -> Purpose:
    """Return what the example run should show of the edit."""
    goals = (claim for claim in list_added_properties(protocol, changes) if claim.kind is PropertyKind.REACHABLE)
    inputs = {handler.event.name for handler in protocol.handlers if isinstance(handler.event, OnInput)}
    added = inputs if changes is None else {title.partition("(")[0].removeprefix("input ") for title in changes.added}
    return Purpose(next(goals, None), frozenset(inputs & added))


def build_edit_section(
    evidence: Evidence, changes: ChangesSection | None, rows: Sequence[PropertyRow], version: str, run: RunContext
) -> EditSection | None:
    """Return the opening of the report, or None if the spec does not differ from its baseline."""
    added = {claim.name for claim in list_added_properties(evidence.protocol, changes)}
    if not (added if changes is None else changes.lines):
        return None
    own = sorted((row for row in rows if row.name in added), key=lambda row: row.kind == REACHABLE)
    unmet = _find_unmet_premises(evidence, frozenset(row.name for row in own if GRADES[row.answer][0].holds), run)
    basis = state("edit.no_baseline")
    if changes is not None:
        basis = state("edit.built_in" if changes.baseline.is_built_in else "edit.file", name=changes.baseline.name)
    return EditSection(
        basis=basis,
        claims=tuple(_build_claim(evidence, row, unmet.get(row.name), version) for row in own),
        inherited=() if changes is None else tuple(_describe_inherited(evidence.protocol, changes)),
    )


def _find_unmet_premises(evidence: Evidence, names: frozenset[str], run: RunContext) -> dict[str, UnmetPremise]:
    """Limit the searches by their states, so that a reviewer's machine gets the same result."""
    models = [replace(search.model, only=names) for search in evidence.explorations]
    limits = Limits(run.jobs, max_states=budgets.WITNESS_SEARCH_STATES, run=run)
    unmet = find_unmet_premises(models, Options(limits), math.inf)
    return {item.premise.name: item for item in unmet if item.is_certain}


def _build_claim(evidence: Evidence, row: PropertyRow, unmet: UnmetPremise | None, version: str) -> OwnClaim:
    standing, grade = GRADES[row.answer]
    subject = state("edit.described", description=row.called, name=row.name) if row.called else f"`{row.name}`"
    scope = row.where
    if proof := next((item for item in evidence.believed if row.name in item.properties and item.sizes), None):
        scope = state("list.commas", items=(scope, describe_proof_environment(evidence.protocol, proof)))
    text = state(f"edit.{grade}", subject=subject, scope=scope)
    if row.remark:
        text = state("edit.with_remark", claim=text, remark=row.remark)
    if row.kind == PropertyKind.STAYS.value and standing.holds:
        for caveat in (item for item in disclaim_idle_inputs(evidence) if item.values["name"] == row.name):
            text = state("edit.idle_inputs", claim=text, inputs=caveat.values["inputs"])
    if unmet is not None:
        text = state("edit.unmet_premise", claim=text, premise=unmet.premise.text)
    claim = stamp_claim(evidence.protocol, standing, text, version)
    return OwnClaim(name=row.name, claim=claim, answer="vacuous" if unmet else row.answer, formula=row.formula)


def _describe_inherited(protocol: Protocol, changes: ChangesSection) -> Iterator[Statement]:
    """Name the properties that were removed, and those that were changed, also through a definition."""
    touched = {*changes.added, *changes.changed, *changes.removed}

    def is_changed(claim: Property) -> bool:
        called = (
            node.definition.partition(":")[0] for node in walk_with_callees(protocol, claim) if isinstance(node, Apply)
        )
        return _format_title(claim) in changes.changed or any(f"define {name}" in touched for name in called)

    kept = (claim for claim in list_added_properties(protocol, None) if _format_title(claim) not in changes.added)
    if changed := [claim.name for claim in kept if is_changed(claim)]:
        yield state("edit.changed", names=quote_names(changed))
    titles = (title.partition(" ") for title in changes.removed)
    if removed := [name for kind, _, name in titles if kind in CLAIMED_KINDS]:
        yield state("edit.removed", names=quote_names(removed))
    if "leader" in touched:
        yield state("edit.leader")


def _format_title(claim: Property) -> str:
    return f"{claim.kind.value} {claim.name}"
