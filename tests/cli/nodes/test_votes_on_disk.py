"""Every vote is on disk before it leaves: what a real node asks of the system, in which order."""

import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.paths import PYTHONPATH
from tests.support.ports import free_ports

SECONDS = 30.0
TERM = r"(\\\d{1,3}|\\?.)"
"""The byte that encodes a term below 128, as strace prints it."""


def write_configs(folder: Path) -> list[Path]:
    members = "".join(f'node{i + 1} = "127.0.0.1:{port}"\n' for i, port in enumerate(free_ports(3)))
    found = []
    for number in (1, 2, 3):
        path = folder / f"node{number}.toml"
        path.write_text(
            f'cluster = "test"\nnode = "node{number}"\nstate = "{folder}/node{number}.db"\n[members]\n{members}'
            '[timers]\nelection = "150 ms .. 300 ms"\nheartbeat = "50 ms"\n',
            encoding="utf-8",
        )
        found.append(path)
    return found


@pytest.mark.external("strace")
def test_vote_is_sent_only_after_fsync(tmp_path: Path) -> None:
    environment = {**os.environ, "PYTHONPATH": PYTHONPATH}
    calls = "trace=fdatasync,fsync,sendto,sendmsg,write,recvfrom,read"
    traced, log = [tmp_path / f"calls{number}" for number in (1, 2, 3)], tmp_path / "log"
    nodes = []
    with log.open("w") as file:
        for path, config in zip(traced, write_configs(tmp_path), strict=True):
            strace = ["strace", "-f", "-s", "4000", "-e", calls, "-o", str(path)]
            command = [*strace, sys.executable, "-m", "oneleader.generated.raft", str(config)]
            # A session of its own: what is sent to it reaches the node, not strace alone.
            nodes.append(subprocess.Popen(command, env=environment, stderr=file, start_new_session=True))
    try:
        end = time.monotonic() + SECONDS
        while time.monotonic() < end and not any(map(votes_of, traced)):
            time.sleep(0.2)
    finally:
        for node in nodes:
            os.killpg(node.pid, signal.SIGTERM)
        for node in nodes:
            node.wait()
    if "Operation not permitted" in log.read_text(encoding="utf-8"):
        pytest.skip("strace may not trace here")
    found = [is_safe for path in traced for is_safe in votes_of(path)]
    assert found, "nobody voted"
    assert all(found), "a vote left before anything was synchronised"


def votes_of(traced: Path) -> list[bool]:
    """Return for each vote that leaves whether a whole sync lies between the first request of its term and the vote.

    One sync can cover the requests of several terms. If another thread makes a call meanwhile, strace prints the start
    and the end of a call on separate lines.
    """
    if not traced.exists():
        return []
    found = []
    requested_terms, stored_terms = set(), set()
    terms_by_thread = {}
    for line in traced.read_text(encoding="utf-8", errors="replace").splitlines():
        thread = line.partition(" ")[0]
        if re.search(r"\b(fdatasync|fsync)\(", line):
            terms_by_thread[thread] = set(requested_terms)
        if re.search(r"\b(fdatasync|fsync)(\(| resumed>).*= 0$", line):
            stored_terms |= terms_by_thread.pop(thread, set())
        elif re.search(r"\brecvfrom(\(| resumed>)", line):
            requested_terms.update(re.findall(rf"request_vote{TERM}", line))
        elif re.search(r"\b(sendto|sendmsg|write)\(", line):
            found += [term in stored_terms for term in re.findall(rf"(?<!request_)vote{TERM}", line)]
    return found


CALLS = {
    "request": r'1 recvfrom(9, "request_vote\1", 8192, 0, NULL, NULL) = 30',
    "request-ends": r'1 <... recvfrom resumed>"request_vote\1", 8192, 0, NULL, NULL) = 30',
    "next-request": r'1 recvfrom(9, "request_vote\2", 8192, 0, NULL, NULL) = 30',
    "sync": "2 fdatasync(7) = 0",
    "sync-begins": "2 fdatasync(7 <unfinished ...>",
    "sync-ends": "2 <... fdatasync resumed>) = 0",
    "vote": r'1 sendto(10, "vote\1", 30, 0, NULL, 0) = 30',
    "next-vote": r'1 sendto(10, "vote\2", 30, 0, NULL, 0) = 30',
}


@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        ("request sync vote", [True]),
        ("request-ends sync-begins sync-ends vote", [True]),
        ("request sync-begins vote sync-ends", [False]),
        ("sync-begins request sync-ends vote", [False]),
        ("sync request-ends vote", [False]),
        ("request next-request sync vote next-vote", [True, True]),
        ("request sync-begins next-request sync-ends vote next-vote", [True, False]),
    ],
)
def test_vote_needs_a_whole_sync_after_its_request(tmp_path: Path, calls: str, expected: list[bool]) -> None:
    traced = tmp_path / "calls"
    traced.write_text("\n".join(CALLS[name] for name in calls.split()), encoding="utf-8")
    assert votes_of(traced) == expected
