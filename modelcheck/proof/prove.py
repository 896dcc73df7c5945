"""Prove a protocol's safety properties by induction, for several sizes.

This module drives the prover. It infers an invariant if the spec's own is insufficient, appends it to the spec's text,
and discharges the obligations that are generated from that text.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain

from oneleader.modelcheck.proof.discharge import Needs, discharge
from oneleader.modelcheck.proof.encode.obligations import IMPLIED_PREFIX, list_state_goals
from oneleader.modelcheck.proof.encode.setting import Setting, UnprovableError
from oneleader.modelcheck.proof.inference.deadline import (
    Deadline,
    DeadlineExceededError,
    deadline_after,
    enforce_deadline,
)
from oneleader.modelcheck.proof.inference.printing.clause_prose import (
    ClauseDeclaration,
    declare_relational_invariant,
)
from oneleader.modelcheck.proof.inference.relational.queries import Goal, ProofGoal
from oneleader.modelcheck.proof.inference.relational.search import (
    LARGER_SIZE,
    RelationalInvariant,
    RelationalSearch,
    is_relational,
)
from oneleader.modelcheck.proof.inference.search import ALL_SIZES, SIZES, InferenceResult, infer, with_weakest_network
from oneleader.modelcheck.proof.inferred_clauses import (
    append_clauses,
    append_invariant,
    describe_gap,
    format_clause_prefix,
)
from oneleader.modelcheck.proof.networks import iter_weaker_networks
from oneleader.modelcheck.proof.open_obligations import (
    guess_inductive,
    list_open_obligations,
    only_implications_fail,
    select_lemmas,
)
from oneleader.modelcheck.proof.result import Proof
from oneleader.modelcheck.proof.scope import (
    Assumptions,
    describe_sizes,
    expand_size,
    find_singleton_kinds,
    make_proof_setting,
    resolve_assumptions,
)
from oneleader.modelcheck.proof.size_problem import SizeProof, describe_disjoint_quorums, is_hopeless
from oneleader.modelcheck.proof.solvers import z3_version
from oneleader.modelcheck.proof.statements import (
    describe_claims_under,
    extract_claim_names,
    format_fault_kinds,
)
from oneleader.modelcheck.proof.stored_invariants import list_stored_invariants
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import IN_EVERY_STATE, Fault, Network, PropertyKind, Protocol
from oneleader.spec.source import Source, Span
from oneleader.spec.typecheck import check

TRIAL_SECONDS = 2.0
"""The time limit of each query in the first trial of an invariant that was inferred at small sizes. Most of these
queries hold and are proved quickly.
"""
LONG_CLAUSE_SEARCH_SECONDS = 120.0
"""The time limit of the search with longer clauses, which runs if short clauses are insufficient."""
GRACE_SECONDS = 0.2
"""The time that a search has after its deadline to return what it has found, before it is interrupted."""
FALLBACK_SECONDS = 0.5
"""The time for trying the spec's own clauses after the search has run out of time."""
MAX_REPAIRS = 4
"""The most times that a relational invariant is repaired after it has failed at a larger size."""
USER_CLAUSES_HEADING = "# Clauses of an invariant, given by hand."


@dataclass(frozen=True)
class ProofOptions:
    """The options of a proof.

    `search` enables invariant inference, for at most `search_seconds`. `seconds` is the time limit of each query.
    `is_wrong` is called before the longest phase of inference, and returns whether a counterexample makes it pointless.
    """

    sizes: tuple[int | None, ...] = (3, 4, 5, None)
    network: Network | None = None
    faults: tuple[Fault, ...] | None = None
    search: bool = True
    seconds: float = 10.0
    processes: int = 2
    search_seconds: float = 600.0
    is_wrong: Callable[[], bool] = lambda: False
    search_deadline: Deadline | None = None
    """The end of all searches together. By default, it is `search_seconds` after `prove` is called."""

    @property
    def until(self) -> Deadline:
        return self.search_deadline or deadline_after(self.search_seconds)


