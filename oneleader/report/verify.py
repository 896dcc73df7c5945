"""Verify a report that someone else wrote.

Nothing in the file is trusted. The page must be the rendering of its embedded data in a known wording, so that it shows
no text that the data lacks. Its findings must be true, and its first screen must follow from them. The other data must
agree with a report that is computed again from the embedded spec and the report's own list of requested sections.

A solver is free to choose its examples, and another build may explore a different number of states or find other runs,
so those details are named as unverified if they differ. Everything else must agree."""

import base64
import binascii
import hashlib
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import groupby, zip_longest
from typing import Any

import msgspec

from oneleader import __version__
from oneleader.build_id import is_this_build
from oneleader.modelcheck.base.rounding import adopt_rounding
from oneleader.modelcheck.evidence.table import Answer
from oneleader.report.changes import build_changes_section, find_built_in_baseline, is_authentic
from oneleader.report.earlier import formulas, runs
from oneleader.report.earlier.conversion import convert_content, convert_words
from oneleader.report.earlier.first_leader import NO_LEADER, overlook_first_leader, starts_with_leader
from oneleader.report.earlier.format_9 import remove_example_calls
from oneleader.report.earlier.formats import (
    FIRST_FORMAT_WITH_EDIT,
    FIRST_FORMAT_WITH_FINDINGS,
    FIRST_FORMAT_WITH_TABLE,
    FIRST_FORMAT_WITH_WORDING,
)
from oneleader.report.earlier.lost_messages import count_crashes_without_loss, mentions_old_messages
from oneleader.report.earlier.weaker_results import choose_weaker, restrict_tolerance
from oneleader.report.earlier.wordings import load_wording_for, restrict_to_wording
from oneleader.report.evidence import Evidence
from oneleader.report.html import render_page
from oneleader.report.model import (
    FORMAT,
    CheckSection,
    Report,
    Statement,
    StepDuration,
    Text,
)
from oneleader.report.properties import NEEDS_INPUTS
from oneleader.report.random_figures import adopt_random_figures
from oneleader.report.verify_findings import derive_opening, list_false_findings
from oneleader.report.wording import Wording, WordingError, load_wording
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source

