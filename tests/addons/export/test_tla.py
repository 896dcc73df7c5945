"""TLC finds in our exports what the reference semantics finds in the protocol."""

from dataclasses import replace
from pathlib import Path

import pytest

from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.tla.module import export_tla
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import For, Self, Send
from oneleader.spec.types import ProcessType
from tests.addons.export.reference_support import count_reference_states
from tests.addons.export.tla_support import AGREEING, ORACLE
from tests.exported import (
    FAILURES,
    LOCKS,
    ORACLES,
    RING,
    fails,
    model_of,
    with_network,
)
from tests.golden import assert_golden
from tests.support.tlc import read_result, run_tlc

GOLDEN = Path(__file__).parent / "golden"


def assert_same(model: Model, symmetry: bool) -> None:
    result = run_tlc(*export_tla(model, symmetry))
    assert not result.violated, result.output
    assert result.states == count_reference_states(model, symmetry), result.output


@pytest.mark.external("tlc")
@pytest.mark.parametrize("symmetry", [False, True])
@pytest.mark.parametrize("name", AGREEING)
def test_tlc_finds_same_states(name: str, symmetry: bool) -> None:
    assert_same(AGREEING[name], symmetry)


@pytest.mark.external("tlc")
@pytest.mark.parametrize("name", FAILURES)
def test_tlc_finds_same_shortest_violation(name: str) -> None:
    model = model_of(fails(name))
    outcome = PythonSearch(model, Limits()).run()
    result = run_tlc(*export_tla(model))
    if not outcome.violations:
        assert not result.violated
        return
    failed = "(line " in result.violated
    assert failed or result.length == outcome.violations[0].length
    shortest = {hit.checked.name for hit in outcome.violations if hit.length == outcome.violations[0].length}
    assert ("failure" if failed else result.violated) in shortest


@pytest.mark.external("tlc")
def test_tlc_finds_witness_through_never_invariant() -> None:
    module, configuration = export_tla(model_of(with_network(RING, "reliable"), "small"))
    asked = configuration.replace("\\* To get a run that reaches the goal, add: INVARIANT", "INVARIANT")
    assert run_tlc(module, asked).violated == "never_someone_wins"


def test_tla_export_of_raft_matches_golden() -> None:
    module, configuration = export_tla(ORACLE, symmetry=True)
    assert_golden(GOLDEN / "raft_election.tla", module.replace(str(ORACLES), "oracles"))
    assert_golden(GOLDEN / "raft_election.cfg", configuration)


def test_tla_export_of_queues_matches_golden() -> None:
    module, configuration = export_tla(AGREEING["queues as a bag"])
    assert_golden(GOLDEN / "queues.tla", module)
    assert_golden(GOLDEN / "queues.cfg", configuration)


def test_process_model_values_are_untyped() -> None:
    """It would refuse to compare `c_client1` with a process of another letter, as in a network that is split."""
    letters = LOCKS.replace("DISK", "0").replace("client", "c_client")
    _, configuration = export_tla(model_of(letters, "small"))
    assert "c_client = {the_c_client1" in configuration


def test_tla_export_rejects_loop_sending_to_other_target() -> None:
    """The language does not allow it; a protocol made otherwise is refused."""
    text = """
protocol loops
process node:
    seen: set of node = {}
message hello(about: node)
network: reliable
on hello(p) from s:
    seen := seen + {s}
action tell:
    for n in node - {self}:
        send hello(n) to n
check small: 2 nodes, channel <= 1
"""
    model = model_of(text)
    *others, tell = model.protocol.handlers
    (loop,) = tell.body
    assert isinstance(loop, For)
    (send,) = loop.body
    assert isinstance(send, Send)
    astray = replace(tell, body=(replace(loop, body=(replace(send, receiver=Self(ProcessType("node"))),)),))
    instance = replace(model, protocol=replace(model.protocol, handlers=(*others, astray)))
    with pytest.raises(InexpressibleError, match="a loop can only send to its loop variable") as refused:
        export_tla(instance)
    assert refused.value.construct == "this `send` of `hello`"
    assert refused.value.span.line == 11


def test_helpers_used_only_by_properties_are_defined() -> None:
    text = """
protocol least
process node:
    a: int 0..2 = 0
action up if a < 2:
    a := a + 1
safety small: forall n in node: min(n.a, 1) <= max(n.a, 1)
check small: 2 nodes
"""
    module, _ = export_tla(model_of(text))
    assert "Minimum(r, l) ==" in module
    assert "Maximum(r, l) ==" in module


def test_tla_export_rejects_zero_processes() -> None:
    with pytest.raises(InexpressibleError, match="the check has no process of this type"):
        export_tla(replace(ORACLE, sizes=(0,)))


def test_tlc_output_is_parsed() -> None:
    output = (
        "Error: Invariant never is violated.\nError: The behavior up to this point is:\nState 1: <Initial predicate>\n"
        "State 2: <A line 1>\n\n9 states generated, 7 distinct states found, 0 states left on queue.\n"
    )
    found = read_result(output)
    assert (found.states, found.violated, found.length) == (7, "never", 1)
