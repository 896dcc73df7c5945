"""No power cut takes back an output that was shown. Each test has a control that reads the state in memory."""

import site
from concurrent.futures import Future
from functools import partial
from pathlib import Path
from random import Random

import msgspec
import pytest

from oneleader.runtime.configuration.reading import load_settings
from oneleader.runtime.node.lifecycle.state_file import open_state
from oneleader.runtime.persistence.write_queue import WriteQueue
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica, World
from oneleader.runtime.simulation.loop import VirtualLoop
from oneleader.runtime.simulation.world import Disk, Link, Network
from tests.runtime.node.application.package_support import make_config
from tests.runtime.persistence import disk as emulation

COUNTERS = ("position", "beats", "term")


def simulate_power_cuts(process, seed, read):
    """Return the number of cuts after which a counter was lower than `read` had shown it, and the last states."""
    loop, random = VirtualLoop(), Random(seed)
    network = Network(loop, random, Link(loss=0.1))
    disks = {Name("node", number): Disk() for number in range(3)}

    def start(name):
        def finish(write, changed):
            if not queue.is_closed:
                disks[name].store(changed)
                write.set_result(None)
                queue.advance()

        def start_write(changed):
            loop.call_later(random.uniform(0, 0.05), finish, write := Future(), changed)
            return write

        def send(to, payload):
            queue.run_after_writes(partial(network.send, name, to, payload))

        queue = WriteQueue(disks[name].load(), loop, start_write)
        world = World(loop, random, queue, send, writes=queue)
        replica = Replica(process, name.number, {"node": frozenset(range(3))}, world)
        network.receivers[name] = replica.received
        replica.start()
        return replica

    replicas, losses = {name: start(name) for name in disks}, 0
    for _ in range(600):
        loop.run(loop.time() + random.uniform(0, 0.03))
        replica = replicas[name := random.choice(list(disks))]
        if random.random() < 0.95:
            replica.ask("advance", random.randrange(2))
        else:
            replica.close()
            replica.writes.close()
            replicas[name] = start(name)
            losses += any(getattr(replicas[name].state, key) < getattr(read(replica), key) for key in COUNTERS)
    return losses, [read(replica) for replica in replicas.values()]


@pytest.mark.parametrize("seed", range(3))
def test_simulated_cluster_shows_only_what_survives(package, seed):
    losses, states = simulate_power_cuts(package.node.PROCESS, seed, lambda replica: replica.stored.latest.state)
    assert losses == 0
    assert all(any(getattr(state, key) for state in states) for key in COUNTERS)
    assert simulate_power_cuts(package.node.PROCESS, seed, lambda replica: replica.state)[0] > 0


PROGRAM = """
sys.path += {paths!r}
import asyncio, os, time
from service_elector import AsyncElection

async def main():
    async with AsyncElection({config!r}) as election:
        await election.wait_for()
        for position in 1, 2, 3:
            call = asyncio.create_task(election.inputs.flushed(position))
            while {read} < position:
                time.sleep(0.0005)
                await asyncio.sleep(0)
            os.write(1, b"%d" % position)
            await call

asyncio.run(main())
"""


@pytest.mark.external("strace")
@pytest.mark.parametrize(
    ("read", "is_safe"),
    [
        ("election.snapshot().outputs.position", True),
        ("election.node.status().state['position']", True),
        ("election.node.replica.state.position", False),
    ],
)
def test_real_node_shows_only_what_survives(package, tmp_path, read, is_safe):
    (data := tmp_path / "data").mkdir()
    config, process = make_config(data, 1), package.node.PROCESS
    settings = load_settings(config, {"node": process})
    with package.Election(config):
        pass
    disk, shown, losses = emulation.Disk(emulation.contents(data)), 0, 0
    paths = [str(Path(package.__file__).parent.parent), *site.getsitepackages()]
    program = PROGRAM.format(paths=paths, config=config, read=read)
    for event in emulation.traced(program, str(tmp_path / "log"), files=("node1.state", "node1.state-journal")):
        disk = disk.after(event)
        shown = int(event.text) if isinstance(event, emulation.Said) else shown
        for files in disk.after_power_cut(Random(0)) if isinstance(event, emulation.Said) else ():
            emulation.put(tmp_path / "left", files)
            with open_state(settings, process, tmp_path / "left" / "node1.state") as storage:
                losses += msgspec.msgpack.decode(storage.load().get("position", b"\0")) < shown
    assert (shown, losses == 0) == (3, is_safe)
