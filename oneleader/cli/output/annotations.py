"""Annotate diagnostics and violations in a pull request, when the command runs in GitHub Actions.

The workflow commands go to standard error, which the runner reads too, so that `--json` output stays valid."""

import os
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.verdict import Result, Verdict
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE, Source, Span

if TYPE_CHECKING:
    from oneleader.api.proving import ProofResult
    from oneleader.modelcheck.traces.trace import Trace

MESSAGE_SPECIALS = "%\r\n"
PROPERTY_SPECIALS = MESSAGE_SPECIALS + ":,"


def annotate_diagnostics(source: Source, diagnostics: Iterable[Diagnostic]) -> None:
    """Annotate the errors and warnings about a spec."""
    for diagnostic in diagnostics:
        message = "\n".join(filter(None, (diagnostic.message, diagnostic.label, diagnostic.help)))
        _annotate("error" if diagnostic.is_error else "warning", source, diagnostic.span, diagnostic.code, message)


def annotate_verdict(verdict: Verdict) -> None:
    """Annotate a check that was violated or ended as unknown."""
    if verdict.answer is Answer.HOLDS:
        return
    protocol = verdict.protocol
    results = (result for exploration in verdict.explorations for result in exploration.properties)
    names = [result.name for result in results if result.result is Result.VIOLATED] + [*verdict.coverage.unwitnessed]
    trace = next((exploration.trace for exploration in verdict.explorations if exploration.trace is not None), None)
    span = _locate(protocol, trace, names[0] if names else None)
    if span == NOWHERE and verdict.coverage.missing:
        line = verdict.coverage.missing[0][1]
        span = Span(line, 1, line, 1)
    _annotate("error", protocol.source, span, f"check {verdict.check}: {verdict.answer.value}", verdict.reason)


def annotate_beyond_bounds(trace: Trace, message: str) -> None:
    """Warn about a violation that does not affect the exit status."""
    protocol = trace.model.protocol
    _annotate("warning", protocol.source, _locate(protocol, trace, None), "check: violated beyond the bounds", message)


def annotate_stall(trace: Trace, message: str) -> None:
    """Warn about a run after which a liveness property fails with realistic timing."""
    protocol = trace.model.protocol
    _annotate("warning", protocol.source, _locate(protocol, trace, None), "check: fails with realistic timing", message)


def annotate_proof(protocol: Protocol, result: ProofResult) -> None:
    """Annotate a proof that failed."""
    if not result:
        trace = result.counterexample.trace if result.counterexample else None
        message = (
            result.failure.reason if result.failure is not None else f"not proved: {', '.join(result.not_decided)}"
        )
        _annotate("error", protocol.source, _locate(protocol, trace, None), f"prove: {result.answer}", message)


def annotate_unformatted(path: Path) -> None:
    """Annotate a file that `fmt --check` would change."""
    _annotate("error", Source(str(path), ""), NOWHERE, "fmt", "This file is not formatted. Run `oneleader fmt`.")


def _locate(protocol: Protocol, trace: Trace | None, name: str | None) -> Span:
    """Return the failing statement, the violated property, or the `leader` declaration for a standard property."""
    if trace is not None and trace.steps and trace.steps[-1].failure is not None:
        return trace.steps[-1].failure.span
    if trace is not None and trace.violation is not None:
        name = trace.violation.property
    for declared in protocol.properties:
        if declared.name == name:
            return declared.span
    return protocol.leader.span if name is not None and protocol.leader is not None else NOWHERE


def _annotate(level: str, source: Source, span: Span, title: str, message: str) -> None:
    if os.environ.get("GITHUB_ACTIONS") != "true":
        return
    properties: dict[str, object] = {}
    file = os.path.relpath(source.name, os.environ.get("GITHUB_WORKSPACE", "."))
    if os.path.isfile(source.name) and not file.startswith(f"..{os.sep}"):  # noqa: PTH113 - the name may be too long
        properties["file"] = file
        if span.line:
            properties |= {"line": span.line, "col": span.column}
    properties["title"] = title
    listed = ",".join(f"{key}={_escape(str(value), PROPERTY_SPECIALS)}" for key, value in properties.items())
    print(f"::{level} {listed}::{_escape(message, MESSAGE_SPECIALS)}", file=sys.stderr)


def _escape(text: str, specials: str) -> str:
    return "".join(f"%{ord(character):02X}" if character in specials else character for character in text)
