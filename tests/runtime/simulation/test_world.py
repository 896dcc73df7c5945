"""The network and the disks of a simulated cluster."""

import math
from random import Random

import pytest

from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.loop import VirtualLoop
from oneleader.runtime.simulation.world import Cut, Disk, Link, Network, ProcessLoop

ONE, OTHER = Name("node", 0), Name("node", 1)


def arrivals(link: Link, count: int) -> list[float]:
    """When messages arrive that are sent one second after the other, counted from when each was sent."""
    loop, found = VirtualLoop(), []
    network = Network(loop, Random(1), link)
    network.receivers[OTHER] = lambda _, payload: found.append(loop.time() - int(payload))
    for number in range(count):
        loop.call_at(number, network.send, ONE, OTHER, str(number).encode())
    loop.run(1e6)
    return found


def test_link_delay_stays_within_range() -> None:
    found = arrivals(Link(0.1, 0.3), 100)
    assert len(found) == 100
    assert 0.1 <= min(found) < 0.12 < 0.28 < max(found) <= 0.3 + 1e-9


def test_link_supports_custom_delay_distribution() -> None:
    found = arrivals(Link(draw=lambda random: random.choice((0.25, 0.5))), 100)
    assert {round(one, 9) for one in found} == {0.25, 0.5}


def test_infinite_delay_drops_message() -> None:
    for in_order in (False, True):
        link = Link(draw=lambda random: random.choice((0.25, math.inf)), in_order=in_order)
        found = arrivals(link, 200)
        assert len(found) == pytest.approx(100, abs=30)
        assert all(one == pytest.approx(0.25) for one in found)


def test_late_messages_bypass_custom_delay_distribution() -> None:
    found = arrivals(Link(draw=lambda _: 0.0, late=0.5, latest=0.9, shortest=0.1), 200)
    assert found.count(0.0) == pytest.approx(100, abs=30)
    assert all(one == 0.0 or 0.1 <= one <= 0.9 + 1e-9 for one in found)


@pytest.mark.parametrize("timers_last", [False, True])
def test_resumed_process_can_handle_messages_before_timers(timers_last: bool) -> None:
    loop = VirtualLoop()
    found: list[str] = []
    process = ProcessLoop(loop)
    process.timers_last = timers_last
    process.pause()
    process.call_at(1.0, found.append, "timer")
    loop.call_at(2.0, process.happens, lambda: found.append("message"))
    loop.call_at(3.0, process.resume)
    loop.run(5.0)
    assert found == (["message", "timer"] if timers_last else ["timer", "message"])


def test_cancelled_timer_does_not_fire_on_resume() -> None:
    loop = VirtualLoop()
    found: list[str] = []
    process = ProcessLoop(loop)
    process.timers_last = True
    process.pause()
    due = process.call_at(1.0, found.append, "timer")
    loop.run(2.0)
    loop.call_at(3.0, process.happens, due.cancel)
    loop.call_at(4.0, process.resume)
    loop.run(5.0)
    assert not found


def test_slow_disk_holds_messages_until_it_is_repaired() -> None:
    disk = Disk(latency=lambda: 0.25, slowdown=1.0)
    disk.store({"term": b"1"})
    assert disk.wait() == 1.25
    disk.repair()
    disk.store({"term": b"2"})
    assert disk.wait() == 1.5


@pytest.mark.parametrize(("outcome", "left"), [(Cut.BEFORE, {}), (Cut.AFTER, {"term": b"1"})])
def test_write_whose_sync_fails_may_or_may_not_be_on_disk(outcome: Cut, left: dict[str, bytes]) -> None:
    disk = Disk(sync_failure=outcome)
    with pytest.raises(StorageError):
        disk.store({"term": b"1"})
    assert disk.load() == left
    disk.repair()
    disk.store({"term": b"2"})
