"""Prove a protocol's safety properties by induction, for several sizes.

This module drives the prover. It infers an invariant if the spec's own is insufficient, appends it to the spec's text,
and discharges the obligations that are generated from that text.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from itertools import chain

from oneleader.modelcheck.proof.attempts import (
    TRIAL_SECONDS,
    Attempts,
    Tell,
    count_proved_sizes,
    discharge_sizes,
    is_best_possible,
    list_open_goals,
    list_unfinished_sizes,
    make_setting,
)
from oneleader.modelcheck.proof.attempts import ProofOptions as ProofOptions
from oneleader.modelcheck.proof.encode.obligations import IMPLIED_PREFIX
from oneleader.modelcheck.proof.encode.setting import UnprovableError
from oneleader.modelcheck.proof.inference.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.inference.deadline import (
    DeadlineExceededError,
    enforce_deadline,
)
from oneleader.modelcheck.proof.inference.printing.declarations import (
    ClauseDeclaration,
)
from oneleader.modelcheck.proof.inferred_clauses import append_clauses, format_clause_prefix
from oneleader.modelcheck.proof.open_obligations import (
    guess_inductive,
    list_open_obligations,
    only_implications_fail,
)
from oneleader.modelcheck.proof.result import Proof
from oneleader.modelcheck.proof.scope import (
    Assumptions,
    describe_sizes,
    resolve_assumptions,
)
from oneleader.modelcheck.proof.searches import GRACE_SECONDS, plan_searches
from oneleader.modelcheck.proof.size_problem import SizeProof, describe_disjoint_quorums, is_hopeless
from oneleader.modelcheck.proof.solvers import z3_version
from oneleader.modelcheck.proof.statements import (
    describe_claims_under,
    extract_claim_names,
    format_fault_kinds,
)
from oneleader.modelcheck.proof.stored_invariants import is_unedited_template, list_stored_invariants
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import IN_EVERY_STATE, PropertyKind, Protocol
from oneleader.spec.source import Source, Span
from oneleader.spec.typecheck import check

FALLBACK_SECONDS = 0.5
"""The minimum time for trying the spec's own clauses after the search has run out of time."""
USER_CLAUSES_HEADING = "# Clauses of an invariant, given by hand."


def prove(protocol: Protocol, wanted: ProofOptions, notify: Tell) -> Proof:
    """Prove the safety properties of `protocol`.

    Args:
        protocol: The type-checked spec.
        wanted: The sizes, assumptions and time limits.
        notify: Receives progress messages.

    Returns:
        The proof, which may be incomplete. A size that the encoding does not support records the reason.

    Raises:
        MissingSolverError: A solver is not installed.
        SpecError: The timed semantics does not support the spec under these assumptions.
    """
    z3_version()
    wanted = replace(wanted, search_deadline=wanted.until)
    assumptions = resolve_assumptions(protocol, wanted.network, wanted.faults)
    first = _prove_group(protocol, wanted, assumptions, notify)
    beside: list[Proof] = []
    for without in group_by_excluded_faults(protocol, assumptions.faults):
        # Skip groups that have only liveness properties.
        if without and describe_claims_under(protocol, replace(assumptions, without=without)):
            notify(f"proving the properties that assume no {format_fault_kinds(without)}")
            extended = beside[-1].protocol if beside else first.protocol
            beside.append(_prove_group(extended, wanted, replace(assumptions, without=without), notify, first.clauses))
    # All parts share one spec text, which contains every invariant.
    extended = beside[-1].protocol if beside else first.protocol
    parts = tuple(replace(part, original=protocol, protocol=extended) for part in beside)
    return replace(first, protocol=extended, beside=parts)


def prove_from_stored(
    protocol: Protocol,
    wanted: ProofOptions,
    notify: Tell,
    previous: tuple[ClauseDeclaration, ...] = (),
    on_partial: Callable[[Proof], None] = lambda _: None,
) -> Proof | None:
    """Return a proof from the `previous` invariant or that of a built-in spec, or None if none is sufficient.

    `on_partial` receives each proof that leaves a size open. Raises MissingSolverError.
    """
    assumptions = resolve_assumptions(protocol, wanted.network, wanted.faults)
    has_own_invariant = any(claim.kind is PropertyKind.INVARIANT for claim in protocol.properties)
    if has_own_invariant or protocol.timed or any(group_by_excluded_faults(protocol, assumptions.faults)):
        return None
    built_in = ((f"the built-in spec {name}", clauses) for name, clauses in list_stored_invariants(protocol))
    candidates = chain([("the previous proof", previous)] if previous else [], built_in)
    # The quick test only saves time if it fails, and a built-in spec passes it with its own invariant.
    is_first_inductive = not previous and is_unedited_template(protocol)
    is_first_inductive &= assumptions == resolve_assumptions(protocol, None, None)
    for index, (origin, clauses) in enumerate(candidates):
        extended = append_clauses(protocol, clauses)
        notify(f"checking whether the invariant saved from {origin} is inductive")
        if (index == 0 and is_first_inductive) or _is_own_invariant_inductive(extended, wanted, assumptions, ()):
            proof = _prove_with_own_clauses(extended, wanted, assumptions, notify, ())
            proof = replace(proof, original=protocol, found=clauses)
            if is_best_possible(proof):
                return proof
            on_partial(proof)
    return None


