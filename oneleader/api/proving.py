"""Prove a spec's safety properties without bounds."""

import math
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from os import PathLike
from pathlib import Path
from threading import Event
from typing import Any, Literal

from oneleader import __version__
from oneleader.api.errors import (
    InputError,
    MissingDependencyError,
    make_run,
    public,
    require_child_processes,
    require_positive,
)
from oneleader.api.guarantees import describe_peer_restoring, name_standings, prove_node_guarantees
from oneleader.api.results import Counterexample, Progress, Result, ignore
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext, call_once_after
from oneleader.modelcheck.base.words import COLUMNS, join_words
from oneleader.modelcheck.decide.explanations import explain_interruption
from oneleader.modelcheck.decide.proof_plan import enter_proof, open_proof, prove_or_refute, tabulate_proof
from oneleader.modelcheck.decide.refutation import judge_premises
from oneleader.modelcheck.decide.request import Listener
from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof.explain.clause_check import ClauseResult
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure
from oneleader.modelcheck.proof.explain.findings import Announcement, Diagnosis
from oneleader.modelcheck.proof.explain.write_certificate import (
    CertificateOptions,
    save_certificate,
)
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import FoundClauses
from oneleader.modelcheck.proof.purpose import Purpose
from oneleader.modelcheck.proof.search.attempts import ProofOptions, count_proved_sizes
from oneleader.modelcheck.proof.search.default_sizes import choose_proof_sizes
from oneleader.modelcheck.proof.task import ProofTask
from oneleader.modelcheck.proof.trusted.answers import VIOLATED
from oneleader.modelcheck.proof.trusted.certificate.consistency import verify_only_invariants_added
from oneleader.modelcheck.proof.trusted.clauses import append_user_clauses, format_clauses
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.satisfiable import require_satisfiable_sizes
from oneleader.modelcheck.proof.trusted.encoding_check.skips import describe_skips
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.rewrite_checks import (
    check_proof_against_text,
    check_size_encoding,
    choose_main_size,
    find_skips,
)
from oneleader.modelcheck.proof.trusted.runtime_models.confirmation import check_guarantee_encoding
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import GuaranteeResult
from oneleader.modelcheck.proof.trusted.scope import ANY, MAX_SIZE, expand_size, make_proof_setting, resolve_assumptions
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.render.conditions import describe_timely_findings, warn_of_timely_findings
from oneleader.modelcheck.render.proof.as_text import describe_proof
from oneleader.modelcheck.render.proof.verdict_json import proof_to_json
from oneleader.modelcheck.render.proof.warnings import (
    warn_about_compiler,
    warn_about_other_sizes,
    warn_about_unreached_code,
)
from oneleader.modelcheck.render.proof.wording import ANSWERS
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.modelcheck.source_check.background import check_source
from oneleader.modelcheck.source_check.pending import check_source_beside
from oneleader.outputs.guard import ForeignFileError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source, TextDecodeError, read_text
from oneleader.spec.typechecking.overrides import parse_faults, parse_network

SHOW_PROOF_AFTER_SECONDS = 2.0
"""How long the spec's checks may delay the result of a finished proof. A quicker verdict is printed only once."""


class FalseClauseError(InputError):
    """A clause that the user gave is false in a reachable state, so it cannot be part of an invariant."""

    def __init__(self, counterexample: Counterexample, file: str) -> None:
        name = counterexample.violated_property
        steps = len(counterexample)
        super().__init__(f"`{name}` in {file} is false after these {steps} steps; correct or remove it", "clauses")
        self.counterexample = counterexample


