"""The goals of the benchmark on slow disks."""

import pytest

from bench.nodes.slow_disks import ETCD, OURS, Results, Sample, list_missed_goals, shown
from bench.nodes.trials import END, KILL


@pytest.mark.parametrize(
    ("how", "ours", "theirs", "missed_count"),
    [
        (END, 10.0, 10.0, 0),
        (END, 11.0, 10.0, 1),
        (END, None, 10.0, 2),
        (KILL, 11.0, 10.0, 0),
        (KILL, None, 10.0, 1),
        (KILL, None, None, 0),
    ],
)
def test_goals_compare_with_etcd(how, ours, theirs, missed_count):
    results = Results("machine", "3.4", (Sample(OURS.label, 70, how, ours), Sample(ETCD.label, 70, how, theirs)))
    assert len(list_missed_goals(results)) == shown(results).count("Missed") == missed_count
