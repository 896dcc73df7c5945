"""Decide one model of a row with limits of the caller's, for a command that compares the figures of its searches."""

from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.compilation_check.requests import request_constants_check
from oneleader.modelcheck.decide.inquiry import open_ledger
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.facts import state_violations
from oneleader.modelcheck.search.options import Options, build_default_options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.search.reuse import EarlierRun
from oneleader.modelcheck.search.safety.full_links import correct_for_full_link
from oneleader.modelcheck.search.schedule.checks import explore, run_check
from oneleader.modelcheck.search.verdict import Exploration, Verdict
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


def check_variant(variant: Protocol, check: Check, options: Options, *, reuse: bool = False) -> Verdict:
    """Decide a check of a spec that the user has not written, such as a mutant. Its violations are not stored."""
    return run_check(variant, check, options, reuse=reuse)


def has_stored_check(protocol: Protocol, row: Row, run: RunContext) -> bool:
    """Return whether an earlier `check` of the spec has covered the one size of this row."""
    if protocol.timed:  # A stored search has not been corrected for full links.
        return False
    options = build_default_options(ScheduleProver(), run.jobs)
    rows = (own for check in protocol.checks for own in check.rows if row.sizes[0] in own.sizes)
    if not is_reuse_enabled() or all(replace(own, sizes=row.sizes) != row for own in rows):
        return False
    with suppress(SpecError):
        models = [model for model in plan_models(protocol, Check("compare", (row,)), options) if not model.for_proofs]
        if all(EarlierRun(model, options).load(accepts_proof=True) is not None for model in models):
            request_constants_check(models, run)  # Each was stored on its own.
            return True
    return False