DATA = re.compile(r'<script type="application/json" id="(report|measured|wording)">([^<]*)</script>')
REPORT_DATA = re.compile(r'(?<=<script type="application/json" id="report">)[^<]*')
CERTIFICATE = re.compile(r'<a download="[^"]*" href="data:application/x-xz;base64,([A-Za-z0-9+/=]*)">')
TOTAL_SECONDS = re.compile(r'(?<=</b><span class="soft">)[0-9]{1,9}\.[0-9](?= s )')
"""The sum of the timings, in the heading of their section."""
ASSET = re.compile(
    r'(?:(?<=<style>\n)|(?<=<script type="module">\n)|(?<= id="wording">)).*?(?=</style>|</script>)', re.DOTALL
)
"""The content of a style sheet, a script or the wording in a page."""
RELEASED_ASSETS = {
    "Oneleader 0.1.0": "5bb3293dca64ec3c23000cd67e2c82af8fd5530900452ad796a3a512bffece70",
    "Oneleader 0.2.0 (build e4b88cafa32e)": "eb64f7d147102f8527d8583622ccd383707eb7f80e7f3e4aafcd0b2a44cb6b87",
    "Oneleader 0.3.0 (build 64b6ab7daf3c)": "962b0d4028c9162a1f438ce118ec84d538dcc0622be1aace5b8746331895dc54",
    "Oneleader 0.4.0 (build 1440d49a3277)": "2f6d229f994d8a98d61fc50bd057cc22a1f1a6e90fcbae564186ca30e2e434b8",
    "Oneleader 0.5.0 (build 8ba3861ee26d)": "c5a608d3325bc4209c430cddbccf5393c786438c2c6181ca2d324001dc2e3635",
    "Oneleader 0.6.0 (build 35ce807016fc)": "48d1d12d847c443df637bf498feb1feda6f2ab7c6d04feae36c8c8fc27761525",
    "Oneleader 0.7.0 (build ec2d0c961f8f)": "a3fc8e4ba45e50036fabf9af2c17273b5b04e3d66592f38a83b4aa31e218faf8",
    "Oneleader 0.8.0 (build 218b5c692461)": "ec2d1650ac3f1a18c817ffef099df11cbe901feee582d62baa0261f5347e7607",
    "Oneleader 0.9.0 (build 066243eff079)": "9c71c3a475fb95edbabd742d96e12def89a4300ddc6ad6509cf46f5158bef0ef",
    "Oneleader 0.10.0 (build 809ad632bcc8)": "dc3d7743298288d09664255f0bff3a2fdf6360e69c8bdd8f2766a97146f7cf5b",
}
"""The SHA-256 of the style sheets, the script and the wording that each release embeds in its reports."""
MADE_BY = re.compile(r"Oneleader ([0-9]+(?:\.[0-9]+)*(?:(?:a|b|rc|\.dev)[0-9]+)?)(?: \(build [0-9a-f]{12}\))?")
SOLVER_VERSION = re.compile(r"\b(z3|cvc5) [0-9]+(?:\.[0-9]+)*")
ENGINE_DEPENDENT = {
    "checks": "the search statistics",
    "proofs": "the explanations of the invariant's clauses",
    "runs": "the example runs",
    "table": "the details of the table's cells",
    "compared": "the comparison of cluster sizes",
    "environment": "the simulated figures for the deployment",
    "mistakes": "the explanations of the mutants",
    "simulated": "the simulation results",
}
"""The fields of a report whose details depend on the engines, with their titles."""
ILLUSTRATIONS = {ENGINE_DEPENDENT["proofs"]: r"proofs\[\d+\]\.clauses\[\d+\]\.(fails|remark)\b"}
"""The paths of what a solver chooses freely and under a time limit, by their titles. They never decide the verdict."""
TOOL_DEPENDENT = {
    ENGINE_DEPENDENT["checks"]: r"checks\[\d+\]\.explored\[\d+\]\.(figures|reason)\b",
    ENGINE_DEPENDENT["mistakes"]: r"mistakes\[\d+\]\.(more|shown)\b",
    ENGINE_DEPENDENT["table"]: r"table\[\d+\]\.cells\[\d+\]\.reason\b",
    "the plot of the comparison": r"compared\.figure$",
}
"""The paths of the further details that may differ with another version of a solver or of matplotlib."""
DESIGN_FIELDS = ("edit", "changes", "scenario", "tolerance", "notes", "losses")
"""The fields that describe the design. They must agree exactly, whichever build wrote them."""
UNORDERED = ("claims", "not_claimed", "assumptions", "definitions", "promises", "rests_on")
"""The lists whose items after the first may come in any order."""
EXACT_COMPARISON_ROWS = 2
"""The first rows of a comparison, the smallest quorum and the crashes tolerated, do not depend on the engines."""
OMITTED_CONDITION = "properties: the report omits that"
MAX_QUOTE_CHARACTERS = 160
"""The maximum number of characters to quote from a mismatch."""


class InvalidReportError(Exception):
    """The file is not a readable report."""


@immutable
class ReceivedReport:
    """A received report. `certificate` is empty if it has none, and `wording` is not to be trusted yet."""

    text: str
    report: Report
    measured: tuple[StepDuration, ...]
    certificate: bytes
    wording: Wording

    @property
    def version(self) -> str | None:
        """The version of Oneleader that the report names as its author, if that is well-formed."""
        author = MADE_BY.fullmatch(self.report.made_by)
        return None if author is None else author[1]


def parse_report(text: str) -> ReceivedReport:
    """Parse the data and the certificate of a report page, or raise `InvalidReportError` if that fails."""
    blocks = dict(DATA.findall(text))
    if not {"report", "measured"} <= set(blocks):
        raise InvalidReportError("not an HTML report written by `oneleader report`")
    attached = CERTIFICATE.search(text)
    try:
        report = msgspec.json.decode(blocks["report"], type=Report)
        has_wording = report.format >= FIRST_FORMAT_WITH_WORDING
        received = ReceivedReport(
            text,
            report,
            msgspec.json.decode(blocks["measured"], type=tuple[StepDuration, ...]),
            b"" if attached is None else base64.b64decode(attached[1], validate=True),
            msgspec.json.decode(blocks.get("wording", ""), type=Wording)
            if has_wording
            else load_wording_for(report.format),
        )
    except (msgspec.MsgspecError, binascii.Error, RecursionError) as problem:
        raise InvalidReportError(f"the report's data is corrupt, or has an unsupported format: {problem}") from None
    if report.overview is None and (report.format >= FIRST_FORMAT_WITH_TABLE or received.wording == load_wording()):
        raise InvalidReportError("the report's data is corrupt: it has no table")
    if not report.claims:
        raise InvalidReportError("the report's data is corrupt: it has no claim")
    return received


