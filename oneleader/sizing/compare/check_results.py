"""Model check one cluster size and summarize the result for a comparison."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field, replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.compilation_check.requests import request_constants_check
from oneleader.modelcheck.decide.single_models import explore_in_row
from oneleader.modelcheck.evidence.facts import Method, Refuted, Scope
from oneleader.modelcheck.evidence.outcome import Status, raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.needs import Need
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.reuse import recall_or_compute
from oneleader.modelcheck.search.verdict import Exploration, Result, collect_needs
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.pending import defer_checks, wait_for_checks
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, Protocol, Row

SEVERITY = (Answer.HOLDS, Answer.UNKNOWN, Answer.VIOLATED)


@immutable
class SafetyScope:
    """The runs in which the safety properties hold. By default, these are all runs within the comparison's bounds.

    Attributes:
        lower_bounds: The bounds that were used instead, if those allow too many states.
        steps: The length of the runs, if even the lowest bounds allow too many states.
    """

    lower_bounds: str = ""
    steps: int | None = None


@immutable
class CheckSummary:
    """The result of model checking one size.

    `states` counts the explored states, after the symmetry reduction that `symmetry` describes. `is_whole` is true if
    the search covered every state within the bounds. `needs` has the conditions of the `recovers` properties, by name.
    `tested` names those that `answer` does not cover. `safety` is None unless safety is known to hold in some runs.
    `violated` names a property that is false.
    """

    states: int = 0
    is_whole: bool = False
    symmetry: str = ""
    engine: str = "none"
    answer: Answer = Answer.UNKNOWN
    reason: str = ""
    seconds: float = 0.0
    needs: Mapping[str, tuple[Need, ...]] = field(default_factory=dict)
    tested: tuple[str, ...] = ()
    safety: SafetyScope | None = None
    violated: str = ""


UNCHECKED = CheckSummary()


def build_size_models(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> list[Model]:
    """Return the models that `check_size` explores. Raises SpecError."""
    return build_models(protocol, Check("compare", (replace(row, sizes=(sizes,)),)), options, merges_orders=True)


def state_violation(summary: CheckSummary, model: Model) -> list[Refuted]:
    """Return the violation that the searches of a size have found, if any."""
    is_violated = summary.answer is Answer.VIOLATED
    return [Refuted(summary.violated, Scope.of_model(model), Method.SEARCH, summary.reason)] if is_violated else []


def name_violation(search: Exploration) -> str:
    """Return the property that a search has found to be false, or an empty string."""
    if search.trace is not None and search.trace.violation is not None:
        return search.trace.violation.property
    return next((entry.name for entry in search.properties if entry.result is Result.VIOLATED), "")


def _explore_confirmed(protocol: Protocol, model: Model, row: Row, options: Options) -> Exploration:
    """Call `explore`, and wait for its checks even after a liveness violation, because safety has its own result."""
    with defer_checks(options.run) as run:
        result = explore_in_row(protocol, model, row, options.with_run(run))
        if (result.is_safe or result.answer is Answer.UNKNOWN) and not result.is_interrupted:
            wait_for_checks(run)
    return result


def check_size(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> CheckSummary:
    """Check every model of one size and return the most severe result.

    Raises:
        SpecError: A `nat` has no bound.
        EngineUnavailableError: No engine can search the spec.
        KeyboardInterrupt: The search was interrupted.
    """

    def is_final(summary: CheckSummary) -> bool:
        return summary.answer is not Answer.VIOLATED and summary.engine == "native" and not options.limits.seconds

    inputs = "compared size", protocol, row, sizes, replace(options, checkpoint_directory=None).with_limits(threads=1)
    return recall_or_compute(inputs, lambda: _check_models(protocol, row, sizes, options), is_final, options.run)


def _check_models(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> CheckSummary:
    # State counts are compared between sizes, so partial-order reduction must not merge states.
    options = replace(options, choice=replace(options.choice, reduced_after=None))
    # Each assignment of constants has its own model, as do properties that exclude some faults.
    explorations = []
    models = build_size_models(protocol, row, sizes, options)
    if states := options.limits.max_states:  # The assignments share the limit.
        share = max(states // len({model.given for model in models}), min(states, budgets.BRIEF_COMPARISON_STATES))
        options = options.with_limits(max_states=share)
    for model in models:
        explorations.append(_explore_confirmed(protocol, model, row, options))
        if explorations[-1].answer is Answer.VIOLATED or explorations[-1].is_interrupted:
            break
        # With a limit on states, safety is decided in another way. More searches that are cut short would add nothing.
        if options.limits.max_states and explorations[-1].answer is Answer.UNKNOWN and not explorations[-1].liveness:
            break
    worst = max(explorations, key=lambda exploration: (exploration.is_interrupted, SEVERITY.index(exploration.answer)))
    outcome = worst.outcome
    raise_if_interrupted(worst)
    is_safe = len(explorations) == len(models) and all(item.is_safe for item in explorations)
    if is_safe:
        request_constants_check(models, options.run)
    return CheckSummary(
        outcome.states if outcome is not None else 0,
        outcome is not None and outcome.status is Status.EXHAUSTED,
        worst.symmetry,
        worst.engine,
        worst.answer,
        worst.reason,
        outcome.seconds if outcome is not None else 0.0,
        collect_needs(explorations),
        tuple(dict.fromkeys(name for exploration in explorations for name in exploration.tested)),
        SafetyScope() if is_safe else None,
        name_violation(worst),
    )
