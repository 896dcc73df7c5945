"""List the claims of a `check` that has found no violation within its bounds."""

import re
from collections.abc import Collection, Iterator, Sequence

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.table import Cell, Mark, Table
from oneleader.modelcheck.liveness.results import BoundedResponseResult
from oneleader.modelcheck.render.claims import Claim, state_property, state_safety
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
    table: Table,
    columns: Columns,
    assumptions: Sequence[Fact],
    caveats: Sequence[Fact],
    main: Collection[Size],
    *,
    is_cut_off: bool = False,
) -> Iterator[Claim]:
    """Yield the claims, each with the facts about its properties. Only those with the same notes share a line.

    The `main` sizes decide the mark of a claim, which names them if another size has weaker evidence.
    """
    protocol, properties = table.protocol, collect_properties(columns)
    sanity = [name for name, result in properties.items() if result.kind == PropertyKind.REACHABLE.value]
    safety: dict[tuple[tuple[str, ...], str], list[str]] = {}
    liveness = []
    for name, result in properties.items():
        if name in sanity:
            continue
        cells = _select_deciding_cells(table, name, main)
        grade = min((cell.mark for cell in cells), key=lambda mark: mark.rank, default=Mark.UNKNOWN)
        mark, notes = grade.value, _list_omissions(name, columns)
        if cells and grade is not table.grade(name):
            notes.insert(0, f"for {join_words(merge_sizes(describe_size(protocol, cell.size) for cell in cells))}")
        conditions = [fact.note for fact in caveats if fact.about == name]
        if grade is Mark.UNKNOWN or (is_cut_off and grade is Mark.TESTED):
            # The property is open, so a condition must not say that it holds.
            conditions = [re.sub(r"^(holds|passes) ", "", text) for text in conditions]
            mark = PARTLY if any(cell.mark.rank >= Mark.CHECKED.rank for cell in cells) else mark
        elif conditions and grade is Mark.CHECKED:
            mark = CAVEAT
        notes += [*conditions, *filter(None, [describe_worst_time(name, columns)]), *_list_assumed(result, assumptions)]
        if classify(result) == LIVENESS:
            is_plain = mark == Mark.CHECKED.value and not notes
            text = state_property(protocol, name)
            if not is_plain and not text.startswith(name):  # The table and the last line refer to it by name.
                notes[:1] = [": ".join((name, *notes[:1]))]
            liveness.append(Claim(text, tuple(notes), mark))
        else:
            safety.setdefault((tuple(notes), mark), []).append(name)
    for (shared, mark), names in safety.items():
        texts = state_safety(protocol, names)
        if mark not in (Mark.CHECKED.value, Mark.PROVED.value) and FAILURE in names:
            texts.append(state_property(protocol, FAILURE))
        yield from (Claim(text, shared, mark) for text in texts)
    yield from liveness
    reached = find_properties(list_explorations(columns), Result.WITNESSED)
    is_of_interest = properties.keys() <= {FAILURE, *sanity} or len(reached) < len(sanity)
    if reached and (is_of_interest or not find_added_properties(protocol.source.text).isdisjoint(sanity)):
        noun = "property" if len(sanity) == 1 else "properties"
        text = f"{len(reached)} of {len(sanity)} reachability {noun} satisfied"
        yield Claim(text, mark=Mark.CHECKED.value if len(reached) == len(sanity) else CAVEAT)


def _select_deciding_cells(table: Table, name: str, main: Collection[Size]) -> list[Cell]:
    """Return the cells that give a claim its mark. A violation counts with any size."""
    row = table.get_row(name)
    return [cell for cell in row if cell.size in main or cell.mark is Mark.VIOLATED] or row


def _list_omissions(name: str, columns: Columns) -> list[str]:
    omitting = [
        column
        for column, searches in columns.items()
        if all(entry.name != name for search in searches for entry in search.properties)
    ]
    return [f"not checked for {identify_columns(omitting, columns)}"] if omitting else []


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
