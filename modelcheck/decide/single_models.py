"""Decide one model of a row with limits of the caller's, for a command that compares the figures of its searches."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.decide.inquiry import open_ledger
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.facts import state_violations
from oneleader.modelcheck.search.options import Options, build_default_options
from oneleader.modelcheck.search.safety.full_links import correct_for_full_link
from oneleader.modelcheck.search.schedule.checks import explore, recall_check
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, Protocol, Row


def explore_in_row(
    protocol: Protocol, model: Model, row: Row, options: Options, *, reuse: bool = False, asks_liveness: bool = True
) -> Exploration:
    """Decide one model of a row of `protocol` as `check` does, and store a violation for later commands."""
    search = explore(model, options, reuse=reuse, asks_liveness=asks_liveness)
    search = correct_for_full_link(search, Check("compare", (replace(row, sizes=(model.sizes,)),)), options)
    open_ledger(protocol, options.run).add(*state_violations(search))
    return search


def has_stored_check(protocol: Protocol, row: Row, jobs: int) -> bool:
    """Return whether an earlier `check` of the spec has covered the one size of this row."""
    if protocol.timed:  # A stored search has not been corrected for full links.
        return False
    checks = (
        check
        for check in protocol.checks
        if any(row.sizes[0] in own.sizes and replace(own, sizes=row.sizes) == row for own in check.rows)
    )
    with suppress(SpecError):
        return any(recall_check(protocol, check, build_default_options(ScheduleProver(), jobs)) for check in checks)
    return False
