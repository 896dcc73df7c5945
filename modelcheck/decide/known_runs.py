"""Keep the counterexamples of a spec and of its file for later commands. No other module stores a violation.

No key depends on the version of Oneleader, because every run is replayed before it counts. The entry of a spec outlasts
a change of its comments. The entry of a file outlasts any edit, after which `edited_runs` replays its events.
"""

import json
import sys
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import NamedTuple

from oneleader import __version__
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.store.earlier_runs import Store, is_reuse_enabled, may_reuse
from oneleader.modelcheck.base.store.serialization import digest, read, serialize
from oneleader.modelcheck.decide import edited_runs
from oneleader.modelcheck.decide.run_files import (
    InvalidViolationError,
    read_violation,
    replay_violation,
    write_violation,
)
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.modelcheck.traces.trace import Trace, is_liveness_violation
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.parser import read_spec_text
from oneleader.spec.protocol import Network, Protocol
from oneleader.spec.source import TextDecodeError

RUNS = Store("uncovered-runs-1", max_entries=300, max_entry_bytes=sys.maxsize)
"""Its entries outlive an upgrade, so its name has the number of their format. No run is too long to keep."""
MAX_FILE_RUNS = 5
"""The runs of one file. Each edit replays them all."""
COVERED = "within a check: "
"""Starts the label of a file's run that a check contained when it was found."""


@immutable
class RunFilter:
    """The question that a command asks of the known runs. By default, every violation of the spec answers it.

    Attributes:
        sizes: The clusters that count, or None for all.
        names: The properties that count, or None for all.
        given: The values that the constants must have, or None for any.
        asks_liveness: Whether liveness counts. It does not under another fairness than the spec's.
        has_other_timers: Whether the question is about other delays or timers, of which a stall says nothing.
    """

    sizes: Collection[tuple[int | None, ...]] | None = None
    names: Collection[str] | None = None
    given: Beginning | None = None
    asks_liveness: bool = True
    has_other_timers: bool = False


class _SpecRun(NamedTuple):
    """A run of a spec, in the order in which the runs are tried.

    Attributes:
        text: The trace file.
        finding: For liveness, the version of Oneleader and the serialized violation that it has established.
    """

    is_liveness: bool
    sizes: list[int]
    name: str
    text: str
    finding: tuple[str, object] | None


# Storing


def keep_run(protocol: Protocol, trace: Trace, run: RunContext) -> None:
    """Store a violation if it refutes the spec under its own assumptions, delays and timers."""
    is_liveness = is_liveness_violation(trace)
    if not may_reuse(run) or trace.violation is None or (is_liveness and trace.model.pace != Pace()):
        return
    # The explanation can cite lines, which a new comment would move.
    finding = (__version__, serialize(replace(trace.violation, aftermath=()))) if is_liveness else None
    if not is_liveness and trace.model.network != protocol.network:
        trace = _move_to_network(trace, protocol.network) or trace
    with suppress(InvalidViolationError):
        text = write_violation(trace)
        saved = read_violation(text, protocol, with_liveness=is_liveness)
        new = _SpecRun(is_liveness, list(saved.model.sizes), saved.shows, text, finding)
        others = [item for item in _load_spec_runs(protocol) if (item.name, item.sizes) != (new.name, new.sizes)]
        RUNS.save(_identify_spec(protocol), json.dumps(sorted([*others, new], key=lambda item: item[:3])))
        if (file := _locate_file(protocol, run)) is not None:
            _add_file_run(file, _label_run(protocol, saved.model, saved.shows), text)


def _move_to_network(trace: Trace, network: Network) -> Trace | None:
    from oneleader.modelcheck.search.random_runs.walks import repeat_violation

    model, name = replace(trace.model, network=network), trace.violation and trace.violation.property
    checked = next((item for item in list_checked_properties(model) if item.name == name), None)
    if checked is None or model.protocol.timed:  # The clocks depend on the network.
        return None
    return repeat_violation([item.step for item in trace.steps], checked, model)


def _label_run(protocol: Protocol, model: Model, name: str) -> str:
    return f"{COVERED if edited_runs.is_covered(protocol, model) else ''}{name} {model.sizes}"


def _add_file_run(file: Path, label: str, text: str) -> None:
    """Add a run to the entry of a file. One that a check contains never displaces one that none does."""
    runs = _load_file_runs(file) | {label: text}
    _save_file_runs(file, dict(sorted(runs.items(), key=lambda entry: not entry[0].startswith(COVERED))))


# Reading


def may_have_runs(protocol: Protocol, run: RunContext) -> bool:
    """Return whether a run is stored for the spec, or for an earlier version of its file. This replays nothing."""
    return may_reuse(run) and bool(_load_spec_runs(protocol) or _load_file_runs(_locate_file(protocol, run)))


def find_run(protocol: Protocol, run: RunContext, wanted: RunFilter = RunFilter()) -> Trace | None:
    """Return the first result of `iter_runs`."""
    return next(iter_runs(protocol, run, wanted), None)


def iter_runs(protocol: Protocol, run: RunContext, wanted: RunFilter = RunFilter()) -> Iterator[Trace]:
    """Yield the stored violations that answer a question, safety first, as the reference semantics replays them."""
    if not may_reuse(run):
        return
    inherit_runs(protocol, run)
    for stored in _load_spec_runs(protocol):
        has_size = wanted.sizes is None or tuple(stored.sizes) in wanted.sizes
        has_name = wanted.names is None or stored.name in wanted.names
        if not (has_size and has_name) or (stored.is_liveness and not wanted.asks_liveness):
            continue
        with suppress(InvalidViolationError):
            trace = _replay(stored, protocol, run)
            is_stall = trace.violation is not None and trace.violation.is_stall
            if wanted.given in (None, trace.model.given) and not (is_stall and wanted.has_other_timers):
                yield trace


