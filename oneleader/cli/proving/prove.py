"""`oneleader prove`: prove safety with an inductive invariant."""

import math
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager
from dataclasses import replace

from click.exceptions import Exit

from oneleader.api.guarantees import describe_peer_restoring
from oneleader.api.proving import (
    FalseClauseError,
    ProofListener,
    ProofResult,
    plan_proof,
    run_proof,
)
from oneleader.cli.options.proving import ProveOptions
from oneleader.cli.output.annotations import annotate_proof
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    measure_width,
    print_note,
    print_prose,
    print_verdict,
    read,
    show_context,
    show_trace,
)
from oneleader.cli.output.formats import CHART
from oneleader.cli.output.progress import open_announcer
from oneleader.cli.output.proof_progress import measure_interim_width, print_interim, skip_repeats
from oneleader.cli.output.stages import list_stages
from oneleader.cli.proving.clause_file import ClauseFile
from oneleader.cli.shared.batch import Emit, run_for_each_spec
from oneleader.cli.shared.distribution import count_cluster_cores
from oneleader.cli.shared.resume import open_run
from oneleader.cli.shared.time_limit import get_default_seconds
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.explain.clause_check import ClauseResult
from oneleader.modelcheck.proof.explain.findings import Announcement
from oneleader.modelcheck.proof.trusted.answers import UNKNOWN, VIOLATED
from oneleader.modelcheck.render.facts import Summary
from oneleader.modelcheck.render.proof.as_text import describe_announcement, summarize_proof
from oneleader.spec.shell import quote_path

OPTIONAL_SHARE = 0.85
"""The share of the default time limit within which optional work may run. The checks of the verdict need the rest."""


def run(request: ProveOptions) -> None:
    """Prove each spec, or show why it is wrong or what the proof lacks."""
    single_only = {
        "--out": request.out,
        "--invariant": request.invariant,
        "--clauses": request.clauses,
        "--resume": request.resume,
    }
    specs = (request.spec, *request.more_specs)
    run_for_each_spec(specs, request.as_json, single_only, lambda spec, emit: _run(replace(request, spec=spec), emit))


def choose_optional_deadline(request: ProveOptions) -> float:
    """Return the moment at which optional work ends. A certificate does not depend on the speed of the machine."""
    is_plain = request.sizes is None and request.recovery_seconds is None and request.out is None
    return time.monotonic() + OPTIONAL_SHARE * get_default_seconds() if is_plain else math.inf


def _run(request: ProveOptions, emit: Emit) -> None:
    deadline = choose_optional_deadline(request)
    protocol = read(request.spec)
    _validate_outputs(request)
    words = None if request.sizes is None else map(str.strip, request.sizes.split(","))
    sizes = None if words is None else [int(word) if word.isdecimal() else word for word in words]
    with open_run(request, "prove", protocol.source.sha256) as local, _use_cluster(local, request.on) as context:
        with exit_on_error(str(request.clauses or request.spec)):
            plan = plan_proof(
                protocol,
                sizes=sizes,
                clauses=request.clauses,
                search=request.search,
                use_stored=not request.fresh,
                network=request.network,
                faults=request.faults,
                query_seconds=request.seconds,
                search_seconds=request.search_seconds,
                recovery_seconds=request.recovery_seconds,
            )
            plan = replace(plan, options=replace(plan.options, optional_deadline=deadline))
            clause_file = ClauseFile(request, plan)
            try:
                with list_stages(request.verbose) as on_stage, open_announcer(request.progress) as show:
                    listener = _make_listener(request, clause_file, emit, show)
                    result = run_proof(plan, replace(context, on_stage=on_stage), listener)
            except FalseClauseError as error:
                show_trace(error.counterexample.trace, CHART)
                raise
        _print(result, request)
        emit(result)
        annotate_proof(protocol, result)
        _write_outputs(result, request, clause_file, context)
        raise Exit(result.exit_status)


@contextmanager
def _use_cluster(local: RunContext, address: str | None) -> Iterator[RunContext]:
    """Yield a context for the `--on` cluster, if any. Exit with status 2 if the cluster is unavailable or fails."""
    with count_cluster_cores(address, local.jobs):
        try:
            yield replace(local, is_on_cluster=address is not None)
        except BrokenProcessPool as error:
            if address is None:
                raise
            fail(f"--on: the cluster has failed: {error}")


