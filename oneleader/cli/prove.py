"""`oneleader prove`: prove safety with an inductive invariant."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from click.exceptions import Exit

from oneleader.api.proving import FalseClauseError, ProofResult, plan_proof, reject_foreign_directory, run_proof
from oneleader.api.results import ignore
from oneleader.cli.annotations import annotate_proof
from oneleader.cli.batch import Emit, run_for_each_spec
from oneleader.cli.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    print_note,
    print_verdict,
    read,
    show_trace,
    write,
)
from oneleader.cli.distribution import count_cluster_cores
from oneleader.cli.formats import CHART
from oneleader.cli.options.proving import ProveOptions
from oneleader.cli.resume import open_run, refuse_inside
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.as_text import describe_safety
from oneleader.modelcheck.proof.result import Proof
from oneleader.modelcheck.proof.verdict_json import VIOLATED


def run(request: ProveOptions) -> None:
    """Prove each spec, or show why it is failure or what the proof lacks."""
    single_only = {
        "--out": request.out,
        "--invariant": request.invariant,
        "--clauses": request.clauses,
        "--resume": request.resume,
    }
    specs = (request.spec, *request.more_specs)
    run_for_each_spec(specs, request.as_json, single_only, lambda spec, emit: _run(replace(request, spec=spec), emit))


def _run(request: ProveOptions, emit: Emit) -> None:
    protocol = read(request.spec)
    _validate_outputs(request)
    sizes: list[Any] = [int(word) if word.isdecimal() else word for word in map(str.strip, request.sizes.split(","))]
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
            try:
                result = run_proof(
                    plan, context, ignore if request.quiet or request.progress is False else _announce_safety
                )
            except FalseClauseError as error:
                show_trace(error.counterexample.trace, CHART)
                raise
        _print(result, request)
        emit(result)
        annotate_proof(protocol, result)
        _write_outputs(result, request, context)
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


def _announce_safety(proof: Proof) -> None:
    print_note(f"{describe_safety(proof)}; now proving recovery")


def _print(result: ProofResult, request: ProveOptions) -> None:
    if request.as_json:
        for warning in result.warnings:
            print_note(warning)
        return
    with handle_output_errors():
        if result.failure is not None and result.failure.trace is not None:
            show_trace(result.failure.trace, CHART)
            print()
    print_verdict(result.summarize(verbose=request.verbose))


def _validate_outputs(request: ProveOptions) -> None:
    """Reject the paths that cannot be written before the proof starts."""
    refuse_inside(request.resume, request.out)
    if request.invariant is not None and not request.search:
        fail("--invariant cannot be combined with --no-search, which infers no invariant")
    if request.invariant is not None and (request.invariant.is_dir() or not request.invariant.parent.is_dir()):
        fail(f"--invariant: cannot write to {request.invariant}; expected a file in an existing directory")
    if request.out is not None:
        with exit_on_error(str(request.out)):
            reject_foreign_directory(request.out)


def _write_outputs(result: ProofResult, request: ProveOptions, context: RunContext) -> None:
    """Write the invariant and the certificate, or say why there is none."""
    if result.answer == VIOLATED:
        if request.out is not None:
            print(f"  a property is violated, so no certificate was written to {request.out}", file=sys.stderr)
        return
    if request.invariant is not None:
        if result.proof.counters is not None:
            reason = "the invariant does not fit the spec, because the proof replaces its vote counters"
            print(f"  {reason}, so {request.invariant} was not written; use --out", file=sys.stderr)
        elif result.invariant:
            write(request.invariant, result.invariant)
        else:
            print(f"  no invariant was found, so {request.invariant} was not written", file=sys.stderr)
    if request.out is None:
        return
    if not result.proof.is_certifiable:
        stale_note = " (it still contains an older one)" if request.out.exists() else ""
        reason = "nothing was proved" if result.proof.reduced is None else "only some properties were proved"
        print(f"  {reason}, so no certificate was written to {request.out}{stale_note}", file=sys.stderr)
        return
    try:
        with exit_on_error(str(request.out)):
            result.save_certificate(request.out, context, keep_cnf=request.keep_cnf)
    except KeyboardInterrupt:
        print(f"  interrupted, so no certificate was written to {request.out}", file=sys.stderr)
        raise
    print(f"  saved the certificate; to verify it, run: oneleader recheck {request.out}", file=sys.stderr)
