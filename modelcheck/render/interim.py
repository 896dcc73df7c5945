"""Say what the random walks of a check have tested, and what a slow check has decided so far."""

from collections.abc import Iterable, Iterator, Sequence

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.render.columns import describe_sizes_without_given, merge_sizes
from oneleader.modelcheck.render.conditions import describe_conditions
from oneleader.modelcheck.search.models import describe_bounds
from oneleader.modelcheck.search.schedule.record import Record
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model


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
