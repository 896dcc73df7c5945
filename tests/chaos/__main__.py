"""Nodes as real processes, killed, stopped and cut off at random for some time, with disks that fail; then what they
did is looked at.

    python -m tests.chaos [--seconds 3600] [--nodes 3] [--seed N] [--network namespaces|proxy] [--folder FOLDER]

No two leadership blocks overlap, except during a pause; none starts before a time that a sidecar has given out; every
token was led with by one node; every write behind the fence is in the order of tokens; every trace is a behaviour of
the model; no node ended by itself, but for those whose disk failed; and in the end somebody leads. Ctrl-C ends a run
early, and what happened until then is looked at.
"""

import argparse
import asyncio
import contextlib
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random
from statistics import median

from tests.chaos.changing import Changing
from tests.chaos.disks import DiskImageError, Images, Limits, Sound
from tests.chaos.failed_vote import fail_a_vote
from tests.chaos.faults import Disks, Network
from tests.chaos.judgement import Figures, judge_run
from tests.chaos.leftovers import remove_leftovers, run_name
from tests.chaos.losing import Losing
from tests.chaos.member_lists import MisconfiguredCluster
from tests.chaos.mishaps import Mishaps
from tests.chaos.namespaces import NamespaceError, Namespaces
from tests.chaos.proxy import Proxies
from tests.chaos.world import APPLICATION, World

NETWORKS = ("auto", "namespaces", "proxy")
DISKS = ("auto", "images", "limits", "sound")


@dataclass(frozen=True)
class Request:
    """What a run is to be. What is `auto` is as hard as the machine allows for."""

    folder: Path
    seconds: float
    seed: int
    nodes: int = 3
    network: str = "auto"
    disks: str = "auto"
    application: Sequence[str] = APPLICATION
    members: bool = False
    """Whether they change, and their spec, with three at first; `nodes` says on how many hosts."""
    loses_disks: bool = False
    """Whether nodes lose their disks, and are started with other member lists."""
    has_inputs: bool = False
    has_mishaps: bool = False
    """Whether the whole cluster starts without its disks, from unused state files, and with wrong clocks."""

    @property
    def hosts(self) -> int:
        return self.nodes + 1 if self.loses_disks else self.nodes


@contextlib.asynccontextmanager
async def network_of(request: Request, random: Random) -> AsyncIterator[Network]:
    """Raises NamespaceError, if these and no others are wanted."""
    network: Network = Namespaces(request.hosts, random, run_name())
    if request.network == "proxy":
        network = Proxies(request.hosts, random)
    try:
        try:
            await network.open()
        except NamespaceError as problem:
            if request.network != "auto":
                raise
            print(f"no namespaces: {problem}", flush=True)
            network = Proxies(request.hosts, random)
            await network.open()
        yield network
    finally:
        await network.close()


@contextlib.contextmanager
def disks_of(request: Request, random: Random) -> Iterator[Disks]:
    """Raises DiskImageError, if these and no others are wanted."""
    disks: Disks = Images(request.nodes, random, run_name(), request.folder)
    if request.disks == "limits":
        disks = Limits(random, request.folder, "as it was asked for")
    elif request.disks == "sound":
        disks = Sound(request.folder, ("no disk fails, as it was asked for",))
    try:
        try:
            disks.open()
        except DiskImageError as problem:
            if request.disks != "auto":
                raise
            if sys.platform == "linux":
                disks = Limits(random, request.folder, str(problem))
            else:
                disks = Sound(request.folder, (f"no disk fails: {problem}",))
        yield disks
    finally:
        disks.close()


async def suffer(request: Request) -> World:
    """A run, of which nothing is left but its folder."""
    random = Random(request.seed)
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()

    def stopped() -> None:
        stop.set()
        for each in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            loop.remove_signal_handler(each)  # the next one does not wait

    for each in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        loop.add_signal_handler(each, stopped)
    with disks_of(request, random) as disks:
        async with network_of(request, random) as network:
            print(f"network: {'; '.join(network.told)}\ndisks: {'; '.join(disks.told)}", flush=True)
            kind = Changing if request.members else MisconfiguredCluster if request.loses_disks else World
            kind = Mishaps if request.has_mishaps else kind
            world = kind(request.folder, request.nodes, random, network, disks, request.application, request.has_inputs)
            try:
                await world.open()
                await world.suffer(request.seconds, stop)
                if not (kind is not World or stop.is_set() or world.problems):
                    await fail_a_vote(world)
            finally:
                await world.close()
    return world