class ProofResult(Result):
    """The result of `prove`. Its `answer` is `"proved"`, `"violated"` or `"unknown"`."""

    def __init__(
        self,
        proof: Proof,
        failure: ProofFailure | None,
        seconds: float,
        warnings: tuple[str, ...],
        found: FoundClauses | None = None,
        verdicts: Sequence[Verdict] = (),
        timely: Sequence[TimelyResult] = (),
    ) -> None:
        inferred = tuple(clause for part in proof.parts for clause in part.inferred)
        self.found = found or FoundClauses(inferred, proof.network)
        self.proof = proof
        self.failure = failure
        self.seconds = seconds
        self.warnings = warnings
        self.timely = tuple(timely)
        self.table = tabulate_proof(proof, failure, verdicts, timely)

    @property
    def shown_failure(self) -> ProofFailure | None:
        """The `failure`, unless the few lines of the proof's open step take the place of its chart."""
        is_replaced = self.proof.open_step is not None and self.failure is not None and not self.failure.is_real
        return None if is_replaced else self.failure

    @property
    def answer(self) -> str:
        return ANSWERS[self.table.answer]

    @property
    def exit_status(self) -> int:
        return self.table.exit_status

    @property
    def counterexample(self) -> Counterexample | None:
        """A run that violates a property, if the answer is `"violated"` and the violation has a run."""
        if self.failure is None or not self.failure.is_real or self.failure.trace is None:
            return None
        return Counterexample(self.failure.trace)

    @property
    def not_decided(self) -> list[str]:
        """The names of the properties that were neither proved for all sizes nor refuted."""
        return [name for name in self.proof.not_decided if self.table.grade(name) is not Mark.VIOLATED]

    @property
    def conditions(self) -> dict[str, str]:
        """The liveness properties that have a condition on timers or fail with real ones, each with that in words."""
        return describe_timely_findings(self.timely)

    @property
    def guarantees(self) -> dict[str, str]:
        """Whether generated nodes have the guarantees `"one-leader-at-a-time"` and `"rejoin"`.

        Each is `"kept"` or `"lost"`, and rejoining may hold only `"after confirmation"` of the restored data. The
        result is empty if the spec is violated or has no leader.
        """
        return name_standings(self.proof.guarantees) if self.proof.guarantees else {}

    @property
    def invariant(self) -> str:
        """The clauses that the search found, in the spec language. The text is empty if no search was needed.

        If the answer is `"unknown"`, they are the ones found so far. Add your own, and pass the file as `clauses`.
        """
        is_rewritten = self.proof.counters is not None
        inferred = tuple(clause for part in self.proof.parts for clause in part.inferred)
        return format_clauses(inferred if is_rewritten else self.found.declarations)

    @property
    def found_count(self) -> int:
        """The number of clauses from which the user can continue. Those about rewritten vote counters do not fit."""
        return len(self.found.declarations) if self.proof.counters is None else 0

    def write_certificate(
        self, directory: str | PathLike[str], *, keep_cnf: bool = False, progress: Progress = ignore
    ) -> None:
        """Write a certificate for the sizes that were proved. An older certificate in `directory` is replaced.

        Args:
            directory: A new or empty directory, or one that holds a certificate.
            keep_cnf: Whether to store the clauses of each refutation as well, in DIMACS format.
            progress: Called with a line of progress.

        Raises:
            InputError: No size was proved, or the directory holds other files.
            OSError: The files cannot be written.
        """
        self.save_certificate(Path(directory), make_run(progress), keep_cnf=keep_cnf)

    def save_certificate(self, directory: Path, run: RunContext, *, keep_cnf: bool) -> None:
        """Do the work of `write_certificate` as a part of `run`."""
        if self.answer == VIOLATED or not self.proof.is_certifiable:
            raise InputError("no size was proved, so there is no certificate to write")
        try:
            save_certificate(self.proof, directory, __version__, run, CertificateOptions(clauses=keep_cnf))
        except ForeignFileError as problem:
            raise InputError(str(problem)) from None

    def to_json(self) -> dict[str, Any]:
        failure = self.failure or ProofFailure(None, "", False)
        suggested = [clause.text for clause in failure.suggestion.clauses] if failure.suggestion else []
        return proof_to_json(
            self.proof, self.table, failure.reason, failure.trace, self.seconds, suggested, self.timely
        )

    def to_text(self) -> str:
        trace = None if self.shown_failure is None else self.shown_failure.trace
        chart = "" if trace is None else Counterexample(trace).to_text() + "\n"
        return chart + "".join(f"{line}\n" for line in self.summarize())

    def summarize(self, *, verbose: bool = False, width: int = COLUMNS) -> list[str]:
        """Return the lines of the complete report without the chart."""
        skipped = describe_skips(find_skips(self.proof)) if verbose else ()
        compared = [*check_proof_against_text(self.proof).describe(), *skipped, ""] if verbose else []
        lines = describe_proof(
            self.proof,
            self.shown_failure,
            self.seconds,
            self.warnings,
            verbose=verbose,
            found_count=self.found_count,
            width=width,
            restoring=describe_peer_restoring(self.proof.original, self.proof.guarantees),
        )
        return self.qualify([*compared, *lines])

    def qualify(self, lines: Sequence[str]) -> list[str]:
        """Make the last line, which is the verdict, refer to the warnings that state the `conditions`."""
        reference = f"; see the warning about {join_words(self.conditions)}" if self.conditions else ""
        return [*lines[:-1], lines[-1] + reference]


