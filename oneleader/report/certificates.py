"""Obtain a report's certificate, either by running the prover or by rechecking the one in a received report."""

import math
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from pathlib import Path

from oneleader import __version__
from oneleader.api.generability import find_generation_obstacle
from oneleader.api.proving import ProofListener, ProofPlan, ProofSession
from oneleader.modelcheck.base.budgets import REQUESTED_PROOF_SECONDS
from oneleader.modelcheck.base.jobs import start_on_free_core
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.known_proofs import recall_proofs
from oneleader.modelcheck.decide.proof_plan import enter_proof
from oneleader.modelcheck.decide.run_files import InvalidViolationError, write_violation
from oneleader.modelcheck.decide.time_limit import TimeLimit
from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved
from oneleader.modelcheck.evidence.scopes import list_safety_questions, proves_size
from oneleader.modelcheck.proof.explain.facts import Induction, state_recovery
from oneleader.modelcheck.proof.explain.findings import Announcement
from oneleader.modelcheck.proof.explain.write_certificate import CertificateOptions, save_certificate
from oneleader.modelcheck.proof.purpose import Purpose
from oneleader.modelcheck.proof.search.attempts import ProofOptions, list_restricted_groups
from oneleader.modelcheck.proof.trusted.certificate.manifest import (
    CertificateContents,
    InvalidCertificateError,
    read_manifest,
)
from oneleader.modelcheck.proof.trusted.certificate.recheck import CertificateVerdict, recheck
from oneleader.modelcheck.proof.trusted.certificate.verify_size import Cvc5Options, SizeCheckResult
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.networks import includes_own_network
from oneleader.modelcheck.proof.trusted.recovery.schedule import find_unsupported
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.runtime_models.claims import TITLES
from oneleader.modelcheck.proof.trusted.scope import ANY, Assumptions, expand_size
from oneleader.modelcheck.search.known_specs import is_known_to_pass
from oneleader.report.archive import InvalidArchiveError, pack_directory, unpack
from oneleader.report.checker import read_violation
from oneleader.report.collect import CertificateArchive, Certify, ProverResult, ProverViolation
from oneleader.report.model import StepDuration
from oneleader.spec.analysis.exclusion import find_standard_exclusion
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import read_text
from oneleader.spec.typechecking.typecheck import check

DEFAULT_OPTIONS = ProofOptions.within_cpu(REQUESTED_PROOF_SECONDS)
PROOF = "proof"
"""The name under which a time limit notes that it has ended the proof."""
REPETITION_SECONDS = 12.0
"""The time for repeating an earlier proof of fewer sizes, once the attempt at all of them has run out of time."""
OTHER_WORLD = "the certificate assumes a different network or different faults than the spec"
"""Such a certificate may be valid, but it does not support the report's claims."""


class FalseClauseError(Exception):
    """The user's clause with this name is false in a reachable state, which says nothing about the spec."""


def name_certificate(protocol: Protocol) -> str:
    """Return the name of the certificate's directory."""
    return f"{protocol.name}-certificate"


