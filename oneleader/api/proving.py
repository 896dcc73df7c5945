"""Prove a spec's safety properties without bounds."""

from __future__ import annotations

import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from os import PathLike
from pathlib import Path
from typing import Any, Literal

from oneleader import __version__
from oneleader.api.errors import InputError, MissingDependencyError, public, require_child_processes, require_positive
from oneleader.api.results import Counterexample, Progress, Result, ignore
from oneleader.modelcheck.base.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.checkpoint.result_cache import is_keeping
from oneleader.modelcheck.proof import counterexamples
from oneleader.modelcheck.proof.as_text import describe_proof
from oneleader.modelcheck.proof.attempts import count_proved_sizes
from oneleader.modelcheck.proof.certificate.consistency import verify_only_invariants_added
from oneleader.modelcheck.proof.certificate.write import CertificateOptions, check_output_directory, save_certificate
from oneleader.modelcheck.proof.counterexamples import ProofFailure
from oneleader.modelcheck.proof.encode.setting import UnprovableError
from oneleader.modelcheck.proof.inference.deadline import DeadlineExceededError, deadline_after, enforce_deadline
from oneleader.modelcheck.proof.inferred_clauses import format_clauses
from oneleader.modelcheck.proof.layers.guarantees import prove_guarantees
from oneleader.modelcheck.proof.prove import (
    ProofOptions,
    append_user_clauses,
    make_unattempted_proof,
    prove_from_stored,
)
from oneleader.modelcheck.proof.prove import prove as prove_sizes
from oneleader.modelcheck.proof.recovery.extend import add_recovery
from oneleader.modelcheck.proof.recovery.schedule import list_recovers
from oneleader.modelcheck.proof.result import Proof
from oneleader.modelcheck.proof.scope import ANY, MAX_SIZE
from oneleader.modelcheck.proof.solvers import MissingSolverError, require_solvers
from oneleader.modelcheck.proof.stored_invariants import load_previous_invariant, save_invariant
from oneleader.modelcheck.proof.suggestions import suggest_clauses
from oneleader.modelcheck.proof.verdict_json import EXIT_STATUS, PROVED, UNKNOWN, VIOLATED, proof_to_json
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.spec.overrides import parse_faults, parse_network
from oneleader.spec.protocol import Check, Protocol
from oneleader.spec.source import Source
from oneleader.spec.text_file import TextDecodeError, read_text


class FalseClauseError(InputError):
    """A clause that the user gave is false in a reachable state, so it cannot be part of an invariant."""

    def __init__(self, counterexample: Counterexample, file: str) -> None:
        name = counterexample.violated_property
        steps = len(counterexample)
        super().__init__(f"`{name}` in {file} is false after these {steps} steps; correct or remove it", "clauses")
        self.counterexample = counterexample


class ProofResult(Result):
    """The result of `prove`. Its `answer` is `"proved"`, `"violated"` or `"unknown"`."""

    def __init__(self, proof: Proof, wrong: ProofFailure | None, seconds: float, warnings: tuple[str, ...]) -> None:
        self.proof = proof
        self.wrong = wrong
        self.seconds = seconds
        self.warnings = warnings

    @property
    def answer(self) -> str:
        if self.wrong is not None and self.wrong.is_real:
            return VIOLATED
        return PROVED if self.proof.proved else UNKNOWN

    @property
    def exit_status(self) -> int:
        return EXIT_STATUS[self.answer]

    @property
    def counterexample(self) -> Counterexample | None:
        """A run that violates a property, if the answer is `"violated"` and the violation has a run."""
        if self.wrong is None or not self.wrong.is_real or self.wrong.trace is None:
            return None
        return Counterexample(self.wrong.trace)

    @property
    def not_decided(self) -> list[str]:
        """The names of the properties that were neither proved for all sizes nor refuted."""
        refuted = self.counterexample.violated_property if self.counterexample else None
        return [name for name in self.proof.not_decided if name != refuted]

    @property
    def invariant(self) -> str:
        """The clauses that the search found, in the spec language. The text is empty if no search was needed."""
        return format_clauses(tuple(clause for part in self.proof.parts for clause in part.found))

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
        if self.answer == VIOLATED or not self.proof.is_certifiable:
            raise InputError("no size was proved, so there is no certificate to write")
        reject_foreign_directory(Path(directory))
        save_certificate(self.proof, Path(directory), __version__, progress, CertificateOptions(clauses=keep_cnf))

    def to_json(self) -> dict[str, Any]:
        wrong = self.wrong or ProofFailure(None, "", False)
        suggested = [clause.text for clause in wrong.suggestion.clauses] if wrong.suggestion else []
        return proof_to_json(self.proof, wrong.is_real, wrong.reason, wrong.trace, self.seconds, suggested)

    def to_text(self) -> str:
        trace = None if self.wrong is None else self.wrong.trace
        chart = "" if trace is None else Counterexample(trace).to_text() + "\n"
        return chart + "".join(f"{line}\n" for line in self.summarize())

    def summarize(self, *, verbose: bool = False) -> list[str]:
        """Return the lines of the report without the chart."""
        return list(describe_proof(self.proof, self.wrong, self.seconds, self.warnings, verbose=verbose))


