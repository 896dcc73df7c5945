"""Find out whether a spec that violates one of its own properties violates a standard property too.

A search stops at the shortest violation, which often concerns a minor property, although a longer run has two leaders.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.budgets import STANDARD_VIOLATION_SECONDS
from oneleader.modelcheck.base.outcome import Hit
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.checkpoint.result_cache import NO_CACHE
from oneleader.modelcheck.native.compilation.build import QUICKLY_COMPILED
from oneleader.modelcheck.search.engines import EngineUnavailableError
from oneleader.modelcheck.search.exploration import search_safety
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.properties import FAILURE, list_checked_properties
from oneleader.modelcheck.source_check.pending import defer_checks


def find_standard_violation(violated: Exploration, options: Options) -> str | None:
    """Return the name of a violated standard property, if the counterexample is about a declared safety property.

    The search is brief, so None does not mean that the standard properties hold.
    """
    hits = () if violated.outcome is None else violated.outcome.violations
    if not hits or hits[0].checked.declared is None or violated.trace is None:
        return None
    checked = list_checked_properties(violated.model)
    names = frozenset(item.name for item in checked if item.declared is None) - {FAILURE}
    if not names or violated.model.for_proofs:
        return None
    return _select_name(hits, names) or _select_name(_search(violated, names, options), names)


def _search(violated: Exploration, names: frozenset[str], options: Options) -> tuple[Hit, ...]:
    if options.sampling is not None or options.distribution is not None:
        return ()  # The model is too large for a brief search.
    run = (
        replace(options.run, cache=NO_CACHE)
        .within_cpu(STANDARD_VIOLATION_SECONDS)
        .limit_optimization(QUICKLY_COMPILED)
        .quiet()
    )
    brief = replace(options.with_run(run), choice=replace(options.choice, floods=False), checkpoint_directory=None)
    # Ctrl-C must not discard the counterexample that has been found. Only a violation counts, so no check is awaited.
    with suppress(*STOP_ERRORS, EngineUnavailableError), defer_checks(run) as unchecked:
        outcome = search_safety(replace(violated.model, only=names), brief.with_run(unchecked), lambda _: None).outcome
        return () if outcome is None else outcome.violations
    return ()


def _select_name(hits: tuple[Hit, ...], names: frozenset[str]) -> str | None:
    return next((hit.checked.name for hit in hits if hit.checked.name in names), None)