@immutable
class VerificationResult:
    """The result of verifying a report.

    Attributes:
        wrong: The reasons to reject the report.
        open: The claims that could not be confirmed.
        unverified: The engine-dependent details that differ from what this build computes.
    """

    wrong: tuple[str, ...]
    open: tuple[str, ...]
    unverified: tuple[str, ...] = ()


def find_evident_faults(received: ReceivedReport) -> tuple[str, ...]:
    """Return the reasons to reject a report that can be found without a solver or a search."""
    try:
        return (*_list_inconsistencies(received), *_list_page_edits(received))
    except WordingError as problem:
        return (str(problem),)


def _list_inconsistencies(received: ReceivedReport) -> Iterator[str]:
    stored = received.report
    is_own = is_this_build(stored.made_by)
    if stored.format < (FORMAT if is_own else FIRST_FORMAT_WITH_TABLE if received.version == __version__ else 0):
        yield f"format: the report has format {stored.format}, which {stored.made_by} does not write"
    if not is_own and received.version is None:
        yield f"made_by: {_quote_value(stored.made_by)} is not a version of Oneleader"
    if stored.spec.sha256 != Source(stored.spec.name, stored.spec.text).sha256:
        yield "spec: the hash is not that of the spec in the report"
    if stored.certificate is not None and stored.certificate.sha256 != hashlib.sha256(received.certificate).hexdigest():
        yield "certificate: the hash is not that of the certificate in the report"
    # A release may have had other built-in specs.
    is_release = RELEASED_ASSETS.get(stored.made_by) == _hash_assets(received.text)
    has_same_built_ins = is_own or (stored.format >= FIRST_FORMAT_WITH_EDIT and not is_release)
    if has_same_built_ins and stored.changes is None and (closest := find_built_in_baseline(stored.spec.text)):
        yield f"changes: the report has no baseline, but the spec resembles the built-in spec `{closest.name}`"
    if is_own and stored.changes is not None:
        baseline = stored.changes.baseline
        if not is_authentic(baseline):
            yield f"changes: the baseline is not the built-in spec {_quote_value(baseline.name)}"
        if stored.changes != build_changes_section(baseline, stored.spec.text):
            yield "changes: these are not the differences between the baseline and the spec"


def _list_page_edits(received: ReceivedReport) -> Iterator[str]:
    """Yield the lines in which the page differs from its data. The templates of an unknown wording are never run."""
    stored = received.report
    if is_this_build(stored.made_by):
        if stored.format == FORMAT:
            yield from _find_edits(received.text, render_page(stored, received.certificate, received.measured))
    elif _is_wording_known(received):
        yield from _find_edits(_strip_embedded(received.text), _strip_embedded(_render_again(received)))


def _is_released(received: ReceivedReport) -> bool:
    return _hash_assets(received.text) in RELEASED_ASSETS.values()


def _is_wording_known(received: ReceivedReport) -> bool:
    """Return whether the wording is a released one or this build's. That of formats 1 and 2 is not from the page."""
    return _is_released(received) or received.wording == load_wording_for(received.report.format)


def _render_again(received: ReceivedReport) -> str:
    return render_page(received.report, received.certificate, received.measured, wording=received.wording)


