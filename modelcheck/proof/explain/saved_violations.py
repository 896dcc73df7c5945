"""Keep a run that a command has found as a trace file, and confirm that such a file refutes a spec."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from operator import itemgetter
from typing import TYPE_CHECKING

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.store.earlier_runs import Store, may_reuse
from oneleader.modelcheck.proof.explain.earlier_versions import (
    keep_run,
    load_kept_runs,
    replay_kept_runs,
)
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.modelcheck.traces.trace import Trace, Violation
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Fault, Network, Protocol

if TYPE_CHECKING:
    from oneleader.modelcheck.replay.trace_file import SavedTrace

HEADROOMS = (0, 2, 1_000)
VIOLATIONS = Store("violations", max_entries=100, max_entry_bytes=sys.maxsize)
"""Each entry has the runs of one spec. None is too long to keep, because it stops a node from being built."""


@immutable
class _StoredRun:
    """A trace file, and for a liveness property the violation that its finder has established."""

    text: str
    liveness: Violation | None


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
    is_alike = model.network == protocol.network and model.protocol.timing == protocol.timing and has_own_faults
    if not is_alike and not model.spared:  # The model of a `stays` is derived from the spec.
        raise InvalidViolationError("the run assumes another network, other faults or another timing than the spec")
    if is_about_the_future(model, saved.shows) and any(find_differing_assumptions(model, protocol)):
        raise InvalidViolationError("the run makes other assumptions than the spec")
    return saved


def save_violation(protocol: Protocol, trace: Trace, run: RunContext) -> None:
    """Store a run for later commands, if it has the spec's own assumptions, delays and timers."""
    is_liveness = is_liveness_violation(trace)
    if not may_reuse(run) or (is_liveness and trace.model.pace != Pace()):
        return
    if not is_liveness and trace.model.network != protocol.network:
        trace = _move_to_network(trace, protocol.network) or trace
    with suppress(InvalidViolationError):
        saved = _read_violation(text := write_violation(trace), protocol, with_liveness=is_liveness)
        key = is_liveness, saved.model.sizes, saved.shows
        stored = _StoredRun(text, _summarize(trace.violation) if is_liveness and trace.violation else None)
        remember(protocol, {**_recall_all(protocol, run), key: stored}, run, store=VIOLATIONS)
        keep_run(protocol, saved.model, saved.shows, text)


def _summarize(violation: Violation) -> Violation:
    """Drop the explanation. It can cite lines, and an entry that does so would not outlast a new comment."""
    return replace(violation, aftermath=())


def _move_to_network(trace: Trace, network: Network) -> Trace | None:
    from oneleader.modelcheck.search.random_runs.walks import repeat_violation

    model, name = replace(trace.model, network=network), trace.violation and trace.violation.property
    checked = next((item for item in list_checked_properties(model) if item.name == name), None)
    if checked is None or model.protocol.timed:  # The clocks depend on the network.
        return None
    return repeat_violation([item.step for item in trace.steps], checked, model)


def may_have_violations(protocol: Protocol, run: RunContext) -> bool:
    """Return whether a run is stored for the spec, or for an earlier version of its file. This replays nothing."""
    return may_reuse(run) and bool(_recall_all(protocol, run) or load_kept_runs(protocol))


def inherit_violations(protocol: Protocol, run: RunContext) -> None:
    """Store the counterexamples of the file's earlier versions that the spec still has."""
    if may_reuse(run):
        with suppress(OutOfTimeError):  # The runs stay for the next command, and this one has no time to pass the spec.
            current = [stored.text for stored in _recall_all(protocol, run).values()]
            for trace in replay_kept_runs(protocol, current, run):
                save_violation(protocol, trace, run)


def _recall_all(protocol: Protocol, run: RunContext) -> dict[tuple[bool, tuple[int, ...], str], _StoredRun]:
    return recall(protocol, run, store=VIOLATIONS) or {}


def load_violation(
    protocol: Protocol,
    sizes: Sequence[int | None],
    run: RunContext,
    *,
    with_liveness: bool = False,
    has_other_timers: bool = False,
) -> Trace | None:
    """Return the first result of `iter_violations`. A stall says nothing about a cluster that `has_other_timers`."""
    traces = iter_violations(protocol, sizes, run, with_liveness=with_liveness)
    return next(
        (item for item in traces if not (has_other_timers and item.violation and item.violation.is_stall)), None
    )


def iter_violations(
    protocol: Protocol, sizes: Sequence[int | None], run: RunContext, *, with_liveness: bool
) -> Iterator[Trace]:
    """Yield each stored violation with one of the sizes, safety first, once the reference semantics has replayed it."""
    from oneleader.modelcheck.proof.trusted.scope import expand_size  # It is slow to import.

    inherit_violations(protocol, run)
    for (is_liveness, counts, _), stored in sorted(_recall_all(protocol, run).items(), key=itemgetter(0)):
        has_size = any(size is None or expand_size(protocol, size) == counts for size in sizes)
        if has_size and (with_liveness or not is_liveness):
            with suppress(InvalidViolationError):
                yield _replay_stored(stored, protocol, run)


def _replay_stored(stored: _StoredRun, protocol: Protocol, run: RunContext) -> Trace:
    """Replay a run of this very spec. It stays a violation if confirming its future takes too long."""
    from oneleader.modelcheck.liveness.errors import TooManyStatesError
    from oneleader.modelcheck.replay.run import ReplayError, UnconfirmedViolationError, replay, replay_steps

    saved = _read_violation(stored.text, protocol, with_liveness=stored.liveness is not None)
    try:
        return replay(saved, run.within_cpu(budgets.REPLAY_SECONDS).check)
    except UnconfirmedViolationError as error:
        if not isinstance(error.cause, TooManyStatesError):
            raise InvalidViolationError(str(error)) from None
        return replace(error.trace, violation=stored.liveness)
    except OutOfTimeError:
        return replace(replay_steps(saved), violation=stored.liveness)
    except ReplayError as error:
        raise InvalidViolationError(str(error)) from None


def is_liveness_violation(trace: Trace) -> bool:
    name = trace.violation and trace.violation.property
    return any(claim.name == name and claim.kind in LIVENESS_KINDS for claim in trace.model.protocol.properties)


def drop_liveness(protocol: Protocol) -> Protocol:
    return replace(protocol, properties=tuple(p for p in protocol.properties if p.kind not in LIVENESS_KINDS))


def _is_within(fault: Fault, own: Fault) -> bool:
    is_as_rare = own.up_to is None or (fault.up_to is not None and fault.up_to <= own.up_to)
    return fault.kind is own.kind and own.of in (None, fault.of) and is_as_rare
