"""`oneleader report --check`: verify a report by recomputing it."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import NoReturn

from click.exceptions import Exit

from oneleader import __version__
from oneleader.build_id import is_this_build
from oneleader.cli.console import exit_on_error, fail, handle_output_errors, read
from oneleader.cli.options.reporting import ReportOptions
from oneleader.cli.report import build_report
from oneleader.cli.report_sections import try_generate_node, try_generate_node_for_format_1
from oneleader.cli.resume import open_run
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.layers.claims import TITLES
from oneleader.modelcheck.proof.solvers import MissingSolverError
from oneleader.spec.protocol import Protocol
from oneleader.spec.render import sanitize_line
from oneleader.spec.source import Source
from oneleader.spec.text_file import read_text
from oneleader.spec.typecheck import check
from oneleader.tools.report.archive import InvalidArchiveError
from oneleader.tools.report.certificates import RecheckSummary, recheck_archive
from oneleader.tools.report.verify import InvalidReportError, ReceivedReport, compare_reports, parse_report

WRONG, OPEN = 1, 3
SECONDS = 120.0
"""The time limit of each query to the independent solver, and the number of queries that run in parallel.

Each of the solver's strategies gets a fifth of the limit, and one recovery proof of `production` needs five seconds.
"""
PDF_SIGNATURE = b"%PDF-"
MAX_PRINTED_DIFFERENCES = 20
"""The maximum number of differences to print."""


def check_report(request: ReportOptions) -> NoReturn:
    """Prove a report's claims again, recompute the rest of it, and print the differences."""
    assert request.check is not None
    for option, value in (
        ("out", request.out),
        ("format", request.format),
        ("with", request.parts),
        ("given", request.given),
    ):
        if value:
            fail(f"--{option} cannot be combined with --check, which writes no report")
    expected_spec = read(request.spec) if request.spec is not None else None
    received = _load_report(request.check)
    with exit_on_error(str(request.check)):
        protocol = check(Source(received.report.spec.name, received.report.spec.text))[0]
    errors = (
        []
        if expected_spec is None or expected_spec.source.sha256 == protocol.source.sha256
        else [f"the report is about a different spec than {request.spec}"]
    )
    with open_run(request, "report --check", protocol.source.sha256) as context:
        rechecked = _recheck_certificate(received, protocol, context)
        if rechecked is not None and rechecked.certified is None:
            _report_and_exit(received, [*errors, *rechecked.wrong], [], rechecked)
        certified = None if rechecked is None else rechecked.certified
        author = None if rechecked is None else rechecked.found.made_by
        if author is not None and is_this_build(received.report.made_by) and not is_this_build(author):
            errors.append(f"the certificate was written by {author}, which did not write the report")
        generate = try_generate_node_for_format_1 if received.report.format == 1 else try_generate_node
        version = __version__ if is_this_build(received.report.made_by) else received.version or __version__
        parts = frozenset(received.report.asked)
        report, _, _ = build_report(
            protocol,
            parts,
            lambda *_: certified,
            context,
            version,
            generate,
            received.report.format,
            received.report.given or (),
        )
        differences = compare_reports(received, report, protocol)
        unconfirmed = [*differences.open, *(() if rechecked is None else rechecked.found.open)]
        _report_and_exit(received, [*errors, *differences.wrong], unconfirmed, rechecked, differences.unverified)


def _load_report(file: Path) -> ReceivedReport:
    with exit_on_error(str(file)):
        if file.is_dir():
            fail(f"{file} is a directory, not a report; to verify a certificate, use `oneleader recheck`")
        if _is_pdf(file):
            fail(f"{file} is a PDF, and only an HTML report can be verified; ask its author for the HTML version")
        text = read_text(file)
    try:
        return parse_report(text)
    except InvalidReportError as error:
        fail(f"{file}: {error}")


def _is_pdf(file: Path) -> bool:
    if not file.is_file():  # A pipe can be read only once.
        return False
    with file.open("rb") as opened:
        return opened.read(len(PDF_SIGNATURE)) == PDF_SIGNATURE


def _recheck_certificate(received: ReceivedReport, protocol: Protocol, context: RunContext) -> RecheckSummary | None:
    """Verify the report's certificate with an independent solver, or return None if it has no certificate.

    Exit with status 2 if the certificate is malformed, and with 3 if the solver is missing.
    """
    if not received.certificate:
        return None
    try:
        with exit_on_error("the certificate"):
            return recheck_archive(received.certificate, protocol, SECONDS, context)
    except InvalidArchiveError as error:
        fail(str(error))
    except MissingSolverError as error:
        print(f"oneleader: {error}", file=sys.stderr)
        raise Exit(OPEN) from None


def _report_and_exit(
    received: ReceivedReport,
    errors: list[str],
    unconfirmed: list[str],
    rechecked: RecheckSummary | None,
    unverified: tuple[str, ...] = (),
) -> NoReturn:
    """Print the verdict on the report, and exit with its status."""
    name = sanitize_line(received.report.spec.protocol)
    with handle_output_errors():
        if errors:
            print(f"{name}: the report is WRONG in the following points")
        elif unconfirmed:
            print(f"{name}: the report is not confirmed")
        else:
            print(f"{name}: the report holds{', except for details that were not verified' if unverified else ''}")
            print(f"  {received.wording.format(received.report.claims[0].text)}")
        if rechecked is not None and rechecked.certified is not None:
            counted = rechecked.found.counted
            proved = (
                f"{counted.obligations} obligations were rebuilt from the spec and proved by {rechecked.found.solver}"
            )
            print(f"  {proved}" + (f"; {counted.refutations} SAT proofs verified" if counted.refutations else ""))
            for line in rechecked.found.method:
                print(f"  {sanitize_line(line)}")
        if not errors and not unconfirmed and not is_this_build(received.report.made_by):
            print(
                f"  {sanitize_line(received.report.made_by)} wrote the report. Its claims and results "
                "were computed again."
            )
            if rechecked is not None and rechecked.found.guarantees:
                titles = " and ".join(TITLES[entry.guarantee] for entry in rechecked.found.guarantees)
                print(f"  What it says about {titles} holds only for nodes that Oneleader generates from the spec.")
            if unverified:
                print(f"  NOT verified, because they differ from what this version computes: {', '.join(unverified)}.")
        if not errors and not unconfirmed and received.measured:
            print("  The table of timings is the author's own record, and was not verified.")
        findings = (*errors, *unconfirmed)
        for line in findings[:MAX_PRINTED_DIFFERENCES]:
            print(f"  - {sanitize_line(line)}")
        if len(findings) > MAX_PRINTED_DIFFERENCES:
            print(f"  - and {len(findings) - MAX_PRINTED_DIFFERENCES} more")
    if errors:
        raise Exit(WRONG)
    raise Exit(OPEN if unconfirmed else 0)
