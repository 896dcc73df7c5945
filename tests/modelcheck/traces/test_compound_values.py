"""Runs show records and lists as a spec has them."""

import pytest

from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.traces.describe import describe_trace_step, start_scene
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

TEXT = """protocol p
type ballot = (round: nat, owner: node?)
process node:
    promised: ballot = (0, none)
    log: list 0..2 of nat = {}
    marks: map from node to bool = false
message tell(b: ballot, log: list 0..2 of nat, n: nat)
action stand if promised.round == 0:
    promised := (1, self)
    log := append(log, 7)
    marks[self] := true
    broadcast tell(promised, log, 3)
safety never: forall n in node: size(n.log) == 0
check small: 2 nodes
"""


def test_compound_values_are_shown_whole() -> None:
    protocol = check(Source("p", TEXT))[0]
    trace = run_check(protocol, protocol.checks[0], Options()).explorations[0].trace
    assert trace is not None
    assert start_scene(trace).changes == ("each node has promised = (0, none), log = [], marks = false for each node",)
    first = describe_trace_step(trace, 1, trace.start, trace.steps[0])
    assert first.changes == ("promised (0, none) -> (1, node1)", "log [] -> [7]", "marks[node1] false -> true")
    assert first.sends == ("sends tell((1, node1), [7], 3) to node2",)