Tell = Callable[[str], None]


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
    protocol: Protocol, wanted: ProofOptions, notify: Tell, previous: tuple[ClauseDeclaration, ...] = ()
) -> Proof | None:
    """Return a proof from the `previous` invariant or that of a built-in spec, or None if none is sufficient.

    Raises MissingSolverError.
    """
    assumptions = resolve_assumptions(protocol, wanted.network, wanted.faults)
    has_own_invariant = any(claim.kind is PropertyKind.INVARIANT for claim in protocol.properties)
    if has_own_invariant or protocol.timed or any(group_by_excluded_faults(protocol, assumptions.faults)):
        return None
    built_in = ((f"the built-in spec {name}", clauses) for name, clauses in list_stored_invariants(protocol))
    for origin, clauses in chain([("the previous proof", previous)] if previous else [], built_in):
        extended = append_clauses(protocol, clauses)
        notify(f"trying the invariant of {origin}")
        if _is_own_invariant_inductive(extended, wanted, assumptions, ()):
            proof = _prove_with_own_clauses(extended, wanted, assumptions, notify, ())
            if _is_best_possible(proof):
                return replace(proof, original=protocol, found=clauses)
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
    if all(is_hopeless(_make_setting(protocol, size, assumptions), clauses, TRIAL_SECONDS) for size in wanted.sizes):
        quick = replace(wanted, seconds=min(wanted.seconds, TRIAL_SECONDS))
        return _prove_with_own_clauses(protocol, quick, assumptions, notify, known)
    settings = _make_search_settings(protocol, assumptions)
    has_invariant = known or any(p.kind is PropertyKind.INVARIANT for p in settings[SIZES[0]].protocol.properties)
    if has_invariant and _is_own_invariant_inductive(protocol, wanted, assumptions, known):
        notify("the spec's own invariant is inductive at a small size; trying all sizes")
        own = _prove_with_own_clauses(protocol, wanted, assumptions, notify, known)
        if own.shown:
            return own
    until = wanted.until
    relational_proof = _prove_relationally(protocol, wanted, assumptions, notify)
    if relational_proof is not None and _is_best_possible(relational_proof):
        return relational_proof
    inferred_proof = _prove_by_inference(protocol, wanted, settings, assumptions, notify, known, until)
    return inferred_proof if relational_proof is None else _choose_best([relational_proof], inferred_proof)


def _prove_relationally(protocol: Protocol, wanted: ProofOptions, under: Assumptions, notify: Tell) -> Proof | None:
    """Try a relational invariant in half of the remaining time, if the spec is one that the search is meant for."""
    # On other networks, the message that a vote or a value came from soon disappears.
    if protocol.timed or not under.network.is_growing_set or not is_relational(protocol):
        return None
    notify("searching for an inductive invariant that relates messages to the state of the nodes")
    halfway = deadline_after((wanted.until.at - time.monotonic()) / 2)
    trials: list[Proof] = []
    with suppress(DeadlineExceededError, UnprovableError, SpecError):
        with enforce_deadline(halfway.extend(GRACE_SECONDS)):
            settings = _make_search_settings(protocol, under)
            search = RelationalSearch(settings, find_singleton_kinds(protocol), notify, halfway)
            invariant = search.find_invariant()
        repairs: set[tuple[int, frozenset[ProofGoal]]] = set()
        while invariant is not None:
            with enforce_deadline(wanted.until.extend(GRACE_SECONDS)):
                trials.append(proof := _discharge_relational_invariant(protocol, invariant, wanted, under, notify))
            repair = _choose_repair(proof, invariant)
            if repair is None or repair in repairs or len(repairs) == MAX_REPAIRS:
                break
            repairs.add(repair)
            with enforce_deadline(halfway.extend(GRACE_SECONDS)):
                invariant = search.repair_invariant(invariant, *repair)
    return _choose_best(trials, trials[-1]) if trials else None


