"""Run an edit of `production` on the test cluster, and record who leads."""

import asyncio
import contextlib
from types import SimpleNamespace

from oneleader import api
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.runtime.hosting.election import BaseAsyncElection, BaseAsyncInputs
from oneleader.runtime.node.leadership.withdrawal import Cause
from oneleader.runtime.testing.cluster import BaseAsyncCluster


class Scene:
    """A running cluster. `leaders` has a name for each leadership that has begun, or has been renewed after a lapse."""

    def __init__(self, cluster, elections):
        self.cluster, self.elections, self.leaders = cluster, elections, []
        for name, election in elections.items():
            election.node.on_change(lambda token, name=name: token is None or self.leaders.append(name))

    def node(self, name):
        return self.elections[name].node

    def withdraw(self, name):
        node = self.node(name)
        node.run(lambda: node.withdrawal.begin(Cause.EXCEPTION, "of a test"))

    def readmit(self, name):
        node = self.node(name)
        node.run(lambda: node.withdrawal.end(Cause.EXCEPTION))

    def find_leader(self):
        return next((name for name, election in self.elections.items() if election.token() is not None), None)

    async def watch(self, seconds):
        """Let time pass, and return the nodes whose leaderships began."""
        before = len(self.leaders)
        await self.cluster.advance(seconds)
        await asyncio.sleep(0)
        return self.leaders[before:]


def run_scene(text, scenario, settings=None):
    """Await `scenario(scene)` with three nodes of a spec, once node1 leads."""
    spec = api.parse(text)
    with load_modules(spec, {module.name: module.text for module in generate_package(spec)}) as modules:
        kinds = {"node": modules["node"].PROCESS}

        class Cluster(BaseAsyncCluster):
            processes = kinds

        class Election(BaseAsyncElection):
            processes, inputs_type, outputs_type = kinds, BaseAsyncInputs, SimpleNamespace

        async def run():
            async with Cluster(3, settings, timeout=120) as cluster, contextlib.AsyncExitStack() as stack:
                elections = {name: Election(cluster.config(name)) for name in cluster.names}
                for election in elections.values():
                    await stack.enter_async_context(election)
                scene = Scene(cluster, elections)
                await cluster.elect("node1")
                await cluster.advance(1.5)
                await scenario(scene)

        asyncio.run(run())
