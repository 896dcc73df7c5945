"""The plans without CPU budgets, whose results do not depend on the speed of the machine."""

from collections.abc import Iterator

from oneleader.modelcheck.liveness.check import is_plain_recovers
from oneleader.modelcheck.search.random_runs.walk_plan import spread_assignments
from oneleader.modelcheck.search.schedule.stages import liveness, safety, stored
from oneleader.modelcheck.search.schedule.tasks import Agenda, LivenessStage, Plan, Round, SafetyStage, Task
from oneleader.spec.protocol import Property, PropertyKind

_SMALL_SIZE, _SAMPLED_ASSIGNMENTS = 3, 4


def _select_until_costly(agenda: Agenda) -> Iterator[Task]:
    for task in agenda.tasks:
        yield task
        if task.is_costly:
            return


def _select_small_samples(agenda: Agenda) -> list[Task]:
    tasks = [
        task
        for task in agenda.tasks
        if max(task.model.sizes) <= _SMALL_SIZE
        and any(claim and is_plain_recovers(claim) for _, claim in task.entry.list_open_questions())
    ]
    if not tasks:
        return []
    sizes = max((task.model.sizes for task in tasks), key=sum)
    models = spread_assignments([task.model for task in tasks if task.model.sizes == sizes], _SAMPLED_ASSIGNMENTS)
    return [task for model in models for task in tasks if task.model is model]


def _select_tiny_clusters(agenda: Agenda) -> list[Task]:
    return [task for task in agenda.tasks if max(task.model.sizes) < _SMALL_SIZE and not task.model.for_proofs]


def _is_paused(task: Task) -> bool:
    return task.paused is not None and not task.entry.is_proved


def _may_flood(task: Task) -> bool:
    return _is_paused(task) and task.may_flood


def _is_quick(task: Task, claim: Property, *, is_timed: bool) -> bool:
    is_small = max(task.model.sizes) < _SMALL_SIZE or not (task.is_native and task.has_many_states)
    return task.entry.is_safe and is_small and (claim.kind is PropertyKind.STAYS) == is_timed


_STORED_RESULT = SafetyStage("stored result", stored.load_result)
_SMALL_SEARCH = SafetyStage("initial search", safety.search_small, lambda task: not task.entry.is_proved)
_FIRST_SEARCHES = (
    _STORED_RESULT,
    SafetyStage("coverage search", safety.find_witnesses, lambda task: task.entry.is_proved),
    _SMALL_SEARCH,
    SafetyStage(
        "short partial-order search",
        safety.reduce_briefly,
        lambda task: _may_flood(task) and max(task.model.sizes) <= _SMALL_SIZE,
    ),
)
_QUICK_STAGES = (
    *_FIRST_SEARCHES,
    LivenessStage(
        "short liveness check", liveness.check_property, lambda *subject: _is_quick(*subject, is_timed=False)
    ),
    LivenessStage("short liveness check", liveness.check_property, lambda *subject: _is_quick(*subject, is_timed=True)),
)
_SAMPLING_STAGES = (
    _STORED_RESULT,
    _SMALL_SEARCH,
    LivenessStage(
        "recovery proof", liveness.prove_recovery, lambda task, claim: task.has_many_states and is_plain_recovers(claim)
    ),
    LivenessStage(
        "sampled recovery", liveness.sample_recovery, lambda task, claim: task.is_costly and is_plain_recovers(claim)
    ),
)
_FINAL_STAGES = (
    *_FIRST_SEARCHES,
    SafetyStage("flooding", safety.flood, _may_flood),
    SafetyStage("exact search", safety.search_exactly, _is_paused),
    LivenessStage("liveness", liveness.check_property, lambda task, _: task.entry.is_safe),
)

MODEL_BY_MODEL: Plan = (Round(lambda agenda: agenda.declared_tasks, _FINAL_STAGES, must_finish=True),)
"""The plan for a command that needs every result in any case."""

REPEATABLE: Plan = (
    Round(_select_until_costly, _QUICK_STAGES),
    Round(_select_small_samples, _SAMPLING_STAGES),
    Round(_select_tiny_clusters, _QUICK_STAGES),
    *MODEL_BY_MODEL,
)
"""The plan of a report. It has no CPU budgets, so that a reader gets the same results on any machine."""
