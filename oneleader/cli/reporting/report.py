"""`oneleader report`: write a verification report as HTML, Markdown or PDF."""

import math
import shlex
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import msgspec
from click.exceptions import Exit

from oneleader.api.proving import ProofListener, ProofResult, add_clauses, validate_sizes
from oneleader.cli.options.reporting import ALL, FORMATS, PARTS, ReportOptions
from oneleader.cli.options.shared import PRODUCTION
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    measure_terminal,
    print_note,
    print_prose,
    require_output,
    write,
)
from oneleader.cli.output.proof_progress import print_interim, skip_repeats
from oneleader.cli.reporting.build import EXIT_UNKNOWN, build_report
from oneleader.cli.reporting.configured_scope import require_within_scope
from oneleader.cli.reporting.inputs import read_author_inputs, read_without_directory
from oneleader.cli.shared.repetition import iter_option_words
from oneleader.cli.shared.resume import open_run
from oneleader.cli.shared.time_limit import choose_deadline, format_continuation
from oneleader.modelcheck.base.run import Origin, RunContext
from oneleader.modelcheck.decide.time_limit import TimeLimit
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.search.default_sizes import choose_proof_sizes
from oneleader.modelcheck.proof.trusted.answers import UNKNOWN
from oneleader.modelcheck.proof.trusted.encode.satisfiable import require_satisfiable_sizes
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.render.proof.as_text import describe_announcement
from oneleader.modelcheck.search.known_specs import is_known_to_pass
from oneleader.outputs import kinds
from oneleader.report.build import CHECKS, COMPARISON, FIRST_CHECK, REFUTATIONS
from oneleader.report.certificates import DEFAULT_OPTIONS, PROOF, FalseClauseError, start_certificate
from oneleader.report.html import render_page
from oneleader.report.markdown import render_markdown
from oneleader.report.model import (
    AuthorInputs,
    ClaimStatus,
    Report,
    StepDuration,
)
from oneleader.report.pdf import PdfError, find_browser, render_pdf
from oneleader.report.summary import state_answer, summarize_report
from oneleader.report.wording import load_wording
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.spec.builtin import name_spec
from oneleader.spec.formatting.render import sanitize_line
from oneleader.spec.protocol import Protocol
from oneleader.spec.shell import quote_path

HTML, MARKDOWN, PDF = FORMATS
PROOF_SHARE, CHECKS_SHARE = 0.65, 0.25
"""The share of the time limit after which the proof ends, and the least that the later work gets."""


def run(request: ReportOptions) -> None:
    """Write a report, or verify one with `--check`. A report is written even if the spec is violated."""
    if request.check is not None:
        from oneleader.cli.reporting.verify import check_report

        check_report(request)
    for option, seconds in (("recovery-time", request.recovery_seconds), ("search-time", request.search_seconds)):
        if seconds is not None and not seconds > 0:
            fail(f"--{option}: expected more than 0 seconds")
    spec = request.spec or PRODUCTION
    protocol = read_without_directory(spec)
    form = request.format or _infer_format(request.out)
    out = request.out or Path(f"{protocol.name}-report.{form}")
    if out.is_dir() or not out.parent.is_dir():
        fail(f"--out: cannot write to {out}; expected a file in an existing directory")
    require_output(out, kinds.REPORT)
    author = read_author_inputs(request, protocol)
    if form == PDF:
        _require_browser()
    with open_run(request, "report", protocol.source.sha256) as context:
        origin = Origin(Path(spec), protocol.source.text)
        _write_report(protocol, author, form, out, request, replace(context, origin=origin))


def _write_report(
    protocol: Protocol, author: AuthorInputs, form: str, out: Path, request: ReportOptions, context: RunContext
) -> None:
    requested_parts = frozenset(PARTS if ALL in request.parts else request.parts)
    requested_parts |= {COMPARISON} if request.given else set()
    requested_parts |= set() if request.search_seconds is None else {FIRST_CHECK}
    options = _choose_proof_options(protocol, request)
    if request.sizes is not None:
        author = msgspec.structs.replace(author, nodes=options.sizes)
    limit, proof_deadline = _divide_time(protocol, request, requested_parts)
    with exit_on_error(str(request.clauses)):
        extended = None if request.clauses is None else add_clauses(protocol, request.clauses)
    try:
        with (
            _keep_results(request) as (on_result, listener),
            start_certificate(
                protocol, context, REFUTATIONS in requested_parts, options, extended, listener, proof_deadline, limit
            ) as certify,
        ):
            built = build_report(
                protocol,
                requested_parts,
                certify,
                context,
                given=request.given,
                author=author,
                limit=limit,
                on_result=on_result,
            )
        if built.found.deployment is not None and not built.table.exit_status:
            with exit_on_error():
                require_within_scope(protocol, str(request.spec or PRODUCTION), built.found.deployment, context)
    except ConfigError as problem:
        fail(f"--config: {request.config}: {problem}")
    except FalseClauseError as clause:
        command = _format_prove_command(request)
        fail(f"--clauses: a run violates the clause `{clause}`; correct or remove it. To see the run: {command}")
    context.report(f"writing {out}")
    report = built.report
    write(out, _render(form, report, built.certificate, built.measured), kinds.REPORT)
    if out.is_file():
        with handle_output_errors():
            print_prose(sanitize_line(load_wording().format(report.claims[0].text)))
            print_prose(*summarize_report(report, built.evidence, measure_terminal(sys.stdout), is_for_author=True))
            if report.unfinished:
                words = iter_option_words(request, ("spec", "total_seconds", "progress", "jobs"))
                command = format_continuation(("report", request.spec or PRODUCTION, *words), request.jobs)
                print_prose(f"The time limit has left some results out. To add them, run: {command}")
            if report.standing is ClaimStatus.CHECKED and PROOF not in limit.unfinished:
                print_prose(f"To see why there is no proof, run: {_format_prove_command(request)}")
            next_step = f" A reviewer can verify it with: oneleader report --check {quote_path(out)}"
            print_prose(f"Saved the report to {out}.{next_step if form == HTML else ''}")
            print_prose(f"{sanitize_line(name_spec(protocol.name, protocol.source))}: {state_answer(report)}")
    raise Exit(built.table.exit_status)


