"""The outcomes of a register's `read` and `write`, on the test cluster."""

import asyncio
import contextlib
import importlib
from concurrent.futures import ThreadPoolExecutor

import pytest

from oneleader import AsyncElection
from oneleader.runtime.protocol.register.errors import NotLeaderError, OutcomeUnknownError, RefusedError
from oneleader.testing import AsyncCluster
from tests.runtime.node.application.register_support import read_guide_file, run_with_leader

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("register_packages")]


def test_committed_write_survives_the_leader():
    async def scenario(cluster, one, two, three):
        token = one.token()
        assert await one.write(token, 7) == 1
        await cluster.advance(0.1)
        await cluster.crash("node1")
        entry = await two.read(await cluster.elect("node2"))
        assert (entry.version, entry.value) == (1, 7)
        with pytest.raises(NotLeaderError):
            await one.read(token)

    run_with_leader(scenario)


def test_refused_or_invalid_write_changes_nothing():
    async def scenario(cluster, one, two, three):
        old = one.token()
        await cluster.elect("node2")
        token = await cluster.elect("node1")
        for election, wrong in (one, old), (one, None), (two, token):
            with pytest.raises(NotLeaderError):
                await election.write(wrong, 5)
        with pytest.raises(RefusedError, match="version is 0"):
            await one.write(token, 5, version=1)
        for values in (), (1, 2), (-1,), (2**63,), ("5",), (5.0,):
            with pytest.raises(ValueError, match="value"):
                await one.write(token, *values)
        with pytest.raises(ValueError, match=r"to write: -1\. Expected value: nat\.") as raised:
            await one.write(token, -1)
        assert "version" not in str(raised.value)
        with pytest.raises(ValueError, match=r"\(-1, 5\).*version: nat"):
            await one.write(token, 5, version=-1)
        assert vars(await one.read(token)) == {"version": 0, "value": 0}

    run_with_leader(scenario)


def test_write_without_a_quorum_is_unknown():
    async def scenario(cluster, one, two, three):
        await cluster.isolate("node1")
        with pytest.raises(OutcomeUnknownError):
            await one.write(one.token(), 7)

    run_with_leader(scenario)


def test_write_does_not_wait_for_a_slow_disk_after_its_term():
    async def scenario(cluster, one, two, three):
        await cluster.slow_disk("node1", 4)
        began_at = one.node.clock.time()
        with pytest.raises(OutcomeUnknownError):
            await one.write(one.token(), 7)
        assert one.node.clock.time() - began_at < 1

    run_with_leader(scenario)


def test_async_block_is_cancelled_instead():
    async def scenario(cluster, one, two, three):
        async with await anext(one.leadership()) as token:
            await cluster.isolate("node1")
            await one.write(token, 7)
            pytest.fail("the write has returned")
        assert one.token() is None

    run_with_leader(scenario)


def test_concurrent_writes_take_turns_with_each_other_and_with_the_input():
    async def scenario(cluster, one, two, three):
        assert await one.inputs.write(0, 9)
        assert await asyncio.gather(*(one.write(one.token(), value) for value in range(4))) == [2, 3, 4, 5]
        results = await asyncio.gather(*(one.write(one.token(), 1, version=5) for _ in "ab"), return_exceptions=True)
        assert [type(result) for result in results] == [int, RefusedError]

    run_with_leader(scenario)


def test_edit_writes_both_numbers():
    async def scenario(cluster, one, two, three):
        await one.write(one.token(), 7, 4)
        assert vars(await two.read(await cluster.elect("node2"))) == {"version": 1, "value": 7, "owner": 4}

    run_with_leader(scenario, "pair_elector")


def test_spec_without_a_register_says_so():
    async def run():
        async with AsyncCluster(1) as cluster, AsyncElection(cluster.config("node1")) as election:
            with pytest.raises(ValueError, match="no register"):
                await election.read(1)

    asyncio.run(run())


@contextlib.contextmanager
def open_threaded_cluster():
    package = importlib.import_module("register_elector")
    with importlib.import_module("register_elector.testing").Cluster(3) as cluster, contextlib.ExitStack() as stack:
        elections = [stack.enter_context(package.Election(cluster.config(name))) for name in cluster.names]
        cluster.elect("node1")
        yield cluster, *elections


def test_threads_of_the_guide_reserve_distinct_ids():
    program = {}
    exec(read_guide_file("ids.py").replace("from elector", "from register_elector"), program)
    with open_threaded_cluster() as (_, one, two, _), ThreadPoolExecutor(3) as pool:
        assert sorted(pool.map(program["reserve"], [one] * 9, [20] * 9)) == list(range(0, 180, 20))
        with pytest.raises(NotLeaderError):
            program["reserve"](two, 20)


def test_threaded_write_ends_with_its_term():
    with open_threaded_cluster() as (cluster, one, _, _), one.leadership() as leading:
        cluster.isolate("node1")
        with pytest.raises(OutcomeUnknownError):
            one.write(leading.token, 7)
        assert not leading.leads()
