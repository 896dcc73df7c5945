"""Select the induction over sorted runs for given clauses, one of which asks for it by calling `latest`."""

from collections.abc import Iterable
from contextlib import suppress
from itertools import filterfalse

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import is_order_entry
from oneleader.spec.analysis.latest import calls_latest


def add_order(clauses: Iterable[str], setting: Setting) -> tuple[str, ...]:
    """Return the names of the clauses, followed by the entry of an order if they ask for one and the spec has one."""
    names = tuple(filterfalse(is_order_entry, clauses))
    protocol = setting.protocol
    claims = tuple(claim for claim in protocol.properties if claim.name in names)
    if protocol.timed or not setting.network.is_growing_set or not calls_latest(protocol, claims):
        return names
    # It imports a SAT solver, which most proofs from given clauses do not need.
    from oneleader.modelcheck.proof.invariants.data.order import extract_spec, find_sorting

    with suppress(UnprovableError):
        if (sorting := find_sorting(extract_spec(setting))) is not None:
            return (*names, sorting.order.entry)
    return names
