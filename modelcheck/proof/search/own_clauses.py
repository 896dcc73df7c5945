"""Prove a spec without a search: from its own clauses, or from an invariant that is already stored."""

import math
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import Any

from oneleader.modelcheck.base.budgets import GENERALIZED_SECONDS, HYPOTHESES_SECONDS, STORED_SECONDS
from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE, LARGER_SIZE
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import keep_well_typed, merge_clauses
from oneleader.modelcheck.proof.search.attempts import (
    OVERTIME_SHARE,
    TRIAL_SECONDS,
    Attempts,
    ProofOptions,
    count_proved_sizes,
    discharge_sizes,
    is_best_possible,
    join_parts,
    list_restricted_groups,
    list_unfinished_sizes,
    make_proof,
    make_setting,
)
from oneleader.modelcheck.proof.search.built_in_hints import load_built_in_uses
from oneleader.modelcheck.proof.search.open_obligations import (
    guess_implied,
    guess_inductive,
    guess_unimplied,
    list_open_obligations,
    only_implications_fail,
)
from oneleader.modelcheck.proof.search.sorted_clauses import add_order
from oneleader.modelcheck.proof.search.stored_invariants import (
    LEASES,
    TEMPLATES,
    SolverHints,
    is_unedited_template,
    list_stored_invariants,
    load_hints,
)
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration, append_clauses
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT, list_standard_claims
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import IMPLIED_PREFIX, Uses, list_state_properties
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK, holds_on_any_network
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.rewrites.majorities import declare_majorities
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solving.discharge import Needs
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem, SizeProof, is_hopeless
from oneleader.modelcheck.proof.trusted.statements import describe_claims_under, extract_claim_names
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults
from oneleader.spec.analysis.latest import calls_latest
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.protocol import IN_EVERY_STATE, Apply, PropertyKind, Protocol
from oneleader.spec.traversal import walk_with_callees

MAX_HINTED_SIZE = 5
FALLBACK_SECONDS = 0.7
"""The minimum time for trying the spec's own clauses after the search has run out of time."""


def prove_from_stored(
    protocol: Protocol,
    options: ProofOptions,
    run: RunContext = DEFAULT_RUN,
    previous: tuple[ClauseDeclaration, ...] = (),
    on_partial: Callable[[Proof], None] = lambda _: None,
) -> Proof | None:
    """Return a proof from the `previous` invariant or that of a built-in spec, or None if none is sufficient.

    `on_partial` receives each proof that leaves a size open. Raises MissingSolverError.
    """
    assumptions = resolve_assumptions(protocol, options.network, options.faults)
    has_clauses = any(claim.kind is PropertyKind.INVARIANT for claim in protocol.properties)
    has_groups = any(group_by_excluded_faults(protocol, assumptions.faults))
    # Only the invariants of leases have clauses for the properties that exclude a fault.
    if has_clauses or (has_groups and not protocol.timed):
        return None
    previous = () if has_groups else previous
    templates = list_stored_invariants(protocol, LEASES if protocol.timed else TEMPLATES)
    candidates = chain([("", previous)] if previous else [], templates)
    # The quick test only saves time if it fails, and a built-in spec passes it with its own invariant.
    is_first_inductive = not previous and is_unedited_template(protocol)
    is_first_inductive &= assumptions == resolve_assumptions(protocol, None, None)
    for index, (template, clauses) in enumerate(candidates):
        origin = f"the built-in spec {template}" if template else "the previous proof"
        hints = load_hints(protocol) if clauses is previous else SolverHints()
        is_weakened = hints.is_for_any_network and holds_on_any_network(protocol, assumptions)
        network = WEAKEST_NETWORK if is_weakened else assumptions.network
        restore = partial(replace, original=protocol, inferred=clauses)
        observed = replace(options, observer=options.observer.convert(restore))
        attempts = Attempts(append_clauses(protocol, clauses), observed, replace(assumptions, network=network))
        run.report(f"checking whether the invariant saved from {origin} is inductive")
        if (index == 0 and is_first_inductive) or _are_own_clauses_inductive(attempts, run):
            seconds = max(STORED_SECONDS, min(options.search_deadline - time.monotonic(), options.cpu_seconds_left))
            if hints.clauses and not hints.uses and None in options.sizes:
                seconds = GENERALIZED_SECONDS
            if template and options.sizes == (None,):
                setting = make_setting(attempts.protocol, None, attempts.assumptions)
                hints = SolverHints(uses=load_built_in_uses(template, setting, _list_own_clauses(attempts)))
            try:
                limited = run.within_cpu(seconds)
                proof = restore(prove_with_own_clauses(attempts, limited, hints))
                whole = _add_restricted_groups(proof, options, limited) if is_best_possible(proof) else None
            except OutOfTimeError:
                run.check()
                return None
            if whole is not None:
                return whole
            on_partial(proof)
    return None