def compare_reports(received: ReceivedReport, made: Report, evidence: Evidence) -> VerificationResult:
    """Compare a received report with the one that this build computed from `evidence`, under the author's version."""
    stored, is_own = received.report, is_this_build(received.report.made_by)
    if faults := tuple(_list_omitted_conditions(made, received.wording)) or find_evident_faults(received):
        return VerificationResult(faults, ())
    if stored.format < FIRST_FORMAT_WITH_FINDINGS:
        made = convert_content(made, evidence, stored.format, received.wording)
    elif not any(list_false_findings(stored, made)):
        made = derive_opening(stored, made, evidence)
    if stored.tolerance is not None and made.tolerance is not None:
        computed = made.tolerance
        if _is_released(received):
            computed = restrict_to_wording(computed, received.wording)
            computed = overlook_first_leader(stored.tolerance, computed, evidence.protocol)
        made = msgspec.structs.replace(
            made, tolerance=restrict_tolerance(stored.tolerance, computed, evidence.protocol)
        )
    try:
        if is_own:
            return _compare_within_build(received, made)
        return _compare_across_builds(received, made, evidence.protocol)
    except WordingError as problem:
        return VerificationResult((str(problem),), ())


def _compare_within_build(received: ReceivedReport, made: Report) -> VerificationResult:
    stored = received.report
    differing = [*_list_differences("", _remove_versions(stored), _remove_versions(made))]
    has_other_tools = stored.tools != made.tools
    patterns = ILLUSTRATIONS | TOOL_DEPENDENT if has_other_tools else ILLUSTRATIONS
    titles = {path: title for path, _ in differing for title, pattern in patterns.items() if re.match(pattern, path)}
    wrong = tuple(text for path, text in differing if path not in titles)
    return VerificationResult(
        (*_describe_false_findings(stored, made), *wrong), (), tuple(dict.fromkeys(titles.values()))
    )


def _remove_versions(report: Report) -> dict[str, Any]:
    """Return a report as plain data, without its findings and the versions of the tools that made it."""
    return {**msgspec.to_builtins(report), "tools": (), "findings": (), "node": _remove_solver_version(report)}


def _remove_solver_version(report: Report) -> str:
    return SOLVER_VERSION.sub(r"\1", msgspec.json.encode(report.node).decode())


def _compare_across_builds(received: ReceivedReport, computed: Report, protocol: Protocol) -> VerificationResult:
    stored, wording = received.report, received.wording
    # Unknown builds share the current wording too, so it does not show that a release wrote the report.
    is_released = _is_released(received) and (stored.made_by in RELEASED_ASSETS or wording != load_wording())
    false_findings = list(_describe_false_findings(stored, computed))
    computed = count_crashes_without_loss(computed) if mentions_old_messages(stored.tolerance) else computed
    computed, adopted = runs.adopt_runs(computed, stored)
    wrong, unconfirmed = [*_list_unexplained_sections(stored, computed)], []
    if _is_wording_known(received):
        if not is_released and _hash_assets(received.text) != _hash_assets(_render_again(received)):
            unconfirmed.append(f"the page's style sheets or script are not known to be those of {stored.made_by}")
        computed = convert_words(computed, protocol, stored.format, wording)
    else:
        unconfirmed.append(f"the page's wording is not known to be that of {stored.made_by}")
    # Only the words count, so a later release may give a statement further values for its own phrase.
    is_worded = stored.format >= FIRST_FORMAT_WITH_FINDINGS and _is_wording_known(received)

    def extract(report: Report) -> dict[str, Any]:
        if stored.format < FIRST_FORMAT_WITH_FINDINGS:
            return _extract_claims(remove_example_calls(report))
        return _extract_claims(wording.apply(msgspec.structs.replace(report, findings=())) if is_worded else report)

    stored_claims = extract(stored)
    computed_claims = extract(computed)
    if stored.environment is not None and computed.environment is not None:
        adopted_figures = adopt_random_figures(computed.environment, stored.environment)
        computed_claims["environment"] = msgspec.to_builtins(
            wording.apply(adopted_figures) if is_worded else adopted_figures
        )
    if stored_claims["compared"] and computed_claims["compared"]:
        overlooks_leader = stored.format < FIRST_FORMAT_WITH_TABLE and starts_with_leader(protocol)
        _adopt_weaker_figures(
            stored_claims["compared"][1], computed_claims["compared"][1], overlooks_leader=overlooks_leader
        )
    if received.version in formulas.RELEASES:
        computed_claims = formulas.quote_as_stored(computed_claims, stored_claims, protocol)
    if stored.format >= FIRST_FORMAT_WITH_FINDINGS:
        computed_claims |= {name: _adopt_order(computed_claims[name], stored_claims[name]) for name in UNORDERED}
    differences = [*false_findings, *(text for _, text in _list_differences("", stored_claims, computed_claims))]
    unverified = tuple(
        title for name, title in ENGINE_DEPENDENT.items() if getattr(stored, name) != getattr(computed, name)
    )
    unverified += adopted
    if stored.deployment and computed.deployment and stored.deployment.warnings != computed.deployment.warnings:
        unverified += ("the warnings about the configuration",)
    if stored.changes is not None and not is_authentic(stored.changes.baseline):
        if is_released:  # The built-in spec may have changed since that release.
            unverified += ("the text of the built-in spec with which it compares",)
        else:
            differences.append("changes: the baseline is not this version's built-in spec of that name")
    if is_released or stored.made_by in RELEASED_ASSETS or stored.standing is not computed.standing:
        return VerificationResult((*wrong, *unconfirmed, *differences), (), unverified)
    # An unknown build may state other things, so a difference does not show that the report was edited.
    if unconfirmed := [*unconfirmed, *differences]:
        unconfirmed.insert(0, f"the report was written by {stored.made_by}, which this version does not know")
    return VerificationResult(tuple(wrong), tuple(unconfirmed), unverified)


