"""Run the model checker on one property of a lease spec, with the user's durations."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from oneleader.addons.lease.settings import Settings, SettingsError
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.results import BoundedResponseResult
from oneleader.modelcheck.search.safety.exploration import RemarkCallback
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from, parse_faults, parse_network, parse_timing
from oneleader.spec.typechecking.typecheck import check


class UndecidedError(Exception):
    """A search stopped before it reached a result."""


@immutable
class Query:
    """One model-checking run.

    Attributes:
        property_name: The property to check.
        bounds: The model configuration, as in `check --within`.
        tick: The time step, in milliseconds. Durations are rounded outwards to it.
        timers: The duration of each timer, as in `check --timed`.
        paused: The process type of which one process may be paused once.
        pause: The longest such pause, in milliseconds.
        is_reliable: No message is lost.
        has_free_timers: Timers that the spec declares `free` may fire at any time.
    """

    property_name: str
    bounds: str
    tick: int
    timers: Mapping[str, str]
    paused: str | None = None
    pause: int = 0
    is_reliable: bool = False
    has_free_timers: bool = True


@immutable
class CheckResult:
    """The result of a query.

    For a `recovers` property, `latest` is the worst-case time in milliseconds, or None if the goal may never be
    reached. `is_partial` means that the bounds cut off runs that may take longer.
    """

    holds: bool
    trace: Trace | None
    latest: int | None = None
    is_partial: bool = False
    states: int = 0


def load_spec(path: Path, appended: str = "") -> Protocol:
    """Load a spec, with `appended` added to its text."""
    return check(Source(path.stem, path.read_text(encoding="utf-8") + appended))[0]


def run_query(
    protocol: Protocol,
    settings: Settings,
    query: Query,
    on_remark: RemarkCallback | None = None,
    run: RunContext = DEFAULT_RUN,
) -> CheckResult:
    """Check one property with the delay and drift of `settings`.

    Raises:
        SettingsError: The durations exceed the limits of the model checker.
        UndecidedError: The search stopped early.
    """
    try:
        options = _make_options(protocol, settings, query).with_limits(threads=run.jobs, run=run.quiet())
        verdict = run_check(
            protocol, check_from(query.bounds, protocol, "lease"), options, on_remark=on_remark or (lambda _: None)
        )
    except SpecError as error:
        reason = error.diagnostics[0].message
        raise SettingsError(f"cannot check these durations ({reason}); use shorter or rounder values") from None
    exploration = verdict.explorations[0]
    raise_if_interrupted(exploration)
    for result in exploration.liveness:
        if (
            isinstance(result, BoundedResponseResult)
            and result.claim.name == query.property_name
            and result.stopped is None
        ):
            states = 0 if exploration.outcome is None else exploration.outcome.states
            return CheckResult(
                result.latest is not None, result.trace, result.latest, bool(result.blocked_states), states
            )
    if exploration.answer is Answer.UNKNOWN:
        raise UndecidedError(exploration.reason)
    return CheckResult(exploration.answer is Answer.HOLDS, exploration.trace)


def _make_options(protocol: Protocol, settings: Settings, query: Query) -> Options:
    clauses = [f"tick {query.tick} ms", f"delay {settings.delay} ms"]
    clauses += [f"{timer} {length}" for timer, length in query.timers.items()]
    faults = []
    if query.paused is not None:
        clauses.append(f"pause {query.pause} ms")
        faults.append(f"pause of {query.paused} up to 1")
    if settings.drift is not None:
        clauses.append(f"drift {settings.drift[0]} in {settings.drift[1]}")
        faults.append("drift")
    timing = parse_timing(", ".join(clauses), protocol, "lease")
    return Options(
        network=parse_network("reliable", protocol, "lease") if query.is_reliable else None,
        faults=parse_faults(", ".join(faults) or "none", protocol, "lease"),
        only=frozenset({query.property_name}),
        timing=timing if query.has_free_timers else replace(timing, free=()),
    )
