"""Bounded model checking against the reference semantics: shortest violations have the length that is known."""

import random

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.bmc.search import BmcStatus, Limits, search
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.scope import make_proof_setting, resolve_assumptions
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import FAILURE, is_hit_in_state, is_hit_in_step, list_checked_properties
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import parse_faults, parse_network
from oneleader.spec.typechecking.typecheck import check, load
from tests.paths import ROOT
from tests.properties.declarations import Tape
from tests.properties.protocols import text_of
from tests.spec.broken_support import fixed_text, names, promised

pytestmark = pytest.mark.slow

BROKEN = ROOT / "spec" / "broken"
SHIPPED = ROOT / "spec" / "protocols"
LONGEST = {"lease_without_fence"}
"""The broken specs that take a solver over a minute. They run only with `--exhaustive`."""
DEEP = {
    *("bully_paused", "consul_lock_delay", "kazoo_election", "kubernetes_lease_skew", "kubernetes_lease_works_on"),
    *("kubernetes_python", "redis_lock_renewed", "renewal_keeps_etag"),
}
"""The specs whose counterexamples are so long that a solver needs minutes."""


def setting_of(protocol: Protocol, network: str | None = None, faults: str | None = None) -> Setting:
    assumptions = resolve_assumptions(
        protocol,
        None if network is None else parse_network(network, protocol, "network"),
        None if faults is None else parse_faults(faults, protocol, "faults"),
    )
    return make_proof_setting(protocol, protocol.checks[0].rows[0].sizes[0], assumptions)


def shipped(name: str) -> Protocol:
    return load(SHIPPED / f"{name}.elect")[0]


# What is known --------------------------------------------------------------------------------------------------------


@pytest.mark.exhaustive_cases(
    "client_go_releases",
    "hosted_lock_does_not_wait",
    "lock_without_fence",
    "prevotes_counted",
    "sentinel_mixes_epochs",
    "session_trusted_too_long",
    "term_set_back",
    "zookeeper_elected_leads",
    "new_leader_reads_early",
    "stale_candidate_wins",
)
@pytest.mark.parametrize("name", [name for name in names() if name not in DEEP | LONGEST])
def test_finds_the_shortest_violation_of_a_broken_spec(name: str) -> None:
    assert_finds_shortest_violation(name)


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
@pytest.mark.parametrize("name", sorted(LONGEST))
def test_finds_the_shortest_violation_of_a_long_broken_spec(name: str) -> None:
    assert_finds_shortest_violation(name)


def assert_finds_shortest_violation(name: str) -> None:
    limits = Limits(depth=promised(name).length)
    outcome = search(setting_of(load(BROKEN / f"{name}.elect")[0]), limits)
    assert outcome.ended is BmcStatus.VIOLATED
    assert outcome.trace is not None and outcome.trace.violation is not None
    assert len(outcome.trace) == promised(name).length
    assert outcome.steps == promised(name).length - 1
    assert outcome.trace.violation.property == promised(name).violated
    assert is_behaviour(outcome.trace)


@pytest.mark.gate_cases("bully_paused")
@pytest.mark.parametrize("name", sorted(DEEP))
def test_finds_nothing_sooner_than_the_shortest_violation(name: str) -> None:
    assert promised(name).length > 12
    outcome = search(setting_of(load(BROKEN / f"{name}.elect")[0]), Limits(depth=12))
    assert (outcome.ended, outcome.steps) == (BmcStatus.CLEAN, 12)


@pytest.mark.gate_cases("kazoo_election", "lock_without_fence", "ring_closes", "vote_forgotten", "wiped_disk")
@pytest.mark.parametrize("name", names())
def test_finds_no_violation_in_fixed_spec(name: str) -> None:
    protocol, _ = check(Source(f"{name}.elect", fixed_text(name)))
    outcome = search(setting_of(protocol), Limits(depth=3))
    assert (outcome.ended, outcome.steps) == (BmcStatus.CLEAN, 3)


@pytest.mark.parametrize(
    ("name", "network", "faults"),
    [
        ("raft", None, None),
        ("raft", "reliable", "crash up to 1, partition"),
        ("raft", "loss, reordering", "restart up to 1"),
        ("prevote", "duplication", None),
        ("ring", None, None),
        ("lock_service", None, None),
    ],
)
def test_finds_no_violation_in_builtin_spec(name: str, network: str | None, faults: str | None) -> None:
    outcome = search(setting_of(shipped(name), network, faults), Limits(depth=4))
    assert (outcome.ended, outcome.steps) == (BmcStatus.CLEAN, 4)


# Against the reference ------------------------------------------------------------------------------------------------


