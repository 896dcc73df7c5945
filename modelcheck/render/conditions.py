"""State the conditions under which a positive verdict holds. See `modelcheck.liveness.models.needs`."""

from collections.abc import Sequence

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.check import is_plain_recovers
from oneleader.modelcheck.liveness.models.needs import Need, describe_needs
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.search.conditions import (
    FAILS_WITH_TIMERS,
    collect_conditions,
)
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.verdict import (
    Exploration,
    Verdict,
    collect_needs,
)


def describe_conditions(explorations: Sequence[Exploration]) -> str:
    """Return which liveness properties are only tested or have conditions, or an empty string if none do."""
    conditions = {name: ["only tested"] for exploration in explorations for name in exploration.tested}
    for subject, phrases in collect_conditions(explorations).items():
        conditions.setdefault(subject or "safety", []).extend(phrases)
    names_by_condition: dict[str, list[str]] = {}
    for name, parts in conditions.items():
        names_by_condition.setdefault(", and ".join(parts), []).append(name)
    return "; ".join(f"{join_words(names)}: {condition}" for condition, names in names_by_condition.items())


def describe_timely_findings(results: Sequence[TimelyResult]) -> dict[str, str]:
    """Return a predicate for each property with a condition or a failure, for a command that shows no such run."""
    conditions = {name: f"holds {describe_needs(needs)}" for name, needs in collect_needs((), results).items()}
    return conditions | describe_timely_failures(results)


def describe_timely_failures(results: Sequence[TimelyResult]) -> dict[str, str]:
    """Return a predicate for each property with a dead end, or with a stall that is not stated as a need."""
    findings = {}
    for result in (result for result in results if result.trace is not None):
        if not result.is_stall:
            findings[result.claim.name] = f"has a dead end with {describe_sizes(result.model)}"
        elif not is_plain_recovers(result.claim):
            findings[result.claim.name] = FAILS_WITH_TIMERS
    return findings


def warn_of_timely_findings(results: Sequence[TimelyResult]) -> list[str]:
    """Return a sentence for each property, with the command that shows its run if it has one."""
    shown = {result.claim.name for result in results if result.trace is not None}
    return [
        f"{name} {finding}" + ("; to see the run, use `oneleader check`" if name in shown else "")
        for name, finding in describe_timely_findings(results).items()
    ]


def qualify(text: str, verdict: Verdict) -> str:
    """Append the conditions of a positive verdict to a text that states it."""
    conditions = describe_conditions(verdict.explorations) if verdict.answer is Answer.HOLDS else ""
    return f"{text} ({conditions})" if conditions else text


def describe_risk(need: Need, *, has_deadline: bool) -> str:
    """Say what can happen if a certain need is not met."""
    return f"otherwise a run can {'miss the deadline' if has_deadline else 'reach a dead end'}"


def describe_idle_inputs(inputs: Sequence[str]) -> str:
    return f"from a steady state on, the application does not call {' or '.join(f'`{name}`' for name in inputs)}"