def _add_restricted_groups(proof: Proof, options: ProofOptions, run: RunContext) -> Proof | None:
    """Also prove the properties that exclude some faults. Return None if the clauses do not suffice for that."""
    parts = [proof]
    for group in list_restricted_groups(proof.original, proof.assumptions):
        observer = options.observer.convert(lambda part: join_parts(proof.original, [*parts, part]))
        attempts = Attempts(proof.protocol, replace(options, observer=observer), group, proof.clauses)
        if not _are_own_clauses_inductive(attempts, run):
            return None
        parts.append(prove_with_own_clauses(attempts, run))
        if not is_best_possible(parts[-1]):
            return None
    return join_parts(proof.original, parts)


def prove_with_own_clauses(attempts: Attempts, run: RunContext, hints: SolverHints | None = None) -> Proof:
    """Prove with the spec's own clauses as the invariant, adding the standard properties that they do not imply.

    `hints` are given for a stored invariant.
    """
    clauses = _list_own_clauses(attempts)
    # Without an earlier proof, the test is worth its time only for a stored invariant about replicated data.
    if hints is None or (not hints.clauses and _has_quorums_of_messages(attempts)):
        implied = _find_implied_properties(attempts, run)
    else:
        implied = {name for name in clauses if IMPLIED_PREFIX + name in hints.uses}
    proof = _prove_from_clauses(attempts, tuple(name for name in clauses if name not in implied), hints, run)
    if implied and not is_best_possible(proof) and not any(map(_is_refuted, proof.sizes)):
        # The solver may need these properties as lemmas.
        return max(proof, _prove_from_clauses(attempts, clauses, hints, run), key=count_proved_sizes)
    own = _list_own_names(attempts)
    if has_order_entry(clauses) and not attempts.known and not set(own) <= set(clauses) and not is_best_possible(proof):
        # The order has left out a property that depends on a notice. An ordinary induction may assume it.
        return max(proof, _prove_from_clauses(attempts, own, hints, run), key=count_proved_sizes)
    return proof


def _has_quorums_of_messages(attempts: Attempts) -> bool:
    setting = make_setting(attempts.protocol, FIRST_SIZE, attempts.assumptions)
    return SizeProblem(FIRST_SIZE, setting, _list_own_clauses(attempts)).has_quorums_of_messages


def _find_implied_properties(attempts: Attempts, run: RunContext) -> set[str]:
    """Return the `safety` properties that follow from clauses about quorums, and so need not be part of the invariant.

    With many processes, the solver often fails to show that a step preserves such a property, because it would
    have to repeat the argument about quorums.
    """
    protocol = attempts.protocol
    safety = frozenset(claim.name for claim in protocol.properties if claim.kind is PropertyKind.SAFETY)
    invariants = tuple(claim for claim in protocol.properties if claim.kind is PropertyKind.INVARIANT)
    called = (node.definition for node in walk_with_callees(protocol, invariants) if isinstance(node, Apply))
    is_small = all(size is not None and size <= FIRST_SIZE for size in attempts.options.sizes)
    if (
        is_small
        or not safety
        or calls_latest(protocol, invariants)
        or all(name.partition(":")[0] != QUORUM for name in called)
    ):
        return set()
    setting = make_setting(protocol, FIRST_SIZE, attempts.assumptions)
    setting = replace(setting, goals=frozenset(filter(setting.is_goal, safety)))
    others = tuple(name for name in _list_own_clauses(attempts) if not setting.is_goal(name))
    return guess_implied(setting, others, min(attempts.options.seconds, 1.0), run)


def add_standard_properties(clauses: tuple[str, ...], setting: Setting) -> tuple[str, ...]:
    """Add those properties, because clauses about the latest term imply nothing about the leaders of earlier ones."""
    standard = (claim.name for claim in list_standard_claims(setting) if claim.name != MINORITY_CANNOT_ELECT)
    return add_order(dict.fromkeys((*standard, *clauses)), setting)


