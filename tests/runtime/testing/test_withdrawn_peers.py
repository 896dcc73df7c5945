"""A node that has withdrawn, or that may not lead, does not disturb the others."""

import pytest

from oneleader.runtime.node.leadership import withdrawal_notes
from oneleader.runtime.testing.network import _Socket
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.recipe import apply_diff
from tests.recipes.recipes_support import edit_production
from tests.runtime.testing.edited_support import run_scene

pytestmark = pytest.mark.slow

PRODUCTION, WITNESS = edit_production(), edit_production("witness")
EAGER = apply_diff(
    PRODUCTION,
    """\
 process node:
+    given favourite: bool
@@
 network: loss, duplication, reordering
+message claim(term: nat)
@@
     send heartbeat_ack(term) to sender
+    if favourite:
+        send claim(term) to sender
+
+on claim(t) from peer if role == leader and t == term:
+    send take_over(term) to peer
+    become_follower(term)
""",
)
"""The favourite asks for the leadership all the time, and cannot know that it has withdrawn."""
INFORMED = apply_diff(
    EAGER,
    """\
 process node:
+    withdrawn: bool = false
@@
-    if favourite:
+    if favourite and not withdrawn:
@@
+input withdraw(is_withdrawn: bool):
+    withdrawn := is_withdrawn
+
 on newer(t) from peer if t > term:
""",
)


def read_builtin(name):
    return list_builtin_specs()[name].read_text(encoding="utf-8")


def single_out(constant, name):
    return {"given": {constant: {other: other == name for other in ("node1", "node2", "node3")}}}


FAVOURITE = single_out("favourite", "node1")


def test_healthy_quorum_keeps_its_leader_until_the_favourite_returns():
    async def scenario(scene):
        scene.withdraw("node1")
        assert await scene.watch(0.2) == ["node2"]
        assert await scene.watch(6) == []
        scene.readmit("node1")
        assert await scene.watch(1) == ["node1"]

    run_scene(EAGER, scenario, FAVOURITE)


@pytest.mark.parametrize("heartbeat", ["120 ms", "130 ms"])
def test_withdrawn_peer_is_ignored_with_the_longest_heartbeat_that_compare_recommends(heartbeat):
    async def scenario(scene):
        # After each election timeout, the leader has no one to hand over to until its next heartbeat is answered.
        await scene.cluster.wait_until(lambda: len(scene.node("node1").replica.state.backers) == 3)
        scene.withdraw("node1")
        assert await scene.watch(7) == ["node2"]

    run_scene(EAGER, scenario, {**FAVOURITE, "timers": {"heartbeat": heartbeat}})


def test_restarted_peer_learns_of_the_withdrawal_at_once(monkeypatch):
    monkeypatch.setattr(withdrawal_notes, "REPEAT_SECONDS", 1000)

    async def scenario(scene):
        scene.withdraw("node1")
        await scene.cluster.restart("node3")
        await scene.watch(1)
        assert scene.node("node1").settings.me in scene.node("node3").replica.withdrawn_peers

    run_scene(PRODUCTION, scenario)


@pytest.mark.parametrize("heartbeat", ["60 ms", "90 ms", "100 ms", "120 ms", "130 ms"])
@pytest.mark.parametrize("fault", ["crash", "pause", "isolate"])
def test_withdrawn_node_keeps_the_lease_alive_when_it_is_needed(fault, heartbeat):
    async def scenario(scene):
        scene.withdraw("node3")
        await scene.watch(1)
        await getattr(scene.cluster, fault)("node2")
        assert await scene.watch(3) == []
        assert scene.find_leader() == "node1"

    run_scene(PRODUCTION, scenario, {"timers": {"heartbeat": heartbeat}})


@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_withdrawn_node_votes_when_it_is_needed(fault):
    async def scenario(scene):
        scene.withdraw("node3")
        await scene.watch(1)
        await getattr(scene.cluster, fault)("node1")
        assert await scene.watch(2) == ["node2"]

    run_scene(PRODUCTION, scenario)


def test_leader_does_not_choose_a_withdrawn_successor():
    async def scenario(scene):
        scene.withdraw("node2")
        await scene.watch(0.01)
        scene.node("node1").resign()
        assert await scene.watch(0.1) == ["node3"]

    run_scene(PRODUCTION, scenario)


