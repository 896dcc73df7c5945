"""Ctrl-C is not mistaken for a limit, after which a proof would go on."""

import signal
from dataclasses import replace
from unittest.mock import Mock

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.liveness.check import liveness_properties, make_stopped_result
from oneleader.modelcheck.native.bindings.engine import run_cancellable
from oneleader.modelcheck.proof.explain import counterexamples
from oneleader.modelcheck.proof.search.attempts import ProofOptions, make_unattempted_proof
from oneleader.modelcheck.search.answers import report_unstarted
from oneleader.modelcheck.search.combine import build_verdict
from oneleader.modelcheck.search.schedule import checks
from tests.modelcheck.proof.invariants.ic3.specs_support import load_commits


@pytest.mark.parametrize(("status", "seconds"), [(Status.DEPTH, None), (Status.CANCELLED, -1)])
def test_native_call_that_ends_for_another_reason_raises(status, seconds):
    optimizer = Mock(poll=lambda: signal.raise_signal(signal.SIGINT))
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            run_cancellable(lambda: status.value, lambda: None, DEFAULT_RUN.within(seconds), optimizer)
    finally:
        signal.signal(signal.SIGINT, previous)


def test_interrupted_liveness_check_stops_the_proof(monkeypatch):
    def interrupt(protocol, check, options, **_):
        model, *_ = checks.plan_models(protocol, check, options)
        liveness = make_stopped_result(liveness_properties(model)[0], Status.CANCELLED)
        stopped = replace(report_unstarted(model, Status.MEMORY), liveness=(liveness,))
        return build_verdict(protocol, check.name, [stopped], ())

    monkeypatch.setattr(checks, "run_check", run_check := Mock(side_effect=interrupt))
    with pytest.raises(KeyboardInterrupt):
        counterexamples.explore_checks(make_unattempted_proof(load_commits(), ProofOptions((2,))), 1.0)
    assert run_check.call_count == 1