def _prove_group(
    protocol: Protocol, wanted: ProofOptions, assumptions: Assumptions, notify: Tell, known: tuple[str, ...] = ()
) -> Proof:
    """Prove the properties that exclude exactly the faults in `assumptions.without`.

    `known` names the clauses that were sufficient for the properties stated under all faults.
    """
    if not wanted.search:
        return _prove_with_own_clauses(protocol, wanted, assumptions, notify, known)
    clauses = tuple(_list_own_clauses(protocol, assumptions, known))
    if all(is_hopeless(make_setting(protocol, size, assumptions), clauses, TRIAL_SECONDS) for size in wanted.sizes):
        quick = replace(wanted, seconds=min(wanted.seconds, TRIAL_SECONDS))
        return _prove_with_own_clauses(protocol, quick, assumptions, notify, known)
    properties = make_setting(protocol, FIRST_SIZE, assumptions).protocol.properties
    has_invariant = known or any(claim.kind is PropertyKind.INVARIANT for claim in properties)
    own = None
    if has_invariant and _is_own_invariant_inductive(protocol, wanted, assumptions, known):
        notify("the given clauses are inductive at a small size; trying the requested sizes")
        own = _prove_with_own_clauses(protocol, wanted, assumptions, notify, known)
        if is_best_possible(own):
            return own
    attempts = Attempts(protocol, wanted, assumptions, notify)
    try:
        proof = _run_searches(attempts)
    except DeadlineExceededError:
        notify(f"the search for an invariant reached its limit of {wanted.search_seconds:g} s")
        proof = _recover_from_timeout(attempts, known, own)
    if proof is None:
        notify("no invariant was found; continuing with the spec's own clauses")
        proof = own or _prove_with_own_clauses(protocol, wanted, assumptions, notify, known)
    elif own is not None:
        proof = max(proof, own, key=count_proved_sizes)
    return replace(proof, search_limits=tuple(attempts.limits))


def _run_searches(attempts: Attempts) -> Proof | None:
    """Run the searches until one succeeds, and return the best proof, or None if none proposed an invariant.

    Raises:
        DeadlineExceededError: The time for all searches is over.
    """
    wanted, is_checked = attempts.wanted, False
    for search in plan_searches(attempts.protocol, attempts.assumptions):
        if search.is_slow and not is_checked:
            if wanted.is_wrong():
                return make_unattempted_proof(attempts.protocol, wanted)
            is_checked = True
        attempts.notify(f"searching for an inductive invariant{search.description}")
        try:
            with enforce_deadline(wanted.until.extend(GRACE_SECONDS)):
                search.run(attempts)
        except DeadlineExceededError:
            wanted.until.check()  # Otherwise only this search is out of time.
        except UnprovableError as problem:
            attempts.report_limit(f"the search for an invariant{search.description} does not support {problem.reason}")
        if attempts.is_finished:
            return attempts.best
    # A complete invariant on which the solver only timed out explains more than an incomplete one.
    is_plausible = attempts.best is not None and all(
        obligation.answer != "sat" for size in attempts.best.sizes for obligation in size.answers
    )
    if attempts.explain_failure is not None and not is_plausible:
        with enforce_deadline(wanted.until.extend(GRACE_SECONDS)):
            attempts.prove(attempts.explain_failure(), attempts.assumptions, wanted.seconds)
    return attempts.best


def _recover_from_timeout(attempts: Attempts, known: tuple[str, ...], own: Proof | None) -> Proof:
    """Return the best partial proof once the search has run out of time, without starting any long work.

    `own` is the result of an earlier attempt with the spec's own clauses, if there was one.
    """
    protocol, wanted, assumptions, notify = attempts.protocol, attempts.wanted, attempts.assumptions, attempts.notify
    # An inferred invariant that fails in one step tells the user more than the spec's own clauses would.
    inferred = filter(None, (attempts.best, attempts.unfinished))
    informative = [proof for proof in inferred if any(size.proved or _is_refuted(size) for size in proof.sizes)]
    if best := max(filter(None, (*informative, own)), key=count_proved_sizes, default=None):
        return replace(best, was_out_of_time=True)
    sizes = list_unfinished_sizes(protocol, wanted, assumptions)
    unproved = tuple(extract_claim_names(describe_claims_under(protocol, assumptions)))
    network, faults, without = assumptions.network, assumptions.faults, assumptions.without
    proof = Proof(protocol, protocol, (), (), sizes, z3_version(), network, faults, unproved, without)
    deadline = wanted.until.extend(max(GRACE_SECONDS + FALLBACK_SECONDS, wanted.overtime_seconds))
    with suppress(DeadlineExceededError), enforce_deadline(deadline):
        # One fixed size shows where the clauses fail, and takes a fraction of the time.
        smallest = min(wanted.sizes, key=lambda size: size or math.inf)
        trial = _prove_with_own_clauses(protocol, replace(wanted, sizes=(smallest,)), assumptions, notify, known)
        proof = replace(trial, sizes=tuple(trial.sizes[0] if size.size == smallest else size for size in sizes))
        if len(sizes) > 1 and not _is_refuted(trial.sizes[0]):
            proof = _prove_with_own_clauses(protocol, wanted, assumptions, notify, known)
    return replace(proof, was_out_of_time=True)


