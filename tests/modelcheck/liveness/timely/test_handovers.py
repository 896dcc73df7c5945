"""Timely runs measure the time without a leader after each input that can end a leadership."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.liveness.timely.cluster import Cluster
from oneleader.modelcheck.liveness.timely.handovers import measure_handovers
from oneleader.modelcheck.semantics.pace import Pace
from tests.modelcheck.liveness.specs import model
from tests.modelcheck.liveness.timely.timely_support import DRAINING
from tests.recipes.recipes_support import edit_production

pytestmark = pytest.mark.slow


def measure(text, nodes=3, pace=Pace()):
    cluster = Cluster(replace(model(text, f"{nodes} nodes, term <= 2"), pace=pace))
    return {handover.input: handover for handover in measure_handovers(cluster, lambda: None)}


def test_handover_to_every_follower_is_little_better_than_a_crash():
    handovers = measure(DRAINING, nodes=5)
    heir, everyone = handovers["transfer"], handovers["drain"]
    assert (heir.is_slow, heir.example, everyone.is_slow) == (False, (), True)
    assert heir.typical < 10 < 300 < everyone.typical < 500
    assert sum("handles take_over" in line for line in everyone.example) > 1


def test_handover_takes_its_messages_and_a_confirmation():
    assert measure(edit_production(), pace=Pace(delays=(20.0,)))["transfer"].typical in (100, 101)


def test_input_that_keeps_the_leader_has_no_figure():
    assert set(measure(edit_production() + "input greet(): send newer(0) to self\n")) == {"transfer"}


def test_input_after_which_nobody_leads_is_stuck():
    text = edit_production() + "message halt()\non halt() from peer: stop election\n"
    text += "input quit() if role == leader:\n    become_follower(term)\n    stop election\n    broadcast halt()\n"
    handover = measure(text)["quit"]
    assert (handover.typical, handover.is_slow, handover.stuck) == (None, True, handover.runs)
