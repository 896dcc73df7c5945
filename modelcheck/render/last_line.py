"""Write the last line of `check`: one sentence that starts with the answer, and so agrees with the exit status.

It names the properties that have a condition. The condition itself stands beside the claim that it limits.
"""

from collections.abc import Iterator, Sequence
from typing import assert_never

from oneleader.modelcheck.base.words import count, join_words
from oneleader.modelcheck.evidence.scopes import includes_size
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.render.columns import describe_clusters, find_properties
from oneleader.modelcheck.render.findings import Findings
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.render.verdict_table import describe_proved_sizes
from oneleader.modelcheck.render.violation import format_violation, recount_steps
from oneleader.modelcheck.search.advice.vacuity import describe_unreached
from oneleader.modelcheck.search.answers import report_unstarted
from oneleader.modelcheck.search.conditions import collect_conditions, list_other_stalls
from oneleader.modelcheck.search.models import describe_bounds, describe_fixed_constants, describe_sizes
from oneleader.modelcheck.search.random_runs.walks import WalkViolation
from oneleader.modelcheck.search.verdict import Exploration, Result
from oneleader.modelcheck.semantics.properties import FAILURE, list_checked_properties, property_names
from oneleader.modelcheck.traces.trace import Trace

MAX_NAMED = 2
"""More properties with the same limit are only counted."""


def state_answer(findings: Findings) -> str:
    """Return the verdict, together with any violation beyond the bounds."""
    walked, violated = findings.walked, findings.violated
    if walked is None:
        return _state_bounded_answer(findings)
    beyond = f"violated beyond the bounds ({describe_walk_violation(walked, findings.charted)})"
    if violated is not None and violated.trace is walked.trace:
        return beyond
    if violated is not None and walked.property_name in find_properties([violated], Result.VIOLATED):
        return _state_bounded_answer(findings)
    return f"{_state_bounded_answer(findings)}, {'and' if findings.answer is Answer.VIOLATED else 'but'} {beyond}"


def describe_walk_violation(walked: WalkViolation, charted: Sequence[Trace] = ()) -> str:
    """Name the property, the length of the run and its bounds."""
    reason = f"{walked.within}: {walked.property_name}: violated after {count(len(walked.trace), 'step')}"
    return format_violation(_follow_chart(reason, walked.trace, charted))


def _state_bounded_answer(findings: Findings) -> str:
    match findings.answer:
        case Answer.VIOLATED if findings.violated is not None:
            return f"violated ({_describe_violations(findings, findings.violated)})"
        case Answer.VIOLATED:
            return _state_vacuity(findings)
        case Answer.UNKNOWN if findings.is_cut_off:
            return _state_unfinished(findings)
        case Answer.UNKNOWN:
            return f"unknown ({findings.decisive.reason}){_mention_proof(findings, ', but')}"
        case Answer.HOLDS:
            return _state_success(findings)
        case _:
            assert_never(findings.answer)


def _state_success(findings: Findings) -> str:
    """Say for which sizes the properties hold, and which of them hold with less than the others."""
    searches = findings.explorations
    limits = list(_list_limits(searches, searches))
    if names := dict.fromkeys(item.premise.name for verdict in findings.verdicts for item in verdict.unmet_premises):
        limits.append(f"{join_words(names)} may be vacuous")
    exceptions = f", but {', and '.join(limits)}" if limits else ""
    return f"{_state_scope(searches)}{_mention_proof(findings, ', and')}{exceptions}"


def _state_scope(searches: Sequence[Exploration]) -> str:
    chosen = describe_fixed_constants(searches[0].model)
    limits = "; ".join(filter(None, (chosen and f"only for {chosen}", _describe_selection(searches))))
    return f"{Answer.HOLDS.value} for {describe_clusters(searches)}" + (f" ({limits})" if limits else "")


def _describe_selection(searches: Sequence[Exploration]) -> str:
    """Say that the user has left out properties, which may well be violated."""
    names = property_names(searches[0].model.protocol)
    selected = [name for name in names if any(item.model.only is None or name in item.model.only for item in searches)]
    return "" if {*selected, FAILURE} == set(names) else "only for the selected properties"


def _mention_proof(findings: Findings, conjunction: str) -> str:
    proved = describe_proved_sizes(findings.table)
    return f"{conjunction} safety is proved for {proved}" if proved and findings.walked is None else ""


