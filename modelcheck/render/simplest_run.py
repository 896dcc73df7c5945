"""Say which faults a violation needs, and how to save the run with the fewest."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.render.layout import LABEL_COLUMNS, count, format_section, join_words
from oneleader.modelcheck.search.simplest_run import SimplestRun
from oneleader.modelcheck.traces.trace import Trace
from oneleader.modelcheck.traces.used_faults import list_used_faults


def format_faults(simplest: SimplestRun, original: Trace, within: str | None, width: int) -> Iterator[str]:
    """Yield the section below the chart. `within` has the run's bounds if those of the command do not contain it."""
    sentences = list(_describe_needs(simplest))
    if simplest.trace is original:
        yield from format_section("Faults", [" ".join(sentences)], width)
        return
    first = f"{count(len(original), 'step')}, with {join_words(list_used_faults(original))}"
    sentences.append(f"The first run that was found has {first}. To save the simpler one, add:")
    yield from format_section("Faults", [" ".join(sentences)], width)
    yield " " * LABEL_COLUMNS + shlex.join(_list_options(simplest.trace, original, within))


def _describe_needs(simplest: SimplestRun) -> Iterator[str]:
    used = list_used_faults(simplest.trace)
    if not used:
        yield "The violation needs no fault."
        return
    needed, then_needed = ([kind for kind in used if kind in own] for own in (simplest.needed, simplest.then_needed))
    needless = f"no {join_words(simplest.withheld, 'or')}" if simplest.withheld else ""
    if needed:
        yield f"Within the bounds, the violation needs {join_words(needed)}{f', but {needless}' if needless else ''}."
    elif needless:
        yield f"The violation needs {needless}."
    if then_needed:
        yield f"Without that, it needs {join_words(then_needed)} within the bounds."
    if replaceable := [kind for kind in used if kind in simplest.replaceable]:
        yield f"This run has {join_words(replaceable)}, which other faults can replace."
    if others := [kind for kind in used if kind not in (*needed, *then_needed, *replaceable)]:
        yield f"It is not determined whether the violation needs the {join_words(others)} in this run."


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
