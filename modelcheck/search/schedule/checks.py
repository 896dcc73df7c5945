"""Decide one check or one model, for the commands that build on the model checker."""

import math
from collections.abc import Sequence
from contextlib import suppress

from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.compilation_check.requests import request_constants_check
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.answers import report_unstarted
from oneleader.modelcheck.search.options import Options as Options
from oneleader.modelcheck.search.questions import plan_models as plan_models
from oneleader.modelcheck.search.reuse import EarlierRun, is_reusable
from oneleader.modelcheck.search.safety.exploration import RemarkCallback
from oneleader.modelcheck.search.schedule.background import BackgroundExplorer
from oneleader.modelcheck.search.schedule.evidence import Evidence
from oneleader.modelcheck.search.schedule.fixed_plans import MODEL_BY_MODEL
from oneleader.modelcheck.search.schedule.runner import Runner
from oneleader.modelcheck.search.schedule.tasks import Plan, Request, ignore
from oneleader.modelcheck.search.verdict import Exploration, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.pending import defer_checks, is_deferring, wait_for_checks
from oneleader.spec.protocol import Check, Protocol


def run_check(
    protocol: Protocol,
    check: Check,
    options: Options,
    *,
    on_remark: RemarkCallback = ignore,
    evidence: Sequence[Evidence] = (),
    reuse: bool = False,
    background: BackgroundExplorer | None = None,
    model_seconds: float = math.inf,
    plan: Plan = MODEL_BY_MODEL,
) -> Verdict:
    """Decide one check without random walks. Returns and raises like `Runner.run`.

    `background` has workers that the caller has started. The other arguments are those of a `Request`.
    """
    request = Request(protocol, (check,), options, reuse, model_seconds, evidence=evidence, on_remark=on_remark)
    (verdict,) = Runner(request, workers=background).run(plan)
    return verdict


def explore(model: Model, options: Options, *, reuse: bool = False, asks_liveness: bool = True) -> Exploration:
    """Decide one model. If that is interrupted or out of time, return what is known."""
    with defer_checks(options.run) as run:
        runner = Runner(Request(model.protocol, (), options.with_run(run), reuse, asks_liveness=asks_liveness), model)
        runner.run(MODEL_BY_MODEL)
        result = runner.agenda.record.get_entry(model).result
        if result is not None and (result.answer is Answer.VIOLATED or result.is_interrupted):
            return result
        with suppress(KeyboardInterrupt):
            if result is not None and not runner.is_interrupted:
                if not is_deferring(options.run):
                    wait_for_checks(run)
                return result
    return report_unstarted(model, Status.CANCELLED, run)


def recall_check(protocol: Protocol, check: Check, options: Options) -> tuple[Exploration, ...] | None:
    """Return the explorations of a check if all of them held in an earlier run, without searching. Raises SpecError."""
    if not is_reuse_enabled() or not is_reusable(options):
        return None
    models = plan_models(protocol, check, options)
    found = tuple(EarlierRun(model, options).load() for model in models)
    if None in found:
        return None
    request_constants_check(models, options.run)  # Each was stored on its own.
    return tuple(filter(None, found))