def test_healthy_member_can_be_removed_while_another_has_withdrawn():
    async def scenario(scene):
        scene.withdraw("node2")
        await scene.watch(2)
        node = scene.node("node1")
        await node.drive(lambda: node.electorate.remove("node3"))
        assert [str(member) for member in node.list_members()] == ["node1", "node2"]

    run_scene(read_builtin("production_members"), scenario)


def test_spec_that_is_told_keeps_a_leader_that_needs_the_withdrawn_node():
    async def scenario(scene):
        scene.withdraw("node1")
        assert await scene.watch(1) == ["node2"]
        await scene.cluster.crash("node3")
        assert await scene.watch(3) == []
        assert scene.find_leader() == "node2"
        scene.readmit("node1")
        assert await scene.watch(1) == ["node1"]

    run_scene(INFORMED, scenario, FAVOURITE)


def test_spec_is_told_again_after_it_has_lost_its_volatile_state():
    async def scenario(scene):
        scene.withdraw("node2")
        await scene.watch(0.1)
        node = scene.node("node2")
        node.run(node.replica.restart)
        assert node.replica.state.withdrawn

    run_scene(INFORMED, scenario, FAVOURITE)


def test_stored_withdrawal_does_not_outlast_a_restart():
    async def scenario(scene):
        await scene.elections["node2"].inputs("withdraw", True)
        await scene.cluster.restart("node2")
        await scene.watch(0.1)
        assert not scene.node("node2").replica.state.withdrawn

    run_scene(INFORMED.replace("    withdrawn: bool", "    durable withdrawn: bool"), scenario, FAVOURITE)


def test_input_with_another_signature_is_not_called():
    async def scenario(scene):
        scene.withdraw("node2")
        await scene.watch(0.1)
        assert not scene.node("node2").replica.state.withdrawn

    text = INFORMED.replace("withdraw(is_withdrawn: bool)", "withdraw()").replace(":= is_withdrawn", ":= true")
    run_scene(text, scenario, FAVOURITE)


@pytest.mark.parametrize("withdraws", [False, True])
def test_handover_to_a_witness_does_not_wait_for_a_timeout(withdraws):
    async def scenario(scene):
        if withdraws:
            scene.withdraw("node1")
        else:
            await scene.node("node1").transfer()
        assert await scene.watch(0.15) == ["node3"]

    run_scene(WITNESS, scenario, single_out("witness", "node2"))


@pytest.mark.parametrize("withdraws", [False, True])
def test_ignored_message_before_a_handover_is_no_refusal(withdraws):
    """The leader of the register repeats `commit` with each heartbeat, which its followers ignore."""

    async def scenario(scene):
        if withdraws:
            scene.withdraw("node1")
        else:
            await scene.node("node1").transfer()
        assert await scene.watch(0.1) == ["node2"]
        assert not any(scene.node(name).replica.counts.shortened_timers for name in scene.elections)

    run_scene(read_builtin("production_register"), scenario)


def test_stuck_nodes_do_not_wait_for_a_witness_but_give_way_to_a_recovered_peer():
    async def scenario(scene):
        for election in scene.elections.values():
            election.report_progress(within=1)
        await scene.watch(12)
        stuck = scene.find_leader()
        assert stuck is not None
        assert await scene.watch(10) == []
        (other,) = {"node1", "node2"} - {stuck}
        scene.elections[other].report_progress(within=1000)
        assert await scene.watch(2) == [other]

    run_scene(WITNESS, scenario, single_out("witness", "node3"))


@pytest.mark.parametrize("delay", [0.07, 0.09, 0.14, 0.4])
def test_withdrawn_node_keeps_the_lease_alive_while_the_healthy_follower_answers_late(delay, monkeypatch):
    send = _Socket._send

    async def scenario(scene):
        distant = scene.node("node2").transport.address

        def send_slowly(socket, arrive):
            if distant in (socket.getsockname(), socket.getpeername()):
                socket._last_arrival = max(socket._last_arrival, socket._loop.time() + delay)
            send(socket, arrive)

        monkeypatch.setattr(_Socket, "_send", send_slowly)
        await scene.watch(1)
        scene.withdraw("node3")
        assert await scene.watch(3) == []
        assert scene.find_leader() == "node1"

    run_scene(PRODUCTION, scenario)
