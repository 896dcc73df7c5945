"""Typed inputs and snapshots on real nodes, from event loops and threads."""

import asyncio
import dataclasses
import enum
import importlib
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from oneleader.runtime.base import loop_calls
from oneleader.runtime.persistence.storage import StorageError
from tests.runtime.node.application.package_support import make_config, open_cluster, write_package, write_spec
from tests.support.commands import run_cli
from tests.support.waiting import TIMEOUT_SECONDS, eventually_async

pytestmark = pytest.mark.slow


@pytest.fixture
def election(package, tmp_path):
    with package.Election(make_config(tmp_path, 1)) as running:
        running.wait_for(timeout=TIMEOUT_SECONDS)
        yield running


def hold_writes(node, error=None):
    """Make the writes of a node wait for the returned event, and return that and a list of the writes."""
    release, writes, store = threading.Event(), [], node.disk.storage.store

    def store_later(changed, **options):
        writes.append(changed)
        release.wait(TIMEOUT_SECONDS)
        if error is not None:
            raise error
        store(changed, **options)

    node.disk.storage.store = store_later
    return release, writes


def test_values_of_every_type_come_back_as_immutable_outputs(election):
    assert election.inputs.flushed(2**63 - 1) is True
    assert election.inputs.flushed(p=enum.IntEnum("Size", {"LARGE": 2**62}).LARGE) is False
    assert election.inputs.report({"node1"}, where_offset=7, where_owner="node1", class_="busy")
    outputs = election.snapshot().outputs
    assert (outputs.position, outputs.healthy, outputs.mode) == (2**63 - 1, frozenset({"node1"}), "busy")
    assert (outputs.last_place_offset, outputs.last_place_owner, outputs.marks) == (7, "node1", {"node1": 7})
    with pytest.raises(dataclasses.FrozenInstanceError):
        outputs.position = 0
    with pytest.raises(TypeError):
        outputs.marks["node1"] = 0


def test_value_that_a_token_may_have_overflowed_names_the_setting(election):
    with pytest.raises(ValueError, match="tokens-above"):
        election.inputs.flushed(1_800_000_000_000_000 << 32)


def test_invalid_calls_list_the_inputs_and_change_nothing(election):
    before = election.snapshot().outputs
    calls = [("flushed", value) for value in (2**63, -1, True, 1.0, "1", None)]
    calls += [("flushed",), ("flushed", 1, 2), ("flush", 1), ("transfer", 0), ("transfer", "node2"), ("transfer", [])]
    calls += [("report", peers, 1, None, "busy") for peers in ("node1", {0}, {None}, None, [["node1"]])]
    for call in calls:
        with pytest.raises(ValueError, match=r"flushed\(p: nat\)"):
            election.inputs(*call)
    with pytest.raises(ValueError, match=r"flushed\(p: nat\)"):
        election.call(lambda node: node.ask("flush"))
    assert election.snapshot().outputs == before


def test_result_beyond_64_bits_is_rejected_as_a_whole(election):
    assert election.inputs.advance(2**63 - 1) and election.inputs.advance(2**63 - 1)
    election.inputs.report(set(), 0, None, "idle")
    with pytest.raises(ValueError, match="64 bits"):
        election.inputs.advance(2)
    now = election.snapshot()
    assert (now.outputs.position, now.outputs.mode, now.unavailable) == (2**64 - 2, "idle", None)


def test_node_that_does_not_take_part_differs_from_a_false_guard(package, tmp_path):
    config = make_config(tmp_path, bootstrap="disposable")
    with package.Election(config, node="node1") as alone, package.Election(config, node="node1") as standby:
        assert alone.snapshot().unavailable
        for call in (lambda: alone.inputs.flushed(1), lambda: standby.inputs.flushed(1), standby.snapshot):
            with pytest.raises(package.NotParticipatingError):
                call()
        with pytest.raises(TimeoutError):
            alone.wait_for(timeout=0)
    with pytest.raises(package.NotParticipatingError):
        alone.inputs.flushed(1)


def test_standby_gets_the_stored_outputs_and_a_new_run_id(package, tmp_path):
    config = make_config(tmp_path, 1)
    with package.Election(config) as first, package.Election(config) as standby:
        before, changes = first.wait_for(), first.watch()
        first.inputs.advance(5)
        first.close()
        assert list(changes) == []
        after = standby.wait_for(timeout=TIMEOUT_SECONDS)
    assert (after.outputs.position, after.outputs.mode) == (5, "idle")
    assert after.run_id != before.run_id


def test_resignation_that_discards_volatile_state_changes_the_run_id(package, election):
    before = election.wait_for(lambda now: now.token, TIMEOUT_SECONDS)
    election.inputs.advance(1)
    assert election.call(package.Node.resign)
    assert election.wait_for(lambda now: now.run_id != before.run_id, TIMEOUT_SECONDS).outputs.mode == "idle"


