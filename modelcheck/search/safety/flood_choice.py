"""Choose the message types to flood, by trial searches. The choice cannot affect soundness."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.evidence.outcome import Outcome, Status

Trial = Callable[[frozenset[str], int], Outcome]
"""Searches one model with some types flooded, up to about a number of states."""

MIN_SAVING = 0.1
"""The share of the states that a type has to save, because its messages make every state more expensive."""
UNFINISHED_FACTOR = 4
"""If no trial finishes, one without flooding gets this many times the states, because the exact search may be short."""


class FloodChoice(NamedTuple):
    """The types to flood, and the states that their trial has needed."""

    types: frozenset[str]
    states: int


def guess_types(trial: Trial, likely: Sequence[str]) -> tuple[frozenset[str], Outcome]:
    """Return the `likely` types that cause no violation, and the outcome of their trial."""
    types = frozenset[str]()
    for name in likely:
        if not trial(types | {name}, budgets.FLOOD_SCREENING_STATES).hits:
            types |= {name}
    return drop_harmful_types(trial, types, budgets.FLOOD_TRIAL_STATES)


def choose_types(trial: Trial, names: Sequence[str], likely: Sequence[str]) -> FloodChoice:
    """Start with `guess_types`, and then change one type at a time while that helps."""
    types, outcome = guess_types(trial, likely)
    if outcome.hits:
        return FloodChoice(frozenset(), 0)
    best = FloodChoice(types, min(outcome.states, budgets.FLOOD_TRIAL_STATES))
    for name in sorted(names, key=lambda name: name not in types):
        if name in types or best.states < budgets.FLOOD_TRIAL_STATES:  # Other types rarely repay a long trial.
            best = _prefer_smaller(trial, best, best.types ^ {name})
    if best.states == budgets.FLOOD_TRIAL_STATES:
        best = best._replace(states=UNFINISHED_FACTOR * best.states)
    return _prefer_smaller(trial, best, frozenset()) if best.types else best


def _prefer_smaller(trial: Trial, best: FloodChoice, types: frozenset[str]) -> FloodChoice:
    limit = best.states / (1 - MIN_SAVING) if types < best.types else best.states * (1 - MIN_SAVING)
    outcome = trial(types, int(limit) + 1)
    return (
        FloodChoice(types, outcome.states) if outcome.status is Status.EXHAUSTED and outcome.states <= limit else best
    )


def drop_harmful_types(trial: Trial, types: frozenset[str], max_states: int) -> tuple[frozenset[str], Outcome]:
    """Search, and drop a type after each hit. Return the remaining types and the outcome of their search.

    That still has a hit if no single type delays it, which suggests that the violation is real.
    """
    outcome = trial(types, max_states)
    while outcome.hits and types:
        limit = min(max(2 * outcome.states, budgets.FLOOD_SCREENING_STATES), max_states)
        trials = [(types - {name}, trial(types - {name}, limit)) for name in sorted(types)]
        fewer, brief = max(trials, key=lambda entry: _rank(entry[1]))
        if brief.hits and brief.depth <= outcome.depth:
            break
        types, outcome = fewer, trial(fewer, max_states) if brief.status is Status.DEPTH else brief
    return types, outcome


def screen_types(is_violated: Callable[[frozenset[str]], bool], types: frozenset[str]) -> frozenset[str]:
    """Return as many of the types as random walks can have without a violation."""
    if not is_violated(types):
        return types
    harmless = frozenset[str]()
    for name in sorted(types):
        if harmless | {name} != types and not is_violated(harmless | {name}):
            harmless |= {name}
    return harmless


def _rank(outcome: Outcome) -> tuple[bool, bool, int]:
    return outcome.status is Status.EXHAUSTED, not outcome.hits, outcome.depth
