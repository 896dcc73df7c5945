"""Verify a recovery under the condition that its report states, namely that delayed messages can still arrive.

That is the same as a network without loss. The two have the same states, because a monotonic set keeps every message.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from msgspec import structs

from oneleader.modelcheck.liveness.models.needs import OLD_MESSAGES, UNTIMELY_TIMEOUTS, Need, merge_needs
from oneleader.modelcheck.liveness.results import LivenessResult, RecoversResult
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.report.earlier.wordings import list_statements
from oneleader.report.evidence import Evidence
from oneleader.report.model import Report, Statement, Text, state
from oneleader.report.phrases import describe_conditions, join_statements
from oneleader.report.wording import load_wording
from oneleader.spec.environment import LOSSES
from oneleader.spec.protocol import Check, Protocol, Row

AIDS = {"condition.old_messages": OLD_MESSAGES, "condition.untimely_timeouts": UNTIMELY_TIMEOUTS}
DELAYED_MESSAGES = "tolerance.delayed_messages"
SEARCHED, TESTED = "not_claimed.unaided", "not_claimed.real_timers"


def needs_old_messages(stored: Report, name: str) -> bool:
    return any(need.has_old_messages for kind in (SEARCHED, TESTED) for need in _read_needs(stored, kind, name))


def mentions_old_messages(part: object) -> bool:
    return any(item.kind in ("condition.old_messages", DELAYED_MESSAGES) for item in list_statements(part))


def remove_loss(row: Row) -> Row:
    return replace(row, kept=row.kept | {"loss"}, without=row.without | LOSSES)


def remove_conditions(remarks: Sequence[Text]) -> Iterator[Text]:
    """Yield the remarks on fault tolerance as they are without loss, where no condition is about old messages."""
    for remark in remarks:
        if not isinstance(remark, Statement) or not mentions_old_messages(remark):
            yield remark
        elif remark.kind in ("tolerance.needs", "tolerance.needs_of_kind"):
            conditions = [part for part in list_statements(remark) if "aids" in part.values]
            others = [condition for condition in conditions if not mentions_old_messages(condition)]
            if remark != state(remark.kind, conditions=describe_conditions(map(_read_need, conditions))):
                yield remark  # It says more than its conditions.
            elif others:
                yield state(remark.kind, conditions=join_statements("and", others))
        elif remark != state(DELAYED_MESSAGES):
            yield remark


def restore_loss(evidence: Evidence, stored: Report) -> Evidence:
    """Turn the results of the checks without loss into results of the spec's own checks, with the stated conditions."""
    protocol = evidence.protocol

    def add_needs(result: LivenessResult) -> LivenessResult:
        if not isinstance(result, RecoversResult) or not result.holds:
            return result
        return replace(result, needs=merge_needs((*result.needs, *_read_needs(stored, SEARCHED, result.claim.name))))

    verdicts = (
        replace(
            verdict,
            explorations=tuple(
                replace(_restore_model(search, check, protocol), liveness=tuple(map(add_needs, search.liveness)))
                for search in verdict.explorations
            ),
        )
        for verdict, check in zip(evidence.verdicts, protocol.checks, strict=False)
    )
    timely = (
        replace(result, needs=merge_needs((*result.needs, *_read_needs(stored, TESTED, result.claim.name))))
        for result in evidence.timely
    )
    return replace(evidence, verdicts=tuple(verdicts), timely=tuple(timely))


def _restore_model(search: Exploration, check: Check, protocol: Protocol) -> Exploration:
    model = search.model
    rows = [row for row in check.rows if model.sizes in row.sizes]
    removed = {kind for kind in LOSSES if all(kind not in row.without for row in rows)}
    faults = tuple(fault for fault in protocol.faults if fault in model.faults or fault.kind in removed)
    network = replace(model.network, loss=protocol.network.loss and all("loss" not in row.kept for row in rows))
    return replace(search, model=replace(model, network=network, faults=faults))


def _read_needs(stored: Report, kind: str, name: str) -> Iterator[Need]:
    gaps = (gap for gap in stored.not_claimed if isinstance(gap, Statement) and gap.kind == kind)
    parts = list_statements(tuple(gap for gap in gaps if gap.values.get("name") == name))
    return (_read_need(part) for part in parts if "aids" in part.values)


def _read_need(condition: Statement) -> Need:
    aids = list_statements(condition.values["aids"])
    lists = (aid.values.get("names") for aid in aids)
    inputs = {str(quoted).strip("`") for names in lists if isinstance(names, tuple) for quoted in names}
    others = {AIDS[aid.kind] for aid in aids if aid.kind in AIDS}
    return Need(frozenset(inputs | others), is_certain=condition.kind == "condition.only_if")


def count_crashes_without_loss(computed: Report) -> Report:
    """Give the comparison the numbers from the table of fault tolerance, which were counted without loss."""
    compared, tolerance = computed.compared, computed.tolerance
    rows = [row for row in tolerance.rows if row.title == state("tolerance.crashes")] if tolerance else []
    if compared is None or tolerance is None or not rows:
        return computed
    words = load_wording().format
    counts = dict(zip(map(words, tolerance.columns), map(words, rows[0].cells), strict=True))
    quorums, crashes, *others = compared.rows
    figures = tuple(counts.get(column, own) for column, own in zip(compared.columns, crashes.figures, strict=True))
    compared = structs.replace(compared, rows=(quorums, structs.replace(crashes, figures=figures), *others))
    return structs.replace(computed, compared=compared)
