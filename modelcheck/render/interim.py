"""Say what the random walks of a check have tested, and what a slow check has decided so far."""

from collections.abc import Iterable, Iterator, Sequence

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.scopes import includes_size
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.render.columns import describe_sizes_without_given, merge_sizes
from oneleader.modelcheck.render.conditions import describe_conditions
from oneleader.modelcheck.search.answers import report_unstarted
from oneleader.modelcheck.search.models import describe_bounds
from oneleader.modelcheck.search.schedule.record import Record
from oneleader.modelcheck.search.verdict import Exploration, Result, Verdict
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import list_checked_properties

GRADES = (Answer.HOLDS.value, "only safety holds", "only tested", "not decided")
TESTED, NOT_DECIDED = GRADES.index("only tested"), GRADES.index("not decided")


def describe_walks(walked: Sequence[Model], searches: Sequence[Exploration]) -> list[str]:
    """Return a line for the widest bounds with which each size was walked, unless a search has covered them."""
    covered = {_name_scope(search.model) for search in searches if search.is_safe}
    # The raised bounds come last.
    widest = {(model.sizes, _name_omitted_faults(model)): _name_scope(model) for model in walked}
    constants = " with some values of the constants" if any(model.given for model in walked) else ""
    scopes = _merge_scopes(scope for scope in widest.values() if scope not in covered)
    return [f"{scope}: safety, in random walks{constants}" for scope in scopes]


def describe_interim(record: Record, walked: Sequence[Model]) -> Iterator[str]:
    """Yield a heading and indented lines. A size is listed as decided only if all of its models have passed."""
    results = [entry.result for entry in record.entries if entry.result and not entry.model.for_proofs]
    missing = [entry.model for entry in record.entries if entry.result is None]
    unknown = [_name_scope(item.model) for item in results if item.answer is not Answer.HOLDS and not item.is_deferred]
    unfinished = {*unknown, *(_name_scope(model) for model in missing if not model.for_proofs)}
    passed = [item for item in results if _name_scope(item.model) not in unfinished]
    deferred = [_name_scope(item.model) for item in passed if item.is_deferred]
    final = [item for item in passed if _name_scope(item.model) not in deferred]
    conditions = describe_conditions(final)
    running = [
        *_merge_scopes(_name_scope(model) for model in missing if not model.for_proofs),
        *(f"{scope}: liveness" for scope in _merge_scopes(deferred)),
    ]
    yield "the check continues; to stop with the result so far, press Ctrl-C"
    for scope in _merge_scopes(_name_scope(item.model) for item in final):
        yield f"  Decided:  {scope}: holds" + (f" ({conditions})" if conditions else "")
    yield from (f"  Decided:  {scope}: safety holds" for scope in _merge_scopes(deferred))
    yield from (f"  Unknown:  {scope}" for scope in _merge_scopes(unknown))
    yield from (f"  Tested:   {line}" for line in describe_walks(walked, passed))
    yield from (f"  Running:  {line}" for line in running or ["proof-only invariants" if missing else "coverage"])


def describe_known_sizes(verdicts: Sequence[Verdict], walked: Sequence[Model], proved: Sequence[Size] = ()) -> str:
    """Say what is known about each size of an unfinished check, or nothing if all of them are open and untested.

    A size has the weakest result of its models. The best result comes first, and the others in the order of sizes.
    """
    grades: dict[str, int] = {}
    tested = {model.sizes for model in walked}
    searches = [search for verdict in verdicts for search in verdict.explorations]
    unstarted = [report_unstarted(model) for verdict in verdicts for model in verdict.skipped_models]
    for search in sorted((*searches, *unstarted), key=lambda search: search.model.sizes):
        if not search.model.for_proofs:
            is_safe = _has_safety(search) or any(includes_size(size, search.model.sizes) for size in proved)
            evidence = [search.answer is Answer.HOLDS, is_safe, search.model.sizes in tested, True]
            grades[_name_cluster(search)] = max(grades.get(_name_cluster(search), 0), evidence.index(True))
    passed = [search for search in searches if grades.get(_name_cluster(search)) == 0]
    omissions = _list_omissions(passed, [*searches, *unstarted])
    conditions = "; ".join(filter(None, (describe_conditions(passed), *omissions)))
    parts = []
    best = min(grades.values(), default=NOT_DECIDED)
    for grade in dict.fromkeys((best, *grades.values())):
        sizes = merge_sizes(cluster for cluster, own in grades.items() if own == grade)
        remark = f" ({conditions})" if conditions and not grade else ""
        if grade == NOT_DECIDED and TESTED in grades.values():
            remark = ", which the random walks left out"
        parts.append(f"{GRADES[grade]} for {join_words(sizes)}{remark}")
    return "" if best == NOT_DECIDED else "; ".join(parts)


def _list_omissions(passed: Sequence[Exploration], searches: Sequence[Exploration]) -> Iterator[str]:
    """Yield the properties that other sizes check, but that a size has passed without, as large ones do a `stays`."""
    checked: dict[str, set[str]] = {}
    for search in searches:
        if not search.model.for_proofs:
            for result in search.properties:
                checked.setdefault(result.name, set()).add(_name_cluster(search))
    ordered = sorted(passed, key=lambda search: search.model.sizes)
    clusters = dict.fromkeys(_name_cluster(search) for search in ordered)
    names_by_sizes: dict[str, list[str]] = {}
    for name, own in checked.items():
        if omitted := [cluster for cluster in clusters if cluster not in own]:
            names_by_sizes.setdefault(join_words(merge_sizes(omitted)), []).append(name)
    for sizes, names in names_by_sizes.items():
        yield f"{join_words(names)}: not checked for {sizes}"


def _has_safety(search: Exploration) -> bool:
    """Return whether safety holds, and has not been withdrawn for lack of a search with longer links."""
    names = {item.name for item in list_checked_properties(search.model) if item.is_violation}
    return search.is_safe and all(
        item.result is not Result.UNDECIDED for item in search.properties if item.name in names
    )


def _name_cluster(search: Exploration) -> str:
    return describe_cluster(search.model.protocol, search.model.sizes)


def _name_scope(model: Model) -> tuple[str, str]:
    return describe_sizes_without_given(model), describe_bounds(model) + _name_omitted_faults(model)


def _name_omitted_faults(model: Model) -> str:
    """Name the faults of the spec that a model lacks, except for those that all its properties exclude anyway."""
    protocol = model.protocol
    exclusions = {claim.name: claim.without for claim in protocol.properties}
    kinds = {fault.kind for fault in protocol.faults if fault.up_to != 0} - {fault.kind for fault in model.faults}
    if model.only is not None:
        kinds = {kind for kind in kinds if any(kind not in exclusions.get(name, ()) for name in model.only)}
    names = [name for name in protocol.network.faults if name not in model.network.faults]
    return "".join(f", without {name}" for name in (*names, *sorted(kind.value for kind in kinds)))


def _merge_scopes(scopes: Iterable[tuple[str, str]]) -> list[str]:
    sizes_by_bounds: dict[str, list[str]] = {}
    for sizes, bounds in scopes:
        sizes_by_bounds.setdefault(bounds, []).append(sizes)
    return [f"{merged}, {bounds}" for bounds, sizes in sizes_by_bounds.items() for merged in merge_sizes(sizes)]
