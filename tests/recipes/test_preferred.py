"""The recipe `preferred` returns the leadership without flapping, and its properties notice if an edit breaks that."""

import asyncio
import contextlib

import pytest

from oneleader import api
from oneleader.runtime.hosting.supervision import work_backoff
from tests.compiler import needs_compiler
from tests.recipes.recipes_support import edit_production
from tests.runtime.testing.edited_support import run_scene

pytestmark = pytest.mark.slow

PREFERRED = edit_production("preferred")


async def prefer(scene, *names):
    for name in names:
        assert await scene.elections[name].inputs("prefer", True)


def test_leadership_moves_once_to_a_preferred_zone():
    async def scenario(scene):
        await prefer(scene, "node2", "node3")
        assert await scene.watch(2.9) == []
        assert await scene.watch(8) in (["node2"], ["node3"])

    run_scene(PREFERRED, scenario)


def test_leadership_returns_only_after_the_last_freeze():
    async def scenario(scene):
        await prefer(scene, "node1")
        changes = []
        for _ in range(4):
            await scene.cluster.pause("node1")
            changes += await scene.watch(1)
            await scene.cluster.resume("node1")
            changes += await scene.watch(2)
        assert changes in (["node2"], ["node3"])
        assert await scene.watch(2) == ["node1"]

    run_scene(PREFERRED, scenario)


def test_claims_of_two_unsteady_nodes_do_not_add_up():
    async def scenario(scene):
        await prefer(scene, "node2")
        for old, new in [("node2", "node3"), ("node3", "node2")] * 2:
            assert await scene.watch(2) == []
            await prefer(scene, new)
            await scene.elections[old].inputs("prefer", False)

    run_scene(PREFERRED, scenario)


def test_benched_node_does_not_lead_although_it_is_preferred():
    async def scenario(scene):
        await prefer(scene, "node1")
        await scene.elections["node1"].inputs("bench", True)
        await scene.cluster.restart("node1")
        assert await scene.watch(6) in (["node2"], ["node3"])
        await scene.elections["node1"].inputs("bench", False)
        assert await scene.watch(4) == ["node1"]

    run_scene(PREFERRED, scenario)


@contextlib.asynccontextmanager
async def fail_on_preferred_node(scene, monkeypatch):
    """Let the work of node1 fail until it rests, and whenever it leads before the end of the `with` block."""
    monkeypatch.setattr(work_backoff, "delay", lambda *_: 0.0)  # The short pause would take real time.

    async def serve():
        async for term in scene.elections["node1"].leadership():
            with contextlib.suppress(OSError):
                async with term:
                    raise OSError("the database is down")

    await prefer(scene, "node1")
    task = asyncio.create_task(serve())
    try:
        await scene.cluster.wait_until(lambda: "keeps failing" in (scene.node("node1").withdrawal.reason or ""))
        await scene.watch(1)
        yield
    finally:
        task.cancel()


def test_failing_work_rests_for_long_without_failing_the_liveness_probe(monkeypatch):
    async def scenario(scene):
        async with fail_on_preferred_node(scene, monkeypatch):
            assert await scene.watch(17) == []
            assert not scene.node("node1").withdrawal.needs_restart
            assert await scene.watch(8) in (["node1", "node2"], ["node1", "node3"])
            assert await scene.watch(30) == []
        assert await scene.watch(15) == ["node1"]

    run_scene(PREFERRED, scenario)


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_rest_ends_when_no_other_node_leads(monkeypatch, fault):
    async def scenario(scene):
        async with fail_on_preferred_node(scene, monkeypatch):
            leader = scene.find_leader()
            scene.withdraw(*{"node2", "node3"} - {leader})
            await getattr(scene.cluster, fault)(leader)
            assert "node1" in await scene.watch(2.5)

    run_scene(PREFERRED, scenario)


@pytest.mark.exhaustive_cases("benched", "never", "preferred")
@needs_compiler
@pytest.mark.parametrize(
    ("old", "new", "claim"),
    [
        (" and role == follower and not benched:", " and role == follower:", "a_benched_node_only_follows"),
        ("        and not preferred\n", "", "a_preferred_leader_hears_no_claims"),
        ("            reset settle\n", "            steady := true\n", "a_claim_must_last"),
        ("            reset settle\n        reset lapse\n", "        reset settle\n", "the_leadership_returns"),
    ],
    ids=["benched", "preferred", "impatient", "never"],
)
def test_property_notices_a_broken_edit(old, new, claim):
    assert PREFERRED.count(old) == 1
    verdict = api.check(api.parse(PREFERRED.replace(old, new)), checks=["quick"], properties=[claim])
    assert verdict.counterexample.violated_property == claim
