"""The default output of `upgrade`: the short form of the report in `as_text.py`."""

from collections.abc import Iterator
from itertools import chain

from oneleader.modelcheck.base.words import format_section, join_words
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.render.columns import Column, describe_columns
from oneleader.modelcheck.render.facts import Fact, Summary, format_briefly
from oneleader.modelcheck.render.upgrade.as_text import (
    describe_election,
    describe_proof_attempt,
    describe_safety,
    explain_answer,
    format_condition,
    list_assumptions,
    list_changes,
    list_gaps,
    list_scenarios,
    list_warnings,
    state_answer,
)
from oneleader.modelcheck.search.models import describe_bounds, describe_sizes
from oneleader.modelcheck.search.verdict import Exploration, collect_needs
from oneleader.modelcheck.upgrades.check import Upgrade


def summarize_upgrade(
    upgrade: Upgrade, old: str, new: str, command: str, width: int, continuation: str = ""
) -> Summary:
    """Return the short result.

    `command` builds the new nodes, and is suggested if a rolling upgrade is safe. `continuation` does the work for
    which there was no time.
    """
    results = filter(None, (upgrade.smaller, upgrade))
    context = (
        f"upgrade from {old} to {new}",
        *format_section("Holds", chain.from_iterable(map(_list_claims, results)), width),
        *format_section("Unknown", _list_open_searches(upgrade), width),
        *format_section("Proof", describe_proof_attempt(upgrade), width),
        *format_section("Changes", list_changes(upgrade, old, new), width),
        *format_briefly("Assumptions", list_assumptions(upgrade, old, new), width),
        *format_briefly("Not covered", [*_list_limits(upgrade), *list_gaps(upgrade)], width),
        *format_section("Warning", list_warnings(upgrade), width),
    )
    explanation = explain_answer(upgrade, old, new)
    is_ready = upgrade.answer is Answer.HOLDS and not upgrade.obstacle and not upgrade.is_restart_only
    conclusion = (
        *format_section("Next step" if upgrade.answer is Answer.HOLDS else "Problem", explanation, width),
        *format_section(
            "Next step", [f"To build the new nodes, run `{command}`."] if is_ready and command else (), width
        ),
        *format_section(
            "Next step", [f"To continue from these results, run `{continuation}`."] if continuation else (), width
        ),
        *format_section("Obstacle", filter(None, [upgrade.obstacle]), width),
        state_answer(upgrade, old, new),
    )
    return Summary(context, conclusion)


def _list_searches(upgrade: Upgrade) -> list[Exploration]:
    return [search for _, result in list_scenarios(upgrade) for search in result.verdict.explorations]


def _list_claims(upgrade: Upgrade) -> Iterator[str]:
    """Yield each claim that holds, with the sizes, bounds and scenarios for which it does."""
    columns: dict[tuple[str, str], list[Column]] = {}
    for scenario, result in list_scenarios(upgrade):
        for search in result.verdict.explorations:
            if search.answer is Answer.HOLDS:
                condition = format_condition(result.needs) if collect_needs([search]) else ""
                elections = (describe_election(liveness) + condition for liveness in search.liveness)
                column = Column(describe_sizes(search.model), describe_bounds(search.model))
                for claim in filter(None, (describe_safety(result, search), *elections)):
                    columns.setdefault((claim, scenario), []).append(column)
    scenarios: dict[tuple[str, str], list[str]] = {}
    for (claim, scenario), own in columns.items():
        scenarios.setdefault(("; ".join(describe_columns(own)), claim), []).append(scenario)
    for (scope, claim), names in scenarios.items():
        yield f"{scope}: {claim} ({join_words(names) if len(names) < 3 else '; '.join(names)})"


def _list_open_searches(upgrade: Upgrade) -> Iterator[str]:
    for scenario, result in list_scenarios(upgrade):
        for search in result.verdict.explorations:
            if search.answer is Answer.UNKNOWN:
                yield f"{scenario}, {describe_sizes(search.model)}, {describe_bounds(search.model)}: {search.reason}"


def _list_limits(upgrade: Upgrade) -> Iterator[Fact]:
    yield Fact("other cluster sizes")
    for search in _list_searches(upgrade):
        if (search.outcome is not None and search.outcome.reached) or any(result.bounds for result in search.liveness):
            yield Fact("runs that exceed the bounds")
