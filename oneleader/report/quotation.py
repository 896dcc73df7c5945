"""Derive the claim to quote from a report's findings. Whichever properties it names, it says no more than they do."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from oneleader.modelcheck.evidence.table import Answer, Mark
from oneleader.report.claims import stamp_claim
from oneleader.report.evidence import STANDARD_NAMES, UNCOVERED, UNFINISHED_CHECK
from oneleader.report.grading import Grading, list_distinct, name_described, title_row
from oneleader.report.model import ClaimStatus, Finding, QuotableClaim, Statement, Text, get_kind, state
from oneleader.report.phrases import join_statements, name_leadership

MAX_NAMED_OPEN = 3


class _Result(NamedTuple):
    """What the properties in one sentence have in common."""

    mark: Mark
    scope: Text
    environment: Text
    conditions: tuple[Text, ...]
    is_bounded: bool


def quote_findings(grading: Grading, names: Sequence[str], version: str) -> QuotableClaim:
    """Return the claim about some properties of a spec that is not violated. An unknown answer follows the results."""
    results = [(result, name) for name in names for result in _list_results(grading, name)]
    distinct = sorted(list_distinct(result for result, _ in results), key=lambda result: -result.mark.rank)
    sentences = []
    for previous, result in zip((None, *distinct), distinct, strict=False):
        own_names = [name for own, name in results if own == result]
        sentences.append(_state_result(grading, _abbreviate(result, previous), own_names))
    doubts = [state("quote.unknown", doubt=doubt) for doubt in explain_open_answer(grading)]
    parts = (*sentences, *doubts) or (state("quote.passed", protocol=grading.protocol.name),)
    # The spec's assumptions limit every result, even if the answer as a whole is unknown.
    stated = ClaimStatus.CHECKED if sentences else ClaimStatus.UNKNOWN
    text = stamp_claim(grading.protocol, stated, state("list.sentences", items=parts), version).text
    if grading.answer is Answer.UNKNOWN:
        return QuotableClaim(standing=ClaimStatus.UNKNOWN, text=text)
    is_proved = bool(distinct) and grading.grade(names[0]) is Mark.PROVED
    return QuotableClaim(standing=ClaimStatus.PROVED if is_proved else ClaimStatus.CHECKED, text=text)


def _list_results(grading: Grading, name: str) -> Iterator[_Result]:
    def list_conditions(finding: Finding) -> tuple[Text, ...]:
        is_repeated = get_kind(finding.environment) == "environment.without"
        own = (text for text in finding.conditions if not is_repeated or get_kind(text) != "condition.without")
        return *own, *finding.caveats

    def identify(finding: Finding) -> tuple[Mark, Text, tuple[Text, ...]]:
        return finding.mark, finding.environment, list_conditions(finding)

    held = [finding for finding in grading.select_deciding(name) if finding.mark.rank > Mark.UNKNOWN.rank]
    for key in list_distinct(map(identify, held)):
        mark, environment, conditions = key
        own = [finding for finding in held if identify(finding) == key]
        is_bounded = any(limit.bounds for finding in own for limit in finding.limits)
        yield _Result(mark, grading.describe_scope(own), environment, conditions, is_bounded)


def _abbreviate(result: _Result, previous: _Result | None) -> _Result:
    """Refer to the previous sentence instead of repeating its bounds or its faults."""
    if previous is not None and result.is_bounded and result.scope == previous.scope:
        result = result._replace(scope=state("quote.same_scope"))
    if previous is not None and result.environment and result.environment == previous.environment:
        result = result._replace(environment=_refer_to_faults(result.environment))
    return result


def _refer_to_faults(environment: Text) -> Statement:
    """Replace only the list of faults, so that the sentence still says what it assumes."""
    if isinstance(environment, Statement) and isinstance(inner := environment.values.get("environment"), Statement):
        return replace(environment, values=environment.values | {"environment": _refer_to_faults(inner)})
    return state("environment.same")


def _state_result(grading: Grading, result: _Result, names: Sequence[str]) -> Statement:
    kind = "exhausted" if result.mark is Mark.CHECKED and not result.is_bounded else result.mark.value
    scope = join_statements("commas", [result.scope, *filter(None, [result.environment])])
    text = state(f"quote.{kind}", scope=scope, properties=tuple(_state_property(grading, name) for name in names))
    return state("quote.conditional", claim=text, conditions=result.conditions) if result.conditions else text


def _state_property(grading: Grading, name: str) -> Text:
    claim = grading.get_property(name)
    if claim is None:
        return (
            state(f"meaning.{name}", **name_leadership(grading.protocol)) if name in STANDARD_NAMES else title_row(name)
        )
    if name in grading.edited:
        return state("meaning.edited", name=name)
    return name_described(name, claim.description) if claim.description else state("meaning.named", name=name)


def explain_open_answer(grading: Grading) -> Iterator[Statement]:
    """Yield the reasons why the answer is unknown. Goals for coverage are not named, because nobody asks about them."""
    if grading.answer is not Answer.UNKNOWN:
        return
    findings = [finding for finding in grading.findings if finding.is_open]
    claims = [finding for finding in findings if finding.name in grading.names] or _list_open_safety(grading, findings)
    for cause in dict.fromkeys(finding.cause for finding in claims):
        own = [finding for finding in claims if finding.cause is cause]
        names = list(dict.fromkeys(finding.name for finding in own))
        titles = tuple(_state_open_property(grading, name) for name in names)
        if len(names) > MAX_NAMED_OPEN:
            titles = (state("count.properties", count=len(names)),)
        yield state(f"doubt.{_name_cause(own[0])}", properties=titles, sizes=grading.describe_sizes(own))
    others = [finding for finding in findings if finding not in claims and finding.name != UNCOVERED]
    if others and not claims:
        yield state(f"doubt.coverage.{_name_cause(others[0])}")
    if any(finding.name == UNCOVERED for finding in findings):
        yield state("doubt.uncovered")


def _list_open_safety(grading: Grading, open_findings: Sequence[Finding]) -> list[Finding]:
    """Return the undecided safety properties of an unfinished check, although their sizes are not deployed."""
    return [
        replace(finding, cause=check.cause)
        for check in open_findings
        if check.name == UNFINISHED_CHECK
        for finding in grading.findings
        if finding.mark is Mark.UNKNOWN and finding.name in grading.names and not grading.is_liveness(finding.name)
    ]


def _state_open_property(grading: Grading, name: str) -> Text:
    claim = grading.get_property(name)
    return title_row(name) if claim is None or name in grading.edited else name_described(name, claim.description)


def _name_cause(finding: Finding) -> str:
    return "bounds" if finding.cause is None else finding.cause.value