def _derive_needs(attempts: Attempts, clauses: tuple[str, ...], run: RunContext) -> Needs | None:
    """Return the hypotheses of each goal, if the clauses of an election are too hard without them and are inductive."""
    protocol, assumptions, largest = (
        attempts.protocol,
        attempts.assumptions,
        max(size or 0 for size in attempts.options.sizes),
    )
    is_supported = protocol.leader is not None and assumptions.network.is_growing_set and not attempts.known
    is_sorted = has_order_entry(clauses)
    if not is_supported or not (is_sorted or (largest > FIRST_SIZE and _has_quorums_of_messages(attempts))):
        return None
    run.report("finding out in small worlds which clauses each goal needs")
    setting = make_setting(protocol, FIRST_SIZE, assumptions)
    sizes = (FIRST_SIZE, *([max(LARGER_SIZE, min(largest, MAX_HINTED_SIZE))] if largest > FIRST_SIZE else []))
    with suppress(UnprovableError, OutOfTimeError):
        from oneleader.modelcheck.proof.invariants.data.hypotheses import derive_needs  # NumPy is slow to import.

        return derive_needs(setting, sizes, clauses, run.within_cpu(HYPOTHESES_SECONDS))
    run.check()
    return None


def _prove_from_clauses(
    attempts: Attempts, clauses: tuple[str, ...], hints: SolverHints | None, run: RunContext
) -> Proof:
    protocol, assumptions, is_stored = attempts.protocol, attempts.assumptions, hints is not None
    hints = hints or SolverHints()
    if hints.clauses:
        stated = {claim.name for claim in list_state_properties(make_setting(protocol, None, assumptions))}
        clauses = tuple(dict.fromkeys((*(name for name in hints.clauses if name in stated), *clauses)))
    elif is_stored and protocol.timed and None in attempts.options.sizes:
        # The invariant of a lease may need the standard properties. For any number, Z3 times out instead of saying so.
        clauses += guess_unimplied(make_setting(protocol, FIRST_SIZE, assumptions), clauses, TRIAL_SECONDS, run)
    if has_order_entry(clauses) and not attempts.known:
        clauses = add_standard_properties(clauses, make_setting(protocol, FIRST_SIZE, assumptions))

    def solve(known_uses: Mapping[str, Uses] | None = None) -> tuple[SizeProof, ...]:
        solved: dict[int | None, SizeProof] = {}

        def record(size: SizeProof) -> None:
            solved[size.size] = size
            attempts.options.observer.on_proof(make_proof(protocol, clauses, tuple(solved.values()), assumptions))

        options = attempts.options
        is_hinted = is_stored and (bool(known_uses) or not has_order_entry(clauses))
        if is_hinted or (needs := _derive_needs(attempts, clauses, run)) is None:
            return discharge_sizes(protocol, clauses, options, assumptions, run, None, record, known_uses)
        fixed = replace(options, sizes=tuple(filter(None, options.sizes)))
        results = discharge_sizes(protocol, clauses, fixed, assumptions, run, needs, record)
        if None in options.sizes:
            results += discharge_sizes(
                protocol, clauses, replace(options, sizes=(None,)), assumptions, run, None, record
            )
        return tuple(sorted(results, key=lambda result: options.sizes.index(result.size)))

    sizes = solve(hints.uses)
    if only_implications_fail(sizes) and (obligations := list_open_obligations(sizes)):
        # These properties are not implied by the spec's clauses, but may be inductive together with them.
        properties = [name.removeprefix(IMPLIED_PREFIX) for name in obligations]
        run.report(f"adding {', '.join(properties)} to the invariant")
        clauses = (*clauses, *properties)
        if has_order_entry(clauses):
            clauses = add_order(clauses, make_setting(protocol, FIRST_SIZE, assumptions))
        sizes = solve()
    return make_proof(protocol, clauses, sizes, assumptions)


def stop_if_hopeless(attempts: Attempts, run: RunContext) -> Proof | Reason:
    """Return a quick attempt that shows the problem if no invariant could help with any size."""
    options = attempts.options
    protocol = declare_majorities(attempts.protocol)  # An inferred invariant would mention the quorum.
    settings = (make_setting(protocol, size, attempts.assumptions) for size in options.sizes)
    clauses = _list_own_clauses(attempts)
    if not all(is_hopeless(setting, clauses, TRIAL_SECONDS, run) for setting in settings):
        return Reason.INCONCLUSIVE
    return prove_with_own_clauses(_change_options(attempts, seconds=min(options.seconds, TRIAL_SECONDS)), run)


def has_own_invariant(attempts: Attempts) -> bool:
    properties = make_setting(attempts.protocol, FIRST_SIZE, attempts.assumptions).protocol.properties
    return bool(attempts.known) or any(claim.kind is PropertyKind.INVARIANT for claim in properties)


def _add_inherited_clauses(attempts: Attempts) -> tuple[Attempts, Callable[[Proof], Proof]]:
    """Return the attempts for the extended spec, and the function that turns its proof into one of the original."""
    protocol, options = attempts.protocol, attempts.options
    # The spec may be a rewritten or reduced form of the one that has inherited them.
    inherited = keep_well_typed(protocol, merge_clauses(protocol, options.inherited))
    restore = partial(replace, original=protocol, inferred=inherited)
    extended = replace(attempts, protocol=append_clauses(protocol, inherited))
    return _change_options(extended, observer=options.observer.convert(restore)), restore