@public
def prove(
    protocol: Protocol,
    *,
    sizes: Sequence[int | Literal["any"]] | None = None,
    clauses: str | PathLike[str] | None = None,
    search: bool = True,
    use_stored: bool = True,
    network: str | None = None,
    faults: str | None = None,
    query_seconds: float = 10.0,
    search_seconds: float = 600.0,
    recovery_seconds: float | None = None,
    jobs: int | None = None,
    cancel: Event | None = None,
    progress: Progress = ignore,
) -> ProofResult:
    """Find an inductive invariant, and prove the safety properties with no bound on terms, steps or messages.

    The result also says whether a generated node has one leader at a time, and rejoins safely after a lost disk.

    Args:
        protocol: The spec, from `load` or `parse`.
        sizes: The cluster sizes to prove: numbers from 1 to 15, and `"any"` for every size. By default, they are 3, 4
            and 5, or the sizes that an `assume` allows. `"any"` is then attempted too, but is not required.
        clauses: The path of a file with `invariant` and `define` declarations to add to the spec.
        search: Whether to search for an invariant. If false, the spec's own clauses must be inductive.
        use_stored: Whether to try the invariants of the previous proof and of the built-in specs before the search.
        network: A network to assume instead of the spec's, such as `"loss, reordering"`.
        faults: Faults to assume instead of the spec's, such as `"crash up to 2"`.
        query_seconds: The time limit for each solver query.
        search_seconds: The time limit for the searches for an invariant and a counterexample together.
        recovery_seconds: The time limit for the recovery proofs, which follow the safety proof. By default, it is 600
            seconds if `sizes` includes `"any"`, and otherwise 20 seconds of CPU time.
        jobs: The number of cores to use. By default, as many are used as the free memory allows.
        cancel: An event that another thread can set to stop the call.
        progress: Called with a line of progress.

    Raises:
        InputError: An argument is invalid, a given clause is false, or proofs do not support the spec.
        SpecError: The clauses, or an argument in the spec language, are malformed.
        MissingDependencyError: A solver is not installed.
        CancelledError: `cancel` was set.
    """
    plan = plan_proof(
        protocol,
        sizes=sizes,
        clauses=clauses,
        search=search,
        use_stored=use_stored,
        network=network,
        faults=faults,
        query_seconds=query_seconds,
        search_seconds=search_seconds,
        recovery_seconds=recovery_seconds,
    )
    return run_proof(plan, make_run(progress, jobs, cancel))


@immutable
class ProofPlan:
    """A validated request. `extended` is the spec with the declarations from the file `clauses`."""

    protocol: Protocol
    extended: Protocol
    clauses: str | PathLike[str] | None
    options: ProofOptions
    use_stored: bool
    purpose: Purpose = Purpose()


