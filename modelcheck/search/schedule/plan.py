"""What the model checker tries, in what order, and with how many CPU seconds.

`runner` works through a plan from the top, until a check is violated or no question is open. A stage that spends its
budget leaves the question to a later one. The stages without a time have a budget of states or steps in `base.budgets`,
except for those that must finish the work. A check gets its verdict as soon as it and all earlier ones are decided.
"""

import math
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import groupby

from oneleader.modelcheck.base.budgets import FIRST_CLUSTER_SECONDS, SMALL_SIZE
from oneleader.modelcheck.liveness.check import is_plain_recovers, is_timely_property
from oneleader.modelcheck.search.random_runs.walk_plan import spread_assignments
from oneleader.modelcheck.search.safety.engines import find_native_option
from oneleader.modelcheck.search.schedule.fixed_plans import MODEL_BY_MODEL as MODEL_BY_MODEL
from oneleader.modelcheck.search.schedule.fixed_plans import REPEATABLE as REPEATABLE
from oneleader.modelcheck.search.schedule.stages import liveness, proofs, safety, stored, timely, walks
from oneleader.modelcheck.search.schedule.tasks import Agenda, LivenessStage, Plan, Round, SafetyStage, SpecStage, Task
from oneleader.spec.protocol import Property, PropertyKind

# The models of a round


def _select_all(agenda: Agenda) -> list[Task]:
    return list(dict.fromkeys((*_select_every_small_cluster(agenda), *agenda.tasks)))


def _select_until_costly(agenda: Agenda) -> Iterator[Task]:
    for task in agenda.tasks:
        yield task
        if task.is_costly:
            return


def _select_first_costly_cluster(agenda: Agenda) -> Iterator[Task]:
    """Yield a small cluster with each value of its constants, while that is quick and no test has found a run."""
    first = next((task for task in agenda.tasks if task.is_costly), None)
    has_run = agenda.walks.within is not None or bool(agenda.walks.stalls)
    if first is None or has_run or not (first.is_small_cluster and first.may_restart):
        return
    tasks = next(tasks for tasks in _group_by_cluster(agenda.tasks) if first in tasks)
    for task in tasks:
        yield task
        if task.entry.is_open or sum(other.cpu_seconds for other in tasks) > FIRST_CLUSTER_SECONDS:
            return


def _select_cheap_clusters(agenda: Agenda) -> list[Task]:
    """Return the small clusters. Once the costly ones are decided, add the large clusters whose safety is proved."""
    examples = _select_examples(agenda)
    small = _select_every_small_cluster(agenda)
    small = [task for task in small if task in examples or max(task.model.sizes) < SMALL_SIZE]
    is_open = agenda.walks.stalls or any(task.is_costly and task.entry.is_open for task in small)
    return small if is_open else [*small, *filter(_is_large_and_proved, examples)]


def _is_large_and_proved(task: Task) -> bool:
    return task.entry.is_proved and not task.is_small_cluster and task.request.prover is not None


def _select_every_small_cluster(agenda: Agenda) -> list[Task]:
    return [task for task in agenda.tasks if task.is_small_cluster and not task.model.for_proofs]


def _select_small_first(agenda: Agenda) -> Iterator[Task]:
    """Yield the small clusters, and then the others if the safety of those is decided."""
    yield from (small := _select_every_small_cluster(agenda))
    if all(task.entry.result is not None for task in small):
        yield from (task for task in agenda.tasks if task not in small)


def _select_examples(agenda: Agenda) -> list[Task]:
    """Return each cluster with a few values of its constants."""
    return [task for tasks in _group_by_cluster(agenda.tasks) for task in _spread(tasks)]


def _group_by_cluster(tasks: list[Task]) -> list[list[Task]]:
    return [list(group) for _, group in groupby(tasks, lambda task: replace(task.model, given=()))]


def _spread(tasks: list[Task]) -> list[Task]:
    models = spread_assignments([task.model for task in tasks])
    return [task for model in models for task in tasks if task.model is model]


# The conditions of the stages


def _may_walk(agenda: Agenda) -> bool:
    return agenda.request.walks is not None and agenda.walks.within is None


def _lacks_known_run(agenda: Agenda) -> bool:
    """Return whether an earlier command may have found a violation that the tests of this one have missed."""
    walks = agenda.walks
    is_wanted = agenda.request.known_runs is not None and walks.within is None and walks.beyond is None
    return is_wanted and agenda.request.has_known_runs()


