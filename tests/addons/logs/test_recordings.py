"""Real logs are explained, also with gaps, and injected faults are rejected in the right term."""

import gzip
import json
import random
import re

import pytest

from bench.record_logs import record_etcd, record_sentinel
from tests.addons.logs.logs_support import (
    ETCD_FAULTS,
    RECORDINGS,
    SENTINEL_FAULTS,
    falsify_etcd,
    falsify_sentinel,
    find_lines,
    insert_lines,
    read_logs,
    read_recording,
    validate,
    write_logs,
    write_with_gaps,
)

pytestmark = pytest.mark.slow

NAMES = ("etcd-text-3", "etcd-json-5", "sentinel-3", "sentinel-5")


def get_system(name):
    return name.partition("-")[0]


def assert_rejected(system, paths, term):
    verdict = validate(system, paths).to_json()
    assert (verdict["answer"], verdict["rejection"]["counter"]) == ("not explained", term)
    return verdict["rejection"]


@pytest.mark.exhaustive_cases("etcd-json-5")
@pytest.mark.parametrize("name", NAMES)
def test_recording_is_explained(name):
    logs = read_recording(name)
    verdict = validate(get_system(name), sorted((RECORDINGS / name).iterdir(), reverse=True)).to_json()
    assert verdict["answer"] == "explained"
    assert verdict["explanation"]["starts_at"] is None
    assert verdict["explanation"]["leaderships"] >= len(find_lines(logs, r"became leader|\+elected-leader")) > 10


@pytest.mark.gate_cases("etcd-text-3-0", "sentinel-3-0", "sentinel-5-0")
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("name", NAMES)
def test_recording_with_gaps_is_explained(name, seed, tmp_path):
    result = validate(get_system(name), write_with_gaps(tmp_path, read_recording(name), random.Random(seed)))
    assert result, result.to_text()


@pytest.mark.gate_cases(
    "sentinel-3-two votes",
    "sentinel-3-forgotten vote",
    "sentinel-3-forgotten epoch",
    "sentinel-3-two leaders",
    "sentinel-3-no quorum",
    "sentinel-3-deleted votes",
)
@pytest.mark.parametrize(
    ("name", "fault"),
    [*(("etcd-json-5", fault) for fault in ETCD_FAULTS), *(("sentinel-3", fault) for fault in SENTINEL_FAULTS)],
)
def test_injected_fault_is_rejected_in_its_term(name, fault, tmp_path):
    falsify = falsify_etcd if get_system(name) == "etcd" else falsify_sentinel
    term, logs = random.Random(1).choice(list(falsify(read_recording(name), fault)))
    assert_rejected(get_system(name), write_logs(tmp_path, logs), term)


def test_fault_is_found_in_logs_that_begin_mid_run_and_lack_a_node(tmp_path):
    term, logs = max(falsify_etcd(read_recording("etcd-json-5"), "two leaders"))
    leaders = {node for node, _, _ in find_lines(logs, f"became leader at term {term}\\b")}
    missing = min(set(range(len(logs))) - leaders)
    starts = [find_lines([log], r"at term ([4-9]|\d\d)")[0][1] for log in logs]
    kept = [log[start:] for node, (log, start) in enumerate(zip(logs, starts, strict=True)) if node != missing]
    rejection = assert_rejected("etcd", write_logs(tmp_path, kept), term)
    assert all("became leader" in line["text"] for line in (rejection["line"], *rejection["contradicts"]))
    assert rejection["contradicts"]


def test_two_leaders_are_rejected_in_logs_that_show_nothing_else(tmp_path):
    logs = [[f"{name * 16} became leader at term 900\n"] for name in "ab"]
    assert_rejected("etcd", write_logs(tmp_path, logs), 900)


def test_crash_does_not_undo_the_heartbeats_of_two_leaders(tmp_path):
    logs = [
        [f"{node * 16} became follower at term 2\n", f"{node * 16} elected leader {leader * 16} at term 2\n"]
        for node, leader in ("ab", "ca")
    ]
    assert_rejected("etcd", write_logs(tmp_path, logs), 2)


def test_crash_does_not_undo_the_request_for_a_vote(tmp_path):
    a, b, c = (name * 16 for name in "abc")
    won = [f"{a} became candidate at term 2\n", f"{a} received MsgVoteResp from {b} at term 2\n"]
    undone = [f"{c} became follower at term 2\n", f"{c} [logterm: 1] cast MsgVote for {b} [index: 1] at term 2\n"]
    assert_rejected("etcd", write_logs(tmp_path, [won, undone]), 2)


def test_etcd_log_gives_the_size_of_its_cluster(tmp_path):
    lines = [f"{'a' * 16} switched to configuration voters=(1 2 3 4 5)\n", f"{'a' * 16} became follower at term 2\n"]
    assert len(validate("etcd", write_logs(tmp_path, [lines])).to_json()["nodes"]) == 5


