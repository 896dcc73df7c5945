"""A configuration with only the required keys is safe, or the node refuses it."""

from dataclasses import replace

import pytest

from oneleader import Election
from oneleader.codegen.python.in_memory import load_modules
from oneleader.generated.production.node import PROCESS
from oneleader.generated.production.testing import Cluster
from oneleader.modelcheck.analysis.shiftable_numbers import can_shift, can_skip
from oneleader.runtime.configuration.reading import ConfigError, load_settings, settings_of
from oneleader.runtime.protocol.process import Given, Rejoining
from tests.runtime.cluster.runbook_support import generate_files, load_spec

pytestmark = pytest.mark.slow

CONFIG = {"cluster": "c", "node": "node1", "state": "state", "members": ["node1=a:1", "node2=b:1", "node3=c:1"]}
FLAGS = dict.fromkeys(("node1", "node2", "node3"), True)
WITH_DATA = replace(PROCESS, durable=(*PROCESS.durable, "position"))


@pytest.mark.parametrize(
    ("process", "keys", "expected"),
    [
        (PROCESS, {}, ("all", "clock")),
        (PROCESS, {"bootstrap": "command"}, ("command", "clock")),
        (PROCESS, {"tokens-above": 0}, ("command", 0)),
        (PROCESS, {"tokens-above": 1000}, ("command", 1000)),
        (PROCESS, {"locks": "127.0.0.1:2"}, ("command", "clock")),
        (WITH_DATA, {}, ("command", "clock")),
        (WITH_DATA, {"bootstrap": "all"}, ("command", "clock")),
        (WITH_DATA, {"bootstrap": "disposable"}, ("disposable", "clock")),
        (replace(WITH_DATA, shifts_terms=False, orders_terms=True), {}, ("command", "clock")),
        (replace(WITH_DATA, rejoining=Rejoining("term", "voted_for", copies=("position",))), {}, ("all", "clock")),
        (replace(WITH_DATA, given={"position": Given(bool)}), {"given": {"position": FLAGS}}, ("all", "clock")),
        (replace(PROCESS, shifts_terms=False), {}, ("command", 0)),
        (replace(PROCESS, founders="members"), {"founders": ["node1", "node2", "node3"]}, ("command", "clock")),
        (replace(PROCESS, loses_disks=True), {}, (None, 0)),
    ],
)
def test_cluster_starts_by_itself_only_if_a_second_start_is_harmless(process, keys, expected):
    config = load_settings(CONFIG | keys, {"node": process}).config
    assert (config.bootstrap, config.tokens_above) == expected
    assert settings_of(config, {"node": process}).config == config


@pytest.mark.parametrize(
    ("edits", "expected"),
    [
        ((), (True, True)),
        ((("    term := term + 1\n", "    term := term + term + 1\n"),), (False, False)),
        (
            (
                ("process node:\n", "process node:\n    durable stood_in: nat = 0\n"),
                ("    term := term + 1\n", "    term := term + 1\n    stood_in := term\n"),
            ),
            (False, True),
        ),
    ],
)
def test_terms_come_from_the_clock_only_if_their_size_plays_no_part(edits, expected):
    protocol = load_spec(edits)
    assert (can_shift(protocol, ["term"]), can_skip(protocol, "term")) == expected


def test_founders_start_in_the_initial_state_of_the_spec_except_for_the_term():
    with Cluster(3, {"tokens-above": "clock"}) as cluster, Election(cluster.config("node1")) as election:
        state = election.call(lambda node: node.replica.state)
        assert (state.term > 10**15, state.voted_for) == (True, None)


def test_spec_with_actions_needs_the_setting():
    kinds = {"node": replace(PROCESS, actions={"campaign": PROCESS.start})}
    with pytest.raises(ConfigError, match=r'`actions = \["campaign"\]`'):
        load_settings(CONFIG, kinds)
    assert load_settings(CONFIG | {"actions": []}, kinds).actions == ()


def test_timed_spec_needs_no_lease_unless_it_may_overlap():
    timed = replace(PROCESS, confirmation=None, timed=True)
    load_settings(CONFIG | {"exclusive": True}, {"node": timed})
    with pytest.raises(ConfigError, match="may overlap"):
        load_settings(CONFIG, {"node": replace(timed, may_overlap=True)})


def test_proved_lease_stays_although_the_timed_spec_may_overlap():
    assert load_settings(CONFIG, {"node": replace(PROCESS, timed=True, may_overlap=True)}).lease_terms is not None


def test_timed_spec_keeps_the_durations_that_were_checked():
    with load_modules(*generate_files("bully_timed", None)) as modules:
        (process,) = (module.PROCESS for module in modules.values())
    config, kinds = CONFIG | {"actions": []}, {process.kind: process}
    assert set(process.timers) - set(process.checked_timers) == {"suspicion"}
    load_settings(config | {"timers": {"suspicion": "1 h"}}, kinds)
    for name in process.checked_timers:
        load_settings(config | {"timers": {name: f"{process.timers[name].shortest} s"}}, kinds)
        with pytest.raises(ConfigError, match=rf"^timers\.{name}: "):
            load_settings(config | {"timers": {name: "1 ms"}}, kinds)
