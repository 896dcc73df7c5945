"""Model check one cluster size for a comparison, and state the result as facts."""

from collections.abc import Callable, Mapping
from dataclasses import field, replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.compilation_check.requests import request_constants_check
from oneleader.modelcheck.decide.single_models import explore_in_row
from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Refuted, Scope, Searched, Tested
from oneleader.modelcheck.evidence.outcome import Status, raise_if_interrupted
from oneleader.modelcheck.evidence.scopes import list_safety_questions
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.needs import Need
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.reuse import recall, remember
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
class Figures:
    """The detail of the one fact that has no property, or of a violation, which is the result of a size's searches.

    `states` counts the explored states, after the symmetry reduction that `symmetry` describes. `is_whole` is true if
    the search covered every state within the bounds. `needs` has the conditions of the `recovers` properties, by name.
    `tested` names those that were only tested.
    """

    states: int = 0
    is_whole: bool = False
    symmetry: str = ""
    engine: str = "none"
    reason: str = ""
    seconds: float = 0.0
    needs: Mapping[str, tuple[Need, ...]] = field(default_factory=dict)
    tested: tuple[str, ...] = ()


type Facts = tuple[Fact, ...]
"""What the searches of one size have established. A later fact about safety takes the place of an earlier one."""


def state_safety(protocol: Protocol, sizes: tuple[int, ...], scope: SafetyScope = SafetyScope()) -> Facts:
    """Return a fact for each safety property. Runs of a limited length are only a test, whose detail is that length."""
    kind = Searched if scope.steps is None else Tested
    return tuple(
        kind(name, replace(own, bounds=scope.lower_bounds), Method.SEARCH, detail=scope.steps)
        for name, own in list_safety_questions(protocol, sizes)
    )


def state_unknown(protocol: Protocol, sizes: tuple[int, ...], figures: Figures) -> Open:
    return Open("", Scope.of_spec(protocol, sizes), Method.SEARCH, figures.reason, detail=figures)


def state_violation(search: Exploration, figures: Figures) -> Refuted:
    """Return the violation that a search has found. Its run is in the store of the ledger."""
    names = (entry.name for entry in search.properties if entry.result is Result.VIOLATED)
    violation = None if search.trace is None else search.trace.violation
    name = next(names, "") if violation is None else violation.property
    return Refuted(name, Scope.of_model(search.model), Method.SEARCH, search.reason, detail=figures)


def list_refuted(facts: Facts) -> list[Refuted]:
    return [fact for fact in facts if isinstance(fact, Refuted)]


def find_answer(facts: Facts) -> Answer:
    if list_refuted(facts):
        return Answer.VIOLATED
    return Answer.HOLDS if any(isinstance(fact, Searched) and not fact.name for fact in facts) else Answer.UNKNOWN


def find_figures(facts: Facts) -> Figures:
    return next((fact.detail for fact in reversed(facts) if isinstance(fact.detail, Figures)), Figures())


def find_safety(facts: Facts) -> SafetyScope | None:
    """Return the runs in which safety is known to hold, if there are any."""
    for fact in reversed(facts):
        if isinstance(fact, Searched | Tested) and fact.name:
            return SafetyScope(fact.scope.bounds, fact.detail if isinstance(fact.detail, int) else None)
    return None


def recall_or_search(
    inputs: object, protocol: Protocol, search: Callable[[], Facts], is_final: Callable[[Facts], bool], run: RunContext
) -> Facts:
    """Return the stored facts, or else search. They share the spec's faults, whose lines a new comment moves."""
    facts: Facts | None = recall(inputs, run, protocol.faults)
    if facts is None:
        facts = search()
        if find_figures(facts).engine == "native" and is_final(facts) and not run.is_expired:
            remember(inputs, facts, run, protocol.faults)
    return facts


def build_size_models(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> list[Model]:
    """Return the models that `check_size` explores. Raises SpecError."""
    return build_models(protocol, Check("compare", (replace(row, sizes=(sizes,)),)), options, merges_orders=True)


def _explore_confirmed(protocol: Protocol, model: Model, row: Row, options: Options) -> Exploration:
    """Call `explore`, and wait for its checks even after a liveness violation, because safety has its own result."""
    with defer_checks(options.run) as run:
        result = explore_in_row(protocol, model, row, options.with_run(run))
        if (result.is_safe or result.answer is Answer.UNKNOWN) and not result.is_interrupted:
            wait_for_checks(run)
    return result


def check_size(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> Facts:
    """Check every model of one size and return the most severe result.

    Raises:
        SpecError: A `nat` has no bound.
        EngineUnavailableError: No engine can search the spec.
        KeyboardInterrupt: The search was interrupted.
    """

    def is_final(facts: Facts) -> bool:
        return not list_refuted(facts) and not options.limits.seconds

    inputs = "compared size", protocol, row, sizes, replace(options, checkpoint_directory=None).with_limits(threads=1)
    return recall_or_search(
        inputs, protocol, lambda: _check_models(protocol, row, sizes, options), is_final, options.run
    )


def _check_models(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> Facts:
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
    figures = Figures(
        states=outcome.states if outcome is not None else 0,
        is_whole=outcome is not None and outcome.status is Status.EXHAUSTED,
        symmetry=worst.symmetry,
        engine=worst.engine,
        reason=worst.reason,
        seconds=outcome.seconds if outcome is not None else 0.0,
        needs=collect_needs(explorations),
        tested=tuple(dict.fromkeys(name for exploration in explorations for name in exploration.tested)),
    )
    safety = state_safety(protocol, sizes) if is_safe else ()
    if worst.answer is Answer.VIOLATED:
        return state_violation(worst, figures), *safety
    if worst.answer is Answer.UNKNOWN:
        return state_unknown(protocol, sizes, figures), *safety
    return Searched("", Scope.of_spec(protocol, sizes), Method.SEARCH, detail=figures), *safety