def report(request: Request, world: World, found: Figures) -> str:
    """What happened, in lines."""
    faults = ", ".join(f"{name} {count}" for name, count in sorted(world.faults.items()))
    changes = []
    if isinstance(world, Changing):
        done = ", ".join(f"{name} {count}" for name, count in world.changes.items())
        changes = [f"members: {len(world.ever)} nodes, in {found.electorates} different sets; {done}"]
    if isinstance(world, Losing) and (seconds := world.list_rejoin_seconds()):
        changes = [f"rejoined: {len(seconds)} times, median {median(seconds):.3f} s, longest {seconds[-1]:.3f} s"]
    if seconds := world.settling_seconds:
        changes += [
            f"elected again: {len(seconds)} times, median {median(seconds):.3f} s, longest {max(seconds):.3f} s"
        ]
    return "\n".join(
        (
            f"seed {request.seed}, {request.nodes} nodes, {world.seconds:.0f} s",
            f"{world.faults.total()} faults: {faults}; repaired {world.repairs} times",
            f"nodes: {world.starts} starts, {world.stores_failed} stops by a failed store",
            f"elections: {found.elections} won, and {found.tokens} of the tokens written with",
            f"blocks: {found.blocks}, with {found.transfers} transfers; {found.paused_overlaps} overlaps during pauses",
            f"writes: {found.accepted} accepted, {found.rejected} rejected",
            f"traces: {found.steps} steps validated, {found.inferred} inferred",
            *changes,
        )
    )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=3600.0)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument(
        "--members", action="store_true", help="change members and spec; best with --nodes 5, the hosts"
    )
    parser.add_argument(
        "--lose-disks", action="store_true", help="lose disks, restore backups, and start nodes with other member lists"
    )
    parser.add_argument(
        "--mishaps", action="store_true", help="start all nodes without disks, from images, and with wrong clocks"
    )
    parser.add_argument("--inputs", action="store_true", help="keep every node busy with durable inputs")
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--network", choices=NETWORKS, default="auto")
    parser.add_argument("--disks", choices=DISKS, default="auto")
    parser.add_argument(
        "--folder", type=Path, help="where all of it is left; else it is kept only if anything is wrong"
    )
    given = parser.parse_args()
    if given.members and given.nodes < 3:
        parser.error("--members: there are three at first")
    if given.members and given.lose_disks:
        parser.error("--lose-disks: nodes whose members change cannot rejoin")
    if given.mishaps and (given.members or given.lose_disks or given.inputs):
        parser.error("--mishaps: only `production` itself starts again without `init`")
    folder = (given.folder or Path(tempfile.mkdtemp(prefix="chaos-"))).resolve()
    folder.mkdir(parents=True, exist_ok=True)
    request = Request(folder, given.seconds, given.seed, given.nodes, given.network, given.disks, members=given.members)
    request = replace(request, loses_disks=given.lose_disks, has_inputs=given.inputs, has_mishaps=given.mishaps)
    if removed := remove_leftovers():
        print(f"removed what was left of {len(removed)} run(s) that had been killed", flush=True)
    print(f"seed {given.seed}, in {folder}", flush=True)
    try:
        world = asyncio.run(suffer(request))
    except (NamespaceError, DiskImageError) as problem:
        print(problem, file=sys.stderr)
        if given.folder is None:
            shutil.rmtree(folder)
        return 2
    found = judge_run(world)
    print(report(request, world, found))
    for wrong in found.problems:
        print(wrong, file=sys.stderr)
    if not found.problems and given.folder is None:
        shutil.rmtree(folder)
    return 1 if found.problems else 0


if __name__ == "__main__":
    sys.exit(main())