def _describe_false_findings(stored: Report, computed: Report) -> Iterator[str]:
    for place, stated, found in list_false_findings(stored, computed):
        pair = (None if finding is None else msgspec.to_builtins(finding) for finding in (stated, found))
        yield from (text for _, text in _list_differences(f"findings.{place}", *pair))


def _adopt_order(computed: Sequence[Any], stored: Sequence[Any]) -> Sequence[Any]:
    is_reordered = computed[:1] == stored[:1] and sorted(map(repr, computed)) == sorted(map(repr, stored))
    return stored if is_reordered else computed


def _adopt_weaker_figures(stored: list[Any], computed: list[Any], *, overlooks_leader: bool) -> None:
    """Copy into the rows of a comparison each stored figure that says less, because its build decided less."""
    for index, (old_row, new_row) in enumerate(zip(stored, computed, strict=False)):
        if len(old_row) == len(new_row):
            computed[index] = tuple(
                old if overlooks_leader and old == NO_LEADER else choose_weaker(old, new)
                for old, new in zip(old_row, new_row, strict=True)
            )


def _list_omitted_conditions(computed: Report, wording: Wording) -> Iterator[str]:
    """Yield a problem for each property that needs an input, if the report's wording has no way to say so."""
    if NEEDS_INPUTS not in wording.phrases:
        for row in computed.properties:
            remarks = row.remark.values.get("items", (row.remark,)) if isinstance(row.remark, Statement) else ()
            if isinstance(remarks, tuple):
                for remark in remarks:
                    if isinstance(remark, Statement) and remark.kind == NEEDS_INPUTS:
                        yield f"{OMITTED_CONDITION} `{row.name}` holds {load_wording().format(remark)}"


def _list_unexplained_sections(stored: Report, computed: Report) -> Iterator[str]:
    """Yield a problem for each section that neither the report's request nor the results call for."""
    for name, title in ENGINE_DEPENDENT.items():
        if getattr(stored, name) and not getattr(computed, name):
            yield f"{name}: the report includes {title}, which its own request does not explain"


def _strip_embedded(html: str) -> str:
    """Remove the assets, which are verified by their hash, and the data, whose keys depend on the format."""
    return REPORT_DATA.sub("", ASSET.sub("", html))


