"""Keep the counterexamples that a file's own checks cannot find, and replay them after the file has been edited.

A replay is a real run of the edited spec, so it does not matter whose counterexample it was.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path

from oneleader.modelcheck.base.earlier_runs import Store
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import property_names
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol

RUNS = Store("uncovered-runs", max_entries=100, max_entry_bytes=sys.maxsize)
MAX_RUNS = 5
"""The runs of one file. Each edit replays them all."""


def load_uncovered_runs(protocol: Protocol) -> dict[str, str]:
    """Return the trace files that are kept for the spec's file, by their property and size."""
    key = _identify_file(protocol)
    runs: dict[str, str] = json.loads((key and RUNS.load(key)) or "{}")
    return runs


def keep_uncovered_run(protocol: Protocol, model: Model, name: str, text: str) -> None:
    """Keep a violation of the property `name`, unless a check has the size and the bounds of its model."""
    limits = model.caps.stated
    if not any(
        model.sizes in row.sizes and all(limits.get((item.kind, item.variable), 0) <= item.limit for item in row.bounds)
        for check in protocol.checks
        for row in check.rows
    ):
        _save(protocol, {**load_uncovered_runs(protocol), f"{name} {model.sizes}": text})


def replay_uncovered_runs(protocol: Protocol, current: Collection[str]) -> Iterator[Trace]:
    """Yield the kept runs that still fail, except the `current` ones. The caller must keep their new form."""
    for text in load_uncovered_runs(protocol).values():
        if text not in current:
            if (trace := _replay(text, protocol)) is not None:
                yield trace
            if trace is None or protocol.source.sha256 not in text:
                _save(protocol, {key: other for key, other in load_uncovered_runs(protocol).items() if other != text})


def _replay(text: str, protocol: Protocol) -> Trace | None:
    """Return a violation with the events of a trace file, unless every check excludes a fault of its model."""
    # These modules are slow to import, and few files have such a run.
    from oneleader.modelcheck.replay.regression import ReplayAnswer, replay_events
    from oneleader.modelcheck.replay.run import ReplayError
    from oneleader.modelcheck.replay.trace_writer import VERSION, TraceError
    from oneleader.modelcheck.search.random_runs.known_runs import find_allowing_row

    content = json.loads(text)
    if content["shows"]["property"] not in property_names(protocol):
        # The edit has dropped the property, but the same events may violate another one.
        marks = dict.fromkeys(("shows", "loop_from", "calm_after", "at_rest", "stall"))
        text = json.dumps(content | marks | {"version": VERSION})
    with suppress(TraceError, ReplayError):
        outcome = replay_events(text, protocol)
        is_allowed = not protocol.checks or find_allowing_row(protocol, protocol.checks, outcome.trace.model)
        if is_allowed and outcome.answer in (ReplayAnswer.FAILS, ReplayAnswer.VIOLATED):
            return outcome.trace
    return None


def _save(protocol: Protocol, runs: dict[str, str]) -> None:
    if (key := _identify_file(protocol)) is not None:
        RUNS.save(key, json.dumps(dict(list(runs.items())[-MAX_RUNS:])))


def _identify_file(protocol: Protocol) -> str | None:
    path = Path(protocol.source.name)
    return str(path.resolve()) if path.is_file() else None
