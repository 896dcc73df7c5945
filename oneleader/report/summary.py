"""Summarize a report for the terminal.

A reviewer gets a short form of each assumption and gap. The author, who knows the spec, gets only their number for
the assumptions, and for the gaps that every report has.
"""

import textwrap
from collections.abc import Iterable, Iterator

from oneleader.modelcheck.base.words import count, join_words
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.search.verdict import Result
from oneleader.report.model import ClaimStatus, OwnClaim, Report, Statement, Text, get_kind
from oneleader.report.properties import INVARIANT, PROVED, PROVED_FOR
from oneleader.report.wording import load_brief_wording
from oneleader.spec.formatting.render import sanitize_line

WIDTH = 120
GENERAL_GAPS = ("not_claimed.implementation", "not_claimed.runtime", "not_claimed.membership")


def summarize_report(report: Report, width: int | None = None, *, is_for_author: bool = False) -> Iterator[str]:
    """Yield the lines that follow the first claim. The report must have been computed by this build."""
    wording = load_brief_wording()
    for claim in report.claims[1:]:
        if claim.standing is ClaimStatus.REFUTED:
            yield f"  {sanitize_line(wording.format(claim.text))}"
    if report.edit is not None and report.standing is not ClaimStatus.REFUTED:
        yield from format_list("Own properties", _describe_own_claims(report, report.edit.claims), width)
    if report.standing is not ClaimStatus.REFUTED:
        yield from format_list("Properties", _group_results(report), width)
    if report.standing.holds and not is_for_author:
        yield from format_list("Assumed", (fact.text for fact in report.assumptions), width)
    yield from format_list("Lost guarantees", report.losses, width)
    gaps = [gap for gap in report.not_claimed if not is_for_author or get_kind(gap) not in GENERAL_GAPS]
    yield from format_list("Not claimed", gaps, width)
    if report.deployment is not None:
        if is_for_author:
            yield from format_list("Configuration", [f"{report.deployment.coverage.value} by these results"], width)
        yield from format_list("Configuration warnings", report.deployment.warnings, width)
    if (environment := report.environment) is not None:
        yield from format_list("Deployment", [" ".join(map(wording.format, environment.advice)).rstrip(".:")], width)
        yield from (f"    {sanitize_line(line)}" for line in environment.timers)
    if is_for_author:
        assumed = len(report.assumptions) if report.standing.holds else 0
        omitted = {"assumption": assumed, "general limit": len(report.not_claimed) - len(gaps)}
        counts = join_words(count(number, noun) for noun, number in omitted.items() if number)
        yield from format_list("Also in the report", [counts], width)


def _describe_own_claims(report: Report, claims: Iterable[OwnClaim]) -> Iterator[str]:
    """Name the sizes of each proof and of each weak result, because the first claim may cover others."""
    wording = load_brief_wording()
    rows = {row.name: row for row in report.properties}
    for own in claims:
        row = rows[own.name]
        remarks = row.remark.values.get("items", (row.remark,)) if isinstance(row.remark, Statement) else ()
        assert isinstance(remarks, tuple)
        proofs = [wording.format(part) for part in remarks if isinstance(part, Statement) and part.kind == PROVED_FOR]
        is_plain = own.answer in (Result.HOLDS.value, Result.WITNESSED.value) and not proofs
        scope = "" if is_plain or not row.where else f" for {wording.format(row.where)}"
        yield f"{own.name} ({'; '.join((wording.label('result', own.answer) + scope, *proofs))})"


def _group_results(report: Report) -> Iterator[str]:
    """Name the properties with each result, scope and caveat. The invariants that support a proof are left out."""
    wording = load_brief_wording()
    groups: dict[str, list[str]] = {}
    for row in map(wording.apply, report.properties):
        if (row.kind, row.answer) != (INVARIANT, PROVED):
            answer = wording.label("result", row.answer)
            scope = f" for {row.where}" if row.where and row.answer != Result.WITNESSED.value else ""
            result = answer + scope + (f" ({row.remark})" if row.remark else "")
            groups.setdefault(result, []).append(f"`{name_property(row.name)}`")
    for result, (first, *others) in groups.items():
        names = join_words((first, *others)) if len(others) < 2 else f"{first} and {len(others)} others"
        yield f"{names}: {result}"


def format_list(title: str, items: Iterable[Text], width: int | None = None) -> list[str]:
    """Return the wrapped lines of a titled list, or none if it is empty."""
    words = "; ".join(load_brief_wording().format(item).removesuffix(".") for item in items)
    text = sanitize_line(f"{title}: {words}.") if words else ""
    return textwrap.wrap(
        text,
        min(width or WIDTH, WIDTH),
        initial_indent="  ",
        subsequent_indent="    ",
        break_long_words=False,
        break_on_hyphens=False,
    )
