"""Real `production` nodes in one event loop, each with a leadership loop that records its blocks."""

import asyncio
import contextlib
import time
from collections import defaultdict
from functools import partial

from oneleader import AsyncElection
from tests.support.founding import found_members
from tests.support.ports import free_ports
from tests.support.waiting import eventually_async

TIMERS = {"election": "400 ms .. 600 ms", "heartbeat": "30 ms"}
CONFIRMATION_ROUNDS = 3
"""A grant may follow its acknowledgement by a round trip, if the grantor first asks the old leader for a release."""
CONFIRMATION_INTERVAL_SECONDS = 0.1


async def wait_until_confirmed(nodes, above):
    """Wait until a quorum has repeatedly acknowledged a winner whose token is greater than `above`.

    From then on, only the lease layer can keep the winner from acting.
    """

    def is_confirmed(since):
        return any((node.replica.token or 0) > above and node.replica.heard_since(since) for node in nodes)

    await eventually_async(lambda: any((node.replica.token or 0) > above for node in nodes), "a winner")
    for _ in range(CONFIRMATION_ROUNDS):
        since = time.monotonic() + CONFIRMATION_INTERVAL_SECONDS
        await eventually_async(partial(is_confirmed, since), "a quorum's acknowledgements")


class Cluster:
    """`events` has a pair of `enter` or `exit` and the token for each start and end of a block."""

    def __init__(self, directory, count=3, election_class=AsyncElection, **settings):
        members = {f"node{number}": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(count), 1)}
        self.config = {"cluster": "test", "state": directory / "{node}.state", "members": members, "timers": TIMERS}
        self.config |= settings
        self.names = list(members)
        self.nodes = {}
        self.events = []
        self.may_end = defaultdict(lambda: True)
        """Whether the cleanup of each node's block may finish."""
        self._election_class = election_class
        self._running = {}

    def found(self, *names, **settings):
        """Give the nodes, by default all, the states of founders, so that they need not wait for each other."""
        found_members(self.config | settings, self._election_class.processes, *(names or self.names))

    async def start(self, name, *, works=True, **settings):
        election = await self._election_class(self.config | settings, node=name).__aenter__()
        self._running[name] = election, asyncio.create_task(self._work(name, election)) if works else None
        self.nodes[name] = election.node
        return election

    async def start_all(self, **settings):
        await asyncio.gather(*(self.start(name, **settings) for name in self.names))

    async def stop(self, name):
        """Close the election first, as an application does whose leadership loop is a background task."""
        election, task = self._running.pop(name)
        del self.nodes[name]
        await election.__aexit__()
        if task is not None:
            task.cancel()
            await asyncio.wait((task,))

    async def _work(self, name, election):
        async for term in election.leadership():
            async with term as token:
                self.events.append(("enter", token))
                try:
                    await asyncio.Event().wait()
                finally:
                    await eventually_async(lambda: self.may_end[name])
                    self.events.append(("exit", token))

    async def wait_for_leader(self, above=0):
        """Return the name and the token of the leader, once it has a token greater than `above`."""
        while True:
            for name, node in self.nodes.items():
                if (token := node.token() or 0) > above:
                    return name, token
            await asyncio.sleep(0.002)

    def assert_blocks_took_turns(self):
        assert [event for event, _ in self.events] == (["enter", "exit"] * len(self.events))[: len(self.events)]
        assert [token for _, token in self.events] == sorted(token for _, token in self.events)


@contextlib.asynccontextmanager
async def open_cluster(directory, count=3, **settings):
    cluster = Cluster(directory, count, **settings)
    try:
        async with asyncio.timeout(120):
            yield cluster
    finally:
        cluster.may_end.clear()
        for name in list(cluster.nodes):
            await cluster.stop(name)
