"""TLC finds in the exports of the shipped specs what their checks promise."""

from pathlib import Path

import pytest

from oneleader.addons.export.tla.module import export_tla
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits, Outcome
from oneleader.modelcheck.native.bindings.engine import NativeSearch, build_explorer
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from, parse_network
from oneleader.spec.typechecking.typecheck import check, load
from tests.addons.export.murphi_specs_support import build_quick_model, model_of_broken
from tests.exported import SHIPPED, UNTIMED
from tests.spec.broken_support import promised, untimed_names
from tests.support.tlc import run_tlc

pytestmark = [pytest.mark.slow, pytest.mark.external("tlc")]

PRODUCTION_MEMBERS = SHIPPED / "production_members.elect"
MEMBERSHIP_CHANGES = """
reachable added: exists a, b in node: a.version == 1 and b.version == 0 and size(a.members) > size(b.members)
reachable removed: exists a, b in node: a.version == 2 and b.version == 1 and size(a.members) < size(b.members)
"""


@pytest.mark.exhaustive_cases("new_leader_reads_early", "stale_candidate_wins")
@pytest.mark.parametrize("name", untimed_names())
def test_tlc_finds_documented_violation_in_broken_specs(name: str) -> None:
    result = run_tlc(*export_tla(model_of_broken(name), symmetry=True))
    assert (result.violated, result.length) == (promised(name).violated, promised(name).length), result.output


def compare_with_tlc(model: Model) -> Outcome:
    """Assert that TLC finds no violation and as many states as the native search, and return the native outcome."""
    result = run_tlc(*export_tla(model, symmetry=True))
    assert not result.violated, result.output
    native = build_explorer(model, Reductions(symmetry=any(not kind.ordered for kind in model.protocol.kinds)))
    with NativeSearch(native, Limits()) as search:
        outcome = search.run()
    assert result.states == outcome.states
    return outcome


@pytest.mark.exhaustive_cases("production_register")
@pytest.mark.parametrize("path", [path for path in UNTIMED if path != PRODUCTION_MEMBERS], ids=lambda path: path.stem)
def test_tlc_confirms_builtin_specs(path: Path) -> None:
    compare_with_tlc(build_quick_model(load(path)[0]))


@pytest.mark.parametrize(
    ("row", "network", "changes"),
    [
        ("2 nodes, 1 founders, term <= 2, version <= 1", "loss, duplication, reordering", {"added"}),
        (
            "3 nodes, 2 founders, term <= 1, version <= 2, channel <= 1, without restart",
            "reliable",
            {"added", "removed"},
        ),
    ],
    ids=["with faults", "add and remove"],
)
@pytest.mark.timeout(3600)  # Without a record, TLC needs several CPU minutes for 200,000 states.
def test_production_members_holds_across_membership_changes(row: str, network: str, changes: set[str]) -> None:
    """The spec's quick check has millions of states, and two nodes that are both founders can never change members."""
    protocol, _ = check(Source(PRODUCTION_MEMBERS.name, PRODUCTION_MEMBERS.read_text("utf-8") + MEMBERSHIP_CHANGES))
    options = Options(network=parse_network(network, protocol, "network"))
    outcome = compare_with_tlc(build_models(protocol, check_from(row, protocol, "row"), options)[0])
    assert changes <= {hit.checked.name for hit in outcome.witnesses}
