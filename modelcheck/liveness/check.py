"""Check the liveness properties of a model, dispatching each to its algorithm and to an available engine."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.jobs import has_free_core
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs.checkpoint import checkpoint_graphs
from oneleader.modelcheck.liveness.models.model_preparation import select_leads_to_reductions
from oneleader.modelcheck.liveness.models.needs import list_inputs, summarize_certainty
from oneleader.modelcheck.liveness.results import (
    BoundedResponseResult,
    LeadsToResult,
    LivenessResult,
    RecoversResult,
    StaysResult,
)
from oneleader.modelcheck.liveness.searches.growing_links import grow_links_during_faults, search_with_growing_links
from oneleader.modelcheck.liveness.searches.larger_arguments import allow_for_larger_arguments
from oneleader.modelcheck.liveness.searches.recovers import (
    RecoveryProver,
    check_recovers,
    reject_lost_messages,
    try_proof,
)
from oneleader.modelcheck.native.bindings.checkpoint import SUFFIX
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.pending import wait_for_checks
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import CHECKED_BY_EXPLORATION, Property, PropertyKind


@immutable
class CheckpointSettings:
    """The `--resume` directory, and a callback for remarks about the checkpoints of undecided properties."""

    folder: Path
    on_remark: Callable[[str], None]


def check_liveness(
    model: Model,
    limits: Limits,
    reductions: frozenset[str],
    *,
    native: bool,
    checkpoints: CheckpointSettings | None = None,
    claims: Sequence[Property] | None = None,
    prover: RecoveryProver | None = None,
    is_large: bool = False,
    may_reduce: bool = False,
    recovery_budget: int = 0,
    may_abstract: bool = False,
) -> Iterator[LivenessResult]:
    """Check each selected liveness property in spec order, and yield its result.

    Checking stops after a violation or an interruption.

    Args:
        model: The model. A result other than a violation counts only once its safety properties hold.
        limits: The limits for each property.
        reductions: The reductions to use where they are sound.
        native: Whether to try the compiled engine before the reference semantics.
        checkpoints: The directory from which undecided properties resume.
        claims: The properties to check, if not all that the model selects.
        prover: Tried before the search if the model `is_large`, and otherwise only if the search leaves a question
            open.
        is_large: Whether proving a `recovers` is probably quicker than searching its graph.
        may_reduce: Whether partial-order reduction has worked for the safety properties.
        recovery_budget: Unless this is 0, a `recovers` that needs a larger graph is tested on random states instead.
        may_abstract: Whether an over-approximation may show that a `stays` holds.
    """

    def may_save(result: LivenessResult) -> bool:
        if result.holds and limits.run.cache.is_active:
            wait_for_checks(limits.run)
        return _is_decided(result)

    for claim in liveness_properties(model) if claims is None else claims:
        is_abstract = may_abstract and claim.kind is PropertyKind.STAYS and checkpoints is None
        cache_key = "liveness", model, claim, reductions, native, limits.max_depth, limits.max_states, is_abstract
        tape = None
        failures = list[str]()
        try:
            proved = None
            if prover is not None and is_large and is_plain_recovers(claim):
                proved = try_proof(model, claim, prover)
                if proved is None and native:
                    proved = _prove_with_inputs(model, claim, prover, limits)
            tape = None if checkpoints is None else checkpoints.folder / (digest(cache_key)[:32] + SUFFIX)
            with checkpoint_graphs(tape, limits, failures.append) as taped_limits:
                is_reduced = may_reduce and tape is None
                search = partial(
                    _check_property,
                    model,
                    claim,
                    taped_limits,
                    reductions,
                    native=native,
                    may_reduce=is_reduced,
                    budget=recovery_budget,
                    may_abstract=is_abstract,
                )
                outcome = proved or limits.run.cache.compute(cache_key, search, may_save)
            outcome = allow_for_larger_arguments(model, outcome)
            if (
                prover is not None
                and not is_large
                and isinstance(outcome, RecoversResult)
                and _has_open_question(outcome)
            ):
                outcome = try_proof(model, claim, prover) or outcome
        except STOP_ERRORS as error:  # wherever it occurs, the earlier results are still reported
            outcome = make_stopped_result(claim, Status.from_error(error))
        if tape is not None and (_is_decided(outcome) or outcome.is_tested):
            tape.unlink(missing_ok=True)
        elif tape is not None and checkpoints is not None and (remark := _describe_checkpoint(tape, failures)):
            checkpoints.on_remark(f"{claim.name}: {remark}")
        yield outcome
        if outcome.is_violated or outcome.stopped is Status.CANCELLED or (outcome.stopped and limits.run.is_expired):
            return


def liveness_properties(model: Model) -> list[Property]:
    """Return the liveness properties that are selected for checking."""
    return [
        claim
        for claim in model.protocol.properties
        if claim.kind not in CHECKED_BY_EXPLORATION and (model.only is None or claim.name in model.only)
    ]


def list_timely_properties(model: Model) -> list[Property]:
    """Return the selected properties in which timely runs look for stalls. A deadline has a test of its own."""
    return [claim for claim in liveness_properties(model) if is_timely_property(claim) and not has_deadline(claim)]


def is_timely_property(claim: Property) -> bool:
    return claim.kind in (PropertyKind.STAYS, PropertyKind.RECOVERS) or has_deadline(claim)


def has_deadline(claim: Property) -> bool:
    return claim.kind in (PropertyKind.RECOVERS, PropertyKind.LEADS_TO) and claim.within is not None


def can_use_second_process(limits: Limits) -> bool:
    """Return whether work may run out of order on another core.

    With a time limit or checkpoints, the order of the properties determines which of them get a result.
    """
    return not limits.seconds and has_free_core(replace(limits.run, jobs=limits.threads))


def _prove_with_inputs(model: Model, claim: Property, prover: RecoveryProver, limits: Limits) -> RecoversResult | None:
    """Return the result of a large cluster's `recovers`, if a proof with inputs decides it."""
    if max(model.sizes) <= SMALL_SIZE or not list_inputs(model.protocol):
        return None
    from oneleader.modelcheck.liveness.searches.sampled_recovers import try_proof_with_inputs

    return try_proof_with_inputs(model, claim, prover, limits.run.labelled(claim.name))


