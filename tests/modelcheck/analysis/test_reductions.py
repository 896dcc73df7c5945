"""Which variables, messages and timers can make no difference, on protocols small enough to know it."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.analysis.dead_messages import find_dead_messages
from oneleader.modelcheck.analysis.dead_variables import DeadVariable, find_always_armed_timers, find_dead_variables
from oneleader.modelcheck.analysis.reductions import (
    ALL,
    ALWAYS_ARMED,
    DEAD_MESSAGES,
    DEAD_VARIABLES,
    SYMMETRY,
    compute_reductions,
)
from oneleader.modelcheck.search.models import build_model, build_models
from oneleader.modelcheck.search.options import EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.semantics.model import Model, Name, Packet
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check, load
from tests.paths import ROOT

pytestmark = pytest.mark.slow

RAFT = ROOT / "spec" / "protocols" / "raft.elect"


def raft(row: str = "3 nodes, term <= 2", claims: bool = True) -> Model:
    protocol, _ = load(RAFT)
    protocol = protocol if claims else replace(protocol, properties=())
    return build_models(protocol, check_from(row, protocol, "test"), Options())[0]


def small(text: str) -> Model:
    protocol, _ = check(Source("small.elect", text))
    return build_model(protocol, protocol.checks[0].rows[0], protocol.checks[0].rows[0].sizes[0], Options())


def test_votes_are_dead_unless_node_is_candidate() -> None:
    votes = DeadVariable("node", "votes", "role", frozenset({"follower", "leader"}))
    answered = DeadVariable("node", "answered", "role", frozenset({"follower", "candidate"}))
    assert find_dead_variables(raft()) == (votes,)
    assert find_dead_variables(raft(claims=False)) == (votes, answered)  # some properties read it


def test_the_election_timer_is_always_armed_and_the_heartbeat_is_not() -> None:
    assert find_always_armed_timers(raft()) == {("node", "election")}


def test_requests_of_older_terms_are_dead() -> None:
    (found,) = find_dead_messages(raft())
    assert found.variables == ("term", "voted_for", "role")

    def is_dead(local: tuple[object, ...], message: str, sender: int, term: int) -> bool:
        packet = Packet(message, Name("node", sender), Name("node", 0), (term,))
        return packet in found.dead.get((0, local), frozenset())

    assert is_dead((2, None, "follower"), "request_vote", 1, 1)
    assert not is_dead((1, None, "follower"), "request_vote", 1, 2)
    # A vote for another candidate in this term is final, but the same candidate may ask again.
    assert is_dead((2, 2, "follower"), "request_vote", 1, 2)
    assert not is_dead((2, 1, "follower"), "request_vote", 1, 2)
    # A vote counts for a candidate of its term, and a leader is none any more in that term.
    assert not is_dead((1, 0, "candidate"), "vote", 1, 1)
    assert is_dead((1, 0, "leader"), "vote", 1, 1)
    assert not is_dead((1, 0, "candidate"), "vote", 1, 2)


WIDE = """
protocol wide

process node:
    term: nat = 0

message hello(PARAMETERS)

action greet:
    term := term + 1
    broadcast hello(ARGUMENTS)

on hello(NAMES) from other if term == 0:
    term := 1

safety small: term >= 0

check quick: 2 nodes, term <= BOUND
"""


@pytest.mark.parametrize(
    ("parameters", "arguments", "names", "bound", "kept"),
    [
        ("n: int 0..2", "1", "n", 999_999_999, ""),  # nothing depends on the term
        (
            "n: int 0..999999999, m: bool",
            "1, true",
            "n, m",
            1,
            "one process can receive 2,000,000,000 different messages, which is too many to analyse",
        ),
        ("n: nat", "term", "n", 100, "the analysis takes too long"),
    ],
)
def test_dead_message_analysis_is_skipped_over_budget(
    parameters: str, arguments: str, names: str, bound: int, kept: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("oneleader.modelcheck.analysis.dead_messages.BUDGET_STEPS", 10_000)
    text = WIDE.replace("PARAMETERS", parameters).replace("ARGUMENTS", arguments).replace("NAMES", names)
    reductions = compute_reductions(small(text.replace("BOUND", str(bound))))
    assert reductions.left_out == ((f"dead messages off for node: {kept}",) if kept else ())


def test_analysis_timeout_leaves_only_symmetry_reduction() -> None:
    reductions = compute_reductions(raft(), seconds=1e-9)
    assert reductions.names == {SYMMETRY}
    assert reductions.left_out == (
        "dead variables off: the analysis takes too long",
        "timers that are always armed off: the analysis takes too long",
        "dead messages off for node: the analysis takes too long",
    )


VOLATILE_TERM = """
protocol volatile_term