def prove_without_search(attempts: Attempts, run: RunContext) -> Proof:
    """Prove with the spec's own clauses and the inherited ones."""
    extended, restore = _add_inherited_clauses(attempts)
    return restore(prove_with_own_clauses(extended, run))


def try_own_invariant(attempts: Attempts, run: RunContext) -> Proof | Reason:
    """Return the proof from the spec's own clauses and the inherited ones if no search could improve on it."""
    if not _are_own_clauses_inductive(_add_inherited_clauses(attempts)[0], run):
        return Reason.INCONCLUSIVE
    run.report("the given clauses are inductive at a small size; trying the requested sizes")
    attempts.own = prove_without_search(attempts, run)
    return attempts.own if is_best_possible(attempts.own) else Reason.INCONCLUSIVE


def recover_from_timeout(attempts: Attempts, run: RunContext) -> Proof:
    """Return the best partial proof once the search has run out of time, without starting any long work."""
    protocol, options, assumptions = attempts.protocol, attempts.options, attempts.assumptions
    # An inferred invariant that fails in one step tells the user more than the spec's own clauses would.
    inferred = filter(None, (attempts.best, attempts.unfinished))
    informative = [proof for proof in inferred if any(size.proved or _is_refuted(size) for size in proof.sizes)]
    if best := max(filter(None, (*informative, attempts.own)), key=count_proved_sizes, default=None):
        return replace(best, was_out_of_time=True)
    sizes = list_unfinished_sizes(protocol, options, assumptions)
    unproved = tuple(extract_claim_names(describe_claims_under(protocol, assumptions)))
    proof = replace(make_proof(protocol, (), sizes, assumptions), unproved=unproved)
    run = run.until(options.search_deadline + max(FALLBACK_SECONDS, options.overtime_seconds))
    run = run.within_cpu(OVERTIME_SHARE * options.search_cpu_seconds)
    with suppress(OutOfTimeError):
        # One fixed size shows where the clauses fail, and takes a fraction of the time.
        smallest = min(options.sizes, key=lambda size: size or math.inf)
        trial = prove_with_own_clauses(_change_options(attempts, sizes=(smallest,)), run)
        proof = replace(trial, sizes=tuple(trial.sizes[0] if size.size == smallest else size for size in sizes))
        if len(sizes) > 1 and not _is_refuted(trial.sizes[0]):
            proof = prove_with_own_clauses(attempts, run)
    return replace(proof, was_out_of_time=True)


def _change_options(attempts: Attempts, **changes: Any) -> Attempts:
    return replace(attempts, options=replace(attempts.options, **changes))


def _is_refuted(size: SizeProof) -> bool:
    return any(obligation.answer == "sat" for obligation in size.answers)


def _are_own_clauses_inductive(attempts: Attempts, run: RunContext) -> bool:
    """Check quickly whether the spec's own clauses are inductive at a small size."""
    protocol, assumptions = attempts.protocol, attempts.assumptions
    trial = replace(attempts.options, sizes=(FIRST_SIZE,), seconds=min(attempts.options.seconds, 1.0))
    clauses = _list_own_clauses(attempts)
    setting = make_setting(protocol, FIRST_SIZE, assumptions)
    if has_order_entry(clauses):  # Z3 takes long over them without hints, and the circuit tells at once.
        return (
            _derive_needs(replace(attempts, options=trial), add_standard_properties(clauses, setting), run) is not None
        )
    if _has_quorums_of_messages(attempts):  # Only the proof itself would confirm them.
        return guess_inductive(setting, clauses, trial.seconds / 2, run) is not False
    guess = guess_inductive(setting, clauses, trial.seconds, run)
    if guess is not None:
        return guess
    return only_implications_fail(discharge_sizes(protocol, clauses, trial, assumptions, run.quiet()))


def _list_own_clauses(attempts: Attempts) -> tuple[str, ...]:
    """Return the names of the spec's own clauses that apply under the active faults.

    Any `known` clauses replace those that are stated under all faults.
    """
    own = _list_own_names(attempts)
    if attempts.known:
        return (*attempts.known, *own)
    return add_order(own, make_setting(attempts.protocol, None, attempts.assumptions))


def _list_own_names(attempts: Attempts) -> tuple[str, ...]:
    known = attempts.known
    setting = make_setting(attempts.protocol, None, attempts.assumptions)
    names = (claim.name for claim in setting.protocol.properties if claim.kind in IN_EVERY_STATE)
    return tuple(name for name in names if name not in known and (not known or setting.is_goal(name)))
