"""Choose the spec that models an elector running against the user's server, and scale it to the actual lease."""

from collections.abc import Callable
from pathlib import Path

from oneleader.addons.fault_injection.detect_client import detect_elector
from oneleader.addons.fault_injection.model_faults import TimedModel, build_timed_model
from oneleader.addons.lease.electors import ELECTORS
from oneleader.addons.lease.settings import Settings
from oneleader.cli.output.console import exit_on_error, fail, read
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import parse_timing
from oneleader.spec.typechecking.typecheck import check

TICKS_PER_LEASE = 20
"""The number of clock ticks per lease."""


def make_model_factory(spec: Path | None) -> Callable[[bytes, float], TimedModel | None]:
    """Return a function that selects a spec and scales it to a lease.

    The function takes the program's initial traffic and its lease in seconds. It uses `spec` if given, and otherwise
    identifies the elector from the traffic, returning None if it is not recognized. Exit with status 2 if `spec` does
    not model a lease.
    """
    explicit_spec = None if spec is None else _require_lease_spec(read(spec))

    def select_stage(traffic: bytes, lease: float) -> TimedModel | None:
        if explicit_spec is not None:
            return _scale_to_lease(explicit_spec, round(lease * 1000))
        name = detect_elector(traffic)
        if name is None:
            return None
        return _scale_to_lease(
            check(Source(name, list_builtin_specs()[name].read_text(encoding="utf-8")))[0], round(lease * 1000)
        )

    return select_stage


def _require_lease_spec(protocol: Protocol) -> Protocol:
    if protocol.leader is None or protocol.timing is None or not any(kind.timers for kind in protocol.kinds):
        requirement = "the spec must be `timed`, and must have timers and a `leader` declaration"
        fail(f"--spec: {protocol.name} does not model a lease: {requirement}")
    return protocol


def _scale_to_lease(protocol: Protocol, lease: int) -> TimedModel:
    """Scale the timers of a spec to a lease in milliseconds.

    A spec that `oneleader lease` supports gets the durations that command would use. In any other spec, all timers are
    scaled by one factor, so that the first timer of the process that stores the lock equals the lease.
    """
    tick = max(1, lease // TICKS_PER_LEASE)
    elector = next((item for item in ELECTORS.values() if item.spec == protocol.name and not item.defaults.renew), None)
    if elector is not None:
        timers = dict(elector.timers(Settings(lease, 0, 0, tick, tick)))
    else:
        assert protocol.leader is not None
        leading = protocol.leader.kind
        leader_timers = [timer for kind in protocol.kinds if kind.name == leading for timer in kind.timers]
        all_timers = [timer for kind in protocol.kinds if kind.name != leading for timer in kind.timers] + leader_timers
        scale = lease / all_timers[0].low
        timers = {item.name: f"{int(item.low * scale)} ms .. {int(item.high * scale)} ms" for item in all_timers}
    timing = ", ".join([f"tick {tick} ms", *(f"{name} {length}" for name, length in timers.items())])
    with exit_on_error():
        return build_timed_model(protocol, parse_timing(timing, protocol, "try"), lease // tick)
