"""Specs and helpers that `test_tla.py` shares with other test modules."""

from dataclasses import replace

from oneleader.spec.protocol import Fault, FaultKind
from tests.exported import (
    BAG,
    LOCKS,
    ORACLES,
    PARTS,
    QUEUES,
    RING,
    model_of,
    model_of_file,
    with_network,
)

ORACLE = model_of_file(ORACLES / "raft_election.elect", "quick")

OPTION = """
protocol option

process node:
    best: nat? = none

message tell(n: nat?)

network: loss

input hear(n: int 0..3):
    if n != 0:
        best := n
action tell_all: broadcast tell(best)
on tell(n) from who: best := n

leader if best == 0 with token 0

check small: 2 nodes, best <= 1, channel <= 1
"""

AGREEING = {
    "options with bounds": model_of(OPTION, "small"),
    "oracle": ORACLE,
    "bag of two": model_of(BAG, "crowded"),
    "queues": model_of(with_network(QUEUES, "reliable"), "small"),
    "queues as a bag": model_of(with_network(QUEUES, "reordering"), "small"),
    "ring with loss": model_of(with_network(RING, "loss"), "larger"),
    "ring with duplicates": model_of(with_network(RING, "duplication"), "small"),
    "parts with queues": model_of(with_network(PARTS, "loss, duplication"), "small"),
    "parts with a bag": model_of(with_network(PARTS, "loss, reordering"), "small"),
    "parts with a set": model_of(with_network(PARTS, "loss, duplication, reordering"), "small"),
    "locks": model_of(LOCKS.replace("DISK", "0"), "small"),
    "cut ring": replace(
        model_of(with_network(RING, "reliable"), "small"),
        faults=(Fault(FaultKind.PARTITION), Fault(FaultKind.CRASH, 1)),
    ),
    "cut bag": replace(model_of(BAG, "crowded"), faults=(Fault(FaultKind.PARTITION, 2),)),
}