@public
def prove(
    protocol: Protocol,
    *,
    sizes: Sequence[int | Literal["any"]] = (3, 4, 5, "any"),
    clauses: str | PathLike[str] | None = None,
    search: bool = True,
    use_stored: bool = True,
    network: str | None = None,
    faults: str | None = None,
    query_seconds: float = 10.0,
    search_seconds: float = 600.0,
    progress: Progress = ignore,
) -> ProofResult:
    """Find an inductive invariant, and prove the safety properties with no bound on terms, steps or messages.

    The result also says whether a generated node has one leader at a time, and rejoins safely after a lost disk.

    Args:
        protocol: The spec, from `load` or `parse`.
        sizes: The cluster sizes to prove: numbers from 1 to 15, and `"any"` for every size.
        clauses: The path of a file with `invariant` and `define` declarations to add to the spec.
        search: Whether to search for an invariant. If false, the spec's own clauses must be inductive.
        use_stored: Whether to try the invariants of the previous proof and of the built-in specs before the search.
        network: A network to assume instead of the spec's, such as `"loss, reordering"`.
        faults: Faults to assume instead of the spec's, such as `"crash up to 2"`.
        query_seconds: The time limit for each solver query.
        search_seconds: The time limit for the searches for an invariant and a counterexample together.
        progress: Called with a line of progress.

    Raises:
        InputError: An argument is invalid, a given clause is false, or proofs do not support the spec.
        SpecError: The clauses, or an argument in the spec language, are malformed.
        MissingDependencyError: A solver is not installed.
    """
    require_child_processes()
    extended = protocol if clauses is None else _add_clauses(protocol, Path(clauses))
    require_positive("query_seconds", query_seconds)
    require_positive("search_seconds", search_seconds)
    wanted = ProofOptions(
        _validate_sizes(sizes),
        None if network is None else parse_network(network, extended, "<network>"),
        None if faults is None else parse_faults(faults, extended, "<faults>"),
        search,
        query_seconds,
        search_seconds=search_seconds,
        search_deadline=deadline_after(search_seconds),
    )
    with_time(extended, wanted.network or extended.network, extended.faults if wanted.faults is None else wanted.faults)
    began = time.monotonic()
    explored: list[Verdict] = []
    try:
        proof, wrong = _prove_or_refute(protocol, extended, wanted, explored, progress, use_stored=use_stored)
        if wrong is None or not wrong.is_real:
            proof = replace(proof, guarantees=prove_guarantees(protocol))
    except UnprovableError as problem:
        place = f":{problem.span.line}:{problem.span.column}" if problem.span.line else ""
        raise InputError(f"{protocol.source.name}{place}: proofs do not support {problem.reason}") from None
    except MissingSolverError as problem:
        raise MissingDependencyError(str(problem)) from None
    proof = replace(proof, original=protocol, beside=tuple(replace(part, original=protocol) for part in proof.beside))
    is_any_proved = any(size.proved for part in proof.parts for size in part.sizes)
    warnings = counterexamples.warn_about_dead_code(explored) if is_any_proved else ()
    if wrong is None or not wrong.is_real:
        warnings += counterexamples.warn_about_other_sizes(explored)
    result = ProofResult(proof, wrong, time.monotonic() - began, warnings)
    given = {claim.name for claim in extended.properties} - {claim.name for claim in protocol.properties}
    if result.counterexample and result.counterexample.violated_property in given:
        raise FalseClauseError(result.counterexample, str(clauses))
    if wrong is not None and wrong.trace is None and wrong.violated and given.issuperset(wrong.violated):
        message = f"`{wrong.violated[0]}` in {clauses} is false in a reachable state; correct or remove it"
        raise InputError(message, "clauses")
    return result


