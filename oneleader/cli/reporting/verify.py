"""`oneleader report --check`: verify a report by recomputing it."""

import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NoReturn

from click.exceptions import Exit

from oneleader import __version__
from oneleader.build_id import is_this_build
from oneleader.cli.options.reporting import ReportOptions
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    measure_terminal,
    print_note,
    print_prose,
    read,
)
from oneleader.cli.reporting.build import BuiltReport, build_report
from oneleader.cli.reporting.inputs import list_environment_flags
from oneleader.cli.shared.resume import open_run
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.earlier_runs import disable_reuse
from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.decide.run_files import InvalidViolationError
from oneleader.modelcheck.proof.trusted.certificate.consistency import is_about
from oneleader.modelcheck.proof.trusted.runtime_models.claims import TITLES
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.report.archive import InvalidArchiveError
from oneleader.report.certificates import RecheckSummary, recheck_archive
from oneleader.report.changes import is_authentic
from oneleader.report.checker import read_violation
from oneleader.report.claims import HASH_DIGITS
from oneleader.report.earlier.built_in_specs import is_released_text
from oneleader.report.earlier.corrections import list_corrections
from oneleader.report.earlier.errata import CERTIFICATE, Erratum, find_errata, list_changed_parts
from oneleader.report.earlier.formats import FIRST_FORMAT_WITH_TABLE
from oneleader.report.earlier.scope import StatedScope, list_unrecorded_inputs
from oneleader.report.earlier.weaker_results import list_undecided_claims
from oneleader.report.model import (
    Baseline,
    ClaimStatus,
    Report,
)
from oneleader.report.summary import format_list, summarize_report
from oneleader.report.verify import (
    InvalidReportError,
    ReceivedReport,
    VerificationResult,
    compare_reports,
    find_evident_faults,
    parse_report,
)
from oneleader.report.violations import list_failures
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.spec.analysis.exclusion import find_standard_exclusion, omit_standard_exclusion
from oneleader.spec.builtin import name_spec
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.render import sanitize_line
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source, read_text
from oneleader.spec.typechecking.typecheck import check

WRONG, OPEN = 1, 3
SECONDS = 120.0
"""The time limit of each query to the independent solver, and the number of queries that run in parallel.

Each of the solver's strategies gets a sixth of the limit, and one recovery proof of `production` needs five seconds.
"""
NOT_VERIFIED = "NOT verified"
REJECTED = "rejected (the report is WRONG in the points above)"
NOT_CONFIRMED = "not confirmed (this version cannot verify the points above)"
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
        ("baseline", request.baseline),
        ("config", request.config),
        ("clauses", request.clauses),
        ("notes", request.notes),
        ("nodes", request.sizes is not None),
        ("search-time", request.search_seconds is not None),
        ("recovery-time", request.recovery_seconds is not None),
        ("total-time", request.total_seconds is not None),
        *((flag, True) for flag in list_environment_flags(request)),
    ):
        if value:
            fail(f"--{option} cannot be combined with --check, which writes no report")
    expected_spec = read(request.spec) if request.spec is not None else None
    received = _load_report(request.check)
    stored = received.report
    source = Source(stored.spec.name, stored.spec.text)
    if expected_spec is not None and not _is_same_spec(expected_spec, source, stored.made_by):
        hashes = f"SHA-256 {source.sha256[:HASH_DIGITS]}, not {expected_spec.source.sha256[:HASH_DIGITS]}"
        _reject(stored, [f"the report is about a different spec than {request.spec} ({hashes})"])
    if faults := find_evident_faults(received):
        _reject(stored, faults)
    with exit_on_error(str(request.check)):
        protocol = check(source)[0]
    unlisted = _find_unlisted_exclusion(stored, protocol)
    protocol = omit_standard_exclusion(protocol) if unlisted else protocol
    with disable_reuse(), open_run(request, "report --check", source.sha256) as context:
        rechecked = _recheck_certificate(received, protocol, context)
        if rechecked is not None and rechecked.certified is None:
            _reject(stored, rechecked.wrong, find_errata(received, protocol, [CERTIFICATE]))
        if rechecked is not None and is_this_build(stored.made_by) and not is_this_build(rechecked.found.made_by):
            _reject(
                stored, [f"the certificate was written by {rechecked.found.made_by}, which did not write the report"]
            )
        if rechecked is not None and not rechecked.found.open:
            context.keep("certificate", "the certificate is valid, but the claims of the report are not verified yet")
        scope = StatedScope(stored, received.wording)
        built, result = _verify(received, protocol, rechecked, scope, context)
        computed = built.report
        if result.wrong:
            parts = list_changed_parts(stored, computed, protocol, result.wrong)
            errata = find_errata(received, protocol, parts)
            if not (undecided := list_undecided_claims(stored, computed)):
                _reject(stored, result.wrong, errata)
            reasons = [f"this version can neither confirm nor refute `{name}`" for name in undecided]
            _print_findings(stored, NOT_CONFIRMED, [*reasons, *result.wrong], errata)
            raise Exit(OPEN)
        if unconfirmed := [*result.open, *(() if rechecked is None else rechecked.found.open)]:
            _print_findings(stored, NOT_CONFIRMED, unconfirmed)
            raise Exit(OPEN)
        with handle_output_errors():
            print_prose(*_describe_success(received, built, rechecked, result.unverified))
            if unlisted:
                print_prose(f"The report says nothing about `{unlisted}`, which `oneleader check` now checks too.")
            print_prose(f"{_name_spec(stored)}: {_state_confirmation(stored, result.unverified)}")
        raise Exit(0)


