"""Make sure that the searches of a verdict contain a change of leader, and raise their bounds if they do not.

If no two different processes lead within the bounds, every property about two leaders is true for no reason. The
searches of the verdict are not given this goal, because its history would weaken their reductions.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.base.store.result_cache import NO_CACHE
from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.facts import Proved
from oneleader.modelcheck.evidence.scopes import proves_size
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.timely.second_leader import find_second_leader
from oneleader.modelcheck.native.errors import NATIVE_ERRORS
from oneleader.modelcheck.search.advice.brief_search import search_briefly
from oneleader.modelcheck.search.advice.goal import parse_goal
from oneleader.modelcheck.search.answers import report_unstarted
from oneleader.modelcheck.search.combine import combine_answers
from oneleader.modelcheck.search.models import DEFAULT_CHANNEL
from oneleader.modelcheck.search.options import EngineOptions, Options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.search.random_runs.walk_plan import WalkTarget, raise_row, spread_assignments
from oneleader.modelcheck.search.random_runs.walks import can_walk, fit_row, recall_or_walk, repeat_violation
from oneleader.modelcheck.search.reuse import recall_or_compute
from oneleader.modelcheck.search.schedule.checks import run_check
from oneleader.modelcheck.search.verdict import Coverage, Exploration, Verdict
from oneleader.modelcheck.semantics.model import Model, Step
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import LIVENESS_KINDS, Check, Not, PropertyKind, Protocol, Row

GOAL = "exists first_leader led with first_token: exists next_leader led with next_token: first_leader != next_leader"
INCREMENTS = (1, 2, 4, 16)
"""By how much the bounds are raised in turn. Only the last attempt has longer links, which cost the most."""
MAX_ROWS = 3
"""The most sizes and bounds that are examined. Those closest to a small cluster come first."""
NOT_REPEATED = (*LIVENESS_KINDS, PropertyKind.REACHABLE)
"""The search of a liveness property raises its own bounds, and the others already have their witnesses."""
NO_SECOND_LEADER = "No tested run has a second leader, even with higher bounds, so no change of leader was checked."
WHOLE_COVERAGE = Coverage(taken=0, total=0, missing=(), unwitnessed=(), complete=True)
"""The raised bounds need not reach any line of the spec, because the declared checks answer for that."""


class HigherBounds(NamedTuple):
    """A row of a check without a change of leader, and that row with bounds that contain one."""

    declared: Row
    raised: Row


type SafetySearch = Callable[[Protocol, Row], Verdict]
"""Decides the properties of a spec within one row."""


class LeaderChange(NamedTuple):
    """What a command has to add to its result. It is empty if the searches already contain a change of leader.

    Attributes:
        raised: The row in which the `searches` have looked for a violation of safety.
        problem: Why the answer is unknown, or an empty string.
    """

    remark: str = ""
    raised: Row | None = None
    searches: tuple[Exploration, ...] = ()
    problem: str = ""


def cover_leader_change(
    verdicts: Sequence[Verdict],
    checks: Sequence[Check],
    options: Options,
    *,
    may_raise: bool,
    model_seconds: float = math.inf,
    search: SafetySearch | None = None,
    proofs: Sequence[Proved] = (),
) -> Verdict:
    """Return the last of some verdicts without a violation, with any further searches. Raises KeyboardInterrupt."""
    last = verdicts[-1]
    safe = [item for verdict in verdicts for item in verdict.explorations if item.is_safe]
    bounded: list[Model] = []
    proved: list[Model] = []
    for item in safe:
        is_proved = item.is_proved or proves_size(last.protocol, proofs, item.model.sizes)
        (proved if is_proved else bounded).append(item.model)
    search = search or partial(search_safety, options=options, model_seconds=model_seconds)
    change = seek_leader_change(last.protocol, checks, bounded, proved, options, search if may_raise else None)
    if change.remark:
        last = _add_remark(last, change.remark)
    last = replace(last, explorations=(*last.explorations, *change.searches))
    if any(item.answer is Answer.VIOLATED for item in change.searches):
        return replace(last, answer=Answer.VIOLATED, reason=combine_answers([*change.searches], last.coverage)[1])
    if change.problem:
        return replace(last, answer=Answer.UNKNOWN, reason=change.problem)
    if change.searches and last.answer is Answer.HOLDS:
        answer, reason = combine_answers([*last.explorations], last.coverage)
        return replace(last, answer=answer, reason=reason)
    return last


def seek_leader_change(
    protocol: Protocol,
    checks: Sequence[Check],
    bounded: Sequence[Model],
    proved: Sequence[Model],
    options: Options,
    search: SafetySearch | None,
) -> LeaderChange:
    """Examine the models that were found safe, within the bounds of the `checks` or by a proof.

    Without a `search`, the user has chosen the bounds, and higher ones are only named. Raises KeyboardInterrupt.
    """
    # A proof has no bounds, but it covers only its own sizes.
    bounded = list(filter(_may_show_change, bounded))
    proved = list(filter(_may_show_change, proved))
    if not (bounded or proved):
        return LeaderChange()
    run = replace(options.run, cache=NO_CACHE).labelled("checking that the leader changes within the bounds")
    options = replace(options, checkpoint_directory=None).with_run(run)
    try:
        found = find_bounds(protocol, checks, bounded or proved, options)
    except OutOfTimeError:
        return LeaderChange(problem="the search for a change of leader did not finish" if bounded else "")
    if found is False:  # The remark is about all sizes, so it needs all of them to have been tried.
        return LeaderChange("" if bounded and proved else NO_SECOND_LEADER)
    if found is True or not bounded:
        return LeaderChange()
    higher = _describe_raised_bounds(found)
    if search is None:
        return LeaderChange(f"No run was found within the bounds that has a second leader. It needs {higher}.")
    names = {claim.name for model in (*bounded, *proved) for claim in model.protocol.properties}
    claims = (claim for claim in protocol.properties if claim.name in names and claim.kind not in NOT_REPEATED)
    verdict = search(replace(protocol, properties=tuple(claims)), found.raised)
    added = [*verdict.explorations, *map(report_unstarted, verdict.skipped_models)]
    answer, reason = combine_answers(added, WHOLE_COVERAGE)
    problem = f"a second leader needs {higher}, and that search did not finish: {reason}"
    remark = f"A second leader needs {higher}, so safety was also searched within those bounds."
    return LeaderChange(remark, found.raised, tuple(added), problem if answer is Answer.UNKNOWN else "")


def search_safety(protocol: Protocol, row: Row, options: Options, model_seconds: float) -> Verdict:
    """Search the raised bounds with the methods of `check`, and leave the user's checkpoints alone."""
    options = replace(options, checkpoint_directory=None)
    return run_check(protocol, Check("", (row,)), options, reuse=is_reuse_enabled(), model_seconds=model_seconds)