def _has_unfinished_walks(agenda: Agenda) -> bool:
    """Return whether the walks have spent their share of the user's time limit, and the searches have left some."""
    return _may_walk(agenda) and not agenda.walks.has_finished


def _may_test_timers(agenda: Agenda) -> bool:
    has_claims = any(is_timely_property(claim) for task in agenda.tasks for claim in task.entry.claims)
    has_run = agenda.walks.within is not None or agenda.is_refuted_by_stall
    return has_claims and agenda.request.allows_timely_runs and not has_run


def _has_unfinished_simulation(agenda: Agenda, *, is_small: bool) -> bool:
    """Return whether a strict request lacks a pass of the timely runs, which has spent its share of the time limit."""
    has_deadline = agenda.request.options.run.seconds_left < math.inf
    is_needed = agenda.request.is_strict and is_small not in agenda.walks.timely_passes
    return has_deadline and is_needed and _may_test_timers(agenda)


def _needs_known_invariants(agenda: Agenda) -> bool:
    is_refuted = agenda.walks.within is not None or agenda.is_refuted_by_stall
    return bool(proofs.list_unproved(agenda) or agenda.proof.is_running) and not is_refuted


def _describe_start(agenda: Agenda) -> str:
    return "started" if agenda.proof.is_running else "no free core"


def _is_paused(task: Task) -> bool:
    return task.paused is not None and not task.entry.is_proved


def _may_flood(task: Task) -> bool:
    return _is_paused(task) and task.may_flood


def _may_flood_briefly(task: Task) -> bool:
    return _may_flood(task) and not task.agenda.proof.is_searching


def _may_flood_large(task: Task) -> bool:
    return _needs_long_search(task) and task.may_flood


def _precedes_inference(task: Task) -> bool:
    """Return whether an exact search is the only alternative to a proof, and may be over sooner."""
    return _is_paused(task) and not task.may_flood and proofs.is_provable(task) and proofs.may_infer(task.agenda)


def _needs_long_search(task: Task) -> bool:
    return _is_paused(task) and not task.entry.is_safe and not task.is_small_cluster


def _may_spend_budget(task: Task) -> bool:
    """Return whether the first costly model has a CPU budget, and no cheaper method than an exact search is left."""
    is_first = task is next((other for other in task.agenda.tasks if other.is_costly), None)
    has_budget = task.request.model_seconds < math.inf
    return is_first and has_budget and task.is_small_cluster and _is_paused(task) and not task.may_flood


def _is_quick(task: Task, claim: Property) -> bool:
    is_small = max(task.model.sizes) < SMALL_SIZE or not (task.is_native and task.has_many_states)
    return is_small and _is_ready(task, claim)


def _is_quick_and_untimed(task: Task, claim: Property) -> bool:
    return _is_quick(task, claim) and claim.kind is not PropertyKind.STAYS


def _is_quick_and_timed(task: Task, claim: Property) -> bool:
    return _is_quick(task, claim) and claim.kind is PropertyKind.STAYS


def _is_ready(task: Task, claim: Property) -> bool:
    """Return whether a property may be searched. A deadline waits for the timely runs, which test it far sooner."""
    has_deadline = claim.within is not None and claim.kind is PropertyKind.RECOVERS
    return task.entry.is_safe and not (has_deadline and LARGE_TIMELY_RUNS.is_due(task.agenda))


def _is_early(task: Task, claim: Property) -> bool:
    return _is_ready(task, claim) and not _is_quick(task, claim)  # Otherwise it has spent a larger budget.


def _is_early_and_single(task: Task, claim: Property) -> bool:
    """Leave out a cluster with constants, whose many searches would hold up the safety of the next size."""
    return _is_early(task, claim) and not task.model.given


def _is_large_recovery(task: Task, claim: Property) -> bool:
    return task.has_many_states and is_plain_recovers(claim) and not task.agenda.is_refuted_by_stall


def _may_sample(task: Task, claim: Property) -> bool:
    options = task.request.options
    is_allowed = task.request.walks is not None and options.limits.max_depth is None and not find_native_option(options)
    is_needed = task.is_costly and is_plain_recovers(claim) and not task.agenda.is_refuted_by_stall
    return is_allowed and is_needed and task in _select_examples(task.agenda)


def _may_sample_large(task: Task, claim: Property) -> bool:
    return _needs_long_search(task) and _may_sample(task, claim)


