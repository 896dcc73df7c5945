"""The history of real nodes through planned hand-overs and rejected connections is linearizable. `-s` prints totals."""

import asyncio
import contextlib
import os
import random
import subprocess
import sys
from itertools import permutations

import pytest

from bench.nodes.linearizability import find_violation
from bench.nodes.register_faults import parse_history
from oneleader.runtime.transport.addresses import Address
from tests.support.ports import free_ports
from tests.support.proxy import Proxy
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

NAMES = ("node1", "node2", "node3")
ROUNDS = 6
PROGRAM = """
import asyncio, contextlib, random, sys
from time import monotonic_ns as now
from register_elector import AsyncElection, RefusedError, RegisterError

name = sys.argv[1]
election, history, events = AsyncElection(f"{name}.toml"), open(f"{name}.history", "a"), open("events", "a")

def record(file, *words):
    file.write(" ".join(map(str, words)) + "\\n")
    file.flush()

async def write(token):
    version, value, start = (await election.read(token)).version, random.getrandbits(62), now()
    record(history, "invoked", version + 1, value, start, start)
    try:
        await election.write(token, value, version=version)
    except RefusedError:
        record(history, "refused", version + 1, value, start, now())
        return False
    record(history, "committed", version + 1, value, start, now())
    return True

async def keep_reading():
    while True:
        start = now()
        with contextlib.suppress(RegisterError):
            entry = await election.read(election.token())
            record(history, "read", entry.version, entry.value, start, now())
        await asyncio.sleep(0.01)

async def work(token):
    global reader
    reader = reader or asyncio.create_task(keep_reading())  # It outlives the leadership.
    try:
        while True:
            if await write(token):
                record(events, "wrote", name, token)
            await asyncio.sleep(0.03)
    finally:
        with contextlib.suppress(RegisterError):
            while not await write(token):  # The cancelled write may have taken its version.
                pass
            record(events, "saved", name, token)

reader = None
election.lead(work).run(handle_signals=True)
"""


class Firewall(Proxy):
    """A link that can reject its connections, which makes a peer take the other node for dead."""

    async def reject(self):
        await self.__aexit__()

    async def accept(self):
        self._server = await asyncio.start_server(self._accept, *self.address)


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
@pytest.mark.parametrize("exclusive", ["true", "false"])
def test_history_is_linearizable(tmp_path, register_packages, exclusive):
    (tmp_path / "events").touch()
    ports, processes = dict(zip(NAMES, free_ports(3), strict=True)), {}
    options = {"cwd": tmp_path, "env": os.environ | {"PYTHONPATH": str(register_packages)}}

    def list_events(kind):
        lines = map(str.split, (tmp_path / "events").read_text().split("\n")[:-1])
        return [(name, int(token)) for what, name, token in lines if what == kind]

    async def wait_for_writer(above=0):
        count = len(list_events("wrote"))
        await asyncio.to_thread(eventually, lambda: any(token > above for _, token in list_events("wrote")[count:]))
        return max(list_events("wrote"), key=lambda event: event[1])

    async def scenario():
        async with contextlib.AsyncExitStack() as stack:

            def start(name):
                processes[name] = stack.enter_context(
                    subprocess.Popen([sys.executable, "-c", PROGRAM, name], **options)
                )
                stack.callback(processes[name].kill)

            links = {
                (one, other): await stack.enter_async_context(Firewall(Address("127.0.0.1", ports[other])))
                for one, other in permutations(NAMES, 2)
            }
            for name in NAMES:
                dialled = {other: ports[name] if other == name else links[name, other].address.port for other in NAMES}
                (tmp_path / f"{name}.toml").write_text(
                    f'cluster = "c"\nnode = "{name}"\nstate = "{name}.state"\nbootstrap = "disposable"\n'
                    f'exclusive = {exclusive}\n[timers]\nelection = "2 s .. 2500 ms"\nheartbeat = "200 ms"\n[members]\n'
                    + "".join(f'{other} = "127.0.0.1:{port}"\n' for other, port in dialled.items())
                )
                start(name)
            for fault in ("move", "stop", "reject") * ROUNDS:
                await asyncio.sleep(random.uniform(2.5, 3))
                leader, token = await wait_for_writer()
                if fault == "move":
                    successor = random.choice([name for name in NAMES if name != leader])
                    line = [sys.executable, "-m", "register_elector", "move-leader", f"{leader}.toml", successor]
                    await asyncio.to_thread(subprocess.run, line, check=True, **options)
                elif fault == "stop":
                    processes[leader].terminate()
                    assert await asyncio.to_thread(processes[leader].wait) == 0
                    start(leader)
                cut = [link for pair, link in links.items() if fault == "reject" and leader in pair]
                for link in cut:
                    await link.reject()
                await wait_for_writer(token)
                await asyncio.sleep(0.2)
                for link in cut:
                    await link.accept()
                assert fault == "reject" or (leader, token) in list_events("saved")

    asyncio.run(scenario())
    history = parse_history(line for path in tmp_path.glob("*.history") for line in path.read_text().splitlines())
    writes = sum(operation.is_write for operation in history)
    print(f"\n{3 * ROUNDS} faults, {len(history) - writes} reads, {writes} writes")
    assert 0 < writes < len(history)
    assert find_violation(history) is None
