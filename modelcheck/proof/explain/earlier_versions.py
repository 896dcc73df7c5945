"""Keep the counterexamples of a file, and replay them after the file has been edited.

A replay is a real run of the edited spec, so it does not matter whose counterexample it was. A run that a check
contains is kept too, because not every command finishes the checks.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import asdict
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.store.earlier_runs import Store
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import property_names
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.configuration import format_restrictions
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.parsing.parser import read_spec_text
from oneleader.spec.protocol import LIVENESS_KINDS, Bound, Check, Protocol, Row
from oneleader.spec.source import TextDecodeError

RUNS = Store("uncovered-runs-1", max_entries=100, max_entry_bytes=sys.maxsize)
"""Its entries outlive an upgrade of Oneleader, so its name has the number of their format."""
MAX_RUNS = 5
"""The runs of one file. Each edit replays them all."""
COVERED = "within a check: "
"""Starts the label of a run that a check contained when it was found."""
LIVENESS_KEYS = ("shows", "loop_from", "calm_after", "at_rest", "stall")


def load_kept_runs(protocol: Protocol) -> dict[str, str]:
    """Return the trace files that are kept for the spec's file, by their property and size."""
    key = _identify_file(protocol)
    runs: dict[str, str] = json.loads((key and RUNS.load(key)) or "{}")
    return runs


def keep_run(protocol: Protocol, model: Model, name: str, text: str) -> None:
    """Keep a violation of the property `name`. One that a check contains never displaces one that none does."""
    if not _is_text_of_file(protocol):  # It has been rewritten, for example with the faults of real nodes.
        return
    runs = load_kept_runs(protocol)
    runs[f"{COVERED if _is_covered(protocol, model) else ''}{name} {model.sizes}"] = text
    _save(protocol, dict(sorted(runs.items(), key=lambda entry: not entry[0].startswith(COVERED))))


def _is_covered(protocol: Protocol, model: Model) -> bool:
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


class _Replay(NamedTuple):
    """What has become of a kept run: a `violation` that it still leads to, or else a `doubt` whether it does."""

    fits: bool
    violation: Trace | None = None
    doubt: str = ""


def replay_kept_runs(protocol: Protocol, current: Collection[str], run: RunContext) -> Iterator[Trace]:
    """Yield the kept runs that still fail, except the `current` ones, so that the caller stores their new form.

    A run that does not fit the spec stays, because the next edit may restore a name. So does an undecided one, with a
    warning, until a check covers it. Raises like `run.check`.
    """
    runs = [text for text in load_kept_runs(protocol).values() if text not in current]
    if not runs or not _is_text_of_file(protocol):
        return
    for text in runs:
        fits, trace, doubt = _replay_within_budget(text, protocol, run)
        if trace is not None:
            yield trace
        if doubt and not _is_covered(protocol, model := _build_model(text, protocol)):
            _warn_once(
                f"oneleader: warning: it is unknown whether a counterexample of an earlier version of "
                f"{protocol.source.name} still fails ({doubt}); to find out, add a check with its size and bounds: "
                f"{_format_row(model)}"
            )
            continue
        kept = load_kept_runs(protocol)
        is_replaced = any(other != text and protocol.source.sha256 in other for other in kept.values())
        if fits and (trace is None or is_replaced):
            _save(protocol, {label: other for label, other in kept.items() if other != text})


@cache
def _warn_once(text: str) -> None:
    """Warn the user of whichever command or API call has asked for the kept runs, which it may do several times."""
    import logging  # It is slow to import.

    logging.getLogger("oneleader").warning(text)


def _format_row(model: Model) -> str:
    bounds = tuple(Bound(*place, limit) for place, limit in model.caps.stated.items())
    row = Row((model.sizes,), bounds, None if model.network.is_growing_set else model.channel)
    return ", ".join((describe_cluster(model.protocol, model.sizes), *format_restrictions(model.protocol, row)))


def _build_model(text: str, protocol: Protocol) -> Model:
    from oneleader.modelcheck.replay.event_models import build_event_model
    from oneleader.modelcheck.replay.trace_file import decode_trace

    return build_event_model(decode_trace(json.dumps(_adopt_assumptions(json.loads(text), protocol))), protocol)


def _replay_within_budget(text: str, protocol: Protocol, run: RunContext) -> _Replay:
    """Replay a run, unless that has already decided nothing for this spec. Raises like `run.check`."""
    key = "undecided replay", protocol, text, budgets.REPLAY_SECONDS
    if doubt := recall(key, run):
        return _Replay(fits=True, doubt=doubt)
    try:
        result = _replay(text, protocol, run.within_cpu(budgets.REPLAY_SECONDS).check)
    except OutOfTimeError:
        run.check()
        result = _Replay(fits=True, doubt="its replay takes too long")
    if result.doubt:
        remember(key, result.doubt, run)
    return result


def _replay(text: str, protocol: Protocol, check_stop: Callable[[], None]) -> _Replay:
    # These modules are slow to import, and few files have such a run.
    from oneleader.modelcheck.replay.regression import ReplayAnswer, replay_events
    from oneleader.modelcheck.replay.run import ReplayError, is_about_the_future
    from oneleader.modelcheck.replay.trace_writer import TraceError
    from oneleader.modelcheck.search.random_runs.known_runs import find_allowing_row

    content = json.loads(text)
    result = _Replay(fits=False)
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
                return _Replay(fits=True, violation=outcome.trace)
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


def _save(protocol: Protocol, runs: dict[str, str]) -> None:
    if (key := _identify_file(protocol)) is not None:
        RUNS.save(key, json.dumps(dict(list(runs.items())[-MAX_RUNS:])))


def _identify_file(protocol: Protocol) -> str | None:
    path = Path(protocol.source.name)
    return str(path.resolve()) if path.is_file() else None


def _is_text_of_file(protocol: Protocol) -> bool:
    """Return whether the spec is the file that it names. A report, for example, omits the directory from the name."""
    with suppress(OSError, SpecError, TextDecodeError):
        return read_spec_text(Path(protocol.source.name)) == protocol.source.text
    return False
