"""TLA+ exports of random protocols have the states, the orbits and the verdict of the reference semantics."""

import pytest
from hypothesis import HealthCheck, Phase, given, settings

from oneleader.addons.export.tla.module import export_tla
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.semantics.renaming import count_orbits
from tests.properties.protocols import Explored, models
from tests.support.profiles import examples
from tests.support.tlc import run_tlc

pytestmark = [pytest.mark.slow, pytest.mark.external("tlc")]


@given(models(limit=300))
@settings(
    max_examples=examples(12),
    deadline=None,
    phases=[phase for phase in Phase if phase is not Phase.shrink],
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
)
def test_tlc_agrees_on_random_specs(found: Explored) -> None:
    model = found.model
    expected = PythonSearch(model, Limits()).run().violations
    for symmetry in (False, True):
        module, configuration = export_tla(model, symmetry)
        result = run_tlc(module, configuration)
        assert bool(result.violated) == bool(expected), f"{result.output}\n{module}"
        if expected:
            failed = "(line " in result.violated
            assert failed or result.length == expected[0].length, f"{result.output}\n{module}"
        else:
            states = list(found.graph.successors)
            assert result.states == (count_orbits(model, states) if symmetry else len(states)), (
                f"{result.output}\n{module}"
            )