def build_certificate(
    protocol: Protocol,
    run: RunContext,
    refutations: bool = False,
    options: ProofOptions = DEFAULT_OPTIONS,
    extended: Protocol | None = None,
    listener: ProofListener = ProofListener(),
    deadline: float = math.inf,
) -> ProverResult:
    """Run the prover and return the certificate, a violation, or None if nothing is decided.

    `extended` is the spec with the clauses that the user has given. The `listener` receives the results so far.
    The certificate has what is proved at the `deadline`.

    Raises:
        FalseClauseError: A run violates one of those clauses.
        MissingSolverError: The solver is not available.
    """
    plan = ProofPlan(
        protocol, extended or protocol, None, options, use_stored=True, purpose=Purpose(is_standalone=False)
    )
    session = ProofSession(plan, listener, run)
    task = session.task
    try:
        proof, failure = session.prove(run.labelled("proof"), deadline)
    except UnprovableError:
        return None
    if failure is not None:
        assert failure.trace is not None
        clauses = {item.name for item in task.protocol.properties} - {item.name for item in protocol.properties}
        if failure.trace.violation is not None and failure.trace.violation.property in clauses:
            raise FalseClauseError(failure.trace.violation.property)
        text = write_violation(failure.trace)
        with suppress(InvalidViolationError):  # The run must be shown even if no bounds contain it.
            return read_violation(text, protocol)  # This is what a reader computes.
        return ProverViolation(failure.trace, text)
    proof = session.restore_original(proof)
    is_finished = time.monotonic() < deadline
    enter_proof(session.inquiry, proof, is_finished=is_finished)
    known = () if is_finished else _list_known_sizes(protocol, options, run)
    if known != options.sizes and not all(size.proved for size in proof.sizes if size.size in known):
        end = time.monotonic() + REPETITION_SECONDS
        return build_certificate(protocol, run, refutations, replace(options, sizes=known), extended, listener, end)
    if not proof.is_certifiable:
        return None
    with tempfile.TemporaryDirectory() as temp_dir:
        folder = Path(temp_dir) / name_certificate(protocol)
        run.report("writing the certificate")
        save_certificate(proof, folder, __version__, run.quiet(), CertificateOptions(refutations, times=False))
        return CertificateArchive(
            read_manifest(folder), proof.protocol, pack_directory(folder, folder.name), tuple(_list_solver_times(proof))
        )


def _list_known_sizes(protocol: Protocol, options: ProofOptions, run: RunContext) -> tuple[int | None, ...]:
    proofs = recall_proofs(protocol, run)
    return tuple(size for size in options.sizes if proves_size(protocol, proofs, expand_size(protocol, size)))


@immutable
class _TimedResult:
    result: ProverResult
    is_cut_short: bool


@contextmanager
def start_certificate(
    protocol: Protocol,
    run: RunContext,
    refutations: bool,
    options: ProofOptions = DEFAULT_OPTIONS,
    extended: Protocol | None = None,
    listener: ProofListener = ProofListener(),
    deadline: float = math.inf,
    limit: TimeLimit | None = None,
) -> Iterator[Certify]:
    """Provide `build_certificate` for a spec, and note in the `limit` if the `deadline` ends it.

    If the spec is built in or was proved before, or if time is short, the work starts on a free core.
    """

    def build(own: ProofListener, within: RunContext) -> _TimedResult:
        result = build_certificate(protocol, within, refutations, options, extended, own, deadline)
        return _TimedResult(result, time.monotonic() >= deadline)

    def build_ahead(emit: Callable[[_TimedResult | Announcement], None], ahead: RunContext) -> None:
        emit(build(ProofListener(on_proved=listener.on_proved and emit), ahead))

    def follow(waiting: RunContext) -> _TimedResult:
        for news in () if job is None else job.follow(waiting):
            if isinstance(news, _TimedResult):
                return news
            assert listener.on_proved is not None
            listener.on_proved(news)
        return build(listener, waiting)  # If the job has failed, the second attempt raises its error.

    def finish(_: Protocol, waiting: RunContext) -> ProverResult:
        timed = follow(waiting)
        if timed.is_cut_short and limit is not None:
            limit.unfinished.add(PROOF)
        return timed.result

    is_ahead = deadline < math.inf or is_known_to_pass(protocol) or bool(_list_known_sizes(protocol, options, run))
    with start_on_free_core(build_ahead, run, unwinds=True) if is_ahead else nullcontext() as job:
        yield finish


