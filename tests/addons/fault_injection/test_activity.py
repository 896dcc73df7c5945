"""The conclusions about which copy was active, and the cases that stay undecided."""

from oneleader.addons.fault_injection.activity import Judgement, Line, Period, evaluate_activity


def lines(copy: int, begin: int, end: int, start: int = 1) -> list[Line]:
    """A line in every second."""
    return [Line(copy, start, at, at + 1) for at in range(begin, end)]


def judgement(*found: list[Line], end: float, patience: float = 10) -> Judgement:
    return evaluate_activity([line for one in found for line in one], 3, end, patience)


def test_sequential_activity_is_not_split_brain() -> None:
    found = judgement(lines(1, 0, 5), lines(2, 5, 10), end=10)
    assert (found.split_brain, found.idle, found.active_faults) == ((), (), False)


def test_overlap_within_one_sample_is_not_split_brain() -> None:
    assert not judgement(lines(1, 0, 5), lines(2, 4, 10), end=10).active_faults


def test_split_brain_period_covers_only_certain_overlap() -> None:
    found = judgement(lines(1, 0, 8), lines(2, 4, 12), end=12)
    assert found.split_brain == (Period(5, 7),)
    assert not found.is_split_at_end
    assert judgement(lines(1, 0, 12), lines(2, 4, 12), end=12).is_split_at_end


def test_identical_activity_periods_are_split_brain() -> None:
    found = judgement(lines(1, 0, 8), lines(2, 0, 8), end=8)
    assert found.split_brain == (Period(2, 6),)


def test_single_report_during_other_activity_is_split_brain() -> None:
    found = judgement(lines(1, 0, 2), lines(2, 5, 12), lines(1, 8, 9), end=12)
    assert found.split_brain == (Period(9, 9),)


def test_overlapping_processes_of_one_instance_are_not_split_brain() -> None:
    assert not judgement(lines(1, 0, 8), lines(1, 4, 12, start=2), end=12).active_faults


def test_short_idle_gap_is_reported_but_passes() -> None:
    found = judgement(lines(1, 0, 2), lines(2, 8, 12), end=12)
    assert found.idle == (Period(2, 8),)
    assert not found.active_faults


def test_long_leaderless_period_fails() -> None:
    assert not judgement(lines(1, 0, 2), end=11).is_idle_at_end
    found = judgement(lines(1, 0, 2), end=12)
    assert found.is_idle_at_end and found.active_faults
    assert found.idle == (Period(2, 12),)
