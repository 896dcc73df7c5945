"""Run the compilation check on everything that the commands derive from a model, without searching."""

from contextlib import suppress
from dataclasses import replace
from unittest.mock import patch

from oneleader.modelcheck.analysis.abstraction import find_abstraction
from oneleader.modelcheck.analysis.reductions import ALL, compute_reductions, steps_commute
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.compilation_check.requests import request_abstraction_check, request_safety_check
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.check import check_liveness
from oneleader.modelcheck.liveness.graphs.packed_graph import SearchStoppedError
from oneleader.modelcheck.liveness.searches.elections import explore_elections
from oneleader.modelcheck.liveness.searches.pipeline import LivenessTask
from oneleader.modelcheck.native.bindings.engine import NumberOverflowError, build_explorer
from oneleader.modelcheck.native.states.state_layout import UnsupportedModelError


def compare_all(model) -> bool:
    """Return whether the native engine supports the model. Raises SourceMismatchError."""
    reductions = compute_reductions(model)
    try:
        request_safety_check(build_explorer(model, reductions), DEFAULT_RUN)
    except UnsupportedModelError:
        return False
    if steps_commute(model):
        request_safety_check(build_explorer(model, replace(reductions, partial_order=True)), DEFAULT_RUN)
    if (abstraction := find_abstraction(model)) is not None:
        request_abstraction_check(model, abstraction, DEFAULT_RUN)
    search = LivenessTask.search
    with patch.object(
        LivenessTask, "search", lambda task, prepared, *_, **known: search(task, prepared, _stop, _stop, **known)
    ):
        list(check_liveness(model, Limits(), ALL, native=True))
    if model.protocol.leader is not None:
        with (
            suppress(SearchStoppedError, UnsupportedModelError, NumberOverflowError),
            explore_elections(model, 1, Limits(max_graph_states=1)),
        ):
            pass
    return True


def _stop(*_):
    raise SearchStoppedError(Status.MEMORY)
