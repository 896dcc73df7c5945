"""Recorded logs, and ways to damage and to falsify them."""

import gzip
import lzma
import random
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from oneleader import api

RECORDINGS = Path(__file__).with_name("recordings")
SPECS = {
    "etcd": "etcd_raft",
    "hashicorp-raft": "hashicorp_raft",
    "nats": "nats_raft",
    "sentinel": "redis_sentinel",
    "zookeeper": "zookeeper_epochs",
}

Logs = list[list[str]]
"""The lines of each node, with their line ends."""

load_spec = cache(api.load)


def read_logs(paths) -> Logs:
    texts = (lzma.decompress(path.read_bytes()) if path.suffix == ".xz" else path.read_bytes() for path in paths)
    return [text.decode().splitlines(keepends=True) for text in texts]


def read_recording(name: str) -> Logs:
    return read_logs(sorted((RECORDINGS / name).iterdir()))


def write_logs(folder: Path, logs: Logs) -> list[Path]:
    paths = [folder / f"n{node}.log" for node in range(1, len(logs) + 1)]
    for path, lines in zip(paths, logs, strict=True):
        path.write_text("".join(lines))
    return paths


def validate(system: str, paths, **options) -> api.LogResult:
    return api.validate_logs(load_spec(SPECS[system]), system, paths, **options)


def write_with_gaps(folder: Path, logs: Logs, rng: random.Random) -> list[Path]:
    """Write logs as an operator might have them: cut at both ends, rotated, prefixed, shuffled, and one missing."""
    paths = []
    missing = rng.randrange(2 * len(logs))
    for node, lines in enumerate(logs):
        if node == missing:
            continue
        prefix = rng.choice(["", "Jan 31 10:00:00 host etcd[812]: ", "[pod/etcd-0/etcd] 2026-01-31T10:00:00.1Z "])
        third = len(lines) // 3
        kept = lines[rng.randrange(third) : len(lines) - rng.randrange(third)]
        cuts = sorted(rng.sample(range(len(kept)), rng.choice([0, 1, 3])))
        parts = [kept[start:end] for start, end in zip([0, *cuts], [*cuts, len(kept)], strict=True)]
        for age, part in enumerate(reversed(parts)):
            text = "".join(prefix + line for line in part).encode()
            if age == 0:
                text = text[: len(text) - rng.randrange(6)]
            if age == 2 and rng.random() < 0.5:
                continue
            path = folder / (f"n{node + 1}.log" + (f".{age}" if age else "") + (".gz" if age > 1 else ""))
            path.write_bytes(gzip.compress(text) if age > 1 else text)
            paths.append(path)
    rng.shuffle(paths)
    return paths


def find_lines(logs: Logs, pattern: str) -> list[tuple[int, int, re.Match[str]]]:
    matches = (
        (node, index, re.search(pattern, line)) for node, log in enumerate(logs) for index, line in enumerate(log)
    )
    return [(node, index, match) for node, index, match in matches if match]


def insert_lines(logs: Logs, node: int, after: int, *lines: str) -> Logs:
    edited = [*logs[node][: after + 1], *(f"{line}\n" for line in lines), *logs[node][after + 1 :]]
    return [*logs[:node], edited, *logs[node + 1 :]]


def delete_lines(logs: Logs, places) -> Logs:
    return [[line for index, line in enumerate(log) if (node, index) not in places] for node, log in enumerate(logs)]


ETCD_FAULTS = (
    "two votes",
    "forgotten vote",
    "forgotten term",
    "two leaders",
    "no quorum",
    "deleted votes",
    "no pre-vote",
)
SENTINEL_FAULTS = ("two votes", "forgotten vote", "forgotten epoch", "two leaders", "no quorum", "deleted votes")


