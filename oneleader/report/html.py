"""Render a report as a self-contained HTML page that needs no server or network.

All content comes from the `Report` value and a wording, which are both embedded in the page. `report.verify` can
therefore render the page again and detect edits.
"""

import base64
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import cache, lru_cache
from importlib.resources import files
from itertools import groupby

import msgspec
from jinja2 import Environment, StrictUndefined, Template
from markupsafe import Markup, escape

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.verdict import STANDARD, Result
from oneleader.report.model import (
    ClaimStatus,
    Coverage,
    Fact,
    Mutant,
    Point,
    PropertyRow,
    Report,
    StepDuration,
    Text,
    has_claim,
)
from oneleader.report.phrases import as_seen
from oneleader.report.properties import INVARIANT, PROVED, group_properties
from oneleader.report.wording import Wording, load_wording
from oneleader.spec.formatting.highlight import spans
from oneleader.tools.explorer.saved_page import PLAYER, bundle_scripts, read_page_file

TONES = {
    ClaimStatus.PROVED.value: "good",
    PROVED: "good",
    ClaimStatus.CHECKED.value: "held",
    Answer.HOLDS.value: "held",
    Result.WITNESSED.value: "held",
    ClaimStatus.REFUTED.value: "bad",
    Answer.VIOLATED.value: "bad",
    Result.NOT_WITNESSED.value: "bad",
    Coverage.FULL.value: "good",
    Coverage.NONE.value: "bad",
    "noticed": "good",
    "not noticed": "bad",
}
"""The colour class of each result. All other results use `open`."""


def render_page(
    report: Report,
    certificate: bytes,
    measured: Sequence[StepDuration],
    *,
    unfolded: bool = False,
    wording: Wording | None = None,
) -> str:
    """Render the page, by default in this release's wording. `unfolded` prepares it for printing.

    A wording's templates are code, so it must come from a trusted source. Raises WordingError.
    """
    wording = wording or load_wording()
    page_template, times_template = _compile_templates(msgspec.json.encode(wording))
    times = times_template.render(times=measured, unfolded=unfolded, data=_embed_json(list(measured)))
    data = _embed_json(report)
    node_claim = find_node_claim(report)
    report = wording.apply(report)
    return page_template.render(
        report=report,
        node_claim=node_claim,
        certificate=_to_data_url("application/x-xz", certificate) if certificate else "",
        spec=_to_data_url("text/plain;charset=utf-8", report.spec.text.encode()),
        never=_find_uncovered_lines(report),
        auxiliary=[result for result in report.properties if (result.kind, result.answer) == (INVARIANT, PROVED)],
        unfolded=unfolded,
        style=Markup(_read_asset("style.css")),
        player_style=Markup(read_page_file("style.css").replace(":root", ":host")),
        script=Markup(bundle_scripts(PLAYER) + _read_asset("script.js")),
        data=data,
        wording=_embed_json(wording),
        times=Markup(times),
    )


def find_node_claim(report: Report) -> int | None:
    """Return the position of the claim about one leader at a time, if it belongs right after the claim to quote."""
    deployment = report.deployment
    if report.standing is ClaimStatus.REFUTED or (deployment is not None and deployment.settings.exclusive is False):
        return None
    later = enumerate(report.claims[1:], 1)
    return next((index for index, claim in later if has_claim(claim.text, "claim.exclusive")), None)


def label_spec(name: str, wording: Wording) -> str:
    """Return the label for a spec's name in the header. The name of a built-in spec has no file extension."""
    return wording.label("source", "file" if "." in name else "built_in")


def title_property(result: PropertyRow, wording: Wording) -> str:
    """Return the name to show for a property. `failure` would read as if a failure had been proved."""
    return wording.label("title", result.name) if result.kind == STANDARD else result.name


@lru_cache(maxsize=4)
def _compile_templates(encoded_wording: bytes) -> tuple[Template, Template]:
    """Compile the templates of the page and of its timings, which takes longer than rendering them."""
    wording = msgspec.json.decode(encoded_wording, type=Wording)
    environment = _create_environment(wording)
    return environment.from_string(wording.page), environment.from_string(wording.times)


