"""Select the induction over sorted runs for given clauses, one of which asks for it by calling `latest`."""

from collections.abc import Iterable
from contextlib import suppress
from itertools import filterfalse

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import is_order_entry
from oneleader.spec.analysis.latest import calls_latest
from oneleader.spec.protocol import PropertyKind


def add_order(clauses: Iterable[str], setting: Setting) -> tuple[str, ...]:
    """Return the names of the clauses, with the entry of an order if they ask for one and the spec has one.

    The clauses that depend on a message without a term follow the entry. Such a safety property is left out.
    """
    names = tuple(filterfalse(is_order_entry, clauses))
    protocol = setting.protocol
    claims = tuple(claim for claim in protocol.properties if claim.name in names)
    if protocol.timed or not setting.network.is_growing_set or not calls_latest(protocol, claims):
        return names
    # It imports a SAT solver, which most proofs from given clauses do not need.
    from oneleader.modelcheck.proof.invariants.data.order import extract_spec, find_sorting

    with suppress(UnprovableError):
        if (sorting := find_sorting(extract_spec(setting))) is not None:
            origins = [name for name in sorting.list_late(protocol, PropertyKind.INVARIANT) if name in names]
            late = {*origins, *sorting.list_late(protocol, PropertyKind.SAFETY)}
            return (*(name for name in names if name not in late), sorting.order.entry, *origins)
    return names
