"""Every option of `check` that shapes a search reaches the search of every kind of property."""

import json

import pytest

from oneleader.cli.checking.check import REDUCTIONS
from oneleader.modelcheck.base.store import earlier_runs
from oneleader.modelcheck.liveness.graphs import compilation, packed_graph
from oneleader.modelcheck.native.compilation import precompile
from oneleader.modelcheck.search.safety import engines
from oneleader.spec.protocol import FaultKind, PropertyKind
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler]

SPEC = """\
protocol duty
process node:
    on_duty: bool = false
    timer rest: 1 s
message hello()
timed: tick 1 s, delay 1 s
network: loss
faults: none
fairness: weak delivery
on start:
    reset rest
on timeout rest:
    on_duty := true
    broadcast hello()
on hello() from other:
    on_duty := true
safety by_safety: on_duty or not on_duty
invariant by_invariant: on_duty or not on_duty
step by_step: on_duty implies next(on_duty) or not next(on_duty)
reachable by_reachable: on_duty
recovers by_recovers: exists n in node: n.on_duty
recovers by_recovers_within with a quorum within 5 s: exists n in node: n.on_duty
leads_to by_leads_to: true ~> exists n in node: n.on_duty
stays by_stays: on_duty
stays by_stays_with_a_quorum with a quorum within 1 s: on_duty
check quick: 2 nodes, channel <= 1
"""
PROPERTIES = [line.split()[1].rstrip(":") for line in SPEC.splitlines() if " by_" in line]
LIVENESS = PROPERTIES[4:]


@pytest.fixture
def check(tmp_path, monkeypatch):
    """Return a function that checks one property, and returns the JSON of the exploration."""
    monkeypatch.setenv(earlier_runs.REUSE_VARIABLE, "0")
    (tmp_path / "duty.elect").write_text(SPEC, encoding="utf-8")

    def run(name, *options):
        result = run_cli("check", str(tmp_path / "duty.elect"), "--json", "-p", name, *options)
        (exploration,) = json.loads(result.stdout)["explorations"]
        return exploration

    return run


def record_calls(monkeypatch, module, name):
    calls, original = [], getattr(module, name)
    monkeypatch.setattr(module, name, lambda *args, **kwargs: calls.append(args) or original(*args, **kwargs))
    return calls


def test_spec_has_every_kind_of_property():
    assert {kind.value for kind in PropertyKind} <= {name.removeprefix("by_") for name in PROPERTIES}


@pytest.mark.parametrize("name", PROPERTIES)
def test_options_reach_the_native_search(name, check, monkeypatch):
    analyses = record_calls(monkeypatch, precompile, "compute_reductions")
    graphs = record_calls(monkeypatch, packed_graph, "byref")  # each graph passes its limits to C
    monkeypatch.setattr(compilation, "request_check", lambda *_: None)  # Its graphs of one state are no searches.
    without = [word for reduction in REDUCTIONS for word in ("--without", reduction)]
    model_options = ("--network", "reliable", "--faults", "restart", "--fairness", "weak timeout, weak delivery")
    check(name, *without, *model_options, "--timed", "rest 2 s", "--memory", "300M", "--time", "500")
    analyses = analyses[1:] if name in LIVENESS else analyses  # The safety search comes first.
    assert analyses
    for model, wanted, *_ in analyses:
        assert not wanted & set(REDUCTIONS.values())
        assert model.network.loss == (name == "by_stays_with_a_quorum")  # it lets the links outside the quorum fail
        assert model.fault(FaultKind.RESTART) is not None
        assert len(model.protocol.fairness.promises) == 2
        assert model.protocol.timing.timers == (("rest", 2000, 2000),)
    limits = [value for (value,) in graphs if isinstance(value, packed_graph.SearchOptions)]
    assert bool(limits) == (name in LIVENESS)
    assert all(each.memory_bytes == 300 * 2**20 and 0 < each.seconds <= 500 for each in limits)


@pytest.mark.parametrize("name", PROPERTIES)
def test_python_engine_compiles_nothing(name, check, monkeypatch):
    compiled = [record_calls(monkeypatch, module, "emit") for module in (compilation, engines)]
    exploration = check(name, "--engine", "python")
    assert (exploration["engine"], len(exploration["future"])) == ("python", int(name in LIVENESS))
    assert compiled == [[], []]


def test_leads_to_explores_more_states_without_reductions(monkeypatch):
    monkeypatch.setenv(earlier_runs.REUSE_VARIABLE, "0")
    command = ("check", "raft", "--within", "3 nodes, term <= 1", "-p", "there_is_a_leader", "--json")
    results = [run_cli(*command, *more) for more in ((), ("--without", "dead-messages", "--without", "always-armed"))]
    assert [json.loads(result.stdout)["explorations"][0]["future"][0]["states"] for result in results] == [182, 324]
