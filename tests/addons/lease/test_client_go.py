"""The client-go formulas agree with the model checker and with a real kube-controller-manager."""

import asyncio
from dataclasses import replace
from itertools import product
from math import ceil
from pathlib import Path

import pytest

from oneleader.addons.lease import client_go
from oneleader.addons.lease import client_go_timing as timing
from oneleader.addons.lease.analysis import TimeBound
from oneleader.addons.lease.checks import CheckResult, Query, load_spec, run_query
from oneleader.addons.lease.client_go import KUBERNETES, RENEWAL_SPEC, analyze_client_go, make_query, validate
from oneleader.addons.lease.settings import Settings, SettingsError, parse_milliseconds
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.addons.lease import controller_manager
from tests.compiler import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]
HERE = Path(__file__).parent
SMALL = Settings(4_000, 3_000, 1_000, 1_000, 1_000)
VARIED = [
    SMALL,
    Settings(4_000, 3_000, 2_000, 500, 500),
    Settings(4_000, 3_000, 1_000, 2_000, 2_000),
    Settings(2_000, 1_500, 250, 250, 250),
    Settings(2_000, 1_000, 500, 500, 1_000),
]
LATE_ACQUISITION = Settings(4_000, 1_000, 100, 600, 490)
"""With these settings, client-go itself had two leaders after the reply to an acquisition was lost."""
GRID = [
    Settings(60_000, renew, retry, drain, delay)
    for (renew, retry), delay, drain in product(
        [(1_000, 500), (4_000, 500), (2_000, 1_000), (5_000, 1_000), (2_000, 1_500), (6_000, 3_000)],
        [500, 1_000, 3_000],
        [500, 2_000],
    )
]


@pytest.fixture(autouse=True)
def compile_quickly(quickly_compiled: None) -> None:
    """Apply `quickly_compiled` to every test in this module."""


def read_spec(retry: int) -> str:
    """Return the spec. A RetryPeriod of a second or more always ends the second, even on a paused client."""
    ended = "    same_second := false\n" if retry >= 1_000 else ""
    text = RENEWAL_SPEC.read_text()
    for timer in ("between", "backoff"):
        text = replace_once(text, f"on timeout {timer}:\n", f"on timeout {timer}:\n{ended}")
    return text


def replace_once(text: str, old: str, new: str) -> str:
    assert text.count(old) == 1
    return text.replace(old, new)


def model_is_safe(settings: Settings, pause: int = 0, spec_text: str | None = None) -> bool:
    protocol = load_spec(RENEWAL_SPEC) if spec_text is None else check(Source("changed", spec_text))[0]
    query = replace(make_query(settings, settings.tick), paused="client" if pause else None, pause=pause)
    return run_query(protocol, settings, query).holds


@pytest.mark.exhaustive_cases("sub-second retry")
@pytest.mark.parametrize(
    ("settings", "effective", "safe"),
    [(Settings(1_900, 1_000, 200, 200, 100), 1_000, 4_000), (Settings(2_000, 1_500, 100, 100, 100), 2_000, 5_000)],
    ids=["fractional lease", "sub-second retry"],
)
def test_whole_second_rounding_causes_split_brain(settings: Settings, effective: int, safe: int) -> None:
    analysis = analyze_client_go(settings)
    assert (analysis.split_brain, analysis.needs_late_renewal) == (True, False)
    assert (analysis.effective_duration, analysis.safe_duration) == (effective, safe)
    assert analysis.trace is not None


def test_default_settings_allow_split_brain_after_late_renewal() -> None:
    analysis = analyze_client_go(KUBERNETES.defaults)
    assert (analysis.split_brain, analysis.needs_late_renewal, analysis.safe_duration) == (True, True, 25_000)
    assert analysis.overlap is not None
    assert analysis.failover is not None
    assert (analysis.overlap.milliseconds, analysis.failover.milliseconds) == (9_000, 35_800)
    assert analysis.tolerated_stall == 5_000


def test_fraction_of_a_second_adds_no_margin() -> None:
    settings = Settings(9_900, 3_000, 2_000, 500, 500)
    assert analyze_client_go(settings).split_brain
    assert analyze_client_go(replace(settings, duration=10_900)).unsafe_pause == 500


def test_late_acquisition_causes_split_brain() -> None:
    analysis = analyze_client_go(LATE_ACQUISITION)
    assert (analysis.split_brain, analysis.safe_duration, analysis.overlap) == (True, 6_000, TimeBound(1_560))
    assert analysis.trace is not None
    assert "acquisition" in analysis.split_brain_notes[0]


def test_slow_reply_to_acquisition_causes_split_brain() -> None:
    analysis = analyze_client_go(Settings(10_000, 2_000, 1_000, 1_000, 9_000))
    assert analysis.split_brain
    assert analysis.trace is not None
    assert "verdict model-checked" in analysis.method


