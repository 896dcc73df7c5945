"""Word the warnings that the checks around a proof give rise to."""

from collections.abc import Sequence

from oneleader.modelcheck.decide.derived_checks import drop_larger_sizes
from oneleader.modelcheck.proof.explain.counterexamples import find_failure
from oneleader.modelcheck.render.violation import format_violation
from oneleader.modelcheck.search.advice.vacuity import describe_reached_elsewhere
from oneleader.modelcheck.search.verdict import Verdict


def warn_about_unreached_code(verdicts: Sequence[Verdict], requested: Sequence[int | None]) -> tuple[str, ...]:
    """Return a warning for what only the checks of larger sizes than the requested ones may reach."""
    checks = verdicts[0].protocol.checks
    if tuple(drop_larger_sizes(checks, requested)) == checks:
        return ()
    return tuple(f"the proof may be vacuous for {text}" for text in describe_reached_elsewhere(verdicts))


def warn_about_other_sizes(verdicts: Sequence[Verdict]) -> tuple[str, ...]:
    """Return a warning about the first violation in checks whose sizes were not requested."""
    reason = next((verdict.reason for verdict in verdicts if find_failure(verdict)), None)
    return () if reason is None else (f"with a cluster size that was not requested, {format_violation(reason)}",)


def warn_about_compiler() -> tuple[str, ...]:
    """Return a warning for an undecided proof if no C compiler works, because most counterexamples then go unseen."""
    from oneleader.modelcheck.search.no_compiler import diagnose_compiler

    problem = diagnose_compiler()
    slower = "the spec may have a bug that was missed, because the searches used the slower Python engine"
    return () if problem is None else (f"{slower}: {problem}",)