def test_slow_reader_gets_the_latest_snapshot(election):
    changes = election.watch()
    assert next(changes).outputs.position == 0
    with ThreadPoolExecutor(8) as pool:
        assert all(pool.map(election.inputs.advance, [1] * 40))
    assert next(changes).outputs.position == 40


def test_nothing_is_shown_or_answered_before_its_write_and_writes_are_grouped(package, tmp_path):
    async def run():
        async with open_cluster(package, make_config(tmp_path, 1)) as (election, _):
            release, writes = hold_writes(election.node)
            calls = [asyncio.create_task(election.inputs.flushed(value)) for value in (*range(1, 51), 50)]
            calls.append(asyncio.create_task(election.inputs.report(set(), 0, None, "busy")))
            await eventually_async(lambda: writes and election.node.replica.state.mode == "busy")
            state, outputs = election.node.status().state, election.snapshot().outputs
            assert (state["position"], state["mode"]) == (outputs.position, outputs.mode) == (0, "idle")
            assert not any(call.done() for call in calls)
            calls.pop(0).cancel()
            release.set()
            assert await asyncio.gather(*calls) == [True] * 49 + [False, True]
            assert election.node.status().state["position"] == election.snapshot().outputs.position == 50
            assert sum("position" in write for write in writes) == 1

    asyncio.run(run())


@pytest.mark.parametrize("hangs", [False, True])
def test_input_whose_write_fails_has_an_unknown_result(package, tmp_path, hangs):
    async def run():
        async with open_cluster(package, make_config(tmp_path, 1)) as (election, _):
            release, writes = hold_writes(election.node, StorageError("the disk is full"))
            call = asyncio.create_task(election.inputs.flushed(1))
            await eventually_async(lambda: writes)
            election.node.disk_hangs(True) if hangs else release.set()
            with pytest.raises(package.NodeFailedError):
                await call
            assert election.snapshot().unavailable and election.snapshot().outputs.position == 0
            release.set()
            assert (await election.wait_for()).outputs.position == 0
            assert await election.inputs.flushed(1)

    asyncio.run(run())


def test_public_methods_work_from_another_thread_or_refuse(package, tmp_path):
    async def use_from_another_loop(election, term):
        node = election.node
        assert await election.inputs.flushed(1)
        assert node.ask("flushed", 2)
        assert (await election.wait_for()).outputs.position == node.status().state["position"] == 2
        node.reload_addresses(node.settings.config.members)
        assert await node.transfer() is False
        for refused in (
            anext(node.leadership()),
            anext(election.leadership()),
            term.__aenter__(),
            election.__aexit__(),
        ):
            with pytest.raises(RuntimeError, match="event loop"):
                await refused
        assert node.resign()

    async def work(term):
        async with term:
            await asyncio.Event().wait()

    async def run():
        async with open_cluster(package, make_config(tmp_path, 1)) as (election, _):
            jobs = [asyncio.create_task(work(package.Term(election.node))) for _ in range(2)]
            await eventually_async(lambda: len(election.node.blocks) == 2)
            await asyncio.to_thread(asyncio.run, use_from_another_loop(election, package.Term(election.node)))
            await asyncio.gather(*jobs)

    asyncio.run(run(), debug=True)


def test_call_that_the_loop_is_waiting_for_is_withdrawn(package, tmp_path, monkeypatch):
    monkeypatch.setattr(loop_calls, "START_TIMEOUT_SECONDS", 0)

    async def run():
        async with open_cluster(package, make_config(tmp_path, 1)) as (election, _):
            with ThreadPoolExecutor() as pool, pytest.raises(RuntimeError):
                pool.submit(election.node.ask, "flushed", 1).result()
            await asyncio.sleep(0)
            assert await election.inputs.flushed(1)

    asyncio.run(run())


def test_callback_in_the_nodes_thread_cannot_wait_for_the_node(election):
    for call in (
        lambda: election.inputs.flushed(1),
        election.wait_for,
        election.watch,
        election.leadership().__enter__,
    ):
        with pytest.raises(RuntimeError):
            election.call(lambda _, call=call: call())
    assert election.call(lambda _: election.call(lambda node: node.ask("flushed", 1)))


def test_asynchronous_condition_is_refused(election):
    with pytest.raises(TypeError):
        election.wait_for(lambda _: asyncio.sleep(0, False))


def test_trace_with_large_numbers_and_sets_is_valid(tmp_path, monkeypatch):
    spec = write_spec(tmp_path)
    spec.write_text(spec.read_text().replace("given weight: int 1..3", "weight: int 1..3 = 1"))
    write_package(spec, tmp_path / "traced_elector")
    monkeypatch.syspath_prepend(tmp_path)
    config = make_config(tmp_path, 1, given={}, trace=str(tmp_path / "trace.ndjson"))
    for position in 2**40, 2**63 - 1:
        with importlib.import_module("traced_elector").Election(config) as election:
            election.wait_for()
            assert election.inputs.flushed(position) and election.inputs.report({"node1"}, position, "node1", "busy")
    result = run_cli("validate-trace", str(spec), config["trace"])
    assert result.returncode == 0, result.stdout + result.stderr