@pytest.mark.gate_cases("1000-500-1000-2000", "2000-1000-500-500", "2000-1500-1000-2000")
@pytest.mark.parametrize("settings", GRID, ids=lambda item: f"{item.renew}-{item.retry}-{item.delay}-{item.drain}")
def test_formula_and_model_agree_on_shortest_safe_lease(settings: Settings) -> None:
    """The model's lease is not truncated here, so that the two must agree to within one time step."""
    latest_stop = int(timing.WorstCase.from_settings(settings).latest_stop)
    query = make_query(settings, 500)
    for lease in (latest_stop, latest_stop + 500):
        changed = replace(query, timers={**query.timers, "lease": f"{lease} ms"})
        assert run_query(load_spec(RENEWAL_SPEC), settings, changed).holds is (lease > latest_stop)


@pytest.mark.parametrize("drift", [None, (1, 2_000)], ids=["exact step", "rounded step"])
def test_counterexample_overrules_formula(drift: tuple[int, int] | None, monkeypatch: pytest.MonkeyPatch) -> None:
    trace = analyze_client_go(SMALL).trace
    monkeypatch.setattr(client_go, "run_query", lambda *_: CheckResult(False, trace))
    analysis = analyze_client_go(replace(KUBERNETES.defaults, duration=60_000, drift=drift))
    assert (analysis.split_brain, analysis.exit_status, analysis.unsafe_pause) == (True, 1, None)
    assert analysis.trace is trace


def test_formula_overrules_missing_counterexample(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client_go, "run_query", lambda *_: CheckResult(True, None))
    analysis = analyze_client_go(KUBERNETES.defaults)
    assert analysis.split_brain
    assert "NOT confirmed" in analysis.method


def test_counterexample_that_rounding_explains_is_reported_as_such() -> None:
    analysis = analyze_client_go(replace(KUBERNETES.defaults, duration=25_000, drift=(1, 2_000)))
    assert not analysis.split_brain
    assert "NOT model-checked" in analysis.method


@pytest.mark.parametrize(
    "settings",
    [
        replace(KUBERNETES.defaults, drift=(1, 2_000)),
        replace(SMALL, drain=0),
        LATE_ACQUISITION,
        Settings(1, 2_300, 1_100, 300, 1_200),
    ],
)
def test_rounded_formula_covers_rounded_model(settings: Settings) -> None:
    """Otherwise, a counterexample that only rounding causes would be reported as split brain."""
    query = make_query(settings, 1_000)
    leases = (replace(settings, duration=lease) for lease in range(1_000, 60_000, 1_000))
    safe = next(item for item in leases if timing.WorstCase.from_settings(item, query.tick).margin > 0)
    assert run_query(load_spec(RENEWAL_SPEC), safe, make_query(safe, query.tick)).holds


@pytest.mark.exhaustive_cases("settings0", "settings2", "settings3", "settings4")
@pytest.mark.parametrize("settings", VARIED)
def test_advised_lease_and_pause_margin_match_model(settings: Settings) -> None:
    lease = analyze_client_go(settings).safe_duration
    assert lease is not None
    assert lease % 1_000 == 0
    assert model_is_safe(replace(settings, duration=lease))
    assert not model_is_safe(replace(settings, duration=lease - 1_000))

    roomy = replace(settings, duration=lease + 1_000)
    pause = analyze_client_go(roomy).unsafe_pause
    assert pause is not None
    assert model_is_safe(roomy, pause - roomy.tick, read_spec(roomy.retry))
    assert not model_is_safe(roomy, pause, read_spec(roomy.retry))


def test_advised_lease_under_drift_matches_model() -> None:
    """The durations are chosen so that the drifted ones are whole ticks."""
    settings = Settings(6_000, 3_000, 1_500, 750, 1_000, (1, 4))
    assert analyze_client_go(settings).safe_duration == 16_000
    assert model_is_safe(replace(settings, duration=16_000))
    assert not model_is_safe(replace(settings, duration=15_000))


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
@pytest.mark.parametrize("settings", [SMALL, VARIED[3], Settings(6_000, 1_000, 500, 500, 1_000)])
def test_overlap_matches_model(settings: Settings) -> None:
    # Losses end when the clock for `recovers` starts, so the server drops requests by an action instead.
    text = RENEWAL_SPEC.read_text().replace("if not taken_over:", "if not taken_over and not cut_off:")
    text = replace_once(text, "process api_server:\n", "process api_server:\n    cut_off: bool = false\n")
    text += "action partition at api_server if not cut_off:\n    cut_off := true\n"
    text += "recovers ends within 60 min: forall c in client: forall s in standby: not (c.working and s.active)\n"
    query = replace(make_query(settings, settings.tick), property_name="ends")
    assert run_query(check(Source("changed", text))[0], settings, query).latest == timing.compute_overlap(settings)


