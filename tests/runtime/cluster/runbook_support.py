"""Hosts on which a test follows the manual. Each has a configuration file, a state file and a real node.

All nodes share one event loop with an idle clock, so a busy machine cannot depose a leader.
"""

import asyncio
import contextlib
import functools
import itertools
import json

from oneleader import AsyncElection
from oneleader.api.guarantees import check_runtime_support
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.runtime.cli.main import main
from oneleader.spec.analysis.upgrade import compare_for_upgrade
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.modelcheck.proof.trusted.runtime_models.edits_support import edit, edit_text
from tests.runtime.replica.lease.cluster_support import Cluster
from tests.support.idle_clock import run_on_idle_clock
from tests.support.ports import free_ports
from tests.support.steady_inputs import add_position, report_steadily

NUMBERED = tuple(f"node{number}" for number in range(1, 9))
HOST_NAMES = ("web-0", "web-1", "web-2", "web-3", "spare", "db-7.example.com", "web-4", "web-5")


def load_spec(spec, is_busy=False):
    if not is_busy:
        return load(list_builtin_specs()[spec])[0] if isinstance(spec, str) else edit(spec)
    text = edit_text((), spec) if isinstance(spec, str) else edit_text(spec)
    return check(Source("busy.elect", add_position(text)))[0]


@functools.cache
def find_support(spec):
    return check_runtime_support(load_spec(spec))


@functools.cache
def generate_files(spec, upgrades, is_busy=False):
    """Generate a built-in spec, or `production` with a tuple of edits. A busy one also has a position to report."""
    protocol = load_spec(spec, is_busy)
    follows = None
    if upgrades is not None:
        is_rolling = spec != "production_members"
        follows = compare_for_upgrade(load_spec(upgrades, is_busy), protocol, talk=is_rolling), is_rolling
    modules = generate_package(protocol, follows=follows, support=find_support(spec))
    return protocol, {module.name: module.text for module in modules}


def format_toml(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f'"{key}" = {format_toml(item)}' for key, item in value.items()) + "}"
    return json.dumps(value)


async def wait_for(condition):
    while not condition():
        await asyncio.sleep(0.02)


class Hosts(Cluster):
    """`config` is what the operator would write into a file now, and `install` chooses the package of later starts."""

    def __init__(self, directory, stack, is_busy=False):
        super().__init__(directory)
        self.directory, self._stack, self._is_busy = directory, stack, is_busy
        self._ports = iter(free_ports(16))
        self.config = {
            "cluster": "test",
            "state": f"{directory}/{{node}}.state",
            "bootstrap": "disposable",
            "members": {},
        }
        self.election_class, self.processes = AsyncElection, AsyncElection.processes

    def install(self, spec, upgrades=None):
        modules = self._stack.enter_context(load_modules(*generate_files(spec, upgrades, self._is_busy)))
        self.election_class = AsyncElection
        self.processes = {kind: module.PROCESS for kind, module in modules.items()}

    def create_address(self):
        return f"127.0.0.1:{next(self._ports)}"

    def assign_address(self, name):
        self.config["members"][name] = address = self.create_address()
        return address

    def locate_config(self, name):
        return self.directory / f"{name}.toml"

    def configure(self, *names, **settings):
        for name in names:
            keys = {"node": name} | self.config | settings
            self.locate_config(name).write_text("".join(f"{key} = {format_toml(keys[key])}\n" for key in keys))
            if "tls" in keys:
                line = ["certificates", str(self.locate_config(name)), "--out", str(self.directory)]
                assert main(self.processes, line) == 0

    async def start(self, *names):
        for name in names:
            election = type("Election", (self.election_class,), {"processes": self.processes})(self.locate_config(name))
            await election.__aenter__()
            self._running[name] = election, asyncio.create_task(self._work(name, election))
            self.nodes[name] = election.node

    async def _work(self, name, election):
        with contextlib.ExitStack() as stack:
            if self._is_busy:
                stack.callback(asyncio.create_task(report_steadily(election.node)).cancel)
            await super()._work(name, election)

    async def stop(self, *names):
        for name in names:
            await super().stop(name)

    async def wipe(self, *names):
        await self.stop(*(name for name in names if name in self.nodes))
        for name in names:
            for path in self.directory.glob(f"{name}.state*"):
                path.unlink()

    async def found(self, names=NUMBERED[:3]):
        """Start a cluster, and return its leader followed by the other nodes."""
        self.config["members"] = {name: self.create_address() for name in names}
        if self.processes["node"].founders:
            self.config["founders"] = list(names)
        self.configure(*names)
        await self.start(*names)
        leader = await self.settle()
        return leader, *(name for name in names if name != leader)

    async def prepare(self, name):
        """Start a node that is going to join, and return its address."""
        address = self.assign_address(name)
        self.configure(name)
        await self.start(name)
        return address

    async def settle(self):
        """Wait until a block runs, and every node that has not failed is ready and connected. Return the leader."""

        def is_settled():
            statuses = {name: node.status() for name, node in self.nodes.items() if node.replica.failure is None}
            return self.events[-1:] == [("enter", max(status.token or 0 for status in statuses.values()))] and all(
                status.readiness.ready
                and status.state["term"] == self.events[-1][1]
                and all(status.connected.get(peer) for peer in statuses if peer != name)
                for name, status in statuses.items()
            )

        await wait_for(is_settled)
        return (await self.wait_for_leader())[0]

    async def run(self, subcommand, host, *arguments):
        """Run a subcommand on a host, and return its exit status."""
        return await asyncio.to_thread(main, self.processes, [subcommand, str(self.locate_config(host)), *arguments])

    async def restart_in_turn(self):
        """Follow "Restart nodes", with the current configuration and package."""
        leader = await self.settle()
        for name in sorted(self.nodes, key=leader.__eq__):
            await self.stop(name)
            self.configure(name)
            await self.start(name)
            await self.settle()

    def list_tokens(self):
        """Return the token of each block so far. A single one means that the cluster has kept its leader."""
        return [token for event, token in self.events if event == "enter"]


def follow(procedure, tmp_path_factory, spec=None, is_busy=False):
    """Run `procedure(hosts)`, and assert that no blocks overlapped and that their tokens rose."""

    async def run(hosts):
        try:
            async with asyncio.timeout(120):
                await procedure(hosts)
                await wait_for(
                    lambda: not is_busy or any(node.replica.state.checkpoint for node in hosts.nodes.values())
                )
        finally:
            await hosts.stop(*hosts.nodes)

    with contextlib.ExitStack() as stack:
        hosts = Hosts(tmp_path_factory.mktemp("hosts"), stack, is_busy)  # The path of a Unix socket has to be short.
        if spec is not None or is_busy:
            hosts.install(spec or "production")
        run_on_idle_clock(run(hosts))
    hosts.assert_blocks_took_turns()
    assert hosts.events
    assert all(earlier < later for earlier, later in itertools.pairwise(hosts.list_tokens()))