def _choose_repair(proof: Proof, invariant: RelationalInvariant) -> tuple[int, frozenset[ProofGoal]] | None:
    """Return a size and the parts that fail at it, if the proof fails only above the size of the first small world."""
    failed = [size for size in proof.sizes if not size.proved and not size.refused]
    is_any_proved = any(size.size is None and size.proved for size in proof.sizes)
    if not failed or is_any_proved or any(size.size is not None and size.size <= SIZES[0] for size in failed):
        return None
    smallest = min(failed, key=lambda size: size.size or math.inf)
    names = _list_open_goals((smallest,))
    parts = (part for name, part in zip(proof.clauses, invariant.parts, strict=True) if name in names)
    return min(smallest.size or LARGER_SIZE, SIZES[-1]), frozenset((*parts, *map(Goal, names)))


def _discharge_relational_invariant(
    protocol: Protocol, invariant: RelationalInvariant, wanted: ProofOptions, under: Assumptions, notify: Tell
) -> Proof:
    """Append the invariant to the spec and prove it. Raises SpecError if the language cannot express a clause."""
    printed_clauses, clauses, needs = declare_relational_invariant(protocol, invariant, under.without)
    extended = append_clauses(protocol, printed_clauses)
    sizes = _discharge_sizes(extended, list(clauses), wanted, under, notify, needs)
    solver, missing = z3_version(), _list_open_goals(sizes)
    return Proof(
        protocol, extended, clauses, printed_clauses, sizes, solver, under.network, under.faults, missing, under.without
    )


def _make_setting(protocol: Protocol, size: int | None, assumptions: Assumptions) -> Setting:
    return make_proof_setting(protocol, expand_size(protocol, size), assumptions)


def _make_search_settings(protocol: Protocol, assumptions: Assumptions) -> dict[int, Setting]:
    """Build the settings for inference, skipping larger sizes that have too few values for the `given` constants."""
    settings = {size: _make_setting(protocol, size, assumptions) for size in ALL_SIZES}
    return {size: setting for size, setting in settings.items() if size <= SIZES[0] or setting.has_enough_values}


def _prove_by_inference(
    protocol: Protocol,
    wanted: ProofOptions,
    settings: dict[int, Setting],
    assumptions: Assumptions,
    notify: Tell,
    known: tuple[str, ...],
    until: Deadline,
) -> Proof:
    """Infer an invariant with increasing effort and on weaker networks, and return the best resulting proof."""
    first = settings[ALL_SIZES[0]]
    network, faults, without = assumptions.network, assumptions.faults, assumptions.without
    standard = {claim.name for claim in list_state_goals(first)}

    def try_invariant(result: InferenceResult, seconds: float, under: Assumptions = assumptions) -> Proof:
        extended, clauses, printed_clauses = append_invariant(protocol, result, without)
        # Add the unproved properties as clauses, so that the report shows which step violates them.
        clauses = (*clauses, *(name for name in result.unproved if name in standard and name not in clauses))
        limited = replace(wanted, seconds=seconds)
        sizes = _discharge_sizes(extended, list(clauses), limited, under, notify)
        if lemmas := select_lemmas(sizes):
            notify(f"adding {', '.join(lemmas)} to the invariant")
            clauses = (*clauses, *lemmas)
            sizes = _discharge_sizes(extended, list(clauses), limited, under, notify)
        solver, missing = z3_version(), _list_open_goals(sizes)
        proof = Proof(
            protocol, extended, clauses, printed_clauses, sizes, solver, under.network, faults, missing, without
        )
        return replace(proof, lacking=describe_gap(extended, result))

    trials: list[Proof] = []

    def is_enough(result: InferenceResult, under: Assumptions = assumptions) -> bool:
        trials.append(try_invariant(result, min(wanted.seconds, TRIAL_SECONDS), under))
        return _is_best_possible(trials[-1])

    last: Proof | None = None  # The proof from a complete invariant that may only need more solver time.
    unproved: InferenceResult | None = None
    any_network_settings = settings if network.is_growing_set else with_weakest_network(settings)
    rounds = [(settings, 0), (any_network_settings, 1)]
    if any_network_settings is not settings:
        rounds = [(any_network_settings, 0), *rounds, (settings, 1)]
    for round_settings, effort in rounds:
        if effort and round_settings is any_network_settings and wanted.is_wrong():
            return make_unattempted_proof(protocol, wanted)
        where = "" if round_settings is settings else " that holds on any network"
        notify(f"searching for an inductive invariant{where}{' with longer clauses' if effort else ''}")
        limit = min(until, deadline_after(LONG_CLAUSE_SEARCH_SECONDS), key=lambda item: item.at) if effort else until
        try:
            with enforce_deadline(until.extend(GRACE_SECONDS)):
                found = infer(
                    round_settings,
                    find_singleton_kinds(protocol),
                    effort,
                    notify,
                    round_settings is not settings,
                    is_enough,
                    limit,
                )
        except DeadlineExceededError:
            if until.is_over:
                notify(f"no invariant was found within {wanted.search_seconds:g} s")
                return _recover_from_timeout(protocol, wanted, assumptions, notify, known, trials)
            if last is not None or unproved is not None:
                break
            notify("no invariant with longer clauses was found; continuing with the spec's own clauses")
            return _prove_with_own_clauses(protocol, wanted, assumptions, notify, known)
        except UnprovableError as problem:
            notify(f"invariant inference does not support {problem.reason}; continuing with the spec's own clauses")
            return _prove_with_own_clauses(protocol, wanted, assumptions, notify, known)
        if trials and _is_best_possible(trials[-1]):
            return trials[-1]
        if not found.unproved:
            last = try_invariant(found, wanted.seconds)
            if last.shown or any(item.refused for item in last.sizes):
                return _choose_best(trials, last)
        elif last is None and round_settings is settings and not effort:
            unproved = found
            for worse in iter_weaker_networks(protocol, assumptions):
                relational_proof = _prove_relationally(protocol, wanted, worse, notify)
                if relational_proof is not None and _is_best_possible(relational_proof):
                    return relational_proof
                on_worse = _infer_on_network(protocol, worse, notify, until, partial(is_enough, under=worse))
                if trials and _is_best_possible(trials[-1]):
                    return trials[-1]
                if on_worse is not None:
                    wider = try_invariant(on_worse, wanted.seconds, worse)
                    if wider.shown:
                        return wider
    if last is None:
        assert unproved is not None
        last = try_invariant(unproved, wanted.seconds)
    return _choose_best(trials, last)