def reject_foreign_directory(directory: Path) -> None:
    """Raise InputError if writing a certificate would replace other files, and OSError if it is not a directory."""
    try:
        check_output_directory(directory)
    except FileExistsError as problem:
        raise InputError(str(problem)) from None


def _prove_or_refute(
    original: Protocol,
    protocol: Protocol,
    wanted: ProofOptions,
    explored: list[Verdict],
    progress: Progress,
    *,
    use_stored: bool,
) -> tuple[Proof, ProofFailure | None]:
    """Alternate between looking for a counterexample and for a proof.

    `protocol` is `original` with the user's clauses. The verdicts of the checks are appended to `explored`.
    """

    def explore(spec: Protocol, checks: Sequence[Check]) -> ProofFailure | None:
        seconds = min(counterexamples.PREFLIGHT_CHECK_SECONDS, wanted.search_seconds)
        with suppress(DeadlineExceededError), enforce_deadline(deadline_after(wanted.search_seconds / 2)):
            return counterexamples.explore_requested_sizes(
                make_unattempted_proof(spec, wanted), wanted.sizes, seconds, checks, explored.append
            )
        return None

    # A resumed proof must repeat the steps of the interrupted one.
    reuse = use_stored and is_reuse_enabled() and not is_keeping()
    partial_proofs: list[Proof] = []
    if wanted.search:
        # Most wrong specs fail within the bounds of their own checks, which is much cheaper than a failed proof.
        progress("model-checking the spec first")
        wrong = explore(protocol, protocol.checks[:1])
        proof = None
        is_reused = False
        if wrong is None and use_stored:
            require_solvers()
            previous = load_previous_invariant(protocol) if reuse else ()
            stored = prove_from_stored(protocol, wanted, progress, previous, partial_proofs.append)
            is_reused = stored is not None and stored.found == previous
            proof = None if stored is None else add_recovery(stored, wanted, progress)
        # The answer must not depend on an earlier run, so its invariant replaces only the search.
        if wrong is None and (proof is None or is_reused or _needs_more_checks(proof, explored)):
            # Clauses about messages disable reductions, so the larger checks run without the user's clauses.
            wrong = explore(original, original.checks[1:])
        if wrong is not None:
            return make_unattempted_proof(protocol, wanted), wrong
        if proof is not None:
            return proof, None

    found_with_more_nodes: list[ProofFailure] = []

    def is_wrong() -> bool:
        seconds = counterexamples.PREFLIGHT_CHECK_SECONDS
        with suppress(DeadlineExceededError), enforce_deadline(wanted.until):
            if violation := counterexamples.explore_larger_checks(
                make_unattempted_proof(protocol, wanted), wanted.sizes, seconds, progress
            ):
                found_with_more_nodes.append(violation)
        return bool(found_with_more_nodes)

    require_solvers()
    proof = prove_sizes(protocol, replace(wanted, is_wrong=is_wrong), progress)
    if proof.was_out_of_time:
        proof = replace(max([proof, *partial_proofs], key=count_proved_sizes), was_out_of_time=True)
    if proof.proved:
        proof = add_recovery(proof, wanted, progress)
        if reuse and proof.found:
            save_invariant(protocol, format_clauses(proof.found))
        return proof, None
    if found_with_more_nodes:
        return proof, found_with_more_nodes[0]
    wrong = counterexamples.explain_failed_proof(proof, wanted, progress)
    is_final = proof.was_out_of_time or (wrong is not None and wrong.is_real)
    if wrong is not None:
        wrong = replace(wrong, suggestion=suggest_clauses(wrong, wanted, progress))
    return proof if is_final else add_recovery(proof, wanted, progress), wrong


def _needs_more_checks(proof: Proof, explored: Sequence[Verdict]) -> bool:
    """Return whether the later checks could still reveal a dead end, or run code that the first one did not."""
    has_open_goal = any(claim.name in proof.not_decided for claim in list_recovers(proof.original))
    return not proof.proved or has_open_goal or any(verdict.coverage.missing for verdict in explored)


def _add_clauses(protocol: Protocol, file: Path) -> Protocol:
    try:
        extended = append_user_clauses(protocol, Source(str(file), read_text(file)))
    except TextDecodeError as problem:
        raise InputError(str(problem)) from None
    if any(True for _ in verify_only_invariants_added(protocol.source.text, extended)):
        raise InputError(
            f"{file} may contain only `invariant` and `define` declarations, and must not define `quorum`", "clauses"
        )
    return extended


def _validate_sizes(sizes: object) -> tuple[int | None, ...]:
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
