"""Say which faults a violation needs, and how to save the run with the fewest."""

import shlex
from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.base.words import LABEL_COLUMNS, count, format_section, join_words
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.search.advice.simplest_run import SimplestRun
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.traces.durations import find_contradiction
from oneleader.modelcheck.traces.trace import Trace
from oneleader.modelcheck.traces.used_faults import list_used_faults
from oneleader.spec.environment import SLOWNESS


def format_faults(simplest: SimplestRun, original: Trace, within: str | None, width: int) -> Iterator[str]:
    """Yield the section below the chart. `within` has the run's bounds if those of the command do not contain it."""
    sentences = list(_describe_needs(simplest))
    if simplest.trace is original:
        yield from format_section("Faults", [" ".join(sentences)], width)
        return
    first = f"{count(len(original), 'step')} with {join_words(list_used_faults(original))}"
    sentences.append(f"The chart has fewer kinds of fault than the first run that was found, which has {first}.")
    sentences.append("To save the chart's run, add:")
    yield from format_section("Faults", [" ".join(sentences)], width)
    yield " " * LABEL_COLUMNS + shlex.join(_list_options(simplest.trace, original, within))


def _describe_needs(simplest: SimplestRun) -> Iterator[str]:
    used = list_used_faults(simplest.trace)
    if not used:
        yield _describe_faultless_run(simplest.trace)
        return
    needed, then_needed = ([kind for kind in used if kind in own] for own in (simplest.needed, simplest.then_needed))
    needless = f"no {join_words(simplest.withheld, 'or')}" if simplest.withheld else ""
    scope = f"{describe_sizes(simplest.trace.model)} and these bounds"  # No other model of the checks was searched.
    if needed:
        yield f"With {scope}, the violation needs {join_words(needed)}{f', but {needless}' if needless else ''}."
    elif needless:
        yield f"The violation needs {needless}."
    if then_needed:
        absent = join_words(simplest.withheld, "or")
        yield f"With {scope}, a run without {absent} needs {join_words(then_needed)}."
    if replaceable := [kind for kind in used if kind in simplest.replaceable]:
        yield f"This run has {join_words(replaceable)}, which other faults can replace."
    if others := [kind for kind in used if kind not in (*needed, *then_needed, *replaceable)]:
        yield f"It is not determined whether the violation needs the {join_words(others)} in this run."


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
