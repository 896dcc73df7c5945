"""Render a report as Markdown for a pull request: the summary in full, and the rest in collapsed sections.

Text from a spec is escaped, so that it is never interpreted as Markdown or HTML.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import assert_never

from oneleader.modelcheck.search.verdict import STANDARD
from oneleader.report.html import find_node_claim, label_spec, title_property
from oneleader.report.model import (
    ChangesSection,
    EnvironmentSection,
    Fact,
    Overview,
    OverviewRow,
    ProofPart,
    PropertyRow,
    Report,
    ScenarioSection,
    StepDuration,
    Text,
    TraceSection,
)
from oneleader.report.phrases import as_seen
from oneleader.report.properties import group_properties
from oneleader.report.wording import load_wording

SPECIAL = re.compile(
    r"[\\`*_\[\]<>&|~$]|:(?=\S)|(?<=www)\.|^[-+=]|(?P<number>^\d+)[.)](?!\d)|(?P<call>[@#])(?=\w)", re.IGNORECASE
)
"""Characters that are special anywhere or at the start of a line, and the `@` and `#` of mentions.

A mention still triggers if it is written as an HTML entity, so it is broken up with a comment.
"""


def render_markdown(report: Report, measured: Sequence[StepDuration]) -> str:
    """Render the report in the Markdown dialect of GitHub and GitLab."""
    return "\n".join(_render_lines(report, measured)) + "\n"


def _render_lines(report: Report, measured: Sequence[StepDuration]) -> Iterator[str]:
    assert report.overview is not None
    yield f"## {escape_text(report.spec.protocol)}: {load_wording().label('verdict', report.overview.answer)}"
    yield ""
    yield f"{label_spec(report.spec.name, load_wording())}: {format_inline_code(report.spec.name)}"
    yield ""
    yield f"Written by {escape_text(report.made_by)}"
    yield ""
    yield from _render_opening(report, report.overview)
    if report.edit is not None and report.edit.claims:
        yield from ("**The author's properties**", "")
        for own in report.edit.claims:
            formula = format_inline_code(load_wording().format(own.formula))
            yield from (f"> {escape_sentence(own.claim.text)}", "", f"This result is about the formula {formula}.", "")
    if further := [claim for index, claim in enumerate(report.claims) if index not in (0, find_node_claim(report))]:
        yield from ("**Further claims**", "")
        yield from (line for claim in further for line in (f"> {escape_sentence(claim.text)}", ""))
    yield from (
        f"- **{escape_text(term.about)}**: {escape_sentence(term.text)}"
        for term in (*report.lease_terms, *report.definitions)
    )
    yield ""
    for group, properties in group_properties(report.properties).items():
        yield f"**{load_wording().label('group', group)}**"
        yield ""
        yield from _render_table(("property", "result", "for"), map(_format_property, properties))
    for run in report.runs:
        yield from _render_details(run.title, _render_run(run), is_open=True)
    yield from _render_design(report)
    for proof in report.proofs:
        yield from _render_details(
            "Inductive invariant" + (f", without {proof.without}" if proof.without else ""), _render_clauses(proof)
        )
    yield from _render_details("Spec", format_code_block(report.spec.text))
    if report.mistakes:
        killed = sum(item.answer == "noticed" for item in report.mistakes)
        title = f"Mutation testing: {killed} of {len(report.mistakes)} mutants killed"
        not_killed = (item for item in report.mistakes if item.answer != "noticed")
        yield from _render_details(
            title,
            (
                f"- line {item.line}, {escape_sentence(item.says)}: {escape_text(_label_result(item.answer))}"
                for item in not_killed
            ),
        )
    if report.compared is not None:
        columns = ("", *report.compared.columns)
        rows = ((escape_text(row.title), *map(escape_text, row.figures)) for row in report.compared.rows)
        yield from _render_details(
            "Cluster sizes compared", (*_render_table(columns, rows), *map(escape_text, report.compared.remarks))
        )
    if report.node:
        yield f"The generated code is equivalent to the spec {escape_text(report.node)}."
        yield ""
    if report.simulated is not None:
        yield from _render_details(
            "Simulated clusters", map(escape_sentence, (*report.simulated.summary, report.simulated.wrong))
        )
    if report.left_out:
        yield from _render_details(
            "Optional extras that were not run",
            (
                f"- {escape_text(item.what)}{f': {format_inline_code(item.command)}' if item.command else ''}"
                for item in report.left_out
            ),
        )
    yield from _render_details(
        "How to reproduce this report",
        (f"- {escape_text(item.about)}: {format_inline_code(item.text)}" for item in report.again),
    )
    if measured:
        total = sum(item.seconds for item in measured)
        yield f"Searches, proofs and other timed steps took {total:.1f} s. The command also does untimed work."


def _render_opening(report: Report, overview: Overview) -> Iterator[str]:
    yield from (escape_sentence(overview.headline), "")
    if report.edit is not None:
        yield from (escape_sentence(report.edit.basis), "")
    yield from (f"> {escape_sentence(report.claims[0].text)}", "")
    if (index := find_node_claim(report)) is not None:
        yield from (f"> {escape_sentence(report.claims[index].text)}", "")
    yield from _render_overview(overview, is_edit=report.changes is not None)
    yield from ("**Not claimed**", "", *(f"- {escape_sentence(line)}" for line in report.not_claimed), "")
    yield from ("**Assumptions**", "")
    yield from (f"- **{escape_text(item.about)}**: {escape_sentence(item.text)}" for item in report.assumptions)
    yield ""
    if report.promises:
        yield from ("**What the application must promise**", "")
        for call, promises in groupby(report.promises, lambda promise: promise.about):
            yield f"- {format_inline_code(call)}: {' '.join(escape_sentence(promise.text) for promise in promises)}"
        yield ""


def _render_overview(overview: Overview, *, is_edit: bool) -> Iterator[str]:
    def format_title(row: OverviewRow) -> str:
        notes = "; ".join(escape_sentence(note) for note in (*row.conditions, row.bounds) if note)
        title = f"**Added:** {escape_sentence(row.title)}" if row.is_own and is_edit else escape_sentence(row.title)
        return f"{title} ({notes})" if notes else title

    rows = ((format_title(row), *map(escape_text, row.marks)) for row in overview.rows)
    yield from _render_table(("property", *overview.columns), rows)
    yield from (escape_sentence(overview.legend), "")


def _render_design(report: Report) -> Iterator[str]:
    for loss in report.losses:
        yield from (f"**Lost guarantee:** {escape_sentence(loss)}", "")
    if report.changes is not None:
        yield from _render_details("What changed?", _render_changes(report.changes), is_open=True)
    if report.deployment is not None:
        settings = (
            (escape_sentence(row.name), escape_text(row.value), row.coverage.value, escape_sentence(row.reason))
            for row in report.deployment.rows
        )
        table = _render_table(("setting", "value", "result", "why"), settings)
        caveat = "**Not verified:** that the nodes run with these settings."
        answer = f"**{load_wording().label('answer', report.deployment.coverage.value)}**"
        warnings = (f"- **Warning:** {escape_sentence(warning)}" for warning in report.deployment.warnings)
        lines = (answer, "", *table, caveat, *warnings)
        yield from _render_details("Does this cover our deployment?", lines, is_open=True)
    if report.environment is not None:
        yield from _render_details("Figures for our deployment", _render_environment(report.environment), is_open=True)
    if report.scenario is not None:
        yield from _render_details("How does it work?", _render_scenario(report.scenario))
    if (tolerance := report.tolerance) is not None:
        figures = ((escape_sentence(row.title), *map(escape_text, row.cells)) for row in tolerance.rows)
        table = _render_table(("", *tolerance.columns), figures)
        yield from _render_details(
            "How many nodes, and what fails?", (*table, *map(escape_sentence, tolerance.remarks))
        )
    if report.notes:
        paragraphs = (line for note in report.notes for line in (">", f"> {escape_text(note)}"))
        caveat = "> **Not verified:** these are the author's own words."
        yield from _render_details("Why this design?", (caveat, *paragraphs), is_open=True)


def _render_environment(section: EnvironmentSection) -> Iterator[str]:
    def list_facts(facts: Iterable[Fact]) -> Iterator[str]:
        yield from (f"- **{escape_text(fact.about)}**: {escape_sentence(fact.text)}" for fact in facts)
        yield ""

    yield from ("**Not verified:** that the real deployment is as the author describes it.", "")
    yield from list_facts(section.facts)
    yield from (line for advice in section.advice for line in (escape_sentence(advice), ""))
    if section.timers:
        yield from format_code_block("\n".join(section.timers))
    if section.rows:
        rows = (tuple(map(escape_text, (row.title, *row.cells, row.evidence))) for row in section.rows)
        yield from _render_table(("", *section.columns, "evidence"), rows)
    yield from (line for remark in section.remarks for line in (escape_sentence(remark), ""))
    yield from list_facts(section.methods)


def _render_changes(changes: ChangesSection) -> Iterator[str]:
    origin = "the built-in spec" if changes.baseline.is_built_in else "the author's file"
    yield f"The baseline is {origin} {format_inline_code(changes.baseline.name)}."
    if not changes.baseline.is_built_in:
        yield "**Not verified:** that this file is an earlier version of the spec."
    yield "Changes to comments alone, blank lines and the order of declarations are ignored."
    if changes.lines:
        lines = ("@@" if line.mark == "@" else f"{line.mark.replace('#', '+')} {line.text}" for line in changes.lines)
        yield from format_code_block("\n".join(lines), "diff")
    else:
        yield "Nothing else differs."


def _render_scenario(scenario: ScenarioSection) -> Iterator[str]:
    yield escape_sentence(scenario.caption)
    yield ""
    for number, row in enumerate(scenario.rows, 1):
        source, targets = scenario.processes[row.source], ", ".join(scenario.processes[index] for index in row.targets)
        match row.kind:
            case "message":
                event = [f"{source} sends `{row.label}` to {targets}"]
                event += [f"{scenario.processes[index]} ignores it" for index in row.ignoring]
            case "local":
                event = [f"{source}: {row.label}"]
            case "time":
                event = [f"{row.label} later"]
            case "crash":
                event = []
            case _:
                assert_never(row.kind)
        yield f"{number}. {'; '.join(map(escape_sentence, (*event, *row.notes)))}"


def _label_result(result: str) -> str:
    return load_wording().label("result", result)


def _format_property(result: PropertyRow) -> tuple[str, str, str]:
    title = title_property(result, load_wording())
    name = format_inline_code(result.name) if title == result.name else escape_text(title)
    statement = escape_sentence(result.formula) if result.kind == STANDARD else format_inline_code(result.formula)
    scope = "; ".join(load_wording().format(text) for text in (result.where, result.remark) if text)
    return f"{name}: {statement}", escape_text(_label_result(result.answer)), escape_sentence(scope)


def _render_clauses(proof: ProofPart) -> Iterator[str]:
    for clause in proof.clauses:
        yield f"- {format_inline_code(clause.name)} {escape_text(clause.says)}"
        if clause.formula:
            yield from (f"  {line}" for line in format_code_block(clause.formula))


def _render_run(run: TraceSection) -> Iterator[str]:
    yield from format_code_block(run.chart)


def _render_details(title: str, lines: Iterable[str], *, is_open: bool = False) -> Iterator[str]:
    yield f"<details{' open' if is_open else ''}><summary>{escape_text(title)}</summary>"
    yield ""  # Markdown begins again after an empty line
    yield from lines
    yield ""
    yield "</details>"
    yield ""


def _render_table(columns: Sequence[Text], rows: Iterable[Sequence[str]]) -> Iterator[str]:
    """Yield the lines of a table. The cells in `rows` must already be Markdown."""
    yield f"| {' | '.join(map(escape_text, columns))} |"
    yield f"|{'---|' * len(columns)}"
    yield from (f"| {' | '.join(row)} |" for row in rows)
    yield ""


# Escaping ------------------------------------------------------------------------------------------------------------


def escape_text(words: Text) -> str:
    """Escape text so that it appears literally, on one line."""
    return SPECIAL.sub(_escape_match, re.sub(r"\s+", " ", as_seen(load_wording().format(words))))


def _escape_match(match: re.Match[str]) -> str:
    if match["call"]:
        return f"{match['call']}<!-- -->"
    return f"{match['number'] or ''}&#{ord(match[0][-1])};"


def format_inline_code(words: Text) -> str:
    """Format a name, formula or command as inline code that is also safe in a table.

    A code span cannot contain a bar in a table, or backticks at its ends, so such text uses a `<code>` element.
    """
    line = " ".join(as_seen(load_wording().format(words)).split())
    if "|" in line or "`" in line:
        return f"<code>{escape_text(line)}</code>"
    return f"`{line}`" if line else ""


def escape_sentence(sentence: Text) -> str:
    """Escape a sentence and keep its backtick spans as inline code."""
    parts = re.split("`([^`]*)`", load_wording().format(sentence))
    return "".join(format_inline_code(part) if index % 2 else escape_text(part) for index, part in enumerate(parts))


def format_code_block(block: str, language: str = "text") -> Iterator[str]:
    """Yield a code block whose fence is longer than any run of backticks in `block`."""
    fence = "`" * max(3, *(len(run) + 1 for run in re.findall("`+", block)), 3)
    yield ""
    yield f"{fence}{language}"
    yield from as_seen(block).rstrip("\n").split("\n")
    yield fence
    yield ""