def _list_limits(passed: Sequence[Exploration], planned: Sequence[Exploration]) -> Iterator[str]:
    """Yield a clause for each group of properties that have a condition, or weaker evidence for some size."""
    stalls = list_other_stalls(passed)
    limits = {name or "safety": ["subject to a condition"] for name in collect_conditions(passed) if name not in stalls}
    required = [search for search in planned if not search.model.for_proofs]
    for name in dict.fromkeys(entry.name for search in required for entry in search.properties):
        covered = {item.model.sizes for item in planned if any(entry.name == name for entry in item.properties)}
        searches_by_limit = {
            "only tested": [item for item in passed if name in item.tested],
            "not decided": [item for item in passed if name in item.untried],
            "not checked": [item for item in passed if item.model.sizes not in covered],
        }
        for limit, searches in searches_by_limit.items():
            if {item.model.sizes for item in searches} == {item.model.sizes for item in passed}:
                limits.setdefault(name, []).append(limit)
            elif searches:
                limits.setdefault(name, []).append(f"{limit} for {describe_clusters(searches)}")
    names_by_limit: dict[str, list[str]] = {}
    for name, own in limits.items():
        names_by_limit.setdefault(join_words(own), []).append(name_property(name))
    yield from (f"{name} {phrase}" for name, phrase in stalls.items())
    for limit, names in names_by_limit.items():
        subject = join_words(names) if len(names) <= MAX_NAMED else f"{len(names)} properties"
        yield f"{subject} {'is' if len(names) == 1 else 'are'} {limit}"


def _state_unfinished(findings: Findings) -> str:
    """Name the sizes that are open, and then the best that is known. A size has the weakest result of its models."""
    unstarted = (report_unstarted(model) for verdict in findings.verdicts for model in verdict.skipped_models)
    searches = [search for search in (*findings.explorations, *unstarted) if not search.model.for_proofs]
    proved = findings.table.proved_sizes
    open_sizes = {search.model.sizes for search in searches if search.answer is not Answer.HOLDS}
    unsafe_sizes = {search.model.sizes for search in searches if not _has_safety(search)}
    passed = [search for search in searches if search.model.sizes not in open_sizes]
    safe = [
        search
        for search in searches
        if search.model.sizes not in unsafe_sizes or any(includes_size(size, search.model.sizes) for size in proved)
    ]
    text = "unknown"
    if open_sizes and passed and not findings.unrun_count:
        text += f" for {describe_clusters(search for search in searches if search.model.sizes in open_sizes)}"
    text += ", because the time was up" if findings.is_out_of_time else f" ({findings.decisive.reason})"
    so_far = "; in the checks that ran," if findings.unrun_count else "; so far,"
    if any(search.model.sizes in findings.main_sizes for search in passed):
        limits = " (with the limits above)" if any(_list_limits(passed, searches)) else ""
        return f"{text}{so_far} it {_state_scope(passed)}{limits}{_mention_proof(findings, ', and')}"
    if proof := _mention_proof(findings, "; so far,"):
        return text + proof
    return f"{text}{so_far} safety {_state_scope(safe)}" if safe else text


def _has_safety(search: Exploration) -> bool:
    """Return whether safety holds, and has not been withdrawn for lack of a search with longer links."""
    names = {item.name for item in list_checked_properties(search.model) if item.is_violation}
    return search.is_safe and all(
        item.result is not Result.UNDECIDED for item in search.properties if item.name in names
    )


def _state_vacuity(findings: Findings) -> str:
    """Say what never happens. No run violates a property, but the check has shown less than it seems to."""
    decisive = findings.decisive
    unmet = (item for verdict in findings.verdicts for item in verdict.unmet_premises if item.is_certain)
    causes = [describe_unreached(decisive)] if decisive.coverage.gaps else []
    causes += dict.fromkeys(f"the antecedent of {item.premise.name} is never true" for item in unmet)
    text = f"violated, because the check is vacuous ({', and '.join(causes) or decisive.reason})"
    # A later check has not reached some code, but that says nothing about what an earlier one has left open.
    if unknown := next((verdict for verdict in findings.verdicts if verdict.answer is Answer.UNKNOWN), None):
        return f"{text}; another check is unknown ({unknown.reason})"
    return text if findings.walked else f"{text}, although no counterexample was found"


def _describe_violations(findings: Findings, violated: Exploration) -> str:
    """Describe the counterexample and name the other violated properties. A standard property comes first."""
    shown = format_violation(_follow_chart(findings.decisive.reason, violated.trace, findings.charted))
    standard = findings.standard
    others = [
        name_property(name)
        for name in find_properties([violated], Result.VIOLATED)
        if not violated.reason.startswith(f"{name}:") and name != standard
    ]
    if standard is not None:
        shown = f"{standard} fails with {describe_sizes(violated.model)}, and {shown}"
        shown = shown.removesuffix(f" with {describe_sizes(violated.model)}")
    return shown + (f"; also violated: {', '.join(others)}" if others else "")


def _follow_chart(reason: str, run: Trace | None, charted: Sequence[Trace]) -> str:
    """Count the steps that the reader sees. If the chart has another cluster, its count would be wrong here."""
    if run is None or run.violation is None:
        return reason
    name = run.violation.property
    chart = next((item for item in charted if item.violation and item.violation.property == name), run)
    if len(chart) == len(run):
        return reason
    is_same_system = all(describe(chart.model) == describe(run.model) for describe in (describe_sizes, describe_bounds))
    return recount_steps(reason, len(chart) if is_same_system else None)
