"""Random specs with records, lists and options mean the same in their text, their typed form and every engine."""

import pytest

from oneleader import api
from oneleader.api.generating import generate_and_validate
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.engine import build_explorer
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.source_check.compare import compare_with_text
from oneleader.spec.diagnostics import SpecError
from tests.compiler import needs_compiler
from tests.properties import protocols
from tests.properties.compound_specs import write_spec
from tests.properties.engines_support import everything, lengths
from tests.properties.relation_support import Encoded
from tests.properties.test_unusual_constructs import compare_formulas

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

SHAKE = """input shake(k: int -1..1, who: node?):
    delta := k
    slot := k + 1
    boss := who
    peers := node
    log := append(first(log, 1), 1)
    broadcast note((k + 1, who), log, 1)
check small: 2 nodes, ballot <= 2, next_ballot <= 2, acked.round <= 2, seen <= 2
"""
"""Lets a short search reach many states."""


def compare_text(protocol, _seed):
    compare_with_text(protocol)
    return True


def compare_native_search(protocol, _seed):
    model = protocols.model_of(protocol)
    expected = PythonSearch(model, Limits(max_depth=2, stop_at_violation=False)).run()
    outcome = everything(build_explorer(model, Reductions()), max_depth=2)
    assert (lengths(outcome), outcome.levels, outcome.steps) == (lengths(expected), expected.levels, expected.steps)
    return True


def compare_encoding(protocol, seed):
    setting = Setting(protocol, (2,), protocol.network, (), spells_out=True)
    return compare_formulas(Encoded(setting, seed, setting))


def validate_generated_code(protocol, _seed):
    return not any(handler.choices for handler in protocol.handlers) and bool(generate_and_validate(protocol).files)


@pytest.mark.exhaustive_cases("encoding", "native", "text-many", "text")
@pytest.mark.parametrize(
    ("compare", "seeds"),
    [
        pytest.param(compare_text, range(4), id="text"),
        pytest.param(compare_text, range(4, 80), id="text-many"),
        pytest.param(compare_native_search, range(12), id="native", marks=needs_compiler),
        pytest.param(compare_encoding, range(12), id="encoding"),
        pytest.param(validate_generated_code, range(6), id="generated"),
    ],
)
def test_random_spec_has_one_meaning(compare, seeds):
    compared = 0
    for seed in seeds:
        try:
            protocol = api.parse(write_spec(seed) + SHAKE)
        except SpecError:
            continue
        compared += compare(protocol, seed)
    assert 3 * compared >= len(seeds), "too many specs were refused"
