"""Discard the results that the author of a report did not reach, because a report that claims less is still true.

Another build, solver or machine may decide what the author's left open. A violation is never discarded.
"""

import re
from dataclasses import replace
from itertools import pairwise

import msgspec

from oneleader.build_id import is_this_build
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.bounded_response_model import EXTRA_LINK_CAPACITY
from oneleader.modelcheck.liveness.results import LivenessResult
from oneleader.modelcheck.search.verdict import Exploration, PropertyResult, Result, Verdict
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT
from oneleader.report.earlier.formats import FIRST_FORMAT_WITH_FINDINGS, FIRST_FORMAT_WITH_TABLE
from oneleader.report.earlier.lost_messages import remove_conditions
from oneleader.report.evidence import Evidence
from oneleader.report.model import (
    CheckSection,
    ExplorationRow,
    Report,
    Statement,
    Text,
    ToleranceSection,
    get_kind,
)
from oneleader.report.properties import LIVENESS_KIND_NAMES
from oneleader.spec.configuration import format_restrictions
from oneleader.spec.protocol import Protocol

EVIDENCE_ORDER = ("evidence.none", "evidence.tested", "evidence.bounded", "evidence.checked", "evidence.proved")
SEARCHED_ROWS = tuple(
    f"tolerance.{row}{suffix}"
    for row in ("crashes", "evidence", "crashes_without_inputs")
    for suffix in ("", "_of_kind")
)
FULL_LINK = "not_claimed.full_link"
CERTAINTY = re.compile(r'"kind":"condition\.(assuming|only_if)"')
LIMIT = re.compile(r"(?<=<= )[0-9]+")


def restrict_evidence(stored: Report, evidence: Evidence) -> Evidence:
    """Return the evidence with each search undecided that the stored report calls unknown."""
    checks = {check.name: check for check in stored.checks if check.answer == Answer.UNKNOWN.value}
    verdicts = (
        _restrict_verdict(verdict, checks[verdict.check], keeps_open=stored.format >= FIRST_FORMAT_WITH_FINDINGS)
        if verdict.check in checks and verdict.answer is not Answer.VIOLATED
        else verdict
        for verdict in evidence.verdicts
    )
    if not is_this_build(stored.made_by):
        verdicts = (_keep_tests(_shorten_links(verdict, stored), stored) for verdict in verdicts)
    return replace(evidence, verdicts=tuple(verdicts))


def _keep_tests(verdict: Verdict, stored: Report) -> Verdict:
    """Call a property only tested in each search in which the report does."""
    rows = next((check.explored for check in stored.checks if check.name == verdict.check), ())

    def weaken(search: Exploration, row: ExplorationRow) -> Exploration:
        tested = {heading for heading, line in pairwise(row.figures) if line.strip().startswith("only tested")}
        entries = (
            replace(e, result=Result.TESTED) if e.result is Result.HOLDS and f"{e.kind} {e.name}:" in tested else e
            for e in search.properties
        )
        return replace(search, properties=tuple(entries))

    if len(rows) != len(verdict.explorations):
        return verdict
    return replace(verdict, explorations=tuple(map(weaken, verdict.explorations, rows)))


def _shorten_links(verdict: Verdict, stored: Report) -> Verdict:
    """Limit each deadline to shorter links if the report does, because earlier releases lengthened them less."""
    limits = [gap.values for gap in stored.not_claimed if isinstance(gap, Statement) and gap.kind == FULL_LINK]

    def shorten(result: LivenessResult, first: int) -> LivenessResult:
        stated = [limit.get("bounds") for limit in limits if limit.get("name") == result.claim.name]
        for capacity in (first, *range(first + 1, result.full_link)):
            if any(isinstance(bounds, tuple) and f"`channel <= {capacity}`" in bounds for bounds in stated):
                return replace(result, full_link=capacity)
        if stored.format < FIRST_FORMAT_WITH_TABLE and result.early_full_link and not stated:
            return replace(result, full_link=0, early_full_link=0)  # The reader is told of this correction.
        return result

    searches = (
        replace(e, liveness=tuple(shorten(result, e.model.channel + EXTRA_LINK_CAPACITY) for result in e.liveness))
        for e in verdict.explorations
    )
    return replace(verdict, explorations=tuple(searches))


def _restrict_verdict(verdict: Verdict, stored: CheckSection, *, keeps_open: bool) -> Verdict:
    """If it `keeps_open` searches as they are, the reader has left out the same questions as the author."""
    searches = tuple(
        search if keeps_open and search.answer is Answer.UNKNOWN else _restrict_search(search, row)
        for search, row in zip(verdict.explorations, stored.explored, strict=False)
    )
    skipped = (*(search.model for search in verdict.explorations[len(searches) :]), *verdict.skipped_models)
    return replace(verdict, explorations=searches, answer=Answer.UNKNOWN, skipped_models=skipped)


