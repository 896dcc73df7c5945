"""Write a violation as a trace file, and confirm that such a file refutes a spec."""

import json
from typing import TYPE_CHECKING

from oneleader.modelcheck.evidence.scopes import includes_faults
from oneleader.modelcheck.semantics.properties import drop_liveness
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol

if TYPE_CHECKING:
    from oneleader.modelcheck.replay.trace_file import SavedTrace

HEADROOMS = (0, 2, 1_000)


class InvalidViolationError(Exception):
    """A trace does not show that the spec violates a property."""


def write_violation(trace: Trace) -> str:
    """Return the trace file of a run, with bounds that contain it if it had none."""
    from oneleader.modelcheck.replay.trace_writer import trace_to_json  # msgspec is slow to import.

    content = trace_to_json(trace if trace.model.caps.declared else _fit_bounds(trace))
    return json.dumps(content | {"spec": content["spec"] | {"name": content["protocol"]}}, separators=(",", ":"))


def _fit_bounds(trace: Trace) -> Trace:
    from oneleader.modelcheck.proof.bmc.search import fit_bounds_to_trace  # It is slow to import.

    fitted = (fit_bounds_to_trace(trace, headroom) for headroom in HEADROOMS)
    return next((other for other in fitted if other is not trace), trace)


def replay_violation(text: str, protocol: Protocol, *, with_liveness: bool = False) -> Trace:
    """Replay an untrusted trace file under the spec's own assumptions. Raises InvalidViolationError."""
    from oneleader.modelcheck.replay.run import ReplayError, replay

    try:
        return replay(read_violation(text, protocol, with_liveness=with_liveness))
    except ReplayError as error:
        raise InvalidViolationError(str(error)) from None


def read_violation(text: str, protocol: Protocol, *, with_liveness: bool) -> SavedTrace:
    """Read a trace file that claims a violation under the spec's own assumptions. Raises InvalidViolationError."""
    from oneleader.modelcheck.replay.run import find_differing_assumptions, is_about_the_future
    from oneleader.modelcheck.replay.trace_file import read_trace
    from oneleader.modelcheck.replay.trace_writer import TraceError

    try:
        saved = read_trace(text, protocol if with_liveness else drop_liveness(protocol))
    except TraceError as error:
        raise InvalidViolationError(str(error)) from None
    model = saved.model
    if not saved.is_violation:
        raise InvalidViolationError("the run names no violated property")
    has_own_faults = includes_faults(protocol.faults, model.faults)
    is_alike = model.network == protocol.network and model.protocol.timing == protocol.timing and has_own_faults
    if not is_alike and not model.spared:  # The model of a `stays` is derived from the spec.
        raise InvalidViolationError("the run assumes another network, other faults or another timing than the spec")
    if is_about_the_future(model, saved.shows) and any(find_differing_assumptions(model, protocol)):
        raise InvalidViolationError("the run makes other assumptions than the spec")
    return saved
