"""Say which faults a violation needs, and how to save the run with the fewest."""

import shlex
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import pairwise

from oneleader.modelcheck.base.words import LABEL_COLUMNS, count, format_section, join_words
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.search.advice.simplest_run import SimplestRun
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.durations import find_contradiction
from oneleader.modelcheck.traces.trace import Trace
from oneleader.modelcheck.traces.used_faults import list_used_faults
from oneleader.spec.environment import SLOWNESS
from oneleader.spec.protocol import FaultKind

LOSS = "loss"
FAULT_NAMES = {kind.value: kind.value for kind in FaultKind} | {
    FaultKind.DISK_LOSS.value: "lost disk",
    FaultKind.DRIFT.value: "clock drift",
    FaultKind.CUT.value: "cut link",
    LOSS: "lost message",
    "duplication": "duplicated message",
    "reordering": "reordered message",
}


def choose_chart(simplest: SimplestRun, original: Trace) -> Trace:
    """Return the simplest run, unless it only adds deliveries without any effect, which the original leaves out."""
    run = simplest.trace
    steps = zip(run.steps, pairwise(run.states), strict=False)  # The last step may fail, and then has no state.
    idle = sum(
        item.step.kind is StepKind.DELIVER and not item.sent and before.processes == after.processes
        for item, (before, after) in steps
    )
    is_padded = len(original) < len(run) <= len(original) + idle
    saves_only_overtaking = set(list_used_faults(original)) - set(list_used_faults(run)) == {LOSS}
    return original if is_padded and saves_only_overtaking and not simplest.is_moved and _hides_loss(original) else run


def format_faults(
    simplest: SimplestRun, original: Trace, within: str | None, width: int, *, is_verbose: bool
) -> Iterator[str]:
    """Yield the section below the chart. `within` has the run's bounds if those of the command do not contain it."""
    sentences = [*_describe_needs(simplest), *_describe_other_faults(simplest)]
    if not is_verbose or choose_chart(simplest, original) is original:
        yield from format_section("Cause", filter(None, [" ".join(sentences)]), width)
        return
    first = f"{count(len(original), 'step')} with {_name_faults(list_used_faults(original), original)}"
    sentences.append(f"The chart has fewer kinds of fault than the first run that was found, which has {first}.")
    sentences.append("To save the chart's run, add:")
    yield from format_section("Cause", [" ".join(sentences)], width)
    yield " " * LABEL_COLUMNS + shlex.join(_list_options(simplest.trace, original, within))


def _describe_needs(simplest: SimplestRun) -> Iterator[str]:
    run = simplest.trace
    used = list_used_faults(run)
    if not used:
        yield _describe_faultless_run(run)
        return
    needed, then_needed = ([kind for kind in used if kind in own] for own in (simplest.needed, simplest.then_needed))
    absent = join_words((FAULT_NAMES[kind] for kind in simplest.withheld), "or")
    scope = f"{describe_sizes(run.model)} and these bounds"  # No other model of the checks was searched.
    if needed:
        yield f"With {scope}, the violation needs {_name_faults(needed, run)}{f', but no {absent}' if absent else ''}."
    elif absent:
        yield f"The violation needs no {absent}."
    if then_needed:
        yield f"With {scope}, such a run needs {_name_faults(then_needed, run)}."


def _describe_other_faults(simplest: SimplestRun) -> Iterator[str]:
    """Name the faults in the chart that are not known to be needed."""
    run = simplest.trace
    known = (*simplest.needed, *simplest.then_needed, *([LOSS] if _hides_loss(run) else []))
    used = [kind for kind in list_used_faults(run) if kind not in known]
    if replaceable := [kind for kind in used if kind in simplest.replaceable]:
        yield f"This run has {_name_faults(replaceable, run)}, which other faults can replace."
    if others := [kind for kind in used if kind not in replaceable]:
        yield f"This run {'also ' if simplest.needed or simplest.then_needed else ''}has {_name_faults(others, run)}."


def _hides_loss(run: Trace) -> bool:
    """In a message set, a loss has no step. The chart only shows that a later message arrives first."""
    return all(item.step.kind is not StepKind.LOSE for item in run.steps)


def _name_faults(kinds: Iterable[str], run: Trace) -> str:
    names = FAULT_NAMES | ({LOSS: "lost or overtaken message"} if _hides_loss(run) else {})
    return join_words(names[kind] if kind == FaultKind.DRIFT.value else f"a {names[kind]}" for kind in kinds)


def _describe_faultless_run(trace: Trace) -> str:
    """Without `timed:`, a pause or a slow clock has no step. It shows only in the order in which timers fire."""
    model = trace.model
    slowness = [fault.kind.value for fault in model.faults if fault.kind in SLOWNESS and fault.up_to != 0]
    if slowness and find_contradiction(replace(trace, model=replace(model, faults=()))) is not None:
        return f"This run has no fault but {join_words(dict.fromkeys(slowness), 'or')}, which delays a timer."
    return "The violation needs no fault."


def _list_options(trace: Trace, original: Trace, within: str | None) -> Iterator[str]:
    model = trace.model
    assert trace.violation is not None
    if within is not None:
        yield from ("--within", within)
    if model.faults != original.model.faults:
        yield from ("--faults", ", ".join(map(str, model.faults)) or "none")
    if model.network != original.model.network:
        yield from ("--network", ", ".join(model.network.faults) or "reliable")
    yield from ("-p", name_property(trace.violation.property), "--trace", "run.json")
