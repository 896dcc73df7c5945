"""Replay a counterexample after its spec has been edited.

A replay is a real run of the edited spec, so it does not matter whose counterexample it was.
"""

import json
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import asdict
from typing import Any, NamedTuple

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import property_names
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.configuration import format_restrictions
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import LIVENESS_KINDS, Bound, Check, Protocol, Row

LIVENESS_KEYS = ("shows", "loop_from", "calm_after", "at_rest", "stall")


def is_covered(protocol: Protocol, model: Model) -> bool:
    """Return whether one of the spec's checks contains every run of a model."""
    return any(_covers(protocol, row, model) for check in protocol.checks for row in check.rows)


def _covers(protocol: Protocol, row: Row, model: Model) -> bool:
    from oneleader.modelcheck.search.models import DEFAULT_CHANNEL
    from oneleader.modelcheck.search.random_runs.known_runs import find_allowing_row

    limits = model.caps.stated
    return (
        model.sizes in row.sizes
        and all(limits.get((item.kind, item.variable), 0) <= item.limit for item in row.bounds)
        and (model.network.is_growing_set or model.channel <= (row.channel or DEFAULT_CHANNEL))
        and find_allowing_row(protocol, [Check("", (row,))], model) is not None
    )


class Replay(NamedTuple):
    """What has become of a kept run: a `violation` that it still leads to, or else a `doubt` whether it does."""

    fits: bool
    violation: Trace | None = None
    doubt: str = ""


def format_row(model: Model) -> str:
    bounds = tuple(Bound(*place, limit) for place, limit in model.caps.stated.items())
    row = Row((model.sizes,), bounds, None if model.network.is_growing_set else model.channel)
    return ", ".join((describe_cluster(model.protocol, model.sizes), *format_restrictions(model.protocol, row)))


def build_model(text: str, protocol: Protocol) -> Model:
    from oneleader.modelcheck.replay.event_models import build_event_model
    from oneleader.modelcheck.replay.trace_file import decode_trace

    return build_event_model(decode_trace(json.dumps(_adopt_assumptions(json.loads(text), protocol))), protocol)


def replay_after_edit(text: str, protocol: Protocol, run: RunContext) -> Replay:
    """Replay a run, unless that has already decided nothing for this spec. Raises like `run.check`."""
    key = "undecided replay", protocol, text, budgets.REPLAY_SECONDS
    if doubt := recall(key, run):
        return Replay(fits=True, doubt=doubt)
    try:
        result = _replay(text, protocol, run.within_cpu(budgets.REPLAY_SECONDS).check)
    except OutOfTimeError:
        run.check()
        result = Replay(fits=True, doubt="its replay takes too long")
    if result.doubt:
        remember(key, result.doubt, run)
    return result


def _replay(text: str, protocol: Protocol, check_stop: Callable[[], None]) -> Replay:
    # These modules are slow to import, and few files have such a run.
    from oneleader.modelcheck.replay.regression import ReplayAnswer, replay_events
    from oneleader.modelcheck.replay.run import ReplayError, is_about_the_future
    from oneleader.modelcheck.replay.trace_writer import TraceError
    from oneleader.modelcheck.search.random_runs.known_runs import find_allowing_row

    content = json.loads(text)
    result = Replay(fits=False)
    for reading in _iter_readings(_adopt_assumptions(content, protocol), protocol):
        with suppress(TraceError, ReplayError, SpecError):
            outcome = replay_events(json.dumps(reading), protocol, check_stop)
            result = result._replace(fits=True)
            model, violation = outcome.trace.model, outcome.trace.violation
            # Any other reading only guesses which property has taken the place of the run's own.
            if outcome.answer is ReplayAnswer.UNKNOWN and reading["shows"] == content["shows"]:
                result = result._replace(doubt=outcome.reason)
            if violation is None or outcome.answer not in (ReplayAnswer.FAILS, ReplayAnswer.VIOLATED):
                continue
            # Leaving a fault out of the checks is the documented way to exclude such a run for a liveness property.
            may_be_excluded = protocol.checks and is_about_the_future(model, violation.property)
            if not may_be_excluded or find_allowing_row(protocol, protocol.checks, model):
                return Replay(fits=True, violation=outcome.trace)
    return result


def _adopt_assumptions(content: dict[str, Any], protocol: Protocol) -> dict[str, Any]:
    """Return a trace file with the edited spec's assumptions, apart from the faults that the run did not have."""
    from oneleader.modelcheck.replay.trace_writer import fault_to_json

    if content["spec"]["sha256"] == protocol.source.sha256 or content.get("at_rest"):  # A `stays` derives its own.
        return content
    had = {fault["fault"] for fault in content["faults"]}
    return content | {
        "network": {name: asdict(protocol.network)[name] for name in content["network"]},
        "faults": [fault_to_json(fault) for fault in protocol.faults if fault.kind.value in had],
        "timed": None if protocol.timing is None else str(protocol.timing),
        "fairness": str(protocol.fairness or "") or None,
    }


def _iter_readings(content: dict[str, Any], protocol: Protocol) -> Iterator[dict[str, Any]]:
    """Yield a trace file, or if an edit has renamed or dropped its property, one for each property that is left."""
    from oneleader.modelcheck.replay.trace_writer import VERSION

    if content["shows"]["property"] in property_names(protocol):
        yield content
        return
    yield content | dict.fromkeys(LIVENESS_KEYS) | {"version": VERSION}
    for claim in protocol.properties:
        if claim.kind in LIVENESS_KINDS:
            yield content | {"shows": content["shows"] | {"property": claim.name}}