def falsify_etcd(logs: Logs, fault: str) -> Iterator[tuple[int, Logs]]:
    """Yield a copy of the logs for each place where the fault can be injected, with the term of the fault."""
    names = [find_lines([log], r"(\w+) became follower")[0][2][1] for log in logs]
    candidacies = find_lines(logs, r"became candidate at term (\d+)")
    winners = {match[1]: node for node, _, match in find_lines(logs, r"became leader at term (\d+)")}
    counted = {m.groups() for *_, m in find_lines(logs, r"(\w+) received MsgVoteResp from (\w+) at term (\d+)")}
    casts = find_lines(logs, r"cast MsgVote for (\w+) .* at term (\d+)")
    votes = [
        (node, index, *match.groups()) for node, index, match in casts if (match[1], names[node], match[2]) in counted
    ]
    last = max(map(int, winners)) - 2

    def restart(node: int, term: int) -> list[str]:
        return [f"restarting member {names[node]} in cluster 1", f"newRaft {names[node]} [peers: [], term: {term}, "]

    if fault in ("two votes", "forgotten vote", "forgotten term"):
        for node, index, candidate, term in votes:
            others = [name for name in names if name not in (candidate, names[node])]
            standing = [names[other] for other, _, match in candidacies if match[1] == term and names[other] in others]
            second = f"{names[node]} [logterm: 1] cast MsgVote for {(standing or others)[0]} [index: 1] at term {term}"
            lines = {
                "two votes": [second],
                "forgotten vote": [*restart(node, int(term)), second],
                "forgotten term": restart(node, int(term) - 1),
            }
            if 2 < int(term) < last and (standing or fault == "forgotten term"):
                yield int(term), insert_lines(logs, node, index, *lines[fault])
    elif fault in ("two leaders", "no quorum"):
        for node, index, match in candidacies:
            term = match[1]
            if winners.get(term) != node and (term in winners) == (fault == "two leaders") and int(term) < last:
                yield int(term), insert_lines(logs, node, index, f"{names[node]} became leader at term {term}")
    elif fault == "deleted votes":
        for term in (term for term in winners if 2 < int(term) < last):
            yield int(term), delete_lines(logs, {(node, index) for node, index, match in casts if match[2] == term})
    else:
        grants = find_lines(logs, r"received MsgPreVoteResp from \w+ at term (\d+)")
        for node, index, match in candidacies:
            roles = [line for line in logs[node][:index] if re.search(r"became \S+ at term", line)]
            if "pre-candidate" in roles[-1] and 2 < int(match[1]) < last:
                places = {
                    (other, at) for other, at, grant in grants if other == node and int(grant[1]) + 1 == int(match[1])
                }
                yield int(match[1]), delete_lines(logs, places)


def falsify_sentinel(logs: Logs, fault: str) -> Iterator[tuple[int, Logs]]:
    """Yield a copy of the logs for each place where the fault can be injected, with the epoch of the fault."""
    names = [find_lines([log], r"Sentinel ID is (\w+)")[0][2][1] for log in logs]
    votes = [(node, index, m[1], int(m[2])) for node, index, m in find_lines(logs, r"\+vote-for-leader (\w+) (\d+)")]
    last = min(max(epoch for voter, *_, epoch in votes if voter == node) for node in range(len(logs)))

    def is_complete(epoch: int) -> bool:
        """A crash can lose the line of a vote, so only an epoch in which every sentinel voted rules out more votes."""
        return 1 < epoch < last and sum(other == epoch for *_, other in votes) == len(logs)

    def is_followed_by_restart(node: int, index: int) -> bool:
        following = find_lines([logs[node][index + 1 :]], r"Sentinel ID is|\+new-epoch")
        return not following or "Sentinel" in following[0][2][0]

    for node, index, leader, epoch in (vote for vote in votes if is_complete(vote[3])):
        support = [(voter, at) for voter, at, other, when in votes if (other, when) == (names[node], epoch)]
        has_quorum = 2 * len(support) > len(logs)
        rival = next(name for name in names if name not in (leader, names[node]))
        second = f"# +vote-for-leader {rival} {epoch}"
        restart = f"# Sentinel ID is {names[node]}"
        if fault == "two votes" and leader != names[node]:
            yield epoch, insert_lines(logs, node, index, second)
        elif fault == "forgotten vote" and leader != names[node]:
            yield epoch, insert_lines(logs, node, index, restart, second)
        elif fault == "forgotten epoch":
            yield epoch, insert_lines(logs, node, index, restart, f"# +new-epoch {epoch - 1}")
        elif fault == ("no quorum" if leader == names[node] else "two leaders") and not has_quorum:
            yield epoch, insert_lines(logs, node, index, "# +elected-leader master main")
        elif fault == "deleted votes" and has_quorum:
            others = {place for place in support if place[0] != node}
            is_elected = find_lines([logs[node][index : index + 12]], r"\+elected-leader")
            if is_elected and not any(is_followed_by_restart(*place) for place in others):
                yield epoch, delete_lines(logs, others)
