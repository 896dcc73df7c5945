"""The settings of the lease layer."""

from dataclasses import replace

import pytest

from oneleader import AsyncElection, Election
from oneleader.generated.lease.client import PROCESS as CLIENT
from oneleader.generated.lease.lock_service import PROCESS as SERVICE
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.configuration.reading import ConfigError, load_settings

CONFIG = {"cluster": "test", "node": "node1", "state": "state", "members": {"node1": "127.0.0.1:1"}}


def load(process=PROCESS, **settings):
    return load_settings(CONFIG | settings, {"node": process})


@pytest.mark.parametrize(
    ("settings", "promise"),
    [
        ({}, 0.4 * 101 / 99),
        ({"cleanup": "0 ms", "clock-drift": "0 %"}, 0.3),
        ({"cleanup": "2 s", "clock-drift": "500ppm", "timers": {"election": "1 s .. 2 s"}}, 3 * 1.0005 / 0.9995),
    ],
)
def test_promise_covers_the_lease_and_the_cleanup_on_the_slowest_clock(settings, promise):
    assert load(**settings).lease_terms.promise == pytest.approx(promise)


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({"clock-drift": "100 %"}, r"^clock-drift: .* \(1 \+ 100 %\) / \(1 - 100 %\)"),
        ({"clock-drift": 0.01}, "^clock-drift: "),
        ({"clock-drift": "-1 %"}, "^clock-drift: "),
        ({"cleanup": 5}, "^cleanup: "),
        ({"cleanup": "1 s .. 2 s"}, "^cleanup: "),
        ({"cleanup": "2 d"}, r"cleanup 172800 s\) x"),
        ({"exclusive": "yes"}, "exclusive"),
    ],
)
def test_settings_that_cannot_give_the_guarantee_are_refused(settings, expected):
    with pytest.raises(ConfigError, match=expected):
        load(**settings)


@pytest.mark.parametrize("confirmation", [None, replace(PROCESS.confirmation, unmet="quorums intersect")])
def test_guarantee_cannot_be_demanded_of_a_spec_that_does_not_meet_the_obligations(confirmation):
    process = replace(PROCESS, confirmation=confirmation)
    members = {"node1": "127.0.0.1:1", "node2": "127.0.0.1:2"}
    load(process)  # A sole member overlaps with nobody.
    load(process, members=members, exclusive=False)
    for settings in ({}, {"exclusive": True}):
        with pytest.raises(ConfigError, match=r"^exclusive: .*`exclusive = false`"):
            load(process, members=members, **settings)


@pytest.mark.parametrize(("settings", "seconds"), [({}, [0.1, 5.0]), ({"cleanup": "50 ms"}, [0.05, 0.05])])
def test_thread_gets_longer_to_end_than_a_task(settings, seconds):
    assert [kind(CONFIG | settings).settings.lease_terms.cleanup for kind in (AsyncElection, Election)] == seconds


def test_lock_service_client_refuses_the_settings():
    config = {"cluster": "test", "node": "client1", "state": "s", "coordination": "file:///tmp/a", "cleanup": "1 s"}
    with pytest.raises(ConfigError, match=r"^cleanup: "):
        load_settings(config, {"client": CLIENT, "lock_service": SERVICE})


def test_settings_are_read_from_the_environment(monkeypatch):
    settings = {"CLUSTER": "c", "STATE": "s", "MEMBERS": "node1=127.0.0.1:1", "EXCLUSIVE": "false", "CLOCK_DRIFT": "2%"}
    for name, value in settings.items():
        monkeypatch.setenv(f"ONELEADER_{name}", value)
    loaded = load_settings(None, {"node": PROCESS})
    assert (loaded.config.exclusive, loaded.lease_terms.drift) == (False, 0.02)
