"""The shipped protocols: what each of them promises holds, and nothing in them is idle."""

import re

import msgspec
import pytest

from oneleader.addons.export.murphi.program import export_murphi
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Result, Verdict
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.runtime.protocol.steps import Reset
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check, load
from tests.paths import ROOT
from tests.spec.protocols_support import PROVED
from tests.support.rumur import run_rumur

pytestmark = pytest.mark.slow

PROTOCOLS = ROOT / "spec" / "protocols"
QUICK_ONLY = {
    *("bully_timed", "client_go", "consul_lock", "curator_latch", "curator_selector", "etcd_election", "members"),
    *("patroni", "production", "redis_lock", "shedlock", "viewstamped", "zookeeper_election"),
    *("etcd_raft", "hashicorp_raft", "nats_raft", "priority", "production_register", "zookeeper_epochs"),
    "object_lease",
}
"""Those with no larger check."""
RECOVERY_IS_PROVED = {"quick": {"production_register"}, "full": {"paxos", "prevote", "production_members"}}
"""For each check, the specs that need a recovery proof, as the command line uses, to finish in reasonable time."""
WITHOUT_TOKENS = {"bully_timed": "one_coordinator", "redlock": "one_works"}
"""Elections after which nobody has a number to lead with, and the property that says that one leads."""


def names() -> list[str]:
    return sorted(path.stem for path in PROTOCOLS.glob("*.elect"))


def verdict(name: str, check: str, engine: EngineKind = EngineKind.AUTO) -> Verdict:
    protocol, _ = load(PROTOCOLS / f"{name}.elect")
    (wanted,) = (found for found in protocol.checks if found.name == check)
    prover = ScheduleProver() if name in RECOVERY_IS_PROVED[check] else None
    return run_check(protocol, wanted, Options(Limits(threads=2), EngineOptions(engine), recovery_prover=prover))


def test_etcd_leader_does_not_adopt_waiting_key() -> None:
    """It has asked twice, and is given a second key once the first is gone: that takes a third revision."""
    protocol, _ = load(PROTOCOLS / "etcd_election.elect")
    row = check_from("2 clients, 1 server, revision <= 3, channel <= 1", protocol, "row")
    options = Options(Limits(threads=2), only=frozenset({"who_waits_does_not_lead"}))
    assert run_check(protocol, row, options).answer is Answer.HOLDS


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_prevote_recovers_within_three_terms_without_a_proof() -> None:
    protocol, _ = load(PROTOCOLS / "prevote.elect")
    row = check_from("3 nodes, term <= 3", protocol, "row")
    assert run_check(protocol, row, Options(Limits(threads=2))).answer is Answer.HOLDS


def test_builtin_specs_include_core_protocols() -> None:
    assert {"lock_service", "prevote", "raft", "ring"} <= set(names())


def test_readme_table_lists_every_builtin_spec() -> None:
    table = (PROTOCOLS / "README.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| \[(\w+)\]\((\w+)\.elect\) \| .+ \| (.+) \|$", table, re.MULTILINE)
    assert [(name, file) for name, file, _ in rows] == [(name, name) for name in names()]
    assert {name for name, _, proved in rows if proved == "any number"} == {*PROVED, "production_register"}


@pytest.mark.parametrize("name", names())
def test_builtin_spec_matches_filename_and_has_no_warnings(name: str) -> None:
    protocol, warnings = load(PROTOCOLS / f"{name}.elect")
    assert protocol.name == name
    assert not warnings


@pytest.mark.gate_cases(
    "job_claim", "lock_service", "paxos", "raft", "redis_sentinel", "ring", "session_queue", "witness"
)
@pytest.mark.parametrize("name", names())
def test_the_quick_check_holds(name: str) -> None:
    result = verdict(name, "quick")
    assert result.answer is Answer.HOLDS, result.reason
    assert result.coverage.complete and result.coverage.taken == result.coverage.total
    if name not in WITHOUT_TOKENS:
        results = {found.name: found.result for found in result.explorations[0].properties}
        assert results["one_leader_per_token"] is Result.HOLDS
        assert results["token_never_goes_backwards"] is Result.HOLDS
        # The safety properties would also hold for a protocol in which nobody leads.
        assert Result.WITNESSED in results.values()


