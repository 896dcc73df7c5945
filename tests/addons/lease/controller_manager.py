"""Run two kube-controller-manager processes against the mock Lease API and measure how long both lead.

Usage: python -m tests.addons.lease.controller_manager LEASE RENEW RETRY (cut-off | lost-reply)
"""

import asyncio
import json
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from oneleader.addons.fault_injection.faults import FaultKind
from oneleader.addons.fault_injection.lease_api import Answer, Request
from oneleader.addons.fault_injection.lease_http import Api, build_kubeconfig
from oneleader.addons.fault_injection.listeners import Endpoint, listen_on_endpoint
from tests.support.waiting import eventually_async

PROGRAM = "kube-controller-manager"
STARTED, ACQUIRED, LOST = "attempting to acquire", "successfully acquired", "failed to renew lease"
TIMEOUT_SECONDS = 120


class ScriptedApi(Api):
    """After each successful update, the next step of `script` sets the faults for the requests that follow."""

    def __init__(self) -> None:
        super().__init__()
        self.script: list[tuple[Endpoint, list[FaultKind]]] = []

    def handle(self, request: Request) -> Answer:
        answer = super().handle(request)
        if self.script and request.method == "PUT" and answer.code == 200:
            front, faults = self.script.pop(0)
            front.active_faults = faults
        return answer


@dataclass
class Replica:
    """One process, its API endpoint, and the log time of each election event."""

    front: Endpoint
    events: dict[str, datetime] = field(default_factory=dict)

    async def wait_for(self, event: str) -> datetime:
        await eventually_async(lambda: event in self.events)
        return self.events[event]


@asynccontextmanager
async def start_replica(api: Api, directory: Path, durations: Sequence[str]) -> AsyncIterator[Replica]:
    async with listen_on_endpoint(api.create_endpoint()) as front:
        config = directory / f"{front.port}.kubeconfig"
        config.write_text(json.dumps(build_kubeconfig(front.port)))
        lease, renew, retry = durations
        process = await asyncio.create_subprocess_exec(
            PROGRAM,
            f"--kubeconfig={config}",
            "--kube-api-content-type=application/json",
            "--kube-api-qps=500",
            f"--leader-elect-lease-duration={lease}",
            f"--leader-elect-renew-deadline={renew}",
            f"--leader-elect-retry-period={retry}",
            "--secure-port=0",
            "--authentication-skip-lookup",
            "--controllers=ttl-controller",
            stderr=asyncio.subprocess.PIPE,
        )
        replica = Replica(front)

        async def read_log() -> None:
            assert process.stderr is not None
            async for raw_line in process.stderr:
                line = raw_line.decode().lower()
                for event in (STARTED, ACQUIRED, LOST):
                    if event in line:
                        replica.events.setdefault(event, datetime.strptime(line.split()[1], "%H:%M:%S.%f"))

        reader = asyncio.create_task(read_log())
        try:
            yield replica
        finally:
            if process.returncode is None:
                process.kill()
            await process.wait()
            await reader


async def cut_off(api: ScriptedApi, leader: Endpoint) -> None:
    """Partition the leader late in a wall-clock second."""
    await asyncio.sleep(1 + (0.97 - time.time()) % 1)
    await leader.begin(FaultKind.SILENT)


async def lose_reply(api: ScriptedApi, leader: Endpoint) -> None:
    """Withhold the reply to one renewal, let the retry succeed, then partition the leader."""
    leader.late = TIMEOUT_SECONDS
    api.script = [(leader, [FaultKind.LATE]), (leader, []), (leader, [FaultKind.SILENT])]
    await eventually_async(lambda: not api.script)


async def measure_overlap(durations: Sequence[str], fault: Callable[[ScriptedApi, Endpoint], Awaitable[None]]) -> float:
    """Return the seconds for which both replicas led. A negative value is the gap between the two."""
    api = ScriptedApi()
    with tempfile.TemporaryDirectory() as directory:
        async with start_replica(api, Path(directory), durations) as first:
            await first.wait_for(ACQUIRED)
            async with start_replica(api, Path(directory), durations) as second:
                await second.wait_for(STARTED)
                await fault(api, first.front)
                return (await first.wait_for(LOST) - await second.wait_for(ACQUIRED)).total_seconds()


if __name__ == "__main__":
    scenario = {"cut-off": cut_off, "lost-reply": lose_reply}[sys.argv[4]]
    print(f"overlap: {asyncio.run(measure_overlap(sys.argv[1:4], scenario)):.3f} s")