def _divide_time(protocol: Protocol, request: ReportOptions, parts: frozenset[str]) -> tuple[TimeLimit, float]:
    """Return the limit of the report and the end of its proof. A proof that the user describes has only its own."""
    deadline = choose_deadline(request.total_seconds, has_default=request.resume is None and CHECKS not in parts)
    now = time.monotonic()
    seconds = deadline - now
    wishes = request.sizes, request.clauses, request.search_seconds, request.recovery_seconds
    # The checks of a built-in spec are known to end. Its search for an invariant may take many minutes, like any other.
    ends_required = request.total_seconds is not None or not is_known_to_pass(protocol)
    if request.total_seconds is None and (REFUTATIONS in parts or any(wish is not None for wish in wishes)):
        return TimeLimit(deadline, reserve=seconds, ends_required=ends_required), math.inf
    return TimeLimit(deadline, reserve=CHECKS_SHARE * seconds, ends_required=ends_required), now + PROOF_SHARE * seconds


def _format_prove_command(request: ReportOptions) -> str:
    clauses = () if request.clauses is None else ("--clauses", str(request.clauses))
    sizes = () if request.sizes is None else ("--nodes", request.sizes)
    return shlex.join(("oneleader", "prove", str(request.spec or PRODUCTION), *clauses, *sizes))


def _choose_proof_options(protocol: Protocol, request: ReportOptions) -> ProofOptions:
    options = replace(
        DEFAULT_OPTIONS, sizes=choose_proof_sizes(protocol), recovery_seconds=request.recovery_seconds or math.inf
    )
    if request.search_seconds is not None:
        options = replace(options, search_seconds=request.search_seconds, search_cpu_seconds=math.inf)
    if request.sizes is not None:
        with exit_on_error():
            words = map(str.strip, request.sizes.split(","))
            options = replace(
                options, sizes=validate_sizes([int(word) if word.isdecimal() else word for word in words])
            )
            for size in options.sizes:
                require_satisfiable_sizes(protocol, expand_size(protocol, size))
    return options.with_optional_work(
        are_sizes_given=request.sizes is not None, has_recovery_limit=request.recovery_seconds is not None
    )


@contextmanager
def _keep_results(request: ReportOptions) -> Iterator[tuple[Callable[[str], None], ProofListener]]:
    """Provide the receivers of the results of the checks and of the proof. Ctrl-C prints all that they have."""
    lines: list[str] = []

    @skip_repeats
    def show_interim(result: ProofResult) -> None:
        if request.progress is not False and result.answer == UNKNOWN:
            print_interim(result, "--search-time would limit it")

    def keep_open_properties(result: ProofResult) -> None:
        if result.not_decided:
            lines.append(f"not proved for all sizes: {', '.join(map(name_property, result.not_decided))}")

    try:
        yield (
            lines.append,
            ProofListener(lambda news: lines.append(describe_announcement(news)), show_interim, keep_open_properties),
        )
    except KeyboardInterrupt:
        results = dict.fromkeys(lines) or ["nothing is decided"]
        print_note("\n  ".join(("interrupted, so no report was written; this is the result so far", *results)))
        print_note("to get a report without waiting for a proof, pass --search-time")
        raise


def _infer_format(out: Path | None) -> str:
    """Infer the format from the file extension. The default is HTML."""
    extension = "" if out is None else out.suffix.lower().removeprefix(".")
    return {"markdown": MARKDOWN}.get(extension, extension if extension in FORMATS else HTML)


def _require_browser() -> None:
    """Exit with status 3 before any work is done if there is no browser to render a PDF with."""
    try:
        find_browser()
    except PdfError as error:
        print_note(str(error))
        raise Exit(EXIT_UNKNOWN) from None


def _render(form: str, report: Report, certificate: bytes, measured: tuple[StepDuration, ...]) -> bytes:
    if form == MARKDOWN:
        return render_markdown(report, measured).encode()
    if form == HTML:
        return render_page(report, certificate, measured).encode()
    try:
        return render_pdf(render_page(report, b"", measured, unfolded=True))
    except PdfError as error:
        print_note(str(error))
        raise Exit(EXIT_UNKNOWN) from None