@pytest.mark.parametrize("settings", [SMALL, VARIED[1], VARIED[3]])
def test_plain_partition_bound_matches_model(settings: Settings) -> None:
    """Without retries, and with the first renewal visible, the model has only the runs that the bound covers."""
    text = read_spec(settings.retry).replace("at client if renewing:", "at client if false:")
    text = replace_once(text, "    working := true\n", "    working := true\n    same_second := false\n")
    text = replace_once(text, "        reset backoff\n", "")
    lease = (timing.WorstCase.from_settings(settings).stop_after_partition // 1_000 + 1) * 1_000
    # The first renewal has to arrive, or the leader is not established.
    text = replace_once(text, "on timeout lease:", "on timeout lease if stored_time > 0:")
    assert model_is_safe(replace(settings, duration=lease), spec_text=text)
    assert not model_is_safe(replace(settings, duration=lease - 1_000), spec_text=text)


@pytest.mark.parametrize(
    "settings", [Settings(9_000, 8_000, 5_000, 1_000, 1_000), Settings(5_000, 4_000, 2_500, 500, 500)]
)
def test_failover_matches_model(settings: Settings) -> None:
    timers = {
        "wait": f"{settings.retry} ms .. {settings.retry * 11 // 5} ms",
        "first": f"1 ms .. {settings.retry * 11 // 5} ms",
        "lease": f"{settings.duration} ms",
    }
    query = Query("takes_over", "1 standby, 1 crashed, 1 api_server", settings.tick, timers)
    assert run_query(load_spec(HERE / "failover.elect"), settings, query).latest == timing.compute_failover(settings)


@pytest.mark.parametrize(
    ("renew", "delay"), [(10_000, 1_000), (6_000, 1_000), (8_000, 1_000), (4_000, 1_000), (800, 100), (1_600, 100)]
)
def test_fatal_stall_matches_model(renew: int, delay: int) -> None:
    settings = Settings(20_000, renew, 200, 1_000, delay)
    timers = {"deadline": f"{renew} ms", "request_timeout": f"{timing.compute_request_timeout(settings)} ms"}
    query = Query("still_leads", "1 client, 1 api_server, channel <= 3", settings.tick, timers)

    def survives(stall: int) -> bool:
        stalled = replace(query, paused="api_server", pause=stall) if stall else query
        return run_query(load_spec(HERE / "stall.elect"), settings, stalled).holds

    fatal = ceil(timing.compute_fatal_stall(settings))
    assert not survives(fatal)
    assert fatal == 0 or survives(fatal - settings.tick)


def test_failover_may_never_finish_if_requests_time_out() -> None:
    analysis = analyze_client_go(replace(SMALL, duration=20_000))
    assert (analysis.split_brain, analysis.failover, analysis.tolerated_stall) == (False, None, None)
    assert analysis.exit_status == 1


@pytest.mark.parametrize(("lease", "overlap"), [(60_000, 11_000), (15_000, 24_000)])
def test_release_on_cancel_allows_split_brain_with_any_lease(lease: int, overlap: int) -> None:
    analysis = analyze_client_go(replace(KUBERNETES.defaults, duration=lease, release_on_cancel=True))
    assert analysis.trace is not None
    assert analysis.overlap is not None
    assert (analysis.overlap.milliseconds, analysis.safe_duration) == (overlap, None)


def test_release_after_failed_renewal_overlaps_even_if_work_stops_at_once() -> None:
    analysis = analyze_client_go(replace(KUBERNETES.defaults, duration=60_000, drain=0, release_on_cancel=True))
    assert analysis.trace is not None
    assert analysis.overlap == TimeBound(10_000)


@pytest.mark.parametrize(
    "settings",
    [Settings(10_000, 10_000, 2_000, 1, 1), Settings(15_000, 6_000, 5_000, 1, 1), Settings(900, 500, 100, 1, 1)],
    ids=["lease equals renew", "renew equals 1.2 retry", "lease truncates to zero"],
)
def test_validate_rejects_what_client_go_rejects(settings: Settings) -> None:
    with pytest.raises(SettingsError):
        validate(settings)


@pytest.mark.external("kubernetes")
@pytest.mark.parametrize("lease", ["9s", "18s"])
def test_verdict_matches_controller_manager_after_lost_reply(lease: str) -> None:
    """Both leases exceed RetryPeriod + RenewDeadline. The margins are several seconds, so load does not matter."""
    settings = Settings(parse_milliseconds(lease), 8_000, 200, 100, 100)
    overlap = asyncio.run(controller_manager.measure_overlap((lease, "8s", "200ms"), controller_manager.lose_reply))
    assert (overlap > 0) is analyze_client_go(settings).split_brain
