"""Remember which formulas the encoding check could not evaluate in every state."""

from collections.abc import Callable, Collection
from enum import Enum

from oneleader.modelcheck.source_check.background import run_check_once


class Skip(Enum):
    INITIAL = "the initial state"
    STEPS = "the steps"
    PROPERTIES = "the properties"
    QUORUMS = "the quorums"
    AXIOMS = "the axioms"
    SCHEDULES = "the schedules of recovery"


def compare_once(key: str, compare: Callable[[], Collection[Skip]]) -> set[Skip]:
    """Run a comparison unless it has passed before, and return what it skipped, now or then."""
    return {Skip[name] for name in run_check_once(key, lambda: [skip.name for skip in compare()])}


def describe_skips(skips: Collection[Skip]) -> tuple[str, ...]:
    """Return a sentence about the skipped formulas, if there are any."""
    subjects = ", ".join(skip.value for skip in Skip if skip in skips)
    return (f"The encoding check skipped some states that were too large, for: {subjects}.",) if skips else ()