def _find_unlisted_exclusion(stored: Report, protocol: Protocol) -> str | None:
    """Name the standard property about one leader at a time, if the report's format is older than it."""
    standard = None if stored.format >= FIRST_FORMAT_WITH_TABLE else find_standard_exclusion(protocol)
    return None if standard is None or any(row.name == standard.name for row in stored.properties) else standard.name


def _is_same_spec(expected: Protocol, source: Source, made_by: str) -> bool:
    """Return whether a report's spec is the expected one. In another release, a built-in spec had another text."""
    if expected.source.sha256 == source.sha256:
        return True
    if is_this_build(made_by) or not is_authentic(
        Baseline(name=expected.name, text=expected.source.text, is_built_in=True)
    ):
        return False
    if is_released_text(expected.name, source):
        return True
    try:
        earlier = check(source)[0]
    except SpecError:
        return False
    return is_about(earlier, expected) and (earlier.checks, earlier.description) == (
        expected.checks,
        expected.description,
    )


def _verify(
    received: ReceivedReport,
    protocol: Protocol,
    rechecked: RecheckSummary | None,
    scope: StatedScope,
    context: RunContext,
) -> tuple[BuiltReport, VerificationResult]:
    """Compare a report with the one that is computed for its scope, and try any other way that could confirm it."""
    built = _compute_again(received, protocol, rechecked, scope, context)
    result = compare_reports(received, built.report, built.evidence)
    if result.wrong and (other := scope.find_alternative(built.report, built.evidence)) is not None:
        found = built.found
        built, result = _verify(received, protocol, rechecked, other, context)
        built = replace(built, found=found) if other.keeps_messages else built
    return built, result


def _compute_again(
    received: ReceivedReport,
    protocol: Protocol,
    rechecked: RecheckSummary | None,
    scope: StatedScope,
    context: RunContext,
) -> BuiltReport:
    """Return the report that follows from the received one's spec, certificate and options."""
    stored = received.report
    try:
        violation = read_violation(stored.violation, protocol) if isinstance(stored.violation, str) else None
        return build_report(
            protocol,
            frozenset(stored.asked),
            lambda *_: None if rechecked is None else rechecked.certified,
            context,
            __version__ if is_this_build(stored.made_by) else received.version or __version__,
            stored.given or (),
            scope.author,
            violation=violation,
            scope=scope,
        )
    except InvalidViolationError as problem:
        _reject(stored, [f"violation: {problem}"])
    except ConfigError as problem:
        _reject(stored, [f"deployment: a node would refuse these settings: {problem}"])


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
        print_note(str(error))
        raise Exit(OPEN) from None


def _name_spec(stored: Report) -> str:
    return sanitize_line(name_spec(stored.spec.protocol, Source(stored.spec.name, stored.spec.text)))


def _reject(stored: Report, reasons: Sequence[str], errata: Sequence[Erratum] = ()) -> NoReturn:
    _print_findings(stored, REJECTED, reasons, errata)
    raise Exit(WRONG)


