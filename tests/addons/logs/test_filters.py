"""Correct logs are not rejected after `grep`, and lines that contradict each other still are."""

import re

import pytest

from tests.addons.logs.logs_support import read_recording, validate, write_logs

pytestmark = pytest.mark.slow

FILTERS = {
    ("etcd", "etcd-text-3"): "leader became elected vote leader|vote leader|candidate follower -follower -candidate "
    "-cast -received -leader -became -restart|newRaft",
    ("sentinel", "sentinel-3"): "leader epoch vote elected|epoch -epoch -vote -vote-for -Sentinel.ID",
    ("hashicorp-raft", "hashicorp-nomad"): "leader election entering vote -candidate -follower -won -DEBUG",
    ("nats", "nats-3"): "leader Switching vote -voteRequest -voteResponse -leader -follower",
    ("zookeeper", "zookeeper-3"): "lead LOOKING|quorum LEADING|FOLLOWING -LOOKING -FOLLOWING -LEADING",
}
"""The patterns for `grep -i`. A minus sign stands for `-v`."""
CASES = [
    pytest.param(*source, pattern, marks=pytest.mark.exhaustive if index else ())
    for source, patterns in FILTERS.items()
    for index, pattern in enumerate(patterns.split())
]


def grep(pattern, log):
    return [line for line in log if bool(re.search(pattern.lstrip("-"), line, re.I)) != pattern.startswith("-")]


@pytest.mark.exhaustive_cases("etcd-etcd-text-3-leader", "nats-nats-3-leader")
@pytest.mark.parametrize(("system", "recording", "pattern"), CASES)
def test_filtered_logs_are_not_rejected(system, recording, pattern, tmp_path):
    logs = [grep(pattern, log[:120]) for log in read_recording(recording)]
    result = validate(system, write_logs(tmp_path, [log for log in logs if log]))
    assert result.answer != "not explained", result.to_text()


@pytest.mark.exhaustive_cases("one member", "two files")
@pytest.mark.parametrize(
    "patterns",
    [
        ("leader", "leader", ""),
        pytest.param(("leader", "", ""), marks=pytest.mark.exhaustive),
        ("a40ad8b0cb0b1162",) * 3,
        ("-a40ad8b0cb0b1162",) * 3,
    ],
    ids=["two files", "one file", "one member", "without a member"],
)
def test_logs_that_are_filtered_by_file_or_by_member_are_not_rejected(patterns, tmp_path):
    logs = map(grep, patterns, (log[:120] for log in read_recording("etcd-text-3")))
    assert validate("etcd", write_logs(tmp_path, [log for log in logs if grep("at term", log)])).answer == "unknown"


def test_two_leaders_are_rejected_in_filtered_logs(tmp_path):
    term, logs = 2, [log[:60] for log in read_recording("etcd-text-3")]
    logs = [[re.sub(r"became follower(?= at term 2)", "became leader", line) for line in log] for log in logs]
    verdict = validate("etcd", write_logs(tmp_path, [grep("leader", log) for log in logs])).to_json()
    assert (verdict["answer"], verdict["rejection"]["counter"]) == ("not explained", term)
