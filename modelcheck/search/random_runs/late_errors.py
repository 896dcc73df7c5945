"""Turn a runtime error of the timely runs into a violation, in bounds that are high enough for its run."""

from bisect import bisect_left
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.liveness.timely.runtime_errors import MAX_STEPS, iter_failing_runs
from oneleader.modelcheck.liveness.timely.walks import repeat_steps
from oneleader.modelcheck.search.models import DEFAULT_CHANNEL
from oneleader.modelcheck.search.random_runs.known_runs import summarize_run
from oneleader.modelcheck.search.random_runs.walk_plan import WalkTarget
from oneleader.modelcheck.search.random_runs.walks import WalkViolation, fit_violation, repeat_violation
from oneleader.modelcheck.semantics.model import Model, Step
from oneleader.modelcheck.semantics.properties import FAILURE, CheckedProperty, list_checked_properties
from oneleader.modelcheck.traces.shrink import Shrinker, replay_to_hit
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol, Row

MAX_ATTEMPTS = 3
"""How many runs the reference semantics tries to repeat."""


def find_late_error(protocol: Protocol, target: WalkTarget, check_stop: Callable[[], None]) -> WalkViolation | None:
    """Return a replayed run to a runtime error, or None if there is none, or if the bounds must not be raised."""
    if target.row == target.declared:
        return None
    checked = next(item for item in list_checked_properties(target.model) if item.name == FAILURE)
    for steps in islice(iter_failing_runs(target.model, check_stop), MAX_ATTEMPTS):
        try:
            found = _confirm(protocol, target, checked, steps, check_stop)
        except SpecError:  # The bounds are too high for a model.
            continue
        if found is not None:
            return found
    return None


def _confirm(
    protocol: Protocol,
    target: WalkTarget,
    checked: CheckedProperty,
    steps: Sequence[Step],
    check_stop: Callable[[], None],
) -> WalkViolation | None:
    def build(row: Row) -> Model:
        check_stop()
        caps = compute_caps(protocol, row.sizes[0], row.bounds)
        return replace(target.model, caps=caps, channel=row.channel or DEFAULT_CHANNEL)

    def contains_run(position: int, limit: int) -> bool:
        return replay_to_hit(build(_set_limit(row, position, limit)), taken, checked) is not None

    # The bounds of constants say what clusters the spec is meant for, so they have not been raised.
    row, declared = target.row, target.declared.bounds
    raised = [position for position, bound in enumerate(row.bounds) if bound != declared[position]]
    for position in raised:
        row = _set_limit(row, position, row.bounds[position].limit + MAX_STEPS)
    model = build(row)
    trace = replay_to_hit(model, [*(item.step for item in repeat_steps(model, steps[:-1]).steps), steps[-1]], checked)
    if trace is None:
        return None
    shrinker = Shrinker(trace, checked, budgets.BRIEF_SHRINKING_STEPS)
    shrinker.shrink(check_stop)
    taken = [item.step for item in shrinker.get_trace().steps]
    for position in raised:
        limits = range(target.row.bounds[position].limit, row.bounds[position].limit + 1)
        row = _set_limit(row, position, limits[bisect_left(limits, True, key=partial(contains_run, position))])
    outcome = summarize_run(shrinker.get_trace(), checked)
    fitted = replace(target, model=build(row), row=row)
    return fit_violation(protocol, fitted, outcome, partial(repeat_violation, taken, checked))


def _set_limit(row: Row, position: int, limit: int) -> Row:
    bounds = list(row.bounds)
    bounds[position] = replace(bounds[position], limit=limit)
    return replace(row, bounds=tuple(bounds))
