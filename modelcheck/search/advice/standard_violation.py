"""Find runs for the other properties that a spec violates, besides that of its counterexample.

A search stops at the shortest violation, which often concerns a minor property, although a longer run has two leaders.
"""

from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.search.advice.brief_search import limit_effort, search_briefly
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.properties import FAILURE, list_checked_properties
from oneleader.modelcheck.traces.shrink import is_hit
from oneleader.modelcheck.traces.trace import Trace


def find_other_violations(violated: Exploration, options: Options) -> tuple[str | None, list[Trace]]:
    """Return a violated standard property, if the counterexample is about a declared one, and further runs.

    There is a run for each violated property that no earlier run shows. The searches are brief, so None does not mean
    that the standard properties hold.
    """
    hits = () if violated.outcome is None else violated.outcome.violations
    if not hits or violated.trace is None or violated.model.for_proofs:
        return None, []
    checked = list_checked_properties(violated.model)
    names = frozenset(item.name for item in checked if item.declared is None) - {FAILURE}
    names = names if hits[0].checked.declared is not None else frozenset()
    standard = next((hit.checked.name for hit in hits if hit.checked.name in names), None)
    brief = limit_effort(options, options.run.budgets.standard_violation_seconds)
    runs = [violated.trace]

    def search(wanted: frozenset[str]) -> str | None:
        found = search_briefly(replace(violated.model, only=wanted), brief)
        if found is None or found.trace is None or found.trace.violation is None:
            return None
        if found.trace.violation.property not in wanted:
            return None
        runs.append(found.trace)
        return found.trace.violation.property

    with suppress(*STOP_ERRORS):  # Ctrl-C must not discard the counterexample that has been found.
        if standard is None and names:
            standard = search(names)
        for hit in hits[1:]:
            ends = ((run.states[len(run) - 1], run.steps[-1]) for run in runs if run.steps)
            if hit.length and not any(is_hit(violated.model, hit.checked, *end) for end in ends):
                search(frozenset({hit.checked.name}))
    return standard, runs[1:]