def find_bounds(
    protocol: Protocol, checks: Sequence[Check], models: Sequence[Model], options: Options
) -> HigherBounds | bool:
    """Return True if a model has a change of leader, or else bounds that have one, or False. Raises like a search."""
    clusters = sorted({model.sizes for model in models}, key=lambda own: (abs(max(own) - budgets.SMALL_SIZE), own))
    for sizes in clusters[:MAX_ROWS]:
        examples = spread_assignments([model for model in models if model.sizes == sizes])
        if any(_walk_in_python(model, budgets.LEADER_CHANGE_STEPS // len(examples), options) for model in examples):
            return True
    probe = _deny_goal(protocol)
    own = replace(options, only=frozenset(claim.name for claim in probe.properties))
    # Only one row is raised, so the one that excludes the fewest faults comes first.
    declared = sorted((row for check in checks for row in check.rows), key=lambda row: len(row.without) + len(row.kept))
    rows = [replace(row, sizes=(sizes,)) for sizes in clusters for row in declared if sizes in row.sizes]
    rows = list(dict.fromkeys(rows))[:MAX_ROWS]
    targets = [target for row in rows for target in _plan_targets(probe, row, row, own)]
    if any(_walk(target, own) for target in targets) or any(_search(target.model, own) for target in targets):
        return True
    found = next(_iter_higher_bounds(probe, [row for row in rows if row.sizes == rows[0].sizes], own), None)
    return found is not None and (found.raised == found.declared or found)


def _may_show_change(model: Model) -> bool:
    """Return whether a model has safety properties to check, and two processes that may lead."""
    leader = model.protocol.leader
    has_safety = any(item.is_violation for item in list_checked_properties(model))
    return leader is not None and model.size(leader.kind) > 1 and has_safety and not model.for_proofs


def _deny_goal(protocol: Protocol) -> Protocol:
    """Return a spec whose only property says that no two different processes lead."""
    goal = parse_goal(protocol, GOAL, "<goal>")
    claim = next(claim for claim in goal.extended.properties if claim.name == goal.name)
    return replace(protocol, properties=(replace(claim, kind=PropertyKind.SAFETY, expression=Not(claim.expression)),))


def _plan_targets(probe: Protocol, row: Row, declared: Row, options: Options) -> list[WalkTarget]:
    try:
        models = spread_assignments(plan_models(probe, Check("", (row,)), options))
    except SpecError:  # The raised bounds allow too many arguments.
        return []
    steps = min(options.run.budgets.walk_steps, budgets.LEADER_CHANGE_WALK_STEPS) // len(models)
    return [WalkTarget(model, row, declared, steps) for model in models]


def _iter_higher_bounds(probe: Protocol, rows: Sequence[Row], options: Options) -> Iterator[HigherBounds]:
    """Yield the lowest bounds that contain each random run with a second leader."""
    tried = set(rows)
    for declared in rows:
        for increment in INCREMENTS:
            row = raise_row(probe, declared, options, increment)
            row = row if increment == INCREMENTS[-1] else replace(row, channel=declared.channel)
            for target in () if row in tried else _plan_targets(probe, row, declared, options):
                if (steps := _walk(target, options)) is not None:
                    goal = next(item for item in list_checked_properties(target.model) if item.declared is not None)
                    repeat = partial(repeat_violation, steps, goal)
                    if repeat(target.model) is not None:
                        yield HigherBounds(declared, fit_row(probe, target, repeat)[0])
            tried.add(row)


def _walk(target: WalkTarget, options: Options) -> tuple[Step, ...] | None:
    """Return the steps of a random run with a second leader, in a model whose property denies that."""
    if can_walk(options):
        with suppress(*NATIVE_ERRORS):
            outcome, steps = recall_or_walk([target], options)
            return steps if any(hit.checked.declared is not None for hit in outcome.violations[:1]) else None
    return _walk_in_python(target.model, budgets.DEADLINE_STEPS, options)


def _walk_in_python(model: Model, steps: int, options: Options) -> tuple[Step, ...] | None:
    def walk() -> tuple[Step, ...]:
        return find_second_leader(model, steps, options.run.check, Random(1))

    return recall_or_compute(("second leader", model, steps), walk, lambda _: True, options.run) or None


def _search(model: Model, options: Options) -> bool:
    """Return whether a brief exact search finds a second leader, which random runs may miss in narrow bounds."""
    exact = replace(options, choice=EngineOptions(options.choice.engine, shortening_words=1))
    states = budgets.LEADER_CHANGE_STATES if can_walk(options) else budgets.REFERENCE_LEADER_CHANGE_STATES
    result = search_briefly(model, exact.with_limits(max_states=states))
    options.run.check()
    hits = () if result is None or result.outcome is None else result.outcome.violations
    return any(hit.checked.declared is not None for hit in hits)


def _describe_raised_bounds(found: HigherBounds) -> str:
    bounds = [
        f"{bound.variable} <= {bound.limit}" for bound in found.raised.bounds if bound not in found.declared.bounds
    ]
    if (found.raised.channel or DEFAULT_CHANNEL) != (found.declared.channel or DEFAULT_CHANNEL):
        bounds.append(f"channel <= {found.raised.channel}")
    return join_words(f"`{bound}`" for bound in dict.fromkeys(bounds))


def _add_remark(verdict: Verdict, remark: str) -> Verdict:
    *earlier, last = verdict.explorations
    return replace(verdict, explorations=(*earlier, replace(last, remarks=(*last.remarks, remark))))
