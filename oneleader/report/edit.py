"""State what the author has added to a baseline, which is usually the reason for a review."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.liveness.models.bounded_response_model import has_stricter_timing, list_omitted_causes
from oneleader.modelcheck.search.verdict import Result, UnmetPremise, collect_needs
from oneleader.report.claims import describe_proof_environment, stamp_claim
from oneleader.report.evidence import Evidence
from oneleader.report.example_runs import Purpose
from oneleader.report.grading import name_described
from oneleader.report.limits import disclaim_full_links, disclaim_idle_inputs
from oneleader.report.model import (
    ChangesSection,
    ClaimStatus,
    EditSection,
    OwnClaim,
    PropertyRow,
    Statement,
    state,
)
from oneleader.report.phrases import NETWORK_FAULTS, describe_conditions, describe_environment, quote_names
from oneleader.report.properties import PROVED, REACHABLE
from oneleader.spec.edits import find_changes, split_declarations
from oneleader.spec.protocol import Network, OnInput, Property, PropertyKind, Protocol

CLAIMED_KINDS = frozenset(kind.value for kind in PropertyKind) - {PropertyKind.INVARIANT.value}
INHERITED_KINDS = CLAIMED_KINDS | {PropertyKind.INVARIANT.value, "refines", "writes"}
REWRITTEN, REDEFINED = "edit.rewritten", "edit.redefined"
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
    new = split_declarations(protocol.source.text)
    added = None if changes is None else new.keys() - split_declarations(changes.baseline.text).keys()
    return [claim for claim in claims if added is None or f"{claim.kind.value} {claim.name}" in added]


def choose_purpose(protocol: Protocol, changes: ChangesSection | None) -> Purpose:
    """Return what the example run should show of the edit."""
    goals = (claim for claim in list_added_properties(protocol, changes) if claim.kind is PropertyKind.REACHABLE)
    inputs = {handler.event.name for handler in protocol.handlers if isinstance(handler.event, OnInput)}
    added = inputs if changes is None else {title.partition("(")[0].removeprefix("input ") for title in changes.added}
    return Purpose(next(goals, None), frozenset(inputs & added))


def build_edit_section(
    evidence: Evidence,
    changes: ChangesSection | None,
    rows: Sequence[PropertyRow],
    version: str,
    premises: Sequence[UnmetPremise],
) -> EditSection | None:
    """Return the author's own claims, or None if the spec does not differ from its baseline."""
    added = {claim.name for claim in list_added_properties(evidence.protocol, changes)}
    if not (added if changes is None else changes.lines):
        return None
    own = sorted((row for row in rows if row.name in added), key=lambda row: row.kind == REACHABLE)
    unmet = {item.premise.name: item for item in premises if item.is_certain}
    basis = state("edit.no_baseline")
    if changes is not None:
        basis = state("edit.built_in" if changes.baseline.is_built_in else "edit.file", name=changes.baseline.name)
    return EditSection(
        basis=basis,
        claims=tuple(_build_claim(evidence, row, unmet.get(row.name), version) for row in own),
        inherited=() if changes is None else tuple(_describe_inherited(evidence.protocol, changes)),
    )


def _build_claim(evidence: Evidence, row: PropertyRow, unmet: UnmetPremise | None, version: str) -> OwnClaim:
    standing, grade = GRADES[row.answer]
    subject = name_described(row.name, row.called)
    scope = row.where
    if standing.holds and (environment := _describe_environment(evidence, row)):
        scope = state("list.commas", items=(scope, environment))
    if row.answer == Result.UNDECIDED.value and scope:
        grade = "unknown_for"
    text = state(f"edit.{grade}", subject=subject, scope=scope)
    if row.remark:
        text = state("edit.with_remark", claim=text, remark=row.remark)
    if standing.holds or row.answer == Result.TESTED.value:
        for condition in _iter_conditions(evidence, row):
            text = state("edit.with_remark", claim=text, remark=condition)
    if unmet is not None:
        text = state("edit.unmet_premise" if standing.holds else "edit.vacuous", claim=text, premise=unmet.premise.text)
    claim = stamp_claim(evidence.protocol, standing, text, version)
    return OwnClaim(name=row.name, claim=claim, answer=row.answer, formula=row.formula)