def shortest(model: Model, depth: int, most: int) -> tuple[dict[str, int], int]:
    """How long the shortest violation of each property is, and up to how many steps all was looked at."""
    items = [item for item in list_checked_properties(model) if item.is_violation]
    found: dict[str, int] = {}
    start = take_initial_step(model).state
    assert start is not None
    known, frontier = {start}, [start]
    for item in items:
        if not item.in_step and is_hit_in_state(model, item, start):
            found[item.name] = 0
    for length in range(1, depth + 1):
        following = []
        for state in frontier:
            for step in list_successors(model, state):
                if step.state is None:
                    found.setdefault(FAILURE, length)
                    continue
                for item in items:
                    if item.in_step and is_hit_in_step(model, item, state, step.state):
                        found.setdefault(item.name, length)
                if step.state not in known:
                    known.add(step.state)
                    following.append(step.state)
                    for item in items:
                        if item.name not in found and not item.in_step and is_hit_in_state(model, item, step.state):
                            found[item.name] = length
        frontier = following
        if len(known) > most:
            return found, length
    return found, depth


def agree(seed: int) -> None:
    compare_violations(check(Source("drawn.elect", text_of(random.Random(seed).randbytes(Tape.LENGTH))))[0])


def compare_violations(protocol: Protocol, max_depth: int = 5, max_states: int = 600) -> None:
    """Compare the results for the properties of a protocol, one at a time and all together."""
    setting = setting_of(protocol)
    if take_initial_step(setting.model).state is None:
        with pytest.raises(ValueError):  # noqa: PT011 - the message is the spec's own
            search(setting, Limits())
        return
    found, depth = shortest(setting.model, max_depth, max_states)
    properties = [
        item.name for item in list_checked_properties(setting.model) if item.is_violation and item.name != FAILURE
    ]
    for only in (None, *([name] for name in properties)):
        expected = [length for name, length in found.items() if only is None or name in (*only, FAILURE)]
        outcome = search(setting, Limits(depth=depth), None if only is None else frozenset(only))
        assert outcome.ended in (BmcStatus.CLEAN, BmcStatus.VIOLATED)
        length = None if outcome.trace is None else len(outcome.trace)
        assert length == min(expected, default=None), (protocol.source.text, only)
        assert outcome.trace is None or is_behaviour(outcome.trace)


@pytest.mark.exhaustive_cases("0", "1")
@pytest.mark.parametrize("block", range(3))
def test_violation_length_matches_reference_on_random_specs(block: int) -> None:
    for seed in range(8 * block, 8 * block + 8):
        agree(seed)


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
@pytest.mark.parametrize("block", range(10))
def test_violation_length_matches_reference_on_many_specs(block: int) -> None:
    for seed in range(1000 + 40 * block, 1040 + 40 * block):
        agree(seed)


# Limits and induction -------------------------------------------------------------------------------------------------


LEASE = """
protocol lease

process node:
    durable promised: node? = none
    leads: bool = false
    promises: set of node = {}

message ask()
message promise()

action stand if promised == none:
    promised := self
    promises := {self}
    broadcast ask()

on ask() from candidate if promised in {none, candidate}:
    promised := candidate
    send promise() to candidate

on promise() from voter if promised == self:
    promises := promises + {voter}
    if promises == node:
        leads := true

leader if leads with token 1, elected by {n in node if n.promised == self}

invariant promises_are_kept: forall a, b in node: b in a.promises implies b.promised == a
invariant promise_is_durable: forall promise() from v to c: v.promised == c
invariant all_promised: leads implies promises == node
invariant history: forall n led with t: n.leads

check small: 3 nodes
"""


def test_proves_an_inductive_invariant() -> None:
    protocol, _ = check(Source("lease.elect", LEASE))
    outcome = search(setting_of(protocol), Limits(depth=3, induction=True))
    assert (outcome.ended, outcome.k) == (BmcStatus.PROVED, 1)


def test_does_not_prove_non_inductive_invariant() -> None:
    protocol, _ = check(Source("lease.elect", LEASE.replace("invariant promise_is_durable", "# ")))
    outcome = search(setting_of(protocol), Limits(depth=1, induction=True))
    assert (outcome.ended, outcome.steps, outcome.tried) == (BmcStatus.CLEAN, 1, 2)


def test_gives_up_at_the_time_limit() -> None:
    outcome = search(setting_of(shipped("raft")), Limits(depth=100, run=DEFAULT_RUN.within(0.5)))
    assert outcome.ended is BmcStatus.TIME
    assert outcome.steps < 100  # -1 where there was no time for the initial state either


def test_reports_progress_at_each_depth() -> None:
    lines: list[str] = []
    search(setting_of(shipped("raft")), Limits(depth=3, run=RunContext(report=lines.append)))
    assert [int(word) for line in lines for word in line.split() if word.isdecimal()] == [0, 1, 2, 3]