@pytest.mark.gate_cases("ring", "session_queue")
@pytest.mark.parametrize("name", [name for name in names() if name not in QUICK_ONLY])
def test_the_full_check_holds(name: str) -> None:
    result = verdict(name, "full")
    assert result.answer is Answer.HOLDS, result.reason


@pytest.mark.parametrize(("name", "claim"), WITHOUT_TOKENS.items())
def test_tokenless_spec_has_one_leader_at_a_time(name: str, claim: str) -> None:
    protocol, _ = load(PROTOCOLS / f"{name}.elect")
    explorations = verdict(name, "quick").explorations
    results = {(found.name, found.result) for one in explorations for found in one.properties}
    assert protocol.leader is None
    assert (claim, Result.HOLDS) in results and (claim, Result.VIOLATED) not in results
    assert any(result is Result.WITNESSED for _, result in results)


def test_both_engines_count_the_same_states_of_the_ring() -> None:
    """The ring is ordered, so that neither symmetry nor anything else makes one state of two."""
    native, plain = verdict("ring", "quick"), verdict("ring", "quick", EngineKind.PYTHON)
    assert [exploration.outcome.levels for exploration in native.explorations if exploration.outcome] == [
        exploration.outcome.levels for exploration in plain.explorations if exploration.outcome
    ]


def test_small_rings_have_a_leader_too() -> None:
    """A ring of one is its own neighbour."""
    protocol, _ = load(PROTOCOLS / "ring.elect")
    result = run_check(
        protocol, check_from("1, 2, 3 nodes, channel <= 2", protocol, "test"), Options(Limits(threads=2))
    )
    leads = [
        found.result
        for exploration in result.explorations
        for found in exploration.properties
        if found.name == "someone_leads"
    ]
    assert leads == [Result.WITNESSED] * 3


@pytest.mark.external("rumur")
@pytest.mark.parametrize(
    ("name", "row"),
    [
        ("lock_service", "2 clients, 1 lock_service, 1 storage, last_token <= 2, channel <= 1"),
        ("prevote", "2 nodes, term <= 2"),
        ("raft", "3 nodes, term <= 1"),
        ("ring", "5 nodes, channel <= 2"),
    ],
)
def test_rumur_counts_the_same_states(name: str, row: str) -> None:
    """All of them: without symmetry, and without taking states for one another that differ in what is dead."""
    protocol, _ = load(PROTOCOLS / f"{name}.elect")
    options = Options(Limits(threads=2), EngineOptions(EngineKind.NATIVE, frozenset()))
    (exploration,) = run_check(protocol, check_from(row, protocol, "test"), options).explorations
    assert exploration.outcome is not None
    result = run_rumur(export_murphi(exploration.model))
    assert result.states == exploration.outcome.states, result.message


def test_prevote_without_newer_term_reply_blocks_election() -> None:
    """As Raft's PreVote was published, nobody tells it: the others neither follow it nor can be elected."""
    text = (PROTOCOLS / "prevote.elect").read_text(encoding="utf-8")
    deaf = text.replace("    send newer(term) to stale_leader\n", "    pass\n")
    assert deaf != text
    protocol, _ = check(Source("deaf.elect", deaf))
    row = check_from("3 nodes, term <= 2", protocol, "test")
    only = frozenset({"a_leader_is_followed"})
    (found,) = run_check(protocol, row, Options(only=only)).explorations
    assert found.answer is Answer.VIOLATED
    assert found.trace is not None and len(found.trace) == 9 and is_behaviour(found.trace)


def test_membership_change_resets_leader_election_timer() -> None:
    """No check sees it, as the timer is always armed; but a leader whose timer was about to run out would give up."""
    spec, _ = load(PROTOCOLS / "production_members.elect")
    with load_modules(spec, {one.name: one.text for one in generate_package(spec)}) as modules:
        node, three = modules["node"], frozenset(range(3))
        everyone = {"node": three, "founders": three}
        leading = msgspec.structs.replace(node.initial(everyone), term=1, role="leader", backers=three)
        assert Reset("election") in node.remove(0, everyone, leading, 2).effects