def plan_proof(
    protocol: Protocol,
    *,
    sizes: object,
    clauses: str | PathLike[str] | None,
    search: bool,
    use_stored: bool,
    network: str | None,
    faults: str | None,
    query_seconds: float,
    search_seconds: float,
    recovery_seconds: float | None,
) -> ProofPlan:
    """Validate the arguments of `prove`."""
    require_child_processes()
    extended = protocol if clauses is None else add_clauses(protocol, Path(clauses))
    require_positive("query_seconds", query_seconds)
    require_positive("search_seconds", search_seconds)
    if recovery_seconds is not None:
        require_positive("recovery_seconds", recovery_seconds)
    options = ProofOptions(
        sizes=choose_proof_sizes(protocol) if sizes is None else validate_sizes(sizes),
        network=None if network is None else parse_network(network, extended, "<network>"),
        faults=None if faults is None else parse_faults(faults, extended, "<faults>"),
        search=search,
        seconds=query_seconds,
        search_seconds=search_seconds,
        recovery_seconds=recovery_seconds or ProofOptions().recovery_seconds,
    ).with_optional_work(are_sizes_given=sizes is not None, has_recovery_limit=recovery_seconds is not None)
    with_time(
        extended, options.network or extended.network, extended.faults if options.faults is None else options.faults
    )
    for size in options.sizes:
        require_satisfiable_sizes(protocol, expand_size(protocol, size))
    return ProofPlan(protocol, extended, clauses, options, use_stored)


@immutable
class ProofListener:
    """The receivers of results before the final one. Whatever they claim has passed the same checks as a verdict.

    Attributes:
        on_proved: Receives each result as soon as it is proved.
        on_interim: Receives the state of a proof that takes long. If it is None, no time is spent on that.
        on_interrupt: Receives the partial result after Ctrl-C, which then propagates.
        on_checking: Receives the result of the proof if the spec's remaining checks take long. They may yet refute it.
        on_clause: Receives advice on each of the user's clauses, which claims nothing about the spec.
    """

    on_proved: Callable[[Announcement], None] | None = None
    on_interim: Callable[[ProofResult], None] | None = None
    on_interrupt: Callable[[ProofResult], None] | None = None
    on_clause: Callable[[ClauseResult], None] | None = None
    on_checking: Callable[[ProofResult], None] | None = None