def _replay(stored: _SpecRun, protocol: Protocol, run: RunContext) -> Trace:
    """Replay a run of this very spec. The finder's result stands if confirming the run's future takes too long."""
    from oneleader.modelcheck.liveness.errors import TooManyStatesError
    from oneleader.modelcheck.replay.run import ReplayError, UnconfirmedViolationError, replay, replay_steps

    saved = read_violation(stored.text, protocol, with_liveness=stored.is_liveness)
    try:
        return replay(saved, run.within_cpu(budgets.REPLAY_SECONDS).check)
    except UnconfirmedViolationError as error:
        if not isinstance(error.cause, TooManyStatesError):
            raise InvalidViolationError(str(error)) from None
        steps = error.trace
    except OutOfTimeError:
        if not stored.is_liveness:  # Its steps are all that there is to confirm.
            return replay_violation(stored.text, protocol)
        steps = replay_steps(saved)
    except ReplayError as error:
        raise InvalidViolationError(str(error)) from None
    if stored.finding is not None and stored.finding[0] == __version__:  # Another version may have had a bug.
        with suppress(TypeError, ValueError, LookupError, ImportError):
            return replace(steps, violation=read(stored.finding[1]))
    _warn_of_doubt(protocol, "another version of Oneleader", "its replay takes too long", saved.model)
    raise InvalidViolationError("the run is not confirmed")


def inherit_runs(protocol: Protocol, run: RunContext) -> None:
    """Replay the counterexamples of the file's earlier versions, and store those that the spec still has.

    A run that does not fit the spec stays, because the next edit may restore a name. So does an undecided one, with a
    warning, until a check covers it. At a time limit the rest stay too, and the command has no time to pass the spec.
    """
    if not may_reuse(run) or (file := _locate_file(protocol, run)) is None:
        return
    current = {stored.text for stored in _load_spec_runs(protocol)}
    with suppress(OutOfTimeError):
        for text in (text for text in _load_file_runs(file).values() if text not in current):
            result = edited_runs.replay_after_edit(text, protocol, run)
            if result.violation is not None:
                keep_run(protocol, result.violation, run)
            if result.doubt and not edited_runs.is_covered(protocol, model := edited_runs.build_model(text, protocol)):
                _warn_of_doubt(protocol, f"an earlier version of {protocol.source.name}", result.doubt, model)
            elif result.fits and _has_text(file, protocol):  # An editor's unsaved fix leaves the file wrong.
                kept = _load_file_runs(file)
                is_replaced = any(other != text and protocol.source.sha256 in other for other in kept.values())
                if result.violation is None or is_replaced:
                    _save_file_runs(file, {label: other for label, other in kept.items() if other != text})


def _warn_of_doubt(protocol: Protocol, origin: str, doubt: str, model: Model) -> None:
    _warn_once(
        f"oneleader: warning: it is unknown whether a counterexample of {origin} still fails ({doubt}); to find out, "
        f"add a check with its size and bounds: {edited_runs.format_row(model)}"
    )


@cache
def _warn_once(text: str) -> None:
    """Warn the user of whichever command or API call has asked for the runs, which it may do several times."""
    import logging  # It is slow to import.

    logging.getLogger("oneleader").warning(text)


# The last run that `check` has shown. It may have any assumptions, so it gives only early news and no verdict.


def load_last_run(file: Path) -> str | None:
    """Return the trace file of a file's last counterexample, if it has one."""
    return (RUNS.load(f"last {file.resolve()}") or None) if is_reuse_enabled() and file.is_file() else None


def save_last_run(file: Path, text: str) -> None:
    """Replace the last counterexample of a regular file. An empty text forgets it."""
    if is_reuse_enabled() and file.is_file():
        RUNS.save(f"last {file.resolve()}", text)


# The entries


def _identify_spec(protocol: Protocol) -> str:
    return f"spec {digest(protocol, ignores_layout=True)}"


def _load_spec_runs(protocol: Protocol) -> list[_SpecRun]:
    return [_SpecRun(*fields) for fields in json.loads(RUNS.load(_identify_spec(protocol)) or "[]")]


def _load_file_runs(file: Path | None) -> dict[str, str]:
    """Return the trace files of a file, by their property and size."""
    runs: dict[str, str] = {} if file is None else json.loads(RUNS.load(str(file.resolve())) or "{}")
    return runs


def _save_file_runs(file: Path, runs: dict[str, str]) -> None:
    RUNS.save(str(file.resolve()), json.dumps(dict(list(runs.items())[-MAX_FILE_RUNS:])))


def _locate_file(protocol: Protocol, run: RunContext) -> Path | None:
    """Return the file of which the spec is a version. A rewritten spec, as with the faults of real nodes, has none."""
    if run.origin is not None and run.origin.text == protocol.source.text:
        return run.origin.file if run.origin.file.is_file() else None
    file = Path(protocol.source.name)
    return file if _has_text(file, protocol) else None


def _has_text(file: Path, protocol: Protocol) -> bool:
    with suppress(OSError, SpecError, TextDecodeError):
        return file.is_file() and read_spec_text(file) == protocol.source.text
    return False
