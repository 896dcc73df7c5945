"""Rumur finds in the exports of the shipped specs what their checks promise."""

from pathlib import Path

import pytest

from oneleader.addons.export.murphi.program import export_murphi
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.engine import NativeSearch, build_explorer
from oneleader.spec.protocol import PropertyKind
from oneleader.spec.typechecking.typecheck import load
from tests.addons.export.murphi_specs_support import SMALLER, SMALLER_ROWS, build_quick_model, model_of_broken
from tests.exported import SHIPPED, UNTIMED
from tests.spec.broken_support import promised, untimed_names
from tests.support.rumur import run_rumur

pytestmark = [pytest.mark.slow, pytest.mark.external("rumur")]


@pytest.mark.exhaustive_cases("new_leader_reads_early", "stale_candidate_wins")
@pytest.mark.parametrize("name", untimed_names())
def test_rumur_finds_documented_violation_in_broken_specs(name: str) -> None:
    result = run_rumur(export_murphi(model_of_broken(name), symmetry=True), symmetry=True)
    assert (result.violated, result.length) == (promised(name).violated, promised(name).length), result.message


WITHOUT = (SHIPPED / "members.elect", SHIPPED / "production_members.elect")
"""Their messages carry sets, which a scalarset does not allow."""


# Of the specs with time, the others take Rumur too long.
@pytest.mark.exhaustive_cases("production_register")
@pytest.mark.parametrize(
    "path", [*(path for path in UNTIMED if path not in WITHOUT), SHIPPED / "lease.elect"], ids=lambda path: path.stem
)
def test_rumur_confirms_builtin_specs(path: Path) -> None:
    protocol, _ = load(path)
    model = build_quick_model(protocol)
    result = run_rumur(export_murphi(model, symmetry=True), symmetry=True)
    native = build_explorer(model, Reductions(symmetry=any(not kind.ordered for kind in protocol.kinds)))
    with NativeSearch(native, Limits()) as search:
        outcome = search.run()
    witnessed = {hit.checked.name for hit in outcome.witnesses}
    wanted = {prop.name for prop in protocol.properties if prop.kind is PropertyKind.REACHABLE}
    # A smaller instance need not have all witnesses, and then says so with an error.
    assert set(result.uncovered) == wanted - witnessed
    assert not outcome.violations
    assert not result.violated or result.uncovered, result.message
    assert result.states == outcome.states
    assert not result.uncovered or path.stem in SMALLER | SMALLER_ROWS