def state_sizes(claimed: CertificateContents, protocol: Protocol, nodes: Sequence[int]) -> list[Fact]:
    """Return what a certificate proves for some sizes from two upward, and for any number of nodes."""
    manifest = claimed.manifest
    facts: list[Fact] = []
    proved = {group.without: () for group in list_restricted_groups(protocol, claimed.groups[0].assumptions)} | {
        group.assumptions.without: group.claims.proved for group in claimed.groups
    }  # A certificate leaves out a group of properties that has no proof at all.
    for size in (*nodes, None):
        is_proved = all({str(size), ANY}.intersection(sizes) for sizes in proved.values())
        detail = Induction(manifest.solver, obstacle="" if is_proved else "the certificate does not cover this size")
        for name, scope in list_safety_questions(protocol, expand_size(protocol, size)):
            subject = name, scope, Method.INDUCTION
            facts.append(
                Proved(*subject, detail=detail) if is_proved else Open(*subject, detail.obstacle, detail=detail)
            )
        recovery = {found.goal: replace(found, size=size) for found in manifest.recovery if found.size in (size, None)}
        facts += state_recovery(protocol, recovery.values())
    return facts


def _list_solver_times(proof: Proof) -> Iterator[StepDuration]:
    """Yield the solver time of each proof obligation."""
    for part in proof.parts:
        for size in part.sizes:
            for answer in size.answers:
                yield StepDuration(
                    what=f"{proof.solver}, {size.description}: {answer.file.title}", seconds=round(answer.seconds, 2)
                )


@immutable
class RecheckSummary:
    """The result of rechecking a certificate with a second solver.

    `wrong` lists the reasons to reject the certificate. If there are any, `certified` is None.
    """

    certified: CertificateArchive | None
    found: CertificateVerdict
    wrong: tuple[str, ...] = ()


def recheck_archive(content: bytes, protocol: Protocol, seconds: float, run: RunContext) -> RecheckSummary:
    """Extract a certificate from its archive and recheck it against `protocol`.

    Raises:
        InvalidArchiveError: The archive does not contain a readable certificate.
        MissingSolverError: The solver is not available.
        OSError: The files cannot be written.
    """

    def report_progress(size: SizeCheckResult) -> None:
        run.report(f"{size.description}: {size.confirmed} of {size.obligations} obligations confirmed")

    with tempfile.TemporaryDirectory() as temp_dir:
        folder = unpack(content, Path(temp_dir))
        try:
            result = recheck(folder, protocol, Cvc5Options(seconds, run), report_progress)
        except InvalidCertificateError as problem:
            raise InvalidArchiveError(str(problem).replace(f"{temp_dir}/", "")) from None
        if result.wrong:
            return RecheckSummary(None, result, result.wrong)
        if (standard := find_standard_exclusion(protocol)) and result.spec and result.spec.source.omits_exclusion:
            return RecheckSummary(None, result, (f"the certificate does not list `{standard.name}`",))
        if result.guarantees and (obstacle := find_generation_obstacle(protocol)) is not None:
            return RecheckSummary(None, result, _explain_missing_node(result, obstacle))
        claimed = read_manifest(folder)
        if not _covers_spec_environment(claimed, protocol):
            return RecheckSummary(None, result, (OTHER_WORLD,))
        whole = check(replace(protocol.source, text=read_text(folder / "proof.elect")))[0]
        return RecheckSummary(CertificateArchive(claimed, whole, content), result)


def _explain_missing_node(result: CertificateVerdict, obstacle: str) -> tuple[str, ...]:
    """Return the reasons to reject a report that states guarantees of generated nodes as if the spec had them."""
    return (
        *(f"it claims {TITLES[entry.guarantee]}, which only generated nodes guarantee" for entry in result.guarantees),
        f"no node can be generated from this spec: {obstacle}",
        "to state only what holds for the spec itself, write the report again with this version",
    )


def _covers_spec_environment(claimed: CertificateContents, protocol: Protocol) -> bool:
    """Return whether a certificate's claims hold under the spec's own network and faults."""
    if claimed.faults != protocol.faults:
        return False
    if claimed.network == protocol.network:
        return True
    # A worse network proves more about safety, but a recovery schedule may rely on reordering.
    is_recovery_valid = not claimed.manifest.recovery or not find_unsupported(protocol, protocol.network)
    return is_recovery_valid and includes_own_network(protocol, Assumptions(claimed.network, claimed.faults))
