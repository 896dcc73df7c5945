"""Summarize a report for the terminal.

A reviewer gets a short form of each assumption and gap. The author, who knows the spec, gets only their number for
the assumptions, and for the gaps that every report has.
"""

import textwrap
from collections.abc import Iterable, Iterator
from dataclasses import replace

from oneleader.modelcheck.base.words import count, join_words
from oneleader.modelcheck.render.verdict_table import format_differences
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.report.evidence import SOMEBODY_LEADS, Evidence
from oneleader.report.model import ClaimStatus, Report, Text, get_kind
from oneleader.report.wording import load_brief_wording
from oneleader.spec.formatting.render import sanitize_line

WIDTH = 120
GENERAL_GAPS = ("not_claimed.implementation", "not_claimed.runtime", "not_claimed.membership")


def summarize_report(
    report: Report, evidence: Evidence, width: int | None = None, *, is_for_author: bool = False
) -> Iterator[str]:
    """Yield the lines that follow the first claim. The report must have been computed by this build."""
    wording = load_brief_wording()
    for claim in report.claims[1:]:
        if claim.standing is ClaimStatus.REFUTED:
            yield f"  {sanitize_line(wording.format(claim.text))}"
    has_results = report.standing is not ClaimStatus.REFUTED
    if has_results:
        table = evidence.table
        cells = tuple(cell for cell in table.cells if cell.name != SOMEBODY_LEADS)
        main = evidence.deployed.select(table.sizes)
        yield from format_differences(replace(table, cells=cells), min(width or WIDTH, WIDTH), main, [FAILURE])
    if has_results and not is_for_author:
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
        parts = [count(len(report.assumptions), "assumption")] if has_results and report.assumptions else []
        if general := len(report.not_claimed) - len(gaps):
            parts.append(f"{count(general, 'limit')} that every report has")
        yield from format_list("Also in the report", [join_words(parts)], width)


def state_answer(report: Report) -> str:
    """Return the verdict and its reason, as a sentence that starts with the verdict."""
    overview, wording = report.overview, load_brief_wording()
    assert overview is not None
    verdict = wording.label("verdict", overview.answer)
    if overview.doubts:
        return sanitize_line(f"{verdict}, because {', and because '.join(map(wording.format, overview.doubts))}")
    headline = wording.format(overview.headline).removesuffix(".")
    return sanitize_line(f"{verdict} ({headline[:1].lower()}{headline[1:]})")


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
