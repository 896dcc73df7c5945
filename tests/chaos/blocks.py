"""Find the leadership blocks that overlapped, from the events that the nodes and the run wrote to the logs.

An event is a line `EVENT TIME [NUMBER]`, with the time on the machine's monotonic clock.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field

EVENT = re.compile(r"^(assured|entered|exited|stalled|paused|resumed|killed) ([0-9.]+)(?: ([0-9.]+))?$", re.MULTILINE)
PAUSE_REACH_SECONDS = 0.1
"""For how long after a pause a block may still be running because of it."""


@dataclass
class Block:
    node: str
    token: int
    start: float
    end: float = float("inf")


@dataclass
class History:
    """The blocks of all nodes, and the intervals in which each node was stopped or was not scheduled."""

    blocks: list[Block] = field(default_factory=list)
    pauses: dict[str, list[tuple[float, float]]] = field(default_factory=dict)
    assurances: dict[tuple[str, int], float] = field(default_factory=dict)
    """Until when each node has told a program that it leads with a token."""

    def add_log(self, node: str, text: str) -> None:
        events = sorted((float(at), event, float(number or 0)) for event, at, number in EVENT.findall(text))
        pauses = self.pauses.setdefault(node, [])
        running: Block | None = None
        paused_at: float | None = None
        for at, event, number in events:
            if event == "entered":
                self.blocks.append(running := Block(node, int(number), at))
            elif event == "assured":
                self.assurances[node, int(number)] = at
            elif event == "stalled":
                pauses.append((at - number, at))
            elif event == "paused":
                paused_at = at
            if event in ("resumed", "killed") and paused_at is not None:
                pauses.append((paused_at, at))
                paused_at = None
            if event in ("exited", "killed") and running is not None:
                running.end, running = at, None

    def is_paused_until(self, node: str, start: float, end: float) -> bool:
        """Return whether the node was paused at `start`, and never ran for long from then until `end`."""
        reached = start
        for paused_at, resumed_at in sorted(self.pauses[node]):
            if paused_at <= reached:
                reached = max(reached, resumed_at + PAUSE_REACH_SECONDS)
        return start < reached and end <= reached


def judge_blocks(history: History) -> tuple[int, list[str]]:
    """Return the number of overlaps that a pause explains, and a description of every other fault."""
    explained, problems = 0, []
    running: Iterable[Block] = ()
    highest = 0
    for block in sorted(history.blocks, key=lambda block: block.start):
        start = f"{block.node} entered a block with token {block.token} at {block.start:.3f}"
        running = [other for other in running if other.end > block.start]
        for other in running:
            if history.is_paused_until(other.node, block.start, other.end):
                explained += 1
            else:
                problems.append(f"{start}, but {other.node} ran with token {other.token} until {other.end:.3f}")
        for (node, token), until in history.assurances.items():
            if token < block.token and block.start < until and node != block.node:
                problems.append(f"{start}, but {node} had told its program that it leads until {until:.3f}")
        if block.token < highest:
            problems.append(f"{start}, after a block with token {highest}")
        running, highest = [*running, block], max(highest, block.token)
    return explained, problems
