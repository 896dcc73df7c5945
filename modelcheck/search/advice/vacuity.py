"""Say what the checks never reach."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.outcome import bound_omission_probability
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.protocol import PropertyKind


def list_unmet_responses(verdict: Verdict) -> list[str]:
    """Return the `leads_to` properties whose left side is never true."""
    responses = {claim.name for claim in verdict.protocol.properties if claim.kind is PropertyKind.LEADS_TO}
    return [name for name in verdict.coverage.unwitnessed if name in responses]


def describe_unreached(verdict: Verdict) -> str:
    """Say why a check is vacuous."""
    coverage, parts = verdict.coverage, []
    if lines := sorted({line for _, line in coverage.missing}):
        parts.append(f"the code on line{'s' if len(lines) > 1 else ''} {join_words(map(str, lines))} never runs")
    responses = list_unmet_responses(verdict)
    parts += (f"the left side of {name} is never true" for name in responses)
    if names := [name for name in coverage.unwitnessed if name not in responses]:
        noun = "property" if len(names) == 1 else "properties"
        parts.append(f"no run satisfies the reachability {noun} {join_words(names)}")
    outcomes = (search.outcome for search in verdict.explorations if search.outcome is not None)
    may_be_missed = bound_omission_probability(outcomes) is not None
    is_named = len(verdict.protocol.checks) > 1 and any(
        check.name == verdict.check for check in verdict.protocol.checks
    )
    return (
        ", and ".join(parts)
        + (f" in the check `{verdict.check}`" if is_named else "")
        + (", unless hash compaction missed it" if may_be_missed else "")
    )


def describe_reached_elsewhere(verdicts: Sequence[Verdict]) -> Iterator[str]:
    """Yield what none of the verdicts has reached, although another check or a higher bound does."""
    first, *others = (dict(verdict.coverage.elsewhere) for verdict in verdicts)
    items_by_place: dict[str, list[tuple[str, int]]] = {}
    for item, place in first.items():
        if all(item in other for other in others):
            items_by_place.setdefault(place, []).append(item)
    for place, items in items_by_place.items():
        lines = sorted({line for _, line in items if line})
        code = [f"the code on line{'s' if len(lines) > 1 else ''} {join_words(map(str, lines))}"] if lines else []
        yield f"{join_words([*code, *(name for name, line in items if not line)])}, reached only {place}"