def _precedes_large_searches(task: Task, _: Property) -> bool:
    return task.entry.is_safe and (task.is_small_cluster or not task.is_costly)


def _is_next(task: Task, _: Property) -> bool:
    """Return whether no safety search has to wait for a liveness search, which therefore needs no CPU budget."""
    others = (other for other in task.agenda.tasks if not other.model.for_proofs)
    return (task.entry.is_safe or task.paused is not None) and all(map(_may_assume_safety, others))


def _may_assume_safety(task: Task) -> bool:
    """Return whether safety holds, or another core is proving it. A liveness result then waits for that proof."""
    is_pending = task.agenda.proof.is_searching and task.paused is not None and proofs.is_provable(task)
    return task.entry.is_safe or task.entry.is_proved or is_pending


def _precedes_safety(task: Task, _: Property) -> bool:
    """Return whether a small liveness search is all that the user has asked for."""
    return not task.entry.is_safe and task.is_small_cluster and _is_paused(task) and task.agenda.asks_only_liveness


# The stages

WITNESSES = SafetyStage("coverage search", safety.find_witnesses, lambda task: task.entry.is_proved)
FIRST_SEARCHES = (
    SafetyStage("stored result", stored.load_result),
    WITNESSES,
    SafetyStage("initial search", safety.search_small, lambda task: not task.entry.is_proved),
    SafetyStage(
        "short partial-order search", safety.reduce_briefly, lambda task: _may_flood(task) and task.is_small_cluster
    ),
)
QUICK_STAGES = (
    *FIRST_SEARCHES,
    LivenessStage("short liveness check", liveness.check_or_test, _is_quick_and_untimed, cpu_seconds=4),
    LivenessStage("short liveness check", liveness.check_or_test, _is_quick_and_timed, cpu_seconds=4),
)
RECOVERY_PROOF = LivenessStage("recovery proof", liveness.prove_recovery, _is_large_recovery, cpu_seconds=2)
SAMPLED_RECOVERY = LivenessStage("sampled recovery", liveness.sample_recovery, _may_sample, cpu_seconds=6)
EARLY_FLOODING = SafetyStage("early flooding", safety.flood, _may_flood, cpu_seconds=4)
EARLY_LIVENESS = LivenessStage("early liveness", liveness.check_or_test, _is_early, cpu_seconds=3)
BRIEF_FLOODING = SafetyStage("brief flooding", safety.flood_briefly, _may_flood_briefly, cpu_seconds=10)
"""It has a budget of states too, but their cost differs a hundredfold between specs."""
SCREENING = SafetyStage("screening of flooded types", safety.screen_flooding, _may_flood_large, cpu_seconds=15)
FLOODING = SafetyStage("flooding", safety.flood, _may_flood)
EXACT_SEARCH = SafetyStage("exact search", safety.search_exactly, _is_paused)
BRIEF_SEARCH = replace(EXACT_SEARCH, name="brief exact search", applies=_precedes_inference, cpu_seconds=4)
BUDGETED_SEARCH = replace(EXACT_SEARCH, applies=_may_spend_budget)
"""Only this finds the run of 40 steps in `consul_lock_delay`. Without a budget, `COMPLETION` has the same search."""
LIVENESS = LivenessStage("liveness", liveness.check_or_test, lambda task, _: task.entry.is_safe)
NEXT_LIVENESS = replace(LIVENESS, applies=_is_next)
PROVED_LIVENESS = replace(LIVENESS, applies=lambda task, claim: _is_large_and_proved(task) and _is_ready(task, claim))
SMALL_LIVENESS = replace(LIVENESS, applies=_precedes_large_searches)
BUDGETED_LIVENESS = (replace(SMALL_LIVENESS, cpu_seconds=60), replace(EARLY_LIVENESS, applies=_is_early_and_single))
REQUESTED_LIVENESS = replace(LIVENESS, applies=_precedes_safety, cpu_seconds=60)
BRIEF_STAGES = (REQUESTED_LIVENESS, NEXT_LIVENESS, BRIEF_FLOODING, BRIEF_SEARCH, WITNESSES)
LARGE_SAMPLES = tuple(replace(stage, applies=_may_sample_large) for stage in (RECOVERY_PROOF, SAMPLED_RECOVERY))

