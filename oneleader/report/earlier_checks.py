"""Take from an earlier `check` those results that a reader of the report gets too, although a reader has no cache.

If the safety of a large model is proved, a report shows no statistics of it, and searches a liveness property in the
same way as `check`. A result without conditions then has the same effect on the report, whoever has computed it.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.budgets import WITNESS_SEARCH_STATES
from oneleader.modelcheck.base.store.earlier_runs import may_reuse
from oneleader.modelcheck.evidence.facts import Proved
from oneleader.modelcheck.evidence.scopes import proves_model
from oneleader.modelcheck.liveness.results import LeadsToResult, LivenessResult, Reason, RecoversResult
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.options import Options, build_default_options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.search.reuse import EarlierRun
from oneleader.modelcheck.search.schedule.evidence import LivenessCheck
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.report.evidence import SOMEBODY_LEADS, add_leader_witness, remove_witness_from_model
from oneleader.spec.protocol import Check, Protocol

MAX_REUSED_STATES = 5_000_000
"""A larger search may exceed the reader's limit on memory."""


def iter_earlier_results(
    protocol: Protocol, check: Check, options: Options, proofs: Sequence[Proved]
) -> Iterator[LivenessCheck]:
    """Yield the liveness results for those models of a report's check that the proofs cover. Raises SpecError."""
    if not proofs or not may_reuse(options.run):
        return
    default = replace(build_default_options(ScheduleProver(), options.run.jobs), pace=options.pace)
    for model in plan_models(add_leader_witness(protocol), check, options):
        if proves_model(protocol, proofs, model):
            only = None if model.only is None else model.only - {SOMEBODY_LEADS}
            earlier = EarlierRun(replace(remove_witness_from_model(model), only=only), default)
            search = earlier.load(accepts_proof=True) or earlier.load_unfinished(accepts_proof=True)
            if search is not None and _has_many_states(search):
                yield from (LivenessCheck(model, result) for result in search.liveness if _is_plain_pass(result))


def _has_many_states(search: Exploration) -> bool:
    """Return whether the report's brief search for witnesses will not finish. It would otherwise show statistics."""
    unreduced_states = 0 if search.outcome is None else search.outcome.reduced_after or 0
    return search.is_proved or unreduced_states >= WITNESS_SEARCH_STATES


def _is_plain_pass(result: LivenessResult) -> bool:
    if isinstance(result, RecoversResult):
        is_plain = not result.needs and result.start_states <= MAX_REUSED_STATES
    else:
        is_plain = isinstance(result, LeadsToResult) and result.reason is Reason.FAIR_RUNS_REACH_GOAL
    has_full_link = result.full_link or result.early_full_link
    return is_plain and bool(result.holds) and not has_full_link and result.states <= MAX_REUSED_STATES
