"""Known mistakes, put into the runtime: each is caught by a test that is there for other reasons."""

from collections.abc import Callable
from typing import Any

import pytest

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.lease.confirmation import AcknowledgementLog
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.replica.timers import Timers
from oneleader.runtime.simulation.cluster import Cluster, TwoLeadersError
from tests.runtime.replica import test_replica, test_timers
from tests.runtime.replica.lease import test_confirmation
from tests.runtime.seeded_bugs_support import (
    Patch,
    forget_on_restart,
    forget_the_vote,
    go_on_after_a_failed_store,
    stopped_timer_fires,
)
from tests.runtime.simulation import test_cluster


def send_before_store(patch: pytest.MonkeyPatch) -> None:
    """What is stored is stored after the messages have left."""
    store, do = Replica._store, Replica._apply_effects
    waiting: list[tuple[Any, Any]] = []
    patch.setattr(Replica, "_store", lambda self, before, after: waiting.append((before, after)))

    def late(self: Replica, *rest: Any, **options: Any) -> Any:
        sent = do(self, *rest, **options)
        store(self, *waiting.pop())
        return sent

    patch.setattr(Replica, "_apply_effects", late)


def same_duration_again(patch: pytest.MonkeyPatch) -> None:
    """A timer is drawn once, and its duration used again and again."""
    drawn: dict[str, float] = {}

    def reset(self: Timers, name: str, now: float) -> None:
        timer = self._timers[name]
        self._arm(name, now + drawn.setdefault(name, self._random.uniform(timer.shortest, timer.longest)))

    patch.setattr(Timers, "reset", reset)


def confirmed_when_answered(patch: pytest.MonkeyPatch) -> None:
    """A leader counts from the last answer, not from what the quorum was asked."""
    patch.setattr(AcknowledgementLog, "_latest", lambda self: max(self._answered.values()))


def one_process_counts_twice(patch: pytest.MonkeyPatch) -> None:
    """Two answers of one process are taken for two processes' answers."""
    kept = AcknowledgementLog.record_acknowledgement
    patch.setattr(AcknowledgementLog, "record_acknowledgement", lambda self, by, number: kept(self, number, number))


def old_answers_count(patch: pytest.MonkeyPatch) -> None:
    """What was answered in an earlier leadership counts in the next one."""
    patch.setattr(AcknowledgementLog, "begin", lambda self: None)


def leads_without_being_confirmed(patch: pytest.MonkeyPatch) -> None:
    """Make the node report the protocol's token without any confirmation."""
    patch.setattr(Replica, "leading", lambda self: self.token)


def same_numbers_after_a_restart(patch: pytest.MonkeyPatch) -> None:
    """Messages are numbered from 1 in each run."""
    kept = Replica.__init__

    def init(self: Replica, *rest: Any) -> None:
        kept(self, *rest)
        self._mailbox.next_number = 1

    patch.setattr(Replica, "__init__", init)


def one_answer_of_two_processes() -> None:
    told = AcknowledgementLog(me=0, lasts=1.0, is_quorum=lambda some: len(some) >= 3)
    told.record_sent([1, 2], 10.0)
    told.record_acknowledgement(1, 1)
    told.record_acknowledgement(1, 2)
    assert told.until < 10.0


def votes_survive_simulated_restarts() -> None:
    for seed in range(40):
        cluster: Cluster = test_cluster.raft(seed, 3, test_cluster.LOSSY)
        for _ in range(60):
            cluster.run(0.05)
            name = Name("node", cluster.network.random.randrange(3))
            cluster.kill(name)
            cluster.start(name)


CAUGHT: tuple[tuple[Patch, str, Callable[[], None]], ...] = (
    (send_before_store, "unit", test_replica.test_durable_state_is_stored_before_sending),
    (forget_on_restart, "unit", test_replica.test_a_vote_survives_a_restart),
    (forget_on_restart, "simulation", votes_survive_simulated_restarts),
    (forget_the_vote, "unit", test_replica.test_a_vote_survives_a_restart),
    (forget_the_vote, "simulation", votes_survive_simulated_restarts),
    (go_on_after_a_failed_store, "unit", test_replica.test_storage_failure_sends_nothing_and_stops_replica),
    (go_on_after_a_failed_store, "simulation", test_cluster.test_full_disk_stops_node_at_its_next_write),
    (same_duration_again, "unit", test_timers.test_reset_postpones_timer_with_new_random_duration),
    (stopped_timer_fires, "unit", test_timers.test_stopped_timer_does_not_fire),
    (confirmed_when_answered, "unit", test_confirmation.test_lease_is_bounded_by_oldest_ack_in_quorum),
    (one_process_counts_twice, "unit", one_answer_of_two_processes),
    (old_answers_count, "unit", test_confirmation.test_new_leadership_discards_earlier_acks),
    (leads_without_being_confirmed, "unit", test_replica.test_paused_leader_loses_confirmation),
    (same_numbers_after_a_restart, "unit", test_replica.test_message_numbers_differ_between_runs),
)


@pytest.mark.exhaustive_cases("forget_the_vote-simulation")
@pytest.mark.parametrize(("bug", "rung", "catching"), CAUGHT, ids=[f"{bug.__name__}-{rung}" for bug, rung, _ in CAUGHT])
def test_each_seeded_runtime_bug_is_caught(
    bug: Patch, rung: str, catching: Callable[[], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    catching()
    bug(monkeypatch)
    with pytest.raises((AssertionError, TwoLeadersError)):
        catching()
    assert rung