def _recover_from_timeout(
    protocol: Protocol,
    wanted: ProofOptions,
    assumptions: Assumptions,
    notify: Tell,
    known: tuple[str, ...],
    trials: Sequence[Proof],
) -> Proof:
    """Return the best partial proof once the search has run out of time, without starting any long work."""
    if any(size.proved for trial in trials for size in trial.sizes):
        return replace(_choose_best(trials, trials[-1]), was_out_of_time=True)
    try:
        with enforce_deadline(wanted.until.extend(GRACE_SECONDS + FALLBACK_SECONDS)):
            return replace(_prove_with_own_clauses(protocol, wanted, assumptions, notify, known), was_out_of_time=True)
    except DeadlineExceededError:
        reason = "not attempted: the search for an invariant ran out of time"
        settings = {size: _make_setting(protocol, size, assumptions) for size in wanted.sizes}
        sizes = tuple(SizeProof(size, describe_sizes(setting), (), reason) for size, setting in settings.items())
        unproved = tuple(extract_claim_names(describe_claims_under(protocol, assumptions)))
        network, faults, without = assumptions.network, assumptions.faults, assumptions.without
        proof = Proof(protocol, protocol, (), (), sizes, z3_version(), network, faults, unproved, without)
        return replace(proof, was_out_of_time=True)


def _is_best_possible(proof: Proof) -> bool:
    """Return whether some size is proved and all others are unsupported, so that no other invariant could do better."""
    return any(size.proved for size in proof.sizes) and all(size.proved or size.refused for size in proof.sizes)


def _choose_best(trials: Sequence[Proof], last: Proof) -> Proof:
    """Return the proof that covers the most sizes. An earlier trial may cover more than the last attempt."""
    return max((last, *trials), key=lambda proof: sum(size.proved for size in proof.sizes))


