"""Find the `safety` properties that hold only because a premise is never true within the bounds.

A few random steps of the reference semantics meet almost every premise, and need no compiler. Only for the others is
each model searched exactly, up to the first witness. The searches of the verdict are not given these goals, which
would weaken their reductions. Inputs are called at any time, with the arguments of the check.
"""

import math
import random
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import cycle, islice

from oneleader.modelcheck.analysis.premises import Premise, deny_premises
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.base.store.result_cache import NO_CACHE
from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import EngineOptions, Options
from oneleader.modelcheck.search.reuse import recall_or_compute
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.safety.exploration import search_safety
from oneleader.modelcheck.search.verdict import UnmetPremise, Verdict
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.properties import CheckedProperty, is_hit_in_state
from oneleader.modelcheck.semantics.random_runs import walk
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, iter_deliveries, take_initial_step
from oneleader.modelcheck.source_check.pending import defer_checks
from oneleader.spec.protocol import Property

WALKS, WALK_LENGTH = 40, 50
DELIVERY_CHANCE = 0.8
"""How often a walk prefers a delivery, without which timeouts and faults would prevent all progress."""

type _Goals = Sequence[tuple[Model, dict[Premise, Property]]]


def add_unmet_premises(verdicts: Sequence[Verdict], options: Options, *, is_strict: bool) -> Verdict:
    """Return the last verdict with the premises that no check meets. Only a strict command changes its answer."""
    last = verdicts[-1]
    if options.given or not all(verdict.is_safe for verdict in verdicts):
        return last  # Chosen constants may well rule out a premise.
    if options.run.is_expired and any(verdict.answer is Answer.UNKNOWN for verdict in verdicts):
        return last  # The answer is open anyway, and keeps its reason.
    models = [search.model for verdict in verdicts for search in verdict.explorations]
    unmet = find_unmet_premises(models, options, math.inf if is_strict else budgets.PREMISE_SECONDS)
    last = replace(last, unmet_premises=tuple(item for item in unmet if item.clusters or is_strict))
    if not is_strict or not unmet:
        return last
    worst = max(unmet, key=lambda item: item.is_certain)
    if worst.is_certain:
        return replace(last, answer=Answer.VIOLATED, reason=f"vacuous: {worst.describe()}")
    return replace(last, answer=Answer.UNKNOWN, reason=worst.describe())


def find_unmet_premises(models: Sequence[Model], options: Options, cpu_seconds: float) -> list[UnmetPremise]:
    """Return the first premise of each property for which no model has a witness. Raises KeyboardInterrupt."""
    ordered = sorted((model for model in models if not model.for_proofs), key=lambda model: sum(model.sizes))
    goals = [(model, denials) for model in ordered if (denials := _deny_selected_premises(model))]
    run = replace(options.run, cache=NO_CACHE).within_cpu(cpu_seconds).labelled("checking that no property is vacuous")
    unmet: dict[str, UnmetPremise] = {}
    for premise in _drop_easy_premises(goals):
        if premise.name not in unmet and (result := _search_models(premise, goals, options.with_run(run))):
            unmet[premise.name] = result
    return list(unmet.values())


def _deny_selected_premises(model: Model) -> dict[Premise, Property]:
    claims = (claim for claim in model.protocol.properties if model.only is None or claim.name in model.only)
    return {premise: denial for claim in claims for premise, denial in deny_premises(model.protocol, claim).items()}


def _drop_easy_premises(goals: _Goals) -> list[Premise]:
    """Return the premises that some short random walks do not meet."""
    left = dict.fromkeys(premise for _, denials in goals for premise in denials)
    chance = random.Random(1)
    for model, denials in islice(cycle(goals), WALKS):
        for state in islice(_walk(model, chance), WALK_LENGTH):
            for premise in left.keys() & denials.keys():
                if is_hit_in_state(model, CheckedProperty(premise.name, True, False, denials[premise]), state):
                    del left[premise]
            if not left:
                return []
    return list(left)


def _walk(model: Model, chance: random.Random) -> Iterator[State]:
    def propose(state: State) -> Iterator[Successor]:
        preferred = iter_deliveries(model, state) if chance.random() < DELIVERY_CHANCE else iter(())
        groups = map(list, (preferred, iter_candidate_steps(model, state)))
        return (offer.taken() for group in groups for offer in chance.sample(group, len(group)))

    start = take_initial_step(model)
    if start.state is not None and start.beyond is None:
        yield start.state
        yield from walk(start.state, propose)


def _search_models(premise: Premise, goals: _Goals, options: Options) -> UnmetPremise | None:
    """Return None if some model meets the premise."""
    is_complete: dict[str, bool] = {}
    for model, denials in goals:
        if premise in denials:
            if is_met := _is_violated(model, denials[premise], options):
                return None
            cluster = describe_cluster(model.protocol, model.sizes)
            is_complete[cluster] = is_complete.get(cluster, True) and is_met is not None
    return UnmetPremise(premise, tuple(filter(is_complete.get, is_complete)), all(is_complete.values()))


def _is_violated(model: Model, denial: Property, options: Options) -> bool | None:
    """Search exactly, and return None if a limit ends the search."""
    probe = replace(model, protocol=replace(model.protocol, properties=(denial,)), only=frozenset({denial.name}))
    asked = options.choice
    exact = Options(
        options.limits, EngineOptions(asked.engine, asked.reductions, asked.reduced_after, shortening_words=1)
    )

    def search() -> bool | None:
        with suppress(OutOfTimeError, EngineUnavailableError), defer_checks(options.run) as run:
            run.check()
            result = search_safety(probe, exact.with_run(run), lambda _: None)
            raise_if_interrupted(result)
            if result.answer is not Answer.UNKNOWN:
                return result.answer is Answer.VIOLATED
        return None

    # A report must not gain from an earlier search with a higher limit, which its reviewer would not repeat.
    key = "premise", probe, options.limits.max_states, asked.engine
    return recall_or_compute(key, search, lambda found: found is not None, options.run)
