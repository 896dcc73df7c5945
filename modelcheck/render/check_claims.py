"""List the claims of a `check` that has found no violation within its bounds."""

import re
from collections.abc import Iterator, Sequence

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.table import Mark, Table
from oneleader.modelcheck.liveness.results import BoundedResponseResult
from oneleader.modelcheck.render.claims import OK, Claim, state_property, state_safety
from oneleader.modelcheck.render.columns import (
    LIVENESS,
    Columns,
    classify,
    collect_properties,
    find_properties,
    identify_columns,
    list_explorations,
    merge_sizes,
    tabulate_column,
)
from oneleader.modelcheck.render.facts import Fact
from oneleader.modelcheck.render.verdict_table import describe_size
from oneleader.modelcheck.search.verdict import PropertyResult, Result
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.builtin import find_added_properties
from oneleader.spec.protocol import PropertyKind

CAVEAT = "caveat"
PARTLY = "partly"


def list_claims(
    table: Table, columns: Columns, assumptions: Sequence[Fact], caveats: Sequence[Fact], *, is_cut_off: bool = False
) -> Iterator[Claim]:
    """Yield the claims, each with the facts about its properties. Only those with the same notes share a line."""
    protocol, properties = table.protocol, collect_properties(columns)
    sanity = [name for name, result in properties.items() if result.kind == PropertyKind.REACHABLE.value]
    safety: dict[tuple[tuple[str, ...], str], list[str]] = {}
    liveness = []
    for name, result in properties.items():
        if name in sanity:
            continue
        grade = table.grade(name) or Mark.UNKNOWN
        mark, notes = OK if grade is Mark.CHECKED else grade.value, _list_omissions(name, columns)
        if conditions := [fact.note for fact in caveats if fact.about == name]:
            mark = CAVEAT if mark == OK else mark
        if is_cut_off and grade in (Mark.UNKNOWN, Mark.TESTED):
            # The property is open, so a condition must not say that it holds.
            conditions = [re.sub(r"^(holds|passes) ", "", text) for text in conditions]
            checked = [describe_size(protocol, cell.size) for cell in table.get_row(name) if cell.mark is Mark.CHECKED]
            if checked:
                mark, notes = PARTLY, [f"checked for {join_words(merge_sizes(checked))}", *notes]
        notes += [*conditions, *filter(None, [describe_worst_time(name, columns)]), *_list_assumed(result, assumptions)]
        if classify(result) == LIVENESS:
            liveness.append(Claim(state_property(protocol, name), tuple(notes), mark))
        else:
            safety.setdefault((tuple(notes), mark), []).append(name)
    for (shared, mark), names in safety.items():
        texts = state_safety(protocol, names)
        if mark not in (OK, Mark.PROVED.value) and FAILURE in names:
            texts.append(state_property(protocol, FAILURE))
        yield from (Claim(text, shared, mark) for text in texts)
    yield from liveness
    reached = find_properties(list_explorations(columns), Result.WITNESSED)
    is_of_interest = properties.keys() <= {FAILURE, *sanity} or len(reached) < len(sanity)
    if reached and (is_of_interest or not find_added_properties(protocol.source.text).isdisjoint(sanity)):
        noun = "property" if len(sanity) == 1 else "properties"
        text = f"{len(reached)} of {len(sanity)} reachability {noun} satisfied"
        yield Claim(text, mark=OK if len(reached) == len(sanity) else CAVEAT)


def _list_omissions(name: str, columns: Columns) -> list[str]:
    omitting = [
        column
        for column, searches in columns.items()
        if all(entry.name != name for search in searches for entry in search.properties)
    ]
    return [f"{identify_columns(omitting, columns)} not checked"] if omitting else []


def _list_assumed(result: PropertyResult, assumptions: Sequence[Fact]) -> list[str]:
    """Return one note with the faults and the timing that a property assumes, followed by any remarks on them."""
    parts = [f"no {' or '.join(result.without)}"] if result.without else []
    parts += dict.fromkeys(part for fact in assumptions if fact.about == result.name for part in fact.note.split("; "))
    assumed = [part for part in parts if re.match(r"(no|unbounded) |[a-z ]+ up to ", part)]
    remarks = [part for part in parts if part and part not in assumed]
    return [f"assumes {', '.join(assumed)}", *remarks] if assumed else remarks


def describe_worst_time(name: str, columns: Columns) -> str:
    """Describe the slowest recovery in the columns in which a deadline is met, or return an empty string."""
    results = [
        result
        for searches in columns.values()
        for search in searches
        for result in search.liveness
        if isinstance(result, BoundedResponseResult) and result.claim.name == name
        if tabulate_column(searches).get(name) is Mark.CHECKED
    ]
    if not results:
        return ""
    slowest = max(results, key=lambda result: result.latest or 0)
    bounds = sorted({bound for result in results for bound in result.bounds})
    return slowest.describe() + (f"; runs beyond {join_words(bounds)} may take longer" if bounds else "")
