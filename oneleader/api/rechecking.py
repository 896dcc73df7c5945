"""Verify a proof certificate."""

import time
from dataclasses import replace
from os import PathLike
from pathlib import Path
from typing import Any

from oneleader.api.errors import (
    InputError,
    MissingDependencyError,
    make_run,
    public,
    require_child_processes,
    require_positive,
)
from oneleader.api.generability import find_generation_obstacle
from oneleader.api.results import Progress, Result, ignore
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.words import COLUMNS
from oneleader.modelcheck.proof.trusted.answers import EXIT_STATUS
from oneleader.modelcheck.proof.trusted.certificate.manifest import InvalidCertificateError
from oneleader.modelcheck.proof.trusted.certificate.recheck import CertificateVerdict, recheck_answer
from oneleader.modelcheck.proof.trusted.certificate.recheck import recheck as recheck_directory
from oneleader.modelcheck.proof.trusted.certificate.verify_size import Cvc5Options, SizeCheckResult
from oneleader.modelcheck.proof.trusted.runtime_models.claims import describe_missing_node
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.render.proof.recheck_json import recheck_to_json
from oneleader.modelcheck.render.proof.recheck_text import describe_recheck
from oneleader.spec.protocol import Protocol


class RecheckResult(Result):
    """The result of `recheck`. Its `answer` is `"holds"`, `"does not hold"` or `"not confirmed"`."""

    def __init__(self, rechecked: CertificateVerdict, protocol: Protocol | None, seconds: float) -> None:
        self.rechecked = rechecked
        self.protocol = protocol
        self.seconds = seconds

    @property
    def answer(self) -> str:
        return recheck_answer(self.rechecked)

    @property
    def exit_status(self) -> int:
        return EXIT_STATUS[self.answer]

    @property
    def problems(self) -> list[str]:
        """The reasons why the certificate does not hold or was not confirmed."""
        return [*self.rechecked.wrong, *self.rechecked.open]

    @property
    def not_decided(self) -> list[str]:
        """The names of the spec's properties that the certificate does not claim."""
        return list(self.rechecked.not_decided)

    def to_json(self) -> dict[str, Any]:
        return recheck_to_json(self.rechecked, self.protocol, self.seconds)

    def to_text(self, *, columns: int = COLUMNS) -> str:
        verdict = self.rechecked
        # A certificate does not record the name of its spec's file.
        if self.protocol is not None and self.protocol.source.sha256 == verdict.spec_sha256:
            verdict = replace(verdict, protocol=self.protocol.title)
        return "".join(f"{line}\n" for line in describe_recheck(verdict, self.seconds, columns))


@public
def recheck(
    certificate: str | PathLike[str],
    protocol: Protocol | None = None,
    *,
    query_seconds: float = 30.0,
    proofs: str | PathLike[str] | None = None,
    progress: Progress = ignore,
) -> RecheckResult:
    """Verify a certificate with a second solver, cvc5, without trusting anything in it.

    Args:
        certificate: The certificate's directory.
        protocol: The spec that the certificate must be about. Comments, layout and checks may differ.
        query_seconds: The time limit for each solver query.
        proofs: A new directory in which to store cvc5's own proofs.
        progress: Called with a line after each cluster size.

    Raises:
        InputError: The directory does not hold a certificate.
        MissingDependencyError: cvc5 is not installed. The `recheck` extra provides it.
        OSError: A file cannot be read or written.
    """
    return run_recheck(
        Path(certificate), protocol, query_seconds, None if proofs is None else Path(proofs), make_run(progress)
    )


def run_recheck(
    certificate: Path, protocol: Protocol | None, query_seconds: float, proofs: Path | None, run: RunContext
) -> RecheckResult:
    """Do the work of `recheck` as a part of `run`."""
    require_child_processes()
    require_positive("query_seconds", query_seconds)

    def report_size(size: SizeCheckResult) -> None:
        if size.obligations:
            refutations = f", {size.refutations} SAT proofs verified" if size.refutations else ""
            line = f"{size.description}: {size.confirmed} of {size.obligations} obligations confirmed{refutations}"
            run.report(line)
            run.keep(size.description, line)
        for problem in size.wrong:
            run.keep(problem, problem)

    solving = Cvc5Options(query_seconds, run, proofs)
    began = time.monotonic()
    try:
        rechecked = recheck_directory(certificate, protocol, solving, report_size)
    except (InvalidCertificateError, FileExistsError) as problem:
        raise InputError(str(problem)) from None
    except MissingSolverError as problem:
        raise MissingDependencyError(str(problem)) from None
    return RecheckResult(withdraw_vacuous_guarantees(rechecked), protocol, time.monotonic() - began)


def withdraw_vacuous_guarantees(verdict: CertificateVerdict) -> CertificateVerdict:
    """Remove from a verdict the guarantees about generated nodes, if its spec cannot have such nodes.

    An old certificate can list such guarantees. Its claims about the spec itself are unaffected.
    """
    if not verdict.guarantees or verdict.spec is None or (obstacle := find_generation_obstacle(verdict.spec)) is None:
        return verdict
    withdrawn = tuple(describe_missing_node(result.guarantee, obstacle) for result in verdict.guarantees)
    nothing_left = (
        () if verdict.claims else ("the certificate claims only guarantees of nodes that cannot be generated",)
    )
    return replace(
        verdict, guarantees=(), left_open=(*verdict.left_open, *withdrawn), wrong=(*verdict.wrong, *nothing_left)
    )
