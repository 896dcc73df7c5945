"""The part of the summary that explains a liveness result that is unknown because of a bound."""

from collections.abc import Iterator

from oneleader.modelcheck.base.words import format_section, join_words
from oneleader.modelcheck.liveness.counterexamples.blocked_run import CHANNEL
from oneleader.modelcheck.liveness.results import BlockedRun, LeadsToResult, LivenessResult, Reason, RecoversResult
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.fairness import ActionClass
from oneleader.spec.formatting.show import show

LIMIT_RETRIES = "Limit the retries in the spec, for example with a counter, so that the search ends before the bound."


def format_blocked_run(model: Model, result: LivenessResult, width: int) -> Iterator[str]:
    """Yield the lines of the run that reached a bound, if the result has one."""
    if (run := result.blocked_run) is None:
        return
    lines = [f"{number}. {step}" for number, step in enumerate(run.steps, 1)]
    if run.stabilizes_after is not None:
        gone = f", with {join_words(map(str, run.crashed))} permanently down" if run.crashed else ""
        raised = ""
        if result.raised_by and model.caps.declared:
            names = join_words(dict.fromkeys(name for _, name in model.caps.declared))
            raised = f"; the bound on {names} is raised by {result.raised_by} to leave room for recovery"
        if isinstance(result, RecoversResult) and result.extra_capacity:
            raised += f"; channels now hold {result.extra_capacity} more"
        lines.insert(run.stabilizes_after, f"(no faults from here on{gone}{raised})")
    blocked = f"the next step ({run.blocked})" if run.blocked else "a later step"
    if result.reason is Reason.LARGER_ARGUMENTS:
        lines.append(f"this is a dead end, unless an argument beyond {join_words(run.bounds, 'or')} leads out of it")
    else:
        lines.append(f"{blocked} would exceed the bound {join_words(run.bounds, 'or')}")
    if isinstance(result, LeadsToResult) and result.rebased:
        lines.append(f"(the bound limits the gap between the highest and the lowest {join_words(result.rebased)})")
    heading = f"with {describe_sizes(model)}, a bound cuts this run short before it satisfies {result.claim.name}"
    # The section drops repeated entries, and the numbers keep equal steps distinct.
    yield from format_section("Blocked run", [heading, *lines], width)


def suggest_for_bound(result: LivenessResult) -> Iterator[str]:
    """Yield what to try next. A higher bound is suggested only if nothing indicates that it would be reached too."""
    name = result.claim.name
    if result.reason is Reason.LARGER_ARGUMENTS and result.blocked_run is not None:
        yield (
            f"If a larger argument can reach the goal of {name} from this run, raise {join_words(result.bounds, 'or')} "
            "in --within. If recovery must not depend on an input, exclude it with `without input`."
        )
    elif result.exceeds_any_bound:
        yield (
            f"No bound can decide {name}, because the application can always go beyond "
            f"{join_words(result.bounds, 'or')} with a larger argument. Give the parameter a range, such as "
            "`int 0..3`, or check that the goal stays reachable with a `recovers` that has no deadline."
        )
    elif isinstance(result, RecoversResult) and result.blocked_run is not None:
        yield from _suggest_for_recovers(name, result.blocked_run)
    elif (
        isinstance(result, LeadsToResult) and result.blocked_run is not None and result.blocked_run.runaway is not None
    ):
        yield from _suggest_for_runaway(result, result.blocked_run)
    else:
        yield f"The goal of {name} may lie beyond {join_words(result.bounds)}. Raise it in --within."


def _suggest_for_recovers(name: str, run: BlockedRun) -> Iterator[str]:
    if run.sufficient:
        bounds = ", ".join(f"{bound} <= {limit}" for bound, limit in run.sufficient)
        yield f"From this run, the goal of {name} is reachable with `{bounds}`. Pass that in --within."
        if run.runaway is not None and CHANNEL in dict(run.sufficient):
            yield f"{run.runaway} can fill a larger channel too, so that may not be enough. {LIMIT_RETRIES}"
        return
    if run.insufficient:
        yield (
            f"From this run, the goal of {name} is still unreachable with every bound {run.insufficient} higher. "
            "It is probably a real dead end: check what could still lead to the goal after faults stop."
        )
    else:
        yield f"A short search beyond the bounds did not reach the goal of {name} from this run. It may be a dead end."
    if run.runaway is not None:
        yield f"{run.runaway} can keep retrying, so a higher bound would be reached too. {LIMIT_RETRIES}"
    elif not run.insufficient:
        yield "Raise the bound in --within, with fewer processes if necessary."


def _suggest_for_runaway(result: LeadsToResult, run: BlockedRun) -> Iterator[str]:
    assert result.claim.then is not None
    yield (
        f"A higher bound is unlikely to decide {result.claim.name}: {run.runaway} can exceed any bound by "
        "taking steps while the other processes wait, and fairness does not limit how long they wait."
    )
    assumes_recovery = any(promise.what is ActionClass.RECOVERY for promise in result.fairness.promises)
    if run.has_lasting_fault and not assumes_recovery:
        yield (
            "This run ends with a partition or a crashed process, and the fairness assumptions allow that to last "
            "forever. To assume that partitions heal and processes restart, add `weak recovery` to the spec's "
            "`fairness` line. The property then no longer detects a run that stalls while such a fault lasts."
        )
    name, about, goal = result.claim.name, result.claim.about, show(result.claim.then)
    yield (
        f"`recovers {name}: {goal}` is easier to decide, but weaker. It checks only that the goal remains reachable, "
        "so it no longer detects a run that could reach the goal but never does."
    )
    if about is not None:
        yield (
            f"If a {about} must be able to reach the goal without help from the others, write "
            f"`recovers {name} with one {about}`, which detects one that cannot."
        )