process node:
    term: nat = 0

message hello(term: nat)

faults: FAULTS

action greet:
    term := term + 1
    broadcast hello(term)

on hello(t) from other if t > term:
    term := t

safety small: term <= 9

check quick: 2 nodes, term <= 2
"""


def test_restart_of_volatile_state_revives_dead_messages() -> None:
    for faults, expected in (("none", True), ("restart", False)):
        (found,) = find_dead_messages(small(VOLATILE_TERM.replace("FAULTS", faults)))
        packet = Packet("hello", Name("node", 1), Name("node", 0), (1,))
        assert (packet in found.dead.get((0, (2,)), frozenset())) is expected


READ_BY_PROPERTY = """
protocol read_by_property

process node:
    role: idle | busy = idle
    helper: node? = none

message ask()

action begin if role == idle:
    role := busy
    helper := none
    broadcast ask()

on ask() from asker if role == busy:
    helper := asker
    role := idle

PROPERTY

check quick: 2 nodes
"""


@pytest.mark.parametrize(
    ("claim", "expected"),
    [
        # Nothing reads the helper at all, then a property does.
        ("safety nothing: role in {idle, busy}", {"idle", "busy"}),
        ("safety nobody: role == idle or helper == none", set()),
    ],
)
def test_variable_read_by_property_is_not_dead(claim: str, expected: set[str]) -> None:
    found = find_dead_variables(small(READ_BY_PROPERTY.replace("PROPERTY", claim)))
    dead = {value for one in found if one.variable == "helper" for value in one.values}
    assert dead == expected


CARRIED = """
protocol carried

process node:
    role: idle | asked | done = idle
    helper: node? = none
    friend: node? = none

message ask()

action begin if role == idle:
    role := asked
    broadcast ask()

on ask() from asker if role == idle:
    helper := asker

action finish if role == asked:
    friend := helper
    role := done

safety friends: friend != self

check quick: 2 nodes
"""


def test_variable_is_live_if_its_value_reaches_a_later_read() -> None:
    dead = {value for one in find_dead_variables(small(CARRIED)) if one.variable == "helper" for value in one.values}
    assert dead == {"done"}


@pytest.mark.exhaustive_cases("wanted0", "wanted1", "wanted2", "wanted3")
@pytest.mark.parametrize("wanted", [{DEAD_VARIABLES}, {DEAD_MESSAGES}, {ALWAYS_ARMED}, {SYMMETRY}, ALL])
def test_each_reduction_keeps_verdict_witnesses_and_coverage(wanted: set[str]) -> None:
    plain = explore(raft(), Options(choice=EngineOptions(reductions=frozenset())))
    reduced = explore(raft(), Options(choice=EngineOptions(reductions=frozenset(wanted))))
    assert plain.outcome is not None
    assert reduced.outcome is not None
    assert reduced.answer is plain.answer
    assert reduced.outcome.covered == plain.outcome.covered
    assert reduced.outcome.reached == plain.outcome.reached
    assert [(hit.checked, hit.length) for hit in reduced.outcome.hits] == [
        (hit.checked, hit.length) for hit in plain.outcome.hits
    ]
    assert reduced.outcome.states <= plain.outcome.states


def test_reductions_shrink_the_state_space() -> None:
    oracle, _ = load(ROOT / "tests" / "oracles" / "raft_election.elect")
    of = build_models(oracle, check_from("3 nodes, term <= 2", oracle, "test"), Options())[0]
    counts = {}
    for wanted in (frozenset[str](), {DEAD_VARIABLES}, {DEAD_MESSAGES}, {SYMMETRY}, ALL):
        outcome = explore(of, Options(choice=EngineOptions(reductions=frozenset(wanted)))).outcome
        assert outcome is not None
        counts[frozenset(wanted)] = outcome.states
    assert len(set(counts.values())) == len(counts)
    assert max(counts, key=lambda wanted: counts[wanted]) == frozenset()
    assert min(counts, key=lambda wanted: counts[wanted]) == ALL


@pytest.mark.parametrize("name", ["raft", "paxos", "viewstamped"])
@pytest.mark.parametrize("covers", [True, False])
def test_dead_messages_derived_by_symmetry_match_direct_analysis(name, covers, monkeypatch):
    protocol, _ = load(ROOT / "spec" / "protocols" / f"{name}.elect")
    model = build_models(protocol, protocol.checks[0], Options())[0]
    model = replace(model, protocol=replace(model.protocol, properties=()))
    derived = find_dead_messages(model, covers=covers)
    assert any(of_kind.dead for of_kind in derived)
    monkeypatch.setattr("oneleader.modelcheck.analysis.dead_messages.begin_alike", lambda *_: False)
    assert find_dead_messages(model, covers=covers) == derived