def _infer_on_network(
    protocol: Protocol,
    assumptions: Assumptions,
    notify: Tell,
    until: Deadline,
    enough: Callable[[InferenceResult], bool],
) -> InferenceResult | None:
    """Infer an invariant for another network, or return None."""
    network = assumptions.network
    network_faults = [word for word in ("loss", "duplication", "reordering") if getattr(network, word)]
    notify(f"searching for an invariant on a network with {' and '.join(network_faults)}")
    try:
        with enforce_deadline(until.extend(GRACE_SECONDS)):
            inferred = infer(
                _make_search_settings(protocol, assumptions),
                find_singleton_kinds(protocol),
                0,
                notify,
                enough=enough,
                until=until,
            )
    except (DeadlineExceededError, UnprovableError):
        return None
    return None if inferred.unproved else inferred


def _is_own_invariant_inductive(
    protocol: Protocol, wanted: ProofOptions, assumptions: Assumptions, known: tuple[str, ...]
) -> bool:
    """Check quickly whether the spec's own clauses are inductive at a small size."""
    trial = replace(wanted, sizes=(SIZES[0],), seconds=min(wanted.seconds, 1.0))
    own = _list_own_clauses(protocol, assumptions, known)
    guess = guess_inductive(_make_setting(protocol, SIZES[0], assumptions), tuple(own), trial.seconds, trial.processes)
    if guess is not None:
        return guess
    return only_implications_fail(_discharge_sizes(protocol, own, trial, assumptions, lambda _: None))


def _list_own_clauses(protocol: Protocol, assumptions: Assumptions, known: tuple[str, ...]) -> list[str]:
    """Return the names of the spec's own clauses that apply under the active faults.

    If `known` is given, it replaces the clauses that are stated under all faults.
    """
    setting = _make_setting(protocol, None, assumptions)
    names = [p.name for p in setting.protocol.properties if p.kind in IN_EVERY_STATE]
    return [*known, *(n for n in names if n not in known and (not known or setting.is_goal(n)))]


def _prove_with_own_clauses(
    protocol: Protocol, wanted: ProofOptions, assumptions: Assumptions, notify: Tell, known: tuple[str, ...]
) -> Proof:
    """Prove with the spec's own clauses as the invariant, adding the standard properties that they do not imply."""
    own = _list_own_clauses(protocol, assumptions, known)
    sizes = _discharge_sizes(protocol, own, wanted, assumptions, notify)
    inductive = (
        [name.removeprefix(IMPLIED_PREFIX) for name in list_open_obligations(sizes)]
        if only_implications_fail(sizes)
        else []
    )
    if inductive:  # These are not implied by the spec's clauses, but may be inductive together with them.
        notify(f"adding {', '.join(inductive)} to the invariant")
        own += inductive
        sizes = _discharge_sizes(protocol, own, wanted, assumptions, notify)
    network, faults, without = assumptions.network, assumptions.faults, assumptions.without
    return Proof(
        protocol, protocol, tuple(own), (), sizes, z3_version(), network, faults, _list_open_goals(sizes), without
    )


def make_unattempted_proof(protocol: Protocol, wanted: ProofOptions) -> Proof:
    """Return a proof for which no solver was run. It records only the sizes that have disjoint quorums."""
    assumptions = resolve_assumptions(protocol, wanted.network, wanted.faults)
    settings = {size: _make_setting(protocol, size, assumptions) for size in wanted.sizes}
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


def _list_open_goals(sizes: tuple[SizeProof, ...]) -> tuple[str, ...]:
    """Return the names of the goals that are unproved at some size."""
    names = [goal for size in sizes for result in size.answers for goal in result.open]
    return tuple(dict.fromkeys(names))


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


def _discharge_sizes(
    protocol: Protocol,
    clauses: list[str],
    wanted: ProofOptions,
    assumptions: Assumptions,
    notify: Tell,
    needs: Needs | None = None,
) -> tuple[SizeProof, ...]:
    settings = {size: _make_setting(protocol, size, assumptions) for size in wanted.sizes}
    return discharge(settings, tuple(clauses), wanted.seconds, wanted.processes, notify, needs)