def _make_listener(
    request: ProveOptions, clause_file: ClauseFile, emit: Emit, show: Callable[[str], None]
) -> ProofListener:
    is_silent = request.quiet or request.progress is False

    def announce(announcement: Announcement) -> None:
        print_note(describe_announcement(announcement))

    def show_clause(result: ClauseResult) -> None:
        # Only the result has a chart, because it would otherwise appear several times.
        show(result.describe() + ("" if result.failure is None else " (Ctrl-C shows a counterexample)"))

    @skip_repeats
    def show_interim(result: ProofResult) -> None:
        if not is_silent and result.answer == UNKNOWN:
            print_interim(result, "Ctrl-C keeps what it has found and says what is missing")
            clause_file.save_interim(result)

    def show_proof(result: ProofResult) -> None:
        heading = "the proof has ended, and the spec's checks search what it leaves open; Ctrl-C keeps this result"
        print_note("\n".join((heading, "", *_summarize(result, request, measure_interim_width()).context)))

    def keep_partial_result(result: ProofResult) -> None:
        print_note("interrupted; this is the result so far")
        _print(result, request)
        emit(result)
        if result.answer != VIOLATED:
            clause_file.save(result)

    # The verdict must not depend on --quiet, so an unfinished proof is examined in any case.
    if is_silent:
        return ProofListener(None, show_interim, keep_partial_result)
    return ProofListener(announce, show_interim, keep_partial_result, show_clause, show_proof)


def _print(result: ProofResult, request: ProveOptions) -> None:
    if request.as_json:
        for warning in result.warnings:
            print_note(warning)
        return
    trace, width = None if result.shown_failure is None else result.shown_failure.trace, measure_width()
    if request.verbose:
        if trace is not None:
            with handle_output_errors():
                show_trace(trace, CHART)
                print()
        print_verdict(result.summarize(verbose=True, width=width))
        return
    summary = _summarize(result, request, width)
    show_context(summary.context, trace)
    print_verdict(result.qualify(summary.conclusion))


def _summarize(result: ProofResult, request: ProveOptions, width: int) -> Summary:
    arguments = quote_path(request.spec) + (f" --clauses {quote_path(request.clauses)}" if request.clauses else "")
    proof, restoring = result.proof, describe_peer_restoring(result.proof.original, result.proof.guarantees)
    return summarize_proof(
        proof, result.shown_failure, result.warnings, result.found_count, arguments, width, restoring, result.table
    )


def _validate_outputs(request: ProveOptions) -> None:
    """Reject the paths that cannot be written before the proof starts."""
    if request.invariant is not None and not request.search:
        fail("--invariant cannot be combined with --no-search, which infers no invariant")
    if request.invariant is not None and (request.invariant.is_dir() or not request.invariant.parent.is_dir()):
        fail(f"--invariant: cannot write to {request.invariant}; expected a file in an existing directory")


def _write_outputs(result: ProofResult, request: ProveOptions, clause_file: ClauseFile, context: RunContext) -> None:
    """Write the invariant and the certificate, or say why there is none."""
    if result.answer == VIOLATED:
        if request.out is not None:
            print_prose(f"  a property is violated, so no certificate was written to {request.out}", file=sys.stderr)
        return
    clause_file.save(result)
    if request.out is None:
        return
    if not result.proof.is_certifiable:
        stale_note = " (it still contains an older one)" if request.out.exists() else ""
        reason = "nothing was proved" if result.proof.reduced is None else "only some properties were proved"
        print_prose(f"  {reason}, so no certificate was written to {request.out}{stale_note}", file=sys.stderr)
        return
    try:
        with exit_on_error(str(request.out)):
            result.save_certificate(request.out, context, keep_cnf=request.keep_cnf)
    except KeyboardInterrupt:
        print_prose(f"  interrupted, so no certificate was written to {request.out}", file=sys.stderr)
        raise
    print_prose(
        f"  saved the certificate; to verify it, run: oneleader recheck {quote_path(request.out)}", file=sys.stderr
    )
