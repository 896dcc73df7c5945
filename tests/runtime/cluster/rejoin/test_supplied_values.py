"""A node that has lost a value which only its application knows votes, but does not lead until it has that again."""

import pytest

from tests.modelcheck.proof.trusted.runtime_models.edits_support import FAULTS, VOTED_FOR
from tests.runtime.cluster.runbook_support import wait_for

pytestmark = pytest.mark.slow

FLAGS = (
    (VOTED_FOR, f"{VOTED_FOR}    durable output benched: bool = false\n    durable output zone: int 0..2 = 0\n"),
    (
        FAULTS,
        (
            f"{FAULTS}\ninput bench(value: bool) if value != benched:\n    benched := value\n\n"
            "input move(target: int 0..2) if role == leader:\n    zone := target\n"
        ),
    ),
)


async def lose_disk(hosts):
    leader, other, lost = await hosts.found()
    assert hosts.nodes[lost].status().unrestored == ()
    await hosts.wipe(lost)
    await hosts.start(lost)
    await wait_for(lambda: hosts.nodes[lost].rejoiner.completed)
    return leader, other, lost


def test_node_votes_but_does_not_lead_even_after_a_restart(follow):
    async def procedure(hosts):
        leader, other, lost = await lose_disk(hosts)
        await hosts.stop(lost)
        await hosts.start(lost)
        await hosts.settle()
        assert hosts.nodes[lost].status().unrestored == ("benched", "zone")
        assert await hosts.run("move-leader", leader, lost) != 0
        await hosts.stop(leader if await hosts.settle() == leader else other)
        assert await hosts.settle() != lost

    follow(procedure, FLAGS)


def test_disabled_input_supplies_the_value_that_it_would_set(follow):
    variables = "    durable output benched: bool = false\n    durable output site: near | far = near\n"
    inputs = (
        "input bench() if role == leader:\n    benched := true\n\ninput unbench() if benched:\n    benched := false\n\n"
        "input leave() if site == near:\n    site := far\n\ninput come_back() if site == far:\n    site := near\n"
    )

    async def procedure(hosts):
        *_, lost = await lose_disk(hosts)
        node = hosts.nodes[lost]
        for name, missing in (("bench", ("benched", "site")), ("unbench", ("site",)), ("come_back", ())):
            assert (node.ask(name), node.status().unrestored) == (False, missing)

    follow(procedure, ((VOTED_FOR, VOTED_FOR + variables), (FAULTS, f"{FAULTS}\n{inputs}")))


def test_inputs_and_a_confirmation_supply_the_values(follow):
    async def procedure(hosts):
        leader, _, lost = await lose_disk(hosts)
        node = hosts.nodes[lost]
        assert not node.ask("move", 2)
        assert not node.ask("bench", False)  # It is disabled, but names the value that the node has.
        assert node.status().unrestored == ("zone",)
        assert [await hosts.run("confirm-restored", lost, value) for value in ("zone=3", "zone=2")] == [2, 0]
        await hosts.stop(lost)
        await hosts.start(lost)
        await hosts.settle()
        assert (hosts.nodes[lost].status().unrestored, hosts.nodes[lost].replica.state.zone) == ((), 2)
        assert await hosts.run("move-leader", leader, lost) == 0

    follow(procedure, FLAGS)
