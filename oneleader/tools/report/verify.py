"""Verify a report that someone else wrote.

Nothing in the file is trusted. The page must be the rendering of its embedded data, so that it shows no text that the
data lacks, and the data must agree with a report that is computed again from the embedded spec.

A report from this build must agree in every detail. Another build may explore a different number of
states or find other examples, so those details are named as unverified if they differ. Everything else must agree."""

from __future__ import annotations

import base64
import binascii
import hashlib
import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import zip_longest
from typing import Any

import msgspec

from oneleader.build_id import is_this_build
from oneleader.tools.report.html import render_page
from oneleader.tools.report.model import Report, ReportV1, StepDuration

DATA = re.compile(r'<script type="application/json" id="(report|measured)">(.*?)</script>', re.DOTALL)
CERTIFICATE = re.compile(r'<a download="[^"]*" href="data:application/x-xz;base64,([A-Za-z0-9+/=]*)">')
ASSET = re.compile(r'(?:(?<=<style>\n)|(?<=<script type="module">\n)).*?(?=</style>|</script>)', re.DOTALL)
"""The content of a style sheet or a script in a page."""
RELEASED_ASSETS = {
    "Oneleader 0.1.0": "5bb3293dca64ec3c23000cd67e2c82af8fd5530900452ad796a3a512bffece70",
    "Oneleader 0.2.0 (build e4b88cafa32e)": "eb64f7d147102f8527d8583622ccd383707eb7f80e7f3e4aafcd0b2a44cb6b87",
}
"""The SHA-256 of the style sheets and the script that each release embeds in its reports."""
MADE_BY = re.compile(r"Oneleader ([0-9]+(?:\.[0-9]+)*(?:(?:a|b|rc|\.dev)[0-9]+)?)(?: \(build [0-9a-f]{12}\))?")
SOLVER_VERSION = re.compile(r"\b(z3|cvc5) [0-9]+(?:\.[0-9]+)*")
SIZES_ADDED_IN_0_2 = re.compile(r"for 1 [^;]+; 2 [^;]+; (?=3 )")
ENGINE_DEPENDENT = {
    "checks": "the search statistics",
    "proofs": "the explanations of the invariant's clauses",
    "runs": "the example runs",
    "compared": "the comparison of cluster sizes",
    "mistakes": "the explanations of the mutants",
    "simulated": "the simulation results",
}
"""The fields of a report whose details depend on the engines, with their titles."""
MAX_QUOTE_CHARACTERS = 160
"""The maximum number of characters to quote from a mismatch."""


class InvalidReportError(Exception):
    """The file is not a readable report."""


@dataclass(frozen=True)
class ReceivedReport:
    """A received report. `certificate` is empty if it has none."""

    text: str
    report: ReportV1
    measured: tuple[StepDuration, ...]
    certificate: bytes


def parse_report(text: str) -> ReceivedReport:
    """Parse the data and the certificate of a report page, or raise `InvalidReportError` if that fails."""
    blocks = dict(DATA.findall(text))
    if set(blocks) != {"report", "measured"}:
        raise InvalidReportError("not an HTML report written by `oneleader report`")
    attached = CERTIFICATE.search(text)
    try:
        return ReceivedReport(
            text,
            _decode_report(blocks["report"]),
            msgspec.json.decode(blocks["measured"], type=tuple[StepDuration, ...]),
            b"" if attached is None else base64.b64decode(attached[1], validate=True),
        )
    except (msgspec.MsgspecError, binascii.Error, RecursionError) as problem:
        raise InvalidReportError(f"the report's data is corrupt, or has an unsupported format: {problem}") from None


def _decode_report(data: str) -> ReportV1:
    """Decode the data of a page. Format 1 has no `format` key."""
    has_format = "format" in msgspec.json.decode(data, type=dict[str, msgspec.Raw])
    return msgspec.json.decode(data, type=Report if has_format else ReportV1)


@dataclass(frozen=True)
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


def compare_reports(received: ReceivedReport, made: ReportV1) -> VerificationResult:
    """Compare a received report with the one that this build computed from the same spec, in the same format."""
    stored = received.report
    if not is_this_build(stored.made_by):
        return _compare_across_builds(received, made)
    if not isinstance(stored, Report):
        return VerificationResult((f"format: the report has format 1, which {stored.made_by} does not write",), ())
    differing = [*_list_differences("", msgspec.to_builtins(stored), msgspec.to_builtins(made))]
    other_tools = stored.tools != made.tools
    open_ = [text for path, text in differing if other_tools and BY_TOOLS.search(path)]
    wrong = [text for path, text in differing if not (other_tools and BY_TOOLS.search(path))]
    if open_:
        tools = f"the report was made with {', '.join(stored.tools)}, but this machine has {', '.join(made.tools)}"
        open_ = [f"{tools}: {len(open_)} details cannot be compared, such as:", *open_]
    edits = _find_edits(received.text, render_page(stored, received.certificate, received.measured))
    return VerificationResult((*edits, *wrong), tuple(open_))


