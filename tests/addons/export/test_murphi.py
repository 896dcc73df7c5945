"""Rumur finds in our exports what the reference semantics finds in the protocol."""

from dataclasses import replace
from pathlib import Path

import pytest

from oneleader import api
from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.murphi.program import export_murphi
from oneleader.modelcheck.evidence.outcome import Limits, Outcome
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Fault, FaultKind
from tests.addons.export.reference_support import count_reference_states
from tests.exported import (
    BAG,
    FAILURES,
    LOCKS,
    ORACLES,
    PARTS,
    QUEUES,
    RING,
    SHIPPED,
    fails,
    model_of,
    model_of_file,
    with_network,
)
from tests.golden import assert_golden
from tests.support.rumur import RumurResult, read_result, run_rumur

GOLDEN = Path(__file__).parent / "golden"

AGREEING = {
    "oracle": model_of_file(ORACLES / "raft_election.elect", "quick"),
    "raft": replace(model_of_file(SHIPPED / "raft.elect", "quick"), sizes=(2,)),
    "bag of one": model_of(BAG, "small"),
    "bag of two": model_of(BAG, "crowded"),
    "queues": model_of(with_network(QUEUES, "reliable"), "small"),
    "queues as a bag": model_of(with_network(QUEUES, "reordering"), "small"),
    "queues as a set": model_of(with_network(QUEUES, "duplication, reordering"), "small"),
    "ring": model_of(with_network(RING, "loss"), "larger"),
    "ring with duplicates": model_of(with_network(RING, "duplication"), "small"),
    "parts with queues": model_of(with_network(PARTS, "loss, duplication"), "small"),
    "parts with a bag": model_of(with_network(PARTS, "loss, reordering"), "small"),
    "parts with a set": model_of(with_network(PARTS, "loss, duplication, reordering"), "small"),
    "locks": model_of(LOCKS.replace("DISK", "0"), "small"),
}
PARTITIONED = replace(
    model_of(with_network(RING, "reliable"), "larger"), faults=(Fault(FaultKind.PARTITION), Fault(FaultKind.CRASH, 1))
)
SPLIT = replace(model_of(BAG, "three"), faults=(Fault(FaultKind.PARTITION, 2),), channel=1)


def run_search(model: Model) -> Outcome:
    return PythonSearch(model, Limits()).run()


def assert_same_states(model: Model, symmetry: bool) -> RumurResult:
    result = run_rumur(export_murphi(model, symmetry), symmetry)
    assert not result.violated or result.uncovered, result.message
    assert result.states == count_reference_states(model, symmetry), result.message
    return result


@pytest.mark.external("rumur")
@pytest.mark.parametrize("name", AGREEING)
def test_rumur_finds_same_states(name: str) -> None:
    model = AGREEING[name]
    result = assert_same_states(model, symmetry=False)
    outcome = run_search(model)
    assert not outcome.violations
    witnessed = {hit.checked.name for hit in outcome.witnesses}
    wanted = {prop.name for prop in model.protocol.properties if prop.kind.value == "reachable"}
    assert set(result.uncovered) == wanted - witnessed


@pytest.mark.external("rumur")
@pytest.mark.parametrize("name", [name for name in AGREEING if "ring" not in name and "a set" not in name])
def test_rumur_finds_same_states_with_symmetry(name: str) -> None:
    if name == "queues as a bag" or name == "parts with a bag":
        with pytest.raises(InexpressibleError, match="set or map"):
            export_murphi(AGREEING[name], symmetry=True)
        return
    assert_same_states(AGREEING[name], symmetry=True)


@pytest.mark.external("rumur")
def test_rumur_agrees_on_partitioned_ordered_ring() -> None:
    assert_same_states(PARTITIONED, symmetry=False)


@pytest.mark.external("rumur")
@pytest.mark.parametrize("symmetry", [False, True])
def test_rumur_agrees_on_bounded_partitions(symmetry: bool) -> None:
    assert_same_states(SPLIT, symmetry)


@pytest.mark.external("rumur")
@pytest.mark.parametrize("symmetry", [False, True])
@pytest.mark.parametrize("name", [*FAILURES, "disk loss"])
def test_rumur_finds_same_shortest_violation(name: str, symmetry: bool) -> None:
    model = model_of(LOCKS.replace("DISK", "1") if name == "disk loss" else fails(name))
    outcome = run_search(model)
    result = run_rumur(export_murphi(model, symmetry), symmetry)
    if not outcome.violations:
        assert not result.violated
        return
    assert result.length == outcome.violations[0].length
    shortest = {hit.checked.name for hit in outcome.violations if hit.length == result.length}
    assert result.violated in shortest or ("failure" in shortest and "(line " in result.violated)


@pytest.mark.external("rumur")
@pytest.mark.parametrize(
    ("check", "sizes", "symmetry", "states"),
    [("full", (3,), False, 194_179), ("full", (3,), True, 32_514), ("full", (5,), True, 168)],
)
def test_rumur_state_counts_match_tlc_oracle(check: str, sizes: tuple[int, ...], symmetry: bool, states: int) -> None:
    """The counts of RaftElection.tla, measured with TLC: 3 nodes and 3 terms; 5 nodes and 1 term."""
    model = model_of_file(ORACLES / "raft_election.elect", check)
    terms = 3 if sizes == (3,) else 1
    caps = replace(
        model.caps,
        variables={("node", "term"): terms},
        arguments=dict.fromkeys(model.caps.arguments, terms),
        token=terms,
    )
    instance = replace(model, sizes=sizes, caps=caps)
    assert run_rumur(export_murphi(instance, symmetry), symmetry).states == states


def test_murphi_export_of_raft_matches_golden() -> None:
    text = export_murphi(AGREEING["oracle"], symmetry=True)
    assert_golden(GOLDEN / "raft_election.m", text.replace(str(ORACLES), "oracles"))


def test_symmetry_rejects_process_sets_in_messages() -> None:
    with pytest.raises(InexpressibleError) as refused:
        export_murphi(AGREEING["queues as a set"], symmetry=True)
    assert refused.value.construct == "a set or map of `node` in the message `item`"
    assert refused.value.span.line == 7


def test_murphi_export_rejects_zero_processes() -> None:
    with pytest.raises(InexpressibleError, match="the check has no process of this type"):
        export_murphi(replace(AGREEING["oracle"], sizes=(0,)))


def test_murphi_keywords_are_escaped() -> None:
    text = """
protocol names
process record:
    boolean: bool = false
    undefine: end | var = end
message rule(self_made: bool)
action clear if not boolean:
    boolean := true
    undefine := var
    broadcast rule(boolean)
check small: 2 records
"""
    instance = model_of(text.replace("action clear", "action put").replace("2 records", "2 record"))
    assert "record_2: 0..1;" in export_murphi(instance)


def test_rumur_output_is_parsed() -> None:
    output = (
        'The following is the error trace for the error:\n\n\tinvariant "never" failed\n\n'
        'Startstate "start" fired.\nRule "a" fired.\nRule "b", self: node_0 fired.\n'
        '\tcover "c" not hit\n\t7 states, 9 rules fired in 0s.\n'
    )
    found = read_result(output)
    assert (found.states, found.violated, found.length, found.uncovered) == (7, "never", 2, ("c",))


def test_step_property_may_compute_with_the_next_value():
    protocol = api.parse(
        "protocol p\nprocess node:\n    term: nat = 0\naction advance: term := term + 1\n"
        "step is_gradual: next(term) - 1 <= term\ncheck small: 2 nodes, term <= 2\n"
    )
    assert api.export(protocol, "murphi").files
