"""What a spec does when its leader is answered late, and what is played of that."""

from pathlib import Path

import pytest

from oneleader.addons.fault_injection import schedule_synthesis
from oneleader.addons.fault_injection.command import try_specs
from oneleader.addons.fault_injection.command.try_specs import make_model_factory
from oneleader.addons.fault_injection.faults import FaultKind, SkipReason
from oneleader.addons.fault_injection.model_faults import ModelFault, RunBlockedError, TimedModel, simulate_fault
from oneleader.addons.fault_injection.proxies import ExternalServer, Relay, ServerAddress
from oneleader.addons.fault_injection.schedule_synthesis import derive_faults, derive_scenario

pytestmark = pytest.mark.slow


def stage_of(name: str, lease: int = 4000) -> TimedModel:
    timed_model = make_model_factory(Path(name))(b"", lease / 1000)
    assert timed_model is not None
    return timed_model


def make_captured_server(words: bytes) -> ExternalServer:
    place = ServerAddress("127.0.0.1", 1)
    return ExternalServer(place, timed_model=make_model_factory(None), relays=[Relay(address=place, captured=words)])


def test_late_reply_extends_overlap_if_lease_counts_from_reply() -> None:
    """The overlap grows by the delay. Both are measured in twentieths of a lease."""
    timed_model = stage_of("etcd_election")
    at_once, late = (simulate_fault(timed_model, ModelFault.UNANSWERED, lasts) for lasts in (0, 10))
    assert at_once is not None and late is not None
    assert late.begin == at_once.begin == timed_model.lease
    assert late.length == at_once.length + 10


def test_lease_counted_from_request_has_no_split_brain() -> None:
    assert simulate_fault(stage_of("consul_session"), ModelFault.UNANSWERED, 10) is None


def test_reply_after_client_timeout_causes_no_split_brain() -> None:
    assert simulate_fault(stage_of("curator_latch"), ModelFault.UNANSWERED, 18) is None


def test_pause_causes_split_brain_only_after_resume() -> None:
    two = simulate_fault(stage_of("curator_latch"), ModelFault.PAUSED, 25)
    assert two is not None and two.begin >= 25


def test_fault_simulation_acquires_lock_through_input_action() -> None:
    assert simulate_fault(stage_of("lease_without_fence"), ModelFault.PAUSED, 80) is not None


def test_fault_simulation_raises_if_no_leader_is_elected() -> None:
    with pytest.raises(RunBlockedError, match="no leader is elected"):
        simulate_fault(stage_of("hosted_lock"), ModelFault.UNANSWERED, 0)


def test_derived_scenario_note_lists_untestable_faults(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(schedule_synthesis, "REPLY_DELAYS_LEASES", (0.3,))
    faults, note = derive_faults(make_captured_server(b"*3\r\n$3\r\nSET\r\n"), 4)
    assert [fault.kind for fault in faults] == [FaultKind.LATE, FaultKind.MUTE]
    assert note.startswith("in the spec redis_lock with a lease of 4 s, this causes split brain for ")
    assert ", or longer if the work continues after the lock is lost;" in note
    assert note.endswith("; not tested: redis losing its data in a restart, which a proxy cannot cause")


def test_derived_scenario_falls_back_to_pause(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(try_specs, "TICKS_PER_LEASE", 5)
    run = derive_scenario(stage_of("shedlock"))
    assert run is not None and [fault.kind for fault in run.faults] == [FaultKind.PAUSE]


def test_unknown_client_protocol_skips_counterexample() -> None:
    faults, note = derive_faults(make_captured_server(b"HELO"), 4)
    assert faults is SkipReason.NO_SPEC and "--spec" in note
