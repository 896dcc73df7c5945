"""Check that peers use the same timers and `longest-lease` as this node, and that no two processes share a name.

A problem is logged together with its remedy. A node that hosts locks also allows for its peers' `longest-lease`.
"""

import math
from collections.abc import Callable, Mapping
from random import Random

import msgspec

from oneleader.runtime.configuration.durations import format_duration_range
from oneleader.runtime.protocol.notes import ConfigNote
from oneleader.runtime.protocol.process import Name, Timer

MAX_RUNS_PER_PEER = 10
"""The number of runs to remember for each peer."""


class ConsistencyChecker:
    """Compares each peer's configuration with this node's, and calls `warn` once for each problem."""

    def __init__(
        self,
        me: Name,
        timers: Mapping[str, Timer],
        longest_lease: float | None,
        random: Random,
        warn: Callable[[str], None],
    ) -> None:
        self._me, self._longest_lease = me, longest_lease
        self.longest_leases: dict[Name, float] = {}
        """The `longest-lease` that each peer of this node's type has announced last."""
        self._timers = {timer.name: (timer.shortest, timer.longest) for timer in timers.values()}
        own = tuple((name, *durations) for name, durations in self._timers.items())
        self.greeting = msgspec.msgpack.encode(ConfigNote(random.getrandbits(62), own, longest_lease))
        self._warn = warn
        self._warned: set[tuple[Name, str]] = set()
        self._runs: dict[Name, list[int]] = {}
        """The distinct run IDs of each peer, with the most recently seen last."""

    def handle_note(self, peer: Name, runs: ConfigNote) -> None:
        """Warn if `peer` has other settings, or runs twice."""
        if peer.kind == self._me.kind:
            self._compare_timers(peer, runs)
            self._compare_longest_lease(peer, runs.longest_lease)
        seen_runs = self._runs.setdefault(peer, [])
        if runs.run in seen_runs[:-1]:  # a run that had ended could not reappear
            self._warn_once(
                peer,
                f"two processes are running as {peer} with copies of the same state: both can vote, which can "
                f"elect two leaders with the same token. Stop the one that is not at {peer}'s address in "
                "[members], and delete its copy",
            )
        self._runs[peer] = [*(run for run in seen_runs if run != runs.run), runs.run][-MAX_RUNS_PER_PEER:]

    def _compare_timers(self, peer: Name, runs: ConfigNote) -> None:
        theirs = {name: (shortest, longest) for name, shortest, longest in runs.timers}
        mismatched = [name for name, own in self._timers.items() if theirs.get(name, own) != own]
        if mismatched:
            differences = ", ".join(
                f"{name} {format_duration_range(*theirs[name])}, not {format_duration_range(*self._timers[name])}"
                for name in mismatched
            )
            self._warn_once(
                peer,
                f"{peer} uses different timers from {self._me}: {differences}. Use the same [timers] on all nodes, "
                "or the node with the shortest timeout may campaign against a healthy leader",
            )

    def _compare_longest_lease(self, peer: Name, theirs: float | None) -> None:
        if theirs is None or not 0 < theirs < math.inf:
            self.longest_leases.pop(peer, None)
            return
        self.longest_leases[peer] = theirs
        if self._longest_lease not in (None, theirs):
            self._warn_once(
                peer,
                f"{peer} has a `longest-lease` of {theirs:g} s, and {self._me} of {self._longest_lease:g} s. Until all "
                "nodes agree, a leader grants locks for the shortest value, and a new one first waits for the longest",
            )

    def _warn_once(self, peer: Name, message: str) -> None:
        if (peer, message) not in self._warned:
            self._warned.add((peer, message))
            self._warn(message)