class ProofSession:
    """One call of the prover, whose intermediate results reach a listener only after the source checks."""

    def __init__(self, plan: ProofPlan, listener: ProofListener, run: RunContext) -> None:
        self._plan = plan
        self._listener = listener
        self._began = time.monotonic()
        self._wait_for_source_check: Callable[..., object] = lambda *_: None
        sizes = sorted(plan.options.sizes, key=lambda size: size is not None)
        self._size_checks = {size: partial(self._anticipate_size, size) for size in sizes}
        self._checked: tuple[object, ...] = ()
        self._guarantees: tuple[GuaranteeResult, ...] = ()
        show = None if listener.on_interim is None else self._show_interim
        self.task = ProofTask(
            plan.protocol,
            plan.extended,
            plan.options.start_clock(),
            plan.use_stored,
            self._announce,
            show,
            listener.on_clause,
            plan.purpose,
        )
        self.inquiry = open_proof(self.task, run, Listener(on_proof=self._show_proof))

    def prove(self, run: RunContext, deadline: float = math.inf) -> tuple[Proof, ProofFailure | None]:
        """Return the conclusion, or else what is proved at the `deadline`."""
        further: list[Callable[[], None]] = [*self._size_checks.values(), self._anticipate_guarantees]
        try:
            with check_source_beside(self._plan.extended, run, further) as self._wait_for_source_check:
                proof, failure = self._conclude(run, deadline)
                self.task.findings.diagnosis = Diagnosis(proof, failure)
                if failure is None or not failure.is_real:
                    run.check()
                    self._wait_for_source_check(*further)
                    proof = self._add_guarantees(proof, run)
        except KeyboardInterrupt:
            if self._listener.on_interrupt is not None:
                # Its process has been stopped.
                self._wait_for_source_check = lambda *_: check_source(self._plan.extended)
                self._explain_interruption(run)
                self._listener.on_interrupt(self._summarize(is_interrupted=True))
            raise
        return proof, failure

    def _conclude(self, run: RunContext, deadline: float) -> tuple[Proof, ProofFailure | None]:
        try:
            return prove_or_refute(self.inquiry, run.until(deadline))
        except OutOfTimeError:
            if time.monotonic() < deadline:
                raise
            return self.task.best_proof or self.task.summarize()[0], None

    def _add_guarantees(self, proof: Proof, run: RunContext) -> Proof:
        if not self._guarantees:
            self._wait_for_source_check(self._anticipate_guarantees)
            self._guarantees = prove_node_guarantees(self._plan.protocol, run.jobs)
        return replace(proof, guarantees=self._guarantees)

    def _show_proof(self, proof: Proof, run: RunContext) -> RunContext:
        """Complete the result of the proof, and return a context that shows it once the checks have lasted a while."""
        if self._listener.on_checking is None:
            return run
        proof = self._add_guarantees(proof, run)
        self.task.findings.diagnosis = Diagnosis(proof, self.task.failure)  # Ctrl-C keeps all of it.
        result = self.make_result(proof, self.task.failure)
        self._check(result.proof)
        return call_once_after(SHOW_PROOF_AFTER_SECONDS, partial(self._listener.on_checking, result), run)

    def _explain_interruption(self, run: RunContext) -> None:
        with suppress(KeyboardInterrupt):  # A second Ctrl-C skips only this.
            explain_interruption(self.inquiry, run)

    def _anticipate_size(self, size: int | None) -> None:
        """Run the encoding check that a proof of this size will probably need."""
        protocol, options = self._plan.protocol, self._plan.options
        assumptions = resolve_assumptions(protocol, options.network, options.faults)
        setting = make_proof_setting(protocol, expand_size(protocol, size), assumptions)
        check_size_encoding(setting, protocol, protocol, is_main=size == choose_main_size(options.sizes))

    def _anticipate_guarantees(self) -> None:
        if (leader := self._plan.protocol.leader) is not None and leader.elected_by is not None:
            check_guarantee_encoding(self._plan.protocol, None)

    def make_result(self, proof: Proof, failure: ProofFailure | None, warnings: tuple[str, ...] = ()) -> ProofResult:
        proof = replace(proof, is_any_optional=self._plan.options.is_any_optional)
        is_open = not proof.proved and (failure is None or not failure.is_real)
        found = self.task.findings.list_clauses(proof) if is_open and self._plan.options.search else None
        timely = () if failure is not None and failure.is_real else self.inquiry.timely
        seconds, warnings = time.monotonic() - self._began, (*warnings, *warn_of_timely_findings(timely))
        proof = self.restore_original(proof)
        return ProofResult(proof, failure, seconds, warnings, found, self.inquiry.verdicts, timely)

    def restore_original(self, proof: Proof) -> Proof:
        """Return the proof as one of the spec without the user's clauses."""
        return proof.attribute_to(self._plan.protocol)

    def _announce(self, announcement: Announcement) -> None:
        if self._listener.on_proved is not None:
            proof = self.restore_original(announcement.proof)
            self._check(proof)
            self._listener.on_proved(replace(announcement, proof=proof))

    def _show_interim(self) -> None:
        assert self._listener.on_interim is not None
        self._listener.on_interim(self._summarize(is_interrupted=False))

    def _summarize(self, *, is_interrupted: bool) -> ProofResult:
        proof, failure = self.task.summarize(self.inquiry.liveness_failure)
        result = self.make_result(replace(proof, was_interrupted=is_interrupted), failure)
        if failure is not None or proof.reduced is not None or any(map(count_proved_sizes, proof.parts)):
            self._check(result.proof)
        return result

    def _check(self, proof: Proof) -> None:
        """Run the checks on which a verdict depends, and enter the facts, unless these have not changed."""
        parts = (*proof.parts, *filter(None, [proof.reduced]))
        proved = [[size.size for size in part.sizes if size.proved] for part in parts]
        forms = proved, proof.recovery, [(part.protocol, part.counters, part.assumptions) for part in parts]
        if forms != self._checked:
            self._wait_for_source_check(*(check for size, check in self._size_checks.items() if size in proved[0]))
            enter_proof(self.inquiry, proof, is_finished=False)
            self._checked = forms


