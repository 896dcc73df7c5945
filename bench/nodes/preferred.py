"""Count the changes of leader while the preferred node freezes, and while its work keeps failing.

    python -m bench.nodes.preferred [--trials 3] [--failing-seconds 60] [--document]

Three real processes of the recipe `preferred` run on loopback. Each records when its work begins. The exit status is 1
if a fault causes more changes than its goal allows, or if the leadership does not return.
"""

import argparse
import asyncio
import itertools
import signal
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import NamedTuple

from bench.nodes.members import DEFAULT_TIMERS, RunningCluster, oneleader, start_cluster
from bench.support.measure import describe_machine
from bench.support.tables import document, markdown_table
from oneleader.spec.recipe import apply_recipes
from tests.support.ports import free_ports

COMMAND = "python -m bench.nodes.preferred"
NODES = 3
PREFERRED, PACKAGE = "node1", "elector"
FREEZES, FREEZE_SECONDS, GAP_SECONDS = 4, 2.0, 2.0
STEADY_SECONDS = 5.0
"""For how long the preferred node must lead before a fault, and after its return."""
RETURN_LIMIT_SECONDS = 120.0
POLL_SECONDS = 0.05


class Fault(NamedTuple):
    label: str
    inject: Callable[[RunningCluster], Awaitable[None]]
    most_changes: int


class Leadership(NamedTuple):
    began_at: float
    node: str
    token: int


class Trial(NamedTuple):
    """The counts include the final return. `return_seconds` counts from the end of the fault, if there was a return."""

    changes: int
    terms: int
    return_seconds: float | None


async def run_node(config: Path) -> None:
    """Run a service whose work fails on the preferred node while the file `broken` exists."""
    folder = config.parents[1]
    sys.path.insert(0, str(folder.parent))
    settings = tomllib.loads(config.read_text(encoding="utf-8")) | {"bootstrap": "disposable"}
    election = import_module(PACKAGE).AsyncElection(settings)
    me = str(election.settings.me)

    async def work(token: int) -> None:
        with (folder / "leaders").open("a", encoding="utf-8") as file:
            file.write(f"{time.monotonic()} {me} {token}\n")
        while me != PREFERRED or not (folder / "broken").exists():
            await asyncio.sleep(POLL_SECONDS)
        raise OSError("the database is down")

    async with election.lead(work):
        await election.wait_for()
        await election.inputs.prefer(me == PREFERRED)
        await asyncio.Event().wait()


async def freeze(cluster: RunningCluster) -> None:
    for number in range(FREEZES):
        await asyncio.sleep(GAP_SECONDS if number else 0)
        cluster.signal(0, signal.SIGSTOP)
        await asyncio.sleep(FREEZE_SECONDS)
        cluster.signal(0, signal.SIGCONT)


async def break_work(seconds: float, cluster: RunningCluster) -> None:
    (cluster.folder / "broken").touch()
    await asyncio.sleep(seconds)
    (cluster.folder / "broken").unlink()


def read_leaderships(cluster: RunningCluster) -> list[Leadership]:
    rows = map(str.split, (cluster.folder / "leaders").read_text(encoding="utf-8").splitlines())
    return sorted(Leadership(float(at), node, int(token)) for at, node, token in rows)


async def wait_for_preferred(cluster: RunningCluster) -> Leadership | None:
    """Return the preferred node's leadership once it has been steady, or None if that takes too long."""
    started_at = time.monotonic()
    while (now := time.monotonic()) < started_at + RETURN_LIMIT_SECONDS:
        for last in read_leaderships(cluster)[-1:]:
            if last.node == PREFERRED and now >= max(started_at, last.began_at) + STEADY_SECONDS:
                return last
        await asyncio.sleep(POLL_SECONDS)
    return None


async def run_trial(fault: Fault, folder: Path) -> Trial:
    """Inject a fault into a new cluster that the preferred node leads."""
    plain = oneleader(NODES, DEFAULT_TIMERS)
    program = [sys.executable, "-m", "bench.nodes.preferred", "--node"]
    system = replace(plain, command=lambda *arguments: [*program, plain.command(*arguments)[-1]])
    async with start_cluster(system, folder, free_ports(2 * NODES)) as cluster:
        (folder / "leaders").touch()
        if (first := await wait_for_preferred(cluster)) is None:
            raise RuntimeError(f"{PREFERRED} did not become the leader:\n{(folder / '0' / 'log').read_text('utf-8')}")
        await fault.inject(cluster)
        ended_at = time.monotonic()
        last = await wait_for_preferred(cluster)
        leaderships = [item for item in read_leaderships(cluster) if item >= first]
    changes = sum(before.node != after.node for before, after in itertools.pairwise(leaderships))
    return Trial(changes, leaderships[-1].token - first.token, last and max(0.0, last.began_at - ended_at))


def generate_package(root: Path) -> None:
    (root / "my.elect").write_text(apply_recipes(["preferred"]), encoding="utf-8")
    command = [sys.executable, "-m", "oneleader", "generate", "my.elect", "--out", PACKAGE]
    subprocess.run(command, cwd=root, check=True, stdout=subprocess.DEVNULL)


def format_row(fault: Fault, trials: Sequence[Trial]) -> tuple[str, ...]:
    return (
        fault.label,
        ", ".join(str(trial.changes) for trial in trials),
        f"at most {fault.most_changes}",
        ", ".join(str(trial.terms) for trial in trials),
        ", ".join("never" if trial.return_seconds is None else f"{trial.return_seconds:.1f} s" for trial in trials),
    )


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the trials, and print the result of each."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--trials", type=int, default=3, help="clusters to start for each fault")
    parser.add_argument("--failing-seconds", type=float, default=60, help="for how long the work fails")
    parser.add_argument("--document", action="store_true", help="write the table to bench/results")
    parser.add_argument("--node", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args(arguments)
    if options.node is not None:
        asyncio.run(run_node(options.node))
        return 0
    faults = (
        Fault(f"{FREEZES} freezes of {FREEZE_SECONDS:g} s, {GAP_SECONDS:g} s apart", freeze, 3),
        Fault(f"Work that fails for {options.failing_seconds:g} s", partial(break_work, options.failing_seconds), 8),
    )
    with tempfile.TemporaryDirectory(prefix="preferred-") as root:
        generate_package(Path(root))
        folders = (Path(root, f"cluster{number}") for number in itertools.count())
        results = {
            fault: [asyncio.run(run_trial(fault, next(folders))) for _ in range(options.trials)] for fault in faults
        }
    header = ("Fault of the preferred node", "Changes of leader", "Goal", "Terms", "Leads again after")
    text = f"{describe_machine()}.\n\n{markdown_table(header, list(itertools.starmap(format_row, results.items())))}"
    if options.document:
        document(COMMAND, text)
    print(text)
    return any(
        trial.changes > fault.most_changes or trial.return_seconds is None
        for fault, trials in results.items()
        for trial in trials
    )


if __name__ == "__main__":
    sys.exit(main())
