"""Keep a run that a command has found as a trace file, and confirm that such a file refutes a spec."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from oneleader.modelcheck.base.earlier_runs import Store, may_reuse
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import LIVENESS_KINDS, Fault, Protocol

if TYPE_CHECKING:
    from oneleader.modelcheck.replay.trace_file import SavedTrace

HEADROOMS = (0, 2, 1_000)
VIOLATIONS = Store("violations", max_entries=100, max_entry_bytes=sys.maxsize)
"""Each entry has the runs of one spec. None is too long to keep, because it stops a node from being built."""


class InvalidViolationError(Exception):
    """A trace does not show that the spec violates a property."""


def write_violation(trace: Trace) -> str:
    """Return the trace file of a run, with bounds that contain it if it had none."""
    # These modules are slow to import, and most proofs find no violation.
    from oneleader.modelcheck.proof.bmc.search import fit_bounds_to_trace
    from oneleader.modelcheck.replay.trace_writer import trace_to_json

    fitted = () if trace.model.caps.declared else (fit_bounds_to_trace(trace, headroom) for headroom in HEADROOMS)
    content = trace_to_json(next((other for other in fitted if other is not trace), trace))
    return json.dumps(content | {"spec": content["spec"] | {"name": content["protocol"]}}, separators=(",", ":"))


def replay_violation(text: str, protocol: Protocol, *, with_liveness: bool = False) -> Trace:
    """Replay an untrusted trace file under the spec's own assumptions. Raises InvalidViolationError."""
    from oneleader.modelcheck.replay.run import ReplayError, replay

    try:
        return replay(_read_violation(text, protocol, with_liveness=with_liveness))
    except ReplayError as error:
        raise InvalidViolationError(str(error)) from None


def _read_violation(text: str, protocol: Protocol, *, with_liveness: bool) -> SavedTrace:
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
    has_own_faults = all(any(_is_within(fault, own) for own in protocol.faults) for fault in model.faults)
    if model.network != protocol.network or model.protocol.timing != protocol.timing or not has_own_faults:
        raise InvalidViolationError("the run assumes another network, other faults or another timing than the spec")
    if is_about_the_future(model, saved.shows) and any(find_differing_assumptions(model, protocol)):
        raise InvalidViolationError("the run makes other assumptions than the spec")
    return saved


def save_violation(protocol: Protocol, trace: Trace, run: RunContext) -> None:
    """Store a run for later commands, if it has the spec's own assumptions, delays and timers."""
    is_liveness = is_liveness_violation(trace)
    if may_reuse(run) and not (is_liveness and trace.model.pace != Pace()):
        with suppress(InvalidViolationError):
            _read_violation(text := write_violation(trace), protocol, with_liveness=is_liveness)
            known = recall(protocol, run, store=VIOLATIONS) or {}
            remember(protocol, {**known, (is_liveness, trace.model.sizes): text}, run, store=VIOLATIONS)


def has_violations(protocol: Protocol, run: RunContext) -> bool:
    return recall(protocol, run, store=VIOLATIONS) is not None


def load_violation(
    protocol: Protocol,
    sizes: Sequence[int | None],
    run: RunContext,
    *,
    with_liveness: bool = False,
    has_other_timers: bool = False,
) -> Trace | None:
    """Return the first result of `iter_violations`, or None."""
    traces = iter_violations(protocol, sizes, run, with_liveness=with_liveness, has_other_timers=has_other_timers)
    return next(traces, None)


def iter_violations(
    protocol: Protocol, sizes: Sequence[int | None], run: RunContext, *, with_liveness: bool, has_other_timers: bool
) -> Iterator[Trace]:
    """Yield each stored violation with one of the sizes, after the reference semantics has replayed it.

    Those of safety come first. A stall says nothing about a cluster that `has_other_timers`.
    """
    from oneleader.modelcheck.proof.trusted.scope import expand_size  # It is slow to import.

    for (is_liveness, counts), text in sorted((recall(protocol, run, store=VIOLATIONS) or {}).items()):
        has_size = any(size is None or expand_size(protocol, size) == counts for size in sizes)
        if has_size and (with_liveness or not is_liveness):
            with suppress(InvalidViolationError):
                trace = replay_violation(text, protocol, with_liveness=is_liveness)
                if not (has_other_timers and trace.violation is not None and trace.violation.is_stall):
                    yield trace


def is_liveness_violation(trace: Trace) -> bool:
    name = trace.violation and trace.violation.property
    return any(claim.name == name and claim.kind in LIVENESS_KINDS for claim in trace.model.protocol.properties)


def drop_liveness(protocol: Protocol) -> Protocol:
    return replace(protocol, properties=tuple(p for p in protocol.properties if p.kind not in LIVENESS_KINDS))


def _is_within(fault: Fault, own: Fault) -> bool:
    is_as_rare = own.up_to is None or (fault.up_to is not None and fault.up_to <= own.up_to)
    return fault.kind is own.kind and own.of in (None, fault.of) and is_as_rare
