"""Run a demo session: observe the cluster, play scripts, handle keys and display the events."""

import asyncio
import contextlib
import os
import signal
import sys
from collections import deque
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import assert_never

from oneleader.spec.protocol import ProcessKind
from oneleader.tools.demo.cluster import POLL_SECONDS, Cluster, GivenTables, run_cluster
from oneleader.tools.demo.events import LeadershipHistory
from oneleader.tools.demo.keys import UserQuitError, capture_keys, handle_key
from oneleader.tools.demo.script import Action, Step, Verb, Wait
from oneleader.tools.demo.timeout_messages import DemoOutcome, describe_stuck_step

VISIBLE_EVENTS = 8
"""The number of events that stay on the screen."""
DONE: dict[Verb, str] = {
    "kill": "was killed",
    "pause": "was paused",
    "resume": "was resumed",
    "restart": "was restarted",
    "cut": "was cut off from the others",
    "heal": "was reconnected",
}


@dataclass
class Demonstration:
    """A running cluster and its observed history. `tell` receives the time and text of each event."""

    cluster: Cluster
    tell: Callable[[float, str], None]
    story: LeadershipHistory = field(default_factory=LeadershipHistory)
    began: float = field(default_factory=lambda: asyncio.get_running_loop().time())
    reached: int = -1
    """The highest token before the last action."""
    step: Step | None = None
    """The current step of the script."""

    def now(self) -> float:
        """Return the seconds since the demo started."""
        return asyncio.get_running_loop().time() - self.began

    def report_changes(self) -> None:
        """Report the leadership changes since the last call."""
        tokens = {member.name: member.token for member in self.cluster.members.values()}
        for sentence in self.story.record_tokens(tokens, now := self.now()):
            self.tell(now, sentence)

    async def perform(self, act: Action) -> None:
        """Perform an action. If it targets the leader, first wait until there is one."""
        while not (numbers := self.cluster.resolve_targets(act)):
            await asyncio.sleep(POLL_SECONDS)
        self.report_changes()
        self.reached = self.story.greatest
        for number in numbers:
            if await self.cluster.apply(act.verb, number):
                self.tell(self.now(), f"{self.cluster.members[number].name} {DONE[act.verb]}")
        self.report_changes()

    async def play(self, steps: tuple[Step, ...]) -> None:
        """Run the steps of a script."""
        for step in steps:
            self.step = step
            match step:
                case Action():
                    await self.perform(step)
                case Wait(None):
                    while self.story.greatest <= self.reached:
                        await asyncio.sleep(POLL_SECONDS)
                case Wait(float() as seconds):
                    await asyncio.sleep(seconds)
                case Wait():
                    pass
                case _:
                    assert_never(step)
        self.step = None

    def get_outcome(self) -> DemoOutcome:
        """Return the outcome of the demo. Call this before the nodes are stopped."""
        stuck = None if self.step is None else describe_stuck_step(self.step, self.cluster.members.values())
        return DemoOutcome(stuck, self.story.greatest >= 0)

    async def watch(self) -> None:
        """Report leadership changes until cancelled."""
        while True:
            self.report_changes()
            await asyncio.sleep(POLL_SECONDS)


@contextlib.asynccontextmanager
async def start_demo(
    package: Path,
    names: Sequence[str],
    notify: Callable[[float, str], None],
    keys: Mapping[str, object],
    given: GivenTables | None = None,
) -> AsyncIterator[tuple[Demonstration, asyncio.TaskGroup]]:
    """Start a demo and yield it with its task group. The nodes and monitoring tasks stop when the context exits."""
    async with run_cluster(package, names, keys, given) as cluster:
        demo = Demonstration(cluster, notify)
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(cluster.watch(number)) for number in cluster.members]
            tasks.append(group.create_task(demo.watch()))
            try:
                yield demo, group
            finally:
                for task in tasks:
                    task.cancel()


async def run_plain(
    package: Path,
    names: Sequence[str],
    steps: tuple[Step, ...],
    seconds: float | None,
    keys: Mapping[str, object],
    given: GivenTables | None = None,
) -> DemoOutcome:
    """Print events as lines for `seconds` or, if that is None, until the script ends. A signal stops it early."""

    def tell(now: float, sentence: str) -> None:
        try:
            print(f"{now:7.2f} s  {sentence}", flush=True)
        except BrokenPipeError:  # the reader closed the pipe
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
            if not stopped.done():
                stopped.set_result(None)

    stopped = _watch_stop_signals()
    async with start_demo(package, names, tell, keys, given) as (demo, _):
        playing = asyncio.ensure_future(demo.play(steps))
        try:
            ends: set[asyncio.Future[None]] = {stopped}
            if steps and seconds is None:
                ends.add(playing)
            await asyncio.wait(ends, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
            if playing.done():
                playing.result()
            return demo.get_outcome()
        finally:
            playing.cancel()


async def run_live(
    package: Path,
    kinds: Sequence[ProcessKind],
    names: Sequence[str],
    steps: tuple[Step, ...],
    seconds: float | None,
    keys: Mapping[str, object],
    given: GivenTables | None = None,
) -> DemoOutcome:
    """Show the cluster in the terminal and handle keys until `q`, a signal or the time limit."""
    from rich.console import Console
    from rich.live import Live

    from oneleader.tools.demo.screen import render_screen

    events: deque[str] = deque(maxlen=VISIBLE_EVENTS)
    pending: Verb | None = None
    acts: asyncio.Queue[Action] = asyncio.Queue()
    stopped = _watch_stop_signals()

    def on_key(key: str) -> None:
        nonlocal pending
        try:
            pending, act = handle_key(pending, key, len(names))
        except UserQuitError:
            if not stopped.done():
                stopped.set_result(None)
            return
        if act is not None:
            acts.put_nowait(act)

    async def run_actions(demo: Demonstration) -> None:
        await demo.play(steps)
        while True:
            await demo.perform(await acts.get())

    async def paint(demo: Demonstration, display: Live) -> None:
        while True:
            prompt = f"{pending} which node? 1..{len(names)}, or a for all" if pending is not None else ""
            display.update(render_screen(kinds, demo.cluster, demo.story, events, prompt, demo.now()), refresh=True)
            await asyncio.sleep(0.1)

    def tell(now: float, sentence: str) -> None:
        events.append(f"{now:7.2f} s  {sentence}")

    with capture_keys(on_key), Live(console=Console(), auto_refresh=False, screen=True) as display:
        async with start_demo(package, names, tell, keys, given) as (demo, group):
            tasks = [group.create_task(run_actions(demo)), group.create_task(paint(demo, display))]
            try:
                await asyncio.wait({stopped}, timeout=seconds)
                return replace(demo.get_outcome(), stuck=None)  # the user has already seen any stuck step
            finally:
                for task in tasks:
                    task.cancel()


def _watch_stop_signals() -> asyncio.Future[None]:
    """Return a future that completes on SIGINT, SIGTERM or SIGHUP."""
    loop = asyncio.get_running_loop()
    stopped: asyncio.Future[None] = loop.create_future()

    def stop() -> None:
        if not stopped.done():
            stopped.set_result(None)

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        loop.add_signal_handler(number, stop)
    return stopped