def _describe_environment(evidence: Evidence, row: PropertyRow) -> Statement | None:
    """Describe the network and faults of a proof, or those common to all checks in which a property holds."""
    protocol = evidence.protocol
    proofs = (fact for fact in evidence.believed if fact.name == row.name)
    if row.answer == PROVED and (proof := next(proofs, None)):
        return describe_proof_environment(protocol, proof)
    if row.answer == PROVED:  # A proof of recovery builds on the main proof.
        main = evidence.certified[0].scope
        return describe_environment(main.network, main.faults, timed=False)
    claim = next(item for item in protocol.properties if item.name == row.name)
    if claim.kind is PropertyKind.REACHABLE or claim.within is not None:  # A time bound brings its own network.
        return None
    models = [
        search.model
        for search in evidence.explorations
        if any(item.name == row.name and item.result is Result.HOLDS for item in search.properties)
    ]
    faults = [fault for fault in models[0].faults if all(fault in model.faults for model in models)]
    faults = [fault for fault in faults if fault.kind not in claim.without]
    network = Network(*(all(name in model.network.faults for model in models) for name in NETWORK_FAULTS))
    return describe_environment(network, faults, timed=protocol.timed)


def _iter_conditions(evidence: Evidence, row: PropertyRow) -> Iterator[Statement]:
    """Yield the conditions that the property's row lacks, because a claim is quoted without the rest of the report."""
    if evidence.restored and row.kind != REACHABLE:
        yield state("edit.lost_disk")
    if row.answer == PROVED:
        if actions := evidence.list_recovery_actions(row.name):
            yield state("edit.actions", names=quote_names(actions))
        return
    needs = collect_needs(evidence.explorations).get(row.name, ())
    if needs and not any(need.inputs for need in needs):
        yield state("edit.needs", conditions=describe_conditions(needs))
    claim = next(item for item in evidence.protocol.properties if item.name == row.name)
    if has_stricter_timing(claim) and (causes := list_omitted_causes(evidence.protocol)):
        yield state("edit.untimely", causes=causes)
    for caveat in disclaim_idle_inputs(evidence):
        if caveat.values["name"] == row.name:
            yield state("edit.idle_inputs", inputs=caveat.values["inputs"])
    for caveat in disclaim_full_links(evidence):
        if caveat.values["name"] == row.name:
            kind = "edit.full_link" if caveat.kind == "not_claimed.full_link" else "edit.longer_links"
            yield state(kind, bounds=caveat.values["bounds"])


def find_changed_properties(protocol: Protocol, changes: ChangesSection) -> dict[str, list[str]]:
    """Map each inherited property whose meaning may differ to the changed declarations, starting with its own."""
    old, new = split_declarations(changes.baseline.text), split_declarations(protocol.source.text)
    kept = (title for title in old if title.partition(" ")[0] in INHERITED_KINDS and title in new)
    causes = {_name_declaration(title): list(map(_name_declaration, find_changes(title, old, new))) for title in kept}
    return {name: changed for name, changed in causes.items() if changed}


def _describe_inherited(protocol: Protocol, changes: ChangesSection) -> Iterator[Statement]:
    """Name the properties that were rewritten or removed, and the changed definitions that the others use."""
    old, new = split_declarations(changes.baseline.text), split_declarations(protocol.source.text)
    titles = [title for title in old if title.partition(" ")[0] in INHERITED_KINDS]
    changed = find_changed_properties(protocol, changes)
    if rewritten := [name for name, causes in changed.items() if name in causes]:
        yield state(REWRITTEN, names=quote_names(rewritten))
    users: dict[str, list[str]] = {}
    for name, causes in changed.items():
        if name not in rewritten:
            for cause in causes:
                users.setdefault(cause, []).append(name)
    for cause, names in users.items():
        yield state(REDEFINED, definition=cause, names=quote_names(names))
    if removed := [title for title in titles if title not in new]:
        yield state("edit.removed", names=quote_names(map(_name_declaration, removed)))
    if find_changes("leader", old, new):
        yield state("edit.leader")


def disclaim_inherited(edit: EditSection | None) -> Iterator[Statement]:
    """Yield what the baseline claims and the edit may not. No tool decides whether a new formula is weaker."""
    for change in () if edit is None else edit.inherited:
        assert isinstance(change, Statement)
        yield Statement(kind=change.kind.replace("edit.", "not_claimed."), values=change.values)


def _name_declaration(title: str) -> str:
    return title if title.startswith("refines ") else title.rpartition(" ")[2]
