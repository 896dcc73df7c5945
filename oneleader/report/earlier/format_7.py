"""Convert a computed report to the content of format 7, which has no table.

In that format, a property has its best result for any size, and the first claim is about safety alone.
"""

import dataclasses
import math
from collections.abc import Iterator, Sequence
from functools import partial

from msgspec.structs import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.search.advice.premises import find_unmet_premises
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.verdict import Result
from oneleader.report.build import CHECKS, offer_section
from oneleader.report.claims import has_safety_claim, stamp_claim, state_results
from oneleader.report.deployment import build_deployment_section
from oneleader.report.edit import GRADES, build_edit_section
from oneleader.report.evidence import Evidence
from oneleader.report.model import (
    ChangesSection,
    ClaimStatus,
    EditSection,
    OmittedSection,
    PropertyRow,
    QuotableClaim,
    Report,
    Statement,
    get_kind,
    state,
)
from oneleader.report.phrases import name_leadership
from oneleader.report.properties import (
    PropertyVerdict,
    build_rows,
    describe_proof,
    describe_refutation,
    describe_searches,
)


def convert_to_format_7(report: Report, evidence: Evidence) -> Report:
    stamp = report.claims[0].text
    assert isinstance(stamp, Statement)
    version = str(stamp.values["version"])
    properties = build_rows(evidence, partial(_describe_best_result, evidence))
    report = replace(
        report,
        claims=_list_claims(evidence, version),
        properties=properties,
        edit=report.edit and _build_edit(report.edit, report.changes, evidence, properties, version),
        left_out=tuple(_convert_omissions(report, evidence)),
        table=(),
        overview=None,
    )
    if report.standing.holds:
        return report
    deployment = build_deployment_section(evidence, holds=False)
    return replace(report, scenario=None, tolerance=None, losses=(), deployment=deployment)


def _build_edit(
    edit: EditSection, changes: ChangesSection | None, evidence: Evidence, rows: Sequence[PropertyRow], version: str
) -> EditSection | None:
    """Return the author's claims, in which a property whose premise is never true holds, but is called vacuous."""
    holding = {row.name for row in rows if GRADES[row.answer][0].holds}
    names = frozenset(claim.name for claim in edit.claims if claim.name in holding)
    models = [dataclasses.replace(search.model, only=names) for search in evidence.explorations]
    options = Options(Limits(DEFAULT_RUN.jobs, max_states=budgets.WITNESS_SEARCH_STATES))
    premises = find_unmet_premises(models, options, math.inf)
    vacuous = {item.premise.name for item in premises if item.is_certain}
    section = build_edit_section(evidence, changes, rows, version, premises)
    assert section is not None
    claims = (replace(claim, answer="vacuous") if claim.name in vacuous else claim for claim in section.claims)
    return replace(section, claims=tuple(claims))


def _describe_best_result(evidence: Evidence, name: str) -> PropertyVerdict:
    results = (Result.HOLDS, Result.TESTED, Result.WITNESSED, Result.NOT_WITNESSED)
    searched = filter(None, (describe_searches(evidence, name, result) for result in results))
    unknown = PropertyVerdict(Result.UNDECIDED.value)
    return describe_refutation(evidence, name) or describe_proof(evidence, name) or next(searched, unknown)


def _list_claims(evidence: Evidence, version: str) -> tuple[QuotableClaim, ...]:
    claims, protocol = state_results(evidence, version), evidence.protocol
    if has_safety_claim(evidence) or any(
        claim.standing is ClaimStatus.REFUTED or _is_about_recovery(claim.text) for claim in claims
    ):
        return claims
    text = state("claim.unknown", protocol=protocol.name)
    if protocol.leader is not None:
        text = state("claim.unknown_election", **name_leadership(protocol))
    return (stamp_claim(protocol, ClaimStatus.UNKNOWN, text, version), *claims)


def _is_about_recovery(text: object) -> bool:
    has_inner_claim = isinstance(text, Statement) and _is_about_recovery(text.values.get("claim"))
    return get_kind(text) == "claim.recovers" or has_inner_claim


def _convert_omissions(report: Report, evidence: Evidence) -> Iterator[OmittedSection]:
    """List the later checks whenever they have not run, before the other sections that a command can add."""
    others = [omitted for omitted in report.left_out if omitted.part != CHECKS]
    yield from (omitted for omitted in others if not omitted.command)
    if len(evidence.verdicts) < len(evidence.protocol.checks):
        yield offer_section(report.spec.name, CHECKS)
    yield from (omitted for omitted in others if omitted.command)
