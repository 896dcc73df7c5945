"""Timely runs name the ordinary events that a long wait follows, and the timer that ends it."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.liveness.results import Occasion, TimelyResult
from oneleader.modelcheck.liveness.timely.cluster import Cluster
from oneleader.modelcheck.liveness.timely.handovers import measure_handovers
from oneleader.modelcheck.liveness.timely.slow_events import find_slow_events
from oneleader.modelcheck.render.outages import describe_outages, list_noteworthy
from tests.modelcheck.liveness.specs import RAFT, model
from tests.paths import ROOT
from tests.recipes.recipes_support import edit_production

pytestmark = pytest.mark.slow

NODES = "3 nodes, term <= 2"
STEPS = 50_000


def read(name):
    return next((ROOT / "bench/specs").rglob(f"{name}.elect")).read_text()


def find(text, sizes=NODES):
    cluster = Cluster(model(text, sizes))
    return find_slow_events(cluster, measure_handovers(cluster, lambda: None), STEPS, lambda: None)


@pytest.mark.parametrize(
    ("name", "sizes", "occasion", "goal", "timer"),
    [
        ("heartbeat_backoff", NODES, Occasion.FOLLOWER_RETURN, "everybody_follows", "backoff"),
        ("heir_lags_behind", f"{NODES}, last <= 1", Occasion.HANDOVER_AFTER_INPUT, "", "election"),
        (
            "manual_failover_waits",
            "2 members, 1 voter, epoch <= 3, voted <= 3",
            Occasion.REPEATED_INPUT,
            "the_shard_accepts_writes",
            "retry",
        ),
    ],
)
def test_slow_event_tells_a_bug_from_its_fix(name, sizes, occasion, goal, timer):
    event = find(read(name), sizes)[0]
    assert (event.occasion, event.goal, event.timer) == (occasion, goal, timer)
    assert any(f"handles timeout {timer}" in line for line in event.example)
    assert not find(read(f"{name}_fix"), sizes)


@pytest.mark.parametrize("text", [RAFT, edit_production()], ids=["raft", "production"])
def test_sound_election_has_no_slow_event(text):
    assert not find(text)


def test_extra_round_of_short_timers_is_no_slow_event():
    given = ((("node", "healthy"), (False, False, True)),)
    cluster = Cluster(replace(model(read("transfer_loop_fix"), NODES), given=given))
    assert not find_slow_events(cluster, (), STEPS, lambda: None)


def test_only_declared_faults_are_tried():
    events = find(read("heartbeat_backoff").replace("faults: restart\n", ""))
    assert events
    assert {event.occasion for event in events} <= {Occasion.FOLLOWER_ISOLATION, Occasion.LEADER_ISOLATION}


def test_message_after_a_healed_link_is_not_taken_for_one_that_was_lost():
    events = {event.occasion: event for event in find(read("heartbeat_backoff"))}
    assert not any("was sent" in line for line in events[Occasion.FOLLOWER_ISOLATION].example)


def test_each_cause_is_shown_once_and_at_once():
    of = model(text := read("heartbeat_backoff"), NODES)
    results = [TimelyResult(of, of.protocol.properties[0], slow_events=find(text))]
    assert len(results[0].slow_events) > 1
    (paragraph,) = list_noteworthy(results).values()
    assert paragraph.splitlines() == list(describe_outages(results))
