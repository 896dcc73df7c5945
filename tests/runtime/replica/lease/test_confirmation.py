"""What a leader may conclude from answers."""

from oneleader.runtime.replica.lease.confirmation import NEVER, AcknowledgementLog


def _majority_of_five() -> AcknowledgementLog:
    return AcknowledgementLog(me=0, lasts=1.0, is_quorum=lambda some: len(some) >= 3)


def test_leader_without_acks_is_unconfirmed() -> None:
    assert _majority_of_five().until == NEVER


def test_lease_starts_at_send_time_not_ack_time() -> None:
    told = _majority_of_five()
    told.record_sent([1, 2, 3, 4], 10.0)
    told.record_acknowledgement(1, 1)
    assert told.until == NEVER
    told.record_acknowledgement(2, 2)
    assert told.until == 11.0


def test_lease_is_bounded_by_oldest_ack_in_quorum() -> None:
    told = _majority_of_five()
    told.record_sent([1], 10.0)
    told.record_sent([2], 10.5)
    told.record_acknowledgement(1, 1)
    told.record_acknowledgement(2, 2)
    assert told.until == 11.0
    told.record_sent([3], 10.7)
    told.record_acknowledgement(3, 3)
    assert told.until == 11.5


def test_stale_ack_does_not_shorten_lease() -> None:
    told = _majority_of_five()
    told.record_sent([1, 2], 10.0)
    told.record_sent([3, 4], 10.4)
    told.record_acknowledgement(1, 3)
    told.record_acknowledgement(2, 4)
    assert told.until == 11.4
    told.record_acknowledgement(1, 1)
    assert told.until == 11.4


def test_ack_for_unsent_message_is_ignored() -> None:
    told = _majority_of_five()
    told.record_sent([1], 10.0)
    told.record_acknowledgement(1, 7)
    told.record_acknowledgement(2, 8)
    assert told.until == NEVER


def test_new_leadership_discards_earlier_acks() -> None:
    told = _majority_of_five()
    told.record_sent([1, 2], 10.0)
    told.record_acknowledgement(1, 1)
    told.record_acknowledgement(2, 2)
    told.begin()
    assert told.until == NEVER
    told.record_acknowledgement(1, 1)  # of the leadership before
    told.record_acknowledgement(2, 2)
    assert told.until == NEVER


def test_single_node_quorum_is_not_confirmed_by_sending() -> None:
    told = AcknowledgementLog(me=0, lasts=1.0, is_quorum=lambda some: len(some) >= 1)
    told.record_sent([1], 10.0)
    assert told.until == NEVER
