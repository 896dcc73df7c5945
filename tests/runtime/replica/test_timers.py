"""Timers of a process."""

from random import Random

from oneleader.runtime.protocol.process import Timer
from oneleader.runtime.replica.timers import Timers
from oneleader.runtime.simulation.loop import VirtualLoop


def _timers(fired: list[tuple[str, float]]) -> tuple[Timers, VirtualLoop]:
    loop = VirtualLoop()
    declared = {"slow": Timer("slow", 1.0, 2.0), "quick": Timer("quick", 0.1, 0.1)}
    return Timers(declared, loop, Random(1), lambda name: fired.append((name, loop.time()))), loop


def test_timer_fires_once_within_its_range() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.reset("slow", loop.time())
    loop.run(10.0)
    assert len(fired) == 1
    assert 1.0 <= fired[0][1] <= 2.0
    assert timers.deadline("slow") is None


def test_reset_postpones_timer_with_new_random_duration() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    deadlines = set()
    for _ in range(20):
        timers.reset("slow", loop.time())
        deadline = timers.deadline("slow")
        assert deadline is not None
        deadlines.add(deadline - loop.time())
        loop.run(loop.time() + 0.9)
    assert not fired
    assert len(deadlines) == 20


def test_stopped_timer_does_not_fire() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.reset("quick", loop.time())
    timers.stop("quick")
    loop.run(1.0)
    assert not fired


def test_a_stopped_timer_can_be_reset_again() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.reset("slow", loop.time())
    timers.stop("slow")
    timers.reset("slow", loop.time())
    loop.run(10.0)
    assert [name for name, _ in fired] == ["slow"]


def test_hasten_only_moves_deadline_earlier() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.reset("slow", loop.time())
    timers.hasten("slow", 5.0)
    timers.hasten("slow", 0.2)
    loop.run(10.0)
    assert fired == [("slow", 0.2)]


def test_hasten_ignores_unarmed_timer() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.hasten("slow", 0.2)
    loop.run(10.0)
    assert not fired


def test_no_timer_fires_after_close() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.reset("slow", loop.time())
    timers.close()
    loop.run(10.0)
    assert not fired


def test_timer_can_count_from_reset_of_another_timer() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.reset("slow", 0.0)
    loop.run(0.06)
    timers.reset("quick", loop.time(), "slow")
    assert timers.deadline("quick") == 0.1
    loop.run(0.08)
    timers.reset("slow", loop.time(), "quick")  # and that counts from when the first one was
    deadline = timers.deadline("slow")
    assert deadline is not None
    assert 1.0 <= deadline <= 2.0


def test_timer_with_past_deadline_fires_immediately() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.reset("slow", 0.0)
    loop.run(0.5)
    timers.reset("quick", loop.time(), "slow")
    loop.run(0.6)
    assert fired == [("quick", 0.5)]


def test_timers_account_for_system_suspend() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.reset("slow", 0.0)
    timers.shift_back(0.9)
    timers.reset("quick", 0.0, since="slow")
    loop.run(10.0)
    assert [name for name, _ in fired] == ["quick", "slow"]
    assert fired[0][1] == 0.0
    assert 0.1 <= fired[1][1] <= 1.1


def test_put_off_delays_timer_and_late_rearms_it() -> None:
    fired: list[tuple[str, float]] = []
    timers, loop = _timers(fired)
    timers.reset("quick", 0.0)
    timers.put_off(5.0)
    loop.run(10.0)
    assert fired == [("quick", 5.0)]
    timers.rearm("quick", 11.0)
    loop.run(20.0)
    assert fired[1:] == [("quick", 11.0)]
