"""The native explorer agrees with the reference on properties about messages in flight and earlier leaders."""

import pytest

from oneleader.modelcheck.analysis.reductions import ALL, DEAD_MESSAGES, Reductions, compute_reductions
from oneleader.modelcheck.evidence.outcome import Limits, Outcome
from oneleader.modelcheck.native.bindings.engine import NativeSearch, build_explorer
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.semantics.model import Model
from tests.modelcheck.native import models
from tests.modelcheck.native.generation.history_variables_support import KINDS, LOOKS, NETWORKS

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

CASES: dict[str, tuple[str, str, tuple[int, ...], dict[str, int], int]] = {
    f"looks, {network}": (LOOKS, network, (2,), {"term": 1}, 3) for network in NETWORKS
}
CASES |= {f"kinds, {network}": (KINDS, network, (2, 1), {}, 2) for network in NETWORKS}
CASES["kinds with more clients"] = (KINDS, "loss", (1, 2), {}, 1)


def model_of(name: str) -> Model:
    text, network, sizes, bounds, channel = CASES[name]
    return models.model(text.replace("NETWORK", network), sizes, bounds, channel)


def lengths(outcome: Outcome) -> dict[str, int]:
    return {hit.checked.name: hit.length for hit in outcome.hits}


def run(model: Model, reductions: Reductions, threads: int) -> Outcome:
    with NativeSearch(build_explorer(model, reductions), Limits(threads=threads, stop_at_violation=False)) as search:
        return search.run()


@pytest.mark.exhaustive_cases("looks, loss, duplication")
@pytest.mark.parametrize("name", CASES)
def test_native_trace_lengths_match_python_engine(name: str) -> None:
    model = model_of(name)
    expected = PythonSearch(model, Limits(stop_at_violation=False)).run()
    for reductions in (Reductions(), Reductions(symmetry=True), compute_reductions(model)):
        for threads in (1, 2):
            outcome = run(model, reductions, threads)
            assert lengths(outcome) == lengths(expected)
            assert outcome.covered == expected.covered


def test_fixtures_trigger_the_expected_properties() -> None:
    """Else the comparison would say little."""
    for text, silent in ((LOOKS, {"asked_by_who_knows", "granted_once", "also"}), (KINDS, {"nothing_of_it"})):
        found = set()
        for name, (of, *_) in CASES.items():
            if of == text:
                found |= set(lengths(run(model_of(name), compute_reductions(model_of(name)), 1)))
        declared = {p.name for p in model_of(next(n for n, c in CASES.items() if c[0] == text)).protocol.properties}
        assert declared - found == silent


def test_observed_messages_disable_dead_message_reduction() -> None:
    assert DEAD_MESSAGES not in compute_reductions(model_of(f"looks, {NETWORKS[-1]}"), ALL).names