def _print_findings(stored: Report, verdict: str, findings: Sequence[str], errata: Sequence[Erratum] = ()) -> None:
    with handle_output_errors():
        print_prose("The verification has found:")
        for line in findings[:MAX_PRINTED_DIFFERENCES]:
            print_prose(f"  - {sanitize_line(line)}")
        if len(findings) > MAX_PRINTED_DIFFERENCES:
            print(f"  - and {len(findings) - MAX_PRINTED_DIFFERENCES} more")
        if errata:
            print_prose(
                f"These errata of {sanitize_line(stored.made_by)} may be the cause (see docs/errata.md):",
                *(f"  - {erratum.construct} (fixed in {erratum.fixed_in})" for erratum in errata),
                "That does not show that the report is unedited. Write it again with this version.",
            )
        print_prose(f"{_name_spec(stored)}: {verdict}")


def _describe_success(
    received: ReceivedReport, built: BuiltReport, rechecked: RecheckSummary | None, differing: Sequence[str]
) -> Iterator[str]:
    """Yield what is confirmed. The gaps are those of this version, so they include any that an earlier one omitted."""
    stored, width = received.report, measure_terminal(sys.stdout)
    yield "The report says:"
    yield f"  {sanitize_line(received.wording.format(stored.claims[0].text))}"
    yield from summarize_report(built.report, built.evidence, width)
    stated = list(list_failures(built.evidence))
    further = [finding for finding in list_failures(built.found) if finding not in stated]
    yield from format_list("Outside the scope of the report, this version finds", further, width)
    corrections = list_corrections(stored, built.report, built.found)
    yield from format_list(f"Corrected since {sanitize_line(stored.made_by)}", corrections, width)
    yield from format_list("Verified", _list_verified(stored, rechecked), width)
    if rechecked is not None:
        yield from (f"  {sanitize_line(line)}" for line in rechecked.found.method if line.startswith(NOT_VERIFIED))
    if rechecked is not None and rechecked.found.guarantees and not is_this_build(stored.made_by):
        titles = " and ".join(TITLES[entry.guarantee] for entry in rechecked.found.guarantees)
        yield f"  What it says about {titles} holds only for nodes that Oneleader generates from the spec."
    yield from format_list(f"{NOT_VERIFIED}, because they differ from what this version computes", differing, width)
    yield from format_list(NOT_VERIFIED, _list_unverifiable(received, built.evidence.protocol), width)


def _state_confirmation(stored: Report, differing: Sequence[str]) -> str:
    """Say that the report is accurate, which does not mean that its spec is correct."""
    if stored.standing is ClaimStatus.REFUTED:
        content = "the spec is violated"
    elif stored.standing is ClaimStatus.UNKNOWN:
        content = "its results are true but do not decide the whole spec"
    else:
        content = "its claims hold"
    caveat = ", although some details were not verified" if differing else ""
    return f"confirmed (the report is accurate, and {content}{caveat})"


def _list_verified(stored: Report, rechecked: RecheckSummary | None) -> Iterator[str]:
    if rechecked is not None:
        counted = rechecked.found.counted
        yield f"{counted.obligations} obligations were rebuilt from the spec and proved by {rechecked.found.solver}"
        if counted.refutations:
            yield f"{counted.refutations} SAT proofs verified"
    if stored.violation:
        yield "the counterexample was replayed"
    author = "" if is_this_build(stored.made_by) else f" of {stored.made_by}"
    yield f"the {'other ' if rechecked or stored.violation else ''}results{author} were computed again"


def _list_unverifiable(received: ReceivedReport, protocol: Protocol) -> Iterator[str]:
    inputs = received.report.author_inputs
    if received.report.standing is not ClaimStatus.REFUTED:
        for omitted in protocol.checks[len(received.report.checks) :]:
            yield f"the check `{omitted.name}`, which the report leaves out"
    if unfinished := received.report.unfinished:
        names = join_words(f"`{name}`" for name in unfinished)
        yield f"the further attempts for which the author had no time, and on which no claim rests ({names})"
    if is_released_text(protocol.name, protocol.source):
        yield f"that it applies to this version of the built-in spec `{protocol.name}`, which has changed"
    if received.measured:
        yield "how long the analysis took"
    if inputs.notes:
        yield "the author's notes"
    if inputs.settings is not None:
        yield "that the nodes run with the configuration"
    if inputs.environment is not None:
        yield "that the deployment is as the author describes it"
    if inputs.baseline is not None and not inputs.baseline.is_built_in:
        yield "that the baseline is an earlier version"
    yield from list_unrecorded_inputs(received.report)