def _restrict_search(search: Exploration, stored: ExplorationRow) -> Exploration:
    if stored.answer != Answer.UNKNOWN.value:
        return search
    # A report has figures only if the safety search finished. The quorums are compared before that starts.
    names = {
        entry.name
        for entry in search.properties
        if entry.result in (Result.HOLDS, Result.TESTED) and entry.name != QUORUMS_INTERSECT
        if not stored.figures or (entry.kind in LIVENESS_KIND_NAMES and not _is_decided(entry, stored))
    }
    return replace(
        search,
        answer=Answer.UNKNOWN,
        properties=tuple(replace(e, result=Result.UNDECIDED) if e.name in names else e for e in search.properties),
        liveness=tuple(result for result in search.liveness if result.claim.name not in names),
    )


def _is_decided(entry: PropertyResult, stored: ExplorationRow) -> bool:
    """Return whether the figures of a search give a result for a liveness property, which no other field records."""
    return any(
        heading == f"{entry.kind} {entry.name}:" and not line.strip().startswith("unknown")
        for heading, line in pairwise(stored.figures)
    )


def list_undecided_claims(stored: Report, computed: Report) -> list[str]:
    """Return the properties that only the report decides, unless any other property has another result."""
    old, new = ({row.name: row.answer for row in report.properties} for report in (stored, computed))
    changed = [name for name in old | new if old.get(name) != new.get(name)]
    bounded = (Result.HOLDS.value, Result.TESTED.value)
    is_undecided = all(old.get(name) in bounded and new.get(name) == Result.UNDECIDED.value for name in changed)
    return changed if is_undecided else []


def choose_weaker(stored: Text, computed: Text) -> Text:
    """Return a stored number of crashes or kind of evidence if it says less than the computed one, or else that."""
    if isinstance(computed, str):
        least = computed.removeprefix("at least ")
        weaker = ["unknown", *(f"at least {count}" for count in range(int(least) + 1 if least.isdecimal() else 0))]
        return stored if stored in weaker else computed
    weaker_kinds = EVIDENCE_ORDER[: EVIDENCE_ORDER.index(computed.kind)] if computed.kind in EVIDENCE_ORDER else ()
    return stored if get_kind(stored) in weaker_kinds else computed


def restrict_tolerance(stored: ToleranceSection, computed: ToleranceSection, protocol: Protocol) -> ToleranceSection:
    """Return the computed table with each stored number of crashes or kind of evidence that says less."""
    if [len(row.cells) for row in stored.rows] != [len(row.cells) for row in computed.rows]:
        return computed
    rows = (
        msgspec.structs.replace(new, cells=tuple(map(choose_weaker, old.cells, new.cells)))
        if get_kind(new.title) in SEARCHED_ROWS and not any(_has_foreign_bounds(cell, protocol) for cell in old.cells)
        else new
        for old, new in zip(stored.rows, computed.rows, strict=True)
    )
    unconditional = tuple(remove_conditions(stored.remarks))
    stated = (*stored.remarks, *unconditional)
    remarks = tuple(next((old for old in stated if _is_less_certain(old, new)), new) for new in computed.remarks)
    return msgspec.structs.replace(
        computed, rows=tuple(rows), remarks=stored.remarks if remarks == unconditional else remarks
    )


def _is_less_certain(stored: Text, computed: Text) -> bool:
    """Return whether two remarks are equal, except that the stored one may only assume a necessary condition.

    It may also have lower bounds on arguments, as the searches of another release can.
    """
    if get_kind(stored) == get_kind(computed) == "tolerance.arguments":
        stated, own = (msgspec.json.encode(remark).decode() for remark in (stored, computed))
        limits = zip(LIMIT.findall(stated), LIMIT.findall(own), strict=False)
        return LIMIT.sub("", stated) == LIMIT.sub("", own) and all((len(a), a) <= (len(b), b) for a, b in limits)
    old, new = (CERTAINTY.split(msgspec.json.encode(remark).decode()) for remark in (stored, computed))
    return len(old) == len(new) and all(a == b or a == "assuming" for a, b in zip(old, new, strict=True))


def _has_foreign_bounds(cell: Text, protocol: Protocol) -> bool:
    """Return whether a cell has other text than the bounds of the first check. A proof covers any limits in them."""
    if isinstance(cell, str) or not cell.values:
        return False
    own = ", ".join(format_restrictions(protocol, protocol.checks[0].rows[0]))
    return LIMIT.sub("", str(cell.values.get("bounds"))) != LIMIT.sub("", own)