@pytest.mark.parametrize(
    "template",
    ["1:X 01 Jan 2025 00:00:00.000 * {}\n", '{{"pid":1,"message":"{}"}}\n', 'pid=1 level=notice message="{}"\n'],
    ids=["legacy", "json", "logfmt"],
)
def test_sentinel_map_matches_every_format_of_valkey(template, tmp_path):
    a, b = "a" * 40, "b" * 40
    start = ["+new-epoch 1", f"+vote-for-leader {a} 1"]
    logs = [
        [f"Sentinel ID is {a}", *start, f"{b} voted for {a} 1", "+elected-leader m"],
        [f"Sentinel ID is {b}", *start],
    ]
    verdict = validate("sentinel", write_logs(tmp_path, [map(template.format, log) for log in logs])).to_json()
    assert (verdict["answer"], verdict["events"]) == ("explained", 8)


def test_key_of_a_slow_request_is_not_an_event(tmp_path):
    slow = 'etcdserver: read-only range request "key:\\"db became leader at term 3\\" " took too long (1s) to execute\n'
    assert validate("etcd", write_logs(tmp_path, [[f"{'a' * 16} became follower at term 2\n", slow]]))


def test_corrupt_term_is_rejected_without_climbing_to_it(tmp_path):
    logs = read_recording("etcd-text-3")
    node, index, match = find_lines(logs, r"(\w+) became leader")[3]
    logs = insert_lines(logs, node, index, f"{match[1]} became leader at term {10**15}")
    assert_rejected("etcd", write_logs(tmp_path, logs), 10**15)


def test_membership_change_turns_a_rejection_into_unknown(tmp_path):
    _, logs = next(falsify_etcd(read_recording("etcd-text-3"), "deleted votes"))
    result = validate("etcd", write_logs(tmp_path, insert_lines(logs, 0, 5, "removed member 1234 from cluster 1")))
    assert (result.answer, result.unexplained_line) == ("unknown", None)
    assert "n1.log:7" in result.to_json()["reason"]


def wrap_in_json(line):
    return json.dumps({"log": line, "stream": "stderr"}) + "\n"


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize(
    "convert",
    [wrap_in_json, lambda line: line.replace("\n", "\r\n"), lambda line: f"\x1b[32m{line[:-1]}\x1b[0m\n"],
    ids=["docker", "crlf", "colour"],
)
def test_wrapped_lines_give_the_same_events(convert, tmp_path):
    logs = [log[:150] for log in read_recording("etcd-json-5")]
    plain = validate("etcd", write_logs(tmp_path, logs)).to_json()
    wrapped = validate("etcd", write_logs(tmp_path, [list(map(convert, log)) for log in logs])).to_json()
    assert (wrapped["answer"], wrapped["rules"]) == ("explained", plain["rules"])


def test_one_file_may_hold_all_nodes(tmp_path):
    logs = read_recording("etcd-text-3")
    numbered = sorted((index, line) for log in logs for index, line in enumerate(log))
    verdict = validate("etcd", write_logs(tmp_path, [[line for _, line in numbered]])).to_json()
    assert (verdict["answer"], len(verdict["nodes"])) == ("explained", 3)


def test_overlapping_files_and_a_truncated_archive_are_explained(tmp_path):
    first, second, third = read_recording("etcd-text-3")
    paths = write_logs(tmp_path, [first[:200], first[150:], second, second])
    archive = gzip.compress("".join(third).encode())
    (tmp_path / "third.gz").write_bytes(archive[: len(archive) * 2 // 3])
    assert validate("etcd", [*paths, tmp_path / "third.gz"])


def test_sentinels_that_never_name_themselves_are_identified(tmp_path):
    logs = read_recording("sentinel-3")
    names = [match[1] for log in logs for _, _, match in find_lines([log], r"Sentinel ID is (\w+)")[:1]]
    anonymous = [[re.sub(r"Sentinel ID is \w+", "Suppressed 1 messages", line) for line in log] for log in logs]
    paths = write_logs(tmp_path, anonymous)
    verdict = validate("sentinel", paths).to_json()
    assert verdict["answer"] == "explained"
    assert {node["identity"]: node["files"] for node in verdict["nodes"]} == {
        name: [str(path)] for name, path in zip(names, paths, strict=True)
    }


def check_fresh_logs(system, paths, folder):
    result = validate(system, paths)
    assert result, result.to_text()
    logs = read_logs(paths)
    folder.mkdir()
    result = validate(system, write_with_gaps(folder, logs, random.Random(1)))
    assert result, result.to_text()
    variants = falsify_etcd(logs, "deleted votes") if system == "etcd" else falsify_sentinel(logs, "forgotten epoch")
    term, falsified = next(variants)
    assert_rejected(system, write_logs(folder, falsified), term)


@pytest.mark.external("etcd")
@pytest.mark.parametrize(
    ("nodes", "flags"), [(3, ["--pre-vote=false"]), (5, ["--logger", "zap", "--pre-vote"])], ids=["text", "json"]
)
def test_fresh_etcd_logs_are_explained(nodes, flags, tmp_path):
    check_fresh_logs("etcd", record_etcd(tmp_path, nodes, 20, flags), tmp_path / "edited")


@pytest.mark.external("redis")
def test_fresh_sentinel_logs_are_explained(tmp_path):
    check_fresh_logs("sentinel", record_sentinel(tmp_path, 3, 12), tmp_path / "edited")
