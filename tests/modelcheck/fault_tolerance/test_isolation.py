"""Sides that can never elect: what is shown is true, and enough is shown."""

import pytest

from oneleader.modelcheck.fault_tolerance.isolation import never_elects
from oneleader.modelcheck.fault_tolerance.reference import (
    ElectionOutcome,
    ElectionSearch,
    ReferenceEngine,
    impose_scenario,
)
from oneleader.modelcheck.fault_tolerance.scenarios import (
    iter_crash_scenarios,
    iter_partition_scenarios,
    iter_scenarios,
)
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT

pytestmark = pytest.mark.slow

SPECS = ROOT / "spec"
SHIPPED = {
    "protocols/raft": "2 nodes, term <= 1",
    "protocols/prevote": "2 nodes, term <= 1",
    "protocols/ring": "3 nodes, channel <= 1",
    "protocols/lock_service": "2 clients, 1 lock_service, 1 storage, last_token <= 1, channel <= 1",
}
TEXTS = {path.stem: path.read_text(encoding="utf-8") for path in sorted((SPECS / "broken").glob("*.elect"))}
BROKEN = {
    name: "2 nodes, term <= 1" + (", stored <= 1" if "stored <= " in text else "")
    for name, text in TEXTS.items()
    if "\ntimed" not in text and "term: nat" in text and "votes: nat" not in text
}
ALL = {**SHIPPED, **{f"broken/{name}": row for name, row in BROKEN.items()}}


def model(name: str, row: str) -> tuple[Model, ReferenceEngine]:
    protocol, _ = load(SPECS / f"{name}.elect")
    bounds = check_from(row, protocol, "test").rows[0]
    return build_model(protocol, bounds, bounds.sizes[0], Options()), ReferenceEngine(protocol, bounds, further=1)


@pytest.mark.exhaustive_cases("broken/new_leader_reads_early", "broken/stale_candidate_wins")
@pytest.mark.parametrize("name", ALL)
def test_never_elects_agrees_with_bounded_search(name: str) -> None:
    """The search with bounds finds no election from the initial state on such a side."""
    of, reference = model(name, ALL[name])
    start = take_initial_step(of).state
    assert start is not None
    shown = 0
    for scenario in iter_scenarios(of.protocol, of.sizes):
        for side in scenario.sides:
            one = impose_scenario(of, start, side)
            if never_elects(of, side, one.state):
                shown += 1
                assert ElectionSearch(reference._further(of.sizes), side).find_election(one) is not ElectionOutcome.YES
    if name in SHIPPED:
        assert shown


@pytest.mark.parametrize(("name", "nodes"), [("raft", 3), ("raft", 4), ("raft", 9), ("prevote", 3), ("prevote", 4)])
def test_never_elects_holds_exactly_for_minorities(name: str, nodes: int) -> None:
    """One side of each size, the others down or cut off. What the terms are plays no part in it."""
    of, _ = model(f"protocols/{name}", f"{nodes} nodes, term <= 1")
    start = take_initial_step(of).state
    assert start is not None
    two_sides = [scenario for scenario in iter_partition_scenarios(of.protocol, of.sizes) if len(scenario.sides) == 2]
    for scenario in [*iter_crash_scenarios(of.protocol, of.sizes), *two_sides]:
        for side in scenario.sides:
            if scenario.down or len(scenario.sides) == 2:
                shown = never_elects(of, side, impose_scenario(of, start, side).state)
                assert shown == (2 * len(side) <= nodes)
