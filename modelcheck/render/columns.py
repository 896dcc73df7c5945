"""Group the searches of `check` into columns, one for each combination of sizes, bounds, network and faults."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.ledger import Ledger
from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.search.facts import state_searches
from oneleader.modelcheck.search.models import describe_bounds, describe_sizes
from oneleader.modelcheck.search.verdict import STANDARD, Exploration, PropertyResult, Result, Verdict
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, PropertyKind

SAFETY, LIVENESS, SANITY = GROUPS = ("safety", "liveness", "sanity")


@immutable
class Column:
    """What distinguishes one column. Searches that differ only in `given` constants share a column.

    `without` names the faults, of processes or of the network, that another column has and this one lacks.
    """

    sizes: str
    bounds: str
    without: tuple[str, ...] = ()

    @property
    def limits(self) -> list[str]:
        """The bounds and the excluded faults, one by one."""
        return [*self.bounds.split(", "), *(f"without {name}" for name in self.without)]


type Columns = Mapping[Column, Sequence[Exploration]]


def group_by_column(verdicts: Sequence[Verdict]) -> Columns:
    """Return the searches of each column, starting with its main search."""
    groups: dict[tuple[Column, tuple[str, ...]], list[Exploration]] = {}
    for verdict in verdicts:
        key = None
        for exploration in verdict.generalize_explorations():
            model = exploration.model
            column = Column(describe_sizes_without_given(model), describe_bounds(model))
            # Properties that are stated without some faults get their own search, right after the main one.
            results = [result for result in exploration.properties if result.name != FAILURE]
            is_restricted = bool(results) and all(result.without for result in results)
            if key is None or not is_restricted or column != key[0] or not set(_name_faults(model)) <= set(key[1]):
                key = column, _name_faults(model)
            groups.setdefault(key, []).append(exploration)
    all_faults = dict.fromkeys(name for _, faults in groups for name in faults)
    return {
        replace(column, without=tuple(name for name in all_faults if name not in faults)): searches
        for (column, faults), searches in groups.items()
    }


def _name_faults(model: Model) -> tuple[str, ...]:
    return *model.network.faults, *dict.fromkeys(fault.kind.value for fault in model.faults)


def describe_sizes_without_given(model: Model) -> str:
    return describe_sizes(replace(model, given=()))


def list_explorations(columns: Columns) -> list[Exploration]:
    return [exploration for searches in columns.values() for exploration in searches]


def collect_properties(columns: Columns) -> dict[str, PropertyResult]:
    """Return one result of each property that any column checks, for its kind and its excluded faults."""
    return {result.name: result for search in list_explorations(columns) for result in search.properties}


def tabulate_column(searches: Sequence[Exploration], walked: Iterable[Model] = ()) -> dict[str, Mark]:
    """Return the mark that the table would give each property if it had only this column."""
    table = Ledger(searches[0].model.protocol, state_searches(searches, walked)).tabulate()
    return {cell.name: cell.mark for cell in table.cells}


def list_unreached(searches: Sequence[Exploration]) -> list[str]:
    """Return the `reachable` properties that no search of a column satisfies. The table has no cell for them."""
    marks = tabulate_column(searches)
    return [name for name in find_properties(searches, Result.NOT_WITNESSED) if name not in marks]


def find_properties(explorations: Sequence[Exploration], wanted: Result) -> list[str]:
    """Return the names of the properties that have this result in any search."""
    results = (result for search in explorations for result in search.properties)
    return list(dict.fromkeys(result.name for result in results if result.result is wanted))


def group_by_omitted_properties(columns: Columns) -> dict[tuple[str, ...], list[Column]]:
    """Group the columns by the properties that only other columns check. A column that has all is left out."""
    groups: dict[tuple[str, ...], list[Column]] = {}
    properties = collect_properties(columns)
    for column, searches in columns.items():
        own = {entry.name for search in searches for entry in search.properties}
        if names := tuple(name for name in properties if name not in own):
            groups.setdefault(names, []).append(column)
    return groups


def classify(result: PropertyResult) -> str:
    """Return whether a property is a safety property, a liveness property or a sanity check of the spec."""
    if result.kind == STANDARD:
        return SANITY if result.name == FAILURE else SAFETY
    kind = PropertyKind(result.kind)
    if kind in LIVENESS_KINDS:
        return LIVENESS
    return SANITY if kind is PropertyKind.REACHABLE else SAFETY


def describe_columns(columns: Iterable[Column]) -> list[str]:
    """Describe columns completely, and merge those that differ only in size: `3 and 4 nodes, term <= 2`."""
    sizes_by_limits: dict[str, list[str]] = {}
    for column in columns:
        sizes_by_limits.setdefault(", ".join(column.limits), []).append(column.sizes)
    return [f"{text}, {limits}" for limits, sizes in sizes_by_limits.items() for text in merge_sizes(sizes)]


def identify_columns(selected: Sequence[Column], columns: Columns) -> str:
    """Name some of the columns, by their sizes alone if no other column has one of those sizes."""
    sizes = [column.sizes for column in selected]
    is_ambiguous = any(column.sizes in sizes for column in columns if column not in selected)
    return " and with ".join(describe_columns(selected) if is_ambiguous else merge_sizes(sizes))


def describe_clusters(searches: Iterable[Exploration]) -> str:
    """Name the sizes of some searches, to follow the word "for"."""
    return " and for ".join(merge_sizes(describe_cluster(item.model.protocol, item.model.sizes) for item in searches))


def merge_sizes(sizes: Iterable[str]) -> list[str]:
    """Merge sizes of one process type, as in `3 and 5 nodes` or `1 to 4 nodes`. Return any others as they are."""
    distinct = list(dict.fromkeys(sizes))
    if len(distinct) < 2 or not all(re.fullmatch(r"\d+ \w+", text) for text in distinct):
        return distinct
    counts, nouns = zip(*sorted((int(text.split()[0]), text.split()[1]) for text in distinct), strict=True)
    is_range = len(counts) > 2 and counts[-1] - counts[0] == len(counts) - 1
    return [f"{f'{counts[0]} to {counts[-1]}' if is_range else join_words(map(str, counts))} {nouns[-1]}"]