def run_proof(plan: ProofPlan, run: RunContext, listener: ProofListener = ProofListener()) -> ProofResult:
    """Prove or refute the planned spec, and then prove the guarantees of the runtime. Raises like `prove`."""
    protocol, extended, clauses = plan.protocol, plan.extended, plan.clauses
    session = ProofSession(plan, listener, run)
    try:
        proof, failure = session.prove(run)
    except UnprovableError as problem:
        place = f":{problem.span.line}:{problem.span.column}" if problem.span.line else ""
        raise InputError(f"{protocol.source.name}{place}: proofs do not support {problem.reason}") from None
    except MissingSolverError as problem:
        raise MissingDependencyError(str(problem)) from None
    verdicts = session.inquiry.verdicts
    enter_proof(session.inquiry, proof, is_finished=failure is None or not failure.is_real)
    is_any_proved = any(size.proved for part in proof.parts for size in part.sizes)
    warnings: tuple[str, ...] = ()
    if failure is None or not failure.is_real:
        if is_any_proved and verdicts:
            vacuity, warnings = judge_premises(protocol, plan.options, run)
            failure = vacuity or failure
            warnings += warn_about_unreached_code(verdicts, plan.options.sizes)
        warnings += warn_about_other_sizes(verdicts)
        warnings += () if proof.proved else warn_about_compiler()
    result = session.make_result(proof, failure, warnings)
    given = {claim.name for claim in extended.properties} - {claim.name for claim in protocol.properties}
    if result.counterexample and result.counterexample.violated_property in given:
        raise FalseClauseError(result.counterexample, str(clauses))
    if failure is not None and failure.trace is None and failure.violated and given.issuperset(failure.violated):
        message = f"`{failure.violated[0]}` in {clauses} is false in a reachable state; correct or remove it"
        raise InputError(message, "clauses")
    return result


def add_clauses(protocol: Protocol, file: Path) -> Protocol:
    """Return the spec with the clauses of a file. Raises InputError, SpecError or OSError."""
    try:
        clauses = Source(str(file), read_text(file))
    except TextDecodeError as problem:
        raise InputError(str(problem)) from None
    if not any(line.partition("#")[0].strip() for line in clauses.lines):
        raise InputError(f"{file} has no clauses; add an `invariant` declaration, or leave this option out", "clauses")
    extended = append_user_clauses(protocol, clauses)
    if any(True for _ in verify_only_invariants_added(protocol.source.text, extended)):
        raise InputError(
            f"{file} may contain only `invariant` and `define` declarations, and must not define `quorum`", "clauses"
        )
    return extended


def validate_sizes(sizes: object) -> tuple[int | None, ...]:
    """Return the sizes of a proof, with None for any number. Raises InputError."""
    expected = f"expected numbers from 1 to {MAX_SIZE} or `any`, such as 3,4,5,any"
    sizes = (sizes,) if sizes == ANY else sizes
    if isinstance(sizes, str) or not isinstance(sizes, Collection):
        raise InputError(f"expected a list of sizes, such as [3, 5], not {type(sizes).__name__}", "sizes")
    if not sizes:
        raise InputError(expected, "sizes")
    for size in sizes:
        if isinstance(size, str) and size.isdecimal():
            raise InputError(f"pass {size} as an int, not as a string", "sizes")
        if size != ANY and not (isinstance(size, int) and 1 <= size <= MAX_SIZE):
            raise InputError(f"invalid size `{size}`; {expected}", "sizes")
    if len(set(sizes)) < len(sizes):
        raise InputError("a size is listed twice", "sizes")
    return tuple(size if isinstance(size, int) else None for size in sizes)