SMALL_TIMELY_RUNS = SpecStage(
    "simulation of small clusters",
    timely.run_small_clusters,
    _may_test_timers,
    cpu_seconds=20,
    describe=partial(walks.describe_findings, is_timely=True),
)
LARGE_TIMELY_RUNS = replace(
    SMALL_TIMELY_RUNS, name="simulation of large clusters", attempt=timely.run_large_clusters, runs_ahead=True
)
WALKS = SpecStage("random walks", walks.take_walks, _may_walk, runs_ahead=True, describe=walks.describe_findings)
KNOWN_RUNS = SpecStage(
    "stored violations",
    partial(walks.take_known_runs, is_last_resort=False),
    _lacks_known_run,
    describe=walks.describe_known_runs,
)
START_KNOWN_INVARIANTS = SpecStage(
    "start of known invariants",
    proofs.start_known_invariants,
    proofs.may_try_known_invariants,
    cpu_seconds=8,
    describe=_describe_start,
)
KNOWN_INVARIANTS = SpecStage("known invariants", proofs.finish_known_invariants, _needs_known_invariants, cpu_seconds=8)
START_INFERENCE = SpecStage("start of inference", proofs.start_inference, proofs.may_infer, describe=_describe_start)
EARLY_INFERENCE = replace(START_INFERENCE, applies=lambda agenda: proofs.may_infer(agenda) and proofs.is_hard(agenda))
INFERENCE = SpecStage("inference", proofs.infer, proofs.may_infer, cpu_seconds=30)
"""This takes the place of that job if no second core is available."""

# The plans

REFUTATION: Plan = (
    Round(_select_until_costly, QUICK_STAGES),  # These find the shortest run in the smallest cluster.
    START_KNOWN_INVARIANTS,
    SMALL_TIMELY_RUNS,  # They need no compiler.
    Round(_select_first_costly_cluster, (*QUICK_STAGES, EARLY_FLOODING, EARLY_LIVENESS)),
    WALKS,
    LARGE_TIMELY_RUNS,
    KNOWN_RUNS,
    SpecStage("shorter run", walks.shorten_run, lambda agenda: agenda.walks.within is not None),
    Round(_select_cheap_clusters, (*QUICK_STAGES, PROVED_LIVENESS, RECOVERY_PROOF, SAMPLED_RECOVERY), is_parallel=True),
    SpecStage("livelock or deadlock", timely.accept_stall, lambda agenda: agenda.is_refuted_by_stall),
    KNOWN_INVARIANTS,
    Round(_select_examples, (*FIRST_SEARCHES, BUDGETED_SEARCH)),
)
"""The cheap search for a violation, which every command runs. It may leave any question open."""

TIMELY_RUNS: Plan = (SMALL_TIMELY_RUNS, replace(LARGE_TIMELY_RUNS, runs_ahead=False))
"""The part of `REFUTATION` that can refute a spec whose safety and recovery are proved."""

COMPLETION: Plan = (
    EARLY_INFERENCE,
    Round(_select_small_first, (*QUICK_STAGES, *BRIEF_STAGES, *BUDGETED_LIVENESS), is_parallel=True),
    START_INFERENCE,
    INFERENCE,
    # The small clusters come first, because the time may be up before the large ones are decided.
    Round(_select_every_small_cluster, (*QUICK_STAGES, FLOODING, EXACT_SEARCH, WITNESSES), is_parallel=True),
    Round(
        _select_all,
        (*FIRST_SEARCHES, *LARGE_SAMPLES, SCREENING, FLOODING, EXACT_SEARCH, WITNESSES, SMALL_LIVENESS),
        is_parallel=True,
        must_finish=True,
    ),
    Round(_select_all, (LIVENESS,), is_parallel=True, must_finish=True),
    replace(WALKS, name="remaining random walks", applies=_has_unfinished_walks, runs_ahead=False),
    *(
        replace(stage, name=f"remaining {stage.name}", applies=partial(_has_unfinished_simulation, is_small=is_small))
        for stage, is_small in ((SMALL_TIMELY_RUNS, True), (replace(LARGE_TIMELY_RUNS, runs_ahead=False), False))
    ),
    replace(
        KNOWN_RUNS, name="remaining stored violations", attempt=partial(walks.take_known_runs, is_last_resort=True)
    ),
)
"""The stages that decide every question that is still open."""

CHEAPEST_FIRST: Plan = (*REFUTATION, *COMPLETION)
"""The plan for a user who waits for the first violation, or else for a verdict."""