def _is_refuted(size: SizeProof) -> bool:
    return any(obligation.answer == "sat" for obligation in size.answers)


def _is_own_invariant_inductive(
    protocol: Protocol, wanted: ProofOptions, assumptions: Assumptions, known: tuple[str, ...]
) -> bool:
    """Check quickly whether the spec's own clauses are inductive at a small size."""
    trial = replace(wanted, sizes=(FIRST_SIZE,), seconds=min(wanted.seconds, 1.0))
    own = _list_own_clauses(protocol, assumptions, known)
    guess = guess_inductive(make_setting(protocol, FIRST_SIZE, assumptions), tuple(own), trial.seconds, trial.processes)
    if guess is not None:
        return guess
    return only_implications_fail(discharge_sizes(protocol, own, trial, assumptions, lambda _: None))


def _list_own_clauses(protocol: Protocol, assumptions: Assumptions, known: tuple[str, ...]) -> list[str]:
    """Return the names of the spec's own clauses that apply under the active faults.

    If `known` is given, it replaces the clauses that are stated under all faults.
    """
    setting = make_setting(protocol, None, assumptions)
    names = [p.name for p in setting.protocol.properties if p.kind in IN_EVERY_STATE]
    return [*known, *(n for n in names if n not in known and (not known or setting.is_goal(n)))]


def _prove_with_own_clauses(
    protocol: Protocol, wanted: ProofOptions, assumptions: Assumptions, notify: Tell, known: tuple[str, ...]
) -> Proof:
    """Prove with the spec's own clauses as the invariant, adding the standard properties that they do not imply."""
    own = _list_own_clauses(protocol, assumptions, known)
    sizes = discharge_sizes(protocol, own, wanted, assumptions, notify)
    inductive = (
        [name.removeprefix(IMPLIED_PREFIX) for name in list_open_obligations(sizes)]
        if only_implications_fail(sizes)
        else []
    )
    if inductive:  # These are not implied by the spec's clauses, but may be inductive together with them.
        notify(f"adding {', '.join(inductive)} to the invariant")
        own += inductive
        sizes = discharge_sizes(protocol, own, wanted, assumptions, notify)
    network, faults, without = assumptions.network, assumptions.faults, assumptions.without
    return Proof(
        protocol, protocol, tuple(own), (), sizes, z3_version(), network, faults, list_open_goals(sizes), without
    )


def make_unattempted_proof(protocol: Protocol, wanted: ProofOptions) -> Proof:
    """Return a proof for which no solver was run. It records only the sizes that have disjoint quorums."""
    assumptions = resolve_assumptions(protocol, wanted.network, wanted.faults)
    settings = {size: make_setting(protocol, size, assumptions) for size in wanted.sizes}
    sizes = tuple(
        SizeProof(size, describe_sizes(item), (), reason)
        for size, item in settings.items()
        if (reason := describe_disjoint_quorums(item))
    )
    first = Proof(protocol, protocol, (), (), sizes, "", assumptions.network, assumptions.faults, ())
    others = (
        replace(assumptions, without=item) for item in group_by_excluded_faults(protocol, assumptions.faults) if item
    )
    groups = (item.without for item in others if describe_claims_under(protocol, item))
    return replace(first, beside=tuple(replace(first, sizes=(), without=without) for without in groups))


def append_user_clauses(protocol: Protocol, clauses: Source) -> Protocol:
    """Append user-written clauses to the spec. Raises SpecError with locations in the user's file."""
    prefix = format_clause_prefix(protocol, USER_CLAUSES_HEADING)
    try:
        return check(Source(protocol.source.name, prefix + clauses.text))[0]
    except SpecError as problem:
        lines = prefix.count("\n")
        inside = [diagnostic for diagnostic in problem.diagnostics if diagnostic.span.line > lines]
        if not inside:
            raise
        moved = (replace(diagnostic, span=_shift_span_up(diagnostic.span, lines)) for diagnostic in inside)
        raise SpecError(clauses, tuple(moved)) from None


def _shift_span_up(span: Span, lines: int) -> Span:
    return replace(span, line=span.line - lines, end_line=span.end_line - lines)