def _create_environment(wording: Wording) -> Environment:
    """Create the Jinja environment. Autoescaping ensures that text from a spec never becomes markup."""
    environment = Environment(
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
        finalize=_sanitize,
    )
    # The templates of earlier releases call these filters too.
    environment.filters |= {
        "said": _render_sentence,
        "coloured": _highlight_spec,
        "tone": lambda answer: TONES.get(
            answer.value if isinstance(answer, ClaimStatus | Coverage) else answer, "open"
        ),
        "counted": lambda count, noun: f"{count} {noun}{'' if count == 1 else 's'}",
        "coverage": _format_coverage,
        "mutants": lambda mutants: _summarize_mutants(mutants, wording),
        "label": lambda key, table="result": wording.label(table, key),
        "spec_label": lambda name: label_spec(name, wording),
        "grouped": group_properties,
        "property_title": lambda result: title_property(result, wording),
        "groupby_about": _group_by_topic,
        "as_image": lambda svg: _to_data_url("image/svg+xml", svg.encode()),
        "bytes": lambda size: f"{size / 1e6:.1f} MB" if size >= 1e6 else f"{size / 1e3:.0f} kB",
    }
    return environment


def _sanitize(value: object) -> object:
    """Make characters that could hide or reorder text visible. `Markup` comes from this module and is left alone."""
    return as_seen(value) if isinstance(value, str) and not isinstance(value, Markup) else value


@cache
def _read_asset(name: str) -> str:
    return (files("oneleader.report") / "page" / name).read_text(encoding="utf-8")


def _embed_json(value: object) -> Markup:
    """Encode a value as JSON for a script element. Only `<` could close it or open a comment, so that is escaped."""
    return Markup(msgspec.json.encode(value).decode().replace("<", "\\u003c"))


def _to_data_url(kind: str, content: bytes) -> str:
    return f"data:{kind};base64,{base64.b64encode(content).decode()}"


def _render_sentence(text: str) -> Markup:
    """Escape a sentence and turn its backtick spans into code elements."""
    parts = re.split("`([^`]*)`", as_seen(text))
    return Markup("").join(
        Markup("<code>{}</code>").format(part) if index % 2 else escape(part) for index, part in enumerate(parts)
    )


def _group_by_topic(facts: Iterable[Fact]) -> list[tuple[Text, list[Fact]]]:
    return [(about, list(group)) for about, group in groupby(facts, lambda fact: fact.about)]


def _format_coverage(points: Sequence[Point]) -> str:
    expected = [point for point in points if point.expected]
    return f"{sum(point.taken for point in expected)} of {len(expected)} taken"


def _summarize_mutants(mistakes: Sequence[Mutant], wording: Wording) -> str:
    counts = Counter(wording.label("result", mutant.answer) for mutant in mistakes)
    return ", ".join(f"{count} {answer}" for answer, count in counts.most_common())


# The spec ------------------------------------------------------------------------------------------------------------


def _find_uncovered_lines(report: Report) -> frozenset[int]:
    """Return the lines of the handlers and branches that should be reachable but that no check covered."""
    taken = {point.line for check in report.checks for point in check.points if point.taken}
    return frozenset(
        point.line
        for check in report.checks
        if check.complete
        for point in check.points
        if point.expected and point.line not in taken
    )


def _highlight_spec(text: str, never: frozenset[int]) -> Markup:
    lines = as_seen(text).rstrip("\n").split("\n")
    return Markup("").join(_highlight_line(line, number in never) for number, line in enumerate(lines, 1))


def _highlight_line(line: str, never: bool) -> Markup:
    marked = Markup(" never") if never else Markup("")
    return Markup('<span class="line{}">{}</span>').format(marked, Markup("").join(_highlight_tokens(line)))


def _highlight_tokens(line: str) -> Iterator[Markup]:
    position = 0
    for start, end, scope in spans(line):
        yield escape(line[position:start])
        yield Markup('<span class="{}">{}</span>').format(scope.partition(".")[0], line[start:end])
        position = end
    yield escape(line[position:])