def _extract_claims(report: Report) -> dict[str, Any]:
    """Return the parts of a report that do not depend on the engines or on the versions of the solvers."""
    exact = ("spec", "asked", "claims", "not_claimed", "definitions", "properties", "assumptions", "rests_on")
    compared = report.compared
    claims = {
        **{
            name: getattr(report, name)
            for name in (*exact, "left_out", "lease_terms", "promises", "nodes", "again", "certificate")
        },
        **{name: getattr(report, name) for name in DESIGN_FIELDS},
        "deployment": report.deployment and msgspec.structs.replace(report.deployment, warnings=()),
        "node": _remove_solver_version(report),
        "runs": len(report.runs),
        # The page does not show this table, whose conditions and reasons are in the words of the model checker.
        "table": [[row.property, row.mark, [[cell.sizes, cell.mark] for cell in row.cells]] for row in report.table],
        "overview": report.overview,
        "compared": compared and [compared.columns, [row.figures for row in compared.rows[:EXACT_COMPARISON_ROWS]]],
        "environment": report.environment,
        "simulated": report.simulated and {"failed": bool(report.simulated.wrong)},
        "checks": [[check.name, check.answer, _list_searched_sizes(check)] for check in report.checks],
        # These come from the stored certificate, so a new encoder does not change them.
        "proofs": [
            [proof.without, proof.sizes, proof.obligations, [clause.formula for clause in proof.clauses]]
            for proof in report.proofs
        ],
        "mutants": sorted([mutant.line, mutant.after, mutant.answer] for mutant in report.mistakes),
    }
    return {name: msgspec.to_builtins(value) for name, value in claims.items()}


def _list_searched_sizes(check: CheckSection) -> list[tuple[Text, list[str]]]:
    """Return each size with its negative results. How many searches its constants take depends on the method."""
    groups = groupby(check.explored, lambda row: row.sizes)
    return [(sizes, sorted({row.answer for row in rows} - {Answer.HOLDS.value})) for sizes, rows in groups]


def _hash_assets(html: str) -> str:
    return hashlib.sha256("\0".join(ASSET.findall(html)).encode()).hexdigest()


def _find_edits(received: str, rendered: str) -> Iterator[str]:
    """Yield the lines in which a received page differs from the rendering of its own data."""
    rendered = adopt_rounding(rendered, received, TOTAL_SECONDS)
    for number, (got, want) in enumerate(zip_longest(received.split("\n"), rendered.split("\n"), fillvalue=""), 1):
        if got != want:
            at = next((n for n, (a, b) in enumerate(zip(got, want, strict=False)) if a != b), 0)
            yield f"line {number} of the page says {_around(got, at)}, but its data gives {_around(want, at)}"


def _around(line: str, at: int) -> str:
    begin = max(at - MAX_QUOTE_CHARACTERS // 2, 0)
    part = line[begin : begin + MAX_QUOTE_CHARACTERS].strip()
    return f"`{part}`" if part else "nothing"


def _list_differences(path: str, stored: Any, computed: Any) -> Iterator[tuple[str, str]]:
    """Yield the path and a description of each difference between two nested values."""
    if type(stored) is type(computed) and isinstance(stored, dict) and _have_same_fields(stored, computed):
        for key in stored:
            yield from _list_differences(f"{path}.{key}" if path else key, stored[key], computed[key])
    elif type(stored) is type(computed) and isinstance(stored, list | tuple) and len(stored) == len(computed):
        for number, (left, right) in enumerate(zip(stored, computed, strict=True), 1):
            yield from _list_differences(f"{path}[{number}]", left, right)
    elif stored != computed:
        yield path, f"{path}: the report says {_quote_value(stored)}, but the result is {_quote_value(computed)}"


def _have_same_fields(stored: dict[str, Any], computed: dict[str, Any]) -> bool:
    return stored.keys() == computed.keys() and not _is_statement(stored)


def _is_statement(value: Any) -> bool:
    return isinstance(value, dict) and value.keys() == set(Statement.__struct_fields__)


def _put_into_words(value: Any) -> Any:
    """Replace the statements in plain data with their words, as far as this release has any."""
    if _is_statement(value):
        with suppress(WordingError):
            return load_wording().format(msgspec.convert(value, Statement))
    if isinstance(value, dict):
        return {key: _put_into_words(part) for key, part in value.items()}
    return [*map(_put_into_words, value)] if isinstance(value, list | tuple) else value


def _quote_value(value: Any) -> str:
    value = _put_into_words(value)
    text = value if isinstance(value, str) else msgspec.json.encode(value).decode()
    return (
        f"`{text if len(text) <= MAX_QUOTE_CHARACTERS else text[:MAX_QUOTE_CHARACTERS] + '…'}`" if text else "nothing"
    )