BY_TOOLS = re.compile(r"^tools|^node$|^compared\.figure$|\.fails\b")
"""The fields that may differ with another version of a solver or of matplotlib."""


def _compare_across_builds(received: ReceivedReport, computed: ReportV1) -> VerificationResult:
    stored = received.report
    author, this_build = MADE_BY.fullmatch(stored.made_by), MADE_BY.fullmatch(computed.made_by)
    if author is None or this_build is None:
        return VerificationResult((f"made_by: {_quote_value(stored.made_by)} is not a version of Oneleader",), ())
    rendered = render_page(stored, received.certificate, received.measured)
    differences = [*_find_edits(ASSET.sub("", received.text), ASSET.sub("", rendered))]
    if _hash_assets(received.text) not in (_hash_assets(rendered), RELEASED_ASSETS.get(stored.made_by)):
        differences.append(f"the page's style sheets or script are not known to be those of {stored.made_by}")
    expected = _extract_claims(computed)
    for claim in expected["claims"]:
        claim["text"] = claim["text"].replace(f", Oneleader {this_build[1]}, spec", f", Oneleader {author[1]}, spec")
    if stored.made_by == "Oneleader 0.1.0":  # it validated generated code for fewer sizes
        for key in ("node", "rests_on"):
            expected[key] = [SIZES_ADDED_IN_0_2.sub("for ", text) for text in expected[key]]
    differences += [text for _, text in _list_differences("", _extract_claims(stored), expected)]
    unverified = tuple(
        title for name, title in ENGINE_DEPENDENT.items() if getattr(stored, name) != getattr(computed, name)
    )
    if stored.made_by in RELEASED_ASSETS or stored.standing is not computed.standing:
        return VerificationResult(tuple(differences), (), unverified)
    # The wording of an unknown build is unknown too, so a difference does not show that the report was edited.
    if differences:
        differences.insert(0, f"the report was written by {stored.made_by}, which this version does not know")
    return VerificationResult((), tuple(differences), unverified)


def _extract_claims(report: ReportV1) -> dict[str, Any]:
    """Return the parts of a report that do not depend on the engines or on the versions of the solvers."""
    exact = ("spec", "asked", "claims", "not_claimed", "properties", "assumptions", "left_out", "again", "certificate")
    return {
        **{name: msgspec.to_builtins(getattr(report, name)) for name in exact},
        "definitions": msgspec.to_builtins(report.definitions) if isinstance(report, Report) else (),
        "node": [SOLVER_VERSION.sub(r"\1", report.node)],
        "rests_on": [SOLVER_VERSION.sub(r"\1", f"{fact.about}: {fact.text}") for fact in report.rests_on],
        "checks": [
            [check.name, check.answer, [[size.sizes, size.answer] for size in check.explored]]
            for check in report.checks
        ],
        # These come from the stored certificate, so a new encoder does not change them.
        "proofs": [
            msgspec.to_builtins(
                [proof.without, proof.sizes, proof.obligations, [clause.formula for clause in proof.clauses]]
            )
            for proof in report.proofs
        ],
        "mutants": sorted([mutant.line, mutant.after, mutant.answer] for mutant in report.mistakes),
    }


def _hash_assets(html: str) -> str:
    return hashlib.sha256("\0".join(ASSET.findall(html)).encode()).hexdigest()


def _find_edits(received: str, rendered: str) -> Iterator[str]:
    """Yield the lines in which a received page differs from the rendering of its own data."""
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
    if type(stored) is type(computed) and isinstance(stored, dict):
        for key in stored:
            yield from _list_differences(f"{path}.{key}" if path else key, stored[key], computed[key])
    elif type(stored) is type(computed) and isinstance(stored, list | tuple) and len(stored) == len(computed):
        for number, (left, right) in enumerate(zip(stored, computed, strict=True), 1):
            yield from _list_differences(f"{path}[{number}]", left, right)
    elif stored != computed:
        yield path, f"{path}: the report says {_quote_value(stored)}, but the result is {_quote_value(computed)}"


def _quote_value(value: Any) -> str:
    text = value if isinstance(value, str) else msgspec.json.encode(value).decode()
    return (
        f"`{text if len(text) <= MAX_QUOTE_CHARACTERS else text[:MAX_QUOTE_CHARACTERS] + '…'}`" if text else "nothing"
    )