def _has_open_question(result: RecoversResult) -> bool:
    return (result.holds is None and result.stopped is None) or summarize_certainty(result.needs) is None


def is_plain_recovers(claim: Property) -> bool:
    """Return whether a property is a `recovers` without a deadline."""
    return claim.kind is PropertyKind.RECOVERS and claim.within is None


def _describe_checkpoint(tape: Path, failures: list[str]) -> str:
    if failures:
        return f"the latest progress could not be saved to {tape}: {failures[0]}"
    return f"a checkpoint of {tape.stat().st_size / 2**20:,.1f} MiB is saved in {tape}" if tape.exists() else ""


def _is_decided(result: LivenessResult) -> bool:
    return bool(result.holds) or (result.is_violated and result.trace is not None)


def _check_property(
    model: Model,
    claim: Property,
    limits: Limits,
    reductions: frozenset[str],
    *,
    native: bool,
    may_reduce: bool = False,
    budget: int = 0,
    may_abstract: bool = False,
) -> LivenessResult:
    limits = replace(limits, run=limits.run.labelled(claim.name))
    # These modules are imported late because NumPy is slow to import.
    if has_deadline(claim) and model.protocol.timing is None:  # Without clocks, a deadline can only be tested.
        from oneleader.modelcheck.liveness.timely.deadlines import find_missed_deadline

        run = limits.run.within(limits.seconds or None)
        return find_missed_deadline(model, claim, budgets.DEADLINE_STEPS, run.check)[0]
    if not is_plain_recovers(claim) and (claim.kind is not PropertyKind.STAYS or claim.quorum_of is None):
        every_run = partial(_check_every_run, model, claim, reductions, native)
        late = search_with_growing_links(model, limits, every_run)
        return grow_links_during_faults(late, limits, partial(every_run, grows_early=True))
    if claim.kind is PropertyKind.STAYS:
        from oneleader.modelcheck.liveness.searches.stays import check_stays

        return check_stays(model, claim, limits, reductions, native=native, may_abstract=may_abstract)
    search = partial(check_recovers, model, claim, reductions=reductions, native=native, may_reduce=may_reduce)
    result = reject_lost_messages(search(replace(limits, max_graph_states=budget)))
    lacks_run = result.ignores_messages and any(need.is_certain and not need.run for need in result.needs)
    if result.stopped is not Status.DEPTH and not lacks_run:
        return result
    from oneleader.modelcheck.liveness.searches.sampled_recovers import add_sampled_runs, sample_recovers

    if lacks_run:
        return add_sampled_runs(model, result, limits.run)
    return reject_lost_messages(sample_recovers(model, claim, limits.run) or search(limits))


def _check_every_run(
    model: Model,
    claim: Property,
    reductions: frozenset[str],
    native: bool,
    limits: Limits,
    added_capacity: int,
    *,
    grows_early: bool = False,
) -> LivenessResult:
    """Check a deadline, a `stays` without a quorum or a `leads_to`."""
    if has_deadline(claim):
        from oneleader.modelcheck.liveness.searches.bounded_response import check_bounded_response

        return check_bounded_response(
            model, claim, limits, reductions, native=native, added_capacity=added_capacity, grows_early=grows_early
        )
    if claim.kind is PropertyKind.STAYS:
        from oneleader.modelcheck.liveness.searches.stabilization import check_stabilization

        return check_stabilization(model, claim, limits, reductions, native=native, added_capacity=added_capacity)
    from oneleader.modelcheck.liveness.searches.leads_to import check_leads_to

    reductions = select_leads_to_reductions(reductions)
    return check_leads_to(model, claim, limits, reductions, native=native, added_capacity=added_capacity)


def make_stopped_result(claim: Property, status: Status) -> LivenessResult:
    if claim.kind is PropertyKind.RECOVERS or has_deadline(claim):
        return (RecoversResult if claim.within is None else BoundedResponseResult)(claim, stopped=status)
    return (StaysResult if claim.kind is PropertyKind.STAYS else LeadsToResult)(claim, stopped=status)
