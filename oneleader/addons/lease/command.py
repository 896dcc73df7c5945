"""`oneleader lease`: analyze the lease settings of a third-party elector."""

import json
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

from click.exceptions import Exit

from oneleader.addons.lease.analysis import Analysis
from oneleader.addons.lease.as_json import analysis_to_json
from oneleader.addons.lease.as_text import format_analysis, format_condition, format_sources
from oneleader.addons.lease.checks import UndecidedError
from oneleader.addons.lease.client_go import KUBERNETES, analyze_client_go
from oneleader.addons.lease.config.programs import find_programs
from oneleader.addons.lease.electors import ELECTORS, Elector
from oneleader.addons.lease.options import LeaseOptions
from oneleader.addons.lease.report import (
    EXIT_UNDECIDED,
    ProgramReport,
    find_worst_status,
    list_sources,
    resolve_settings,
    select_relevant,
)
from oneleader.addons.lease.search import analyze_ttl
from oneleader.addons.lease.settings import Settings, SettingsError, format_duration, parse_drift, parse_milliseconds
from oneleader.api.results import ignore
from oneleader.cli.output.console import (
    fail,
    handle_output_errors,
    make_remark_printer,
    measure_width,
    print_prose,
    show_trace,
)
from oneleader.cli.output.formats import CHART
from oneleader.cli.shared.resume import open_run
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.table import BAD_INPUT
from oneleader.spec.source import MAX_FILE_BYTES, TextDecodeError, decode_text, read_text

STANDARD_INPUT = Path("-")


def run(options: LeaseOptions) -> None:
    with open_run(options, "lease", options.elector) as context:
        try:
            status = _analyze_and_print(options, context)
        except SettingsError as error:
            fail(_escape(str(error)))
        except UndecidedError as error:
            print_prose(f"oneleader: unknown: {error}", file=sys.stderr)
            status = EXIT_UNDECIDED
        raise Exit(status)


def _analyze_and_print(options: LeaseOptions, context: RunContext) -> int:
    elector = KUBERNETES if options.elector == KUBERNETES.name else ELECTORS[options.elector]
    _reject_foreign_options(options)
    overrides = _parse_overrides(options)
    settings = replace(elector.defaults, **overrides, drift=parse_drift(options.drift))
    if options.file is not None:
        reports = list(_analyze_file(options.file, settings, overrides, context))
        return _print_reports(reports, options.as_json)
    print_answers = ignore if options.as_json else _make_answer_printer(elector)
    analysis = _analyze(options, settings, context, print_answers)
    print_answers(analysis)
    if options.as_json:
        with handle_output_errors():
            print(json.dumps(analysis_to_json(elector, analysis, analysis.exit_status), indent=2))
    return analysis.exit_status


def _make_answer_printer(elector: Elector) -> Callable[[Analysis], None]:
    """Return a function that prints the lines of a growing analysis that it has not printed yet."""
    printed = 0

    def print_answers(analysis: Analysis) -> None:
        nonlocal printed
        with handle_output_errors():
            if not printed:
                _print_trace(analysis)
            for line in list(format_analysis(elector, analysis, width=measure_width()))[printed:]:
                print_prose(line, flush=True)
                printed += 1

    return print_answers


def _reject_foreign_options(options: LeaseOptions) -> None:
    if options.elector != KUBERNETES.name:
        kubernetes_only = {
            "--from": options.file is not None,
            "--renew": options.renew is not None,
            "--retry": options.retry is not None,
            "--release-on-cancel": options.release_on_cancel,
        }
        for option in (option for option, is_given in kubernetes_only.items() if is_given):
            raise SettingsError(f"{option} applies only to `lease kubernetes`; for {options.elector}, pass --ttl")
    if options.exact_ttl and not (options.elector in ELECTORS and ELECTORS[options.elector].clamps_ttl):
        raise SettingsError("--exact-ttl applies only to etcd and zookeeper, whose servers clamp the TTL")


def _parse_overrides(options: LeaseOptions) -> dict[str, Any]:
    """Return the settings given on the command line, by their field in `Settings`."""
    overrides: dict[str, Any] = {"release_on_cancel": True} if options.release_on_cancel else {}
    labels = {"duration": "--duration" if options.elector == KUBERNETES.name else "--ttl", "delay": "--api-delay"}
    for name in ("duration", "renew", "retry", "drain", "delay"):
        if (text := getattr(options, name)) is not None:
            try:
                # The other electors have no formulas, and the model checker rounds zero up to a whole time step.
                allow_zero = name == "drain" and options.elector == KUBERNETES.name
                overrides[name] = parse_milliseconds(text, allow_zero)
            except SettingsError as error:
                raise SettingsError(f"{labels.get(name, f'--{name}')}: {error}") from None
    return overrides


