"""Partial-order reduction agrees with the full search and the reference semantics on random protocols.

A random protocol has few properties, and most are false at once. Each therefore gets many more, which describe the
states of several processes before and after a step. Some of those states are reached late, and some never.
"""

import re
from dataclasses import replace
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.analysis.dead_messages import observes_network
from oneleader.modelcheck.analysis.reductions import ALL, SYMMETRY
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.engine import build_explorer
from oneleader.modelcheck.native.compilation import build
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.sharded.search import Distribution
from oneleader.modelcheck.sharded.worker_pool import LocalPool
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.properties.engines_support import drawn, everything, referred
from tests.properties.partial_order_support import commuting_models, draw_claim, hold_against
from tests.properties.protocols import Explored
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]


@settings(drawn, max_examples=examples(3))
@given(commuting_models(400))
def test_por_matches_reference(found: Explored) -> None:
    assert hold_against(found.model, referred(found), ALL) <= len(found.graph.successors)


@settings(drawn, max_examples=examples(60))
@given(commuting_models(), st.sampled_from([ALL, ALL - {SYMMETRY}, frozenset()]))
def test_por_matches_reference_with_fewer_reductions(found: Explored, wanted: frozenset[str]) -> None:
    hold_against(found.model, referred(found), wanted)


@pytest.mark.gate_cases("paxos-3 nodes, promised.round <= 2-restart")
@pytest.mark.parametrize(
    ("name", "row", "faults"),
    [
        ("raft", "3 nodes, term <= 3", "restart"),
        ("raft", "4 nodes, term <= 2", "crash"),
        ("raft", "3 nodes, term <= 2", "disk loss up to 1, restart up to 1"),
        ("prevote", "3 nodes, term <= 2", "restart"),
        ("production", "3 nodes, term <= 2", "restart"),
        ("production", "2 nodes, term <= 1", "disk loss"),
        ("paxos", "3 nodes, promised.round <= 2", "restart"),
        ("viewstamped", "3 replicas, round <= 0", "restart"),
        ("zookeeper_election", "2 servers, round <= 2, accepted_epoch <= 2", "restart"),
        ("raft_log", "2 nodes, term <= 2", "crash"),
        ("production_members", "2 nodes, term <= 2, version <= 1", "restart"),
    ],
)
def test_por_matches_full_search_on_builtin_specs(name, row, faults, monkeypatch) -> None:
    """They go deeper than what is drawn, and have circles."""
    monkeypatch.setattr(build, "FLAGS", (*build.FLAGS, "-O1"))
    path, chance = ROOT / "spec" / "protocols" / f"{name}.elect", Random(row + faults)
    text = re.sub(r"^faults: .*", f"faults: {faults}", path.read_text(encoding="utf-8"), flags=re.MULTILINE)
    protocol, _ = check(Source(str(path), text))
    protocol, _ = check(Source(str(path), text + "".join(draw_claim(protocol, number, chance) for number in range(60))))
    model = build_models(protocol, check_from(row, protocol, "row"), Options())[0]
    unseeing = tuple(one for one in model.protocol.properties if not observes_network((one,)))
    model = replace(model, protocol=replace(model.protocol, properties=unseeing))
    full = everything(build_explorer(model))
    assert len(full.hits) < len(unseeing)
    assert hold_against(model, full, ALL) < full.states


@settings(drawn, max_examples=examples(10))
@given(commuting_models(), st.integers(1, 3))
def test_por_verdict_and_trace_match_plain_and_sharded_search(found: Explored, workers: int) -> None:
    """All that is violated is left out, and then all but one."""
    wrong = [
        hit.checked.name for hit in sorted(everything(build_explorer(found.model)).violations, key=lambda h: -h.length)
    ]
    names = {claim.name for claim in found.model.protocol.properties if claim.name.startswith("aimed")}
    for only in (names - set(wrong), names - set(wrong[1:])):
        model = replace(found.model, only=frozenset(only))
        plain = explore(model, Options(choice=EngineOptions(reduced_after=None)))
        early = Options(choice=EngineOptions(reduced_after=1))
        reduced = explore(model, early)
        with LocalPool(1, workers) as team:
            parted = explore(model, replace(early, limits=Limits(memory_bytes=1), distribution=Distribution(team)))
        for other in (reduced, parted):
            assert (other.answer, other.reason, other.trace) == (plain.answer, plain.reason, plain.trace)
            assert [one.result for one in other.properties] == [one.result for one in plain.properties]
        assert replace(parted.outcome, seconds=0, bytes=0) == replace(reduced.outcome, seconds=0, bytes=0)