def _analyze(
    options: LeaseOptions, settings: Settings, context: RunContext, on_answer: Callable[[Analysis], None]
) -> Analysis:
    remark = make_remark_printer()
    if options.elector == KUBERNETES.name:
        context.report("checking for split brain")
        return analyze_client_go(settings, remark, context)
    elector = ELECTORS[options.elector]
    if elector.clamp(settings.duration) != settings.duration and not options.exact_ttl:
        ttl = format_duration(settings.duration)
        if elector.clamps_ttl:
            remark(f"{ttl} is outside the server's default limits; pass --exact-ttl if your server grants it")
        else:
            remark(f"{elector.adjustment}; assuming that your server accepts {ttl}")
    return analyze_ttl(elector, settings, options.exact_ttl, context, remark, on_answer)


def _analyze_file(
    file: Path, base: Settings, overrides: Mapping[str, int], context: RunContext
) -> Iterator[ProgramReport]:
    name = "standard input" if file == STANDARD_INPUT else str(file)
    scan, remark = find_programs(_read(file, name), name), make_remark_printer()
    analyze = cache(lambda settings: analyze_client_go(settings, remark, context))
    for note in scan.notes:
        remark(_escape(note))
    unused = select_relevant(scan.unused, overrides)
    for program in scan.programs:
        sources = list_sources(program, overrides)
        report = ProgramReport(
            program.name,
            name,
            program.line,
            sources,
            BAD_INPUT,
            unread=program.unread,
            unused=unused,
            related=program.related,
        )
        try:
            settings = resolve_settings(program, base, overrides, scan.hint)
        except SettingsError as error:
            yield replace(report, error=str(error))
            continue
        for note in program.notes:
            remark(_escape(note))
        context.report(_escape(f"checking {program.name or name}"))
        try:
            yield report.with_analysis(analyze(settings))
        except SettingsError as error:
            lines = [f"{name}:{program.line}: {error}", *format_sources(report, settings)]
            yield replace(report, error="\n".join(lines))
        except UndecidedError as error:
            yield replace(report, exit_status=EXIT_UNDECIDED, error=f"unknown: {error}")


def _read(file: Path, name: str) -> str:
    try:
        if file != STANDARD_INPUT:
            return read_text(file)
        if len(content := sys.stdin.buffer.read(MAX_FILE_BYTES + 1)) > MAX_FILE_BYTES:
            fail(f"{name}: the input is too large; the limit is {MAX_FILE_BYTES:,} bytes")
        return decode_text(content, name)
    except TextDecodeError as error:
        fail(str(error))
    except OSError as error:
        fail(f"{name}: {error.strerror or error}")


def _print_reports(reports: Sequence[ProgramReport], as_json: bool) -> int:
    status = find_worst_status(report.exit_status for report in reports)
    analyzed = [(report, report.analysis) for report in reports if report.analysis is not None]
    with handle_output_errors():
        if as_json and analyzed:
            worst = max((analysis for _, analysis in analyzed), key=lambda item: (item.exit_status, item.split_brain))
            print(json.dumps(analysis_to_json(KUBERNETES, worst, status, reports), indent=2))
        elif not as_json:
            for index, (report, analysis) in enumerate(analyzed):
                if len(reports) == 1:  # several charts would bury the verdicts
                    _print_trace(analysis)
                print_prose(("\n" if index else "") + _escape(report.name or report.file))
                print_prose(_escape("\n".join(format_sources(report, analysis.settings))))
                print_prose(*format_analysis(KUBERNETES, analysis, report, measure_width()), *format_condition(report))
    for report in reports:
        if report.error is not None:
            subject = f"cannot analyze {report.name}:\n  " if report.name else ""
            print_prose(_escape(f"oneleader: {subject}{report.error}"), file=sys.stderr)
    return status


def _escape(text: str) -> str:
    """Escape the control characters that a name or value from the file may contain."""
    return "".join(char if char.isprintable() or char == "\n" else ascii(char)[1:-1] for char in text)


def _print_trace(analysis: Analysis) -> None:
    if analysis.trace is not None:
        spec = analysis.trace.model.protocol.name
        print_prose(f"The chart shows split brain in {spec}, a model of the election library and its server.")
        print_prose("The variables and timers are those of the model. The verdict and its cause are below the chart.\n")
        show_trace(analysis.trace, CHART, cites_lines=False)
        print()
